/* Reads records of many segments into memory in disk order, and returns them in the caller's order
 * (cold/gather.h).
 *
 * 1. cold_gather_add reserves memory for each record. One allocation holds the locations (`places`)
 *    at its start, and the records at its end.
 * 2. cold_gather_read sorts the locations by segment and offset, and reads neighbours together. A
 *    record may span several reads. No block is read twice in a row, because going back one block
 *    costs a hard disk a seek. A pack is decoded once, and each wanted member is then kept as an
 *    uncompressed record. Until then, the member's memory says which one it is.
 * 3. After the last read, the locations return to their original order. cold_gather_get then
 *    verifies and decodes each record.
 *
 * If a read fails or a pack is damaged, the remaining records of that segment stay unread, and
 * cold_gather_get returns TIERS_STALE for them.
 */
#include "cold/gather.h"

#include "base/number.h"
#include "base/zero_pages.h"
#include "cold/internal.h"

#include <stdlib.h>
#include <string.h>

/* Limit on the number of records. Sorting this many locations takes some tens of milliseconds. */
#define PLACES_MAX (1u << 18)
/* Memory needed for each location, including the temporary copy that qsort makes. */
#define PLACE_BYTES (2 * sizeof(struct gather_place))
/* Records with a gap of up to this size between them share one read. */
#define GAP_BYTES (64u << 10)

struct cold_gather {
    struct cold *cold;
    size_t capacity;
    /* The records' locations, at the start of the allocation that also holds the records. `bytes`
     * is set to 0 for a record that stays unread after a read error. */
    struct gather_place *places;
    size_t n, n_read, n_taken;
    size_t used;        /* Bytes reserved for the records, which fill the memory from its end */
    uint32_t part_read; /* Bytes already read of the first incomplete record */
    unsigned char *buffer;
    struct cold_pack *pack;
    unsigned char pack_bytes[COLD_PACK_BYTES_MAX]; /* The pack that is being read */
};

/* What a member's memory holds before its pack is read. The key follows. */
struct wanted_member {
    size_t key_len, value_len;
};
static_assert(sizeof(struct wanted_member) <= COLD_RECORD_HEADER_BYTES);

static int compare_added_order(const void *a, const void *b)
{
    const struct gather_place *x = a, *y = b;
    return (x->at > y->at) - (x->at < y->at);
}

static int place_compare(const void *a, const void *b)
{
    const struct gather_place *x = a, *y = b;
    if (x->segment != y->segment) {
        return x->segment < y->segment ? -1 : 1;
    }
    if (x->offset != y->offset) {
        return x->offset < y->offset ? -1 : 1;
    }
    return compare_added_order(a, b);
}

void gather_places_sort(struct gather_place *places, size_t n)
{
    qsort(places, n, sizeof(*places), place_compare);
}

struct cold_gather *cold_gather_new(struct cold *cold, size_t bytes)
{
    struct cold_gather *gather = malloc(sizeof(*gather));
    struct gather_place *places = malloc(bytes);
    unsigned char *buffer = aligned_alloc(COLD_HUGE_PAGE_BYTES, COLD_HUGE_PAGE_BYTES);
    struct cold_pack *pack = cold_pack_new();
    if (gather == NULL || places == NULL || buffer == NULL || pack == NULL) {
        cold_pack_free(pack);
        free(gather);
        free(places);
        free(buffer);
        return NULL;
    }
    (void)madvise(buffer, COLD_HUGE_PAGE_BYTES, MADV_HUGEPAGE);
    *gather = (struct cold_gather){.cold = cold,
                                   .capacity = cold_align_down(bytes),
                                   .places = places,
                                   .buffer = buffer,
                                   .pack = pack};
    return gather;
}

void cold_gather_free(struct cold_gather *gather)
{
    if (gather != NULL) {
        zero_pages_make(gather->places, gather->capacity);
        free(gather->places);
        free(gather->buffer);
        cold_pack_free(gather->pack);
        free(gather);
    }
}

