/* Counts the hosts (`tierkv sync`, `render` or `exec` processes) that poll this node, by the state
 * that they report. Any thread may call it.
 *
 * A host is counted on the node where its poll waits, or where it received the change that it is
 * applying. A host that has exited with a failure is counted as long as watcher_registry.h lists
 * it. Changes of keys that a host does not watch never make it count as behind.
 */
#ifndef TIERKV_CORE_WATCH_HOST_COUNTS_H
#define TIERKV_CORE_WATCH_HOST_COUNTS_H

#include "core/watch/watcher_registry.h"

#define HOST_COUNTS_SILENCE_MS 15000

/* A host is counted in the first of these states that applies. */
enum host_counts_state {
    HOST_COUNTS_FAILING, /* The host's --health check fails, or it could not apply any revision */
    HOST_COUNTS_BEHIND,  /* The host has not applied the latest change of its keys */
    HOST_COUNTS_OK,
    /* The host stopped polling without reporting that it exits. It is dead, is frozen, or polls
     * another node. */
    HOST_COUNTS_SILENT,
    HOST_COUNTS_STATES
};

/* Writes the number of hosts in each state to `ret_counts`. Returns false if out of memory. */
bool host_counts_take(struct watcher_registry *registry, uint64_t now_ms,
                      size_t ret_counts[static HOST_COUNTS_STATES]);

#endif
