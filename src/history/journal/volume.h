/* A volume: one file of the history, named NUMBER.history. Integers are little-endian.
 *
 *   header    like that of a log segment (log/format.h). Its contents: u64 revision before the
 *             first entry, cluster id, and the id before the last reset
 *   entries   the log's own, as groups of log/format.h, without padding. Before an entry comes its
 *             outcome (command/outcome.h), as a group of type VOLUME_OUTCOME with the same index.
 *             An entry with only plain puts may have no outcome. One with compressed values has
 *             the form of packed_entry.h. From cluster version 8 on, an entry with a large command
 *             and its outcome are one group, in the form of split_entry.h
 *   tree      the index of the keys (tree.h), from the next block on
 *   filter    the Bloom filter of the keys (filter.h)
 *   trailer   one block that says where these parts are
 *
 * Only the header and the entries exist while a volume is written (writer.h).
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_VOLUME_H
#define TIERKV_HISTORY_JOURNAL_VOLUME_H

#include "base/damage_site.h"
#include "base/file.h"
#include "base/read_failures.h"
#include "history/journal/split_entry.h"
#include "history/journal/tree.h"
#include "history/versions/packed_entry.h"
#include "log/log.h"
#include "state/command/outcome.h"
#include "state/command/signature.h"

#include <errno.h>

struct command_decompressor;

#define VOLUME_STARTS 128

/* An entry at which reading can begin. */
struct volume_start {
    uint64_t position; /* The entry's offset; 0: there is no entry */
    /* No entry before this one has a change with a revision above `before`. If this entry has only
     * plain puts, `before` is exactly the revision before it. */
    uint64_t before;
};

#define VOLUME_STRETCHES 64

/* The entries that begin in one part of a volume's file. All zeros if none of them has a time. */
struct volume_stretch {
    struct volume_start start;
    uint64_t earliest_ms, latest_ms;
};

/* The times of a volume's entries, for parts of equal size. */
struct volume_times {
    struct volume_stretch stretches[VOLUME_STRETCHES];
    uint64_t stretch_bytes;   /* 0: the table is not begun */
    struct volume_start next; /* The first entry that the table lacks */
};

struct volume {
    uint64_t number;
    int fd; /* -1: the file is closed, and is opened on demand */
    /* Log indexes of the entry before the volume, and of its last entry. */
    uint64_t index, last_index;
    uint64_t last_revision; /* The volume has the revisions after tree.revision up to this one */
    uint64_t first_ms, last_ms;  /* The earliest and the latest time of a command */
    uint64_t entries_end, bytes; /* The offset at which the entries end, and the file's size */
    bool is_plain; /* The volume is known to have no delete, author or note. Not stored */
    /* This volume's changes have replaced older versions of keys, which the history saves in other
     * files. This is the size of those versions. Kept only in memory. */
    uint64_t replaced_bytes;
    struct tree tree;
    uint64_t filter, filter_blocks;
    const unsigned char *unsaved; /* The bytes from unsaved_offset on, which are still in memory */
    uint64_t unsaved_offset;
    /* Whether the volume is to be rewritten without erased values and damage (erasing.h). */
    enum { VOLUME_CLEAN, VOLUME_QUEUED, VOLUME_REWRITING } rewrite;

    /* A finished volume's entries are divided into VOLUME_STARTS parts of equal size. For each
     * part, `starts` has an entry at which a sequential read can begin. search.c fills it on
     * demand. Kept only in memory. */
    bool has_starts;
    struct volume_start starts[VOLUME_STARTS];
    struct volume_times times; /* instant.c fills it on demand. Kept only in memory */

    /* The state of the volume's repair (repair.h). None of these fields is stored. */
    enum { VOLUME_SOUND, VOLUME_DOUBTED, VOLUME_DAMAGED, VOLUME_LOST } health;
    bool is_reported; /* The damage was logged and counted */
    /* The entries now being fetched from other members (patches.h) are for this volume. */
    bool is_patched;
    uint64_t lost; /* The last damaged revision that no member could supply; or 0 */
    /* 1 + the file offset that the background check for damage (scrub.h) has reached; 0 if the
     * volume is not queued for that check. */
    uint64_t scrub_offset;
    struct damage_site damage_site; /* The check that has found the damage, for the log */
    struct read_failures failures;  /* Failed reads during rewrites */
};

