/* Bounds the memory of a write transaction, however many pages it changes. Runs on the background
 * thread that writes the index.
 *
 * LMDB keeps changed pages in memory until it has 512 MiB of them. Then it *spills*: it writes some
 * to their new places in the file, where nothing durable refers to them before the commit. This
 * module makes LMDB spill every few MiB. That costs no extra write, because ascending keys never
 * return to an earlier page. The module also starts the writeback of these pages, because the
 * kernel cannot reclaim dirty pages.
 */
#ifndef TIERS_WARM_LMDB_SPILL_H
#define TIERS_WARM_LMDB_SPILL_H

#include "warm/warm.h"

#define WARM_SPILL_BYTES (4u << 20)

/* Spills if WARM_SPILL_BYTES have changed since the last spill. Call it after a put or a delete.
 * The errors are those of a put. */
[[nodiscard]] int warm_spill_if_due(struct warm_write *write);

/* Frees what old versions of LMDB would leak. Call it right before the commit or the abort. */
void warm_spill_end(struct warm_write *write);

#endif
