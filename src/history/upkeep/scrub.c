/* The history's scrubber (scrub.h). One step does this:
 *
 * 1. If a pass is due, queue every volume.
 * 2. Choose a queued volume, preferring one in which a reader has met damage.
 * 3. Read its next piece from the disk, and verify the checksums.
 * 4. Schedule the next step by the rate limit and the interval.
 *
 * A bad checksum, a short or missing file, or -EIO marks the volume as damaged. After any other
 * failure the volume waits for the next pass.
 *
 * history.h defines the terms.
 */
#include "history/upkeep/scrub.h"

#include "base/damage_site.h"
#include "base/file.h"
#include "base/number.h"
#include "history/period_list.h"
#include "log/format.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The usual size of one read. Queries and writes wait for one read at most. */
#define PIECE_BYTES (256u << 10)

/* Whole blocks of a volume. */
struct piece {
    const struct volume *volume;
    uint64_t offset, end;
    unsigned char *bytes;
};

static uint64_t end_of(const struct period_volume *at)
{
    return at->i < at->series->n_volumes ? at->volume->bytes : at->volume->entries_end;
}

/* Reads a piece, bypassing the page cache. Bytes that are not written yet come from memory. The
 * caller frees piece->bytes. */
static int piece_read(struct piece *piece, int folder)
{
    const struct volume *volume = piece->volume;
    const size_t n = log_round_up(piece->end - piece->offset, BLOCK_BYTES);
    const uint64_t saved_end = number_min(piece->offset + n, volume->unsaved_offset);
    const size_t saved = saved_end > piece->offset ? saved_end - piece->offset : 0;
    if ((piece->bytes = aligned_alloc(BLOCK_BYTES, n)) == NULL) {
        return -ENOMEM;
    }
    if (saved < n) {
        memcpy(piece->bytes + saved,
               volume->unsaved + (piece->offset + saved - volume->unsaved_offset),
               piece->end - piece->offset - saved);
    }
    const int fd =
        file_open_direct(folder, volume_name(volume->number).text, O_RDONLY, BLOCK_BYTES);
    ssize_t got = -1;
    if (fd >= 0) {
        got = file_read(fd, piece->bytes, saved, piece->offset);
    }
    int error = 0;
    if (got < 0) {
        error = errno == ENOENT ? DAMAGE_FOUND(-EBADMSG) : -errno;
    } else if ((size_t)got != saved) {
        error = DAMAGE_FOUND(-EBADMSG);
    }
    if (fd >= 0) {
        close(fd);
    }
    return error;
}

/* Verifies all complete entries and blocks in the piece, and advances *offset past them. Sets
 * *ret_needed to the size of an incomplete entry, if that is known. */
static int piece_check(const struct piece *piece, uint64_t *offset, size_t *ret_needed)
{
    const struct volume *volume = piece->volume;
    struct log_segment_header segment_header;
    struct log_group group;
    if (*offset == 0 && log_segment_header_decode(volume->number, piece->bytes, VOLUME_FIRST,
                                                  &segment_header) != 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    *offset = *offset == 0 ? VOLUME_FIRST : *offset;
    for (; *offset < volume->entries_end; *offset += log_group_bytes(group.entry.bytes)) {
        const size_t left = number_min(piece->end, volume->entries_end) - *offset;
        if (!log_group_decode(volume->number, piece->bytes + (*offset - piece->offset), left,
                              &group, ret_needed)) {
            *ret_needed = left < LOG_HEADER_BYTES ? LOG_HEADER_BYTES : *ret_needed;
            if (*ret_needed == 0) {
                return DAMAGE_FOUND(-EBADMSG);
            }
            if (*ret_needed > volume->entries_end - *offset) {
                return DAMAGE_FOUND(-EBADMSG);
            }
            return 0;
        }
    }
    for (*offset = log_round_up(*offset, BLOCK_BYTES); *offset < piece->end;
         *offset += BLOCK_BYTES) {
        if (!block_is_sound(piece->bytes + (*offset - piece->offset), volume->number,
                            *offset / BLOCK_BYTES)) {
            return DAMAGE_FOUND(-EBADMSG);
        }
    }
    return 0;
}

/* Verifies the volume's next piece, and updates its health. Returns the number of bytes read. */
static uint64_t volume_scrub(const struct period_volume *at)
{
    assert(at->volume->scrub_offset != 0 && at->volume->health <= VOLUME_DOUBTED);
    struct volume *volume = at->volume;
    const uint64_t from = volume->scrub_offset - 1, end = end_of(at);
    uint64_t offset = from, bytes = 0;
    int error = 0;
    for (size_t needed = PIECE_BYTES; error == 0 && offset == from && from < end;) {
        struct piece piece = {.volume = volume,
                              .offset = from / BLOCK_BYTES * BLOCK_BYTES,
                              .end = number_min(log_round_up(from + needed, BLOCK_BYTES), end)};
        error = piece_read(&piece, at->series->folder);
        if (error == 0) {
            error = piece_check(&piece, &offset, &needed);
        }
        bytes += piece.end - piece.offset;
        free(piece.bytes);
    }
    volume->scrub_offset = error == 0 && offset < end ? offset + 1 : 0;
    if (volume_is_damage(error)) {
        volume->damage_site = volume_damage_site(error);
        volume->health = VOLUME_DAMAGED;
        volume->rewrite = VOLUME_QUEUED;
    } else if (volume->scrub_offset == 0) {
        volume->health = VOLUME_SOUND;
    }
    return bytes;
}

uint64_t scrub_due_ms(const struct scrub *scrub, bool has_doubt)
{
    if (has_doubt) {
        return scrub->doubt_at_ms;
    }
    if (scrub->pass_bytes != 0) {
        return scrub->step_at_ms;
    }
    if (scrub->interval_ms != 0) {
        return scrub->pass_at_ms;
    }
    return UINT64_MAX;
}

bool scrub_step(struct scrub *scrub, struct period *present, uint64_t now_ms)
{
    const bool begins =
        scrub->pass_bytes == 0 && scrub->interval_ms != 0 && now_ms >= scrub->pass_at_ms;
    struct period_volume next = {0};
    if (begins) {
        scrub->pass_bytes = period_list_bytes(present) + 1;
        scrub->pass_at_ms = now_ms + scrub->interval_ms;
    }
    for (struct period_volume at = {0}; period_volume_next(present, &at);) {
        struct volume *volume = at.volume;
        volume->scrub_offset += begins && volume->scrub_offset == 0;
        if (volume->scrub_offset != 0 && volume->health <= VOLUME_DOUBTED &&
            (next.volume == NULL || volume->health > next.volume->health)) {
            next = at;
        }
    }
    if (next.volume == NULL) {
        scrub->pass_bytes = 0;
        return begins;
    }
    const bool is_doubted = next.volume->health == VOLUME_DOUBTED;
    const uint64_t bytes = volume_scrub(&next);
    const double share =
        is_doubted || scrub->pass_bytes == 0
            ? 0
            : (double)number_min(bytes, scrub->pass_bytes) / (double)scrub->pass_bytes;
    const uint64_t spread_at_ms = now_ms + (uint64_t)(share * (double)scrub->interval_ms / 2);
    scrub->bytes_total += bytes;
    scrub->doubt_at_ms = rate_pay_and_plan(&scrub->rate, bytes, now_ms);
    scrub->step_at_ms = spread_at_ms > scrub->doubt_at_ms ? spread_at_ms : scrub->doubt_at_ms;
    return begins;
}
