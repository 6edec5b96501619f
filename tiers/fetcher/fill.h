/* Filling: cold values return by themselves while the warm tier is well below its budget.
 *
 * The fetcher reads the cold segments in disk order, and the mover promotes their live values. Compaction
 * then deletes the empty segments. */
#ifndef TIERS_FETCHER_FILL_H
#define TIERS_FETCHER_FILL_H

#include "tiers/tiers.h"

struct fill;
struct mover;
struct warm_read;

/* NULL: out of memory. */
struct fill *fill_new(struct tiers *tiers);
/* NULL is ignored. */
void fill_free(struct fill *fill);

/* Fetcher. Whether there is a piece to read now. */
bool fill_is_due(struct fill *fill);
/* Fetcher. Reads that piece, and waits for the disk. */
void fill_step(struct fill *fill, struct warm_read *read);
/* Fetcher. In the place of fill_step, if the SSD has no room. */
void fill_rest(struct fill *fill);

/* Mover. Writes the values that wait. True: there were some. */
bool fill_promote(struct fill *fill, struct mover *mover);
/* Any thread. The segment that is being emptied, and is not worth compacting; 0: none. */
uint64_t fill_segment(const struct fill *fill);
/* Any thread. Asks to empty this segment whatever the budget, since the cold disk has no room for its live
 * records. No effect until an earlier such segment is done. */
void fill_evacuate(struct fill *fill, uint64_t segment);

#endif
