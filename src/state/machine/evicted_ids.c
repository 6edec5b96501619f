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
#define DISTANCE_MASK ((uint64_t)FORGOTTEN_CHUNKS * FORGOTTEN_CHUNK_IDS - 1)
/* The most blocks that are removed while one log entry is applied. That is enough to keep up, since
 * an entry adds at most one block. */
#define EXPIRED_MAX 32

struct forgotten_block {
    struct forgotten_block *newer;
    uint64_t index, age_ms;
    size_t n;
};

static size_t chunk_of(uint64_t number)
{
    return number / FORGOTTEN_CHUNK_IDS % FORGOTTEN_CHUNKS;
}

bool forgotten_has(const struct forgotten *forgotten, const void *id)
{
    if (forgotten->buckets == NULL) {
        return false;
    }
    const uint64_t hash = XXH3_64bits(id, COMMAND_REQUEST_BYTES);
    uint64_t after = forgotten->buckets[hash % BUCKETS];
    while (after > forgotten->first) {
        const uint64_t slot =
            forgotten->chunks[chunk_of(after - 1)][(after - 1) % FORGOTTEN_CHUNK_IDS];
        if (((slot ^ hash) & ~DISTANCE_MASK) == 0) {
            return true;
        }
        after = (slot & DISTANCE_MASK) != 0 ? after - (slot & DISTANCE_MASK) : 0;
    }
    return false;
}

/* ---- Adding ---- */

static int hash_add(struct forgotten *forgotten, uint64_t hash)
{
    uint64_t **chunk = &forgotten->chunks[chunk_of(forgotten->end)];
    if (*chunk == NULL && (*chunk = malloc(FORGOTTEN_CHUNK_IDS * sizeof(**chunk))) == NULL) {
        return TIERS_NO_MEMORY;
    }
    uint64_t *bucket = &forgotten->buckets[hash % BUCKETS];
    const uint64_t distance = *bucket > forgotten->first ? forgotten->end + 1 - *bucket : 0;
    assert(distance <= DISTANCE_MASK);
    (*chunk)[forgotten->end % FORGOTTEN_CHUNK_IDS] = (hash & ~DISTANCE_MASK) | distance;
    *bucket = ++forgotten->end;
    return 0;
}

/* Adds the `n` hashes in a row's value to the set in memory, as one block. */
static int block_add(struct forgotten *forgotten, uint64_t index, const unsigned char *value,
                     size_t n)
{
    if (forgotten_count(forgotten) + n > DISTANCE_MASK - FORGOTTEN_CHUNK_IDS) {
        return TIERS_CORRUPT;
    }
    if (forgotten->buckets == NULL) {
        forgotten->buckets = calloc(BUCKETS, sizeof(*forgotten->buckets));
        if (forgotten->buckets == NULL) {
            return TIERS_NO_MEMORY;
        }
    }
    struct forgotten_block *block = malloc(sizeof(*block));
    if (block == NULL) {
        return TIERS_NO_MEMORY;
    }
    *block =
        (struct forgotten_block){.index = index, .age_ms = little_endian_get(value, 8), .n = n};
    *(forgotten->newest != NULL ? &forgotten->newest->newer : &forgotten->oldest) = block;
    forgotten->newest = block;
    int error = 0;
    for (size_t i = 1; i <= n && error == 0; i++) {
        error = hash_add(forgotten, little_endian_get(value + 8 * i, 8));
    }
    return error;
}

int forgotten_add(struct forgotten *forgotten, struct store *store, uint64_t index, uint64_t age_ms,
                  const void *ids, size_t n)
{
    unsigned char key[1 + COMMAND_ID_BYTES] = {STORE_ROW_FORGOTTEN};
    unsigned char *value = malloc(8 * (1 + n));
    if (value == NULL) {
        return TIERS_NO_MEMORY;
    }
    assert(forgotten->newest == NULL || forgotten->newest->index < index);
    command_id_encode(index, key + 1);
    little_endian_put(value, age_ms, 8);
    for (size_t i = 0; i < n; i++) {
        const void *id = (const char *)ids + i * COMMAND_REQUEST_BYTES;
        little_endian_put(value + 8 * (1 + i), XXH3_64bits(id, COMMAND_REQUEST_BYTES), 8);
    }
    int error = block_add(forgotten, index, value, n);
    if (error == 0) {
        error = store_row_put(store, key, sizeof(key), value, 8 * (1 + n));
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

int forgotten_load(struct forgotten *forgotten, struct store *store)
{
    static const char first = STORE_ROW_FORGOTTEN, end = STORE_ROW_FORGOTTEN + 1;
    return tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, &first, 1, &end, 1, row_load, forgotten);
}

/* ---- Removing ---- */

void forgotten_free(struct forgotten *forgotten)
{
    for (struct forgotten_block *block = forgotten->oldest, *newer; block != NULL; block = newer) {
        newer = block->newer;
        free(block);
    }
    for (size_t i = 0; i < FORGOTTEN_CHUNKS; i++) {
        free(forgotten->chunks[i]);
    }
    free(forgotten->buckets);
    *forgotten = (struct forgotten){0};
}

static void oldest_free(struct forgotten *forgotten)
{
    struct forgotten_block *block = forgotten->oldest;
    if (block->newer == NULL) {
        forgotten_free(forgotten);
        return;
    }
    const size_t kept = chunk_of(forgotten->first + block->n);
    for (size_t i = chunk_of(forgotten->first); i != kept; i = (i + 1) % FORGOTTEN_CHUNKS) {
        free(forgotten->chunks[i]);
        forgotten->chunks[i] = NULL;
    }
    forgotten->first += block->n;
    forgotten->oldest = block->newer;
    free(block);
}

int forgotten_expire(struct forgotten *forgotten, struct store *store, uint64_t age_ms)
{
    int error = 0;
    for (size_t i = 0; i < EXPIRED_MAX && error == 0 && forgotten->oldest != NULL &&
                       forgotten->oldest->age_ms < age_ms;
         i++) {
        unsigned char key[1 + COMMAND_ID_BYTES] = {STORE_ROW_FORGOTTEN};
        command_id_encode(forgotten->oldest->index, key + 1);
        error = store_row_delete(store, key, sizeof(key));
        oldest_free(forgotten);
    }
    return error;
}
