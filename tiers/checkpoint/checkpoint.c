/* Writes the state as a stream: see include/tiers/checkpoint.h.
 *
 * First come the rows of the index, from one snapshot; the row of a key is its *item*. Then come
 * the cold segments (segments.c), and last the *heat*, the statistics of how often keys are read.
 *
 * The segments need no snapshot: their files only grow, and the engine deletes none while a
 * checkpoint is open (`exports` in engine.h). Runs on the caller's thread and blocks.
 */
#include "tiers/checkpoint.h"

#include "base/bytes.h"
#include "base/number.h"
#include "checkpoint/private.h"
#include "repair/damage.h"
#include "warm/block/item.h"
#include "warm/row.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define HEAT_WORDS_A_FRAME 4096
/* A checkpoint is not aborted for lack of disk space until the engine's writes have used this much
 * space since the checkpoint was opened. */
#define TAKEN_BYTES_MIN (1u << 20)
/* Extra disk space to keep free, because the caller's log may allocate this much at once. */
#define MARGIN_BYTES_MIN (24u << 20)

static void checkpoint_free(struct tiers_checkpoint *checkpoint)
{
    checkpoint_repairs_close(&checkpoint->repairs);
    free(checkpoint->payload);
    free(checkpoint);
}

int tiers_checkpoint_open(struct tiers *tiers, struct tiers_checkpoint **ret_checkpoint)
{
    struct tiers_checkpoint *checkpoint = calloc(1, sizeof(*checkpoint));
    if (checkpoint == NULL) {
        return TIERS_NO_MEMORY;
    }
    checkpoint->tiers = tiers;
    checkpoint->payload = malloc(CHECKPOINT_FRAME_BYTES);
    int error = TIERS_NO_MEMORY;
    if (checkpoint->payload != NULL) {
        error = checkpoint_repairs_open(tiers, &checkpoint->repairs);
    }
    pthread_mutex_lock(&tiers->export_mutex);
    if (error == 0 && (error = warm_copy_open(tiers->warm, &checkpoint->copy)) == 0) {
        atomic_fetch_add(&tiers->exports, 1);
    }
    pthread_mutex_unlock(&tiers->export_mutex);
    if (error) {
        checkpoint_free(checkpoint);
        return error;
    }
    warm_copy_position(checkpoint->copy, &checkpoint->position);
    checkpoint->version = tiers->sharing.is_on ? CHECKPOINT_VERSION : CHECKPOINT_VERSION_UNSHARED;
    checkpoint->free_bytes = warm_disk_free_bytes(tiers->warm);
    checkpoint->has_heat = engine_heat_is_worth_copying(tiers);
    *ret_checkpoint = checkpoint;
    return 0;
}

void tiers_checkpoint_close(struct tiers_checkpoint *checkpoint)
{
    readable_close(checkpoint->readable);
    warm_copy_close(checkpoint->copy);
    atomic_fetch_sub(&checkpoint->tiers->exports, 1);
    checkpoint_free(checkpoint);
}

void tiers_checkpoint_position(const struct tiers_checkpoint *checkpoint,
                               struct tiers_position *ret_position)
{
    *ret_position = checkpoint->position;
}

void tiers_checkpoint_allow_lost(struct tiers_checkpoint *checkpoint)
{
    checkpoint->allows_lost = true;
}

static int item_ignore(void *, enum tiers_space, const MDB_val *, const struct warm_item *)
{
    return 0;
}

int tiers_checkpoint_skip_hidden(struct tiers_checkpoint *checkpoint,
                                 const struct tiers_salvage_options *options)
{
    bool lacks_vital;
    const int error = readable_open(checkpoint->copy, options, &checkpoint->readable, &lacks_vital);
    checkpoint->allows_lost = true;
    if (error != 0) {
        return error;
    }
    return readable_pass(checkpoint->readable, item_ignore, NULL, &checkpoint->position.state_hash);
}

