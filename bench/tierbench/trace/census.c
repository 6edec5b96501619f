/* Counts the distinct keys of a trace in bounded memory.
 *
 * 1. The first keys go into a hash table.
 * 2. When the table is full, requests for other keys are partitioned by hash into PILES lists in a
 *    temporary file, the piles. So one pile has all requests for a key, in order.
 * 3. At the end each pile is counted with its own table, which has about 1/PILES of the keys. Each
 *    entry of the pile is then overwritten with its key's number and size.
 * 4. census_look_up() finds a key in the first table, or else takes the next entry of the key's
 *    pile.
 */
#include "tierbench/trace/census.h"

#include "tierbench/base/area.h"
#include "tierbench/trace/spool.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define PILES         256
#define CHUNK_ENTRIES 1023
#define SLOTS_FIRST   ((size_t)1 << 12)
#define LOOK_AHEAD    16
#define NUMBER_BITS   29

/* A key in a table. */
struct key {
    uint64_t hash;
    uint32_t size;
    uint32_t number : NUMBER_BITS; /* Serial number of the key within this table, from 0 */
    uint32_t present : 1;
    uint32_t accessed : 1; /* The key was read or written */
    uint32_t sized : 1;    /* `size`, the size of the key's value, was taken from a read or write */
};

/* A hash table with open addressing, at most five eighths full. */
struct table {
    struct key *slots;
    size_t n_slots; /* A power of two */
    size_t n_keys;
    size_t keys_max;
};

/* One request in a pile, that is, in one hash partition of the temporary file. */
struct entry {
    uint64_t hash;
    uint32_t size;
    uint32_t op_or_number; /* The operation; once the pile is counted, the key's number */
};

/* A pile is a linked list of chunks in the file. Pile i begins with chunk i. */
struct chunk {
    uint64_t next; /* Number of the next chunk, if this one is full */
    uint64_t n;
    struct entry entries[CHUNK_ENTRIES];
};

struct pile {
    struct chunk chunk; /* The chunk that is being written or read */
    uint64_t number;    /* Position of `chunk` in the file, in chunks */
    size_t taken;       /* Entries of `chunk` that census_look_up() has used */
};

struct census {
    struct census_totals totals;
    struct table table;
    struct pile *piles; /* NULL while the table has room */
    struct spool *file;
    uint64_t n_chunks;
};

static struct key *table_find(const struct table *table, uint64_t hash)
{
    size_t mask = table->n_slots - 1, i = hash & mask;

    while (table->slots[i].hash != hash && table->slots[i].present) {
        i = (i + 1) & mask;
    }
    return &table->slots[i];
}

static void table_prefetch(const struct table *table, uint64_t hash)
{
    area_prefetch(&table->slots[hash & (table->n_slots - 1)]);
}

static void table_free(struct table *table)
{
    area_free(table->slots, table->n_slots * sizeof(*table->slots));
}

static int table_resize(struct table *table, size_t n_slots)
{
    struct table old = *table;
    struct key *slots = area_new(n_slots * sizeof(*slots));

    if (slots == NULL) {
        return -ENOMEM;
    }
    table->slots = slots;
    table->n_slots = n_slots;
    for (size_t i = 0; i < old.n_slots; i++) {
        if (old.slots[i].present) {
            *table_find(table, old.slots[i].hash) = old.slots[i];
        }
    }
    table_free(&old);
    return 0;
}

/* Grows the table for `n` more keys, but not beyond `keys_max`. */
static int table_reserve(struct table *table, size_t n)
{
    size_t keys = table->n_keys + n < table->keys_max ? table->n_keys + n : table->keys_max;
    size_t n_slots = table->n_slots > 0 ? table->n_slots : SLOTS_FIRST;

    while (n_slots / 8 * 5 < keys) {
        n_slots *= 2;
    }
    if (n_slots > table->n_slots) {
        return table_resize(table, n_slots);
    }
    return 0;
}

