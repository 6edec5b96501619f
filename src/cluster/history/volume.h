/* A file of the history, named NUMBER.history. Integers are little-endian.
 *
 *   header    as a segment of the log begins (log/format.h). Its contents: u64 revision before the
 *             first entry, cluster id, and the id before the last reset
 *   entries   the log's own, as groups of log/format.h, without padding. Before an entry comes its
 *             outcome (command/outcome.h), as a group of type VOLUME_OUTCOME with the same index.
 *             Entries of puts alone may be without
 *   tree      of the keys (tree.h), from the next block on
 *   filter    of the keys (filter.h)
 *   the last block says where all of that is
 *
 * Only the header and the entries exist while a volume is written (writer.h). */
#ifndef TIERKV_CLUSTER_HISTORY_VOLUME_H
#define TIERKV_CLUSTER_HISTORY_VOLUME_H

#include "base/read_failures.h"
#include "cluster/history/tree.h"
#include "cluster/log/log.h"
#include "state/command/outcome.h"
#include "state/command/signature.h"

#include <errno.h>

struct command_decompressor;

#define VOLUME_STARTS 128

/* An entry at which reading can begin. */
struct volume_start {
    uint64_t position; /* 0: there is none */
    uint64_t before;   /* No earlier entry has a later change. Exact for an entry of puts alone */
};

struct volume {
    uint64_t number;
    int fd;                      /* -1: to be opened at need */
    uint64_t index, last_index;  /* Of the last entry before, and of the last one here */
    uint64_t last_revision;      /* The one before is tree.revision */
    uint64_t first_ms, last_ms;  /* Times of the first and the last command */
    uint64_t entries_end, bytes; /* Of the entries and of the file */
    bool is_plain;               /* It is known to have no delete, author or note. Not stored */
    uint64_t replaced_bytes;     /* What its changes need of the shelf: see past.c. Not stored */
    struct tree tree;
    uint64_t filter, filter_blocks;
    const unsigned char *unsaved; /* The entries from here on are still in memory */
    uint64_t unsaved_offset;
    enum { VOLUME_CLEAN, VOLUME_SUSPECT, VOLUME_SWEEPING } sweep; /* See erasing.h */

    /* One for each equal part of a finished volume's entries. search.c finds them at need. Not stored */
    bool has_starts;
    struct volume_start starts[VOLUME_STARTS];

    /* See healing.h. None of it is stored */
    enum { VOLUME_SOUND, VOLUME_DOUBTED, VOLUME_DAMAGED, VOLUME_LOST } health;
    bool is_told;                  /* Its damage is logged and counted */
    bool is_patched;               /* The patches are its own */
    uint64_t lost;                 /* The last revision that no member could give; or 0 */
    uint64_t scrub_offset;         /* 1 + how far the scrubber is; 0: it has nothing to do here */
    struct read_failures failures; /* Of its sweeps */
};

static inline bool volume_is_damage(int error)
{
    return error == -EBADMSG || error == -EIO;
}

/* For the result of a read, which it returns. After damage the scrubber looks at the volume at once. */
static inline int volume_doubt(struct volume *volume, int error)
{
    if (volume_is_damage(error) && volume->health == VOLUME_SOUND) {
        volume->health = VOLUME_DOUBTED;
        volume->scrub_offset = 1;
    }
    return error;
}

#define VOLUME_OUTCOME 255 /* No type of Raft's */

/* The name of a volume, from its number as unsigned long long. */
#define VOLUME_SUFFIX ".history"
#define VOLUME_NAME   "%016llu" VOLUME_SUFFIX
/* Of those that are to take the place of another: its end, or all of it without erased values. */
#define VOLUME_DRAFT "draft" VOLUME_SUFFIX
#define VOLUME_SWEPT "swept" VOLUME_SUFFIX
/* The position of its first entry. */
#define VOLUME_FIRST BLOCK_BYTES

