/* Rate-limited log lines about problems with peer connections. See connection_log.h. */
#include "cluster/peer/connection_log.h"

#include "runtime/log.h"

#include <string.h>
#include <xxhash.h>

#define QUIET_MS 10000

/* Returns whether the line with this hash may be logged now. If so, it suppresses the line for
 * QUIET_MS. */
static bool is_due(struct notices *notices, uint64_t now_ms, uint64_t hash)
{
    size_t place = NOTICES_MAX;
    for (size_t i = 0; i < NOTICES_MAX; i++) {
        if (notices->recent[i].until_ms <= now_ms) {
            place = i;
        } else if (notices->recent[i].hash == hash) {
            return false;
        }
    }
    if (place == NOTICES_MAX) {
        return false;
    }
    notices->recent[place].hash = hash;
    notices->recent[place].until_ms = now_ms + QUIET_MS;
    return true;
}

void notices_log(struct notices *notices, uint64_t now_ms, enum notice notice, const char *address,
                 const char *reason)
{
    const uint64_t seed = XXH3_64bits_withSeed(address, strlen(address), notice);
    notices->n_damaged += notice == NOTICE_DAMAGED;
    if (!is_due(notices, now_ms, XXH3_64bits_withSeed(reason, strlen(reason), seed))) {
        return;
    }
    if (notice == NOTICE_PLAIN) {
        log_info("peer is called without TLS", LOG_TEXT("reason", reason),
                 LOG_TEXT("peer", address));
    } else if (notice == NOTICE_DAMAGED) {
        log_warning("damaged bytes from a peer: the connection is closed",
                    LOG_TEXT("reason", reason), LOG_TEXT("peer", address));
    } else {
        log_warning(notice == NOTICE_REFUSED ? "peer connection refused" : "peer cannot be called",
                    LOG_TEXT("reason", reason), LOG_TEXT("peer", address));
    }
}