static inline bool volume_is_damage(int error)
{
    return error == -EBADMSG || error == -EIO;
}

/* Translates 0 or an error of a decoder. */
static inline int volume_error(int tiers_error)
{
    if (tiers_error == 0) {
        return 0;
    }
    return tiers_error == TIERS_NO_MEMORY ? -ENOMEM : DAMAGE_FOUND(-EBADMSG);
}

/* Returns the place in the source code that has just detected damage. The result is empty unless
 * `error` is -EBADMSG. */
static inline struct damage_site volume_damage_site(int error)
{
    const struct damage_site site = damage_site_take();
    return error == -EBADMSG ? site : (struct damage_site){0};
}

/* Has the scrubber check the volume at once, if a read's `error` means damage. Returns `error`. */
static inline int volume_doubt(struct volume *volume, int error)
{
    if (volume_is_damage(error) && volume->health == VOLUME_SOUND) {
        volume->health = VOLUME_DOUBTED;
        volume->scrub_offset = 1;
    }
    return error;
}

#define VOLUME_OUTCOME 255 /* The entry type of an outcome; Raft does not use it */

/* The name of a volume, from its number as unsigned long long. */
#define VOLUME_SUFFIX ".history"
#define VOLUME_NAME   "%016llu" VOLUME_SUFFIX
/* Names of temporary files that will replace a volume. The first holds only the volume's newest
 * entries. The second is a full copy without erased values or damage. */
#define VOLUME_DRAFT         "draft" VOLUME_SUFFIX
#define VOLUME_REWRITE_DRAFT "swept" VOLUME_SUFFIX
/* The offset of a volume's first entry. */
#define VOLUME_FIRST BLOCK_BYTES

static inline struct file_path volume_name(uint64_t number)
{
    return file_path_of(VOLUME_NAME, (unsigned long long)number);
}

/* Opens a finished volume, and reads its trailer. Returns 0, -EBADMSG if it is damaged or
 * unfinished, or another negative errno number. The caller closes volume->fd. */
int volume_open(int folder, uint64_t number, struct volume *ret_volume);
/* Opens a finished volume whose trailer is damaged. Its entries can be read, but its index cannot.
 * `next` is the following volume. Results as for volume_open. */
int volume_open_damaged(int folder, uint64_t number, const struct volume *next,
                        struct volume *ret_volume);
/* Reads the log index before the first entry from the header of the file `name`. Returns -EBADMSG
 * if that is no header of volume `number`. */
int volume_header_read(int folder, const char *name, uint64_t number, uint64_t *ret_index);
/* Writes the last block, and syncs the file. 0 or a negative errno number. */
int volume_seal(const struct volume *volume, struct block_writer *writer);

/* Reads entries, and keeps the last one in memory. Zero it, and set the decompressor. */
struct volume_entry_reader {
    struct command_decompressor *decompressor;
    uint64_t volume, position; /* Where the loaded entry lies; volume 0: none is loaded */
    unsigned char *memory;
    size_t capacity;
    uint64_t memory_position; /* While an entry is loaded: the offset of `memory` in the volume */
    size_t memory_bytes;
    bool has_read_error; /* Some read of this reader has failed with an I/O error */
    struct command_entry_view entry;
    size_t entry_bytes;  /* The entry's decompressed size, with its outcome */
    size_t stored_bytes; /* The entry's size in the file, without its outcome */
    uint64_t index, end; /* The entry's log index, and the offset of the next entry */
    /* The entry and its outcome as in the file, but joined if it is split; zeros for no outcome. */
    struct log_entry stored, stored_outcome;
    const void *plain;
    size_t plain_bytes;
    /* The stored entry is packed (packed_entry.h). It is valid only in its volume, so copy `plain`
     * instead, after volume_entry_unpack. */
    bool is_packed;
    bool leaves_packed; /* Set with volume_entry_reader_leave_packed */
    struct packed_entry_unpacker unpacking;
    /* The dictionary of the packed puts in `entry`, or NULL if it has none. */
    const struct tiers_dictionary *dictionary;
    unsigned char *unpacked; /* The plain value of one such put, or the whole plain entry */
    size_t unpacked_capacity;
    struct outcome_reader outcome; /* Points at the entry's first change; zeros for no outcome */
    bool is_puts; /* The entry has only plain puts or no outcome, so no outcome names its keys */

