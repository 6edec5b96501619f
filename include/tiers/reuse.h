/* Learns from a sequence of accesses which share of the reads a tier of any size would answer.
 *
 * Keys with a similar past and size form a class. For each class, and each age since a key's last
 * access, the model sums the reads and the room that these keys take over time. A tier is assumed
 * to keep each class up to the age that gives the most reads for its room, as the default placement
 * does. So the curve always rises, and a loop gains in proportion to the room. It is a little too
 * good, since it is made in hindsight: tiers_advice_fit (tiers/advice.h) corrects that.
 *
 * A model takes about 1 MiB. If the keys do not fit, it follows a sample of them. It needs no
 * engine, and is not thread-safe.
 */
#ifndef TIERS_REUSE_H
#define TIERS_REUSE_H

#include "tiers/cost.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The most points of a curve. The rest of a struct tiers_cost_curve stays free for the caller. */
#define TIERS_REUSE_POINTS_MAX (TIERS_COST_POINTS_MAX - 8)

struct tiers_reuse;

enum tiers_reuse_access { TIERS_REUSE_READ, TIERS_REUSE_WRITE, TIERS_REUSE_DELETE };

/* How a tier chooses what it keeps. */
enum tiers_reuse_order {
    TIERS_REUSE_READS_PER_BYTE,
    TIERS_REUSE_READS, /* By the expected reads, whatever the size */
    TIERS_REUSE_RECENCY,
};

struct tiers_reuse_tier {
    enum tiers_reuse_order order;
    /* All keys of the store, also those without any access: their number, and the sum of their
     * sizes as tiers_reuse_add gets them. */
    double keys;
    double bytes;
    double bytes_left_out; /* The part of each key's size that this tier need not hold */
    double tier_bytes;     /* What all keys would take in this tier. The curve ends there */
    /* The number of reads, faded like the model's. It may include reads that were not added, which
     * count as answered at any size. 0 takes the number from the added reads. */
    double reads;
};

/* Creates a model, or returns NULL if out of memory. */
struct tiers_reuse *tiers_reuse_new(void);
/* Frees the model, which may be NULL. */
void tiers_reuse_free(struct tiers_reuse *reuse);

/* Adds one access. The hash identifies the key, and must be well mixed. `bytes` is the key's size,
 * or 0 to leave it as it was; an access to an unknown key is then ignored. */
void tiers_reuse_add(struct tiers_reuse *reuse, uint64_t key_hash, uint32_t bytes,
                     enum tiers_reuse_access access);

/* Multiplies the weight of the accesses so far by `kept`, from 0 to 1. Keys keep their past, so 0
 * ends a warm-up. */
void tiers_reuse_fade(struct tiers_reuse *reuse, double kept);

/* Computes the curve of a tier. Returns 0 or TIERS_NO_MEMORY. */
TIERS_NODISCARD int tiers_reuse_curve(struct tiers_reuse *reuse,
                                      const struct tiers_reuse_tier *tier,
                                      struct tiers_cost_curve *ret_curve);

#ifdef __cplusplus
}
#endif

#endif
