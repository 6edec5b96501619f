/* Reports a random sample of one reader's reads, with their keys, so that the caller can list the
 * most read keys. Call all functions on the reader's thread. */
#ifndef TIERS_OBSERVER_H
#define TIERS_OBSERVER_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* One read in this many is observed, on average. */
#define TIERS_OBSERVED_SHARE 64

struct tiers_observed {
    const void *key; /* Valid only during the callback */
    size_t key_len;
    enum tiers_tier tier; /* The tier that answered the read */
    uint32_t weight;      /* This sample stands for weight * TIERS_OBSERVED_SHARE reads */
};

/* Callback for a sampled read. It runs inside the read, and must not use the reader. */
typedef void tiers_observer(void *context, const struct tiers_observed *read);

/* Sets the reader's observer; NULL removes it. The observer gets a sample of the successful reads
 * of user keys, including accesses that the caller reports with tiers_reader_touch. Reads of absent
 * keys are not sampled, nor are reads that count as no access (tiers_reader_peek). */
void tiers_reader_observe(struct tiers_reader *reader, tiers_observer *observer, void *context);
/* Sets a second observer, for the same share of the reads of absent user keys; NULL removes it. It
 * works only beside the first one, and gets its context. `tier` is always TIERS_TIER_HOT. */
void tiers_reader_observe_absent(struct tiers_reader *reader, tiers_observer *observer);

/* Decides whether to sample a read that the caller's own cache has answered
 * (tiers_reader_hits_add). The engine cannot sample such a read itself, because it does not see the
 * key. Returns true once in TIERS_OBSERVED_SHARE calls, at random, and never without an observer.
 */
bool tiers_reader_observer_draw(struct tiers_reader *reader);
/* Passes a read to the observer. Call it after tiers_reader_observer_draw has returned true. */
void tiers_reader_observer_tell(struct tiers_reader *reader, const struct tiers_observed *read);

#ifdef __cplusplus
}
#endif

#endif
