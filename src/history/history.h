/* The history of all keys: the log's entries, kept after Raft no longer needs them, and found by
 * key and revision.
 *
 * The history's own thread takes entries once they are applied and stored. It asks for them through
 * history_asks, which the thread that owns the Raft log calls. That owner lends the entries that it
 * has in memory, and tells where the others lie. If the log has dropped a requested entry, the
 * history has a gap (period_list.h).
 *
 * The history also has every version that one of its entries has replaced, and the last versions of
 * rarely changed keys: see period.h.
 *
 * It stays within about bytes_max and age_ms_max; the oldest changes go first. A failure, such as a
 * full disk, affects only the history.
 *
 * Terms of this folder:
 * - The engine is the tiered storage that holds the keys' present values. The applier is the thread
 *   that applies log entries to it.
 * - An entry's outcome records the effects that the log entry does not show, such as its keys' new
 *   revisions.
 * - A volume is one file of the history: log entries, and an index of their keys.
 * - A split entry is stored in pieces, so that one of its changes can be read alone.
 * - A row is an item of a volume's index. It locates one change of one key.
 * - The tree is a finished volume's index on disk, sorted by key.
 * - The journal is the series of volumes that holds the applied log entries.
 * - A version store holds single versions of keys that are older than the journal.
 * - A version's authorship is the time, author, note and user of its write.
 * - Quiet keys are rarely changed keys, whose last versions are kept longer than the journal.
 * - A period is a part of the history without a gap in its revisions. The present one gets new
 *   entries; the others are closed.
 * - A patch is another member's copy of an entry that is damaged here.
 * - An erasure removes the earlier values of a key range from the history. Its serial is its
 *   sequence number.
 *
 * An example follows the key "port". It is written three times, and each log entry lands in another
 * volume of the journal:
 *
 *   volume 1, revisions  1 to 19    revision 10: put "80"
 *   volume 2, revisions 20 to 34    revision 25: put "8080"
 *   volume 3, revisions 35 to 49    revision 40: delete
 *
 * The engine now has nothing of the key. A read at revision 30 searches the volumes from the newest
 * back, for the key's last change up to 30. It finds "8080" in volume 2. A read at revision 45
 * finds the delete, so the key was absent.
 *
 * Other writes fill the history, and it retires its volumes one by one (retire.h). The columns show
 * which of the key's changes each part has then:
 *
 *   retired    oldest   journal      replaced   quiet
 *   nothing    1        10, 25, 40
 *   volume 1   20       25, 40       10         10
 *   volume 2   35       40           25         10, 25
 *   volume 3   50                               10, 25, 40
 *
 * Every revision from `oldest` on must stay readable. Without volume 1, a read at revision 22 still
 * needs "80". So that version is copied to the store `replaced`, with the fact that it lasted until
 * 25. It may go once the change at 25 has left the journal.
 *
 * The store `quiet` has the last versions of the key as far as there is room, so even in the last
 * row a read at revision 22 may succeed. But nothing is promised before `oldest`. These versions
 * age out age_ms_max after they were replaced, and the read then fails. The delete also enters the
 * summary of deletes, from which a list at revision 30 learns that the engine lacks a key.
 *
 * Suppose instead that volume 1 had gone while "80" was still current. Only its authorship would
 * have been saved, because the engine had the value. The put at 25 would then have made the applier
 * hand "80" over to `replaced` (history_replaced).
 */
#ifndef TIERKV_HISTORY_HISTORY_H
#define TIERKV_HISTORY_HISTORY_H

#include "history/copy/copy.h"
#include "history/place.h"
#include "history/query/changes.h"
#include "history/query/versions.h"
#include "log/log.h"
#include "tiers/packed.h"

struct volume_series_change;
struct volume_entry_change;
struct history;
struct history_search;
struct outline;
struct period;

