/* Encodes a copy of the history (copy_format.h). Entries are verified, and sent as stored, but
 * without erased values and dictionaries (rewrite.h).
 *
 * Periods (period.h) that touch or overlap form one run, which is sent in this order:
 * 1. The changes of the journals, each change once.
 * 2. The version stores (version_store.h). They come later, so that a version that moves there
 *    meanwhile is not missed.
 * 3. The summary of deletes, and the end of the run.
 *
 * If changes expire before they are sent, the run begins again. Damage that is being repaired gives
 * -EAGAIN. A lost change splits the run.
 *
 * Terms:
 * - A piece is the portion of a copy that is transferred at once.
 *
 * history.h defines the other terms.
 */
#include "base/array.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "history/copy/copy_format.h"
#include "history/upkeep/rewrite.h"
#include "history/versions/delete_summary.h"
#include "state/command/compression.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* After a piece with versions of quiet keys was sent, their version stores are not compacted for
 * this long. */
#define HOLD_MS 30000

struct cursor {
    uint64_t periods; /* A hash that identifies the history and its periods */
    /* The position of the run's newest period in the list of periods. 0 is the present period,
     * which receives new entries. */
    uint64_t newest;
    /* What is sent next. 0: the start of the run. 1: the journals' changes. Each higher number
     * stands for one version store. */
    uint64_t step;
    uint64_t after; /* The last revision sent, or the last sequence number of a version store */
    uint64_t begin, end; /* The range of revisions sent in this run */
};
static_assert(sizeof(struct cursor) == HISTORY_CURSOR_WORDS * sizeof(uint64_t), "it is carried");

struct piece {
    struct history_copy *copy;
    struct period *present;
    struct command_compressor *compressor; /* For entries that cannot be sent as they are stored */
    uint64_t resumes; /* If not 0, the changes from the cursor up to this revision are lost */
    size_t capacity;
    /* The piece has at least one entry. Until then the size limit is ignored, so that each piece
     * makes progress. */
    bool has_entries;
    struct cursor cursor;
    struct period *run[PERIODS_CLOSED_MAX + 1]; /* The run's periods, the newest first */
    size_t n;
};

/* ---- Appending records to a piece ---- */

/* Appends a record to the piece, after the header if the piece is empty. `entry` is NULL, or has
 * the two payloads that follow, of `first` and `second` bytes. */
static int record_put(struct piece *piece, enum copy_record kind, uint64_t first, uint64_t second,
                      const struct log_entry entry[2])
{
    struct history_copy *copy = piece->copy;
    const size_t bytes_max = 10 + 2 * BYTES_VARINT_MAX + (entry != NULL ? first + second : 0);
    if (!array_reserve(&copy->bytes, &piece->capacity, copy->n + bytes_max)) {
        return -ENOMEM;
    }
    struct bytes_writer out = bytes_writer_of(copy->bytes + copy->n, bytes_max);
    if (copy->n == 0) {
        bytes_put(&out, COPY_MAGIC, 8);
        bytes_put(&out, COPY_VERSION, 1);
    }
    bytes_put(&out, kind, 1);
    bytes_put_varint(&out, first);
    bytes_put_varint(&out, second);
    if (entry != NULL) {
        piece->has_entries = true;
        bytes_put_string(&out, entry[0].payload, first);
        bytes_put_string(&out, entry[1].payload, second);
    }
    copy->n = (size_t)(out.at - copy->bytes);
    return 0;
}

static bool is_full(const struct piece *piece)
{
    return piece->resumes != 0 || (piece->has_entries && piece->copy->n >= piece->copy->bytes_max);
}

/* ---- Sending the entries of volumes ---- */

/* Finds the position of the last entry in volume `i` that has changed a key up to `revision`, or 0
 * if there is none. */
static int position_find(struct volume_series *series, size_t i, uint64_t revision,
                         uint64_t *ret_position)
{
    const struct volume *volume = volume_series_at(series, i);
    *ret_position = 0;
    if (i == series->n_volumes) {
        const struct rows *rows = &series->writer.rows;
        const size_t n = rows_before(rows, revision + 1);
        *ret_position = n > 0 ? rows->rows[n - 1].position : 0;
        return 0;
    }
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    if (revision <= volume->tree.revision) {
        return 0;
    }
    while (tree_scan(&cursor)) {
        if (cursor.row.revision <= revision && cursor.row.position > *ret_position) {
            *ret_position = cursor.row.position;
        }
    }
    return cursor.error;
}

/* Appends the entry that the series' reader has loaded, without erased values. `revision` is the
 * revision before the entry. */
