/* A hash table of the saved results of requests. The results of one log entry are stored, and later
 * evicted, together as one row.
 *
 * A row's value is (little-endian): u64 age_ms, u64 mark, then for each request its id, u32 status,
 * u24 refused_at, u8 n_leading, u64 revision, u64 present, u32 n_counts and the counts, u32 each.
 */
#include "state/machine/saved_results.h"

#include "base/bytes.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ROW_BYTES     16
#define RESULT_BYTES  44
#define BUCKETS_FIRST 1024
/* The memory overhead charged for a result, on top of its encoded size. It is a constant rather
 * than a sizeof, because all nodes must evict the same results. */
#define RESULT_MEMORY_BYTES 96

struct saved {
    struct saved *next_in_bucket;
    struct saved *next_in_row;
    unsigned char id[COMMAND_REQUEST_BYTES];
    struct state_result result;
    uint32_t counts[]; /* result.counts points here, if the result has any */
};

struct saved_row {
    struct saved_row *newer;
    uint64_t index;
    uint64_t age_ms;
    struct saved *first, **end;
    size_t n, bytes; /* Number of results, and the size of the row's value */
};

static size_t result_bytes(const struct saved *saved)
{
    return RESULT_BYTES + 4 * saved->result.n_counts;
}

/* Returns the bucket for an id. Ids are random, so their first bytes serve as the hash. */
static struct saved **bucket_of(const struct saved_results *requests, const void *id)
{
    uint64_t hash;
    memcpy(&hash, id, sizeof(hash));
    return &requests->buckets[hash & (requests->n_buckets - 1)];
}

const struct state_result *saved_results_find(const struct saved_results *requests, const void *id)
{
    struct saved *at = requests->n > 0 ? *bucket_of(requests, id) : NULL;
    while (at != NULL && memcmp(at->id, id, sizeof(at->id)) != 0) {
        at = at->next_in_bucket;
    }
    return at != NULL ? &at->result : NULL;
}

/* ---- Adding ---- */

static int buckets_reserve(struct saved_results *requests)
{
    if (requests->n < requests->n_buckets) {
        return 0;
    }
    struct saved_results grown = *requests;
    grown.n_buckets = requests->n_buckets == 0 ? BUCKETS_FIRST : 2 * requests->n_buckets;
    grown.buckets = calloc(grown.n_buckets, sizeof(struct saved *));
    if (grown.buckets == NULL) {
        return TIERS_NO_MEMORY;
    }
    for (size_t i = 0; i < requests->n_buckets; i++) {
        for (struct saved *at = requests->buckets[i], *next; at != NULL; at = next) {
            struct saved **bucket = bucket_of(&grown, at->id);
            next = at->next_in_bucket;
            at->next_in_bucket = *bucket;
            *bucket = at;
        }
    }
    free(requests->buckets);
    *requests = grown;
    return 0;
}

int saved_results_begin(struct saved_results *requests, uint64_t index)
{
    if (requests->open != NULL) {
        assert(requests->open->index == index);
        return 0;
    }
    struct saved_row *row = malloc(sizeof(*row));
    if (row == NULL) {
        return TIERS_NO_MEMORY;
    }
    *row = (struct saved_row){.index = index, .bytes = ROW_BYTES};
    row->end = &row->first;
    if (requests->newest != NULL) {
        requests->newest->newer = row;
    } else {
        requests->oldest = row;
    }
    requests->newest = requests->open = row;
    return 0;
}

/* Adds a result to the hash table, and to the row that collects the results of the current log
 * entry (requests->open). Returns the copy, whose counts the caller fills in, or NULL if memory
 * runs out. */
static struct saved *result_add(struct saved_results *requests, const void *id,
                                const struct state_result *result)
{
    struct saved_row *row = requests->open;
    struct saved *saved = calloc(1, sizeof(*saved) + result->n_counts * sizeof(*saved->counts));
    if (saved == NULL || buckets_reserve(requests) != 0) {
        free(saved);
        return NULL;
    }
    memcpy(saved->id, id, sizeof(saved->id));
    saved->result = *result;
    saved->result.counts = result->n_counts > 0 ? saved->counts : NULL;
    struct saved **bucket = bucket_of(requests, id);
    saved->next_in_bucket = *bucket;
    *bucket = saved;
    *row->end = saved;
    row->end = &saved->next_in_row;
    row->n++;
    row->bytes += result_bytes(saved);
    requests->n++;
    requests->bytes += RESULT_MEMORY_BYTES + result_bytes(saved);
    return saved;
}

int saved_results_add(struct saved_results *requests, const void *id,
                      const struct state_result *result)
{
    assert(requests->open != NULL);
    struct saved *saved = result_add(requests, id, result);
    if (saved == NULL) {
        return TIERS_NO_MEMORY;
    }
    if (result->counts != NULL) {
        memcpy(saved->counts, result->counts, result->n_counts * sizeof(*saved->counts));
    }
    return 0;
}

/* ---- Freeing ---- */

static void saved_free(struct saved_results *requests, struct saved *saved)
{
    struct saved **at = bucket_of(requests, saved->id);
    while (*at != saved) {
        at = &(*at)->next_in_bucket;
    }
    *at = saved->next_in_bucket;
    requests->n--;
    requests->bytes -= RESULT_MEMORY_BYTES + result_bytes(saved);
    free(saved);
}