void cold_gather_clear(struct cold_gather *gather)
{
    gather->n = gather->n_read = gather->n_taken = gather->used = gather->part_read = 0;
}

static unsigned char *record_of(const struct cold_gather *gather, const struct gather_place *place)
{
    return (unsigned char *)gather->places + gather->capacity - place->at;
}

bool cold_gather_add(struct cold_gather *gather, const struct cold_location *location,
                     const void *key, size_t key_len, size_t value_len)
{
    const bool is_member = location->plain_bytes != 0;
    const size_t bytes = is_member ? cold_record_bytes_max(key_len, value_len) : location->bytes;
    if (location->bytes < COLD_RECORD_HEADER_BYTES || bytes + PLACE_BYTES > gather->capacity ||
        (is_member && location->bytes > COLD_PACK_BYTES_MAX)) {
        return true;
    }
    if (gather->n == PLACES_MAX ||
        gather->used + bytes + (gather->n + 1) * PLACE_BYTES > gather->capacity) {
        return false;
    }
    gather->used += bytes;
    struct gather_place *place = &gather->places[gather->n++];
    *place = (struct gather_place){.segment = location->segment,
                                   .offset = location->offset,
                                   .bytes = location->bytes,
                                   .plain_bytes = location->plain_bytes,
                                   .at = (uint32_t)gather->used};
    if (is_member) {
        const struct wanted_member wanted = {.key_len = key_len, .value_len = value_len};
        memcpy(record_of(gather, place), &wanted, sizeof(wanted));
        memcpy(record_of(gather, place) + sizeof(wanted), key, key_len);
    }
    return true;
}

static bool is_in(const struct cold_gather *gather, size_t i, uint64_t segment)
{
    return i < gather->n && gather->places[i].segment == segment;
}

static int blocks_read(struct cold_gather *gather, uint64_t segment, uint64_t begin, uint64_t end)
{
    struct cold_files *files = &gather->cold->files;
    struct cold_file *file = NULL;
    uint64_t file_bytes = 0;
    int status = cold_files_acquire(files, segment, &file, &file_bytes);
    if (status != 0) {
        return status;
    }
    if (end > file_bytes && file->shortened) {
        status = TIERS_STALE;
    } else {
        status = cold_files_read(files, file, gather->buffer, end - begin, begin);
    }
    cold_files_release(files, file);
    return status;
}

/* Gets the dictionary that the record or pack needs. Leaves *ret_dictionary if it needs none. */
static int dictionary_get(struct cold *cold, uint64_t segment, const unsigned char *record,
                          struct cold_dictionary **ret_dictionary)
{
    const uint32_t id = cold_record_dictionary(record);
    if (id == 0) {
        return 0;
    }
    const int status = cold_dictionaries_of_segment(cold, segment, id, ret_dictionary);
    return status == TIERS_NOT_FOUND ? TIERS_CORRUPT : status;
}

/* Turns the memory of a wanted member into its record, from the decoded pack. */
static int member_keep(struct cold_gather *gather, const struct gather_place *place)
{
    unsigned char *record = record_of(gather, place);
    struct wanted_member wanted;
    struct cold_item member;
    memcpy(&wanted, record, sizeof(wanted));
    if (!cold_pack_find(gather->pack, record + sizeof(wanted), wanted.key_len, &member) ||
        member.value_len != wanted.value_len) {
        return TIERS_CORRUPT;
    }
    (void)cold_record_encode(NULL, &member, NULL, record);
    return 0;
}

/* Decodes the pack that was just read, and advances past its wanted members. */
static int members_keep(struct cold_gather *gather)
{
    const struct gather_place *first = &gather->places[gather->n_read];
    struct cold_dictionary *dictionary = NULL;
    int status = dictionary_get(gather->cold, first->segment, gather->pack_bytes, &dictionary);
    if (status != 0) {
        return status;
    }
    status = cold_pack_decode(gather->pack, gather->pack_bytes, first->bytes, dictionary);
    cold_dictionary_release(dictionary);
    while (status == 0 && is_in(gather, gather->n_read, first->segment)) {
        const struct gather_place *place = &gather->places[gather->n_read];
        if (place->offset != first->offset || place->plain_bytes == 0) {
            break;
        }
        status = member_keep(gather, place);
        gather->n_read += status == 0;
    }
    return status;
}

