/* Tracks the most read keys and prefixes ("names") in two tables of fixed size.
 *
 * The tables use the Space-Saving algorithm (Metwally, Agrawal, El Abbadi, ICDT 2005). A new name
 * replaces the lowest-ranked entry and inherits its rank, so rare names evict only each other. The
 * tables are set-associative, so no heap is needed. The reported counts include only a name's own
 * samples, not its inherited rank.
 *
 * All event loops share the tables. The loops see the same keys, so a table for each loop would
 * track fewer names in the same memory. Only sampled reads take the mutex.
 */
#include "core/monitor/top.h"

#include "base/key.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define WAYS    16
#define ENTRIES 1024
/* Limit for the total size of the names in one table. At the limit, a new name can replace only an
 * entry that frees enough bytes. */
#define NAMES_BYTES_MAX (192u << 10)
#define PREFIX_DEPTH    2

struct entry {
    char *name; /* NULL if the entry is unused */
    uint16_t name_len;
    uint16_t tag; /* Part of the name's hash */
    uint32_t rank;
    uint32_t samples[TOP_SLICES][TIERS_TIER_COLD + 1];
};

struct table {
    size_t names_bytes;
    struct entry entries[ENTRIES];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct table tables[TOP_TABLES];
static uint64_t slices_began_ms[TOP_SLICES];
/* Samples are counted separately for the last TOP_SLICES intervals of time, called slices. This is
 * the index of the current one. */
static size_t slice;

/* ---- Counting sampled reads ---- */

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

static void name_count(enum top_by by, const struct tiers_observed *read, size_t name_len)
{
    struct entry *entry = entry_of(&tables[by], read->key, name_len);

    if (entry != NULL) {
        entry->rank += read->weight;
        entry->samples[slice][read->tier] += read->weight;
    }
}

void top_add(void *context, const struct tiers_observed *read)
{
    const char *key = read->key;
    unsigned depth = 0;

    (void)context;
    pthread_mutex_lock(&mutex);
    name_count(TOP_BY_KEY, read, read->key_len);
    for (size_t i = 1; i < read->key_len && depth < PREFIX_DEPTH; i++) {
        if (key[i] == '/') {
            name_count(TOP_BY_PREFIX, read, i + 1);
            depth++;
        }
    }
    if (depth == 0) {
        name_count(TOP_BY_PREFIX, read, read->key_len);
    }
    pthread_mutex_unlock(&mutex);
}

/* ---- Expiring old samples ---- */

static struct top_row row_of(const struct entry *entry)
{
    struct top_row row = {.name_len = entry->name_len};

    for (size_t tier = 0; tier <= TIERS_TIER_COLD; tier++) {
        for (size_t i = 0; i < TOP_SLICES; i++) {
            row.reads_by_tier[tier] += (uint64_t)entry->samples[i][tier] * TIERS_OBSERVED_SHARE;
        }
        row.reads += row.reads_by_tier[tier];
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
        entry->rank = (uint32_t)(row_of(entry).reads / TIERS_OBSERVED_SHARE);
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
    slice_forget(&tables[TOP_BY_KEY]);
    slice_forget(&tables[TOP_BY_PREFIX]);
    pthread_mutex_unlock(&mutex);
}

void top_reset(uint64_t now_ms)
{
    for (size_t i = 0; i < TOP_SLICES; i++) {
        top_advance(now_ms);
    }
}

/* ---- Building the sorted list of the most read names ---- */

static struct top_list *list_copy(enum top_by by)
{
    const struct table *table = &tables[by];
    struct top_list *list =
        malloc(sizeof(*list) + ENTRIES * sizeof(struct top_row) + table->names_bytes);

    if (list == NULL) {
        return NULL;
    }
    *list = (struct top_list){.since_ms = slices_began_ms[(slice + 1) % TOP_SLICES]};
    char *names = (char *)&list->rows[ENTRIES];
    for (const struct entry *entry = table->entries; entry < table->entries + ENTRIES; entry++) {
        if (entry->name != NULL) {
            struct top_row row = row_of(entry);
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

    if (a->reads != b->reads) {
        return a->reads > b->reads ? -1 : 1;
    }
    return key_compare(a->name, a->name_len, b->name, b->name_len);
}

static bool is_repeated_by(const struct top_row *row, const struct top_row *next)
{
    return row->is_prefix && row->reads == next->reads && row->name_len < next->name_len &&
           memcmp(row->name, next->name, row->name_len) == 0;
}

struct top_list *top_list(enum top_by by)
{
    pthread_mutex_lock(&mutex);
    struct top_list *list = list_copy(by);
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
