/* Checks each cold record of a checkpoint against the digest in its *item*, the key's entry in the
 * index. See checkpoint/audit.h.
 *
 * A record's own checksum is not enough: earlier releases moved values to the cold tier unchecked,
 * so a damaged value could get a valid checksum.
 */
#include "checkpoint/audit.h"

#include "record/record.h"

/* Checks one record. Marks it if no item points to it, and calls `misfit` if its revision or digest
 * differs from the item's. A record whose value cannot be decoded is left out of `live_bytes`. */
static int record_audit(void *context, const struct cold_item *record)
{
    struct checkpoint_audit *audit = context;
    const struct cold_location *place = &record->location;
    const void *value = NULL;
    struct warm_item item;
    enum checkpoint_places_verdict verdict = CHECKPOINT_PLACES_UNKNOWN;
    if (audit->places != NULL) {
        verdict = checkpoint_places_judge(audit->places, &audit->stream, record);
    }
    if (verdict == CHECKPOINT_PLACES_SOUND) {
        audit->live_bytes += cold_share(place, record->value_len);
        return 0;
    }
    int error = TIERS_NOT_FOUND;
    if (verdict == CHECKPOINT_PLACES_UNKNOWN) {
        error = audit->find(audit->context, record, &item);
    }
    if (error != 0 && error != TIERS_NOT_FOUND) {
        return error;
    }
    if (error || !item.cold || item.location.segment != place->segment ||
        item.location.offset != place->offset || item.location.bytes != place->bytes ||
        item.location.plain_bytes != place->plain_bytes) {
        cold_stream_mark(&audit->stream);
        return 0;
    }
    error = cold_stream_value(&audit->stream, &value);
    if (error) {
        return error == TIERS_CORRUPT ? 0 : error;
    }
    audit->live_bytes += cold_share(place, item.value_len);
    if (record->meta.mod_revision == item.meta.mod_revision &&
        record_digest_fits(item.digest, record->space, record->key, record->key_len, value,
                           record->value_len, &item.meta, &item.claims)) {
        return 0;
    }
    return audit->misfit(audit->context, record, &item);
}

static int dead_tell(void *context, uint64_t offset)
{
    const struct checkpoint_audit *audit = context;
    if (audit->dead == NULL) {
        return 0;
    }
    return audit->dead(audit->context, offset);
}

void checkpoint_audit_begin(struct checkpoint_audit *audit, uint64_t segment)
{
    audit->stream.visit = record_audit;
    audit->stream.marked = dead_tell;
    audit->stream.context = audit;
    cold_stream_begin(&audit->stream, segment);
}

int checkpoint_report(int (*report)(void *context, const struct tiers_damaged *damaged),
                      void *context, enum tiers_space space, const void *key, size_t key_len,
                      const struct warm_item *item)
{
    if (report == NULL) {
        return 0;
    }
    struct tiers_damaged damaged = {.space = space,
                                    .value_len = item->value_len,
                                    .revision = item->meta.mod_revision,
                                    .digest = item->digest,
                                    .key_len = key_len};
    memcpy(damaged.key, key, key_len);
    return report(context, &damaged);
}
