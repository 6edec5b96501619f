/* One round: a new cluster, clients, disturbances one after the other, and the judgement.
 *
 * The seed decides the settings and the order of the disturbances. It cannot decide what happens at
 * the same time, so that a repeated round may end otherwise.
 *
 * Each workload judges its own clients, and chronicle.h all of them together. Beyond that:
 * - Writes go on while one node suffers. Within 60 s after a disturbance, every node serves every API.
 * - No node ends without an excuse (nodes.h), or deletes an operator's file (foreign.h).
 * - A history has a gap only after a state transfer, a fault of its cold disk, damage to it or to the log, or with a
 *   short log. No read gets 410 at or after the `oldest` that the response names.
 * - A narrow link carries at most twice the bytes of the new entries.
 * - Damage to tiers, history, heat or the last log entry is repaired. With another damaged file a node may refuse to
 *   start, if it names the file. A node with reverted disks catches up or stops.
 * - Read errors that pass lose nothing. */
#ifndef TIERKV_TESTS_DISTURBANCE_ROUND_H
#define TIERKV_TESTS_DISTURBANCE_ROUND_H

#include <stddef.h>
#include <stdint.h>

/* No disturbance begins after this time. */
#define ROUND_MS 30000
/* What has not happened after this time hangs. Where all is well it takes a few seconds. */
#define PATIENCE_MS 60000

struct round_options {
    size_t n_voters;
    uint64_t round_trip_ms; /* Between any two nodes, all the time */
};

/* Whether the cluster of this round has TLS and users. */
static inline bool round_is_secure(uint64_t seed)
{
    return seed % 2 == 1;
}

/* Call this once in a process without threads, and then end the process. Findings go to report.h.
 * Returns false if the machine offers no namespaces or loop devices. */
bool round_run(uint64_t seed, const char *folder, const struct round_options *options);

#endif
