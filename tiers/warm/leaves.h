/* Copies of leaves that were read past the page cache: see warm_leaves_read in warm.h. One thread. */
#ifndef TIERS_WARM_LEAVES_H
#define TIERS_WARM_LEAVES_H

#include "warm/warm.h"

#include <lmdb.h>

struct warm_leaves;

/* Waits for the kernel, some tens of milliseconds. NULL is ignored. */
void leaves_free(struct warm_leaves *leaves);
/* In a snapshot of the transaction `id`. Replaces the copies; *leaves is NULL at first. False: there are none. */
bool leaves_read(struct warm_leaves **leaves, struct warm *warm, struct warm_read *read, size_t id,
                 void *const pages[], size_t n);
/* In a snapshot of the transaction `id`. The key's row, if it lies whole in a copy that belongs to that snapshot. */
bool leaves_get(const struct warm_leaves *leaves, struct warm_read *read, size_t id,
                const MDB_val *key, MDB_val *ret_data);

#endif
