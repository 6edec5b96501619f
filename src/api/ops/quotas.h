/* Reports the usage and limits of quota rules in /status and /metrics. A quota rule limits the
 * bytes, the number of keys or the write rate under a key prefix. Any thread. */
#ifndef TIERKV_API_OPS_QUOTAS_H
#define TIERKV_API_OPS_QUOTAS_H

#include "base/text.h"

#include <jansson.h>

struct replica;

/* Returns a JSON array with the usage of each quota, or NULL if out of memory. Rules whose keys are
 * still being counted are omitted. */
json_t *quotas_json(struct replica *replica);
/* Appends the quota metrics to `text`. Their labels show the rules' names, but not their key
 * prefixes. */
void quotas_render(struct text *text, struct replica *replica);

#endif
