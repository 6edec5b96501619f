/* The history of all keys: the log's entries, kept after Raft no longer needs them, and found by key
 * and revision.
 *
 * A thread of its own takes entries once they are applied and stored. It asks the log's owner for them: history_asks.
 * The owner lends those that it has in memory, and tells where the others lie. If the log has given up what is asked
 * for, the history has a gap (eras.h).
 *
 * It also has every version that one of these entries has replaced, and the last ones of quiet keys: see past.h.
 *
 * Limits: about bytes_max and age_ms_max; the oldest changes go first. A failure, such as a full
 * disk, costs the history and nothing else. */
#ifndef TIERKV_CLUSTER_HISTORY_HISTORY_H
#define TIERKV_CLUSTER_HISTORY_HISTORY_H

#include "cluster/history/changes.h"
#include "cluster/history/copy.h"
#include "cluster/history/place.h"
#include "cluster/history/versions.h"
#include "cluster/log/log.h"

struct archive_change;
struct entry_change;
struct history;
struct outline;
struct past;

struct history_options {
    const char *directory;     /* Made if it is missing; its parent exists */
    const char *log_directory; /* Exists */
    struct tiers *tiers;       /* Has the versions that are older than the history */
    uint64_t bytes_max;
    uint64_t age_ms_max;
    uint64_t scrub_interval_ms, scrub_bytes_per_second_max; /* See scrub.h. Interval 0: never */
    /* Space that the history leaves on its disk: with the warm tier's free pages if they lie there, and without */
    uint64_t free_bytes_min, log_free_bytes_min;
    uint8_t command_type; /* Of log entries that have commands (command/command.h) */
    /* Of the state at the start. The history of another cluster is removed. */
    uint64_t cluster_id, cluster_id_before;
    /* Called on the history's thread: history_asks may have something. Returns at once. */
    void (*ask)(void *context);
    void *context;
};

/* Copies the options. NULL: no memory or no thread. Files are opened later, by the thread. */
struct history *history_start(const struct history_options *options);
/* Ends the thread, and all queries with -ECANCELED. Other functions may still be called, and do
 * nothing. Before that it stores the outcomes that it has, if it is told their entries within `wait_ms`. */
void history_stop(struct history *history, uint64_t wait_ms);
/* After history_stop. */
void history_free(struct history *history);

/* ---- For the log's owner, on one thread ---- */

/* The entry that the history needs next. 0: it needs none now. HISTORY_LOST: see history_begin.
 * Cheap. */
#define HISTORY_LOST UINT64_MAX
uint64_t history_asks(const struct history *history);
/* Whether a query waits for that entry, or the history lags. Otherwise it can wait until there are
 * more. */
bool history_hurries(const struct history *history);
/* Tells where the entry lies that history_asks named. All up to `upto` are applied, and `revision` is
 * the store's after the entry `applied`, the last one. `entries` may have all from the named one up to `upto`, and stays
 * valid until the history asks again, or history_stop returns. NULL: the history reads the log's files. */
void history_tell(struct history *history, const struct log_place *place,
                  const struct log_entry *entries, size_t n_entries, uint64_t upto,
                  uint64_t applied, uint64_t revision);
/* The log does not have that entry, or outcomes are lost: the history goes on after a gap, behind the last
 * applied entry. */
void history_begin(struct history *history, const struct history_place *from);
/* Right after that entry is applied: the state has versions up to that revision of which no outcome has told. Once the
 * history has the entry, it removes everything and begins there. */
void history_restart(struct history *history, uint64_t index, uint64_t revision);
/* Before an entry is applied. Returns the revision up to which the history may lack versions. */
uint64_t history_horizon(struct history *history, uint64_t index);
/* While it is applied: it replaces such a version (tiers/replaced.h). Its outcome is then needed.
 * True: so many of them wait that those of another entry might be lost. */
bool history_replaced(struct history *history, uint64_t index, const struct tiers_record *by,
                      uint64_t revision, const struct tiers_record *record, bool is_durable);
/* Grows while the history reads such versions from the engine, and the flush has to wait for that. */
uint64_t history_progress(const struct history *history);
/* The outcome of an entry (command/outcome.h), once it is applied and before history_tell names it.
 * NULL: there was no memory for it. If it is needed, the history then has a gap. */
void history_outcome(struct history *history, uint64_t index, const void *outcome, size_t bytes,
                     bool needed);
/* Likewise its outline (command/outline.h). The history copies it, unless it is far behind. */
void history_outline(struct history *history, uint64_t index, const struct outline *outline);
/* The first entry whose outcome is not durable here. If a crash leaves a state beyond it, the outcome
 * is lost. UINT64_MAX: there is none, or the history has given up for now. */
