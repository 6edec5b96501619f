/* Reports damaged data and its repair in /status and /metrics. The storage engine's damage counters
 * also appear in its general statistics. */
#ifndef TIERKV_API_OPS_DAMAGE_H
#define TIERKV_API_OPS_DAMAGE_H

#include "front/http/report.h"

/* Returns the object "damage" of /status. It names only those lost keys that the caller may read.
 */
json_t *damage_json(const struct report *report, const struct replica_status *status,
                    const struct tiers_stats *stats);
void damage_render(struct text *text, const struct tiers *tiers,
                   const struct replica_status *status);

#endif
