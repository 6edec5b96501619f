/* Reads and checks the stream of a checkpoint. See checkpoint/receive.h.
 *
 * 1. Read the first frame, with the version and the position.
 * 2. Read the rows, and check each warm value. The digests must add up to the state hash.
 * 3. Read the cold segments, and check each live record against its row.
 * 4. At the end frame, check that no row and no cold value is missing.
 *
 * A failed check is TIERS_CORRUPT. An old backup may hold segments that its writer did not check.
 * So damage in a segment counts only if it destroys a *live* record: one that a row points to.
 */
#include "checkpoint/receive.h"

#include "base/array.h"
#include "base/bytes.h"
#include "record/record.h"
#include "warm/block/item.h"

#include <stdio.h>
#include <stdlib.h>

#define KEY_SHOWN_BYTES 200

static int malformed(const struct checkpoint_receiver *receiver, const char *what)
{
    return checkpoint_fail(receiver, TIERS_CORRUPT, "the checkpoint has %s", what);
}

/* Reads the first frame, checks its magic number and version, and calls the `begin` callback. */
static int begin_read(struct checkpoint_receiver *receiver)
{
    const struct checkpoint_reader *reader = &receiver->reader;
    const int error = checkpoint_frame_read(&receiver->reader);
    if (error) {
        return checkpoint_fail(receiver, error, "cannot read the start of the checkpoint: %s",
                               tiers_strerror(error));
    }
    const unsigned char *in = reader->payload;
    if (reader->type != CHECKPOINT_FRAME_BEGIN || reader->n != CHECKPOINT_BEGIN_BYTES ||
        memcmp(in, CHECKPOINT_MAGIC, 8) != 0) {
        return checkpoint_fail(receiver, TIERS_CORRUPT, "the received data is not a checkpoint");
    }
    const uint64_t version = bytes_little_endian_get(in + 8, 8);
    if (version < CHECKPOINT_VERSION_OLDEST || version > CHECKPOINT_VERSION) {
        return checkpoint_fail(receiver, TIERS_VERSION,
                               "the checkpoint has the unknown version %llu",
                               (unsigned long long)version);
    }
    receiver->position = (struct tiers_position){.index = bytes_little_endian_get(in + 16, 8),
                                                 .revision = bytes_little_endian_get(in + 24, 8),
                                                 .state_hash = bytes_little_endian_get(in + 32, 8)};
    if (receiver->keeper->begin == NULL) {
        return 0;
    }
    return receiver->keeper->begin(receiver, version);
}

/* ---- Checking values, and reporting damaged ones ---- */

static int shown_len(size_t key_len)
{
    return key_len < KEY_SHOWN_BYTES ? (int)key_len : KEY_SHOWN_BYTES;
}

int checkpoint_damage_note(struct checkpoint_receiver *receiver, enum tiers_space space,
                           const void *key, size_t key_len, const struct warm_item *item)
{
    const struct tiers_checkpoint_findings *findings = &receiver->findings;
    if (receiver->takes_damage) {
        return 0;
    }
    receiver->n_damaged++;
    (void)checkpoint_fail(receiver, 0, "the value of %.*s is damaged in the checkpoint",
                          shown_len(key_len), (const char *)key);
    if (findings->damaged == NULL) {
        return TIERS_CORRUPT;
    }
    return checkpoint_report(findings->damaged, findings->context, space, key, key_len, item);
}

int checkpoint_inline_check(struct checkpoint_receiver *receiver, enum tiers_space space,
                            const struct warm_copy_row *row)
{
    const struct warm_item *item = &row->item;
    const void *value = NULL;
    if (warm_item_is_lost(item)) {
        const int error = checkpoint_report(receiver->findings.lost, receiver->findings.context,
                                            space, row->key, row->key_len, item);
        if (error != 0) {
            return checkpoint_fail(receiver, error, "the checkpoint lacks the value of %.*s",
                                   shown_len(row->key_len), (const char *)row->key);
        }
        return 0;
    }
    const int error = warm_decode(&receiver->decoder, &receiver->dictionaries, item, &value);
    if (error == TIERS_CORRUPT ||
        (error == 0 && !record_digest_fits(item->digest, space, row->key, row->key_len, value,
                                           item->value_len, &item->meta, &item->claims))) {
        return checkpoint_damage_note(receiver, space, row->key, row->key_len, item);
    }
    return error;
}