uint64_t history_needs(struct history *history);
/* The last entry that the history holds durably: the log should keep the later ones. `soon`: the log
 * would like to give up more. */
uint64_t history_durable(struct history *history, bool soon);

/* The versions of these keys that were replaced or deleted by that revision. */
struct history_erasure {
    uint64_t serial; /* The cluster counts them from 1 */
    uint64_t revision;
    struct history_span keys;
};
/* No query that is submitted afterwards finds them, and they leave the files in the background. Copies the erasure.
 * Erasures come in their order, and again after each start or state transfer. If some are left out that the files still
 * need, the earlier versions of all keys go, and the history wants a copy. */
void history_erase(struct history *history, const struct history_erasure *erasure);

/* ---- From any thread ---- */

struct history_status {
    uint64_t bytes;     /* On its disk */
    uint64_t oldest;    /* It has all changes from this revision on */
    uint64_t oldest_ms; /* The same as a time; 0: not known */
    uint64_t erased;    /* The serial of the last erasure that has left its files */
    uint64_t
        wanted; /* It began, or had a gap, at this revision, and wants a copy up to it. 0: it does not */
    bool failing;           /* It cannot be read and written, and tries again */
    uint64_t damaged_files; /* Known damage that is not repaired */
    uint64_t damages_total, scrubbed_bytes_total;
    uint64_t holes;  /* The number of the history_holes that wait for patches; 0: none do */
    bool wants_copy; /* It has lost versions that members may have: see history_copy_again */
};
void history_status(const struct history *history, struct history_status *ret_status);
/* No member has more for this history_status.wanted. It ends durably, unless there is a later gap. */
void history_copy_end(struct history *history, uint64_t wanted);

/* Sets all that it has aside, and sets history_status.wanted. */
void history_copy_again(struct history *history);
/* From now on it keeps an inventory (inventory.h). Only once no downgrade is possible: releases before 0.5.0 would
 * remove files and leave the inventory as it is. */
void history_inventory_begin(struct history *history);
/* A piece is asked for, or no more will be. Erasures wait for it for a while, so that they cover it. */
void history_copy_expect(struct history *history, bool expects);

/* Changes that are damaged here. Members send them as patches (copy.h). */
#define HISTORY_HOLES_MAX 256
struct history_holes {
    struct history_hole {
        uint64_t after, upto;
    } holes[HISTORY_HOLES_MAX];
    size_t n;
};
/* Returns their number, as in history_status. */
uint64_t history_holes_get(struct history *history, struct history_holes *ret_holes);
/* No more patches come for those with that number. */
void history_holes_end(struct history *history, uint64_t number);

/* Asks for the versions of a key before a revision. The caller keeps it until `done`. */
struct history_query {
    struct history_changes *changes; /* Not NULL: asks for these instead, up to `before` */
    struct history_copy *copy;       /* Not NULL: this instead. Only `index` and `done` count */
    const void *key;
    size_t key_len;
    uint64_t before; /* UINT64_MAX: all */
    bool
        gaps; /* Older versions count although one is missing, or is not known to have lasted until `before` */
    bool asks_engine; /* See history_versions.present */
    size_t n_max;     /* At least 1 */
    size_t bytes_max; /* Of all values; one is returned in any case. 0: without values */
    uint64_t index;   /* Changes up to this applied entry are included */
    /* Called on the history's thread, or by history_submit after history_stop. 0, or a negative errno
     * number. */
    void (*done)(struct history_query *query, int error);
    struct history_versions versions; /* Result; the caller frees it */

    struct history_query *next; /* Only for the history */
};
void history_submit(struct history *history, struct history_query *query);

/* changes.c: answers up to that revision. 0 or a negative errno number. */
int history_changes_find(struct past *past, struct history_changes *changes, uint64_t revision);
/* changes.c: 0 or -ENOMEM. */
int history_change_copy(const struct archive_change *found, struct history_change *ret_change);
/* revisions.c: as history_changes_find, for a question with `back`. */
int history_revisions_find(struct past *past, struct history_changes *changes, uint64_t revision);
/* versions.c: `origin` begins as zeros. */
void history_origin_copy(const struct entry_change *change, struct history_origin *origin);
/* versions.c: fills the query's `versions`. 0 or a negative errno number. The caller frees them, also
 * after a failure. */
int history_versions_find(struct past *past, struct history_query *query);
/* origins.c: completes that answer. */
int history_origins_add(struct past *past, struct history_query *query);

#endif
