/* The newest volume of the history, which takes the log's entries.
 *
 * Its directory is made when the volume is finished. Until then one row for each change is in
 * memory; a full volume has at most about WRITER_ROWS_MAX of them. A start reads the entries again.
 *
 * The functions return 0 or a negative errno number, unless marked otherwise. After a failure only
 * writer_begin and writer_close may follow. */
#ifndef TIERKV_CLUSTER_HISTORY_WRITER_H
#define TIERKV_CLUSTER_HISTORY_WRITER_H

#include "cluster/history/found.h"
#include "cluster/history/place.h"
#include "cluster/history/rows.h"
#include "cluster/history/volume.h"
#include "cluster/log/log.h"
#include "state/command/outline.h"

#define WRITER_ROWS_MAX (128u << 10)

struct writer {
    int folder;
    uint8_t command_type; /* Of entries that have commands */
    uint64_t bytes_max;   /* Of a volume's entries */
    const char *draft;    /* The name of its file, if that is not the usual one */

    struct history_place place; /* After the last entry */

    struct volume volume;  /* fd -1: there is none */
    int direct_fd;         /* The same file, past the page cache where that is possible */
    unsigned char *buffer; /* What is not in the file yet, and the rest of its block */
    size_t used, capacity;
    uint64_t synced; /* Index: the entries up to here are durable */

    bool has_cut; /* writer_read has ended at damage, and not at a write that was cut off */

    struct rows rows;
    struct command_decompressor *decompressor;
    struct outline_buffer outline;
};

/* `folder` is a descriptor that the owner keeps open. */
int writer_open(struct writer *writer, int folder, uint8_t command_type, uint64_t bytes_max);
void writer_close(struct writer *writer);

/* Begins a volume with the state that the writer knows, durably: all others may go then. */
int writer_begin(struct writer *writer, uint64_t number);
/* The same with another state. */
int writer_restart(struct writer *writer, uint64_t number, const struct history_place *place);
/* Goes on with a volume of an earlier run: reads what it has, and with it the state. -EBADMSG: not
 * even its beginning is there. */
int writer_resume(struct writer *writer, uint64_t number);
/* The same, but changes no file. Nothing may be added afterwards. */
int writer_read(struct writer *writer, uint64_t number);

/* Adds the entry `index`, which follows the last one. -EBADMSG: it is damaged. -ENODATA: it needs an
 * outcome (command/outcome.h), and `outcome` is NULL. `outline` may be NULL. */
int writer_add(struct writer *writer, uint64_t index, const struct log_entry *entry,
               const struct outline *outline, const void *outcome, size_t outcome_bytes);
/* Adds rows whose entries are lost, in the order of their revisions, up to that one. Reading them meets damage. Only for
 * a volume that is finished before it is opened again. */
int writer_add_lost(struct writer *writer, const struct found *rows, uint64_t revision);
/* Writes the entries of a finished volume, from that position on, to a volume with the same number. `place` is the
 * state before them, but for its index. */
int writer_copy(struct writer *writer, const struct volume *volume, uint64_t position,
                struct history_place place);
/* Adds the rows that a writer has made for the reader's entry. `before` is the revision before the entry. */
int writer_entry_rows(const struct entry_reader *reader, uint64_t before, struct rows *rows);
/* Whether the volume should be finished. */
bool writer_is_full(const struct writer *writer);
/* Makes all entries durable. */
int writer_sync(struct writer *writer);
/* Completes the volume, which then belongs to the caller. */
int writer_finish(struct writer *writer, struct volume *ret_volume);

#endif
