/* Sorts dirty records by space and key.
 *
 * Records are scattered in memory, so comparing two keys would cost two cache misses. Instead, the
 * sort works on an array that has a number beside each record pointer. At first all records form
 * one group.
 *
 * 1. For each key of a group, take the eight bytes after the group's common prefix as a number, the
 *    "head".
 * 2. Radix-sort the group by its heads.
 * 3. Repeat within each smaller group of equal heads, such as the keys of one folder.
 *
 * Small groups are finished by qsort, which compares whole keys where needed. qsort is also the
 * fallback if there is no memory, so sorting cannot fail. Any thread.
 */
#include "hot/dirty.h"

#include "base/bytes.h"
#include "base/key.h"
#include "base/number.h"
#include "base/prefetch.h"
#include "base/radix_sort.h"
#include "record/record.h"

#include <stdlib.h>
#include <string.h>

#define PREFETCH_DISTANCE 16
/* A group with at least this many records is sorted by radix sort, a smaller one by qsort. */
#define RADIX_PLACES_MIN 64
/* The maximum number of passes. The last pass finishes all remaining groups with qsort. */
#define PASSES 7

int dirty_compare(const struct tiers_record *record, enum tiers_space space, const void *key,
                  size_t key_len)
{
    if (record->space != space) {
        return record->space < space ? -1 : 1;
    }
    return key_compare(tiers_record_key(record), record->key_len, key, key_len);
}

struct place {
    /* The eight key bytes after the common prefix, as a big-endian number. A shorter key is padded
     * with zeros. It is the first member, for radix_sort */
    uint64_t head;
    const struct tiers_record *record;
};

static int compare_records(const struct tiers_record *a, const struct tiers_record *b)
{
    return dirty_compare(a, (enum tiers_space)b->space, tiers_record_key(b), b->key_len);
}

static int compare_pointers(const void *left, const void *right)
{
    return compare_records(*(const struct tiers_record *const *)left,
                           *(const struct tiers_record *const *)right);
}

static int compare_places(const void *left, const void *right)
{
    const struct place *a = left;
    const struct place *b = right;

    if (a->head != b->head) {
        return a->head < b->head ? -1 : 1;
    }
    return compare_records(a->record, b->record);
}

/* Returns the eight bytes of the key that follow the first `skipped` bytes, as a number. A key
 * outside `space` gets the lowest or highest number, and a later pass sorts it. */
static uint64_t head_of(const struct tiers_record *record, uint8_t space, size_t skipped)
{
    if (record->space != space) {
        return record->space < space ? 0 : UINT64_MAX;
    }
    unsigned char head[8] = {0};
    size_t n = record->key_len - skipped;

    memcpy(head, (const char *)tiers_record_key(record) + skipped, n < 8 ? n : 8);
    return bytes_big_endian_get(head, 8);
}

/* Finds the common prefix of the `n` keys, and sets each head to the bytes after it. When the
 * prefix turns out shorter, the earlier heads must be computed again. That usually affects only the
 * first few keys. */
static void heads_read(struct place *places, size_t n)
{
    const struct tiers_record *first = places[0].record;
    size_t common = first->key_len;
    for (size_t stale; n > 0; n = stale) {
        stale = 0;
        for (size_t i = 0; i < n; i++) {
            if (i + PREFETCH_DISTANCE < n) {
                prefetch_bytes(places[i + PREFETCH_DISTANCE].record,
                               2 * (size_t)PREFETCH_LINE_BYTES);
            }
            const struct tiers_record *other = places[i].record;
            if (other->space == first->space) {
                const size_t shared = key_shared(tiers_record_key(first), tiers_record_key(other),
                                                 number_min(common, other->key_len));
                stale = shared < common ? i : stale;
                common = shared;
            }
            places[i].head = head_of(other, first->space, common);
        }
    }
}

/* Sorts the group places[first, end) by the next bytes of its keys, which splits it into subgroups.
 * Afterwards each `head` holds the index at which its subgroup begins. Returns true if a subgroup
 * has more than one record, and so needs another pass. */
static bool group_split(struct place *places, struct place *spare, size_t first, size_t end,
                        bool is_last)
{
    const bool compares = is_last || end - first < RADIX_PLACES_MIN;
    heads_read(places + first, end - first);
    if (compares) {
        qsort(places + first, end - first, sizeof(*places), compare_places);
    } else {
        radix_sort(places + first, spare, end - first);
    }
    bool has_groups = false;
    uint64_t before = 0;
    for (size_t i = first; i < end; i++) {
        const bool joins = !compares && i > first && places[i].head == before;
        before = places[i].head;
        places[i].head = joins ? places[i - 1].head : i;
        has_groups = has_groups || joins;
    }
    return has_groups;
}

/* Sorts the records by the steps at the top of this file. Returns false, with nothing changed, if
 * out of memory. */
static bool sort_by_heads(const struct tiers_record **records, size_t n)
{
    struct place *places = calloc(2 * n, sizeof(*places));
    if (places == NULL) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        places[i].record = records[i];
    }
    bool has_groups = true;
    for (unsigned pass = 1; pass <= PASSES && has_groups; pass++) {
        has_groups = false;
        for (size_t first = 0, end = 1; first < n; first = end++) {
            while (end < n && places[end].head == places[first].head) {
                end++;
            }
            if (end - first > 1 && group_split(places, places + n, first, end, pass == PASSES)) {
                has_groups = true;
            }
        }
    }
    for (size_t i = 0; i < n; i++) {
        records[i] = places[i].record;
    }
    free(places);
    return true;
}

void dirty_records_sort(const struct tiers_record **records, size_t n)
{
    if (n > 1 && !sort_by_heads(records, n)) {
        qsort(records, n, sizeof(const struct tiers_record *), compare_pointers);
    }
}

void dirty_sort(struct dirty_generation *generation)
{
    pthread_mutex_lock(&generation->sort_mutex);
    if (!generation->sorted) {
        dirty_records_sort(generation->records, generation->n);
    }
    generation->sorted = true;
    pthread_mutex_unlock(&generation->sort_mutex);
}
