/* See requests.h. A row's value (little-endian): u64 age_ms, u64 time_ms, then for each request its
 * id, u32 status, u32 refused_at, u64 revision, u64 present, u32 n_counts and the counts, u32 each. */
#include "state/requests.h"

#include "command/little_endian.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#define ROW_BYTES       16
#define RESULT_BYTES    44
#define AGE_STEP_MS_MAX 60000
#define BUCKETS_FIRST   1024
/* What a result counts beside its bytes in a row. All nodes must forget the same ones, so this does
 * not follow the size of a struct. */
#define RESULT_MEMORY_BYTES 96

struct saved {
    struct saved *next_in_bucket;
    struct saved *next_in_row;
    unsigned char id[COMMAND_REQUEST_BYTES];
    struct state_result result;
};

struct saved_row {
    struct saved_row *newer;
    uint64_t index;
    uint64_t age_ms, time_ms; /* See row_begin */
    struct saved *first, **end;
    size_t bytes; /* Of the row's value */
};

static size_t result_bytes(const struct saved *saved)
{
    return RESULT_BYTES + 4 * saved->result.n_counts;
}

/* Ids are random, so they need no hash. */
static struct saved **bucket_of(const struct requests *requests, const void *id)
{
    uint64_t hash;
    memcpy(&hash, id, sizeof(hash));
    return &requests->buckets[hash & (requests->n_buckets - 1)];
}

const struct state_result *requests_find(const struct requests *requests, const void *id)
{
    struct saved *at = requests->n > 0 ? *bucket_of(requests, id) : NULL;
    while (at != NULL && memcmp(at->id, id, sizeof(at->id)) != 0) {
        at = at->next_in_bucket;
    }
    return at != NULL ? &at->result : NULL;
}

int requests_copy(const struct state_result *result, struct state_result *ret_copy)
{
    *ret_copy = *result;
    if (result->counts == NULL) {
        return 0;
    }
    ret_copy->counts = malloc(result->n_counts * sizeof(*result->counts));
    if (ret_copy->counts == NULL) {
        return TIERS_NO_MEMORY;
    }
    memcpy(ret_copy->counts, result->counts, result->n_counts * sizeof(*result->counts));
    return 0;
}

/* ---- Adding ---- */

