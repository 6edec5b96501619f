/* Predicts the reads of an engine with other sizes of memory and SSD.
 *
 * The input of tiers/cost.h describes the SSD beside one size of memory. But memory also holds
 * values that the SSD lacks, so the cold reads depend on both sizes. An *advice* therefore has a
 * curve for their *joint size*: the larger tier, and what the smaller has besides, in bytes of the
 * SSD. More room in either tier never predicts more cold reads.
 *
 * Only tiers_advice_measure needs an engine. Any thread may call these functions.
 */
#ifndef TIERS_ADVICE_H
#define TIERS_ADVICE_H

#include "tiers/cost.h"

#ifdef __cplusplus
extern "C" {
#endif

/* When the warm tier exceeds its budget, values leave until only this share of it is used. */
#define TIERS_ADVICE_WARM_FILL (15.0 / 16)
/* The most SSD bytes for each stored byte of a value: half a page may take a whole one. */
#define TIERS_ADVICE_SSD_PER_BYTE_MAX 2.1

struct tiers_advice {
    /* As from tiers_cost_measure. Its value_curve holds for the present memory. */
    struct tiers_cost_input input;
    struct tiers_cost_measured measured;
    double warm_budget_bytes;            /* The present option warm_bytes */
    double warm_keys_share;              /* Of all keys, those whose values are on the SSD now */
    double loan_bytes;                   /* What the hot tier lends now (tiers_hot_loan_set) */
    struct tiers_cost_curve joint_curve; /* Share of reads that are not cold, by the joint size */
    /* What memory of each size is worth in the joint size, as a share of all values. */
    struct tiers_cost_curve memory_worth;
    double listed_share;  /* Of the cold reads, those that come from lists; 0 to 1 */
    double smaller_share; /* Scales what the smaller tier adds; 0 to 1 */
    /* If false, the engine has seen too few reads since its start or its last change of size, and
     * the curves are not to be trusted. */
    bool enough_reads;
    /* After enough reads, the hot tier still has room. It evicts nothing, so it misses only the first
     * read of a value. More memory would miss that too, and is predicted to gain nothing. */
    bool hot_has_room;
};

/* Fills in `advice` from a running engine. The prices, latencies, target and quantile of its input
 * stay as they are. Returns the same errors as tiers_cost_measure. */
TIERS_NODISCARD int tiers_advice_measure(struct tiers *tiers, struct tiers_advice *advice);

/* Returns the bytes that the option warm_bytes leaves to the values, beside the index. */
double tiers_advice_value_room(const struct tiers_advice *advice, double warm_bytes);

/* Estimates the bytes that `keys` keys of `key_bytes` each take in the cold tier beside their values.
 * `value_bytes` is the sum of those values, without compression. */
double tiers_advice_cold_extra_bytes(double keys, double key_bytes, double value_bytes);

/* Like tiers_cost_of and tiers_cost, for any size of memory. `warm_bytes` counts values only. */
TIERS_NODISCARD int tiers_advice_of(const struct tiers_advice *advice, double hot_bytes,
                                    double warm_bytes, struct tiers_cost_split *ret_split);
TIERS_NODISCARD int tiers_advice_cheapest(const struct tiers_advice *advice,
                                          struct tiers_cost *ret_cost);

/* Completes an advice that the caller has filled in without an engine, with a joint_curve from
 * tiers/reuse.h. Bends that curve so that the measured sizes have `share_cold` of cold reads, and
 * sets memory_worth, smaller_share and the input's value_curve. */
void tiers_advice_fit(struct tiers_advice *advice, double share_cold);

#ifdef __cplusplus
}
#endif

#endif
