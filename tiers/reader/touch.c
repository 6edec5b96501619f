/* Peeks and touches. A peek (tiers_reader_peek) reads a key without counting an access, so it does
 * not affect placement, the choice of a value's tier. A touch (tiers_reader_touch) counts an access
 * to a key that the caller has read in another way, such as by listing a key range. Both use the
 * normal look-up (lookup.c), on the reader's thread.
 *
 * A touch reports no failure. If it cannot look a key up now, placement only misses one access.
 */
#include "reader/private.h"

#include "base/number.h"
#include "profiler/profiler.h"
#include "tiers/description.h"
#include "tiers/lists.h"
#include "tiers/repair.h"
#include "warm/block/codec.h"

/* Answers a peek with a record of the hot tier, and releases it. A packed record stays packed
 * there, since a peek is no sign of further reads. */
static int hot_peeked(struct tiers_reader *reader, const struct tiers_record *record,
                      const struct tiers_record **ret_record)
{
    reader->tier = TIERS_TIER_HOT;
    const int error = tiers_record_open(record, ret_record);
    tiers_record_release(record);
    return error;
}

int tiers_reader_peek(struct tiers_reader *reader, enum tiers_space space, const void *key,
                      size_t key_len, struct tiers_read *read,
                      const struct tiers_record **ret_record)
{
    if (key == NULL || key_len < 1 || !engine_key_fits(key_len)) {
        return TIERS_INVALID;
    }
    /* Try hot_peek first, because the normal look-up would tell the eviction policy of a hit. */
    const struct tiers_record *record = NULL;
    const enum hot_found found = hot_peek(reader->tiers->hot, record_key_hash(space, key, key_len),
                                          space, key, key_len, &record);
    if (found == HOT_HIT) {
        return hot_peeked(reader, record, ret_record);
    }
    if (found == HOT_TOMBSTONE) {
        const bool is_hidden = tiers_record_is_hidden(record);
        tiers_record_release(record);
        return is_hidden ? TIERS_CORRUPT : TIERS_NOT_FOUND;
    }
    const bool was_quiet = reader->quiet;
    reader->quiet = true;
    const int status = tiers_reader_get(reader, space, key, key_len, read, ret_record);
    reader->quiet = was_quiet;
    return status;
}

int tiers_reader_describe(struct tiers_reader *reader, enum tiers_space space, const void *key,
                          size_t key_len, bool peeks, struct tiers_read *read,
                          const struct tiers_record **ret_record)
{
    int status;
    reader->describes = true;
    if (peeks) {
        status = tiers_reader_peek(reader, space, key, key_len, read, ret_record);
    } else {
        status = tiers_reader_get(reader, space, key, key_len, read, ret_record);
    }
    reader->describes = false;
    return status;
}

int tiers_reader_peek_durable(struct tiers_reader *reader, enum tiers_space space, const void *key,
                              size_t key_len, struct tiers_read *read,
                              const struct tiers_record **ret_record)
{
    if (!engine_key_valid(space, key, key_len)) {
        return TIERS_INVALID;
    }
    struct reader_query query = {.space = space,
                                 .key = key,
                                 .key_len = key_len,
                                 .hash = record_key_hash(space, key, key_len),
                                 .skips_hot = true};
    struct warm_item item;
    enum reader_stage stage = READER_STAGE_WARM;
    const bool was_quiet = reader->quiet;
    reader->quiet = true;
    int status = reader_lookup(reader, &query, false, ret_record, &item, &stage);
    if (status == TIERS_PENDING) {
        status = reader_operation_begin(reader, &query, stage, &item, false, read, ret_record);
    }
    reader->quiet = was_quiet;
    return status;
}

int tiers_reader_peek_warm(struct tiers_reader *reader, enum tiers_space space, const void *key,
                           size_t key_len, const struct tiers_record **ret_record)
{
    if (!engine_key_valid(space, key, key_len)) {
        return TIERS_INVALID;
    }
    struct reader_query query = {.space = space,
                                 .key = key,
                                 .key_len = key_len,
                                 .hash = record_key_hash(space, key, key_len)};
    const struct tiers_record *record = NULL;
    const enum hot_found found =
        hot_peek(reader->tiers->hot, query.hash, space, key, key_len, &record);
    if (found == HOT_HIT) {
        return hot_peeked(reader, record, ret_record);
    }
    if (found == HOT_TOMBSTONE) {
        tiers_record_release(record);
    }
    struct warm_item item;
    enum reader_stage stage = READER_STAGE_WARM;
    const bool was_quiet = reader->quiet;
    reader->quiet = true;
    const int status = reader_lookup(reader, &query, true, ret_record, &item, &stage);
    reader->quiet = was_quiet;
    return status;
}