void tiers_checkpoint_observe_lost(struct tiers_checkpoint *checkpoint,
                                   tiers_checkpoint_report lost, void *context)
{
    checkpoint->lost = lost;
    checkpoint->lost_context = context;
}

/* Returns true if the open checkpoint is about to fill the disk. While its snapshot is open, the
 * warm tier cannot reuse free pages, and so grows.
 *
 * The free space must cover the configured minimum (kept_free_bytes) plus a margin, which grows
 * with the space used since the checkpoint was opened. Unflushed records count double, because a
 * flush may take twice their size.
 */
bool tiers_checkpoint_is_in_the_way(const struct tiers_checkpoint *checkpoint)
{
    struct tiers *tiers = checkpoint->tiers;
    const uint64_t kept_bytes = atomic_load(&tiers->kept_free_bytes);
    if (kept_bytes == 0 || atomic_load(&tiers->revision) == checkpoint->position.revision) {
        return false;
    }
    const uint64_t free_bytes = warm_disk_free_bytes(tiers->warm);
    const uint64_t left_bytes = free_bytes - number_min(2 * dirty_bytes(tiers->dirty), free_bytes);
    const uint64_t taken_bytes =
        checkpoint->free_bytes - number_min(left_bytes, checkpoint->free_bytes);
    return taken_bytes >= TAKEN_BYTES_MIN &&
           left_bytes < kept_bytes + MARGIN_BYTES_MIN + number_min(taken_bytes, kept_bytes);
}

bool tiers_checkpoint_needs_other_form(const struct tiers_checkpoint *checkpoint)
{
    return checkpoint->has_new_tight_pack;
}

int checkpoint_index_result(struct tiers_checkpoint *checkpoint, int error)
{
    if (error == TIERS_CORRUPT) {
        damage_index_note(checkpoint->tiers);
    }
    return error;
}

static int begin_write(struct tiers_checkpoint *checkpoint)
{
    unsigned char payload[CHECKPOINT_BEGIN_BYTES] = CHECKPOINT_MAGIC;
    const struct tiers_position position = checkpoint->position;
    bytes_little_endian_put(payload + 8, checkpoint->version, 8);
    bytes_little_endian_put(payload + 16, position.index, 8);
    bytes_little_endian_put(payload + 24, position.revision, 8);
    bytes_little_endian_put(payload + 32, position.state_hash, 8);
    return checkpoint_frame_write(&checkpoint->writer, CHECKPOINT_FRAME_BEGIN, payload,
                                  sizeof(payload));
}

static int rows_flush(struct tiers_checkpoint *checkpoint)
{
    size_t n = checkpoint->n;
    checkpoint->n = 0;
    if (n <= CHECKPOINT_ROWS_PREFIX_BYTES) {
        return 0;
    }
    return checkpoint_frame_write(&checkpoint->writer, CHECKPOINT_FRAME_ROWS, checkpoint->payload,
                                  n);
}

static unsigned char *row_put(unsigned char *to, const struct warm_copy_row *row)
{
    bytes_little_endian_put(to, row->key_len, 4);
    bytes_little_endian_put(to + 4, row->len, 4);
    to = mempcpy(to + CHECKPOINT_ROW_BYTES, row->key, row->key_len);
    if (row->bytes != NULL) {
        memcpy(to, row->bytes, row->len);
    } else {
        const MDB_val key = warm_val(row->key, row->key_len);
        warm_item_encode(&row->item, &key, to);
    }
    return to + row->len;
}

/* Writes a frame for one row that is too large for an ordinary frame. */
static int row_write_alone(struct tiers_checkpoint *checkpoint, enum warm_copy_table table,
                           const struct warm_copy_row *row)
{
    size_t n = CHECKPOINT_ROWS_PREFIX_BYTES + CHECKPOINT_ROW_BYTES + row->key_len + row->len;
    unsigned char *payload = malloc(n);
    if (payload == NULL) {
        return TIERS_NO_MEMORY;
    }
    bytes_little_endian_put(payload, table, CHECKPOINT_ROWS_PREFIX_BYTES);
    row_put(payload + CHECKPOINT_ROWS_PREFIX_BYTES, row);
    int error = checkpoint_frame_write(&checkpoint->writer, CHECKPOINT_FRAME_ROWS, payload, n);
    free(payload);
    return error;
}

