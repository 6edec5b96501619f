/* The parts of the advice (tiers/advice.h) that the engine's own measuring needs. Only computes. */
#ifndef TIERS_PROFILER_ADVICE_H
#define TIERS_PROFILER_ADVICE_H

#include "tiers/advice.h"

/* Returns the share at `bytes` of a curve that ends at `bytes_all`. */
double advice_share(const struct tiers_cost_curve *curve, double bytes_all, double bytes);

/* Bends a predicted curve so that it passes through a measured point, and still rises. Its sizes
 * grow by at most the factor `stretch_max`. The curve ends at `bytes_all`, and stays as it is if the
 * point is not before that end. */
void advice_fit(struct tiers_cost_curve *curve, double bytes_all, struct tiers_cost_point measured,
                double stretch_max);

#endif
