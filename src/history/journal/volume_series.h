/* A series of volumes in one folder: the finished volumes, and the one being written. The history's
 * journal, which has every recent change, is a series. So is each "version store"
 * (version_store.h), which keeps old versions of keys.
 *
 * The volumes of a journal follow one another without a gap. Opening deletes all volumes before a
 * gap, or before a volume without a header or an end. So call missing_files_reconcile first, which
 * saves the volumes before a missing one.
 *
 * One thread uses a series. The functions return 0 or a negative errno number, unless marked
 * otherwise. After a failure of volume_series_add or volume_series_sync only volume_series_restart
 * and volume_series_close may follow.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_VOLUME_SERIES_H
#define TIERKV_HISTORY_JOURNAL_VOLUME_SERIES_H

#include "history/journal/writer.h"
#include "history/upkeep/erasures.h"
#include "history/upkeep/inventory.h"

#include <stdatomic.h>

/* One volume covers about 1/VOLUME_SERIES_PARTS of the size limit or the age limit. Old changes are
 * normally deleted a whole volume at a time, so the limits are met only to within one volume. */
#define VOLUME_SERIES_PARTS 8

struct volume_series_options {
    const char *directory; /* Created if it is missing */
    uint64_t bytes_max;
    uint64_t age_ms_max; /* Older changes are deleted with their volume */
    /* The disk space to leave free for clients' writes. `reusable_bytes` counts as free. */
    uint64_t free_bytes_min;
    /* The disk space to leave free for the Raft log. `reusable_bytes` does not count as free. */
    uint64_t log_free_bytes_min;
    /* The memory for indexes while old volumes of a journal are retired. One index always fits. */
    uint64_t memory_bytes;
    uint8_t command_type; /* The type of the log entries that hold commands */
    bool is_version_store;
    const atomic_bool *may_split; /* See writer.h */
    /* Pending requests to erase keys from the history; may be NULL. */
    const struct erasures *erasures;
    /* The list of files that the history must have (inventory.h), if it includes this series;
     * otherwise NULL. */
    struct inventory *inventory;
    /* Points to a counter that grows whenever a volume is replaced or the series is closed. A query
     * that has paused must then begin again. May be NULL. */
    uint64_t *n_rearrangements;
};

struct volume_series {
    struct volume_series_options options;
    int folder;
    struct volume *volumes; /* The finished volumes, oldest first */
    size_t n_volumes, capacity;
    /* How many volumes were removed since the opening. Added to a volume's position in `volumes`,
     * it gives a serial that stays the same. */
    uint64_t n_removed;
    /* The numbers of the dropped volumes whose files are not deleted yet; the end is excluded. */
    uint64_t leftovers_first, leftovers_end;
    struct writer writer;
    struct volume_entry_reader reader;
    struct outcome derived; /* A reused buffer for reconstructing a lost outcome */
    /* Reconstructed outcomes are uncertain up to this revision: one of their changes may have
     * replaced a version of its key that is older than this series. */
    uint64_t uncertain_upto;
    /* Free space inside other files of the disk, which writes can reuse. The owner sets it. */
    uint64_t reusable_bytes;
    /* A volume, or a part of one, was dropped because of damage. The user of the series resets this
     * flag. */
    bool has_lost;
    /* If has_lost is set: the place in the source code that detected the damage, for the log. */
    struct damage_site loss_site;
};

/* Returns where the series in `directory` ends, and changes no file. Returns zeros if there is no
 * series, or if it cannot be read. */
struct history_place volume_series_stored_place(const char *directory, uint8_t command_type);

/* Opens or creates the series. After a failure only volume_series_close may follow. */
int volume_series_open(struct volume_series *series, const struct volume_series_options *options);
/* Closes the series without a sync. The next start reads unsynced entries from the log again. */
void volume_series_close(struct volume_series *series);

/* Deletes all volumes, and begins an empty one at `place`. */
int volume_series_restart(struct volume_series *series, const struct history_place *place);
/* Appends a log entry with its outcome (command/outcome.h). If `outcome` is NULL, it was lost and
 * is reconstructed. Returns -ENODATA if that is impossible. */
int volume_series_add(struct volume_series *series, uint64_t index, const struct log_entry *entry,
                      const void *outcome, size_t outcome_bytes);
/* Like volume_series_add, but reconstructs no lost outcome. `outline` is a summary of the entry's
 * commands and keys that saves decoding the entry, or NULL. */
int volume_series_add_outlined(struct volume_series *series, uint64_t index,
                               const struct log_entry *entry, const struct outline *outline,
                               const void *outcome, size_t outcome_bytes);
/* Appends an entry that has only plain puts, without an outcome. */
int volume_series_add_puts(struct volume_series *series, const struct log_entry *entry);
int volume_series_sync(struct volume_series *series);
/* Finishes the volume that is being written, and begins another one. */
int volume_series_finish(struct volume_series *series);
/* Durably removes the n oldest finished volumes. */
int volume_series_remove_oldest(struct volume_series *series, size_t n);
/* Like volume_series_remove_oldest, but leaves most of the files to
 * volume_series_leftovers_remove. That deletion is resumable (step.h), and may return STEP_PAUSED.
 */
