/* A queue of cold reads that wait for the disk, ordered by location. It does no I/O itself.
 *
 * The queue has two sets. One is the current sweep of the disk's arm, sorted by segment and offset.
 * The other gathers new requests for the next sweep. So a read waits at most for the rest of one
 * sweep and a whole second one, whatever else arrives (FSCAN: Coffman, Klimko, Ryan, "Analysis of
 * scanning policies for reducing disk seek times", 1972).
 *
 * Requests for neighbouring records leave the queue together, as one read. A queue belongs to one
 * reader's thread.
 */
#ifndef TIERS_COLD_READ_QUEUE_H
#define TIERS_COLD_READ_QUEUE_H

#include "cold/files.h"

#include <stddef.h>
#include <stdint.h>

/* Records with a gap up to this size are read together: a disk passes over the gap sooner than it
 * starts another command. */
#define COLD_READ_GAP_BYTES (16u << 10)
/* Size limit of a merged read. A hard disk transfers this much in the time of one seek. Splitting a
 * read costs an extra seek, because the second part begins in the last block of the first. */
#define COLD_READ_MERGED_BYTES_MAX (1u << 20)

/* A request for one record. */
struct cold_request {
    struct cold_request *next; /* Next request of the same merged read, or of the free list */
    struct cold_reader *reader;
    struct cold_file *file; /* The segment's file, acquired until the request ends */
    struct cold_location location;
    enum tiers_space space;
    const void *key; /* Borrowed from the caller */
    size_t key_len;
    uint64_t mod_revision;
    cold_read_done done;
    void *owner;

    uint64_t offset; /* Start of the blocks that cover the record */
    uint32_t length;
    unsigned char *bytes; /* Own buffer of a large record, else NULL */
    bool alone;           /* Not to be read together with others */
};

struct cold_read_queue {
    /* The current sweep, sorted. Entries before sweep_at have been taken. */
    struct cold_request **sweep;
    size_t sweep_at;
    size_t n_sweep;
    struct cold_request **gathering;
    size_t n_gathering;
    size_t capacity; /* Capacity of each of the two arrays */
};

/* Compares two locations by segment and then by offset. The result is as for memcmp. */
static inline int cold_location_compare(const struct cold_location *a,
                                        const struct cold_location *b)
{
    if (a->segment != b->segment) {
        return a->segment < b->segment ? -1 : 1;
    }
    return (a->offset > b->offset) - (a->offset < b->offset);
}

/* Initialises a queue for `capacity` requests. Returns 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int cold_read_queue_open(struct cold_read_queue *queue, size_t capacity);
void cold_read_queue_close(struct cold_read_queue *queue);

/* Adds a request to the next sweep. The queue must hold fewer than `capacity` requests. */
void cold_read_queue_add(struct cold_read_queue *queue, struct cold_request *request);

static inline size_t cold_read_queue_count(const struct cold_read_queue *queue)
{
    return queue->n_sweep - queue->sweep_at + queue->n_gathering;
}

/* Takes the next request, and neighbours that can be read with it. Together they cover at most
 * `bytes_max` bytes of one segment, but the first one may be larger. Returns a list sorted by
 * place; NULL: the queue is empty. */
struct cold_request *cold_read_queue_take(struct cold_read_queue *queue, uint64_t bytes_max);

#endif
