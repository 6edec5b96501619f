/* Lists the places of cold values, and judges records by them. See checkpoint/places.h.
 *
 * A place does not hold its item, but a *fingerprint*: a hash of all that a record must share with
 * the item. The digest alone would not do, since it would pass an item whose own key or metadata is
 * wrong. A record lacks the key's *claims*, its lease and lock, so the place holds them as well.
 *
 * The members of a pack have the same segment and offset. A *tag*, a short hash of the key, tells
 * their places apart. It stands in the sorter's field `space`.
 */
#include "checkpoint/places.h"

#include "base/number.h"
#include "checkpoint/row_sorter.h"
#include "cold/read_queue.h"
#include "record/record.h"

#include <stddef.h>
#include <string.h>
#include <sys/statvfs.h>
#include <xxhash.h>

/* The items that a resumed stream gathers for each record that it has to look up. */
#define GATHER_ITEMS 256
/* The disk must have this much to spare, and at least the size of the file. */
#define SPARE_BYTES_MIN (1ull << 30)

static uint16_t tag_of(const struct cold_item *record)
{
    if (record->location.plain_bytes == 0) {
        return 0;
    }
    return (uint16_t)record_key_hash(record->space, record->key, record->key_len);
}

static uint64_t fingerprint_of(const struct cold_item *record, uint64_t digest)
{
    const struct tiers_meta *meta = &record->meta;
    const uint64_t numbers[] = {record->space,
                                record->value_len,
                                record->location.bytes,
                                meta->create_revision,
                                meta->mod_revision,
                                meta->version,
                                meta->flags,
                                meta->expires_ms,
                                digest,
                                record->location.plain_bytes};
    return XXH3_64bits_withSeed(record->key, record->key_len,
                                XXH3_64bits(numbers, sizeof(numbers)));
}

void checkpoint_places_begin(struct checkpoint_places *places, const char *folder,
                             size_t memory_bytes)
{
    *places = (struct checkpoint_places){.sorter = row_sorter_new(folder, memory_bytes),
                                         .folder = folder,
                                         .memory_bytes = memory_bytes};
}

void checkpoint_places_free(struct checkpoint_places *places)
{
    if (places->sorter != NULL) {
        row_sorter_free(places->sorter);
    }
    places->sorter = NULL;
    places->read = NULL;
    places->is_sorted = false;
}

void checkpoint_places_add(struct checkpoint_places *places, enum tiers_space space,
                           const void *key, size_t key_len, const struct warm_item *item)
{
    if (places->sorter == NULL || !item->cold) {
        return;
    }
    const struct cold_item record = {.space = space,
                                     .key = key,
                                     .key_len = key_len,
                                     .value_len = item->value_len,
                                     .meta = item->meta,
                                     .location = item->location};
    /* The row in the sorter ends before `claims` if the key has none. */
    const struct checkpoint_places_expected expected = {fingerprint_of(&record, item->digest),
                                                        item->claims};
    const struct row_sorter_entry head = {
        .segment = item->location.segment,
        .offset = item->location.offset,
        .space = tag_of(&record),
        .row_len = record_claimed(&item->claims)
                       ? sizeof(expected)
                       : offsetof(struct checkpoint_places_expected, claims)};
    if (row_sorter_add(places->sorter, &head, "", &expected) != 0) {
        checkpoint_places_free(places);
    }
}

void checkpoint_places_sort(struct checkpoint_places *places)
{
    places->read = NULL;
    places->is_sorted = places->sorter != NULL && row_sorter_sort(places->sorter) == 0;
    if (!places->is_sorted) {
        checkpoint_places_free(places);
    }
}

void checkpoint_places_gather(struct checkpoint_places *places, struct warm_read *read)
{
    if (places->sorter != NULL) {
        places->read = read;
        places->space = TIERS_SPACE_USER;
    }
}

/* Adds the next items of the index, except those of segments that the stream has passed. Sorts the
 * list after the last one. */
