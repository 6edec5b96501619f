/* A session is a lease. Its id is a UUID that is made from the lease's number, so that no table is needed.
 * No I/O; any thread. */
#ifndef TIERKV_API_CONSUL_SESSION_ID_H
#define TIERKV_API_CONSUL_SESSION_ID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SESSION_ID_BYTES 37 /* With its NUL */

void session_id_print(uint64_t lease, char ret_text[static SESSION_ID_BYTES]);
/* 0: no session can have this id. */
uint64_t session_id_read(const char *text, size_t n);

/* A random number for a new session. */
uint64_t session_lease_new(void);

#endif
