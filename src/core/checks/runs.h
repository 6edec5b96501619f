/* Runs the health checks of this node: its own checks while it leads, and otherwise the checks that
 * the leader asks for.
 *
 * Each run occupies one of a fixed number of slots, called places. A run that ends during a DNS
 * lookup keeps its place until the lookup ends. So the number of places also limits the number of
 * DNS resolver threads.
 *
 * Only the checker's thread may call these functions.
 */
#ifndef TIERKV_CORE_CHECKS_RUNS_H
#define TIERKV_CORE_CHECKS_RUNS_H

#include "core/checks/probe.h"

#define RUNS_MAX 1024

struct runs;

/* One run of a check. The owner embeds the struct, sets `ended`, and zeroes the rest. */
struct run {
    /* Called once with the result, unless the run was stopped. The callback must not call
     * run_begin(), run_stop() or run_forget(). */
    void (*ended)(struct run *run, enum probe_result result, const char *cause);
    struct run_place *place; /* The occupied place. Must be NULL for run_begin(). */
    uint64_t began_ms; /* Start time, moved forward by any time that this thread was stalled */
    bool is_under_way;
};

/* Creates an empty set of runs. Borrows `networks`, which is the setting check-networks. Returns
 * NULL if out of memory or descriptors. */
struct runs *runs_new(const char *networks, size_t places);
/* Frees `runs`, which may be NULL. Call run_forget() for every run first. */
void runs_free(struct runs *runs);
/* Stores this node's peer address, and reads the network addresses of this machine. Both are needed
 * to decide which addresses a check may call. */
void runs_locate(struct runs *runs, const char *raft_address);
/* Returns the host part of the address given to runs_locate(). */
const char *runs_host(const struct runs *runs);

/* Returns whether a place is free for a new run, counting `taken` additional places as occupied.
 * `yields` means that the run has low priority, and may not use the last quarter of the places. */
bool runs_have_place(const struct runs *runs, size_t taken, bool yields);
bool runs_are_idle(const struct runs *runs);
/* Starts a run of `check`, and copies the data that it needs. A place must be free. `leader_host`
 * is NULL unless this node runs the check at the leader's request. Returns false if out of memory.
 */
bool run_begin(struct runs *runs, struct run *run, const struct catalog_item *check,
               const char *leader_host);
/* Returns whether the run has connected to its target. The run must be in progress. */
bool run_is_connected(const struct run *run);
/* Ends the run without a result. During a DNS lookup, the run keeps its place. */
void run_stop(struct runs *runs, struct run *run);
/* Like run_stop(), but also detaches `run` from its place, so that the owner may free it. */
void run_forget(struct runs *runs, struct run *run);

/* Call runs_work() when the descriptor runs_fd() is readable, and at the time runs_due_ms(). */
int runs_fd(const struct runs *runs);
uint64_t runs_due_ms(const struct runs *runs);
void runs_work(struct runs *runs);
/* Ends the runs that have timed out. Call it several times a second. `paused_ms` is how long this
 * thread was stalled, which does not count towards the timeouts. */
void runs_turn(struct runs *runs, uint64_t paused_ms);

#endif