static int entry_put(struct piece *piece, struct volume_series *series, const struct volume *volume,
                     bool is_version_store, uint64_t revision)
{
    struct volume_entry_reader *reader = &series->reader;
    unsigned char *rewritten;
    int error =
        rewrite_entry(piece->present, reader, volume, is_version_store, revision, &rewritten);
    if (error == 0) {
        const struct log_entry entry[2] = {reader->stored_outcome,
                                           rewrite_compress(piece->compressor, reader, rewritten)};
        error = record_put(piece, COPY_ENTRY, entry[0].bytes, entry[1].bytes, entry);
    }
    free(rewritten);
    return error;
}

/* Appends the entries of volume `i` that follow the cursor, except those that did not advance the
 * revision. Returns 1 if the next entry lies beyond the revision `upto`, or is lost through damage.
 */
static int volume_send(struct piece *piece, struct volume_series *series, size_t i, uint64_t upto)
{
    const struct volume *volume = volume_series_at(series, i);
    struct volume_entry_reader *reader = &series->reader;
    uint64_t *after = &piece->cursor.after, position;
    int error = position_find(series, i, *after, &position);
    bool is_sent = position != 0;
    position = is_sent ? position : VOLUME_FIRST;
    for (; error == 0 && *after < volume->last_revision && !is_full(piece); is_sent = false) {
        uint64_t revision = 0;
        error = volume_entry_load(reader, volume, position);
        if (volume_is_damage(error) && volume->health == VOLUME_LOST) {
            error = volume_entry_hole_skip(reader, volume, false, &position, &revision);
            if (error == 0 && revision > *after) {
                piece->resumes = revision < upto ? revision : 0;
                return 1;
            }
        } else if (error == 0) {
            position = reader->end;
            revision = is_sent ? *after : volume_entry_revision(reader, *after);
            if (revision > upto) {
                return 1;
            }
            if (revision > *after) {
                error = entry_put(piece, series, volume, piece->cursor.step > 1, *after);
            }
            *after = revision;
        }
    }
    if (error != 0) {
        return error;
    }
    if (*after == volume->last_revision) {
        return record_put(piece, COPY_VOLUME, 0, 0, NULL);
    }
    return 0;
}

/* Appends the series' entries from the cursor up to `upto`, until the piece is full. */
static int send_series(struct piece *piece, struct volume_series *series, uint64_t upto)
{
    uint64_t *after = &piece->cursor.after;
    int error = 0;
    for (size_t i = 0; i <= series->n_volumes && error == 0 && !is_full(piece); i++) {
        struct volume *volume = volume_series_at(series, i);
        if (volume->last_revision > *after && volume->last_revision > volume->tree.revision) {
            *after = volume->tree.revision > *after ? volume->tree.revision : *after;
            error = volume_series_file_open(series, i);
            if (error == 0) {
                error = volume_send(piece, series, i, upto);
            }
            /* The receiver should retry if the damage is still being repaired. */
            if (volume_is_damage(volume_doubt(volume, error)) && volume->health != VOLUME_LOST) {
                error = -EAGAIN;
            }
            volume_series_file_release(series, i);
        }
    }
    return error > 0 ? 0 : error;
}

/* ---- Sending one run of connected periods ---- */

static uint64_t begin_of(const struct period *period)
{
    return volume_series_begin(&period->journal);
}

static int run_begin(struct piece *piece)
{
    assert(piece->cursor.step == 0);
    struct cursor *cursor = &piece->cursor;
    const uint64_t first = begin_of(piece->run[piece->n - 1]), upto = piece->copy->upto;
    const uint64_t begin = cursor->after > first ? cursor->after : first;
    cursor->step = 1;
    cursor->begin = cursor->end = cursor->after = begin < upto ? begin : upto;
    return record_put(piece, COPY_RUN, cursor->begin, 0, NULL);
}

/* Appends the journals of the run, the oldest first, until the piece is full. Advances the cursor's
 * step once all are sent. */
static int changes_send(struct piece *piece)
{
    assert(piece->cursor.step == 1);
    struct cursor *cursor = &piece->cursor;
    int error = 0;
    for (size_t i = piece->n; i > 0 && error == 0 && !is_full(piece); i--) {
        struct period *period = piece->run[i - 1];
        if (cursor->after >= piece->copy->upto || cursor->after >= period_end(period)) {
            continue;
        }
        if (cursor->after < begin_of(period)) {
            cursor->step = 0;
            return 0;
        }
        error = send_series(piece, &period->journal, piece->copy->upto);
        if (cursor->after < period_end(period)) {
            break;
        }
    }
    cursor->end = cursor->after;
    if (error == 0 && piece->resumes != 0) {
        /* Lost changes split the run. The version stores are sent with its last part. */
        cursor->step = 0;
        cursor->after = piece->resumes;
        return record_put(piece, COPY_END, cursor->end, 0, NULL);
    }
    if (!is_full(piece)) {
        cursor->step++;
        cursor->after = 0;
    }
    return error;
}