static void note_size(struct census_totals *totals, struct key *key, uint32_t size, bool deletes)
{
    if (key->sized) {
        totals->resized |= size != key->size;
        totals->n_resized += size != key->size;
        return;
    }
    if (key->accessed) {
        totals->bytes += (uint64_t)size - key->size;
    }
    key->size = size;
    key->sized = !deletes;
    totals->resized |= deletes;
}

/* Counts a request. Returns false if its key is new and the table is full. */
static inline bool table_count(struct table *table, struct census_totals *totals, uint64_t hash,
                               uint32_t size, char op)
{
    struct key *key = table_find(table, hash);

    if (!key->present) {
        if (table->n_keys == table->keys_max) {
            return false;
        }
        *key = (struct key){.hash = hash, .size = 1, .present = true};
        key->number = table->n_keys++ & ((1u << NUMBER_BITS) - 1);
        totals->keys_all++;
    }
    if (size == CENSUS_NO_SIZE) {
        totals->unsized = true;
    } else {
        totals->sized = true;
        note_size(totals, key, size, op == 'd');
    }
    if (!key->accessed && op != 'd') {
        key->accessed = true;
        totals->keys++;
        totals->bytes += key->size;
    }
    return true;
}

struct census *census_new(size_t memory_keys)
{
    struct census *census = calloc(1, sizeof(*census));

    assert(memory_keys < (1u << NUMBER_BITS));
    if (census == NULL) {
        return NULL;
    }
    census->table.keys_max = memory_keys;
    census->file = spool_new(0);
    if (census->file == NULL || table_reserve(&census->table, 0) != 0) {
        census_free(census);
        return NULL;
    }
    return census;
}

void census_free(struct census *census)
{
    if (census == NULL) {
        return;
    }
    spool_free(census->file);
    free(census->piles);
    table_free(&census->table);
    free(census);
}

static struct pile *pile_of(const struct census *census, uint64_t hash)
{
    return &census->piles[hash / (UINT64_MAX / PILES + 1)];
}

static int pile_store(struct census *census, const struct pile *pile)
{
    return spool_write(census->file, pile->number * sizeof(pile->chunk), &pile->chunk,
                       sizeof(pile->chunk));
}

static int pile_load(const struct census *census, struct pile *pile, uint64_t number)
{
    pile->number = number;
    pile->taken = 0;
    const void *chunk =
        spool_read(census->file, number * sizeof(pile->chunk), sizeof(pile->chunk), &pile->chunk);
    return chunk != NULL ? 0 : -errno;
}

static int pile_add(struct census *census, struct entry entry)
{
    if (census->piles == NULL) {
        census->piles = calloc(PILES, sizeof(*census->piles));
        if (census->piles == NULL) {
            return -ENOMEM;
        }
        for (size_t i = 0; i < PILES; i++) {
            census->piles[i].number = census->n_chunks++;
        }
    }
    struct pile *pile = pile_of(census, entry.hash);
    pile->chunk.entries[pile->chunk.n++] = entry;
    if (pile->chunk.n < CHUNK_ENTRIES) {
        return 0;
    }
    pile->chunk.next = census->n_chunks++;
    int error = pile_store(census, pile);
    pile->number = pile->chunk.next;
    pile->chunk.n = 0;
    return error;
}

int census_count(struct census *census, const uint64_t *hashes, const uint32_t *sizes,
                 const char *ops, size_t n)
{
    int error = table_reserve(&census->table, n);

    for (size_t i = 0; i < n && error == 0; i++) {
        if (i + LOOK_AHEAD < n) {
            table_prefetch(&census->table, hashes[i + LOOK_AHEAD]);
        }
        if (!table_count(&census->table, &census->totals, hashes[i], sizes[i], ops[i])) {
            error = pile_add(census, (struct entry){hashes[i], sizes[i], (unsigned char)ops[i]});
        }
    }
    return error;
}

