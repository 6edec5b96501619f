/* A host's part in rollouts (client/cli/rollout/stage.h): which candidate it takes, and whether it is healthy. Main thread.
 *
 * A host has one candidate at most. It never tries a candidate again that it has given up. An older rollout in
 * steps takes it from a later one, so two never wait for each other. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_CANARY_H
#define TIERKV_CLIENT_CLI_DELIVERY_CANARY_H

#include "client/cli/delivery/delivery.h"
#include "client/cli/delivery/standing.h"
#include "client/cli/rollout/stage.h"
#include "client/cli/rules/typing.h"

/* A candidate. */
struct offer {
    char id[STAGE_ID_BYTES]; /* Empty: there is none */
    size_t layer;
    uint64_t revision, ttl_ms; /* Of its plan */
    uint64_t turn;             /* Of several, the host takes the lowest */
    bool is_held;              /* A manual canary: no import remembers its failure */
};

/* To which the host can return without the cluster. */
enum canary_base { CANARY_BASE_NEWEST, CANARY_BASE_CHECKED, CANARY_BASES };

/* Set the first three; the others begin as zeros. */
struct canary {
    struct cli *cli;
    const struct prefixes *prefixes;
    struct standing *standing;
    bool is_on;
    const char *refused; /* The prefix whose plan the last reading was refused; or NULL */
    bool is_urgent;      /* See canary_alarm() */
    struct snapshot bases[CANARY_BASES];
    char *keys[PREFIXES_MAX];    /* Of the plans */
    uint64_t read[PREFIXES_MAX]; /* The revisions at which they were read */
    char rejected[PREFIXES_MAX][STAGE_ID_BYTES];
    char memo[PATH_MAX];         /* The file that names the last failed held one; may be empty */
    uint64_t previewed_sum;      /* Of the revisions in the base of the last preview */
    struct offer offered, taken; /* Both select this host */
    struct offer weighed;        /* The offered one, or else one that may select it later */
    char loaded[STAGE_ID_BYTES]; /* Whose changes these are: */
    struct typing typing; /* So that a candidate is rendered as it will be after its promotion */
    struct plan changes;

    const char *health; /* The command; NULL: none */
    uint64_t health_interval_ms, health_start_ms;
    uint64_t health_due_ms, starting_until_ms; /* The second is 0 after a success */
    uint64_t passing_since_ms;                 /* With the candidate; 0: it is not */
    unsigned n_failures;
};

/* Follows --rollout and --health. An exit code. Close it after a failure, too. */
int canary_open(struct canary *canary, const struct output *output);
void canary_close(struct canary *canary);

/* Reads the plans. Call it before the keys are read: a promotion between the two then shows in the base revisions, and the
 * host never falls back to the old value. A snapshot_prelude for a canary. */
int canary_read(void *context, uint64_t *ret_revision);
/* Makes the base with the offered changes. False: there is no offer, or a hotfix has overtaken it. */
bool canary_merge(const struct canary *canary, const struct snapshot *base,
                  struct snapshot *merged);
/* Reports whether the weighed candidate changes the output. The import then chooses only hosts that can test it. */
void canary_preview(struct canary *canary, struct output *output, const struct snapshot *base);
/* Both copy the snapshot. False: there is none. */
void canary_base_keep(struct canary *canary, enum canary_base base,
                      const struct snapshot *snapshot);
bool canary_base_get(const struct canary *canary, enum canary_base base, struct snapshot *snapshot);
/* The host has the offered candidate now, or the base. `differs`: it has switched. */
void canary_delivered(struct canary *canary, bool is_candidate, bool differs);
void canary_reject(struct canary *canary, const struct offer *offer);

/* Reports a rejection or a first failure of --health at once: the next poll may come after the promotion. */
void canary_alarm(struct canary *canary);

enum canary_health {
    CANARY_SAME,
    CANARY_FAILED,   /* With the candidate; the standing says why */
    CANARY_RECOVERED /* With the base, so that it may take a candidate now */
};
/* Runs --health if it is due. */
enum canary_health canary_health_run(struct canary *canary);
/* Runs --health once more before the host ends with a candidate, which may be why it is stopped. */
void canary_farewell(struct canary *canary);

#endif
