/* Reads, writes and syncs files through io_uring, with a callback for each operation.
 *
 * A ring belongs to one thread. The caller embeds a struct uring_op in the object that needs the
 * operation, and keeps it in place until `done` has run. The kernel gets each operation at once, or
 * several in one batch. `done` runs inside uring_reap or uring_wait, never inside uring_submit.
 *
 * Some systems refuse io_uring, as containers do. Then threads carry out the operations of the
 * ring. The caller notices no difference except in speed. Only uring_kernel.c uses liburing.
 * uring_threads.c has the threads, and uring.c everything that both kinds of rings share.
 */
#ifndef TIERS_URING_URING_H
#define TIERS_URING_URING_H

#include <linux/time_types.h>
#include <stddef.h>
#include <stdint.h>

#define URING_DEPTH_MAX 4096

/* uring_reap handles at most this many completions per call. So the ring's thread can begin new
 * operations before it handles the rest, which keeps the disk busy. */
#define URING_REAP_MAX 16

/* The most threads that work for all rings of an engine where io_uring is refused. */
#define URING_THREADS_MAX 64
/* A thread without work ends after this time. */
#define URING_THREADS_IDLE_MS 10000

struct uring;
struct uring_threads;

enum uring_kind { URING_READ, URING_WRITE, URING_FSYNC };

struct uring_op {
    enum uring_kind kind;
    int fd;          /* Must stay open until done */
    void *buffer;    /* Read and write: borrowed until done */
    uint32_t length; /* Read and write: number of bytes */
    uint64_t offset; /* Read and write: position in the file */
    void (*done)(struct uring_op *op);
    void *owner;
    int result; /* Once done: bytes transferred, maybe less than `length`, or -errno */

    /* The fields below are private to the ring. */
    bool under_way;
    bool replaced; /* A test has set the result; nothing is carried out */
    bool timed;    /* A simulated disk delays the completion until `completes_at` */
    struct __kernel_timespec completes_at; /* On CLOCK_MONOTONIC */
    /* For tests: the operation is delayed until this descriptor is readable; -1 for no delay. */
    int gate;
    /* For tests: `gate` delays the start of the operation. If false, it delays only the completion.
     */
    bool late;
    /* io_uring completions still expected; starts at two if a timer or a test delays the operation.
     */
    uint8_t completions_left;
    uint32_t n_bytes; /* Bytes to transfer, at most `length` */
    struct uring *ring;
    struct uring_op *next; /* List link, used when threads replace io_uring */
};

/* Creates the pool of fallback threads for the rings of one engine. Threads start only on demand,
 * after the system has refused io_uring. A thread ends after `idle_ms` without work. Returns NULL
 * if out of memory. */
struct uring_threads *uring_threads_new(uint32_t idle_ms);
/* Waits for the threads to end, and frees the pool, which may be NULL. Close all rings first. */
void uring_threads_free(struct uring_threads *threads);
/* Returns a sentence that tells why threads replace io_uring, or NULL if io_uring was not refused.
 * The string is valid until uring_threads_free. Any thread. */
const char *uring_threads_reason(const struct uring_threads *threads);
/* Returns the current number of threads in the pool. Any thread. */
unsigned uring_threads_count(struct uring_threads *threads);

/* Opens a ring for up to `depth` operations at a time, 1 to URING_DEPTH_MAX. `event_fd` becomes
 * readable with each completion; it is borrowed, and may be -1. `threads` work for the ring if the
 * system refuses io_uring. On failure returns a TIERS_ code, and `error_text` gets one sentence
 * with the cause. */
[[nodiscard]] int uring_open(struct uring_threads *threads, unsigned depth, int event_fd,
                             struct uring **ret_ring, char *error_text, size_t error_text_size);

/* Frees the ring. Returns false if operations were still in progress, which happens only after
 * uring_wait has failed. The kernel may then still use their buffers: do not free them. */
bool uring_close(struct uring *ring);

/* Starts `op`. The caller sets its fields from `kind` to `owner`. The ring must have fewer than
 * `depth` operations in progress. Cannot fail: errors show in the result of the operation, or in
 * uring_wait. */
void uring_submit(struct uring *ring, struct uring_op *op);

/* uring_submit in two steps, for batches. uring_queue only queues the operation; uring_flush hands
 * all queued operations to the kernel together. uring_submit, uring_reap and uring_wait flush too.
 */
void uring_queue(struct uring *ring, struct uring_op *op);
void uring_flush(struct uring *ring);

/* Makes the ring's event_fd readable, so that the ring's thread calls uring_reap soon. Any thread.
 */
void uring_wake_owner(const struct uring *ring);

/* Keeps this memory pinned for the kernel, so that reads and writes with buffers there are faster.
 * Once per ring; the memory must outlive the ring. Returns false if the system refuses, most often
 * because of its limit on locked memory. Everything then works the same, only a little slower. */
bool uring_memory_register(struct uring *ring, void *memory, size_t n_bytes);

/* Calls `done` for at most URING_REAP_MAX completed operations, and returns their number. Never
 * blocks. The event_fd stays readable while there are more. */
unsigned uring_reap(struct uring *ring);

/* Waits until an operation has completed, then does the same as uring_reap. Returns 0 if none is in
 * progress. Returns -errno if the kernel refuses to work on the ring, which can then no longer be
 * used. */
[[nodiscard]] int uring_wait(struct uring *ring);

/* Submits `op` and waits until it has completed. Does not call its `done`; other operations
 * complete meanwhile. Returns the result. If the ring itself has failed, op->under_way is still
 * true. */
[[nodiscard]] int uring_run(struct uring *ring, struct uring_op *op);

/* The TIERS_ code for an errno value, positive or negative; 0 for 0. A lack of descriptors counts
 * as TIERS_NO_MEMORY. */
[[nodiscard]] int uring_status(int error);

/* A hook for tests. It sees each operation of every ring before it starts, on the thread that
 * submits it. */
struct uring_faults {
    void *context;
    /* Returns true to replace the operation: nothing is carried out, and it completes with *result.
     * May lower *length, so that only a part is carried out. May block, to delay the operation. */
    bool (*before)(void *context, const struct uring_op *op, uint32_t *length, int *result);
    /* Optional. Returns a descriptor that delays the operation until it is readable, or -1 for no
     * delay. With *ret_late the beginning is delayed, else only the completion. The descriptor must
     * stay open until `after`. Called after `before`, and only for rings that were opened while
     * this hook was set. */
    int (*gate)(void *context, const struct uring_op *op, bool *ret_late);
    /* Optional. Called when the operation has completed, just before `done`, on the thread that
     * reaps. Like `gate`, it applies only to rings that were opened while `gate` was set. */
    void (*after)(void *context, const struct uring_op *op);
};

/* Installs the test hook for all rings, or removes it if `faults` is NULL. There is no hook at the
 * start. The struct is not copied. */
void uring_faults_set(const struct uring_faults *faults);

#endif
