/* Stores a log entry with a large command in pieces, so that one change can be read without the
 * others. Does no I/O.
 *
 * Such an entry is *split*. A *piece* has changes of one command that are neighbours in key order.
 * So the changes of a key range lie together, in whichever order the client has sent them. The entry
 * and its outcome can be *joined* again, byte for byte.
 *
 * A split entry includes its outcome. Integers are little-endian.
 *
 *   head    u32 magic "TKVS", u32 size of the head, u64 XXH3 of the head's remainder, seeded with
 *           the volume's number; u32 size of the entry, u32 size of the outcome, u32 size of the
 *           plain rest. Then for each piece, by command and key: u32 stored size, u32 plain size,
 *           u64 XXH3 of the stored bytes, u32 index of the command, u16 key_len, its first key
 *   pieces  each an LZ4 block
 *   rest    an LZ4 block: the entry and the outcome, with zeros for all that the pieces have. Then
 *           the *slots*, one for each operation of a split command. A slot has the offsets of the
 *           operation and of its change, each as a varint that adds to the previous slot's
 *
 * A plain piece has:
 *
 *   u8      1 if the entry has only plain puts, which decides the form of a change (outcome.h)
 *   u32     the number of the command's first slot
 *   u32     size of the command
 *           a valid command like the original one. It has the request, the author and the note, and
 *           then only this piece's operations
 *           for each of those: varint index in the original command, varint size, and its change
 *           from the outcome
 *
 * An operation stays in the rest if it has changed nothing, or shares its key with another. So does
 * a command that is small, or deletes a range.
 *
 * The functions return 0, -ENOMEM or -EBADMSG, unless marked otherwise. history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_SPLIT_ENTRY_H
#define TIERKV_HISTORY_JOURNAL_SPLIT_ENTRY_H

#include "history/journal/tree.h"
#include "state/command/outcome.h"

/* An entry is split if it has at least this plain size, and a command with this many changes. */
#define SPLIT_ENTRY_BYTES_MIN   (32u << 10)
#define SPLIT_ENTRY_CHANGES_MIN 32

/* An uncompressed entry, and its outcome. */
struct split_entry_whole {
    const unsigned char *entry, *outcome;
    size_t entry_bytes, outcome_bytes;
};

/* Splits an entry for the volume with this number. The caller frees *ret_payload, which is NULL if
 * the entry is better stored as it is. */
int split_entry_make(const struct split_entry_whole *whole, uint64_t volume, void **ret_payload,
                     size_t *ret_bytes);

/* A reader's memory for split entries. Initialize it with zeros. */
struct split_entry_reader {
    unsigned char *joined, *plain; /* The last joined entry; and the open piece */
    size_t joined_capacity, plain_capacity;

    bool is_open, is_puts;
    uint32_t first_slot;
    uint64_t number;             /* The index of the piece's command in its entry */
    struct command_view command; /* The piece's command */
    struct command_view ops;     /* Its operations that no search has passed */
    struct bytes_reader changes; /* Their changes */
};

void split_entry_reader_close(struct split_entry_reader *reader);

/* Returns the size of the head if these first bytes of a payload are those of a split entry, and
 * otherwise 0. */
size_t split_entry_head_bytes(const void *payload, size_t n);
/* Joins a split entry whose checksum the caller has verified. The result is valid until the
 * reader's next use. */
int split_entry_join(struct split_entry_reader *reader, const void *payload, size_t bytes,
                     struct split_entry_whole *ret_whole);

/* ---- Reading one change ---- */

struct split_entry_piece {
    size_t offset, stored_bytes; /* Where it lies in the payload */
    size_t plain_bytes;
    uint64_t checksum, command;
};

struct split_entry_change {
    struct command_view command; /* The piece's command */
    const unsigned char *op;     /* The encoded operation */
    uint32_t number;             /* Its index in the original command */
    struct outcome_put put;
};

/* Verifies a head of split_entry_head_bytes. */
bool split_entry_head_is_sound(const void *head, size_t bytes, uint64_t volume);
/* Finds the only piece that may have the row's change. Returns false if there is none. */
bool split_entry_piece_find(const void *head, size_t bytes, const struct tree_row *row,
                            struct split_entry_piece *ret_piece);
/* Verifies a piece's stored bytes, and makes it the reader's open piece. */
int split_entry_piece_open(struct split_entry_reader *reader, const struct split_entry_piece *piece,
                           const void *stored);
/* Seeks the row's change in the open piece, behind the one that was found last. Returns false if it
 * is not there. The change is valid until another piece is opened. */
bool split_entry_change_find(struct split_entry_reader *reader, const struct tree_row *row,
                             struct split_entry_change *ret_change);

#endif
