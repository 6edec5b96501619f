/* Chooses the hosts of a rollout's steps, and decides whether a step has passed. Pure: no clock, no I/O, no allocation.
 *
 * A step has passed when enough hosts whose output the candidate has changed were healthy for a whole bake, without a
 * break. Such a host is a witness. Each changed key that reaches any host needs one.
 * Missing evidence never passes, and every wait has an end. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_JUDGE_H
#define TIERKV_CLIENT_CLI_ROLLOUT_JUDGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define JUDGE_FRESH_MS   3000  /* An older report is no evidence of health */
#define JUDGE_SILENCE_MS 10000 /* A host that has not polled for so long is silent */
#define JUDGE_ABSENCE_MS 30000 /* The same while a member is down */

enum judge_health { JUDGE_UNCHECKED, JUDGE_STARTING, JUDGE_PASSING, JUDGE_FAILING };

/* What a host has last said about this rollout. */
struct judge_report {
    uint64_t rank;    /* Hosts of one name have the same */
    uint64_t idle_ms; /* UINT64_MAX: no member lists it */
    uint64_t away_ms; /* Since it has left */
    uint64_t serial;
    enum judge_health health;
    bool has_candidate, has_rejected, has_left;
    bool is_replaced;   /* Another process reports under its name */
    bool is_busy;       /* It has the candidate of another rollout, and so gives no preview */
    bool is_unaffected; /* Valid with a candidate or a preview */
    bool has_previewed; /* Never with release 0.5, which also lacks the next three */
    uint64_t failed_checks, healthy_ms;
    uint64_t hidden; /* The changed keys that do not reach its output, as bits */
};

enum judge_effect {
    JUDGE_EFFECT_UNKNOWN,
    JUDGE_EFFECT_NONE,
    JUDGE_EFFECT_CHANGED,
    JUDGE_EFFECT_UNSURE /* Release 0.5 has started with the candidate, and had nothing to compare */
};

enum judge_fault {
    JUDGE_NO_FAULT,
    JUDGE_REJECTED,
    JUDGE_SILENT,
    JUDGE_LATE,
    JUDGE_FLAPPING,
    JUDGE_STOPPED_UNHEALTHY
};

/* Begins as zeros. The caller sets the report before each look, and never drops a host. */
struct judge_host {
    struct judge_report report;
    enum judge_effect effect;
    enum judge_fault fault;
    bool is_known, is_chosen, is_gone, has_applied, was_healthy, is_healthy, is_witness;
    bool is_suspect; /* No whole bake has followed a failed check, or it has left unchecked */
    bool is_awaited; /* It was chosen before the step had enough witnesses */
    bool is_picked;  /* Chosen by name, for a key that the others hide */
    uint64_t keys;   /* The changed ones that reach it */
    uint64_t silent_ms, waited_ms, baked_ms, away_ms;
    uint64_t
        steady_by_ms; /* A check that fails later is a fault; 0: none has failed in this step */
    uint64_t failed_checks, serial;
};

struct judge_share {
    uint64_t number;
    bool is_percent;
};

/* Set the first three; the others begin as zeros. */
struct judge {
    uint64_t bake_ms, timeout_ms;
    struct judge_share tolerated;
    uint64_t threshold; /* Hosts up to this rank take the candidate. It never falls */
    uint64_t now_ms;
    size_t n_tried_max, n_unproven; /* The second: hosts that have left without a passed check */
    uint64_t proven;                /* The keys that have passed a step */
    bool had_witness, is_surveyed;
    struct judge_step {
        struct judge_share share;
        size_t pool_max, n_witnesses, n_fallen; /* The last: hosts that have left unhealthy */
        uint64_t proven;                        /* With the keys of its own witnesses */
        bool has_departures, had_enough;
        uint64_t vacant_ms, untried_ms, expected_ms, churned_ms;
    } step;
};

enum judge_verdict {
    JUDGE_WAIT,
    JUDGE_PASSED,
    JUDGE_UNAFFECTED, /* The candidate changes the output of no host */
    JUDGE_FAILED,     /* Too many hosts have a fault */
    JUDGE_DESERTED    /* No host can test the candidate, or too few stay for a whole bake */
};

/* Whether the host has the candidate, or would take it now. */
bool judge_may_choose(const struct judge_report *report);
void judge_step_begin(struct judge *judge, struct judge_share share,
                      struct judge_host *const *hosts, size_t n);
/* Judges the hosts, which are in the order of their ranks, and raises the threshold or picks hosts if the step needs more.
 * The cluster has served for `ms` since the last look. `is_partial`: a member has not answered. */
enum judge_verdict judge_look(struct judge *judge, struct judge_host *const *hosts, size_t n,
                              uint64_t ms, bool is_partial);

#endif
