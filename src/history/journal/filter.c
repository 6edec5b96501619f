/* The Bloom filter of a volume's keys (filter.h).
 *
 * history.h defines the terms.
 */
#include "history/journal/filter.h"

#include "base/bytes.h"

#include <stdlib.h>
#include <xxhash.h>

#define BITS_PER_KEY 10
/* The 32-bit words in a line, which is the part of a block that holds all bits of a key. A key sets
 * one bit in each word. */
#define LINE_WORDS 8
#define WORD_BYTES sizeof(uint32_t)
#define LINE_BYTES (LINE_WORDS * WORD_BYTES)
#define LINES      (BLOCK_ROOM / LINE_BYTES)

uint64_t filter_hash(const void *key, size_t key_len)
{
    return XXH3_64bits(key, key_len);
}

bool filter_open(struct filter *filter, size_t n_keys)
{
    size_t per_block = LINES * LINE_BYTES * 8 / BITS_PER_KEY;
    filter->n_blocks = n_keys / per_block + 1;
    filter->blocks = calloc(filter->n_blocks, BLOCK_BYTES);
    return filter->blocks != NULL;
}

/* Chooses the block by the upper half of the hash. The lower half chooses the line. */
uint64_t filter_block(uint64_t n_blocks, uint64_t hash)
{
    return ((hash >> 32) * n_blocks) >> 32;
}

static size_t line_of(uint64_t hash)
{
    return (size_t)(((hash & UINT32_MAX) * LINES) >> 32) * LINE_BYTES;
}

/* Returns the key's bit in word `i` of its line, chosen by five bits of a second hash. */
static uint32_t bit_of(uint64_t hash, unsigned i)
{
    uint64_t mixed = (hash ^ (hash >> 29)) * UINT64_C(0x9e3779b97f4a7c15);
    return UINT32_C(1) << ((mixed >> (24 + 5 * i)) & 31);
}

void filter_add(struct filter *filter, uint64_t hash)
{
    unsigned char *line =
        filter->blocks + filter_block(filter->n_blocks, hash) * BLOCK_BYTES + line_of(hash);
    for (unsigned i = 0; i < LINE_WORDS; i++) {
        unsigned char *word = line + i * WORD_BYTES;
        bytes_little_endian_put(word, bytes_little_endian_get(word, WORD_BYTES) | bit_of(hash, i),
                                WORD_BYTES);
    }
}

bool filter_has(const void *block, uint64_t hash)
{
    const unsigned char *line = (const unsigned char *)block + line_of(hash);
    for (unsigned i = 0; i < LINE_WORDS; i++) {
        if ((bytes_little_endian_get(line + i * WORD_BYTES, WORD_BYTES) & bit_of(hash, i)) == 0) {
            return false;
        }
    }
    return true;
}

bool filter_may_have(const struct filter *filter, uint64_t hash)
{
    return filter_has(filter->blocks + filter_block(filter->n_blocks, hash) * BLOCK_BYTES, hash);
}

int filter_write(const struct filter *filter, struct block_writer *writer)
{
    int error = 0;
    for (size_t i = 0; i < filter->n_blocks && error == 0; i++) {
        error = block_put(writer, filter->blocks + i * BLOCK_BYTES);
    }
    return error;
}