struct history_options {
    const char *directory;     /* Created if it is missing; its parent must exist */
    const char *log_directory; /* The Raft log's directory, which must exist */
    struct tiers *tiers;       /* The engine, which has the versions older than the history */
    uint64_t bytes_max;
    uint64_t age_ms_max;
    uint64_t memory_bytes; /* The memory that a trim may take, when it has much to delete */
    /* The pace of the background check of the files for damage (scrub.h). An interval of 0 turns
     * regular checks off. */
    uint64_t scrub_interval_ms, scrub_bytes_per_second_max;
    /* Space that the history leaves free on its disk. For free_bytes_min, the warm tier's reusable
     * pages count as free if they are on that disk; for log_free_bytes_min they do not. */
    uint64_t free_bytes_min, log_free_bytes_min;
    uint8_t command_type; /* The type of the log entries that hold commands (command/command.h) */
    /* The cluster's id at the start, and its id before the last reset. Another cluster's history is
     * deleted. */
    uint64_t cluster_id, cluster_id_before;
    /* Wakes the log's owner, which should call history_asks. Runs on the history's thread, and must
     * not block. */
    void (*ask)(void *context);
    void *context;
};

/* Starts the history's thread, which opens the files later. Copies the options. Returns NULL
 * without memory or a thread. */
struct history *history_start(const struct history_options *options);
/* Ends the thread, and fails all queries with -ECANCELED. The thread first stores its queued
 * outcomes, if it gets their entries within `wait_ms`. Other functions may still be called
 * afterwards, and do nothing. */
void history_stop(struct history *history, uint64_t wait_ms);
/* Frees the history. Call history_stop first. */
void history_free(struct history *history);

/* ---- Feeding the history: called only by the thread that owns the Raft log ---- */

/* history_asks() returns the index of the log entry that the history needs next, or 0 if it needs
 * none now. If it returns HISTORY_LOST, the caller must call history_begin(). The call is cheap. */
#define HISTORY_LOST UINT64_MAX
uint64_t history_asks(const struct history *history);
/* Whether the requested entry is urgent: a query waits, or the history lags. Otherwise the owner
 * may collect more entries first. */
bool history_hurries(const struct history *history);
/* Answers history_asks with the place of the requested entry. The history may take all entries up
 * to `upto`. `applied` is the last applied entry, and `revision` the store's revision after it.
 *
 * `entries` lends the entries from the requested one up to `upto`, until the history asks again or
 * history_stop returns. If it is NULL, the history reads the log's files.
 */
void history_tell(struct history *history, const struct log_place *place,
                  const struct log_entry *entries, size_t n_entries, uint64_t upto,
                  uint64_t applied, uint64_t revision);
/* Makes the history go on after a gap, behind the last applied entry `from`. Call it if the log
 * lacks the requested entry, or after HISTORY_LOST. */
void history_begin(struct history *history, const struct history_place *from);
/* Makes the history delete everything and start over, once it has received the log entry `index`.
 * Call it right after applying that entry, if the store now has versions of keys, up to `revision`,
 * that were never reported through history_outcome(). */
void history_restart(struct history *history, uint64_t index, uint64_t revision);
/* Returns the revision up to which the journal may lack versions. Whenever an entry replaces such a
 * version, the caller must report it with history_replaced(). Call this function before applying
 * the entry `index`. */
uint64_t history_report_limit(struct history *history, uint64_t index);
/* Lets the history store large entries in pieces (split_entry.h), which needs
 * CLUSTER_VERSION_OF_SPLIT_ENTRIES. The call is cheap. */
void history_allow_split(struct history *history);
/* Sets the cluster's present dictionary of packed puts, or NULL. Call it after history_start, and at
 * each change before history_erase and history_tell. */
void history_dictionary_set(struct history *history, const struct tiers_dictionary *dictionary);
/* Reports that the entry being applied replaces a version whose revision is at most
 * history_report_limit() (tiers/replaced.h). Pass `needed` to history_outcome for that entry.
 * Returns true if the queue of such versions is so full that another entry's versions might be
 * lost. */
bool history_replaced(struct history *history, uint64_t index, const struct tiers_record *by,
                      uint64_t revision, const struct tiers_record *record, bool is_durable);
/* Like history_replaced, for a version whose value is still compressed (tiers/packed.h). The
 * history stores its dictionary too. So do not call this while the engine has yet to finish an
 * erasure: the dictionary may contain pieces of erased values. */
bool history_replaced_packed(struct history *history, uint64_t index, const struct tiers_record *by,
                             const struct tiers_packed *version);
