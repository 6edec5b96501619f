/* The sums of a reuse model (tiers/reuse.h): reuse.c collects them, and reuse_sums.c makes a curve
 * of them. Time is counted in reads. All sums are extrapolated from the sample to all keys. */
#ifndef TIERS_PROFILER_REUSE_SUMS_H
#define TIERS_PROFILER_REUSE_SUMS_H

#include "tiers/reuse.h"

#define REUSE_SUMS_SIZES 10
#define REUSE_SUMS_PASTS 16
#define REUSE_SUMS_AGES  64

/* What is known of a key's accesses. The pasts from REUSE_SUMS_GAP_FIRST on are for keys with
 * several reads, by the usual gap between them. */
enum reuse_sums_past {
    REUSE_SUMS_WRITTEN_UNREAD,
    REUSE_SUMS_WRITTEN,
    REUSE_SUMS_READ_ONCE,
    REUSE_SUMS_GAP_FIRST,
};

/* The first class of ages ends here, and each further one is longer by the root of two. */
#define REUSE_SUMS_AGE_FIRST 16.0

struct reuse_sums_cell {
    double reads;
    double key_time;  /* The number of keys in this cell, integrated over time */
    double byte_time; /* The same for their sizes */
};

struct reuse_sums {
    struct reuse_sums_cell cells[REUSE_SUMS_PASTS][REUSE_SUMS_SIZES][REUSE_SUMS_AGES];
    /* The reads of keys without a known past, and the sizes of these keys. */
    double first_reads[REUSE_SUMS_SIZES];
    double first_bytes[REUSE_SUMS_SIZES];
    double reads;
    double time;
};

size_t reuse_sums_age_class(double age);

void reuse_sums_fade(struct reuse_sums *sums, double kept);

/* Like tiers_reuse_curve. */
[[nodiscard]] int reuse_sums_curve(const struct reuse_sums *sums,
                                   const struct tiers_reuse_tier *tier,
                                   struct tiers_cost_curve *ret_curve);

#endif
