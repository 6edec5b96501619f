/* The boot ID is a number that changes whenever the machine boots. Any thread may read it. */
#ifndef TIERKV_NODE_BOOT_ID_H
#define TIERKV_NODE_BOOT_ID_H

#include <stdint.h>

/* Returns the boot ID, or 0 if it cannot be read. */
uint64_t boot_id_read(void);

#endif
