/* Writes the cold segments of a checkpoint, up to the sizes that the snapshot names.
 *
 * Dead records, to which no key points, are sent with zeros for their values, and a pack is
 * compressed again without them. A frame is sent only when all records that reach into it are
 * checked. A sound pack may then outgrow its place. The stream is abandoned at such a tight pack,
 * and the next checkpoint sends that pack's values in their rows (tight.h).
 *
 * At damage, a backup goes on with a reconstructed segment (remake.h), because its client may be
 * unable to start again. The checkpoint cannot be written again afterwards, since those bytes
 * cannot be repeated. A stream that is not a backup, or that cannot reconstruct the segment, sends
 * nothing after the first damage. The other segments are still checked, so that the engine learns
 * of all damage at once.
 */
#include "base/array.h"
#include "base/bytes.h"
#include "base/file.h"
#include "base/number.h"
#include "checkpoint/audit.h"
#include "checkpoint/private.h"
#include "checkpoint/remake.h"
#include "mover/mover.h"
#include "repair/damage.h"
#include "warm/row.h"

#include <stdlib.h>
#include <unistd.h>

#define PREFIX_BYTES CHECKPOINT_SEGMENT_PREFIX_BYTES
#define PIECE_BYTES  (CHECKPOINT_FRAME_BYTES - PREFIX_BYTES)
/* How far to read beyond the end of a frame, so that its last record can be checked. */
#define AHEAD_BYTES (16u << 10)

struct sending {
    struct tiers_checkpoint *checkpoint;
    struct checkpoint_audit audit;
    /* No more frames are sent, and the stream ends with TIERS_BUSY: a segment was damaged, or a
     * pack was tight. */
    bool is_abandoned;
    struct warm_segment segment;
    int fd;
    bool is_damaged, has_misfit;
    bool may_remake;
    struct checkpoint_remake remake;
    /* A buffer with PREFIX_BYTES of room for a frame's prefix, and then the file's bytes from
     * `first` to `end` */
    unsigned char *window;
    size_t capacity;
    uint64_t first, end;
};

static int item_find(void *context, const struct cold_item *record, struct warm_item *ret_item)
{
    struct tiers_checkpoint *checkpoint = ((struct sending *)context)->checkpoint;
    if (checkpoint->readable != NULL) {
        const MDB_val key = warm_val(record->key, record->key_len);
        return readable_get(checkpoint->readable, record->space, &key, ret_item);
    }
    return checkpoint_index_result(checkpoint,
                                   warm_get(warm_copy_read(checkpoint->copy), record->space,
                                            record->key, record->key_len, ret_item));
}

static int misfit_note(void *context, const struct cold_item *record, const struct warm_item *item)
{
    struct sending *sending = context;
    if (!checkpoint_replaces(sending->checkpoint, item)) {
        damage_note(sending->checkpoint->tiers, record->space, record->key, record->key_len, item);
        sending->has_misfit = true;
    }
    return 0;
}

static unsigned char *window_at(const struct sending *sending, uint64_t offset)
{
    return sending->window + PREFIX_BYTES + (offset - sending->first);
}

/* Abandons the stream, and notes the pack for the next checkpoint. */
static int tight_pack_note(struct sending *sending, const struct cold_location *place)
{
    struct tiers *tiers = sending->checkpoint->tiers;
    sending->is_abandoned = true;
    sending->checkpoint->has_new_tight_pack = true;
    pthread_mutex_lock(&tiers->export_mutex);
    const int error = checkpoint_tight_add(&tiers->tight_packs, place);
    pthread_mutex_unlock(&tiers->export_mutex);
    return error;
}

static int dead_blank(void *context, uint64_t offset)
{
    struct sending *sending = context;
    const struct cold_location place = {.segment = sending->segment.id, .offset = offset};
    if (checkpoint_tight_has(&sending->checkpoint->repairs.tight_packs, &place)) {
        cold_stream_mark_all(&sending->audit.stream);
    }
    const int error = cold_stream_blank(&sending->audit.stream, window_at(sending, offset));
    if (error == TIERS_BUSY) {
        return tight_pack_note(sending, &place);
    }
    return error;
}

static void damage_report(const struct sending *sending)
{
    const struct cold_stream *stream = &sending->audit.stream;
    const struct cold_location place = {.segment = sending->segment.id,
                                        .offset = stream->is_damaged ? stream->damage_offset
                                                                     : stream->offset};
    mover_report_damage(sending->checkpoint->tiers->mover, &place);
}

/* Drops the window's bytes before `from`, and appends and checks more bytes: from the file at least
 * up to `to`, or else one reconstructed piece. Damage sets `is_damaged`, and is no error. */
