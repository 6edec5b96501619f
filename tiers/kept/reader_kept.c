/* Finds and reads kept versions: replaced versions of keys that the engine keeps until the program
 * has fetched them (include/tiers/kept.h). Runs on the caller's thread and blocks.
 *
 * A flush moves a version from the index's user space to its kept space, so a snapshot has the
 * version in one of the two. No snapshot stays open while the cold disk is read. If compaction has
 * moved the record meanwhile, it is looked up again.
 */
#include "base/number.h"
#include "cold/pack.h"
#include "cold/piece.h"
#include "engine/engine.h"
#include "kept/kept_versions.h"
#include "mover/mover.h"
#include "record/packed.h"
#include "repair/damaged_segments.h"
#include "tiers/purge.h"
#include "warm/block/item.h"

/* Limit for the bytes of one read. A hard disk transfers about this much in the time of one seek.
 */
#define READ_BYTES_MAX (1u << 20)

static struct tiers_kept kept_of(const void *key, size_t key_len, const struct warm_item *item)
{
    return (struct tiers_kept){.key = key,
                               .key_len = key_len,
                               .revision = item->meta.mod_revision,
                               .until = item->until,
                               .segment = item->cold ? item->location.segment : 0,
                               .offset = item->cold ? item->location.offset : 0,
                               .bytes = item->cold ? cold_share(&item->location, item->value_len)
                                                   : warm_stored_len(item)};
}

int tiers_kept_compare(const struct tiers_kept *a, const struct tiers_kept *b)
{
    return a->segment != b->segment ? (a->segment > b->segment ? 1 : -1)
                                    : (a->offset > b->offset) - (a->offset < b->offset);
}

static int item_find(struct warm_read *read, const void *key, size_t key_len, uint64_t revision,
                     struct warm_item *ret_item)
{
    int error = warm_get(read, WARM_SPACE_KEPT, key, key_len, ret_item);
    if (error == TIERS_NOT_FOUND || (error == 0 && ret_item->meta.mod_revision != revision)) {
        error = warm_get(read, TIERS_SPACE_USER, key, key_len, ret_item);
    }
    return error == 0 && ret_item->meta.mod_revision != revision ? TIERS_NOT_FOUND : error;
}

int tiers_kept_find(struct tiers *tiers, const void *key, size_t key_len, uint64_t before,
                    struct tiers_kept *ret_kept)
{
    struct warm_read *read = NULL;
    struct warm_item item = {0};
    uint64_t revision = 0, until = 0;
    const bool is_pending = kept_pending_find(tiers->kept, key, key_len, before, &revision, &until);
    if (!atomic_load(&tiers->kept->has_begun) ||
        !engine_key_valid(TIERS_SPACE_USER, key, key_len) ||
        (!is_pending && warm_kept_totals(tiers->warm).n == 0)) {
        return TIERS_NOT_FOUND;
    }
    int error = warm_snapshot_open(tiers->warm, &read);
    if (error == 0) {
        if (is_pending) {
            error = item_find(read, key, key_len, revision, &item);
        } else {
            error = warm_get(read, WARM_SPACE_KEPT, key, key_len, &item);
        }
    }
    warm_read_close(read);
    if (error) {
        return error;
    }
    if (is_pending) {
        item.until = until;
    }
    if (item.meta.mod_revision >= before || kept_is_erased(tiers->kept, key, key_len, item.until)) {
        return TIERS_NOT_FOUND;
    }
    *ret_kept = kept_of(key, key_len, &item);
    return 0;
}

int tiers_kept_each(struct tiers *tiers, const void *after, size_t after_len,
                    bool (*visit)(void *context, const struct tiers_kept *kept), void *context)
{
    struct warm_read *read = NULL;
    if (!atomic_load(&tiers->kept->has_begun)) {
        return TIERS_BUSY;
    }
    int error = warm_snapshot_open(tiers->warm, &read);
    for (bool is_enough = false; error == 0 && !is_enough;) {
        struct warm_item item;
        error = warm_next(read, WARM_SPACE_KEPT, after, after_len, &after, &after_len, &item);
        if (error == 0 && !kept_is_erased(tiers->kept, after, after_len, item.until)) {
            const struct tiers_kept kept = kept_of(after, after_len, &item);
            is_enough = visit(context, &kept);
        }
    }
    warm_read_close(read);
    return error;
}

bool tiers_kept_is_away(struct tiers *tiers, const struct tiers_kept *version)
{
    const struct cold_location place = {
        .segment = version->segment, .offset = version->offset, .bytes = version->bytes};
    return place.segment != 0 && damaged_segment_is_noted(tiers->mover, place.segment) &&
           cold_place_is_away(tiers->cold, &place);
}

