/* Remembers that a state transfer has failed because the receiver lacked disk space. The receiver
 * then requests no state until there is enough space, so that no member sends in vain. But deletes
 * may shrink the state, so it still retries after growing pauses.
 *
 * Call these functions on the download's thread, because they may wait for a disk.
 */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_DISK_SHORTAGE_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_DISK_SHORTAGE_H

#include <limits.h>
#include <stdint.h>

/* The free space of one disk at the beginning of a transfer. */
struct disk_shortage_disk {
    char directory[PATH_MAX];
    uint64_t free_bytes;
    uint64_t at_ms;
};

/* The last lack of space, and the backoff after it. Starts zeroed. */
struct disk_shortage {
    char directory[PATH_MAX];
    uint64_t wanted_bytes; /* Retry as soon as `directory` has this much free space */
    uint64_t until_ms, pause_ms;
    char text[512]; /* Message for the operator; empty if no lack of space is known */
};

/* Returns the free space on the directory's disk. If that cannot be determined, returns
 * DISK_BYTES_UNKNOWN, which is larger than any need. */
uint64_t disk_shortage_free_bytes(const char *directory);
/* Records that a transfer lacked space on `disk`, and starts a pause. needed_bytes is the free
 * space that it would have needed, or 0 if that is unknown. */
void disk_shortage_note(struct disk_shortage *shortage, const struct disk_shortage_disk *disk,
                        uint64_t needed_bytes, uint64_t now_ms);
/* Like disk_shortage_note, if a setting was the limit, so that free space does not end the pause. `text`
 * is the message. */
void disk_shortage_note_limit(struct disk_shortage *shortage, const struct disk_shortage_disk *disk,
                              const char *text, uint64_t now_ms);
/* Whether the next transfer still has to wait for space. If not, clears shortage->text. */
bool disk_shortage_lasts(struct disk_shortage *shortage, uint64_t now_ms);

#endif