/* Opens the file and reads where its parts are. 0. -EBADMSG: damaged, or not complete. Or another
 * negative errno number. The caller closes volume->fd. */
int volume_open(int folder, uint64_t number, struct volume *ret_volume);
/* For a finished volume whose last block is damaged: it has its entries, and no key is found in it. `next` follows it.
 * Results as for volume_open. */
int volume_open_damaged(int folder, uint64_t number, const struct volume *next,
                        struct volume *ret_volume);
/* Reads the index before the first entry from the file `name`. -EBADMSG: that does not begin as volume `number`. */
int volume_origin_read(int folder, const char *name, uint64_t number, uint64_t *ret_index);
/* Writes the last block, and syncs the file. 0 or a negative errno number. */
int volume_seal(const struct volume *volume, struct block_writer *writer);

/* Reads entries, and keeps the last one in memory. Zero it, and set the decompressor. */
struct entry_reader {
    struct command_decompressor *decompressor;
    uint64_t volume, position; /* Of the entry in memory; volume 0: there is none */
    unsigned char *memory;
    size_t capacity;
    uint64_t memory_position; /* With an entry in memory: what `memory` has of its volume */
    size_t memory_bytes;
    bool has_read_error; /* The disk has failed any of its reads */
    struct command_entry_view entry;
    size_t entry_bytes;                      /* Decompressed, with its outcome */
    size_t stored_bytes;                     /* As in the file, without that */
    uint64_t index, end;                     /* Its own; the position of the next one */
    struct log_entry stored, stored_outcome; /* As in the file. Without an outcome, zeros */
    const void *plain;
    size_t plain_bytes;
    struct outcome_reader outcome; /* At its first change. Zeros: there is none */
    bool is_puts; /* The outcome names no keys: the entry is of puts alone, or has none */

    /* For entry_change.c */
    struct entry_mark *marks; /* Where the first commands begin */
    size_t n_marks, marks_capacity;
    uint64_t asked, n_asks; /* The command of the last call, and how often in a row */
    struct entry_key *keys; /* Its table, if it has one */
    size_t n_keys, keys_capacity;
    uint32_t *slots; /* By hash: the number of a key plus 1 */

    uint64_t n_loads, n_steps; /* The work so far: entries read; operations and changes looked at */
};

void entry_reader_close(struct entry_reader *reader);
/* Brings the entry at that position into memory. Results as for entry_change. */
int entry_load(struct entry_reader *reader, const struct volume *volume, uint64_t position);
/* The store's revision after that entry, from the one before it. */
static inline uint64_t entry_revision(const struct entry_reader *reader, uint64_t before)
{
    return outcome_is_needed(reader->entry) ? reader->outcome.revision
                                            : before + reader->entry.count;
}

/* The entry at *position is damaged. Moves on to the next one that is not, or to the end. *ret_revision: the last one
 * that lies before it, or 0 on a shelf. 0 or a negative errno number. */
int entry_hole_skip(struct entry_reader *reader, const struct volume *volume, bool is_shelf,
                    uint64_t *position, uint64_t *ret_revision);

struct entry_change {
    struct command_op op; /* A put, a lock, an unlock, or a delete */
    size_t
        number;  /* Of that operation in its command; 0 if the end of a lease has deleted the key */
    bool is_new; /* The key is known not to have existed before the command */
    uint64_t time_ms;
    const void *author, *note; /* Length 0: there is none */
    size_t author_len, note_len;
    struct command_signature signature; /* Zeros: there is none */
    struct command_view command;        /* At its first operation */
    struct outcome_put put;             /* Zeros: it is a delete, or not known */
};

/* Finds what a row tells of. The change is valid until the next call. 0. -EBADMSG: damaged. Or
 * another negative errno number. */
int entry_change(struct entry_reader *reader, const struct volume *volume,
                 const struct tree_row *row, struct entry_change *ret_change);

#endif
