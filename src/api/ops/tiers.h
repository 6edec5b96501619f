/* Three endpoints about the tiers:
 *
 *   GET /tiers        where the data lies, and why
 *   GET /tiers/curve  hit rate by memory size, for each policy
 *   GET /tiers/cost   the cheapest split that meets a latency
 */
#ifndef TIERKV_API_OPS_TIERS_H
#define TIERKV_API_OPS_TIERS_H

#include "front/http/report.h"

void tiers_report(struct report *report);
void tiers_curve_report(struct report *report);
void tiers_cost_report(struct report *report);

#endif
