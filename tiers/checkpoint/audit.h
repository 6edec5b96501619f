/* Checks the cold records of a checkpoint against their items. The sender and every receiver do it in the same way.
 * One thread. */
#ifndef TIERS_CHECKPOINT_AUDIT_H
#define TIERS_CHECKPOINT_AUDIT_H

#include "cold/stream.h"
#include "tiers/repair.h"
#include "warm/warm.h"

struct checkpoint_audit {
    /* The item that may point to this record. Records come in the order of their places. TIERS_NOT_FOUND: none. */
    int (*find)(void *context, const struct cold_item *record, struct warm_item *ret_item);
    /* Learns of a live record that has passed its checksum, but does not fit its digest. */
    int (*misfit)(void *context, const struct cold_item *record, const struct warm_item *item);
    /* Learns of a record that no item points to. May be NULL. */
    void (*dead)(void *context, const struct cold_location *place);
    void *context;
    uint64_t
        live_bytes; /* Of the live records so far, misfits included. A missing one shows here */
    struct cold_stream stream; /* The caller feeds it */
};

/* Set the functions and their context before, and the rest to zero. At the end free the stream. */
void checkpoint_audit_begin(struct checkpoint_audit *audit, uint64_t segment);

/* Calls `report`, if there is one. */
int checkpoint_report(int (*report)(void *context, const struct tiers_damaged *damaged),
                      void *context, enum tiers_space space, const void *key, size_t key_len,
                      const struct warm_item *item);

#endif
