/* Tracks the busiest keys and prefixes ("names") in tables of fixed size, two for each kind of load.
 *
 * The tables use the Space-Saving algorithm (Metwally, Agrawal, El Abbadi, ICDT 2005). A new name
 * replaces the lowest-ranked entry and inherits its rank, so rare names evict only each other. The
 * tables are set-associative, so no heap is needed. The reported counts include only a name's own
 * samples, not its inherited rank.
 *
 * A time slice takes all of its first samples, so that a light load is counted closely. It then
 * takes one in `stride` at random, and weights it by the stride, which grows with the load. So the
 * work grows only with the logarithm of the load.
 *
 * All threads share the tables. The event loops see the same keys, so a table for each loop would
 * track fewer names in the same memory. Only a sample that is taken locks the mutex.
 */
#include "core/monitor/top.h"

#include "base/key.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define WAYS    16
#define ENTRIES 1024
/* Limit for the total size of the names in one table. At the limit, a new name can replace only an
 * entry that frees enough bytes. */
#define NAMES_BYTES_MAX (192u << 10)
/* The stride grows by one whenever a slice has counted so many more samples. */
#define STRIDE_SAMPLES 2048

struct entry {
    char *name; /* NULL if the entry is unused */
    uint16_t name_len;
    uint16_t tag; /* Part of the name's hash */
    uint8_t depth;
    uint32_t rank;
    uint32_t samples[TOP_SLICES][TIERS_TIER_COLD + 1];
};

struct table {
    size_t names_bytes;
    struct entry entries[ENTRIES];
};

struct load {
    struct table tables[TOP_TABLES];
    uint64_t n_samples;       /* Sum of the weights in the current slice */
    _Atomic uint32_t skipped; /* The stride minus one. Read without the mutex */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct load loads[TOP_LOADS];
static uint64_t slices_began_ms[TOP_SLICES];
/* Samples are counted separately for the last TOP_SLICES intervals of time, called slices. This is
 * the index of the current one. */
static size_t slice;

/* ---- Counting samples ---- */

static void entry_clear(struct table *table, struct entry *entry)
{
    table->names_bytes -= entry->name_len;
    free(entry->name);
    *entry = (struct entry){0};
}

/* Returns the entry for `name`, and creates it by evicting the lowest-ranked entry if necessary.
 * Returns NULL if the name does not fit, or if out of memory. */
static struct entry *entry_of(struct table *table, const char *name, size_t n)
{
    const uint64_t hash = XXH3_64bits(name, n);
    const uint16_t tag = (uint16_t)(hash >> 48);
    struct entry *set = &table->entries[hash % (ENTRIES / WAYS) * WAYS], *lowest = NULL;

    for (struct entry *entry = set; entry < set + WAYS; entry++) {
        if (entry->tag == tag && entry->name_len == n && memcmp(entry->name, name, n) == 0) {
            return entry;
        }
        if ((lowest == NULL || entry->rank < lowest->rank) &&
            table->names_bytes - entry->name_len + n <= NAMES_BYTES_MAX) {
            lowest = entry;
        }
    }
    if (lowest == NULL) {
        return NULL;
    }
    char *copy = malloc(n);
    if (copy == NULL) {
        return NULL;
    }
    memcpy(copy, name, n);
    const uint32_t rank = lowest->rank;
    entry_clear(table, lowest);
    *lowest = (struct entry){.name = copy, .name_len = (uint16_t)n, .tag = tag, .rank = rank};
    table->names_bytes += n;
    return lowest;
}

/* Counts the sample for the first `name_len` bytes of its key. */
static void name_count(struct table *table, const struct tiers_observed *sample, size_t name_len,
                       unsigned depth)
{
    struct entry *entry = entry_of(table, sample->key, name_len);

    if (entry != NULL) {
        entry->depth = (uint8_t)depth;
        entry->rank += sample->weight;
        entry->samples[slice][sample->tier] += sample->weight;
    }
}

static void prefixes_count(struct table *table, const struct tiers_observed *sample)
{
    const char *key = sample->key, *last = memrchr(key, '/', sample->key_len);
    unsigned depth = 0;

    if (last == NULL || last == key) {
        name_count(table, sample, sample->key_len, 0);
        return;
    }
    for (const char *at = key + 1; at < last && depth < TOP_DEPTH_MAX - 1; at++) {
        if (*at == '/') {
            name_count(table, sample, (size_t)(at + 1 - key), ++depth);
        }
    }
    name_count(table, sample, (size_t)(last + 1 - key), depth + 1);
}

/* Returns true once in `stride` calls, at random. */
static bool is_drawn(uint32_t stride)
{
    static thread_local uint64_t random;

    random = random * 6364136223846793005u + 1442695040888963407u;
    return (random >> 32) * stride >> 32 == 0;
}

static void sample_offer(struct load *load, struct tiers_observed sample)
{
    const uint32_t stride = 1 + atomic_load_explicit(&load->skipped, memory_order_relaxed);

    if (!is_drawn(stride)) {
        return;
    }
    sample.weight *= stride;
    pthread_mutex_lock(&mutex);
    name_count(&load->tables[TOP_BY_KEY], &sample, sample.key_len, 0);
    prefixes_count(&load->tables[TOP_BY_PREFIX], &sample);
    load->n_samples += sample.weight;
    load->skipped = (uint32_t)(load->n_samples / STRIDE_SAMPLES);
    pthread_mutex_unlock(&mutex);
}

void top_read_add(void *, const struct tiers_observed *read)
{
    sample_offer(&loads[TOP_READS], *read);
}

void top_absent_read_add(void *, const struct tiers_observed *read)
{
    sample_offer(&loads[TOP_ABSENT_READS], *read);
}

void top_write_add(const void *key, size_t key_len)
{
    sample_offer(&loads[TOP_WRITES],
                 (struct tiers_observed){.key = key, .key_len = key_len, .weight = 1});
}

/* ---- Expiring old samples ---- */

/* Each of the entry's samples counts as `share` reads or writes. */
static struct top_row row_of(const struct entry *entry, uint64_t share)
{
    struct top_row row = {.name_len = entry->name_len, .depth = entry->depth};

