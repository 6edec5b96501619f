/* What the receiver of a state remembers of an attempt that has found no room. It asks for no state until the room is
 * there, so that no member sends in vain. But deletes may shrink the state, so it still tries after ever longer pauses.
 *
 * The download's thread: the calls wait for a disk. */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_SHORTAGE_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_SHORTAGE_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

/* One disk at the beginning of an attempt. */
struct shortage_disk {
    char directory[PATH_MAX];
    uint64_t free_bytes;
    uint64_t at_ms;
};

/* Begins as zeros. */
struct shortage {
    char directory[PATH_MAX];
    uint64_t wanted_bytes; /* With so much free space there, an attempt is worthwhile */
    uint64_t until_ms, pause_ms;
    char text[512]; /* For the operator. Empty: no room is known to be lacking */
};

/* A disk that cannot tell counts as large. */
uint64_t shortage_free_bytes(const char *directory);
/* The attempt needed so much free space on that disk. 0: more than there was. */
void shortage_note(struct shortage *shortage, const struct shortage_disk *disk,
                   uint64_t needed_bytes, uint64_t now_ms);
/* Whether the next attempt has to wait. If not, the text is empty afterwards. */
bool shortage_lasts(struct shortage *shortage, uint64_t now_ms);

#endif
