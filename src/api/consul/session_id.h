/* Converts between lease ids and Consul's session ids. A session is stored as a lease. Its UUID is
 * computed from the lease id, so no lookup table is needed. Does no I/O, and is safe on any thread.
 */
#ifndef TIERKV_API_CONSUL_SESSION_ID_H
#define TIERKV_API_CONSUL_SESSION_ID_H

#include <stddef.h>
#include <stdint.h>

#define SESSION_ID_BYTES 37 /* A UUID and its NUL */

void session_id_print(uint64_t lease, char ret_text[static SESSION_ID_BYTES]);
/* Returns the lease id for a session id, or 0 if the text is not a valid session id. */
uint64_t session_id_read(const char *text, size_t n);

/* Returns a random lease id for a new session, from 1 to 2^63 - 1. */
uint64_t session_lease_new(void);

#endif
