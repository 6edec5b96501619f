/* The private interface between uring.c and its two backends. uring_kernel.c uses io_uring. Where
 * that is refused, uring_threads_ring.c replaces it, with the help of uring_threads.c and
 * uring_aio.c. */
#ifndef TIERS_URING_URING_PRIVATE_H
#define TIERS_URING_URING_PRIVATE_H

#include "uring/uring.h"

#include <stdatomic.h>

#define URING_REASON_BYTES 256

/* The functions that carry out a ring's operations. All are called on the one thread that owns the
 * ring. */
struct uring_backend {
    /* Queues an operation, which begins with the next `start`. */
    void (*prepare)(struct uring *ring, struct uring_op *op);
    /* Begins the queued operations. Returns false if some could not begin, so that it must be
     * called again. */
    bool (*start)(struct uring *ring);
    /* The number of completions that can be taken now. */
    unsigned (*ready)(struct uring *ring);
    /* Takes the oldest completion, and returns its operation. An artificially delayed operation may
     * have two completions, of the I/O and of the delay; for the earlier one, this function returns
     * NULL.
     */
    struct uring_op *(*take)(struct uring *ring);
    /* Begins the queued operations and waits for a completion. Returns 0 or -errno. */
    int (*wait)(struct uring *ring);
    /* Implements uring_memory_register. May be NULL. */
    bool (*memory_register)(struct uring *ring, void *memory, size_t n_bytes);
    /* Frees the ring. */
    void (*close)(struct uring *ring);
};

/* The state that all rings have. Each backend's struct embeds it. */
struct uring {
    const struct uring_backend *backend;
    unsigned depth;
    unsigned under_way;
    int event_fd;
    bool modelled; /* A simulated slow disk (uring_model.h) delays the operations */
    bool gated;    /* A test may delay the operations */
    int failure;   /* -errno of the call that showed that the ring cannot be used any more, or 0 */
};

/* The next two functions copy `common` into the new ring, and set `backend` and their own fields.
 */

/* Opens a ring that uses io_uring, and checks that it works. Returns 0, or -errno with the cause in
 * `error_text`. */
[[nodiscard]] int uring_kernel_open(const struct uring *common, struct uring **ret_ring,
                                    char *error_text, size_t error_text_size);
/* Opens a ring that uses threads. `reason` tells why io_uring cannot be used. Returns 0 or -ENOMEM.
 */
[[nodiscard]] int uring_threads_open(struct uring_threads *threads, const struct uring *common,
                                     const char *reason, struct uring **ret_ring);

/* ---- The worker threads that replace io_uring (uring_threads.c) ---- */

/* Notes why threads are needed, if this is the first ring that needs them. */
void uring_threads_explain(struct uring_threads *threads, const char *reason);
/* Queues `n` operations, linked by `next`, for the threads, which call uring_op_run for each.
 * Returns false, and queues nothing, if there is no thread and none can be started. */
bool uring_threads_submit(struct uring_threads *threads, struct uring_op *first, unsigned n);
/* Removes an operation of `ring` from the threads' queue, so that the caller can run it itself.
 * Skips operations that a test or a disk model delays. Returns NULL if there is none. */
struct uring_op *uring_threads_take_back(struct uring_threads *threads, const struct uring *ring);

/* Carries the operation out, waits for any delay from a test or a disk model, and passes it to its
 * ring as completed. The ring's thread may then free the operation at any time. */
void uring_op_run(struct uring_op *op);

/* ---- Direct reads through Linux AIO (uring_aio.c), on the ring's own thread ---- */

struct uring_aio;

/* Creates a Linux AIO context for up to `depth` reads at a time. Each completion makes `event_fd`
 * readable. Returns NULL if the system refuses AIO, or if out of memory. */
struct uring_aio *uring_aio_new(unsigned depth, int event_fd);
/* Frees the context, which may be NULL. No read may be in progress. */
void uring_aio_free(struct uring_aio *aio);
/* Whether a read is in progress. */
bool uring_aio_is_busy(const struct uring_aio *aio);
/* Starts `n` reads, linked by `next`. Returns the rest of the list that the kernel did not accept,
 * or NULL. */
struct uring_op *uring_aio_start(struct uring_aio *aio, struct uring_op *first, unsigned n);
/* Returns a list of completed reads, linked by `next`, each with its result. A read with the result
 * -EAGAIN must be repeated by a thread. Never waits. */
struct uring_op *uring_aio_take(struct uring_aio *aio);

#endif
