/* What happens to the rows of a range before the answer: filter, sort, limit. No I/O. */
#ifndef TIERKV_KV_SELECT_H
#define TIERKV_KV_SELECT_H

#include "kv/request.h"

/* Whether the answer needs the values. */
bool select_values(const struct kv_range *request);
/* Whether the rows stay in the order of their keys. */
bool select_keeps_order(const struct kv_range *request);
/* How many keys, from the first one on, the answer can need. The others are only counted. */
size_t select_keep(const struct kv_range *request);
/* `kvs` are the first keys of the range, by key; `count` is the number of all. Moves them. */
void select_keys(const struct kv_range *request, struct kv_rows kvs, uint64_t count,
                 struct kv_result *ret_answer);

#endif
