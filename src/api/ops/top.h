/* GET /tiers/top: the busiest keys or prefixes of the last minute, among those that the caller
 * may read. */
#ifndef TIERKV_API_OPS_TOP_H
#define TIERKV_API_OPS_TOP_H

#include "front/http/report.h"

void top_report(struct report *report);

#endif