/* ---- Reading the values of kept versions ---- */

struct reading {
    struct tiers *tiers;
    struct warm_read *read;
    struct cold_piece *piece; /* The bytes last read from the cold disk, or NULL */
    bool has_sought;
    bool describes, wants_packed;
    const struct tiers_packed *packed; /* The version last read, in compressed form; or NULL */

    /* The caller's callback: one of these two is set. */
    void (*take)(void *context, size_t i, int status, const struct tiers_record *record);
    void (*take_packed)(void *context, size_t i, int status, const struct tiers_record *record,
                        const struct tiers_packed *packed);
    void *context;
};

static int record_make(const struct tiers_kept *version, const struct warm_item *item,
                       const void *value, const struct tiers_record **ret_record)
{
    struct tiers_record *record = NULL;
    const int error =
        record_checked_new(TIERS_SPACE_USER, version->key, version->key_len, value, item->value_len,
                           &item->meta, &item->claims, item->digest, &record);
    *ret_record = record;
    return error;
}

/* Looks up the version's item in the warm index. If the value is stored there and not in the cold
 * tier, or if a description is enough, also makes *ret_record from it. */
static int item_take(struct reading *reading, const struct tiers_kept *version,
                     struct warm_item *ret_item, const struct tiers_record **ret_record)
{
    const void *value = NULL;
    /* Check whether a purge (a request to erase old values) covers this version. Do so before
     * taking the snapshot. The request is forgotten once its versions are deleted, so a later check
     * could miss it while the snapshot still has the version. */
    if (kept_is_erased(reading->tiers->kept, version->key, version->key_len, version->until)) {
        return TIERS_NOT_FOUND;
    }
    int error = warm_read_refresh(reading->read);
    if (error) {
        return error;
    }
    error = item_find(reading->read, version->key, version->key_len, version->revision, ret_item);
    if (error) {
        return error;
    }
    if (reading->describes && !ret_item->is_substitute && ret_item->meta.version != 0 &&
        !warm_item_is_lost(ret_item)) {
        *ret_record =
            record_description_new(TIERS_SPACE_USER, version->key, version->key_len,
                                   ret_item->value_len, &ret_item->meta, &ret_item->claims);
        return *ret_record != NULL ? 0 : TIERS_NO_MEMORY;
    }
    if (ret_item->cold) {
        return 0;
    }
    warm_value_prefetch(ret_item);
    error = warm_value(reading->read, ret_item, &value);
    if (error) {
        return error;
    }
    error = record_make(version, ret_item, value, ret_record);
    if (error == 0 && reading->wants_packed && ret_item->frame != NULL) {
        reading->packed = warm_packed(reading->read, ret_item);
    }
    return error;
}

/* Reads the cold record at `place` into reading->piece. The same disk read covers the following
 * `versions`, as far as they lie within READ_BYTES_MAX. */
static int piece_open(struct reading *reading, const struct cold_location *place,
                      const struct tiers_kept *versions, size_t n)
{
    uint64_t end = place->offset + place->bytes;
    for (size_t i = 1;
         i < n && versions[i].segment == place->segment && versions[i].offset >= place->offset &&
         versions[i].offset + versions[i].bytes - place->offset <= READ_BYTES_MAX;
         i++) {
        /* A version tells only its share of a pack, so allow for the largest pack. */
        const bool may_be_member =
            versions[i].offset > place->offset && versions[i].bytes < COLD_PACK_BYTES_MAX;
        end = number_max(end, versions[i].offset +
                                  (may_be_member ? COLD_PACK_BYTES_MAX : versions[i].bytes));
    }
    if (reading->piece != NULL) {
        cold_piece_close(reading->piece);
        reading->piece = NULL;
    }
    reading->has_sought = true;
    warm_read_rest(reading->read);
    return cold_piece_read_to(reading->tiers->cold, place->segment, place->offset, end,
                              &reading->piece);
}

/* Copies the frame of a cold record. Returns NULL on failure. */
static const struct tiers_packed *
cold_packed(struct cold_piece *piece, const struct warm_item *item, const struct cold_frame *frame)
{
    struct tiers_packed packed = {.meta = item->meta,
                                  .claims = item->claims,
                                  .digest = item->digest,
                                  .value_len = item->value_len,
                                  .frame_len = (uint32_t)frame->n_bytes,
                                  .frame = frame->bytes};
    if (frame->dictionary != 0) {
        packed.dictionary = cold_piece_dictionary(piece, frame->dictionary);
        if (packed.dictionary == NULL) {
            return NULL;
        }
    }
    return packed_copy(&packed);
}

