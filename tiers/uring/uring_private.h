/* Shared by the files of uring: uring.c (common part), uring_kernel.c (io_uring),
 * uring_threads_ring.c, uring_threads.c and uring_aio.c (in its place). Nobody else includes it. */
#ifndef TIERS_URING_URING_PRIVATE_H
#define TIERS_URING_URING_PRIVATE_H

#include "uring/uring.h"

#include <stdatomic.h>

#define URING_REASON_BYTES 256

/* The functions that carry out a ring's operations. All are called on the owner's thread. */
struct uring_backend {
    /* Notes an operation. It begins with the next `start`. */
    void (*prepare)(struct uring *ring, struct uring_op *op);
    /* Begins the noted operations. False: some could not begin; call it again. */
    bool (*start)(struct uring *ring);
    /* The number of completions that can be taken now. */
    unsigned (*ready)(struct uring *ring);
    /* Takes the oldest completion. NULL: it was that of a delay, and the operation is still in
     * progress. */
    struct uring_op *(*take)(struct uring *ring);
    /* Begins the noted operations and waits for a completion. Returns 0 or -errno. */
    int (*wait)(struct uring *ring);
    /* As uring_memory_register; may be NULL. */
    bool (*memory_register)(struct uring *ring, void *memory, size_t n_bytes);
    /* Frees the ring. */
    void (*close)(struct uring *ring);
};

/* The first member of the struct of each backend. */
struct uring {
    const struct uring_backend *backend;
    unsigned depth;
    unsigned under_way;
    int event_fd;
    bool modelled; /* A disk model delays the operations */
    bool gated;    /* A test may delay the operations */
    int failure;   /* -errno of the call that showed that the ring cannot be used any more, or 0 */
};

/* Both functions copy `common` and add `backend` and their own fields. */

/* Opens the ring and tries it out. Returns 0, or -errno with the cause in one sentence. */
int uring_kernel_open(const struct uring *common, struct uring **ret_ring, char *error_text,
                      size_t error_text_size);
/* Returns 0 or -ENOMEM. `reason` tells why io_uring cannot be used. */
int uring_threads_open(struct uring_threads *threads, const struct uring *common,
                       const char *reason, struct uring **ret_ring);

/* ---- uring_threads.c ---- */

/* Notes why threads are needed, if this is the first ring that needs them. */
void uring_threads_explain(struct uring_threads *threads, const char *reason);
/* Hands over `n` operations, linked by `next`. Some thread then calls uring_op_run for each. False:
 * there is no thread and none can be started; the operations were not taken. */
bool uring_threads_submit(struct uring_threads *threads, struct uring_op *first, unsigned n);
/* Takes back an operation of this ring that no thread has begun and nothing delays. NULL: there is
 * none. */
struct uring_op *uring_threads_take_back(struct uring_threads *threads, const struct uring *ring);

/* Carries the operation out, waits for its delay, and gives it back to its ring. After that the
 * owner may have freed it. */
void uring_op_run(struct uring_op *op);

/* ---- uring_aio.c: on the owner's thread ---- */

struct uring_aio;

/* For up to `depth` reads at a time. Each completion makes the `event_fd` readable. NULL: the
 * system refuses. */
struct uring_aio *uring_aio_new(unsigned depth, int event_fd);
/* No read may be in progress. NULL is ignored. */
void uring_aio_free(struct uring_aio *aio);
/* Whether a read is in progress. */
bool uring_aio_is_busy(const struct uring_aio *aio);
/* Starts `n` reads, linked by `next`. Returns the first one that the system did not take. */
struct uring_op *uring_aio_start(struct uring_aio *aio, struct uring_op *first, unsigned n);
/* Takes reads that have completed, linked by `next`, each with its result. -EAGAIN: a thread has to
 * carry the read out. Never waits. */
struct uring_op *uring_aio_take(struct uring_aio *aio);

#endif
