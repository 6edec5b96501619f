/* All volumes of the history: the finished ones and the one being written. They follow one another
 * without a gap; only a shelf may have gaps. An opening removes whatever comes before a gap, or before a volume without a
 * beginning or an end. So away_settle comes first, and saves the volumes before a missing one.
 *
 * One thread uses an archive. The functions return 0 or a negative errno number, unless marked
 * otherwise. After a failure of archive_add or archive_sync only archive_restart and archive_close
 * may follow. */
#ifndef TIERKV_CLUSTER_HISTORY_ARCHIVE_H
#define TIERKV_CLUSTER_HISTORY_ARCHIVE_H

#include "cluster/history/erasures.h"
#include "cluster/history/inventory.h"
#include "cluster/history/writer.h"

/* The limits hold to about this part, since whole volumes go. */
#define ARCHIVE_PARTS 8

struct archive_options {
    const char *directory; /* Made if it is missing */
    uint64_t bytes_max;
    uint64_t age_ms_max;         /* Changes older than that go with their volume */
    uint64_t free_bytes_min;     /* What writes need of the disk, with archive.reusable_bytes */
    uint64_t log_free_bytes_min; /* And without them */
    uint8_t command_type;        /* See struct writer */
    bool is_shelf;
    const struct erasures *erasures; /* May be NULL */
    struct inventory *inventory;     /* NULL: none lists its files */
};

struct archive {
    struct archive_options options;
    int folder;
    struct volume *volumes; /* Finished, oldest first */
    size_t n_volumes, capacity;
    struct writer writer;
    struct entry_reader reader;
    struct outcome derived; /* Its memory is kept */
    uint64_t
        guessed; /* The last derived revision that may have replaced a version before the archive */
    uint64_t
        reusable_bytes; /* Free for writes, inside other files of the disk. The owner sets it */
    bool has_lost;      /* Damage has cost it a volume or a part of one. The owner resets it */
};

/* Where the archive in that directory ends, without changing it. Zeros: there is none, or it cannot be read. */
struct history_place archive_stored_place(const char *directory, uint8_t command_type);

/* Only archive_close may follow a failure. */
int archive_open(struct archive *archive, const struct archive_options *options);
/* Without archive_sync the next start reads again what is not durable. */
void archive_close(struct archive *archive);

/* Removes everything, and begins there. */
int archive_restart(struct archive *archive, const struct history_place *place);
/* `outcome` NULL: it was lost. -ENODATA: the entry needs one. */
int archive_add(struct archive *archive, uint64_t index, const struct log_entry *entry,
                const void *outcome, size_t outcome_bytes);
/* The same, but derives no lost outcome. See writer_add. */
int archive_add_outlined(struct archive *archive, uint64_t index, const struct log_entry *entry,
                         const struct outline *outline, const void *outcome, size_t outcome_bytes);
/* Adds the next entry, which has puts alone, without an outcome. */
int archive_add_puts(struct archive *archive, const struct log_entry *entry);
int archive_sync(struct archive *archive);
/* Finishes the volume that is being written, and begins another one. */
int archive_finish(struct archive *archive);
/* Durably removes the n oldest finished volumes. */
int archive_remove_oldest(struct archive *archive, size_t n);
/* Writes the end of a finished volume as a draft: as much as fits into the limit beside all later volumes and other
 * bytes. Only for one that was written under a higher limit. False: there is no draft. */
bool archive_cut_prepare(struct archive *archive, size_t i, uint64_t other_bytes,
                         struct volume *ret_draft);
/* Durably puts the draft in the place of that volume, and removes all before it. */
int archive_cut(struct archive *archive, size_t i, const struct volume *draft);
/* Durably puts a draft with the same changes in the place of a volume, which may be the one that is being written. The
 * caller closes the draft's writer. */
int archive_replace(struct archive *archive, size_t i, struct writer *draft);

/* Volume n_volumes is the one that is being written. */
static inline struct volume *archive_volume(struct archive *archive, size_t i)
{
    return i < archive->n_volumes ? &archive->volumes[i] : &archive->writer.volume;
}

/* Whether the volume that is being written should be finished: a quiet cluster does not fill it for long. */
bool archive_is_aged(const struct archive *archive, uint64_t now_ms);
/* How many finished volumes end before that time, or exceed the limit together with other bytes. */
size_t archive_surplus(const struct archive *archive, uint64_t oldest_ms, uint64_t other_bytes);

/* What the disk has beyond the needs of writes. */
struct archive_room {
    uint64_t bytes;
    bool is_short; /* Writes come first: the history should give way before they stop */
};
struct archive_room archive_room(const struct archive *archive);

/* Of all its files. */
uint64_t archive_bytes(const struct archive *archive);
/* The revision before the first one of the archive. */
uint64_t archive_begin(const struct archive *archive);
/* The times of its first and of its last command; 0: there is none. */
uint64_t archive_begin_ms(const struct archive *archive);
uint64_t archive_end_ms(const struct archive *archive);

/* ---- Reading: search.c ---- */

struct archive_change {
    const void *key;
    size_t key_len;
    uint64_t revision;
    uint64_t
        until; /* Of a version on a shelf: it was current at least before this revision. Else UINT64_MAX */
    struct entry_change entry;
    bool is_lost; /* For shelf_add: it is kept, although it has the mark COMMAND_ERASED */
};

/* 0: go on. More: enough. A negative errno number ends the search, too. The change is valid during the
 * call. */
typedef int (*archive_visit)(void *context, const struct archive_change *change);

/* All changes of a key before that revision, the newest first. */
int archive_versions(struct archive *archive, const void *key, size_t key_len, uint64_t before,
                     archive_visit visit, void *context);
/* The revision of the first one that archive_versions would visit. Reads no entry. 0: none was found. */
uint64_t archive_revision_before(struct archive *archive, const void *key, size_t key_len,
                                 uint64_t before);
/* All changes after that revision of keys from `from` on and before `to`, in the order of their
 * revisions. to_len 0: there is no end. */
int archive_changes(struct archive *archive, const void *from, size_t from_len, const void *to,
                    size_t to_len, uint64_t after, archive_visit visit, void *context);

/* Opens the file of a volume, if it is closed, and closes one that is seldom needed. */
int archive_volume_use(struct archive *archive, size_t i);
void archive_volume_leave(struct archive *archive, size_t i);

#endif
