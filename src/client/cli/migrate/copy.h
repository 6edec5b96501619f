/* The shared state of a *copy*: an import from etcd or Consul, or an export to etcd. import.c has
 * the main loop, key_sync.c decides what to write for each key, and finish.c has the final steps.
 *
 * An initial read-only pass looks for *conflicts*: changes by the target's clients that the copy
 * would undo. A *comparison* scans all keys of the source and the target, and writes the
 * differences. With --follow, the source's later changes are then buffered in the *backlog*, and
 * written in batches.
 *
 * Functions print their errors. They return an exit code, or TARGET_ANEW if a new comparison is
 * needed.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_COPY_H
#define TIERKV_CLIENT_CLI_MIGRATE_COPY_H

#include "client/cli/migrate/backlog.h"
#include "client/cli/migrate/baseline.h"
#include "client/cli/migrate/leased_keys.h"
#include "client/cli/migrate/lock_contenders.h"
#include "client/cli/rules/server_check.h"

/* If the source sends no change for this long, the copy assumes that none is pending. */
#define COPY_QUIET_MS 300

struct copy {
    struct cli *cli;
    struct source *source;
    struct retry retry; /* The retry state of requests to the source */
    struct target *target;
    struct backlog backlog;
    struct leased leased;
    struct server_check_quotas forecast; /* Of a dry run */
    struct lock_contenders contenders;
    struct baselines baselines;
    bool is_surveyed; /* The initial read-only pass has found no conflict, or was not needed */
    bool deletes;     /* A comparison also deletes keys that the source lacks */
    /* A revision of the target at which each of its keys had been copied from the source, or also
     * existed there. A key that is unchanged since then may be deleted without checking who wrote
     * it, unless the copy has skipped the key. 0 means that the initial read-only pass must still
     * check the target's keys. */
    uint64_t cleared;
    bool has_begun;
    bool compared; /* At least one comparison has completed */
    bool is_whole; /* Each change up to source->revision is in the target or in the backlog */
    uint64_t whole_revision; /* The source revision up to which the target has all changes */
    bool has_lost_watch;     /* The watch on the source has broken since the last comparison */
    bool is_cut_off;         /* The last request to the source got no response */
    /* If not 0, a revision of the target. A comparison does not undo writes that other clients have
     * made in the target at or after this revision. */
    uint64_t spared;
    /* The remaining fields are used to decide when to print a progress message, and what it says.
     */
    bool caught_up;
    uint64_t changed_ms; /* When the last change arrived from the source */
    uint64_t current_ms; /* When the target was last known to be up to date */
    uint64_t told_ms, told_revision;
    bool told_caught_up;
};

/* Returns true, after a pause, if a request to the source that ended with `status` should be
 * retried. Returns false after success or a final failure. */
static inline bool copy_source_again(struct copy *copy, enum source_status status)
{
    copy->is_cut_off = status == SOURCE_AGAIN;
    return source_again(copy->source, &copy->retry, status);
}

/* Runs a comparison, which makes the target equal to the source's current state. Returns early with
 * CLI_OK after SIGINT or SIGTERM. */
int copy_compare(struct copy *copy);
/* Runs the last checks before the first write, and calls the target's begin() callback. Does
 * nothing if that has already succeeded. */
int copy_begin(struct copy *copy);
/* Runs one iteration of --follow: polls the source for changes, renews leases, and reports
 * progress. Changes that arrive in quick succession are written in one batch. */
int copy_follow_once(struct copy *copy);
/* Adds `n` changes of the source to the backlog. If `n` is 0, writes the backlog to the target. */
int copy_changes_take(struct copy *copy, const struct tierkv_row *rows, size_t n);
/* Prints a progress line. If `is_last` is set, the line includes the final summary. */
int copy_state_print(const struct copy *copy, uint64_t behind_ms, bool is_last);

/* Finishes the copy after the user has stopped --follow. Clients will move to the target next, so
 * it copies the remaining changes and compares all keys again. */
int copy_finish_follow(struct copy *copy);
/* Finishes a copy without --follow. The target must have the source's state as of source->revision.
 */
int copy_finish(struct copy *copy);
/* Handles a source that is unreachable before this run has copied anything. With --source-gone,
 * runs the final steps for the keys that an earlier run has copied. Otherwise returns
 * CLI_UNAVAILABLE. */
int copy_finish_earlier(struct copy *copy);

/* Handles one key of a comparison: writes, deletes or skips it as needed. `there` is the source's
 * row, and `here` is the target's. A row is NULL if that store lacks the key. */
int copy_mend_key(struct copy *copy, const struct tierkv_row *there, const struct tierkv_row *here);
/* Like copy_mend_key(), but writes nothing. Returns CLI_REFUSED if copying the key would undo a
 * client's change in the target (see baseline.h). */
int copy_mend_survey(struct copy *copy, const struct tierkv_row *there,
                     const struct tierkv_row *here);
/* Adds the source's changes to the backlog, and writes it whenever it is due. `rows` must be a result of
 * source_follow(). The last changes may stay in the backlog. */
int copy_mend_changes(struct copy *copy, const struct tierkv_row *rows, size_t n);
/* Writes all changes in the backlog to the target, and empties the backlog. */
int copy_mend_backlog(struct copy *copy);

#endif
