/* How much room a disk has for writes, and whether space is short. Pure: the caller reports the
 * results of each disk check, and the bytes taken in between.
 *
 * Bytes in the log that the warm tier has yet to store count as taken. So writes stop before they
 * reach the reserve for deletes. Deletes need it because they are stored before they make room. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_DISK_ROOM_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_DISK_ROOM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct disk_room {
    /* Writes must leave this much, including pages that the warm tier can reuse */
    uint64_t least_bytes;
    /* Writes must leave this much free for the log, which cannot use those pages */
    uint64_t log_least_bytes;
    uint64_t free_bytes;   /* Free bytes at the last check */
    uint64_t usable_bytes; /* free_bytes and reusable pages, less the unflushed bytes */
    uint64_t unflushed_bytes;
    uint64_t left_bytes;  /* Left for writes now */
    uint64_t taken_bytes; /* Taken since the last check */
    bool is_short;
    uint64_t reserve_bytes;   /* The log may take this much although space is short */
    uint64_t late_bytes;      /* The part of it that writes other than deletes may take */
    uint64_t enough_ms;       /* Since when a disk that was short has some room; 0: it has none */
    uint64_t wait_ms;         /* How long it must keep some room before writes are accepted again */
    uint64_t packed_revision; /* The last deletion before the last defragmentation */
    uint64_t packing_ms;      /* When that was last seen at work; 0: there was none */
};

struct disk_room_look {
    uint64_t now_ms; /* Not 0 */
    uint64_t free_bytes;
    uint64_t reusable_bytes;  /* Free pages of the warm tier's file */
    uint64_t unflushed_bytes; /* Bytes that the warm tier has yet to store */
};

/* `least_bytes`: what writes must leave on the disk; raised to a fixed minimum. */
void disk_room_open(struct disk_room *room, uint64_t least_bytes);
void disk_room_look(struct disk_room *room, const struct disk_room_look *look);

/* Takes room for a write, if there is enough. Otherwise space counts as short from now on, unless a
 * flush is still to show how much is left. */
bool disk_room_take(struct disk_room *room, uint64_t bytes);
/* Takes room in the log of a disk that is short of space. `needed`: all of the reserve may be used.
 * Other writes get a small part, for those that were under way when space ran out: deletes come
 * after them in the log. */
bool disk_room_reserve(struct disk_room *room, uint64_t bytes, bool needed);

/* Whether to defragment the tiers now, so that earlier deletes end a shortage. By themselves the tiers wait for
 * larger gains. `deleted_revision`: of the last deletion. `is_packing`: the last defragmentation has not
 * ended. */
bool disk_room_wants_packing(struct disk_room *room, uint64_t now_ms, uint64_t deleted_revision,
                             bool is_packing);

#endif