static int window_advance(struct sending *sending, uint64_t from, uint64_t to)
{
    struct cold_stream *stream = &sending->audit.stream;
    const uint64_t wanted = to > sending->end ? to + AHEAD_BYTES : sending->end + PIECE_BYTES;
    const bool is_remade = sending->remake.places != NULL;
    size_t n = number_min(wanted, sending->segment.bytes) - sending->end;
    int error = 0;
    if (is_remade) {
        error = checkpoint_remake_next(&sending->remake, stream, &n);
    }
    if (error) {
        sending->is_damaged = error == TIERS_BUSY;
        return sending->is_damaged ? 0 : error;
    }
    const uint64_t end = sending->end + n;
    if (!array_reserve(&sending->window, &sending->capacity, PREFIX_BYTES + (end - from))) {
        return TIERS_NO_MEMORY;
    }
    if (from > sending->first) {
        memmove(sending->window + PREFIX_BYTES, window_at(sending, from), sending->end - from);
        sending->first = from;
    }
    if (is_remade) {
        memcpy(window_at(sending, sending->end), sending->remake.bytes, n);
    } else if (file_read(sending->fd, window_at(sending, sending->end), n, sending->end) !=
               (ssize_t)n) {
        sending->is_damaged = true;
        return 0;
    }
    sending->end = end;
    const bool is_end = end == sending->segment.bytes;
    error =
        cold_stream_take(stream, window_at(sending, stream->offset), end - stream->offset, is_end);
    sending->is_damaged = stream->is_damaged || (is_remade && stream->offset != end) ||
                          (is_end && sending->checkpoint->readable == NULL &&
                           sending->audit.live_bytes != sending->segment.live_bytes);
    return error;
}

/* Starts to reconstruct the segment, and rewinds the check to `offset`. All bytes before `offset`
 * were intact, and none after it has been sent. */
static int remake_begin(struct sending *sending, uint64_t offset, uint64_t live_bytes)
{
    if (sending->is_damaged) {
        damage_report(sending);
    }
    if (offset == 0) {
        checkpoint_audit_begin(&sending->audit, sending->segment.id);
    }
    sending->audit.stream.offset = sending->end = offset;
    sending->audit.live_bytes = live_bytes;
    sending->audit.stream.is_damaged = sending->is_damaged = sending->has_misfit =
        sending->may_remake = false;
    sending->checkpoint->is_spoiled = true;
    return checkpoint_remake_begin(&sending->remake, offset);
}

/* Checks the segment's bytes from `from` to `to`, and sends them as one frame unless damage was
 * found. */
static int piece_write(struct sending *sending, uint64_t from, uint64_t to)
{
    int error = 0;
    while (error == 0 && !sending->is_damaged && sending->audit.stream.offset < to) {
        const uint64_t offset = sending->audit.stream.offset,
                       live_bytes = sending->audit.live_bytes;
        error = window_advance(sending, from, to);
        if (error == 0 && sending->may_remake && !sending->is_abandoned &&
            (sending->is_damaged || sending->has_misfit)) {
            error = remake_begin(sending, offset, live_bytes);
        }
        sending->is_abandoned |= sending->has_misfit;
    }
    if (error != 0) {
        return error;
    }
    if (sending->is_damaged || sending->is_abandoned) {
        return checkpoint_lacks_room(sending->checkpoint) ? TIERS_NO_SPACE : 0;
    }
    unsigned char *payload = window_at(sending, from) - PREFIX_BYTES;
    bytes_little_endian_put(payload, sending->segment.id, 8);
    bytes_little_endian_put(payload + 8, from, 8);
    return checkpoint_frame_write(&sending->checkpoint->writer, CHECKPOINT_FRAME_SEGMENT, payload,
                                  PREFIX_BYTES + (to - from));
}

/* Skips the segment without reading its file, if a resumed stream starts after all its frames.
 * Returns whether it did so. */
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

/* Checks and sends one segment, frame by frame. Reports any damage to the engine. */
static int segment_write(struct sending *sending)
{
    struct tiers_checkpoint *checkpoint = sending->checkpoint;
    const struct warm_segment *segment = &sending->segment;
    sending->fd = -1; /* If the file is gone, its first read fails */
    int error = cold_segment_open(checkpoint->tiers->cold, segment->id, &sending->fd);
    if (error == TIERS_STALE) {
        error = 0;
    }
    checkpoint_audit_begin(&sending->audit, segment->id);
    sending->audit.live_bytes = sending->first = sending->end = 0;
    sending->is_damaged = false;
    sending->may_remake = checkpoint->is_repeatable && segment->id > checkpoint->segment_reached;
    sending->remake = (struct checkpoint_remake){
        .checkpoint = checkpoint, .segment = *segment, .fd = sending->fd};
    checkpoint->segment_reached = number_max(checkpoint->segment_reached, segment->id);
    for (uint64_t from = 0; from < segment->bytes && error == 0 && !sending->is_damaged;
         from += PIECE_BYTES) {
        error = piece_write(sending, from, number_min(from + PIECE_BYTES, segment->bytes));
    }
    checkpoint_remake_end(&sending->remake);
    if (sending->fd >= 0) {
        close(sending->fd);
    }
    if (sending->is_damaged) {
        damage_report(sending);
        sending->is_abandoned = true;
    }
    return error;
}

int checkpoint_segments_write(struct tiers_checkpoint *checkpoint)
{
    struct sending sending = {.checkpoint = checkpoint,
                              .audit = {.find = item_find,
                                        .misfit = misfit_note,
                                        .dead = dead_blank,
                                        .context = &sending,
                                        .places = &checkpoint->places}};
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
    if (error != TIERS_NOT_FOUND) {
        return error;
    }
    return sending.is_abandoned ? TIERS_BUSY : 0;
}
