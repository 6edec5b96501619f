/* Reads of cold records that wait for the disk, in the order of their places. Pure.
 *
 * The queue has two sets. One is the current sweep of the disk's arm, sorted by segment and offset.
 * The other gathers new requests for the next sweep. So a read waits at most for the rest of one
 * sweep and a whole second one, whatever else arrives (FSCAN: Coffman, Klimko, Ryan, "Analysis of
 * scanning policies for reducing disk seek times", 1972).
 *
 * Neighbours leave the queue together, as one read. Owned by one reader's thread.
 */
#ifndef TIERS_COLD_READ_QUEUE_H
#define TIERS_COLD_READ_QUEUE_H

#include "cold/files.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Records with a gap up to this size are read together: a disk passes over the gap sooner than it
 * starts another command. */
#define COLD_READ_GAP_BYTES (16u << 10)
/* Limit for neighbours that are read together. It takes a hard disk as long as a seek. The next read begins in the
 * last block of this one, which costs another. */
#define COLD_READ_MERGED_BYTES_MAX (1u << 20)

/* A request for one record. */
struct cold_request {
    struct cold_request *next; /* In its current list */
    struct cold_reader *reader;
    struct cold_file *file; /* Acquired */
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
    struct cold_request **sweep; /* Sorted; those below sweep_at have left */
    size_t sweep_at;
    size_t n_sweep;
    struct cold_request **gathering;
    size_t n_gathering;
    size_t capacity; /* Of each set */
};

/* The order of places, as for qsort. */
static inline int cold_location_compare(const struct cold_location *a,
                                        const struct cold_location *b)
{
    if (a->segment != b->segment) {
        return a->segment < b->segment ? -1 : 1;
    }
    return (a->offset > b->offset) - (a->offset < b->offset);
}

/* 0 or TIERS_NO_MEMORY. */
int cold_read_queue_open(struct cold_read_queue *queue, size_t capacity);
void cold_read_queue_close(struct cold_read_queue *queue);

/* The queue holds at most `capacity` requests. */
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