int volume_series_drop_oldest(struct volume_series *series, size_t n);
int volume_series_leftovers_remove(struct volume_series *series, uint64_t until_ms);
static inline bool volume_series_has_leftovers(const struct volume_series *series)
{
    return series->leftovers_first < series->leftovers_end;
}
/* Durably replaces volume `i` by its shortened draft (volume_cut.h), and drops all older volumes. */
int volume_series_cut(struct volume_series *series, size_t i, const struct volume *draft);
/* Durably replaces volume `i` by a draft with the same changes. The volume may be the one being
 * written. The caller closes the draft's writer. */
int volume_series_replace(struct volume_series *series, size_t i, struct writer *draft);

/* Returns volume `i`. The index n_volumes means the volume that is being written. */
static inline struct volume *volume_series_at(struct volume_series *series, size_t i)
{
    return i < series->n_volumes ? &series->volumes[i] : &series->writer.volume;
}

/* Returns the position of the first finished volume that reaches `revision`, or else n_volumes. */
size_t volume_series_find(const struct volume_series *series, uint64_t revision);

/* Whether the volume being written is old enough to be finished. With few writes it would take too
 * long to fill. */
bool volume_series_is_aged(const struct volume_series *series, uint64_t now_ms);
/* Returns how many of the oldest volumes should be deleted: they end before `oldest_ms`, or exceed
 * the size limit together with `other_bytes`. */
size_t volume_series_surplus(const struct volume_series *series, uint64_t oldest_ms,
                             uint64_t other_bytes);

/* The free disk space beyond the reserve for clients' writes. */
struct volume_series_disk_room {
    uint64_t bytes;
    bool is_short; /* The history should shrink now, before clients' writes have to stop */
};
struct volume_series_disk_room volume_series_disk_room(const struct volume_series *series);

/* Returns the size of all volumes. */
uint64_t volume_series_bytes(const struct volume_series *series);
/* Returns the revision just before the first change of the series. */
uint64_t volume_series_begin(const struct volume_series *series);
/* Return the time of the first and of the last command in the series, or 0 if there is none. */
uint64_t volume_series_begin_ms(const struct volume_series *series);
uint64_t volume_series_end_ms(const struct volume_series *series);

/* ---- Reading: search.c and search_many.c ---- */

struct filter;

struct volume_series_change {
    const void *key;
    size_t key_len;
    uint64_t revision;
    /* In a version store: the version was current at least until just before this revision. In the
     * journal: UINT64_MAX. */
    uint64_t until;
    struct volume_entry_change entry;
    /* The value was unreadable. Such a version has the flag COMMAND_ERASED, like an erased version,
     * but version_store_add still stores it. */
    bool is_lost;
    /* The value in compressed form, for version_store_add; or NULL. If it is set, entry.op has the
     * plain length, but may lack the value. */
    const struct tiers_packed *packed;
};

/* Callback for each change that a search finds. Returns 0 to go on, a positive number to stop, or a
 * negative errno number to fail. The change is valid only during the call. */
typedef int (*volume_series_change_visitor)(void *context,
                                            const struct volume_series_change *change);

/* Visits all changes of a key before the revision `before`, the newest first. */
int volume_series_versions(struct volume_series *series, const void *key, size_t key_len,
                           uint64_t before, volume_series_change_visitor visit, void *context);
/* Returns the revision of the key's last change before `before`, or 0 if none was found. Reads only
 * indexes. */
uint64_t volume_series_revision_before(struct volume_series *series, const void *key,
                                       size_t key_len, uint64_t before);
/* Adds the keys of the newest volumes to a filter: at least those of the last `n_revisions`
 * revisions. Reads only indexes. */
int volume_series_newest_keys(struct volume_series *series, uint64_t n_revisions,
                              struct filter *filter);
/* Visits all changes after the revision `after` of the keys in [from, to), in revision order. If
 * to_len is 0, the range has no end. */
int volume_series_changes(struct volume_series *series, const void *from, size_t from_len,
                          const void *to, size_t to_len, uint64_t after,
                          volume_series_change_visitor visit, void *context);
/* Like volume_series_changes, for volume `i` alone, and for `n_parts` sorted and disjoint ranges.
 * Passes on a positive result of `visit`. */
int volume_series_changes_in(struct volume_series *series, size_t i,
                             const struct history_span *parts, size_t n_parts, uint64_t after,
                             volume_series_change_visitor visit, void *context);

/* volume_series_file_open opens the file of volume `i` if it is closed. volume_series_file_release
 * closes the file again, unless the volume is among the newest. */
int volume_series_file_open(struct volume_series *series, size_t i);
void volume_series_file_release(struct volume_series *series, size_t i);

#endif
