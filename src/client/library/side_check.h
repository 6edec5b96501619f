/* Asks one node whether it is ready, while the client's thread goes on with its call. A check has
 * its own connection, and a thread that lasts for one request. Only the client's thread calls these
 * functions. */
#ifndef TIERKV_CLIENT_LIBRARY_SIDE_CHECK_H
#define TIERKV_CLIENT_LIBRARY_SIDE_CHECK_H

#include "client/library/exchange.h"

/* A check gives up after this time. */
#define SIDE_CHECK_TIMEOUT_MS 2000

struct side_check;

/* Prepares checks of `endpoint`, with the TLS settings of `model`. Returns NULL if out of memory.
 */
struct side_check *side_check_open(const struct exchange *model, const char *endpoint);
/* Cancels a running request, and closes the connection. `check` may be NULL. */
void side_check_close(struct side_check *check);

/* Sends the request, unless the last one still runs or its result has not been taken. */
void side_check_begin(struct side_check *check);
/* Whether a request has begun, and its result has not been taken. `check` may be NULL. */
bool side_check_is_pending(const struct side_check *check);

struct side_check_result {
    uint64_t began_ms;             /* By clock_now_ms() */
    struct exchange_answer answer; /* Without the body */
};

/* Returns true, once for each request, if the request has ended. `check` may be NULL. */
bool side_check_take(struct side_check *check, struct side_check_result *ret_result);

#endif
