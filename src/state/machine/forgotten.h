/* Fingerprints of request ids whose results had to go early. They tell a repeated request from a new one, at
 * 8 bytes each. A new id is mistaken for a known one less than once in 10^10 times, and then on all nodes.
 *
 * They come and go in blocks, the oldest first. Each block is also a row in TIERS_SPACE_SYSTEM: the key is "Q" and
 * the index of the entry that made it, big-endian. Functions return 0 or a TIERS_ code. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_FORGOTTEN_H
#define TIERKV_STATE_MACHINE_FORGOTTEN_H

#include "state/machine/store.h"

#define FORGOTTEN_CHUNKS    256
#define FORGOTTEN_CHUNK_IDS 65536

struct forgotten_block;

/* Begins as zeros. Fingerprints are numbered in the order of their arrival. */
struct forgotten {
    uint64_t *chunks[FORGOTTEN_CHUNKS]; /* A ring; only those in use have memory */
    uint64_t *buckets;                  /* 1 + the number of the newest fingerprint in each */
    uint64_t first, end;
    struct forgotten_block *oldest, *newest;
};

int forgotten_load(struct forgotten *forgotten, struct store *store);
void forgotten_free(struct forgotten *forgotten);

static inline uint64_t forgotten_count(const struct forgotten *forgotten)
{
    return forgotten->end - forgotten->first;
}
bool forgotten_has(const struct forgotten *forgotten, const void *id);
/* Adds a block of n ids, at most one for each entry. The caller keeps the count below what 255 chunks hold. */
int forgotten_add(struct forgotten *forgotten, struct store *store, uint64_t index, uint64_t age_ms,
                  const void *ids, size_t n);
/* Removes some of the blocks with a lower age. */
int forgotten_expire(struct forgotten *forgotten, struct store *store, uint64_t age_ms);

#endif
