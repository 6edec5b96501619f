/* Waits for a lock with a series of requests, called "turns".
 *
 * A turn ends after the longest wait that a server allows, when the leader changes or hangs, or
 * with an outage. Each request tells how long the client has already waited, so any leader can
 * restore the client's position in the queue.
 */
#ifndef TIERKV_CLIENT_LIBRARY_LOCK_H
#define TIERKV_CLIENT_LIBRARY_LOCK_H

#include "tierkv/client.h"

struct lock_turns {
    uint64_t began_ms, wait_ms;
    /* True once a server has been reached. Until then a failure is not retried, since the endpoints
     * may be wrong. */
    bool met;
    /* Makes the wait fail with TIERKV_REFUSED once the nodes have refused the client's ID token for
     * as long as the client's timeout. Otherwise the wait goes on until the file has a good one. */
    bool needs_id_token;
    uint64_t refused_ms; /* Since when each turn has met that refusal, or 0 */
};

struct lock_turns lock_turns_begin(uint64_t wait_ms);
/* Acquires a lock like tierkv_lock(), but takes the waiting time from `turns`, not from `options`.
 * Sends at least one request. */
int lock_turns_run(struct tierkv_client *client, const void *key, size_t key_len,
                   const struct tierkv_lock_options *options, struct lock_turns *turns,
                   struct tierkv_holding *ret_lock);
/* Whether to send another lock request after the client's last call has returned `status`. */
bool lock_turns_go_on(const struct tierkv_client *client, const struct lock_turns *turns,
                      int status);

#endif
