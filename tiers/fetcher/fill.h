/* Filling: promotes cold values (moves them to the warm tier) in the background while the warm tier
 * is well below its budget.
 *
 * The fetcher thread reads the cold segments in disk order, in pieces of about a megabyte. Another
 * thread, the mover, writes their live values to the warm tier. Compaction then deletes the empty
 * segments.
 */
#ifndef TIERS_FETCHER_FILL_H
#define TIERS_FETCHER_FILL_H

#include "tiers/tiers.h"

struct fill;
struct mover;
struct warm_read;

/* Creates the state of filling. Returns NULL if out of memory. */
struct fill *fill_new(struct tiers *tiers);
/* Frees `fill`, which may be NULL. */
void fill_free(struct fill *fill);

/* Whether fill_step has a piece to read now. Fetcher thread only. */
bool fill_is_due(struct fill *fill);
/* Reads the next piece, and queues its live values for the mover. Blocks on the cold disk. Fetcher
 * thread only, after fill_is_due has returned true. */
void fill_step(struct fill *fill, struct warm_read *read);
/* Notes that no segment is being emptied now. The fetcher calls it instead of fill_step if the SSD
 * has no room. */
void fill_rest(struct fill *fill);

/* Writes the queued values to the warm tier. Returns false if none were ready, or the write failed.
 * Mover thread only. */
bool fill_promote(struct fill *fill, struct mover *mover);
/* Returns the id of the segment that filling is emptying, or 0. That segment is not worth
 * compacting. Any thread may call it. */
uint64_t fill_segment(const struct fill *fill);
/* Requests the promotion of all live values of a segment, regardless of the budget. Compaction uses
 * this when the cold disk has no room for their copies. Does nothing while an earlier request is
 * unfinished. Any thread may call it. */
void fill_evacuate(struct fill *fill, uint64_t segment);

#endif
