/* Drives the probes of this node: those of its own checks as the leader, and those that the leader asks it for.
 *
 * Each probe takes one of a fixed number of places. A probe that waits for the resolver keeps its place after its
 * run is over, so that the resolver's threads are bounded, too. The checker's thread. */
#ifndef TIERKV_CORE_CHECKS_RUNS_H
#define TIERKV_CORE_CHECKS_RUNS_H

#include "core/checks/probe.h"

#define RUNS_MAX 1024

struct runs;

/* One run of a check. Part of its owner, who sets `ended`; the rest begins as zeros. */
struct run {
    /* Called once for each run that is not stopped. May begin, stop and forget no run. */
    void (*ended)(struct run *run, enum probe_result result, const char *cause);
    struct run_place *place; /* NULL: it has none, and may begin */
    uint64_t began_ms;       /* Pauses of this thread move it */
    bool is_under_way;
};

/* Borrows the setting check-networks. NULL: out of memory or descriptors. */
struct runs *runs_new(const char *networks, size_t places);
/* After all runs are forgotten. `runs` may be NULL. */
void runs_free(struct runs *runs);
/* Reads the addresses of this machine, for the rule. */
void runs_locate(struct runs *runs, const char *raft_address);
/* The host of that address. */
const char *runs_host(const struct runs *runs);

/* Whether a run may begin, if `taken` more places are in use. One that `yields` leaves a quarter to the others. */
bool runs_have_place(const struct runs *runs, size_t taken, bool yields);
bool runs_are_idle(const struct runs *runs);
/* Needs a place. Copies what it needs of the check. `leader_host` is NULL unless the leader asks for this run.
 * False: out of memory. */
bool run_begin(struct runs *runs, struct run *run, const struct naming_item *check,
               const char *leader_host);
/* Of a run that is under way. */
bool run_is_connected(const struct run *run);
/* Ends the run without a result. It may keep its place. */
void run_stop(struct runs *runs, struct run *run);
/* The same, and the owner may free it. */
void run_forget(struct runs *runs, struct run *run);

/* Call runs_work() when this descriptor is readable, and at this time. */
int runs_fd(const struct runs *runs);
uint64_t runs_due_ms(const struct runs *runs);
void runs_work(struct runs *runs);
/* Several times a second: ends the runs whose time is over. `paused_ms` does not count for them. */
void runs_turn(struct runs *runs, uint64_t paused_ms);

#endif
