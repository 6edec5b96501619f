/* Waits for a lock in turns, each of which is one request.
 *
 * A turn ends after the longest wait that a server allows, when the leader changes or hangs, or with an outage.
 * Each request tells how long the client has waited. So any leader puts it back in its place. */
#ifndef TIERKV_CLIENT_LIBRARY_LOCK_H
#define TIERKV_CLIENT_LIBRARY_LOCK_H

#include "tierkv/client.h"

#include <stdbool.h>

struct lock_turns {
    uint64_t began_ms, wait_ms;
    bool
        met; /* A server was reached. Until then the endpoints may be wrong, and a failure is final */
};

struct lock_turns lock_turns_begin(uint64_t wait_ms);
/* As tierkv_lock(), but options->wait_ms does not count. It takes at least one turn. */
int lock_turns_run(struct tierkv_client *client, const void *key, size_t key_len,
                   const struct tierkv_lock_options *options, struct lock_turns *turns,
                   struct tierkv_holding *ret_lock);
/* Whether another turn is of use after this result of the client's last call. */
bool lock_turns_go_on(const struct tierkv_client *client, const struct lock_turns *turns,
                      int status);

#endif