/* Copies the next unread records, or parts of them, from the buffer to their reserved memory. The
 * buffer holds bytes `begin` to `end` of the segment. */
static int records_fill(struct cold_gather *gather, uint64_t segment, uint64_t begin, uint64_t end)
{
    int status = 0;
    while (status == 0 && is_in(gather, gather->n_read, segment)) {
        const struct gather_place *place = &gather->places[gather->n_read];
        const uint64_t from = place->offset + gather->part_read;
        if (from < begin || from >= end) {
            return 0;
        }
        const bool is_member = place->plain_bytes != 0;
        unsigned char *to = is_member ? gather->pack_bytes : record_of(gather, place);
        const uint64_t n = number_min(place->bytes - gather->part_read, end - from);
        memcpy(to + gather->part_read, gather->buffer + (from - begin), n);
        gather->part_read += (uint32_t)n;
        if (gather->part_read < place->bytes) {
            return 0;
        }
        gather->part_read = 0;
        if (is_member) {
            status = members_keep(gather);
        } else {
            gather->n_read++;
        }
    }
    return status;
}

int cold_gather_read(struct cold_gather *gather, uint64_t *bytes, uint64_t *ret_segment)
{
    struct gather_place *places = gather->places;
    if (gather->n_read == gather->n) {
        qsort(places, gather->n, sizeof(*places), compare_added_order);
        return TIERS_NOT_FOUND;
    }
    if (gather->n_read == 0 && gather->part_read == 0) {
        gather_places_sort(places, gather->n);
    }
    const uint64_t segment = *ret_segment = places[gather->n_read].segment;
    const uint64_t begin = cold_align_down(places[gather->n_read].offset + gather->part_read);
    const uint64_t limit = begin + COLD_BUFFER_BYTES;
    uint64_t end = begin;
    for (size_t i = gather->n_read;
         is_in(gather, i, segment) && places[i].offset < number_min(end + GAP_BYTES, limit); i++) {
        end = number_max(end, cold_align_up(places[i].offset + places[i].bytes));
    }
    end = number_min(end, limit);
    *bytes += end - begin;
    int status = blocks_read(gather, segment, begin, end);
    if (status == 0) {
        status = records_fill(gather, segment, begin, end);
    }
    if (status == 0) {
        return 0;
    }
    while (is_in(gather, gather->n_read, segment)) {
        places[gather->n_read++].bytes = 0;
    }
    gather->part_read = 0;
    return status == TIERS_NOT_FOUND ? TIERS_CORRUPT : status;
}

int cold_gather_get(struct cold_gather *gather, struct cold_item *ret_item)
{
    if (gather->n_taken == gather->n) {
        return TIERS_NOT_FOUND;
    }
    const struct gather_place *place = &gather->places[gather->n_taken];
    ret_item->location =
        (struct cold_location){place->segment, place->offset, place->bytes, place->plain_bytes};
    if (place->bytes == 0) {
        return TIERS_STALE;
    }
    const unsigned char *record = record_of(gather, place);
    size_t bytes = place->bytes;
    if (place->plain_bytes != 0 && cold_record_size(record, &bytes) != 0) {
        return TIERS_CORRUPT;
    }
    struct cold_dictionary *dictionary = NULL;
    int status = dictionary_get(gather->cold, place->segment, record, &dictionary);
    if (status != 0) {
        return status;
    }
    status = cold_record_decode(gather->cold->codec, record, bytes, dictionary, ret_item);
    cold_dictionary_release(dictionary);
    if (status != 0) {
        return status;
    }
    ret_item->frame = cold_record_frame(record);
    return 0;
}

void cold_gather_advance(struct cold_gather *gather)
{
    gather->n_taken++;
}
