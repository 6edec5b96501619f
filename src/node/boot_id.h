/* Tells one boot of a machine from all others. Any thread. */
#ifndef TIERKV_NODE_BOOT_ID_H
#define TIERKV_NODE_BOOT_ID_H

#include <stdint.h>

/* 0: the system does not tell. */
uint64_t boot_id_read(void);

#endif