/* Gets a key's metadata from the hot tier or the warm index. Without `may_wait`, returns TIERS_BUSY
 * if that would probably wait for the SSD. */
static int meta_peek(struct tiers_reader *reader, enum tiers_space space, const void *key,
                     size_t key_len, bool may_wait, struct tiers_meta *ret_meta)
{
    if (!engine_key_valid(space, key, key_len)) {
        return TIERS_INVALID;
    }
    const struct tiers_record *record = NULL;
    const enum hot_found found = hot_peek(reader->tiers->hot, record_key_hash(space, key, key_len),
                                          space, key, key_len, &record);
    if (found != HOT_MISS) {
        *ret_meta = *tiers_record_meta(record);
        tiers_record_release(record);
        return found == HOT_HIT ? 0 : TIERS_NOT_FOUND;
    }
    struct warm_item item = {0};
    int error = warm_read_begin(reader->warm_read);
    if (error == 0) {
        const struct reader_query query = {.space = space, .key = key, .key_len = key_len};
        if (may_wait || reader_warm_at_hand(reader, &query)) {
            error = warm_get(reader->warm_read, space, key, key_len, &item);
        } else {
            error = TIERS_BUSY;
        }
        warm_read_end(reader->warm_read);
    }
    *ret_meta = item.meta;
    return error;
}

int tiers_reader_peek_meta(struct tiers_reader *reader, enum tiers_space space, const void *key,
                           size_t key_len, struct tiers_meta *ret_meta)
{
    return meta_peek(reader, space, key, key_len, true, ret_meta);
}

int tiers_reader_peek_meta_cached(struct tiers_reader *reader, enum tiers_space space,
                                  const void *key, size_t key_len, struct tiers_meta *ret_meta)
{
    return meta_peek(reader, space, key, key_len, false, ret_meta);
}

static void touch_done(struct tiers_read *, int status, const struct tiers_record *record)
{
    if (status == 0) {
        tiers_record_release(record);
    }
}

/* Counts an access to a cold value that the caller has already read, without reading the disk
 * again. Does nothing if the caller's value belongs to an earlier version. */
static void cold_touch(struct tiers_reader *reader, const struct reader_query *query,
                       const struct warm_item *item, const struct tiers_access *access)
{
    struct tiers_record *record = NULL;
    if (reader_record_make(query, item, access->value, access->value_len, &record) == 0) {
        reader_cold_answered(reader, query, record, &item->location);
        tiers_record_release(record);
    }
}

/* Counts one access by looking the key up, which may also move its value to a faster tier. If the
 * look-up needs a disk that is busy, the value stays where it is, and the statistics count a hit.
 */
static void key_touch(struct tiers_reader *reader, enum tiers_space space,
                      const struct tiers_access *access)
{
    struct reader_query query = {.space = space,
                                 .key = access->key,
                                 .key_len = access->key_len,
                                 .hash = record_key_hash(space, access->key, access->key_len),
                                 .access = access};
    const struct tiers_record *record = NULL;
    struct warm_item item;
    enum reader_stage stage = READER_STAGE_WARM;
    int status = reader_lookup(reader, &query, false, &record, &item, &stage);
    const bool is_cold = stage == READER_STAGE_COLD;

    if (status == TIERS_PENDING && is_cold && access->value != NULL) {
        cold_touch(reader, &query, &item, access);
    } else if (status == TIERS_PENDING) {
        query.access = NULL;
        warm_read_rest(reader->warm_read);
        /* Use at most half of the disk's read limit. The rest stays free for reads that a caller
         * waits for. */
        const bool has_room = (is_cold ? reader->n_cold : reader->n_warm) <
                              (reader->tiers->options.read_depth_max + 1) / 2;
        if (has_room) {
            status = reader_operation_begin(reader, &query, stage, &item, false, &reader->touch,
                                            &record);
        } else {
            status = TIERS_BUSY;
        }
    }
    if (status == 0) {
        tiers_record_release(record);
    } else if (status == TIERS_BUSY) {
        const bool is_cached = access->value == NULL;
        profiler_listed(reader->tiers->profiler, query.hash, access);
        engine_count(is_cached ? &reader->counters.hits_hot : &reader->counters.hits_warm, 1);
        reader_observe(reader, TIERS_OBSERVED_SHARE, space, access->key, access->key_len,
                       is_cached ? TIERS_TIER_HOT : TIERS_TIER_WARM);
    }
}