/* Returns a counter that grows while the history reads replaced versions from the engine. A flush
 * has to wait for these reads. */
uint64_t history_progress(const struct history *history);
/* Queues the outcome (command/outcome.h) of an applied entry. Call it before offering the entry
 * with history_tell(). `needed` means that the history cannot store the entry correctly without the
 * outcome. Pass NULL if there was no memory for the outcome; if it is needed, the history then has
 * a gap. */
void history_outcome(struct history *history, uint64_t index, const void *outcome, size_t bytes,
                     bool needed);
/* Queues a copy of an applied entry's outline, a summary that spares decoding the entry again
 * (command/outline.h). Does nothing if the history is far behind. Call it before history_tell names
 * the entry. */
void history_outline(struct history *history, uint64_t index, const struct outline *outline);
/* Returns the index of the first entry whose outcome is not durable in the history. If the engine
 * flushed that entry and the node then crashed, the outcome would be lost. Returns UINT64_MAX if
 * there is no such entry, or if flushes should not wait for a failing history. */
uint64_t history_needs(struct history *history);
/* Returns the last entry that the history holds durably; the log should keep the later ones. `soon`
 * requests a sync, so that the log can drop more. */
uint64_t history_durable(struct history *history, bool soon);

/* An erasure: it covers the versions of `keys` that were replaced or deleted up to `revision`. */
struct history_erasure {
    uint64_t serial; /* The cluster numbers its erasures from 1 */
    uint64_t revision;
    struct history_span keys;
};
/* Hides the erased versions from all later queries, and removes them from the files in the
 * background. Copies the erasure.
 *
 * Pass erasures in order, and again after each start or state transfer. If an erasure is skipped
 * that was not yet carried out in the files, the history drops the earlier versions of all keys. It
 * then asks for a copy of another member's history.
 */
void history_erase(struct history *history, const struct history_erasure *erasure);

/* ---- Status, repair and queries: callable from any thread ---- */

struct history_status {
    uint64_t bytes;     /* The size of the history's files */
    uint64_t oldest;    /* The history has all changes from this revision on */
    uint64_t oldest_ms; /* The time of `oldest`; 0: not known */
    /* The sequence number of the last erasure whose values are gone from the files. */
    uint64_t erased;
    /* If not 0, the history began or had a gap at this revision. The changes up to this revision
     * should be copied from another member. */
    uint64_t wanted;
    bool failing;           /* The files cannot be read or written; the history keeps retrying */
    uint64_t damaged_files; /* Known damage that is not repaired */
    uint64_t damages_total, scrubbed_bytes_total;
    /* The id of the current request for other members' copies of damaged entries (see
     * history_holes_get); 0 if there is none. */
    uint64_t holes;
    bool wants_copy; /* Versions are lost that members may have: see history_copy_again */
};
void history_status(const struct history *history, struct history_status *ret_status);
/* Reports that no other member has more history to copy up to the revision `wanted`, which the
 * caller took from history_status.wanted. The history durably clears that field, unless it has had
 * a later gap. */
void history_copy_end(struct history *history, uint64_t wanted);

/* Prepares to copy another member's history; call it if history_status.wants_copy is set. Sets the
 * current files aside as a part that gets no new entries (period_list.h), and sets
 * history_status.wanted. */
void history_copy_again(struct history *history);
/* Announces that a piece of a history copy was requested from a member, or that no more will be.
 * The removal of erased values waits a while for an expected piece, so that it cleans that piece
 * too. */
void history_copy_expect(struct history *history, bool expects);

/* A hole is a range of revisions whose entries are damaged on this node. Members send these entries
 * as patches (copy.h). */
#define HISTORY_HOLES_MAX 256
struct history_holes {
    struct history_hole {
        uint64_t after, upto;
    } holes[HISTORY_HOLES_MAX];
    size_t n;
};
/* Copies the holes that need patches. Returns the request's id, as in history_status. */
uint64_t history_holes_get(struct history *history, struct history_holes *ret_holes);
/* Reports that no more patches will come for the request with this id. */
void history_holes_end(struct history *history, uint64_t number);

