/* Calculates when a modelled disk (tiers/testing.h) would have completed an operation.
 * uring_model_serve has no state besides `model`. The other functions use the one disk that all
 * rings of the process share. */
#ifndef TIERS_URING_URING_MODEL_H
#define TIERS_URING_URING_MODEL_H

#include "tiers/testing.h"
#include "uring/uring.h"

struct uring_model {
    struct tiers_disk_model disk;
    uint64_t free_ns; /* When the disk will have finished all operations started so far */
    uint64_t head;    /* Offset of the disk's head at that time, in the file head_fd */
    int head_fd;      /* The file under the head, or -1 if the next operation must seek */
};

void uring_model_init(struct uring_model *model, const struct tiers_disk_model *disk);

/* Queues `length` bytes of the operation behind all earlier operations. Returns the time of its
 * completion, on the same clock as `now_ns`. */
uint64_t uring_model_serve(struct uring_model *model, uint64_t now_ns, const struct uring_op *op,
                           uint32_t length);

/* Whether a disk model is set. It delays only rings that are opened while it is set. */
bool uring_model_installed(void);

/* Calls uring_model_serve for the shared disk, and returns the completion time on CLOCK_MONOTONIC.
 * Returns 0 if no model is set. Any thread. */
uint64_t uring_model_deadline_ns(const struct uring_op *op, uint32_t length);

#endif