static int cold_take(struct reading *reading, const struct tiers_kept *version,
                     const struct warm_item *item, const struct tiers_record **ret_record)
{
    struct cold_item record;
    const uint64_t key_hash = record_key_hash(TIERS_SPACE_USER, version->key, version->key_len);
    int error = cold_piece_get(reading->piece, &item->location, key_hash, &record);
    if (error) {
        return error;
    }
    if (record.value_len != item->value_len) {
        return TIERS_CORRUPT;
    }
    error = record_make(version, item, record.value, ret_record);
    if (error == 0 && reading->wants_packed && record.frame.bytes != NULL) {
        reading->packed = cold_packed(reading->piece, item, &record.frame);
    }
    return error;
}

/* Reads versions[0] into *ret_record. Returns TIERS_PENDING if that would need a second seek in
 * this call of versions_read.
 *
 * If the cold record is missing or fails its check, compaction may have moved it, so the version is
 * looked up again. If the index still has the same location, the record is reported as damaged.
 */
static int version_read(struct reading *reading, const struct tiers_kept *versions, size_t n,
                        const struct tiers_record **ret_record)
{
    struct cold_location failed = {0};
    for (;;) {
        struct warm_item item;
        int error = item_take(reading, versions, &item, ret_record);
        if (error || *ret_record != NULL) {
            return error;
        }
        const struct cold_location *place = &item.location;
        if (place->segment == failed.segment && place->offset == failed.offset) {
            mover_report_damage(reading->tiers->mover, place);
            warm_read_rest(reading->read);
            return cold_place_is_away(reading->tiers->cold, place) ? TIERS_IO : TIERS_CORRUPT;
        }
        if (reading->piece == NULL || !cold_piece_has(reading->piece, place)) {
            if (reading->has_sought && failed.segment == 0) {
                return TIERS_PENDING;
            }
            error = piece_open(reading, place, versions, n);
        }
        if (error == 0) {
            error = cold_take(reading, versions, &item, ret_record);
        }
        if (error != TIERS_CORRUPT && error != TIERS_STALE && error != TIERS_NOT_FOUND) {
            return error;
        }
        failed = *place;
    }
}

/* Passes the result for version `i` to the caller's callback. */
static void result_give(struct reading *reading, size_t i, int status,
                        const struct tiers_record *record)
{
    if (reading->take != NULL) {
        reading->take(reading->context, i, status, record);
        return;
    }
    reading->take_packed(reading->context, i, status, record, reading->packed);
    tiers_packed_release(reading->packed);
    reading->packed = NULL;
}

static size_t versions_read(struct reading *reading, const struct tiers_kept *versions, size_t n)
{
    const int error = warm_read_open(reading->tiers->warm, &reading->read);
    if (error) {
        for (size_t i = 0; i < n; i++) {
            result_give(reading, i, error, NULL);
        }
        return n;
    }
    size_t i = 0;
    for (uint64_t bytes = 0; i < n && bytes < READ_BYTES_MAX; i++) {
        const struct tiers_record *record = NULL;
        const int status = version_read(reading, versions + i, n - i, &record);
        if (status == TIERS_PENDING) {
            break;
        }
        /* End the snapshot first, because the callback may wait for a disk. */
        warm_read_rest(reading->read);
        result_give(reading, i, status, record);
        if (record != NULL) {
            bytes += reading->has_sought ? 0 : record->charge;
            tiers_record_release(record);
        }
    }
    if (reading->piece != NULL) {
        cold_piece_close(reading->piece);
    }
    warm_read_close(reading->read);
    return i;
}

size_t tiers_kept_read(struct tiers *tiers, const struct tiers_kept *versions, size_t n,
                       void (*take)(void *context, size_t i, int status,
                                    const struct tiers_record *record),
                       void *context)
{
    struct reading reading = {.tiers = tiers, .take = take, .context = context};
    return versions_read(&reading, versions, n);
}

size_t tiers_kept_describe(struct tiers *tiers, const struct tiers_kept *versions, size_t n,
                           void (*take)(void *context, size_t i, int status,
                                        const struct tiers_record *record),
                           void *context)
{
    struct reading reading = {.tiers = tiers, .describes = true, .take = take, .context = context};
    return versions_read(&reading, versions, n);
}

size_t tiers_kept_read_packed(struct tiers *tiers, const struct tiers_kept *versions, size_t n,
                              void (*take)(void *context, size_t i, int status,
                                           const struct tiers_record *record,
                                           const struct tiers_packed *packed),
                              void *context)
{
    const uint64_t last_purge = tiers_purge_last(tiers);
    struct reading reading = {.tiers = tiers,
                              .wants_packed = tiers_purged(tiers) >= last_purge,
                              .take_packed = take,
                              .context = context};
    return versions_read(&reading, versions, n);
}