static int misfit_note(void *context, const struct cold_item *record, const struct warm_item *item)
{
    return checkpoint_damage_note(context, record->space, record->key, record->key_len, item);
}

/* ---- Reading the rows of the index ---- */

/* Decodes a row, adds it to the sums, checks its value if that is possible yet, and gives it to the
 * `row` callback. */
static int row_take(struct checkpoint_receiver *receiver, enum warm_copy_table table,
                    struct warm_copy_row *row)
{
    const struct warm_item *item = &row->item;
    bool is_open = false;
    int error = warm_copy_row_decode(table, row, &receiver->dictionaries);
    if (error) {
        return checkpoint_fail(receiver, error, "cannot read a row of the checkpoint: %s",
                               tiers_strerror(error));
    }
    if (table < WARM_COPY_SEGMENTS) {
        is_open = item->cold || item->dictionary > receiver->dictionaries.n;
        receiver->sums.keys++;
        receiver->sums.markers += warm_item_is_lost(item);
        receiver->sums.digests += item->digest;
        receiver->sums.cold_bytes += cold_share(&item->location, item->value_len);
        receiver->n_open_inline += is_open && !item->cold;
        if (!is_open) {
            error = checkpoint_inline_check(receiver, (enum tiers_space)table, row);
        }
    }
    receiver->sums.segment_bytes += table == WARM_COPY_SEGMENTS ? row->segment.bytes : 0;
    receiver->sums.rows++;
    if (error != 0) {
        return error;
    }
    return receiver->keeper->row(receiver, table, row, is_open);
}

static int rows_read(struct checkpoint_receiver *receiver)
{
    struct bytes_reader in = bytes_reader_of(receiver->reader.payload, receiver->reader.n);
    const uint64_t table = bytes_get(&in, CHECKPOINT_ROWS_PREFIX_BYTES);
    int error = 0;
    if (in.failed || table >= WARM_COPY_TABLES || receiver->has_all_rows) {
        return malformed(receiver, "rows of an unknown table, or in the wrong place");
    }
    while (error == 0 && bytes_left(&in) > 0) {
        struct warm_copy_row row;
        row.key_len = bytes_get(&in, 4);
        row.len = bytes_get(&in, 4);
        row.key = bytes_take(&in, row.key_len);
        row.bytes = bytes_take(&in, row.len);
        if (in.failed) {
            return malformed(receiver, "an incomplete row");
        }
        error = row_take(receiver, (enum warm_copy_table)table, &row);
    }
    return error;
}

/* Runs once after the last row: checks the state hash, calls the `rows_end` callback, and asks the
 * `room` callback whether the cold segments fit on the disk. */
static int rows_end(struct checkpoint_receiver *receiver)
{
    if (receiver->has_all_rows) {
        return 0;
    }
    receiver->has_all_rows = true;
    if (receiver->sums.digests != receiver->position.state_hash) {
        return checkpoint_fail(
            receiver, TIERS_CORRUPT,
            "the received state does not match the state hash of the checkpoint");
    }
    const int error = receiver->keeper->rows_end(receiver);
    if (error || receiver->room == NULL) {
        return error;
    }
    const int refusal = receiver->room(receiver->reader.context,
                                       receiver->sums.segment_bytes - receiver->sums.arrived_bytes);
    if (refusal != 0) {
        return checkpoint_fail(receiver, refusal, "the cold segments have no room");
    }
    return 0;
}

/* ---- Checking the records of cold segments ---- */

/* Checks the complete records among the buffered bytes of a segment. Keeps the remaining bytes for
 * the next frame, unless the segment ends. */
static int check_buffered_records(struct checkpoint_receiver *receiver, bool is_end)
{
    struct cold_stream *stream = &receiver->audit.stream;
    const uint64_t before = stream->offset;
    const int error = cold_stream_take(stream, receiver->rest, receiver->n_rest, is_end);
    const size_t taken = stream->offset - before;
    receiver->n_rest = is_end ? 0 : receiver->n_rest - taken;
    if (taken > 0) {
        memmove(receiver->rest, receiver->rest + taken, receiver->n_rest);
    }
    if (error == TIERS_VERSION) {
        return checkpoint_fail(receiver, error, "a cold segment has an unknown format");
    }
    return error;
}

