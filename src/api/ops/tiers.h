/* Three endpoints about the tiers:
 *
 *   GET /tiers        how much data each tier holds, and why
 *   GET /tiers/curve  the predicted hit rate by memory size, for each eviction policy
 *   GET /tiers/cost   the cheapest tier sizes that meet a latency target
 */
#ifndef TIERKV_API_OPS_TIERS_H
#define TIERKV_API_OPS_TIERS_H

#include "front/http/report.h"

void tiers_report(struct report *report);
void tiers_curve_report(struct report *report);
void tiers_cost_report(struct report *report);

#endif
