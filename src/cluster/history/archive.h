/* A series of volumes (volume.h) in one folder: the finished volumes, and the one being written.
 * The history's journal is a series, and so is each version store (shelf.h).
 *
 * The volumes of a journal follow one another without a gap. Opening deletes all volumes before a
 * gap, or before a volume without a header or an end. So call away_settle first, which saves the
 * volumes before a missing one.
 *
 * One thread uses a series. The functions return 0 or a negative errno number, unless marked
 * otherwise. After a failure of archive_add or archive_sync only archive_restart and archive_close
 * may follow.
 */
#ifndef TIERKV_CLUSTER_HISTORY_ARCHIVE_H
#define TIERKV_CLUSTER_HISTORY_ARCHIVE_H

#include "cluster/history/erasures.h"
#include "cluster/history/inventory.h"
#include "cluster/history/writer.h"

/* A volume covers about one of this many parts of the size and age limits. Only whole volumes are
 * deleted, so the limits are no more exact than that. */
#define ARCHIVE_PARTS 8

struct archive_options {
    const char *directory; /* Created if it is missing */
    uint64_t bytes_max;
    uint64_t age_ms_max; /* Older changes are deleted with their volume */
    /* Disk space left for clients' writes, counting `reusable_bytes` as free. */
    uint64_t free_bytes_min;
    /* Disk space left for the Raft log, not counting `reusable_bytes`. */
    uint64_t log_free_bytes_min;
    uint8_t command_type; /* The type of the log entries that hold commands */
    bool is_shelf;
    const struct erasures *erasures; /* The pending erasures; may be NULL */
    struct inventory *inventory;     /* The inventory that lists these files, or NULL */
};

struct archive {
    struct archive_options options;
    int folder;
    struct volume *volumes; /* The finished volumes, oldest first */
    size_t n_volumes, capacity;
    struct writer writer;
    struct entry_reader reader;
    struct outcome derived; /* A reused buffer for outcome_derive */
    /* The last revision with a reconstructed outcome that may have replaced a version from before
     * this series. */
    uint64_t guessed;
    /* Free space inside other files of the disk, which writes can reuse. The owner sets it. */
    uint64_t reusable_bytes;
    bool has_lost; /* Damage has cost a volume or a part of one. The owner resets this flag */
    struct damage_site loss_site; /* With has_lost: the check that has found that damage */
};

/* Returns where the series in `directory` ends, and changes no file. Returns zeros if there is no
 * series, or if it cannot be read. */
struct history_place archive_stored_place(const char *directory, uint8_t command_type);

/* Opens or creates the series. After a failure only archive_close may follow. */
int archive_open(struct archive *archive, const struct archive_options *options);
/* Closes the series without a sync. The next start reads unsynced entries from the log again. */
void archive_close(struct archive *archive);

/* Deletes all volumes, and begins an empty one at `place`. */
int archive_restart(struct archive *archive, const struct history_place *place);
/* Appends a log entry with its outcome (command/outcome.h). If `outcome` is NULL, it was lost and
 * is reconstructed. Returns -ENODATA if that is impossible. */
int archive_add(struct archive *archive, uint64_t index, const struct log_entry *entry,
                const void *outcome, size_t outcome_bytes);
/* Like archive_add, but reconstructs no lost outcome. writer_add describes the arguments. */
int archive_add_outlined(struct archive *archive, uint64_t index, const struct log_entry *entry,
                         const struct outline *outline, const void *outcome, size_t outcome_bytes);
/* Appends an entry that has only plain puts, without an outcome. */
int archive_add_puts(struct archive *archive, const struct log_entry *entry);
int archive_sync(struct archive *archive);
/* Finishes the volume that is being written, and begins another one. */
int archive_finish(struct archive *archive);
/* Durably removes the n oldest finished volumes. */
int archive_remove_oldest(struct archive *archive, size_t n);
/* Copies the end of finished volume `i` to a draft file: as much as fits into the size limit beside
 * all later volumes and `other_bytes`. Only an oversized volume, written under a higher limit, is
 * cut. Returns false if no draft was made. */
bool archive_cut_prepare(struct archive *archive, size_t i, uint64_t other_bytes,
                         struct volume *ret_draft);
/* Durably replaces volume `i` by the draft of archive_cut_prepare, and deletes all older volumes.
 */
int archive_cut(struct archive *archive, size_t i, const struct volume *draft);
/* Durably replaces volume `i` by a draft with the same changes. The volume may be the one being
 * written. The caller closes the draft's writer. */
int archive_replace(struct archive *archive, size_t i, struct writer *draft);

/* Returns volume `i`. The index n_volumes means the volume that is being written. */
static inline struct volume *archive_volume(struct archive *archive, size_t i)
{
    return i < archive->n_volumes ? &archive->volumes[i] : &archive->writer.volume;
}

/* Whether the volume being written is old enough to be finished. With few writes it would take too
 * long to fill. */
bool archive_is_aged(const struct archive *archive, uint64_t now_ms);
/* Returns how many of the oldest volumes should be deleted: they end before `oldest_ms`, or exceed
 * the size limit together with `other_bytes`. */
size_t archive_surplus(const struct archive *archive, uint64_t oldest_ms, uint64_t other_bytes);

/* The free disk space beyond the reserve for clients' writes. */
struct archive_room {
    uint64_t bytes;
    bool is_short; /* The history should shrink now, before clients' writes have to stop */
};
struct archive_room archive_room(const struct archive *archive);

/* Returns the size of all volumes. */
uint64_t archive_bytes(const struct archive *archive);
/* Returns the revision just before the first change of the series. */
uint64_t archive_begin(const struct archive *archive);
/* Return the time of the first and of the last command in the series, or 0 if there is none. */
uint64_t archive_begin_ms(const struct archive *archive);
uint64_t archive_end_ms(const struct archive *archive);

/* ---- Reading: search.c ---- */

struct archive_change {
    const void *key;
    size_t key_len;
    uint64_t revision;
    /* In a version store: the version was current at least until just before this revision. In the
     * journal: UINT64_MAX. */
    uint64_t until;
    struct entry_change entry;
    /* The value was unreadable. shelf_add stores the version despite its mark COMMAND_ERASED. */
    bool is_lost;
};

/* Callback for each change that a search finds. Returns 0 to go on, a positive number to stop, or a
 * negative errno number to fail. The change is valid only during the call. */
typedef int (*archive_visit)(void *context, const struct archive_change *change);

/* Visits all changes of a key before the revision `before`, the newest first. */
int archive_versions(struct archive *archive, const void *key, size_t key_len, uint64_t before,
                     archive_visit visit, void *context);
/* Returns the revision of the key's last change before `before`, or 0 if none was found. Reads only
 * indexes. */
uint64_t archive_revision_before(struct archive *archive, const void *key, size_t key_len,
                                 uint64_t before);
/* Visits all changes after the revision `after` of the keys in [from, to), in revision order. If
 * to_len is 0, the range has no end. */
int archive_changes(struct archive *archive, const void *from, size_t from_len, const void *to,
                    size_t to_len, uint64_t after, archive_visit visit, void *context);

/* archive_volume_use opens the file of volume `i` if it is closed. archive_volume_leave closes the
 * file again, unless the volume is among the newest. */
int archive_volume_use(struct archive *archive, size_t i);
void archive_volume_leave(struct archive *archive, size_t i);

#endif