/* Asks for the versions of a key before a revision. The caller keeps it until `done`. */
struct history_query {
    /* If not NULL, the query asks for the changes of a key range up to the revision `before`, and
     * not for the versions of one key. */
    struct history_changes *changes;
    /* If not NULL, the query exports or imports this piece of a history copy instead. Of the other
     * fields, only `index` and `done` are then used. */
    struct history_copy *copy;
    const void *key;
    size_t key_len;
    uint64_t before; /* Only versions before this revision; UINT64_MAX: all */
    /* Allows gaps in the result. The search then continues past a missing version, and also returns
     * a version that may have been replaced, unknown to the history, before the revision `before`.
     */
    bool gaps;
    /* Also look up the key's present revision in the engine, for history_versions.present. */
    bool asks_engine;
    size_t n_max; /* The most versions to return; at least 1 */
    /* Limit on the total size of the returned values; the first value may exceed it. 0: return no
     * values. */
    size_t bytes_max;
    uint64_t index; /* Changes up to this applied entry are included */
    /* The completion callback. Runs on the history's thread, or, for a cancelled query, in
     * history_stop or history_submit. `error` is 0 or a negative errno number. */
    void (*done)(struct history_query *query, int error);
    struct history_versions versions; /* Result; the caller frees it */

    struct history_query *next;    /* Private: the link in the history's queue of queries */
    struct history_search *search; /* Private: the progress of a query that has paused */
};
void history_submit(struct history *history, struct history_query *query);

/* Answers a query for changes, up to `revision` (changes.c). Returns 0 or a negative errno number.
 */
int history_changes_find(struct period *period, struct history_changes *changes, uint64_t revision);
/* Like history_changes_find, but is resumable (step.h), and the history may change in any way
 * between two steps. *search is NULL at first, and again after any result but STEP_PAUSED.
 * history_changes_abandon frees a search or NULL. */
int history_changes_step(struct period *period, struct history_changes *changes, uint64_t revision,
                         struct history_search **search, uint64_t until_ms);
void history_changes_abandon(struct history_search *search);
/* Copies a change with its key and value, for an answer. Returns 0 or -ENOMEM. */
int history_change_copy(const struct volume_series_change *found,
                        struct history_change *ret_change);
/* Appends such a copy to an answer whose array has this capacity. Returns 0 or -ENOMEM. */
int history_changes_add(struct history_changes *changes, size_t *capacity,
                        const struct volume_series_change *found);
/* history_changes_cut frees all changes of an answer but the first n. */
void history_changes_cut(struct history_changes *changes, size_t n);
/* Frees a change's `previous` or `latest`, if it is set, and sets it to NULL. */
void history_version_drop(struct history_change **version);
/* Drops the changes from `revision` on. If none is left, the answer says that the history begins at
 * `oldest`. */
void history_changes_end_before(struct history_changes *changes, uint64_t revision,
                                uint64_t oldest);
/* Whether the answer may grow to `bytes`. If not, records that size in `lacked_bytes`: the search
 * then goes on only to learn how much memory the answer needs. */
bool history_changes_may_hold(struct history_changes *changes, size_t bytes);
/* Like history_changes_find, for a query that asks for a list of revisions in changes->back
 * (revisions.c). */
int history_revisions_find(struct period *period, struct history_changes *changes,
                           uint64_t revision);
/* Like history_changes_find, for a choice with `from_versions` (choice_versions.c). */
int history_choice_find(struct period *period, struct history_changes *changes, uint64_t revision);
/* Answers a query for the revision at a time, up to `revision` (instant.c). May return STEP_PAUSED,
 * and the history may change in any way before the next step. */
int history_instant_find(struct period *present, struct history_instant *instant, uint64_t revision,
                         uint64_t until_ms);
/* Copies a change's author, note, user and client address into a zeroed struct. */
void history_authorship_copy(const struct volume_entry_change *change,
                             struct history_authorship *authorship);
/* Fills the query's `versions` (versions.c), which the caller frees even after a failure. Returns 0
 * or a negative errno number. */
int history_versions_find(struct period *period, struct history_query *query);
/* Adds the stored time and authorship to the query's versions that lack them (authorship.c). */
int history_authorship_add(struct period *period, struct history_query *query);

#endif