int checkpoint_segment_check(struct checkpoint_receiver *receiver, uint64_t id, uint64_t offset,
                             const void *bytes, size_t n)
{
    const struct cold_stream *stream = &receiver->audit.stream;
    int error = rows_end(receiver);
    if (error == 0 && id > stream->id && (error = check_buffered_records(receiver, true)) == 0) {
        receiver->sums.earlier_live_bytes = receiver->audit.live_bytes;
        checkpoint_audit_begin(&receiver->audit, id);
    }
    if (error) {
        return error;
    }
    if (id != stream->id || offset != stream->offset + receiver->n_rest) {
        return malformed(receiver, "parts of cold segments in the wrong order");
    }
    if (!array_reserve(&receiver->rest, &receiver->rest_capacity, receiver->n_rest + n)) {
        return TIERS_NO_MEMORY;
    }
    memcpy(receiver->rest + receiver->n_rest, bytes, n);
    receiver->n_rest += n;
    return check_buffered_records(receiver, false);
}

static int segment_read(struct checkpoint_receiver *receiver)
{
    struct bytes_reader in = bytes_reader_of(receiver->reader.payload, receiver->reader.n);
    const uint64_t id = bytes_get(&in, 8), offset = bytes_get(&in, 8);
    const size_t n = bytes_left(&in);
    if (in.failed || n == 0 || id == 0) {
        return malformed(receiver, "an incomplete part of a cold segment");
    }
    receiver->sums.arrived_bytes += n;
    return checkpoint_segment_check(receiver, id, offset, in.at, n);
}

/* ---- Reading the checkpoint frame by frame ---- */

static int end_read(struct checkpoint_receiver *receiver)
{
    const struct checkpoint_reader *reader = &receiver->reader;
    if (reader->n != 8 || bytes_little_endian_get(reader->payload, 8) != receiver->sums.rows) {
        return checkpoint_fail(receiver, TIERS_CORRUPT, "the checkpoint lacks some of its rows");
    }
    int error = check_buffered_records(receiver, true);
    if (error == 0 && receiver->keeper->records_end != NULL) {
        error = receiver->keeper->records_end(receiver);
    }
    if (error != 0) {
        return error;
    }
    if (receiver->n_damaged > 0) {
        return TIERS_CORRUPT;
    }
    if (receiver->audit.live_bytes == receiver->sums.cold_bytes || receiver->takes_damage) {
        return 0;
    }
    return malformed(receiver, "cold values that are damaged or missing");
}

static int frame_take(struct checkpoint_receiver *receiver)
{
    const uint32_t type = receiver->reader.type;
    if (type < CHECKPOINT_FRAME_ROWS || type > CHECKPOINT_FRAME_END) {
        return malformed(receiver, "a frame of an unknown type");
    }
    int error;
    if (type == CHECKPOINT_FRAME_ROWS) {
        error = rows_read(receiver);
    } else {
        error = rows_end(receiver);
    }
    if (error != 0) {
        return error;
    }
    if (type == CHECKPOINT_FRAME_END) {
        return end_read(receiver);
    }
    if (type == CHECKPOINT_FRAME_SEGMENT) {
        error = segment_read(receiver);
        if (error != 0) {
            return error;
        }
    }
    if (receiver->keeper->frame == NULL) {
        return 0;
    }
    return receiver->keeper->frame(receiver);
}

int checkpoint_receive(struct checkpoint_receiver *receiver)
{
    receiver->audit = (struct checkpoint_audit){.find = receiver->keeper->find,
                                                .misfit = misfit_note,
                                                .context = receiver,
                                                .places = receiver->places};
    int error;
    if (receiver->reader.offset == 0) {
        error = begin_read(receiver);
    } else {
        error = receiver->keeper->resume(receiver);
    }
    while (error == 0 && receiver->reader.type != CHECKPOINT_FRAME_END) {
        error = checkpoint_frame_read(&receiver->reader);
        if (error != 0) {
            error = checkpoint_fail(receiver, error, "the checkpoint is incomplete or damaged: %s",
                                    tiers_strerror(error));
            break;
        }
        error = frame_take(receiver);
    }
    checkpoint_reader_free(&receiver->reader);
    warm_dictionaries_free(&receiver->dictionaries);
    warm_decoder_free(&receiver->decoder);
    cold_stream_free(&receiver->audit.stream);
    free(receiver->rest);
    if (error == TIERS_NO_MEMORY) {
        return checkpoint_fail(receiver, error, "out of memory");
    }
    return error;
}