    bool is_split; /* The file has the entry in pieces (split_entry.h) */
    struct split_entry_reader split;
    /* If not 0, only the head of a split entry is loaded, and perhaps a piece. `memory` then has the
     * group's header and the head, of this size together. The fields from `entry` to `is_puts` are
     * not valid, but entry_bytes is the size of the last piece. */
    size_t head_bytes;
    size_t unread_bytes; /* After this many further bytes of pieces, the whole entry is loaded */

    /* The next fields are caches with which volume_entry_change() finds a key's change in the
     * loaded entry. */
    struct entry_mark *marks; /* Where each of the entry's first n_marks commands begins */
    size_t n_marks, marks_capacity;
    /* The index in the entry of the command that volume_entry_change() last looked at, and how many
     * calls in a row have done so. */
    uint64_t asked, n_asks;
    /* The keys of the command `asked`, if a hash table was built for them. */
    struct entry_key *keys;
    size_t n_keys, keys_capacity;
    uint32_t *slots; /* The hash table: an index into `keys`, plus 1 */

    /* The work so far: entries and pieces read; operations and changes looked at. */
    uint64_t n_loads, n_steps;
};

void volume_entry_reader_close(struct volume_entry_reader *reader);
/* Chooses whether reading leaves the values of a packed entry compressed. Forgets the loaded entry,
 * which may be in the other form. */
static inline void volume_entry_reader_leave_packed(struct volume_entry_reader *reader,
                                                    bool leaves_packed)
{
    reader->leaves_packed = leaves_packed;
    reader->volume = 0;
}
/* Brings the entry at that position into memory. Results as for volume_entry_change. */
int volume_entry_load(struct volume_entry_reader *reader, const struct volume *volume,
                      uint64_t position);
/* Gives the loaded entry plain puts in place of its packed ones. Fails like volume_entry_load. */
int volume_entry_unpack(struct volume_entry_reader *reader);
/* Reads the row's change from its piece, if its entry is split and not in memory. Returns -ENOENT if
 * the caller should load the entry instead; otherwise results as for volume_entry_change. */
int volume_entry_piece_read(struct volume_entry_reader *reader, const struct volume *volume,
                            const struct tree_row *row, struct split_entry_change *ret_change);
/* Passes each operation of an entry to `visit`, until that returns another result than 0. Returns
 * that result, or 0. */
int volume_entry_ops_visit(struct command_entry_view entry,
                           int (*visit)(void *context, const struct command_view *command,
                                        const struct command_op *op),
                           void *context);
/* Returns the store's revision after the loaded entry, given the revision before it. */
static inline uint64_t volume_entry_revision(const struct volume_entry_reader *reader,
                                             uint64_t before)
{
    return outcome_is_needed(reader->entry) ? reader->outcome.revision
                                            : before + reader->entry.count;
}

/* Advances *position from a damaged entry to the next sound one, or to the end. Sets *ret_revision
 * to the last revision before the new position, or to 0 in a version store (version_store.h).
 * Returns 0 or a negative errno number. */
int volume_entry_hole_skip(struct volume_entry_reader *reader, const struct volume *volume,
                           bool is_version_store, uint64_t *position, uint64_t *ret_revision);

struct volume_entry_change {
    struct command_op op; /* A put, a lock, an unlock, or a delete */
    /* The operation's index in its command; 0 if the end of a lease has deleted the key. */
    size_t number;
    bool is_new; /* The key is known not to have existed before the command */
    uint64_t time_ms;
    const void *author, *note; /* Each is absent if its length is 0 */
    size_t author_len, note_len;
    struct command_signature signature; /* The client's user and address; zeros if absent */
    /* The command, positioned at its first operation. Of a split entry, perhaps only a piece. */
    struct command_view command;
    /* The key's metadata after a put; zeros for a delete, or if not known. */
    struct outcome_put put;
};

/* Reads the change that an index row points to. The change is valid until the next call. Returns 0,
 * -EBADMSG for damage, or another negative errno number. */
int volume_entry_change(struct volume_entry_reader *reader, const struct volume *volume,
                        const struct tree_row *row, struct volume_entry_change *ret_change);

#endif