    for (size_t tier = 0; tier <= TIERS_TIER_COLD; tier++) {
        for (size_t i = 0; i < TOP_SLICES; i++) {
            row.count_by_tier[tier] += entry->samples[i][tier] * share;
        }
        row.count += row.count_by_tier[tier];
    }
    return row;
}

/* Clears the samples of the time slice that is being reused. Recomputes each rank from the
 * remaining samples, which also drops inherited ranks. */
static void slice_forget(struct table *table)
{
    for (struct entry *entry = table->entries; entry < table->entries + ENTRIES; entry++) {
        if (entry->name == NULL) {
            continue;
        }
        memset(entry->samples[slice], 0, sizeof(entry->samples[slice]));
        entry->rank = (uint32_t)row_of(entry, 1).count;
        if (entry->rank == 0) {
            entry_clear(table, entry);
        }
    }
}

void top_advance(uint64_t now_ms)
{
    pthread_mutex_lock(&mutex);
    slice = (slice + 1) % TOP_SLICES;
    slices_began_ms[slice] = now_ms;
    for (struct load *load = loads; load < loads + TOP_LOADS; load++) {
        slice_forget(&load->tables[TOP_BY_KEY]);
        slice_forget(&load->tables[TOP_BY_PREFIX]);
        load->n_samples = 0;
        load->skipped = 0;
    }
    pthread_mutex_unlock(&mutex);
}

void top_reset(uint64_t now_ms)
{
    for (size_t i = 0; i < TOP_SLICES; i++) {
        top_advance(now_ms);
    }
}

/* ---- Building the sorted list of the busiest names ---- */

static struct top_list *list_copy(enum top_load load, enum top_by by)
{
    const struct table *table = &loads[load].tables[by];
    struct top_list *list =
        malloc(sizeof(*list) + ENTRIES * sizeof(struct top_row) + table->names_bytes);

    if (list == NULL) {
        return NULL;
    }
    *list = (struct top_list){.since_ms = slices_began_ms[(slice + 1) % TOP_SLICES]};
    char *names = (char *)&list->rows[ENTRIES];
    for (const struct entry *entry = table->entries; entry < table->entries + ENTRIES; entry++) {
        if (entry->name != NULL) {
            struct top_row row = row_of(entry, load == TOP_WRITES ? 1 : TIERS_OBSERVED_SHARE);
            row.name = memcpy(names, entry->name, row.name_len);
            row.is_prefix = by == TOP_BY_PREFIX && row.name[row.name_len - 1] == '/';
            names += row.name_len;
            list->rows[list->n++] = row;
        }
    }
    return list;
}

static int rows_compare(const void *left, const void *right)
{
    const struct top_row *a = left, *b = right;

    if (a->count != b->count) {
        return a->count > b->count ? -1 : 1;
    }
    return key_compare(a->name, a->name_len, b->name, b->name_len);
}

static bool is_repeated_by(const struct top_row *row, const struct top_row *next)
{
    return row->is_prefix && row->count == next->count && row->name_len < next->name_len &&
           memcmp(row->name, next->name, row->name_len) == 0;
}

struct top_list *top_list(enum top_load load, enum top_by by)
{
    pthread_mutex_lock(&mutex);
    struct top_list *list = list_copy(load, by);
    pthread_mutex_unlock(&mutex);
    if (list == NULL) {
        return NULL;
    }
    qsort(list->rows, list->n, sizeof(struct top_row), rows_compare);
    size_t n = 0;
    for (size_t i = 0; i < list->n; i++) {
        if (i + 1 == list->n || !is_repeated_by(&list->rows[i], &list->rows[i + 1])) {
            list->rows[n++] = list->rows[i];
        }
    }
    list->n = n;
    return list;
}
