/* Reads a key's current version from the hot tier, or from its index entry. The applier (engine.c)
 * and its preloads (preload.c) both need that before a write. engine.h has the contracts. */
#include "cold/dictionary.h"
#include "engine/engine.h"
#include "tiers/repair.h"

/* The longest value that engine_short_record reads, and the longest frame that engine_short_packed
 * reads. */
#define SHORT_VALUE_BYTES_MAX 4096

const struct tiers_record *engine_current_held(struct tiers *tiers, uint64_t hash,
                                               enum tiers_space space, const void *key,
                                               size_t key_len, struct engine_current *ret_current)
{
    const struct tiers_record *record = NULL;
    switch (hot_peek(tiers->hot, hash, space, key, key_len, &record)) {
    case HOT_HIT:
        *ret_current = (struct engine_current){.exists = true,
                                               .value_len = record->value_len,
                                               .digest = tiers_record_digest(record),
                                               .meta = *tiers_record_meta(record)};
        if (record->has_claims) {
            ret_current->claims = *tiers_record_claims(record);
        }
        return record;
    case HOT_TOMBSTONE:
    case HOT_HIDDEN:
        *ret_current = (struct engine_current){.is_hidden = tiers_record_is_hidden(record)};
        return record;
    case HOT_MISS:
        break;
    }
    return NULL;
}

bool engine_current_hot(struct tiers *tiers, uint64_t hash, enum tiers_space space, const void *key,
                        size_t key_len, struct engine_current *ret_current)
{
    const struct tiers_record *held =
        engine_current_held(tiers, hash, space, key, key_len, ret_current);
    if (held == NULL) {
        return false;
    }
    tiers_record_release(held);
    return true;
}

const struct tiers_record *engine_short_record(struct warm_read *read, const void *key,
                                               size_t key_len, const struct warm_item *item)
{
    const void *value = NULL;
    if (item->cold || item->value_len > SHORT_VALUE_BYTES_MAX ||
        warm_value(read, item, &value) != 0) {
        return NULL;
    }
    struct tiers_record *record = NULL;
    (void)record_checked_new(TIERS_SPACE_USER, key, key_len, value, item->value_len, &item->meta,
                             &item->claims, item->digest, &record);
    return record;
}

const struct tiers_packed *engine_short_packed(struct warm_read *read, const struct warm_item *item)
{
    if (item->cold || item->frame == NULL) {
        return NULL;
    }
    if (item->frame_len > SHORT_VALUE_BYTES_MAX || item->value_len > COLD_DICTIONARY_VALUE_MAX) {
        return NULL;
    }
    return warm_packed(read, item);
}
