/* A random sample of the reads of one reader, with their keys: for lists of the most read keys.
 * All functions belong to the reader's thread. */
#ifndef TIERS_OBSERVER_H
#define TIERS_OBSERVER_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* One read in this many is observed, on average. */
#define TIERS_OBSERVED_SHARE 64

struct tiers_observed {
    const void *key; /* Valid during the call */
    size_t key_len;
    enum tiers_tier tier; /* That answered */
    uint32_t weight;      /* It stands for weight * TIERS_OBSERVED_SHARE reads */
};

/* Runs inside the read. It must not use the reader. */
typedef void tiers_observer(void *context, const struct tiers_observed *read);

/* Samples the hits of user keys, those of tiers_reader_touch included. Peeks and absent keys do not
 * count. NULL ends it. */
void tiers_reader_observe(struct tiers_reader *reader, tiers_observer *observer, void *context);

/* For reads of tiers_reader_hits_add, whose keys only the caller knows. True once in
 * TIERS_OBSERVED_SHARE calls, at random, and never without an observer. */
bool tiers_reader_observer_draw(struct tiers_reader *reader);
/* Passes a read to the observer, after a draw that was true. */
void tiers_reader_observer_tell(struct tiers_reader *reader, const struct tiers_observed *read);

#ifdef __cplusplus
}
#endif

#endif