static void oldest_free(struct saved_results *requests)
{
    struct saved_row *row = requests->oldest;
    for (struct saved *at = row->first, *next; at != NULL; at = next) {
        next = at->next_in_row;
        saved_free(requests, at);
    }
    requests->oldest = row->newer;
    requests->newest = requests->oldest != NULL ? requests->newest : NULL;
    free(row);
}

void saved_results_free(struct saved_results *requests)
{
    while (requests->oldest != NULL) {
        oldest_free(requests);
    }
    assert(requests->n == 0 && requests->bytes == 0);
    free(requests->buckets);
    *requests = (struct saved_results){0};
}

/* ---- Writing, deleting and loading the stored rows ---- */

int saved_results_end(struct saved_results *requests, struct store *store, bool with_leading)
{
    struct saved_row *row = requests->open;
    assert(row != NULL && row == requests->newest);
    requests->open = NULL;
    row->age_ms = requests->age_ms;
    unsigned char *value = malloc(row->bytes);
    if (value == NULL) {
        return TIERS_NO_MEMORY;
    }
    struct bytes_writer out = bytes_writer_of(value, row->bytes);
    bytes_put(&out, row->age_ms, 8);
    bytes_put(&out, requests->mark, 8);
    for (const struct saved *saved = row->first; saved != NULL; saved = saved->next_in_row) {
        const struct state_result *result = &saved->result;
        bytes_put_string(&out, saved->id, sizeof(saved->id));
        bytes_put(&out, (uint32_t)result->status, 4);
        bytes_put(&out, result->refused_at, 3);
        bytes_put(&out, with_leading ? result->n_leading : 0, 1);
        bytes_put(&out, result->revision, 8);
        bytes_put(&out, result->present, 8);
        bytes_put(&out, result->n_counts, 4);
        for (size_t i = 0; i < result->n_counts; i++) {
            bytes_put(&out, result->counts[i], 4);
        }
    }
    assert(out.at == out.end);
    int error = store_numbered_put(store, requests->letter, row->index, value, row->bytes);
    free(value);
    return error;
}

bool saved_results_oldest(const struct saved_results *requests,
                          struct saved_results_oldest *ret_oldest)
{
    const struct saved_row *row = requests->oldest;
    if (row == requests->newest) {
        return false;
    }
    *ret_oldest =
        (struct saved_results_oldest){.index = row->index, .age_ms = row->age_ms, .n = row->n};
    return true;
}

int saved_results_remove(struct saved_results *requests, struct store *store, void *ret_ids)
{
    const struct saved_row *row = requests->oldest;
    unsigned char *id = ret_ids;
    assert(row != requests->newest);
    for (const struct saved *at = row->first; at != NULL && id != NULL; at = at->next_in_row) {
        memcpy(id, at->id, sizeof(at->id));
        id += sizeof(at->id);
    }
    const uint64_t index = row->index;
    oldest_free(requests);
    return store_numbered_delete(store, requests->letter, index);
}

static int result_load(struct saved_results *requests, struct bytes_reader *in)
{
    const unsigned char *at = bytes_take(in, RESULT_BYTES);
    if (at == NULL) {
        return TIERS_CORRUPT;
    }
    struct state_result result = {.status = (int)bytes_little_endian_get(at + 16, 4),
                                  .refused_at = (uint32_t)bytes_little_endian_get(at + 20, 3),
                                  .n_leading = at[23],
                                  .revision = bytes_little_endian_get(at + 24, 8),
                                  .present = bytes_little_endian_get(at + 32, 8),
                                  .n_counts = bytes_little_endian_get(at + 40, 4)};
    if (bytes_left(in) < 4 * result.n_counts) {
        return TIERS_CORRUPT;
    }
    struct saved *saved = result_add(requests, at, &result);
    if (saved == NULL) {
        return TIERS_NO_MEMORY;
    }
    for (size_t i = 0; i < result.n_counts; i++) {
        saved->counts[i] = (uint32_t)bytes_get(in, 4);
    }
    return 0;
}

static int row_load(void *context, const struct tiers_row *row)
{
    struct saved_results *requests = context;
    if (row->value == NULL || row->value_len < ROW_BYTES ||
        row->key_len != sizeof(struct store_head)) {
        return TIERS_CORRUPT;
    }
    if (saved_results_begin(requests, bytes_big_endian_get((const char *)row->key + 1, 8)) != 0) {
        return TIERS_NO_MEMORY;
    }
    struct bytes_reader in = bytes_reader_of(row->value, row->value_len);
    requests->open->age_ms = requests->age_ms = bytes_get(&in, 8);
    requests->mark = bytes_get(&in, 8);
    int error = 0;
    while (bytes_left(&in) > 0 && error == 0) {
        error = result_load(requests, &in);
    }
    requests->open = NULL;
    return error;
}

int saved_results_load(struct saved_results *requests, struct store *store, enum store_row letter)
{
    requests->letter = letter;
    return store_rows_scan(store, letter, row_load, requests);
}