/* Appends the entries of one version store, a series of volumes with single versions that are older
 * than the journal. The receiver concatenates the stores of the same `part` from all periods, so
 * the oldest period's store must be sent first. */
static int version_store_send(struct piece *piece, enum history_part part, struct period *period)
{
    struct cursor *cursor = &piece->cursor;
    struct volume_series *series = period_part(period, part);
    int error = 0;
    if (series != NULL && (part != FOLDER_PART_REPLACED || cursor->end > cursor->begin)) {
        const bool is_other =
            part == FOLDER_PART_QUIET_OTHER || part == FOLDER_PART_AUTHORSHIP_OTHER;
        error = record_put(piece, COPY_PART, is_other ? part - 1 : part, 0, NULL);
        if (error == 0) {
            error = send_series(piece, series, UINT64_MAX);
        }
    }
    if (!is_full(piece)) {
        cursor->step++;
        cursor->after = 0;
    }
    return error;
}

/* Appends the summary of deletes of the run's oldest period, if it has one. */
static int delete_summary_send(struct piece *piece)
{
    unsigned char *bytes;
    size_t n;
    int error = delete_summary_export(piece->run[piece->n - 1], &bytes, &n);
    if (error == 0 && n > 0) {
        error = record_put(piece, COPY_ENDS, n, 0, (struct log_entry[2]){{.payload = bytes}});
    }
    free(bytes);
    return error;
}

/* Appends the END record, and moves the cursor to the next run. The record has the revision after
 * which the run lacks no version. That revision is computed only now, because versions may have
 * been lost while the run was sent. */
static int run_end(struct piece *piece)
{
    struct cursor *cursor = &piece->cursor;
    const struct period *newest = piece->run[0];
    const uint64_t end = cursor->end;
    uint64_t complete = period_complete_after(piece->run[piece->n - 1]);
    for (size_t i = 0; i < piece->n; i++) {
        const struct period *period = piece->run[i];
        complete = period->incomplete_upto > begin_of(period) && begin_of(period) < end &&
                           period->incomplete_upto > complete
                       ? period->incomplete_upto
                       : complete;
    }
    /* If the run omits the oldest changes of its periods, report it as incomplete: any of its
     * changes may have replaced a version that was not sent. */
    complete = cursor->begin > begin_of(piece->run[piece->n - 1]) ? end : complete;
    piece->copy->is_last = piece->run[piece->n - 1]->older == NULL;
    *cursor = (struct cursor){.periods = cursor->periods, .newest = cursor->newest + piece->n};
    return record_put(piece, COPY_END, complete < end ? complete : end,
                      end == period_end(newest) ? newest->resumes : 0, NULL);
}

/* Sends the parts of a run in the order that the top of this file lists, until the piece is full or
 * the run ends. */
static int run_send(struct piece *piece)
{
    assert(piece->n > 0 && piece->n <= PERIODS_CLOSED_MAX + 1);
    struct cursor *cursor = &piece->cursor;
    const size_t n = piece->n;
    int error = 0;
    while (error == 0 && !is_full(piece)) {
        /* Steps from 2 on send the version stores. Each period has five: one for replaced versions,
         * two for quiet keys, and two that record who wrote a version and when. */
        const uint64_t store = cursor->step - 2;
        if (cursor->step == 0) {
            error = run_begin(piece);
        } else if (cursor->step == 1) {
            error = changes_send(piece);
        } else if (store < n) {
            error = version_store_send(piece, FOLDER_PART_REPLACED, piece->run[n - 1 - store]);
        } else if (store < 3 * n) {
            error = version_store_send(piece, FOLDER_PART_QUIET + (store - n) % 2,
                                       piece->run[n - 1 - (store - n) / 2]);
        } else if (store < 5 * n) {
            error = version_store_send(piece, FOLDER_PART_AUTHORSHIP + (store - 3 * n) % 2,
                                       piece->run[n - 1 - (store - 3 * n) / 2]);
        } else {
            error = delete_summary_send(piece);
            if (error != 0) {
                return error;
            }
            return run_end(piece);
        }
    }
    return error;
}

/* Lists the periods of the cursor's run. The run grows while the next older period connects with it
 * and begins no later. */
static void run_find(struct piece *piece, struct period *period)
{
    for (uint64_t i = 0; i < piece->cursor.newest && period != NULL; i++) {
        period = period->older;
    }
    for (; period != NULL; period = period->older) {
        const struct period *newer = piece->n > 0 ? piece->run[piece->n - 1] : NULL;
        if (newer != NULL &&
            (period_end(period) < begin_of(newer) || begin_of(period) > begin_of(newer))) {
            break;
        }
        piece->run[piece->n++] = period;
    }
}

/* ---- Sending patches for another member's damaged entries ---- */

