/* See disk_room.h. */
#include "cluster/replica/health/disk_room.h"

#include "base/number.h"

#include <assert.h>

#define MIB (UINT64_C(1) << 20)

/* With less, libraft cannot prepare the next log segments of 8 MiB, and writes hang silently. */
#define FLOOR_BYTES (16 * MIB)
/* For deletes, which need room in the log and in the warm tier before they make any. Also for
 * writes that were under way when space ran out. */
#define RESERVE_BYTES (32 * MIB)
/* The part of it for the log, when the warm tier can reuse pages of its own. */
#define LOG_RESERVE_BYTES (10 * MIB)
/* The part of that for writes that were under way: in the log, and as much again in the warm
 * tier. */
#define LATE_BYTES (10 * MIB)
/* Writes are accepted again once this much is left: log segments come and go. They are also
 * accepted if some room stays for a while. That wait doubles each time it proves too short. */
#define PLENTY_BYTES (16 * MIB)
#define WAIT_MS_MIN  5000
#define WAIT_MS_MAX  300000
/* About this much is always on its way to the warm tier. */
#define UNFLUSHED_BYTES MIB
/* Between two defragmentations, so that each covers many deletes. */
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
    room->wait_ms = number_least(2 * room->wait_ms, WAIT_MS_MAX);
    return true;
}

/* Room for writes, by the limit for everything and the limit for the log. */
static uint64_t left(const struct disk_room *room, uint64_t usable_bytes, uint64_t log_bytes)
{
    return number_least(less(usable_bytes, room->least_bytes),
                        less(log_bytes, room->log_least_bytes));
}

/* Whether unflushed bytes still hide how much room there is. */
static bool flush_hides_room(const struct disk_room *room)
{
    return room->unflushed_bytes + room->taken_bytes > UNFLUSHED_BYTES;
}

void disk_room_look(struct disk_room *room, const struct disk_room_look *look)
{
    /* A large value needs adjacent free pages, so only half of them count. */
    uint64_t growth_bytes = less(look->unflushed_bytes, look->reusable_bytes / 2);
    uint64_t log_bytes = less(look->free_bytes, growth_bytes);
    uint64_t all_bytes = look->free_bytes + look->reusable_bytes;
    assert(look->now_ms != 0);
    room->free_bytes = look->free_bytes;
    room->unflushed_bytes = look->unflushed_bytes;
    room->usable_bytes = less(all_bytes, look->unflushed_bytes);
    room->left_bytes = left(room, room->usable_bytes, log_bytes);
    room->taken_bytes = 0;
    /* The warm tier may need as much as the log takes. */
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

/* The last of the other writes may exceed late_bytes: otherwise a large write would never get
 * in. */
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

/* The first one needs no deletion: there may have been some before the start. */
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