static void gather_some(struct checkpoint_places *places)
{
    const void *key = places->key_len > 0 ? places->key : NULL;
    size_t key_len = places->key_len;
    struct warm_item item;
    int error = 0;
    for (unsigned i = 0; i < GATHER_ITEMS && error == 0 && places->read != NULL; i++) {
        error = warm_next(places->read, places->space, key, key_len, &key, &key_len, &item);
        if (error == 0 && item.location.segment >= places->reached.segment) {
            checkpoint_places_add(places, places->space, key, key_len, &item);
        }
    }
    if (error == 0) {
        memcpy(places->key, key, key_len);
        places->key_len = key_len;
    } else if (error != TIERS_NOT_FOUND) {
        checkpoint_places_free(places);
    } else if (places->space == TIERS_SPACE_USER) {
        places->space = TIERS_SPACE_SYSTEM;
        places->key_len = 0;
    } else {
        checkpoint_places_sort(places);
    }
}

void checkpoint_places_yield(struct checkpoint_places *places, uint64_t needed_bytes)
{
    struct statvfs disk;
    if (places->sorter == NULL) {
        return;
    }
    /* Begin to ask before the file exists, so that it never takes a disk's last bytes. */
    const uint64_t bytes = row_sorter_bytes(places->sorter);
    if (bytes < places->memory_bytes / 2 || statvfs(places->folder, &disk) != 0) {
        return;
    }
    const uint64_t free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    if (free_bytes - number_min(needed_bytes, free_bytes) < number_max(bytes, SPARE_BYTES_MIN)) {
        checkpoint_places_free(places);
    }
}

static int entry_compare(const struct row_sorter_entry *entry, const struct cold_location *place)
{
    const struct cold_location own = {.segment = entry->segment, .offset = entry->offset};
    return cold_location_compare(&own, place);
}

/* Moves the places at places->reached out of the sorter, and drops those before. Returns false on
 * failure. */
static bool here_load(struct checkpoint_places *places)
{
    const struct row_sorter_entry *entry;
    while ((entry = row_sorter_first(places->sorter)) != NULL) {
        const int order = entry_compare(entry, &places->reached);
        if (order > 0) {
            break;
        }
        if (order == 0) {
            if (places->n_here == COLD_PACK_MEMBERS_MAX) {
                return false;
            }
            struct checkpoint_places_expected *expected = &places->expected[places->n_here];
            *expected = (struct checkpoint_places_expected){0};
            memcpy(expected, entry->bytes, number_min(entry->row_len, sizeof(*expected)));
            places->tags[places->n_here++] = entry->space;
        }
        if (row_sorter_drop(places->sorter) != 0) {
            return false;
        }
    }
    return true;
}

static bool is_sound(const struct checkpoint_places_expected *expected, struct cold_stream *stream,
                     const struct cold_item *record)
{
    const void *value = NULL;
    if (cold_stream_value(stream, &value) != 0) {
        return false;
    }
    const uint64_t digest = record_digest(record->space, record->key, record->key_len, value,
                                          record->value_len, &record->meta, &expected->claims);
    if (fingerprint_of(record, digest) == expected->fingerprint) {
        return true;
    }
    const uint64_t split = record_digest_split(record->key, record->key_len,
                                               record_value_hash(value, record->value_len),
                                               record->value_len, &record->meta, &expected->claims);
    return fingerprint_of(record, split) == expected->fingerprint;
}

enum checkpoint_places_verdict checkpoint_places_judge(struct checkpoint_places *places,
                                                       struct cold_stream *stream,
                                                       const struct cold_item *record)
{
    const int order = cold_location_compare(&record->location, &places->reached);
    if (order < 0) {
        return CHECKPOINT_PLACES_UNKNOWN;
    }
    if (order > 0) {
        places->reached = record->location;
        places->n_here = 0;
    }
    if (places->read != NULL) {
        gather_some(places);
    }
    if (places->is_sorted && !here_load(places)) {
        checkpoint_places_free(places);
    }
    if (!places->is_sorted) {
        return CHECKPOINT_PLACES_UNKNOWN;
    }
    const uint16_t tag = tag_of(record);
    enum checkpoint_places_verdict verdict = CHECKPOINT_PLACES_DEAD;
    for (size_t i = 0; i < places->n_here; i++) {
        if (places->tags[i] != tag) {
            continue;
        }
        if (is_sound(&places->expected[i], stream, record)) {
            return CHECKPOINT_PLACES_SOUND;
        }
        verdict = CHECKPOINT_PLACES_UNKNOWN;
    }
    return verdict;
}
