/* Tracks how much space a disk has for writes, and whether space is short. It does no I/O: the
 * caller reports the result of each disk check, and the bytes taken in between.
 *
 * Bytes in the log that the warm tier has yet to store count as taken. So writes stop before they
 * reach the reserve for deletes. Deletes need that reserve because they are stored before they free
 * any space.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_DISK_ROOM_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_DISK_ROOM_H

#include <stddef.h>
#include <stdint.h>

struct disk_room {
    /* Writes must leave this much space. Pages that the warm tier can reuse count as space */
    uint64_t least_bytes;
    /* Writes must leave this much free for the log, which cannot use the warm tier's free pages. */
    uint64_t log_least_bytes;
    uint64_t free_bytes;   /* Free bytes at the last check */
    uint64_t usable_bytes; /* free_bytes and reusable pages, less the unflushed bytes */
    uint64_t unflushed_bytes;
    uint64_t left_bytes;  /* Space that writes may still take */
    uint64_t taken_bytes; /* Space taken since the last check */
    bool is_short;
    uint64_t reserve_bytes; /* The log may take this much although space is short */
    uint64_t late_bytes;    /* The part of reserve_bytes that writes other than deletes may take */
    /* During a shortage: since this time, every disk check has found some space for writes. 0 if
     * the last check found none. */
    uint64_t enough_ms;
    uint64_t wait_ms; /* How long after enough_ms writes resume, if there is still space then */
    /* The revision of the last deletion before the last defragmentation. */
    uint64_t packed_revision;
    uint64_t packing_ms; /* When a defragmentation was last seen running; 0: never */
};

struct disk_room_look {
    uint64_t now_ms; /* Must not be 0 */
    uint64_t free_bytes;
    uint64_t reusable_bytes;  /* Free pages of the warm tier's file */
    uint64_t unflushed_bytes; /* Bytes that the warm tier has yet to store */
};

/* Initializes `room`. `least_bytes` is the space that writes must leave on the disk; it is raised
 * to a fixed minimum. */
void disk_room_open(struct disk_room *room, uint64_t least_bytes);
void disk_room_look(struct disk_room *room, const struct disk_room_look *look);

/* Takes space for a write, or returns false if there is not enough. Space then counts as short from
 * now on, unless so much is unflushed that the next flush must decide. */
bool disk_room_take(struct disk_room *room, uint64_t bytes);
/* Takes space for a log entry from the reserve, on a disk that is short of space. Returns false if
 * there is too little.
 *
 * An entry that is `needed`, such as a delete, may use the whole reserve. Other entries get a small
 * part. That part is for writes that were under way when space ran out, because the deletes come
 * after them in the log.
 */
bool disk_room_reserve(struct disk_room *room, uint64_t bytes, bool needed);

/* Whether to defragment the tiers now, so that earlier deletes end a shortage. By themselves, the
 * tiers would wait for a larger gain. `deleted_revision` is the revision of the last deletion.
 * `is_packing` means that the last defragmentation is still running. */
bool disk_room_wants_packing(struct disk_room *room, uint64_t now_ms, uint64_t deleted_revision,
                             bool is_packing);

#endif