static int count_chunk(struct census *census, struct pile *pile, struct table *table)
{
    int error = table_reserve(table, pile->chunk.n);

    for (size_t i = 0; i < pile->chunk.n && error == 0; i++) {
        const struct entry *entry = &pile->chunk.entries[i];
        if (i + LOOK_AHEAD < pile->chunk.n) {
            table_prefetch(table, entry[LOOK_AHEAD].hash);
        }
        if (!table_count(table, &census->totals, entry->hash, entry->size,
                         (char)entry->op_or_number)) {
            error = -EOVERFLOW;
        }
    }
    return error;
}

/* Overwrites each entry of the pile's current chunk with its key's size and number. */
static int answer_chunk(struct census *census, struct pile *pile, struct table *table)
{
    uint64_t number_first = census->totals.keys_all - table->n_keys;

    for (size_t i = 0; i < pile->chunk.n; i++) {
        struct entry *entry = &pile->chunk.entries[i];
        const struct key *key = table_find(table, entry->hash);
        entry->size = key->size;
        entry->op_or_number = (uint32_t)(number_first + key->number);
    }
    return pile_store(census, pile);
}

/* Calls `visit` with each chunk of pile `i`. */
static int pile_visit(struct census *census, size_t i, struct table *table,
                      int (*visit)(struct census *, struct pile *, struct table *))
{
    struct pile *pile = &census->piles[i];

    for (uint64_t number = i;; number = pile->chunk.next) {
        int error = pile_load(census, pile, number);
        if (error == 0) {
            error = visit(census, pile, table);
        }
        if (error != 0 || pile->chunk.n < CHUNK_ENTRIES) {
            return error;
        }
    }
}

static int pile_close(struct census *census, size_t i, struct table *table)
{
    int error = pile_store(census, &census->piles[i]);

    if (table->n_keys > 0) {
        memset(table->slots, 0, table->n_slots * sizeof(*table->slots));
        table->n_keys = 0;
    }
    if (error != 0) {
        return error;
    }
    error = pile_visit(census, i, table, count_chunk);
    if (error != 0) {
        return error;
    }
    error = pile_visit(census, i, table, answer_chunk);
    if (error != 0) {
        return error;
    }
    return pile_load(census, &census->piles[i], i);
}

int census_close(struct census *census, bool numbered, struct census_totals *ret_totals)
{
    struct table table = {.keys_max = (1u << NUMBER_BITS) - 1};
    int error = 0;

    for (size_t i = 0; census->piles != NULL && i < PILES && error == 0; i++) {
        error = pile_close(census, i, &table);
    }
    table_free(&table);
    if (error != 0) {
        return error;
    }
    if (numbered && census->totals.keys_all > UINT32_MAX) {
        return -EOVERFLOW;
    }
    *ret_totals = census->totals;
    return 0;
}

int census_look_up(struct census *census, const uint64_t *hashes, size_t n, uint32_t *ret_numbers,
                   uint32_t *ret_sizes)
{
    for (size_t i = 0; i < n; i++) {
        if (i + LOOK_AHEAD < n) {
            table_prefetch(&census->table, hashes[i + LOOK_AHEAD]);
        }
        const struct key *key = table_find(&census->table, hashes[i]);
        if (key->present) {
            ret_numbers[i] = key->number;
            ret_sizes[i] = key->size;
            continue;
        }
        struct pile *pile = pile_of(census, hashes[i]);
        if (pile->taken == CHUNK_ENTRIES) {
            int error = pile_load(census, pile, pile->chunk.next);
            if (error != 0) {
                return error;
            }
        }
        const struct entry *entry = &pile->chunk.entries[pile->taken++];
        assert(entry->hash == hashes[i]);
        ret_numbers[i] = entry->op_or_number;
        ret_sizes[i] = entry->size;
    }
    return 0;
}