/* Appends a row to the current frame. Sends that frame first if the row does not fit. */
static int row_write(struct tiers_checkpoint *checkpoint, enum warm_copy_table table,
                     const struct warm_copy_row *row)
{
    size_t bytes = CHECKPOINT_ROW_BYTES + row->key_len + row->len;
    int error = 0;
    if (checkpoint->n + bytes > CHECKPOINT_FRAME_BYTES) {
        error = rows_flush(checkpoint);
    }
    if (error) {
        return error;
    }
    if (CHECKPOINT_ROWS_PREFIX_BYTES + bytes > CHECKPOINT_FRAME_BYTES) {
        return row_write_alone(checkpoint, table, row);
    }
    if (checkpoint->n == 0) {
        bytes_little_endian_put(checkpoint->payload, table, CHECKPOINT_ROWS_PREFIX_BYTES);
        checkpoint->n = CHECKPOINT_ROWS_PREFIX_BYTES;
    }
    unsigned char *end = row_put(checkpoint->payload + checkpoint->n, row);
    checkpoint->n = (size_t)(end - checkpoint->payload);
    assert(checkpoint->n <= CHECKPOINT_FRAME_BYTES);
    return 0;
}

/* Checks a row, replaces a damaged value, and writes the row. If a value was lost and `allows_lost`
 * is false, the stream will fail. Later rows are then only checked, so that all losses are
 * reported. */
static int row_take(struct tiers_checkpoint *checkpoint, enum warm_copy_table table,
                    struct warm_copy_row *row)
{
    if (table == WARM_COPY_SEGMENTS && checkpoint_leaves_out(checkpoint, row->segment.id)) {
        return 0;
    }
    if (table < WARM_COPY_SEGMENTS) {
        if (!row->item.is_substitute) {
            const int error = checkpoint_row_repair(checkpoint, (enum tiers_space)table, row);
            if (error) {
                return error;
            }
        }
        checkpoint->digests += row->item.digest;
        checkpoint_places_add(&checkpoint->places, (enum tiers_space)table, row->key, row->key_len,
                              &row->item);
    }
    checkpoint->rows++;
    if (checkpoint->repairs.n_lost > 0 && !checkpoint->allows_lost) {
        return 0;
    }
    return row_write(checkpoint, table, row);
}

/* Callback for each item that could be recovered from a damaged index: writes the item as a row.
 * Starts a new frame when the key space changes. */
static int readable_take(void *context, enum tiers_space space, const MDB_val *key,
                         const struct warm_item *item)
{
    struct tiers_checkpoint *checkpoint = context;
    struct warm_copy_row row = {
        .key = key->mv_data, .key_len = key->mv_size, .len = warm_item_size(item), .item = *item};
    const bool is_next_table =
        checkpoint->n > 0 &&
        bytes_little_endian_get(checkpoint->payload, CHECKPOINT_ROWS_PREFIX_BYTES) != space;
    if (is_next_table) {
        const int error = rows_flush(checkpoint);
        if (error != 0) {
            return error;
        }
    }
    if (space == WARM_SPACE_KEPT) {
        return 0;
    }
    return row_take(checkpoint, (enum warm_copy_table)space, &row);
}

/* Writes the user and system keys that can be recovered from a damaged index, both in one pass. */
static int readable_write(struct tiers_checkpoint *checkpoint)
{
    uint64_t state_hash;
    const int error = readable_pass(checkpoint->readable, readable_take, checkpoint, &state_hash);
    if (error != 0) {
        return error;
    }
    return rows_flush(checkpoint);
}

