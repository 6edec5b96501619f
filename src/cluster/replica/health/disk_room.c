/* Accounts for the free space of the data disk, and decides when writes must stop or may resume.
 * See disk_room.h. */
#include "cluster/replica/health/disk_room.h"

#include "base/number.h"

#include <assert.h>

#define MIB (UINT64_C(1) << 20)

/* Space that must always stay free. With less, the next log segments of 8 MiB cannot be prepared,
 * and writes hang silently. */
#define FLOOR_BYTES (16 * MIB)
/* A reserve for deletes, which need space in the log and in the warm tier before they free any. It
 * also serves the writes that were under way when space ran out. */
#define RESERVE_BYTES (32 * MIB)
/* The part of the reserve that must be free on the disk for the log, even if the warm tier can
 * reuse its own pages. */
#define LOG_RESERVE_BYTES (10 * MIB)
/* How much of the reserve may go to the log entries of writes that were already under way when
 * space ran out. These writes need the same amount again in the warm tier. */
#define LATE_BYTES (10 * MIB)
/* After a shortage, writes resume at once if PLENTY_BYTES are available; the margin allows for log
 * segments being created and removed. Writes also resume if less space stays available for a while.
 * That wait doubles each time it proves too short. */
#define PLENTY_BYTES (16 * MIB)
#define WAIT_MS_MIN  5000
#define WAIT_MS_MAX  300000
/* About this much data is normally unflushed, so it is no reason to wait for a flush. */
#define UNFLUSHED_BYTES MIB
/* The pause between two defragmentations, so that each covers many deletes. */
#define PACKING_PAUSE_MS 3000

static uint64_t less(uint64_t from, uint64_t bytes)
{
    return from > bytes ? from - bytes : 0;
}

void disk_room_open(struct disk_room *room, uint64_t least_bytes)
{
    if (least_bytes < FLOOR_BYTES + RESERVE_BYTES) {
        least_bytes = FLOOR_BYTES + RESERVE_BYTES;
    }
    *room = (struct disk_room){.least_bytes = least_bytes,
                               .log_least_bytes = FLOOR_BYTES + LOG_RESERVE_BYTES,
                               .late_bytes = LATE_BYTES,
                               .wait_ms = WAIT_MS_MIN};
}

/* Whether a disk that was short of space has room again. */
static bool has_recovered(struct disk_room *room, uint64_t now_ms)
{
    if (room->left_bytes >= PLENTY_BYTES) {
        room->wait_ms = WAIT_MS_MIN;
        return true;
    }
    if (room->left_bytes == 0) {
        room->enough_ms = 0;
        return false;
    }
    if (room->enough_ms == 0) {
        room->enough_ms = now_ms;
    }
    if (now_ms - room->enough_ms < room->wait_ms) {
        return false;
    }
    room->wait_ms = number_min(2 * room->wait_ms, WAIT_MS_MAX);
    return true;
}

/* Returns the space left for writes: the smaller of the margins above least_bytes and
 * log_least_bytes. */
static uint64_t left(const struct disk_room *room, uint64_t usable_bytes, uint64_t log_bytes)
{
    return number_min(less(usable_bytes, room->least_bytes),
                      less(log_bytes, room->log_least_bytes));
}

/* Whether so much data is unflushed that the space left is only known after the next flush. */
static bool flush_hides_room(const struct disk_room *room)
{
    return room->unflushed_bytes + room->taken_bytes > UNFLUSHED_BYTES;
}

void disk_room_look(struct disk_room *room, const struct disk_room_look *look)
{
    /* Estimate how much the warm tier's file must grow. Only half of its free pages count as
     * reusable, because a large value needs adjacent pages. */
    uint64_t growth_bytes = less(look->unflushed_bytes, look->reusable_bytes / 2);
    uint64_t log_bytes = less(look->free_bytes, growth_bytes);
    uint64_t all_bytes = look->free_bytes + look->reusable_bytes;
    assert(look->now_ms != 0);
    room->free_bytes = look->free_bytes;
    room->unflushed_bytes = look->unflushed_bytes;
    room->usable_bytes = less(all_bytes, look->unflushed_bytes);
    room->left_bytes = left(room, room->usable_bytes, log_bytes);
    room->taken_bytes = 0;
    /* The log may take only half of the free space above FLOOR_BYTES, because the warm tier may
     * need the same amount to store those entries. */
    room->reserve_bytes = less(log_bytes, FLOOR_BYTES) / 2;
    if (room->is_short) {
        room->is_short = !has_recovered(room, look->now_ms);
    } else {
        room->is_short = left(room, all_bytes, look->free_bytes) == 0 ||
                         (room->left_bytes == 0 && !flush_hides_room(room));
    }
    if (!room->is_short) {
        room->enough_ms = 0;
        room->late_bytes = LATE_BYTES;
    }
}

bool disk_room_take(struct disk_room *room, uint64_t bytes)
{
    if (room->is_short) {
        return false;
    }
    if (bytes > room->left_bytes) {
        room->is_short = !flush_hides_room(room);
        return false;
    }
    room->left_bytes -= bytes;
    room->taken_bytes += bytes;
    return true;
}

/* Takes `bytes` from the reserve. An entry that is not `needed` (not a delete, for example) is
 * accepted while any of late_bytes is left, even if it is larger than that rest. Otherwise a large
 * write would never be accepted. */
bool disk_room_reserve(struct disk_room *room, uint64_t bytes, bool needed)
{
    if (bytes > room->reserve_bytes || (!needed && room->late_bytes == 0)) {
        return false;
    }
    room->reserve_bytes -= bytes;
    if (!needed) {
        room->late_bytes = less(room->late_bytes, bytes);
    }
    return true;
}

/* Whether to defragment the storage files now, to end a shortage of space. That is only done if a
 * key was deleted since the last defragmentation. The first defragmentation is an exception,
 * because keys may have been deleted before the node started. */
bool disk_room_wants_packing(struct disk_room *room, uint64_t now_ms, uint64_t deleted_revision,
                             bool is_packing)
{
    assert(now_ms != 0);
    const bool wants = room->is_short && !is_packing &&
                       (room->packing_ms == 0 || (deleted_revision != room->packed_revision &&
                                                  now_ms - room->packing_ms >= PACKING_PAUSE_MS));
    if (wants || is_packing) {
        room->packing_ms = now_ms;
    }
    if (wants) {
        room->packed_revision = deleted_revision;
    }
    return wants;
}