static int buckets_reserve(struct requests *requests)
{
    if (requests->n < requests->n_buckets) {
        return 0;
    }
    struct requests grown = *requests;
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

static struct saved_row *row_open(struct requests *requests, uint64_t index, uint64_t age_ms,
                                  uint64_t time_ms)
{
    struct saved_row *row = calloc(1, sizeof(*row));
    if (row == NULL) {
        return NULL;
    }
    *row = (struct saved_row){
        .index = index, .age_ms = age_ms, .time_ms = time_ms, .bytes = ROW_BYTES};
    row->end = &row->first;
    if (requests->newest != NULL) {
        requests->newest->newer = row;
    } else {
        requests->oldest = row;
    }
    return requests->newest = requests->open = row;
}

/* Takes over the result's counts. */
static int result_add(struct requests *requests, const void *id, const struct state_result *result)
{
    struct saved_row *row = requests->open;
    struct saved *saved = calloc(1, sizeof(*saved));
    if (saved == NULL || buckets_reserve(requests) != 0) {
        free(saved);
        return TIERS_NO_MEMORY;
    }
    memcpy(saved->id, id, sizeof(saved->id));
    saved->result = *result;
    struct saved **bucket = bucket_of(requests, id);
    saved->next_in_bucket = *bucket;
    *bucket = saved;
    *row->end = saved;
    row->end = &saved->next_in_row;
    row->bytes += result_bytes(saved);
    requests->n++;
    requests->bytes += RESULT_MEMORY_BYTES + result_bytes(saved);
    return 0;
}

/* Begins the row of an entry. The clocks of nodes may differ by hours. So the latest time of all counts,
 * and a step of it as a minute at most. */
static struct saved_row *row_begin(struct requests *requests, uint64_t index, uint64_t time_ms)
{
    const struct saved_row *newest = requests->newest;
    uint64_t age_ms = newest != NULL ? newest->age_ms : 0;
    if (newest != NULL && time_ms <= newest->time_ms) {
        time_ms = newest->time_ms;
    } else if (newest != NULL) {
        uint64_t step_ms = time_ms - newest->time_ms;
        age_ms += step_ms < AGE_STEP_MS_MAX ? step_ms : AGE_STEP_MS_MAX;
    }
    return row_open(requests, index, age_ms, time_ms);
}

int requests_add(struct requests *requests, uint64_t index, uint64_t time_ms, const void *id,
                 const struct state_result *result)
{
    assert(result->status != STATE_POSTPONED); /* The command is yet to be carried out */
    assert(requests->open == NULL || requests->open->index == index);
    struct state_result copy;
    if (requests->open == NULL && row_begin(requests, index, time_ms) == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = requests_copy(result, &copy);
    error = error == 0 ? result_add(requests, id, &copy) : error;
    if (error != 0) {
        free(copy.counts);
    }
    return error;
}

/* ---- Forgetting ---- */

static void saved_free(struct requests *requests, struct saved *saved)
{
    struct saved **at = bucket_of(requests, saved->id);
    while (*at != saved) {
        at = &(*at)->next_in_bucket;
    }
    *at = saved->next_in_bucket;
    requests->n--;
    requests->bytes -= RESULT_MEMORY_BYTES + result_bytes(saved);
    free(saved->result.counts);
    free(saved);
}

static void oldest_free(struct requests *requests)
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

void requests_free(struct requests *requests)
{
    while (requests->oldest != NULL) {
        oldest_free(requests);
    }
    assert(requests->n == 0 && requests->bytes == 0);
    free(requests->buckets);
    *requests = (struct requests){0};
}

/* ---- Rows ---- */

struct row_key {
    unsigned char bytes[1 + sizeof(uint64_t)];
};

static struct row_key row_key(uint64_t index)
{
    struct row_key key = {{STORE_ROW_REQUESTS}};
    uint64_t stored = htobe64(index);
    memcpy(key.bytes + 1, &stored, sizeof(stored));
    return key;
}

static int row_store(const struct saved_row *row, struct store *store)
{
    unsigned char *value = malloc(row->bytes), *at = value;
    if (value == NULL) {
        return TIERS_NO_MEMORY;
    }
    little_endian_put(at, row->age_ms, 8);
    little_endian_put(at + 8, row->time_ms, 8);
    at += ROW_BYTES;
    for (const struct saved *saved = row->first; saved != NULL; saved = saved->next_in_row) {
        const struct state_result *result = &saved->result;
        memcpy(at, saved->id, sizeof(saved->id));
        little_endian_put(at + 16, (uint32_t)result->status, 4);
        little_endian_put(at + 20, result->refused_at, 4);
        little_endian_put(at + 24, result->revision, 8);
        little_endian_put(at + 32, result->present, 8);
        little_endian_put(at + 40, result->n_counts, 4);
        at += RESULT_BYTES;
        for (size_t i = 0; i < result->n_counts; i++, at += 4) {
            little_endian_put(at, result->counts[i], 4);
        }
    }
    assert(at == value + row->bytes);
    struct row_key key = row_key(row->index);
    int error = store_row_put(store, key.bytes, sizeof(key.bytes), value, row->bytes);
    free(value);
    return error;
}

int requests_end(struct requests *requests, struct store *store)
{
    struct saved_row *row = requests->open;
    if (row == NULL) {
        return 0;
    }
    requests->open = NULL;
    int error = row_store(row, store);
    assert(row == requests->newest);
    while (error == 0 && requests->oldest != row &&
           (requests->bytes > REQUESTS_BYTES_MAX ||
            requests->oldest->age_ms + REQUESTS_AGE_MS < row->age_ms)) {
        struct row_key key = row_key(requests->oldest->index);
        error = store_row_delete(store, key.bytes, sizeof(key.bytes));
        oldest_free(requests);
    }
    return error;
}

static int result_load(struct requests *requests, const unsigned char **at, size_t *left)
{
    if (*left < RESULT_BYTES) {
        return TIERS_CORRUPT;
    }
    struct state_result result = {.status = (int)little_endian_get(*at + 16, 4),
                                  .refused_at = (uint32_t)little_endian_get(*at + 20, 4),
                                  .revision = little_endian_get(*at + 24, 8),
                                  .present = little_endian_get(*at + 32, 8),
                                  .n_counts = little_endian_get(*at + 40, 4)};
    size_t bytes = RESULT_BYTES + 4 * result.n_counts;
    if (*left < bytes) {
        return TIERS_CORRUPT;
    }
    if (result.n_counts > 0) {
        result.counts = malloc(result.n_counts * sizeof(*result.counts));
        if (result.counts == NULL) {
            return TIERS_NO_MEMORY;
        }
        for (size_t i = 0; i < result.n_counts; i++) {
            result.counts[i] = (uint32_t)little_endian_get(*at + RESULT_BYTES + 4 * i, 4);
        }
    }
    int error = result_add(requests, *at, &result);
    if (error != 0) {
        free(result.counts);
    }
    *at += bytes;
    *left -= bytes;
    return error;
}

static int row_load(void *context, const struct tiers_row *row)
{
    struct requests *requests = context;
    const unsigned char *at = row->value;
    size_t left = row->value_len;
    uint64_t index;
    if (at == NULL || left < ROW_BYTES || row->key_len != sizeof(struct row_key)) {
        return TIERS_CORRUPT;
    }
    memcpy(&index, (const unsigned char *)row->key + 1, sizeof(index));
    if (row_open(requests, be64toh(index), little_endian_get(at, 8),
                 little_endian_get(at + 8, 8)) == NULL) {
        return TIERS_NO_MEMORY;
    }
    at += ROW_BYTES;
    left -= ROW_BYTES;
    int error = 0;
    while (left > 0 && error == 0) {
        error = result_load(requests, &at, &left);
    }
    requests->open = NULL;
    return error;
}

int requests_load(struct requests *requests, struct store *store)
{
    static const char first = STORE_ROW_REQUESTS, end = STORE_ROW_REQUESTS + 1;
    return tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, &first, 1, &end, 1, row_load, requests);
}