static int table_write(struct tiers_checkpoint *checkpoint, enum warm_copy_table table)
{
    struct warm_copy_row row;
    if (checkpoint->readable != NULL && table < WARM_COPY_SEGMENTS) {
        if (table != WARM_COPY_USER) {
            return 0; /* The system keys were written together with the user keys */
        }
        return readable_write(checkpoint);
    }
    int error = warm_copy_table(checkpoint->copy, table);
    while (error == 0 && (error = checkpoint_index_result(
                              checkpoint, warm_copy_next(checkpoint->copy, &row))) == 0) {
        error = row_take(checkpoint, table, &row);
    }
    if (error != TIERS_NOT_FOUND) {
        return error;
    }
    return rows_flush(checkpoint);
}

/* Writes all tables of the index. Checks that the hashes of all keys (their digests) add up to the
 * store's state hash. The compression dictionaries go first, so that the receiver can check each
 * value as it arrives. */
static int tables_write(struct tiers_checkpoint *checkpoint)
{
    int error = table_write(checkpoint, WARM_COPY_DICTIONARIES);
    for (unsigned table = 0; table < WARM_COPY_DICTIONARIES && error == 0; table++) {
        error = table_write(checkpoint, (enum warm_copy_table)table);
    }
    if (error == 0 && checkpoint->digests != checkpoint->position.state_hash) {
        return checkpoint_index_result(checkpoint, TIERS_CORRUPT);
    }
    return error == 0 && checkpoint->repairs.n_lost > 0 && !checkpoint->allows_lost ? TIERS_CORRUPT
                                                                                    : error;
}

/* Writes the first frame and the index. If a transfer resumes after the end of the index, only
 * restores the counters, and does not read the index again. */
static int index_write(struct tiers_checkpoint *checkpoint)
{
    struct checkpoint_index_end *end = &checkpoint->index_end;
    if (!checkpoint->is_repeatable && end->offset != 0 && checkpoint->skip >= end->offset) {
        checkpoint->skip -= end->offset;
        checkpoint->rows = end->rows;
        checkpoint->writer.number = end->frames;
        checkpoint_places_gather(&checkpoint->places, warm_copy_read(checkpoint->copy));
        return 0;
    }
    int error = begin_write(checkpoint);
    if (error == 0 && (error = tables_write(checkpoint)) == 0) {
        *end = (struct checkpoint_index_end){checkpoint->passed, checkpoint->rows,
                                             checkpoint->writer.number};
        checkpoint_places_sort(&checkpoint->places);
    }
    return error;
}

/* Sends the heat of the keys, so that the receiver need not learn it from new reads. */
static int heat_write(struct tiers_checkpoint *checkpoint)
{
    const struct heat *heat = checkpoint->tiers->heat;
    uint64_t words[HEAT_WORDS_A_FRAME];
    size_t total = heat_words(heat);
    int error = 0;
    for (size_t first = 0; first < total && error == 0; first += HEAT_WORDS_A_FRAME) {
        size_t n = total - first < HEAT_WORDS_A_FRAME ? total - first : HEAT_WORDS_A_FRAME;
        heat_save(heat, first, words, n);
        bytes_little_endian_put(checkpoint->payload, total, 8);
        bytes_little_endian_put(checkpoint->payload + 8, first, 8);
        for (size_t i = 0; i < n; i++) {
            bytes_little_endian_put(checkpoint->payload + 16 + i * 8, words[i], 8);
        }
        error = checkpoint_frame_write(&checkpoint->writer, CHECKPOINT_FRAME_HEAT,
                                       checkpoint->payload, 16 + n * 8);
    }
    return error;
}

/* The file of the places leaves the most that tiers_checkpoint_is_in_the_way can ask for. */
bool checkpoint_lacks_room(struct tiers_checkpoint *checkpoint)
{
    struct tiers *tiers = checkpoint->tiers;
    const uint64_t kept_bytes = atomic_load(&tiers->kept_free_bytes);
    checkpoint_places_yield(&checkpoint->places,
                            2 * (kept_bytes + dirty_bytes(tiers->dirty)) + MARGIN_BYTES_MIN);
    return tiers_checkpoint_is_in_the_way(checkpoint);
}

