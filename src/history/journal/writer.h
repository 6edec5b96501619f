/* Appends the Raft log's entries to the newest volume of the history.
 *
 * The index is written when the volume is finished. Until then the rows are in memory; a full
 * volume has at most about WRITER_ROWS_MAX of them. After a restart they are rebuilt from the
 * entries.
 *
 * The functions return 0 or a negative errno number, unless marked otherwise. After a failure only
 * writer_begin and writer_close may follow.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_WRITER_H
#define TIERKV_HISTORY_JOURNAL_WRITER_H

#include "history/journal/row_list.h"
#include "history/journal/rows.h"
#include "history/journal/volume.h"
#include "history/place.h"
#include "log/log.h"
#include "state/command/outline.h"

#include <stdatomic.h>

#define WRITER_ROWS_MAX (128u << 10)

struct writer {
    int folder;
    uint8_t command_type; /* The type of the log entries that hold commands */
    uint64_t bytes_max;   /* A volume is full when its entries reach this size */
    const char *draft;    /* A file name to use instead of the volume's own, or NULL */
    /* Points to whether new entries may be split (split_entry.h); NULL: they may not. */
    const atomic_bool *may_split;

    struct history_place place; /* The log index and revision after the last entry */

    struct volume volume;  /* The volume being written; fd -1: there is none */
    int direct_fd;         /* The volume's file again, bypassing the page cache if possible */
    unsigned char *buffer; /* The unwritten bytes, from the start of their first block */
    size_t used, capacity;
    uint64_t synced; /* The entries up to this log index are durable */

    /* When an existing volume was reopened, its valid entries ended at damage, and not at a write
     * torn by a crash. */
    bool has_cut;
    /* If has_cut is set: the place in the source code that detected the damage, for the log. */
    struct damage_site cut_site;

    struct packed_entry_dictionary_carriers
        carriers; /* The entries of this volume that hold dictionaries */
    const struct tiers_dictionary *dictionary; /* See writer_dictionary_set. Referenced */
    struct packed_entry_packer packing;
    struct rows rows;
    struct command_decompressor *decompressor;
    struct outline_buffer outline;
};

/* Initializes a writer without a volume. `folder` is a descriptor that the owner keeps open. */
int writer_open(struct writer *writer, int folder, uint8_t command_type, uint64_t bytes_max);
void writer_close(struct writer *writer);

/* Durably begins a volume at writer->place. All older volumes may be deleted afterwards. */
int writer_begin(struct writer *writer, uint64_t number);
/* Like writer_begin, but at `place`. */
int writer_restart(struct writer *writer, uint64_t number, const struct history_place *place);
/* Reopens an existing volume for appending, and restores the rows and `place` from it. Returns
 * -EBADMSG if not even its header is valid. */
int writer_resume(struct writer *writer, uint64_t number);
/* Like writer_resume, but changes no file. Nothing may be added afterwards. */
int writer_read(struct writer *writer, uint64_t number);

/* Sets the dictionary of the packed puts in the next entries. Adding an entry that needs another one
 * gives -ENODATA. */
void writer_dictionary_set(struct writer *writer, const struct tiers_dictionary *dictionary);
/* Decompresses and validates an entry. The view is valid until the writer's next use. */
int writer_entry_decode(struct writer *writer, const struct log_entry *entry,
                        struct command_entry_view *ret_view);

/* Adds the entry `index`, which follows the last one. `outline` is a summary of its commands and
 * keys; if NULL, the entry is decoded. Returns -EBADMSG if the entry is damaged, and -ENODATA if it
 * needs an outcome and `outcome` is NULL. */
int writer_add(struct writer *writer, uint64_t index, const struct log_entry *entry,
               const struct outline *outline, const void *outcome, size_t outcome_bytes);
/* Adds rows whose entries are lost, sorted by revision, and advances to `revision`. Reading these
 * rows reports damage. The volume must be finished before it is opened again. */
int writer_add_lost(struct writer *writer, const struct row_list *rows, uint64_t revision);
/* Adds a copy of the entry that `reader` has loaded, with its outcome. `entry` is the form to store,
 * but a split entry is split again. Log indexes may be skipped before `index`. */
int writer_add_loaded(struct writer *writer, uint64_t index, const struct log_entry *entry,
                      const struct volume_entry_reader *reader);
/* Lets each of two writers go on with the other's volume. They keep their folders and limits. */
void writer_exchange(struct writer *writer, struct writer *other);
/* Adds the index rows of the reader's loaded entry to `rows`. `before` is the revision before the
 * entry. */
int writer_entry_rows(const struct volume_entry_reader *reader, uint64_t before, struct rows *rows);
/* Whether the volume should be finished. */
bool writer_is_full(const struct writer *writer);
/* Makes all entries durable. */
int writer_sync(struct writer *writer);
/* Completes the volume, which then belongs to the caller. */
int writer_finish(struct writer *writer, struct volume *ret_volume);

#endif
