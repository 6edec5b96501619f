/* What etcd does with the keys of a range before it answers: filter, sort, limit. No I/O. */
#ifndef TIERKV_API_ETCD_SELECT_H
#define TIERKV_API_ETCD_SELECT_H

#include "api/etcd/message.h"

/* Whether the answer needs the values. */
bool select_values(const struct etcd_range *request);
/* How many keys, from the first one on, the answer can need. The others are only counted. */
size_t select_keep(const struct etcd_range *request);
/* `kvs` are the first keys of the range, by key; `count` is the number of all. Moves them. */
void select_keys(const struct etcd_range *request, struct etcd_kvs kvs, uint64_t count,
                 struct etcd_op_answer *ret_answer);

#endif
