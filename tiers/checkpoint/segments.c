/* Writes the cold segments of a checkpoint, up to the sizes that the snapshot names.
 *
 * Dead records leave with zeros for their values. A frame leaves only when all records that reach into it are checked. After the first damage nothing leaves. The
 * other segments are still checked, so that the engine learns of all damage at once. */
#include "base/array.h"
#include "base/bytes.h"
#include "base/file.h"
#include "base/number.h"
#include "checkpoint/audit.h"
#include "checkpoint/private.h"
#include "damage.h"
#include "mover/mover.h"

#include <stdlib.h>
#include <unistd.h>

#define PREFIX_BYTES CHECKPOINT_SEGMENT_PREFIX_BYTES
#define PIECE_BYTES  (CHECKPOINT_FRAME_BYTES - PREFIX_BYTES)
/* Read beyond a frame, for its last record. */
#define AHEAD_BYTES (16u << 10)

struct sending {
    struct tiers_checkpoint *checkpoint;
    struct checkpoint_audit audit;
    bool has_damage; /* In any segment so far */
    struct warm_segment segment;
    int fd;
    bool is_damaged;
    /* The bytes of the file from `first` to `end`, behind room for a prefix */
    unsigned char *window;
    size_t capacity;
    uint64_t first, end;
};

static int item_find(void *context, const struct cold_item *record, struct warm_item *ret_item)
{
    struct tiers_checkpoint *checkpoint = ((struct sending *)context)->checkpoint;
    return checkpoint_index_result(checkpoint,
                                   warm_get(warm_copy_read(checkpoint->copy), record->space,
                                            record->key, record->key_len, ret_item));
}

static int misfit_note(void *context, const struct cold_item *record, const struct warm_item *item)
{
    struct sending *sending = context;
    if (!checkpoint_replaces(sending->checkpoint, item)) {
        damage_note(sending->checkpoint->tiers, record->space, record->key, record->key_len, item);
        sending->has_damage = true;
    }
    return 0;
}

static unsigned char *window_at(const struct sending *sending, uint64_t offset)
{
    return sending->window + PREFIX_BYTES + (offset - sending->first);
}

static void dead_blank(void *context, const struct cold_location *place)
{
    cold_record_blank(window_at(context, place->offset), place->bytes);
}

/* Drops the bytes before `from`, and reads and checks some more: at least those up to `to`. */
static int window_advance(struct sending *sending, uint64_t from, uint64_t to)
{
    struct cold_stream *stream = &sending->audit.stream;
    const uint64_t wanted = to > sending->end ? to + AHEAD_BYTES : sending->end + PIECE_BYTES;
    const uint64_t end = number_least(wanted, sending->segment.bytes);
    const size_t n = end - sending->end;
    if (!array_reserve(&sending->window, &sending->capacity, PREFIX_BYTES + (end - from))) {
        return TIERS_NO_MEMORY;
    }
    if (from > sending->first) {
        memmove(sending->window + PREFIX_BYTES, window_at(sending, from), sending->end - from);
        sending->first = from;
    }
    if (file_read(sending->fd, window_at(sending, sending->end), n, sending->end) != (ssize_t)n) {
        sending->is_damaged = true;
        return 0;
    }
    sending->end = end;
    const bool is_end = end == sending->segment.bytes;
    const int error =
        cold_stream_take(stream, window_at(sending, stream->offset), end - stream->offset, is_end);
    sending->is_damaged =
        stream->is_damaged || (is_end && sending->audit.live_bytes != sending->segment.live_bytes);
    return error;
}

static int piece_write(struct sending *sending, uint64_t from, uint64_t to)
{
    int error = 0;
    while (error == 0 && !sending->is_damaged && sending->audit.stream.offset < to) {
        error = window_advance(sending, from, to);
    }
    if (error || sending->is_damaged || sending->has_damage) {
        return error == 0 && tiers_checkpoint_is_in_the_way(sending->checkpoint) ? TIERS_NO_SPACE
                                                                                 : error;
    }
    unsigned char *payload = window_at(sending, from) - PREFIX_BYTES;
    little_endian_put(payload, sending->segment.id, 8);
    little_endian_put(payload + 8, from, 8);
    return checkpoint_frame_write(&sending->checkpoint->writer, CHECKPOINT_FRAME_SEGMENT, payload,
                                  PREFIX_BYTES + (to - from));
}

/* Whether the caller has all frames of the segment already. Then nobody has to read its file. */
static bool is_skipped(struct tiers_checkpoint *checkpoint, const struct warm_segment *segment)
{
    const uint64_t frames = (segment->bytes + PIECE_BYTES - 1) / PIECE_BYTES;
    const uint64_t bytes = frames * (CHECKPOINT_FRAME_HEADER_BYTES + PREFIX_BYTES) + segment->bytes;
    if (checkpoint->skip < bytes) {
        return false;
    }
    checkpoint->skip -= bytes;
    checkpoint->writer.number += (uint32_t)frames;
    return true;
}

static int segment_write(struct sending *sending)
{
    struct tiers *tiers = sending->checkpoint->tiers;
    const struct warm_segment *segment = &sending->segment;
    int error = cold_segment_open(tiers->cold, segment->id, &sending->fd);
    checkpoint_audit_begin(&sending->audit, segment->id);
    sending->audit.live_bytes = sending->first = sending->end = 0;
    sending->is_damaged = error == TIERS_STALE;
    if (error == 0) {
        for (uint64_t from = 0; from < segment->bytes && error == 0 && !sending->is_damaged;
             from += PIECE_BYTES) {
            error = piece_write(sending, from, number_least(from + PIECE_BYTES, segment->bytes));
        }
        close(sending->fd);
    }
    if (sending->is_damaged) {
        const struct cold_stream *stream = &sending->audit.stream;
        const struct cold_location place = {.segment = segment->id,
                                            .offset = stream->is_damaged ? stream->damage_offset
                                                                         : stream->offset};
        mover_report_damage(tiers->mover, &place);
        sending->has_damage = true;
    }
    return error == TIERS_STALE ? 0 : error;
}

int checkpoint_segments_write(struct tiers_checkpoint *checkpoint)
{
    struct sending sending = {
        .checkpoint = checkpoint,
        .audit = {
            .find = item_find, .misfit = misfit_note, .dead = dead_blank, .context = &sending}};
    struct warm_copy_row row;
    int error = warm_copy_table(checkpoint->copy, WARM_COPY_SEGMENTS);
    while (error == 0 && (error = checkpoint_index_result(
                              checkpoint, warm_copy_next(checkpoint->copy, &row))) == 0) {
        sending.segment = row.segment;
        if (!checkpoint_leaves_out(checkpoint, row.segment.id) &&
            !is_skipped(checkpoint, &row.segment)) {
            error = segment_write(&sending);
        }
    }
    cold_stream_free(&sending.audit.stream);
    free(sending.window);
    return error != TIERS_NOT_FOUND ? error : sending.has_damage ? TIERS_BUSY : 0;
}
