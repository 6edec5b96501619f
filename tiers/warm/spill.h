/* Bounds the memory of a write transaction, however many pages it changes. Mover thread.
 *
 * LMDB keeps changed pages in memory until it has 512 MiB of them. Then it *spills*: it writes some to
 * their new places in the file, where nothing durable refers to them before the commit. This module
 * makes it spill every few MiB. With keys in order that costs no further write, because they do not
 * come back to a page. It also begins to write those pages to the disk: the kernel cannot reclaim
 * them before. */
#ifndef TIERS_WARM_SPILL_H
#define TIERS_WARM_SPILL_H

#include "warm/warm.h"

#define WARM_SPILL_BYTES (4u << 20)

/* Call it after a put or a delete. Errors as for those. */
int warm_spill_if_due(struct warm_write *write);

/* Frees what old versions of LMDB would leak. Call it right before the commit or the abort. */
void warm_spill_end(struct warm_write *write);

#endif
