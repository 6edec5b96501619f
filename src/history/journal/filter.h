/* A Bloom filter that tells which keys a volume certainly does not have, with about 1 % false
 * positives. All bits of a key lie in 32 bytes of one block.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_FILTER_H
#define TIERKV_HISTORY_JOURNAL_FILTER_H

#include "history/journal/block.h"

struct filter {
    size_t n_blocks;
    unsigned char *blocks; /* From calloc; the owner frees them */
};

uint64_t filter_hash(const void *key, size_t key_len);

/* Allocates an empty filter for `n_keys` keys. Returns false if out of memory. */
bool filter_open(struct filter *filter, size_t n_keys);
void filter_add(struct filter *filter, uint64_t hash);
/* Whether the key with this hash may have been added. */
bool filter_may_have(const struct filter *filter, uint64_t hash);
/* Writes the filter's blocks. Returns 0 or a negative errno number. */
int filter_write(const struct filter *filter, struct block_writer *writer);

/* Returns which of the `n_blocks` blocks has the bits for this hash. */
uint64_t filter_block(uint64_t n_blocks, uint64_t hash);
/* Whether the volume may have the key. `block` is the one that filter_block has chosen. */
bool filter_has(const void *block, uint64_t hash);

#endif
