/* Chooses the hosts of a rollout's steps, and decides whether a step has passed. Each step gives
 * the new values (the "candidate") to more hosts. The functions use no clock, no I/O and no
 * allocation.
 *
 * A "witness" is a host whose output (files or environment) the candidate has changed, and that
 * then stayed healthy for the whole "bake time" (--bake) without a break. A step passes when it has
 * enough witnesses. Each changed key that affects any host must also affect a witness. A step never
 * passes on missing reports, and every wait has a timeout.
 *
 * A "preview" is a host's advance report of how the candidate would change its output.
 */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_JUDGE_H
#define TIERKV_CLIENT_CLI_ROLLOUT_JUDGE_H

#include <stddef.h>
#include <stdint.h>

#define JUDGE_FRESH_MS 3000 /* A report older than this does not show that a host is healthy */
/* A host that has not polled the cluster for changes for this long counts as silent. */
#define JUDGE_SILENCE_MS 10000
#define JUDGE_ABSENCE_MS 30000 /* Replaces JUDGE_SILENCE_MS while a cluster member is down */

enum judge_health { JUDGE_UNCHECKED, JUDGE_STARTING, JUDGE_PASSING, JUDGE_FAILING };

/* The latest status that a host has reported about this rollout. */
struct judge_report {
    uint64_t rank; /* Order in which hosts are chosen; equal for hosts of the same name */
    /* Time since the host last polled for changes; UINT64_MAX if no node knows the host. */
    uint64_t idle_ms;
    uint64_t away_ms; /* Time since the host exited */
    enum judge_health health;
    bool has_candidate, has_rejected, has_left;
    bool is_replaced;   /* Another process now reports under the host's name */
    bool is_busy;       /* The host runs the candidate of another rollout, so it sends no preview */
    bool has_previewed; /* The host has sent a preview. The next four fields need one */
    bool is_unaffected; /* The candidate does not change the host's output */
    uint64_t failed_checks, healthy_ms;
    uint64_t hidden; /* Bit mask of the changed keys that do not affect the host's output */
};

enum judge_effect { JUDGE_EFFECT_UNKNOWN, JUDGE_EFFECT_NONE, JUDGE_EFFECT_CHANGED };

enum judge_fault {
    JUDGE_NO_FAULT,
    JUDGE_REJECTED,
    JUDGE_SILENT,
    JUDGE_LATE,
    JUDGE_FLAPPING,
    JUDGE_STOPPED_UNHEALTHY
};

/* The judge's state of one host, initially zeroed. The caller sets `report` before each
 * judge_look(), and never drops a host from the list. */
struct judge_host {
    struct judge_report report;
    enum judge_effect effect;
    enum judge_fault fault;
    bool is_known, is_chosen, is_gone, has_applied, was_healthy, is_healthy, is_witness;
    /* The host's health is in doubt. Either it has failed a health check, and has not stayed
     * healthy for a whole bake time since. Or it has exited while unhealthy, after rejecting the
     * candidate, or without a final health check. */
    bool is_suspect;
    /* The host was chosen before the step had enough witnesses, so the step waits for it to become
     * healthy. */
    bool is_awaited;
    /* The host was chosen by its name instead of by its rank, because one of the changed keys
     * affects this host but no other chosen host. */
    bool is_picked;
    uint64_t keys; /* Bit mask of the changed keys that affect the host's output */
    uint64_t silent_ms, waited_ms, baked_ms, away_ms;
    /* After a failed health check, the host has until this time to become stable. A check that
     * fails later sets `fault`. 0 if no check has failed in this step. */
    uint64_t steady_by_ms;
    uint64_t failed_checks;
};

struct judge_share {
    uint64_t number;
    bool is_percent;
};

/* The state of one rollout. Set `bake_ms`, `timeout_ms` and `tolerated`, and zero the other fields.
 */
struct judge {
    uint64_t bake_ms, timeout_ms;
    struct judge_share tolerated;
    /* Hosts whose judge_report.rank is at most this value take the candidate. The value never
     * decreases. */
    uint64_t threshold;
    uint64_t now_ms;
    /* `n_tried_max` is the largest number of hosts that tested the candidate at the same time.
     * `n_unproven` counts the hosts that exited without a passed health check, while a changed key
     * that affects them was still untested. It restarts at 0 when another key passes its test. */
    size_t n_tried_max, n_unproven;
    uint64_t proven; /* Bit mask of the changed keys that had a witness in an earlier step */
    bool had_witness, is_surveyed;
    struct judge_step {
        struct judge_share share;
        /* `pool_max` caps the number of hosts to which a percentage in `share` applies.
         * `n_witnesses` counts the step's witnesses, and `n_fallen` the hosts that exited while
         * unhealthy. */
        size_t pool_max, n_witnesses, n_fallen;
        /* Bit mask of the changed keys with a witness in this or an earlier step. */
        uint64_t proven;
        bool has_departures, had_enough;
        uint64_t vacant_ms, untried_ms, expected_ms, churned_ms;
    } step;
};

enum judge_verdict {
    JUDGE_WAIT,
    JUDGE_PASSED,
    JUDGE_UNAFFECTED, /* The candidate changes the output of no host */
    JUDGE_FAILED,     /* Too many hosts have a fault */
    /* No host can test the candidate, or too few hosts keep running for the whole bake time. */
    JUDGE_DESERTED
};

/* Whether the host has the candidate, or would take it now. */
bool judge_may_choose(const struct judge_report *report);
void judge_step_begin(struct judge *judge, struct judge_share share,
                      struct judge_host *const *hosts, size_t n);
/* Judges the hosts, and returns the verdict on the current step. If the step needs more hosts,
 * raises the threshold or picks hosts by name.
 *
 * `hosts` must be sorted by rank. `ms` is the time since the last call, without outages of the
 * cluster. `is_partial` means that a member did not respond, so reports may be missing.
 */
enum judge_verdict judge_look(struct judge *judge, struct judge_host *const *hosts, size_t n,
                              uint64_t ms, bool is_partial);

#endif
