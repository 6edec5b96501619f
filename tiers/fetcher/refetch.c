/* Brings the cold values of the keys in use back into memory after a start (see refetch.h).
 *
 * The list is handled in *portions*, as large as the memory for their locations allows. One portion
 * covers the whole list, unless its values are small or memory has shrunk. Each takes these steps:
 *
 * 1. Look its keys up in the index. Skip those that are gone, warm, or in memory already.
 * 2. Sort the locations, and read them in one *sweep* over the disk. One read covers all values
 *    within a megabyte, since a hard disk passes over that much in the time of a seek.
 * 3. Compare each value with the index again, and admit it to the hot tier as a passing value
 *    (mover/passing.h). This counts as no read.
 *
 * The values return to memory, where they were, and not to the SSD. If both tiers are of similar
 * size, the SSD has no room for them beside the other keys in use. If memory has shrunk, it evicts
 * the first values again, and the placement policy judges them for the SSD.
 *
 * A state from a transfer or a restore has no list. It gets the sender's access statistics, and the
 * leader's hints (hints.h).
 *
 * Failures: a read fails if compaction has moved its records, or the disk is at fault. The portion
 * is then repeated, up to SWEEPS_MAX times. Readers and the scrubber report any damage.
 */
#include "fetcher/refetch.h"

#include "base/number.h"
#include "cold/piece.h"
#include "cold/read_queue.h"
#include "fetcher/in_use_file.h"
#include "mover/private.h"
#include "reader/private.h"

#include <stdlib.h>

/* A portion has at most one location for this many bytes of the hot tier, within this range. */
#define HOT_BYTES_PER_PLACE 1024
#define PLACES_MIN          (16u << 10)
#define PLACES_MAX          (2u << 20)

/* The most keys that one step looks up, or brings back. */
#define STEP_KEYS 1024

#define SWEEPS_MAX 3

struct place {
    struct cold_location location;
    uint64_t key_hash;
};

struct refetch {
    struct tiers *tiers;
    struct in_use_reader *list; /* NULL if there is nothing more to do */
    uint64_t returned_bytes;

    /* The current portion. */
    uint64_t position; /* Where it begins in the list */
    bool is_last;
    struct place *places;
    size_t n_places, capacity;
    bool is_sweeping; /* The look-ups are done, and `places` is sorted */
    size_t n_swept;
    bool has_missed; /* A read of this sweep has failed */
    unsigned sweeps;
};

struct refetch *refetch_new(struct tiers *tiers, const char *directory)
{
    struct refetch *refetch = calloc(1, sizeof(*refetch));
    if (refetch == NULL) {
        return NULL;
    }
    refetch->tiers = tiers;
    refetch->list = in_use_reader_open(directory);
    if (refetch->list != NULL) {
        refetch->position = in_use_reader_position(refetch->list);
    }
    return refetch;
}

void refetch_free(struct refetch *refetch)
{
    if (refetch != NULL) {
        in_use_reader_close(refetch->list);
        free(refetch->places);
        free(refetch);
    }
}

bool refetch_rest_open(const struct refetch *refetch, struct in_use_reader **ret_rest)
{
    if (refetch->list == NULL) {
        *ret_rest = NULL;
        return true;
    }
    *ret_rest = in_use_reader_copy(refetch->list, refetch->position);
    return *ret_rest != NULL;
}

bool refetch_is_in_memory(struct tiers *tiers, struct tiers_key key)
{
    const struct tiers_record *record = NULL;
    const uint64_t hash = record_key_hash(TIERS_SPACE_USER, key.bytes, key.len);
    if (hot_peek(tiers->hot, hash, TIERS_SPACE_USER, key.bytes, key.len, &record) == HOT_MISS) {
        return false;
    }
    tiers_record_release(record);
    return true;
}

/* ---- Portions ---- */

/* Takes the memory for a portion's locations from the hot tier's budget. Returns false on failure.
 */
static bool places_allocate(struct refetch *refetch)
{
    struct tiers *tiers = refetch->tiers;
    const uint64_t wanted = number_min(in_use_reader_keys(refetch->list),
                                       tiers->budgets.hot_limit_bytes / HOT_BYTES_PER_PLACE);
    refetch->capacity = (size_t)number_max(PLACES_MIN, number_min(wanted, PLACES_MAX));
    /* Sorting may need as much memory again. */
    tiers->refetch_bytes = 2 * refetch->capacity * sizeof(*refetch->places);
    engine_memory_reserve(tiers);
    refetch->places = calloc(refetch->capacity, sizeof(*refetch->places));
    return refetch->places != NULL;
}

static void refetch_end(struct refetch *refetch)
{
    struct tiers *tiers = refetch->tiers;
    in_use_reader_close(refetch->list);
    free(refetch->places);
    *refetch = (struct refetch){.tiers = tiers};
    tiers->refetch_bytes = 0;
    engine_memory_reserve(tiers);
}

/* Goes on to the same portion if values of it were missed, else to the next one. */
static void sweep_end(struct refetch *refetch)
{
    if (refetch->has_missed && ++refetch->sweeps < SWEEPS_MAX) {
        in_use_reader_seek(refetch->list, refetch->position);
    } else if (refetch->is_last) {
        refetch_end(refetch);
        return;
    } else {
        refetch->position = in_use_reader_position(refetch->list);
        refetch->sweeps = 0;
    }
    refetch->is_last = refetch->is_sweeping = refetch->has_missed = false;
    refetch->n_places = refetch->n_swept = 0;
}

/* ---- Finding the locations ---- */

