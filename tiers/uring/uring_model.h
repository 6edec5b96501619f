/* Calculates when a modelled disk (tiers/testing.h) would have completed an operation.
 * uring_model_serve has no state besides `model`. The other functions use the one disk that all
 * rings of the process share. */
#ifndef TIERS_URING_URING_MODEL_H
#define TIERS_URING_URING_MODEL_H

#include "tiers/testing.h"
#include "uring/uring.h"

struct uring_model {
    struct tiers_disk_model disk;
    uint64_t free_ns; /* When the head has served everything started so far */
    uint64_t head;    /* Its position then, in the file head_fd */
    int head_fd;      /* -1: the head is in no known place */
};

void uring_model_init(struct uring_model *model, const struct tiers_disk_model *disk);

/* Queues `length` bytes of the operation behind everything started before. Returns when they are
 * served, on the clock of `now_ns`. */
uint64_t uring_model_serve(struct uring_model *model, uint64_t now_ns, const struct uring_op *op,
                           uint32_t length);

/* Whether a model is set. Rings opened now then obey it. */
bool uring_model_installed(void);

/* The same for the shared disk, on CLOCK_MONOTONIC. Returns 0 if no model is set. Any thread. */
uint64_t uring_model_deadline_ns(const struct uring_op *op, uint32_t length);

#endif