void tiers_reader_touch(struct tiers_reader *reader, enum tiers_space space,
                        const struct tiers_access *accesses, size_t n)
{
    const size_t n_cold = reader->n_cold;

    reader->touch.done = touch_done;
    for (size_t i = 0; i < n; i++) {
        if (accesses[i].key_len >= 1 && engine_key_fits(accesses[i].key_len)) {
            key_touch(reader, space, &accesses[i]);
        }
    }
    warm_read_rest(reader->warm_read);
    if (reader->n_cold > n_cold) {
        cold_reader_flush(reader->cold_reader);
    }
}

/* Whether the hot tier has the key, with a value that needs no decompression. */
static bool is_hot(struct hot *hot, uint64_t hash, const struct tiers_access *access)
{
    const struct tiers_record *record = NULL;
    const enum hot_found found =
        hot_peek(hot, hash, TIERS_SPACE_USER, access->key, access->key_len, &record);

    if (found == HOT_MISS) {
        return false;
    }
    const bool is_plain = !record->is_packed;
    tiers_record_release(record);
    return found == HOT_HIT && is_plain;
}

/* Does the work of tiers_reader_heat_add for at most TIERS_PREFETCH_MAX keys.
 *
 * A list reads warm values from the index even if the hot tier has them, unless they are
 * compressed. While that tier has room, the keys that it lacks are looked up, so that it gets them.
 * The others count as hot. A value that is too short to be compressed only gains heat, because a hot
 * copy would save later lists nothing. */
static void batch_heat_add(struct tiers_reader *reader, enum tiers_tier tier,
                           const struct tiers_access *accesses, size_t n)
{
    struct tiers *tiers = reader->tiers;
    const bool fills_hot = tier == TIERS_TIER_WARM && tiers->hot_has_room;
    uint64_t hashes[TIERS_PREFETCH_MAX], long_hashes[TIERS_PREFETCH_MAX];
    struct tiers_access missing[TIERS_PREFETCH_MAX];
    size_t n_long = 0, n_missing = 0, n_hot = 0;

    for (size_t i = 0; i < n; i++) {
        hashes[i] = record_key_hash(TIERS_SPACE_USER, accesses[i].key, accesses[i].key_len);
        heat_prefetch(tiers->heat, hashes[i]);
        if (fills_hot && accesses[i].value_len >= WARM_COMPRESSED_VALUE_MIN) {
            long_hashes[n_long++] = hashes[i];
        }
    }
    if (n_long > 0) {
        hot_prefetch(tiers->hot, long_hashes, n_long);
    }
    for (size_t i = 0; i < n; i++) {
        const struct tiers_access *access = &accesses[i];
        const bool belongs_in_hot = fills_hot && access->value_len >= WARM_COMPRESSED_VALUE_MIN;
        if (belongs_in_hot && !is_hot(tiers->hot, hashes[i], access)) {
            missing[n_missing++] = *access;
            continue;
        }
        const enum tiers_tier counted = belongs_in_hot ? TIERS_TIER_HOT : tier;
        n_hot += counted == TIERS_TIER_HOT;
        heat_touch_listed(tiers->heat, hashes[i]);
        profiler_listed(tiers->profiler, hashes[i], access);
        reader_observe(reader, TIERS_OBSERVED_SHARE, TIERS_SPACE_USER, access->key, access->key_len,
                       counted);
    }
    engine_count(&reader->counters.hits_hot, n_hot);
    engine_count(&reader->counters.hits_warm, n - n_hot - n_missing);
    if (n_missing > 0) {
        tiers_reader_touch(reader, TIERS_SPACE_USER, missing, n_missing);
    }
}

void tiers_reader_heat_add(struct tiers_reader *reader, enum tiers_tier tier,
                           const struct tiers_access *accesses, size_t n)
{
    for (size_t i = 0; i < n; i += TIERS_PREFETCH_MAX) {
        batch_heat_add(reader, tier, accesses + i, number_min(n - i, TIERS_PREFETCH_MAX));
    }
}

void tiers_reader_hits_add(struct tiers_reader *reader, size_t n)
{
    engine_count(&reader->counters.hits_hot, n);
}

void tiers_reader_scanned(struct tiers_reader *reader, enum tiers_tier tier, size_t n)
{
    profiler_scanned(reader->tiers->profiler, tier, n);
}

void tiers_reader_scan_sample(struct tiers_reader *reader, const struct tiers_access *access)
{
    profiler_listed(reader->tiers->profiler,
                    record_key_hash(TIERS_SPACE_USER, access->key, access->key_len), access);
}

uint64_t tiers_reader_budget(const struct tiers_reader *reader, enum tiers_tier tier)
{
    const struct engine_budgets *budgets = &reader->tiers->budgets;
    return tier == TIERS_TIER_HOT ? budgets->hot_bytes : budgets->warm_bytes;
}