/* Adds the location of the key's value to the portion, if a read of the key would need it. */
static void key_look_up(struct refetch *refetch, struct warm_read *read, struct tiers_key key)
{
    struct warm_item item;
    if (!engine_key_fits(key.len) || refetch_is_in_memory(refetch->tiers, key)) {
        return;
    }
    if (warm_get(read, TIERS_SPACE_USER, key.bytes, key.len, &item) == 0 && item.cold) {
        refetch->places[refetch->n_places++] =
            (struct place){item.location, record_key_hash(TIERS_SPACE_USER, key.bytes, key.len)};
    }
}

static int places_compare(const void *a, const void *b)
{
    const struct place *left = a, *right = b;
    return cold_location_compare(&left->location, &right->location);
}

bool refetch_look_up_step(struct refetch *refetch, struct warm_read *read)
{
    if (refetch->list == NULL || refetch->is_sweeping) {
        return false;
    }
    if (refetch->places == NULL && !places_allocate(refetch)) {
        refetch_end(refetch);
        return false;
    }
    if (warm_read_begin(read) != 0) {
        return false;
    }
    for (unsigned i = 0; i < STEP_KEYS && !refetch->is_sweeping; i++) {
        struct tiers_key key;
        refetch->is_last = !in_use_reader_next(refetch->list, &key);
        if (!refetch->is_last) {
            key_look_up(refetch, read, key);
        }
        refetch->is_sweeping = refetch->is_last || refetch->n_places == refetch->capacity;
    }
    warm_read_end(read);
    if (!refetch->is_sweeping) {
        return true;
    }
    qsort(refetch->places, refetch->n_places, sizeof(*refetch->places), places_compare);
    if (refetch->n_places == 0) {
        sweep_end(refetch);
    }
    return refetch->list != NULL && !refetch->is_sweeping;
}

/* ---- Reading the values ---- */

/* Brings back a value that was read from the cold disk, if it is its key's current version and
 * still cold. Returns whether it did. */
static bool value_return(struct refetch *refetch, struct warm_read *read,
                         const struct cold_item *found)
{
    struct tiers *tiers = refetch->tiers;
    struct reader_query query = {.space = TIERS_SPACE_USER,
                                 .key = found->key,
                                 .key_len = found->key_len,
                                 .hash =
                                     record_key_hash(TIERS_SPACE_USER, found->key, found->key_len)};
    const struct tiers_record *present = NULL;
    const enum hot_found in_hot = hot_get(tiers->hot, query.hash, query.space, query.key,
                                          query.key_len, &present, &query.ticket);
    if (in_hot == HOT_HIT) {
        tiers_record_release(present);
    }
    /* The snapshot must begin after the ticket was taken (hot/hot.h). */
    if (in_hot != HOT_MISS || warm_read_begin(read) != 0) {
        return false;
    }
    struct warm_item item;
    const int error = warm_get(read, query.space, query.key, query.key_len, &item);
    warm_read_end(read);
    struct tiers_record *record = NULL;
    if (error || !item.cold ||
        reader_record_make(&query, &item, found->value, found->value_len, &record) != 0) {
        return false;
    }
    if (!passing_readmit(tiers->mover, query.hash, query.ticket, record, &item.location)) {
        (void)mover_offer(tiers->mover, record, cold_share(&item.location, item.value_len));
    }
    refetch->returned_bytes += record->charge;
    tiers_record_release(record);
    return true;
}

/* Returns how many of the `n` places one read covers: at least the first. */
static size_t places_of_a_read(const struct place *places, size_t n)
{
    const struct cold_location *first = &places[0].location;
    size_t i = 1;
    for (; i < n && i < STEP_KEYS; i++) {
        const struct cold_location *next = &places[i].location;
        if (next->segment != first->segment ||
            next->offset + next->bytes - first->offset > COLD_READ_MERGED_BYTES_MAX) {
            break;
        }
    }
    return i;
}

/* Reads `n` neighbouring places at once, and brings their values back. */
static struct refetch_outcome places_read(struct refetch *refetch, struct warm_read *read,
                                          const struct place *places, size_t n)
{
    const struct cold_location *first = &places[0].location, *last = &places[n - 1].location;
    struct cold_piece *piece = NULL;
    const uint64_t begin_ms = engine_now_ms(refetch->tiers);
    const int error = cold_piece_read_to(refetch->tiers->cold, first->segment, first->offset,
                                         last->offset + last->bytes, &piece);
    struct refetch_outcome outcome = {.disk_ms = engine_now_ms(refetch->tiers) - begin_ms};
    if (error) {
        refetch->has_missed = true;
        return outcome;
    }
    for (size_t i = 0; i < n; i++) {
        struct cold_item found;
        if (cold_piece_get(piece, &places[i].location, places[i].key_hash, &found) == 0) {
            outcome.keys += value_return(refetch, read, &found);
        }
    }
    cold_piece_close(piece);
    return outcome;
}

bool refetch_read_is_due(const struct refetch *refetch)
{
    /* Values that find no room in memory queue for promotion. Let the mover keep up with them. */
    return refetch->is_sweeping && !mover_promote_is_full(refetch->tiers->mover);
}

struct refetch_outcome refetch_read_step(struct refetch *refetch, struct warm_read *read)
{
    const struct engine_budgets *budgets = &refetch->tiers->budgets;
    const struct place *places = refetch->places + refetch->n_swept;
    const size_t n = places_of_a_read(places, refetch->n_places - refetch->n_swept);
    const struct refetch_outcome outcome = places_read(refetch, read, places, n);
    refetch->n_swept += n;
    if (refetch->returned_bytes >= budgets->hot_limit_bytes + budgets->warm_bytes) {
        /* The tiers have shrunk. Further values could only displace those that have returned. */
        refetch_end(refetch);
    } else if (refetch->n_swept == refetch->n_places) {
        sweep_end(refetch);
    }
    return outcome;
}
