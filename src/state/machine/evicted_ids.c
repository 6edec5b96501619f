/* A first-in, first-out hash set of the request ids whose saved results were evicted. Ids are added
 * and removed in blocks. Each block is stored as a row, whose value is (little-endian): u64 age_ms,
 * then the XXH3-64 of each id.
 *
 * In memory, each hash has one slot in a ring buffer. The low bits of the hash choose a bucket,
 * which points to its newest slot. A slot holds the high bits of the hash, and the distance to the
 * previous slot of the same bucket. A look-up follows this chain until it reaches a slot that has
 * left the ring. So removing old slots needs no update of any chain.
 */
#include "state/machine/evicted_ids.h"

#include "base/bytes.h"
#include "state/command/codec.h"

#include <assert.h>
#include <stdlib.h>
#include <xxhash.h>

#define BUCKETS       (1u << 19)
#define DISTANCE_MASK ((uint64_t)EVICTED_IDS_CHUNKS * EVICTED_IDS_PER_CHUNK - 1)
/* The most blocks that are removed while one log entry is applied. That is enough to keep up, since
 * an entry adds at most one block. */
#define EXPIRED_MAX 32

struct evicted_ids_block {
    struct evicted_ids_block *newer;
    uint64_t index, age_ms;
    size_t n;
};

static size_t chunk_of(uint64_t number)
{
    return number / EVICTED_IDS_PER_CHUNK % EVICTED_IDS_CHUNKS;
}

bool evicted_ids_has(const struct evicted_ids *evicted, const void *id)
{
    if (evicted->buckets == NULL) {
        return false;
    }
    const uint64_t hash = XXH3_64bits(id, COMMAND_REQUEST_BYTES);
    uint64_t after = evicted->buckets[hash % BUCKETS];
    while (after > evicted->first) {
        const uint64_t slot =
            evicted->chunks[chunk_of(after - 1)][(after - 1) % EVICTED_IDS_PER_CHUNK];
        if (((slot ^ hash) & ~DISTANCE_MASK) == 0) {
            return true;
        }
        after = (slot & DISTANCE_MASK) != 0 ? after - (slot & DISTANCE_MASK) : 0;
    }
    return false;
}

/* ---- Adding ---- */

static int hash_add(struct evicted_ids *evicted, uint64_t hash)
{
    uint64_t **chunk = &evicted->chunks[chunk_of(evicted->end)];
    if (*chunk == NULL && (*chunk = malloc(EVICTED_IDS_PER_CHUNK * sizeof(**chunk))) == NULL) {
        return TIERS_NO_MEMORY;
    }
    uint64_t *bucket = &evicted->buckets[hash % BUCKETS];
    const uint64_t distance = *bucket > evicted->first ? evicted->end + 1 - *bucket : 0;
    assert(distance <= DISTANCE_MASK);
    (*chunk)[evicted->end % EVICTED_IDS_PER_CHUNK] = (hash & ~DISTANCE_MASK) | distance;
    *bucket = ++evicted->end;
    return 0;
}

/* Adds the `n` hashes in a row's value to the set in memory, as one block. */
static int block_add(struct evicted_ids *evicted, uint64_t index, const unsigned char *value,
                     size_t n)
{
    if (evicted_ids_count(evicted) + n > DISTANCE_MASK - EVICTED_IDS_PER_CHUNK) {
        return TIERS_CORRUPT;
    }
    if (evicted->buckets == NULL) {
        evicted->buckets = calloc(BUCKETS, sizeof(*evicted->buckets));
        if (evicted->buckets == NULL) {
            return TIERS_NO_MEMORY;
        }
    }
    struct evicted_ids_block *block = malloc(sizeof(*block));
    if (block == NULL) {
        return TIERS_NO_MEMORY;
    }
    *block = (struct evicted_ids_block){
        .index = index, .age_ms = bytes_little_endian_get(value, 8), .n = n};
    *(evicted->newest != NULL ? &evicted->newest->newer : &evicted->oldest) = block;
    evicted->newest = block;
    int error = 0;
    for (size_t i = 1; i <= n && error == 0; i++) {
        error = hash_add(evicted, bytes_little_endian_get(value + 8 * i, 8));
    }
    return error;
}

int evicted_ids_add(struct evicted_ids *evicted, struct store *store, uint64_t index,
                    uint64_t age_ms, const void *ids, size_t n)
{
    unsigned char *value = malloc(8 * (1 + n));
    if (value == NULL) {
        return TIERS_NO_MEMORY;
    }
    assert(evicted->newest == NULL || evicted->newest->index < index);
    bytes_little_endian_put(value, age_ms, 8);
    for (size_t i = 0; i < n; i++) {
        const void *id = (const char *)ids + i * COMMAND_REQUEST_BYTES;
        bytes_little_endian_put(value + 8 * (1 + i), XXH3_64bits(id, COMMAND_REQUEST_BYTES), 8);
    }
    int error = block_add(evicted, index, value, n);
    if (error == 0) {
        error = store_numbered_put(store, STORE_ROW_FORGOTTEN, index, value, 8 * (1 + n));
    }
    free(value);
    return error;
}

static int row_load(void *context, const struct tiers_row *row)
{
    if (row->value == NULL || row->value_len < 8 || row->value_len % 8 != 0 ||
        row->key_len != 1 + COMMAND_ID_BYTES) {
        return TIERS_CORRUPT;
    }
    return block_add(context, command_id_decode((const unsigned char *)row->key + 1), row->value,
                     row->value_len / 8 - 1);
}

int evicted_ids_load(struct evicted_ids *evicted, struct store *store)
{
    return store_rows_scan(store, STORE_ROW_FORGOTTEN, row_load, evicted);
}

/* ---- Removing ---- */

void evicted_ids_free(struct evicted_ids *evicted)
{
    for (struct evicted_ids_block *block = evicted->oldest, *newer; block != NULL; block = newer) {
        newer = block->newer;
        free(block);
    }
    for (size_t i = 0; i < EVICTED_IDS_CHUNKS; i++) {
        free(evicted->chunks[i]);
    }
    free(evicted->buckets);
    *evicted = (struct evicted_ids){0};
}

static void oldest_free(struct evicted_ids *evicted)
{
    struct evicted_ids_block *block = evicted->oldest;
    if (block->newer == NULL) {
        evicted_ids_free(evicted);
        return;
    }
    const size_t kept = chunk_of(evicted->first + block->n);
    for (size_t i = chunk_of(evicted->first); i != kept; i = (i + 1) % EVICTED_IDS_CHUNKS) {
        free(evicted->chunks[i]);
        evicted->chunks[i] = NULL;
    }
    evicted->first += block->n;
    evicted->oldest = block->newer;
    free(block);
}

int evicted_ids_expire(struct evicted_ids *evicted, struct store *store, uint64_t age_ms)
{
    int error = 0;
    for (size_t i = 0; i < EXPIRED_MAX && error == 0 && evicted->oldest != NULL &&
                       evicted->oldest->age_ms < age_ms;
         i++) {
        error = store_numbered_delete(store, STORE_ROW_FORGOTTEN, evicted->oldest->index);
        oldest_free(evicted);
    }
    return error;
}
