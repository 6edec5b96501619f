/* Checks each cold record of a checkpoint against its *item*, the key's entry in the index. A
 * record is *live* if an item points to it. The sender and every receiver check in the same way.
 * Only one thread may use a struct checkpoint_audit. */
#ifndef TIERS_CHECKPOINT_AUDIT_H
#define TIERS_CHECKPOINT_AUDIT_H

#include "checkpoint/places.h"
#include "cold/stream.h"
#include "tiers/repair.h"
#include "warm/warm.h"

struct checkpoint_audit {
    /* Looks up the item that may point to this record, or returns TIERS_NOT_FOUND. Records come in
     * the order of segment, offset and key. */
    int (*find)(void *context, const struct cold_item *record, struct warm_item *ret_item);
    /* Called for a live record that passes its checksum, but does not match its item's digest. */
    int (*misfit)(void *context, const struct cold_item *record, const struct warm_item *item);
    /* Called after a record that no item points to, or a pack with such members. It may call
     * cold_stream_blank. May be NULL. */
    int (*dead)(void *context, uint64_t offset);
    void *context;
    /* Spares `find` the records that are sound or dead. May be NULL. */
    struct checkpoint_places *places;
    /* The total share of the live records so far, including those given to `misfit`. If the final
     * total is below what the index expects, a record is missing or damaged. */
    uint64_t live_bytes;
    struct cold_stream stream; /* The caller feeds the segment's bytes into this parser */
};

/* Starts the check of a segment. Before the first call, set the fields up to `places`, and zero
 * the others. Free `stream` after the last segment. */
void checkpoint_audit_begin(struct checkpoint_audit *audit, uint64_t segment);

/* Describes the item's value as a struct tiers_damaged, and passes that to `report`. Returns the
 * callback's result, or 0 if `report` is NULL. */
[[nodiscard]] int checkpoint_report(int (*report)(void *context,
                                                  const struct tiers_damaged *damaged),
                                    void *context, enum tiers_space space, const void *key,
                                    size_t key_len, const struct warm_item *item);

#endif