/* Passes bytes on to the caller's sink, except those that a resumed stream skips. Returns
 * TIERS_NO_SPACE if the open checkpoint is about to fill the disk. */
static int bytes_pass(void *context, const void *bytes, size_t n)
{
    struct tiers_checkpoint *checkpoint = context;
    const size_t skipped = number_min(checkpoint->skip, n);
    if (n > CHECKPOINT_FRAME_HEADER_BYTES && checkpoint_lacks_room(checkpoint)) {
        return TIERS_NO_SPACE;
    }
    checkpoint->skip -= skipped;
    checkpoint->passed += n;
    if (skipped == n && checkpoint->is_repeatable) {
        return 0;
    }
    return checkpoint->sink(checkpoint->context, (const unsigned char *)bytes + skipped,
                            n - skipped);
}

/* Writes all frames except the end frame. Fails at once if an earlier call has made the checkpoint
 * unusable (`is_spoiled`), or if a value is known to be lost and `allows_lost` is false. */
static int write_content(struct tiers_checkpoint *checkpoint)
{
    if (checkpoint->is_spoiled) {
        return TIERS_BUSY;
    }
    if (!checkpoint->allows_lost) {
        const int error = checkpoint_losses_refuse(checkpoint);
        if (error != 0) {
            return error;
        }
    }
    int error = index_write(checkpoint);
    if (error != 0) {
        return error;
    }
    error = checkpoint_segments_write(checkpoint);
    if (error != 0) {
        return error;
    }
    if (checkpoint->is_repeatable || !checkpoint->has_heat) {
        return 0;
    }
    return heat_write(checkpoint);
}

/* Writes the stream without its first `skip` bytes: the index, the cold segments, the heat unless
 * `is_repeatable`, and the end frame. */
static int stream_write(struct tiers_checkpoint *checkpoint, uint64_t skip,
                        tiers_checkpoint_sink sink, void *context, bool is_repeatable)
{
    unsigned char end[8];
    checkpoint->sink = sink;
    checkpoint->context = context;
    checkpoint->is_repeatable = is_repeatable;
    checkpoint->skip = skip;
    checkpoint->writer = (struct checkpoint_writer){.sink = bytes_pass, .context = checkpoint};
    checkpoint->n = checkpoint->repairs.next_patch = 0;
    checkpoint->passed = checkpoint->rows = checkpoint->digests = checkpoint->repairs.n_lost = 0;
    /* A damaged index is read in a way of its own, so its records are looked up. */
    if (checkpoint->readable == NULL) {
        checkpoint_places_begin(&checkpoint->places, warm_copy_directory(checkpoint->copy),
                                CHECKPOINT_PLACES_MEMORY_BYTES);
    }
    const int error = write_content(checkpoint);
    checkpoint_places_free(&checkpoint->places);
    checkpoint->is_spoiled |= error == TIERS_BUSY;
    if (error != 0) {
        return error;
    }
    bytes_little_endian_put(end, checkpoint->rows, 8);
    return checkpoint_frame_write(&checkpoint->writer, CHECKPOINT_FRAME_END, end, sizeof(end));
}

int tiers_checkpoint_write(struct tiers_checkpoint *checkpoint, tiers_checkpoint_sink sink,
                           void *context)
{
    return stream_write(checkpoint, 0, sink, context, false);
}

int tiers_checkpoint_write_from(struct tiers_checkpoint *checkpoint, uint64_t skip,
                                tiers_checkpoint_sink sink, void *context)
{
    return stream_write(checkpoint, skip, sink, context, false);
}

int tiers_checkpoint_write_again(struct tiers_checkpoint *checkpoint, uint64_t skip,
                                 tiers_checkpoint_sink sink, void *context)
{
    return stream_write(checkpoint, skip, sink, context, true);
}
