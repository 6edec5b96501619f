/* The hosts that follow some keys, by what they report to all members (/watchers). A host is one process of sync, render or exec. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_FLEET_H
#define TIERKV_CLIENT_CLI_ROLLOUT_FLEET_H

#include "client/cli/delivery/standing.h"
#include "client/cli/rollout/judge.h"
#include "client/cli/rollout/stage.h"

#define FLEET_SILENCE_MS JUDGE_SILENCE_MS
#define FLEET_FRESH_MS   JUDGE_FRESH_MS

struct fleet_host {
    char name[STANDING_HOST_BYTES_MAX + 1], run[17];
    uint64_t serial, read, applied, failed, idle_ms, failed_checks, healthy_ms, hidden, away_ms;
    char failure[128];
    bool in_rollouts, is_unaffected, is_exec;
    bool
        has_left; /* It has signed off. Listed only if the caller follows it, or with `lists_left` */
    char candidate[STAGE_ID_BYTES], rejected[STAGE_ID_BYTES], previewed[STAGE_ID_BYTES], health[16];

    /* The caller's. A host that it follows stays in the list, with its last report, when no member knows it. */
    struct fleet_notes {
        bool is_followed, has_applied, is_bystander, was_heard, is_named, is_returning;
        struct judge_host judged;
    } notes;
};

/* Set the first; the others begin as zeros. */
struct fleet {
    struct tierkv_client *client;
    struct fleet_host *hosts; /* By name and run */
    size_t n, capacity;
    size_t n_others; /* Watchers that are no hosts */
    char silent[80]; /* A member that has not answered; empty: all have */
    unsigned n_parts;
    bool lists_left; /* The caller's: also the hosts that have signed off within a minute */
};

/* Asks for the watchers of a prefix, or of one key. 0, also if only some members answer; or a TIERKV_ code, which the
 * client explains. The list then stays as it was. */
int fleet_look(struct fleet *fleet, const char *key, bool is_prefix);
/* The same for the hosts that take part in rollouts of the prefix. */
int fleet_look_staged(struct fleet *fleet, const char *prefix);
void fleet_free(struct fleet *fleet);

/* Returns the length of the longest prefix among the first `n` bytes that a host can follow; 0: there is none. */
size_t fleet_folder_length(const char *key, size_t n);

static inline bool fleet_host_is_silent(const struct fleet_host *host)
{
    return host->idle_ms >= FLEET_SILENCE_MS;
}

/* The same process in this list. NULL: it is not there. */
const struct fleet_host *fleet_find(const struct fleet *fleet, const struct fleet_host *host);
/* Whether the host has this plan's candidate, has polled just now, and passes its --health steadily. */
bool fleet_host_vouches(const struct fleet_host *host, const json_t *plan);
/* Whether a changed key would reach some host, but has reached none that vouches for the candidate. */
bool fleet_is_untried(const struct fleet *fleet, const json_t *plan);
/* Whether the host is silent, and another process reports under its name. */
bool fleet_host_is_replaced(const struct fleet *fleet, const struct fleet_host *host);
/* Prints "NAME: TEXT" as a line. Both come from the host. */
void fleet_host_print(FILE *out, const struct fleet_host *host, const char *text);

#endif
