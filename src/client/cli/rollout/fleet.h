/* Lists the hosts that follow a key or prefix, with the status that each has reported. A host is
 * one process of `tierkv sync`, `render` or `exec`. The list is gathered from GET /watchers on all
 * members of the cluster. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_FLEET_H
#define TIERKV_CLIENT_CLI_ROLLOUT_FLEET_H

#include "client/cli/delivery/host_status.h"
#include "client/cli/rollout/judge.h"
#include "client/cli/rollout/stage.h"

#define FLEET_SILENCE_MS JUDGE_SILENCE_MS
#define FLEET_FRESH_MS   JUDGE_FRESH_MS
#define FLEET_OUTDATED   "its tierkv is too old to report how a change affects it"

struct fleet_host {
    char name[HOST_STATUS_NAME_BYTES_MAX + 1], run[17];
    uint64_t serial, read, applied, failed, idle_ms, failed_checks, healthy_ms, hidden, away_ms;
    char failure[128];
    bool in_rollouts, is_unaffected, is_exec;
    bool is_outdated; /* The host's tierkv reports too little for a rollout or --wait */
    /* The host has reported that it is exiting. Such a host stays in the list only if the caller
     * has set its `notes.is_followed`, or `lists_left` in struct fleet. */
    bool has_left;
    char candidate[STAGE_ID_BYTES], rejected[STAGE_ID_BYTES], previewed[STAGE_ID_BYTES], health[16];

    /* The caller's own data about the host, which fleet_look() preserves. With `is_followed`, the
     * host stays in the list with its last report, even when no member lists it any more. */
    struct fleet_notes {
        bool is_followed, has_applied, is_bystander, was_heard, is_named, is_returning;
        struct judge_host judged;
    } notes;
};

/* The list of hosts. Initialise `client`, and zero the other fields. */
struct fleet {
    struct tierkv_client *client;
    struct fleet_host *hosts; /* Sorted by `name`, then by `run`, which identifies the process */
    size_t n, capacity;
    /* Number of other clients that watch the keys, but do not report a host's status. */
    size_t n_others;
    char silent[80]; /* Name of a member that did not respond; empty if all did */
    unsigned n_parts;
    /* Set by the caller to also list the hosts that exited within the last minute. */
    bool lists_left;
};

/* Refreshes the list with the watchers of a prefix, or of one key. Returns 0, even if only some
 * members respond. On failure returns a TIERKV_ code and leaves the list unchanged; `client` has
 * the error text. */
int fleet_look(struct fleet *fleet, const char *key, bool is_prefix);
/* Like fleet_look(), but lists only the hosts that take part in rollouts of `prefix`. */
int fleet_look_staged(struct fleet *fleet, const char *prefix);
void fleet_free(struct fleet *fleet);

/* Returns the length of the longest prefix that a host can follow within the first `n` bytes of
 * `key`, or 0 if there is none. Such a prefix ends with a punctuation character, such as a slash.
 */
size_t fleet_folder_length(const char *key, size_t n);

static inline bool fleet_host_is_silent(const struct fleet_host *host)
{
    return host->idle_ms >= FLEET_SILENCE_MS;
}

/* Returns the entry of `fleet` for the same process as `host`, or NULL if there is none. */
const struct fleet_host *fleet_find(const struct fleet *fleet, const struct fleet_host *host);
/* A rollout tests new values on some hosts first, and `plan` is its JSON record. Returns whether
 * this host shows that the new values work: it uses them, has polled for changes just now, and
 * passes its --health check steadily if it has one. */
bool fleet_host_vouches(const struct fleet_host *host, const json_t *plan);
/* Returns whether one of the keys that the rollout `plan` changes is still untested. That is so if
 * the key would affect the files or environment of some host, but affects no host for which
 * fleet_host_vouches() is true. */
bool fleet_is_untried(const struct fleet *fleet, const json_t *plan);
/* Returns whether the host has not polled for changes for FLEET_SILENCE_MS, while another process
 * reports under the same host name. */
bool fleet_host_is_replaced(const struct fleet *fleet, const struct fleet_host *host);
/* Whether `host->failure` says why the host's --health-url fails at present. */
bool fleet_host_has_url_failure(const struct fleet_host *host);
/* Writes "NAME: TEXT", and adds in brackets why the host's --health-url fails, if it does. */
void fleet_host_describe(const struct fleet_host *host, const char *text, char *ret_line,
                         size_t size);
/* Prints that line. Its parts may come from the host, so control characters are escaped. */
void fleet_host_print(FILE *out, const struct fleet_host *host, const char *text);
/* Names each running host that is outdated and no bystander. Returns CLI_REFUSED if there is one,
 * and otherwise CLI_OK. */
int fleet_releases_check(const struct fleet *fleet);

#endif
