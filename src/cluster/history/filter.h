/* Tells which keys a volume certainly does not have. About one key in a hundred is reported in
 * vain. A Bloom filter whose bits for a key lie in 32 bytes of one block. */
#ifndef TIERKV_CLUSTER_HISTORY_FILTER_H
#define TIERKV_CLUSTER_HISTORY_FILTER_H

#include "cluster/history/block.h"

struct filter {
    size_t n_blocks;
    unsigned char *blocks; /* From calloc; the owner frees them */
};

uint64_t filter_hash(const void *key, size_t key_len);

/* False: out of memory. */
bool filter_open(struct filter *filter, size_t n_keys);
void filter_add(struct filter *filter, uint64_t hash);
/* 0 or a negative errno number. */
int filter_write(const struct filter *filter, struct block_writer *writer);

/* The number of the block, of `n_blocks`, that knows the key. */
uint64_t filter_block(uint64_t n_blocks, uint64_t hash);
/* Whether the key may be there, by that block. */
bool filter_has(const void *block, uint64_t hash);

#endif
