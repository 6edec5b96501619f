/* What the keys of the rules about room take, for /status and /metrics. Any thread. */
#ifndef TIERKV_API_OPS_QUOTAS_H
#define TIERKV_API_OPS_QUOTAS_H

#include "base/text.h"

#include <jansson.h>

struct replica;

/* A list without the rules whose keys are still being counted. NULL: out of memory. */
json_t *quotas_json(struct replica *replica);
/* The samples name rules, but not their prefixes. */
void quotas_render(struct text *text, struct replica *replica);

#endif