static int is_blank(void *, const struct command_view *, const struct command_op *op)
{
    return command_op_puts(op) && op->expires_ms == COMMAND_ERASED;
}

/* Appends the volume's readable entries as patches for a member's repair. Works even if the
 * volume's index is damaged. Skips entries with erased values where the period is incomplete,
 * because this node may have erased more than the cluster has. */
static int patches_send(struct piece *piece, struct period_volume at)
{
    struct volume_entry_reader *reader = &at.series->reader;
    uint64_t *after = &piece->copy->cursor[1], *misses = &piece->copy->cursor[2];
    uint64_t position = VOLUME_FIRST, revision = at.volume->tree.revision, found;
    if (position_find(at.series, at.i, *after, &found) == 0 && found != 0 &&
        volume_entry_load(reader, at.volume, found) == 0 && reader->stored_outcome.bytes > 0) {
        position = reader->end;
        revision = reader->outcome.revision;
    }
    int error = 0;
    while (error == 0 && position < at.volume->entries_end && revision < piece->copy->upto &&
           !is_full(piece)) {
        const uint64_t before = revision;
        error = volume_doubt(at.volume, volume_entry_load(reader, at.volume, position));
        if (error != 0) {
            if (volume_is_damage(error)) {
                error = volume_entry_hole_skip(reader, at.volume, false, &position, &revision);
            }
            continue;
        }
        position = reader->end;
        revision = volume_entry_revision(reader, before);
        if (before >= *after && revision > before &&
            !(before < at.period->incomplete_upto &&
              volume_entry_ops_visit(reader->entry, is_blank, NULL) != 0)) {
            *misses |= before > *after;
            *after = revision;
            error = record_put(piece, COPY_RUN, before, 0, NULL);
            if (error == 0) {
                error = entry_put(piece, at.series, at.volume, false, before);
            }
        }
    }
    if (!is_full(piece) && *after < piece->copy->upto && *after < at.volume->last_revision) {
        *misses = true;
        *after = at.volume->last_revision;
    }
    return error;
}

/* Encodes one piece of patches, from the journal volume that has the next revisions after the
 * cursor. */
static int patches_export(struct piece *piece)
{
    struct history_copy *copy = piece->copy;
    struct period_volume first = {0};
    int error = 0;
    for (struct period_volume at = {0}; period_volume_next(piece->present, &at);) {
        const uint64_t begin = at.volume->tree.revision;
        if (at.part == FOLDER_PART_JOURNAL && at.volume->last_revision > copy->cursor[1] &&
            begin < copy->upto &&
            (first.volume == NULL || (begin < first.volume->tree.revision &&
                                      first.volume->tree.revision > copy->cursor[1]))) {
            first = at;
        }
    }
    if (first.volume != NULL) {
        error = volume_series_file_open(first.series, first.i);
        if (error == 0) {
            error = patches_send(piece, first);
        }
        volume_series_file_release(first.series, first.i);
    }
    copy->cursor[2] |= first.volume == NULL;
    copy->is_last = first.volume == NULL || copy->cursor[1] >= copy->upto;
    return error;
}

/* ---- Encoding one piece ---- */

/* Encodes the next piece of a full copy, and advances the caller's cursor on success. */
static int copy_export(struct piece *piece, uint64_t source)
{
    for (const struct period *closed = piece->present->older; closed != NULL;
         closed = closed->older) {
        source = source * 31 + period_end(closed) + 1;
    }
    memcpy(&piece->cursor, piece->copy->cursor, sizeof(piece->cursor));
    if (piece->cursor.periods != source) {
        piece->cursor = (struct cursor){.periods = source};
    }
    run_find(piece, piece->present);
    piece->copy->is_last = piece->n == 0;
    int error = 0;
    if (piece->n > 0) {
        error = run_send(piece);
    }
    for (size_t i = 0; i < piece->n; i++) {
        piece->run[i]->copied_until_ms =
            piece->cursor.step >= 2 + piece->n ? clock_now_ms() + HOLD_MS : 0;
    }
    if (error == 0) {
        memcpy(piece->copy->cursor, &piece->cursor, sizeof(piece->cursor));
    }
    return error;
}

int history_export(struct period *present, uint64_t source, struct history_copy *copy)
{
    struct piece piece = {.copy = copy, .present = present, .compressor = command_compressor_new()};
    copy->bytes = NULL;
    copy->n = 0;
    if (piece.compressor == NULL) {
        return -ENOMEM;
    }
    int error;
    if (copy->cursor[0] == HISTORY_CURSOR_PATCHES) {
        error = patches_export(&piece);
    } else {
        error = copy_export(&piece, source);
    }
    command_compressor_free(piece.compressor);
    if (error != 0) {
        free(copy->bytes);
        copy->bytes = NULL;
        copy->n = 0;
    }
    return error;
}
