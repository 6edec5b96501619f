/* Cold values that pass through memory before placement judges them.
 *
 * A second read often follows soon after the first, and a third never comes. To promote such a value
 * would waste a write and a place on the SSD, and to refuse it would cost a second seek. So a cold read
 * puts its value into a full memory with a mark, and the value stays cold. The mark ends in one of
 * these ways:
 *
 *   the value is evicted            it is promoted if its rank is high enough, or if it was hit and a scan evicts it
 *   the value proves popular        it is promoted, so that a restart finds it on the SSD
 *   the cold disk has become calm   a review promotes it if it was hit, or its rank is high enough
 *   the engine closes               the same review
 *   its key is written              the flush puts the new value on the SSD
 *
 * If memory is about as large as the SSD, demotion prefers values that are in memory too. These get a
 * mark as well, and return to the SSD when they are evicted.
 *
 * Only the default placement policy lets values pass. Marks are not stored. A crash loses no data,
 * since a passing value keeps its cold record, but the value's next read costs a seek.
 */
#ifndef TIERS_MOVER_PASSING_H
#define TIERS_MOVER_PASSING_H

#include "hot/entry.h"
#include "hot/walk.h"

#include <stdatomic.h>

/* The parts of a mark (hot_entry.passing). */
#define PASSING_SIZE    0x3Fu /* The size after compression, in 63rds of the plain size. Never 0 */
#define PASSING_DEMOTED 0x40u /* The value has left the SSD while it was in memory */
#define PASSING_HIT     0x80u /* A read has found the value in memory */

struct cold_location;
struct controller_window;
struct mover;
struct warm_item;

struct mover_passing {
    /* Any thread. */
    _Atomic uint64_t entered;     /* Values that have entered memory with a mark */
    _Atomic uint64_t entered_max; /* The limit for `entered` until the window ends */
    _Atomic uint64_t earned;      /* Further passes that the second reads of this window allow */
    _Atomic uint64_t entered_since_hit; /* Many: a scan is under way */
    _Atomic uint64_t offered;           /* Passing values that were offered for promotion */
    atomic_bool has_marks;              /* A review may find a mark */

    /* Mover thread. */
    uint64_t justified;    /* The part of `entered` that second reads have made up for */
    uint64_t calm_windows; /* Calm windows in a row. An idle one counts as several */
    bool is_reviewing;
    struct hot_walk review;
};

/* The record's mark; 0: the record is not passing. Any thread. */
static inline unsigned passing_mark(const struct tiers_record *record)
{
    return atomic_load_explicit(&hot_entry_of(record)->passing, memory_order_relaxed);
}

/* Whether the record is passing and was not hit. Its presence in memory is then no sign that its key
 * is in use. Any thread. */
static inline bool passing_is_unproven(const struct tiers_record *record)
{
    const unsigned mark = passing_mark(record);
    return mark != 0 && (mark & PASSING_HIT) == 0;
}

/* Admits a cold value to memory with a mark, after its read was counted. `ticket` is for hot_admit.
 * False: the value may not pass, and the caller judges it now. Readers. */
bool passing_admit(struct mover *mover, uint64_t key_hash, uint64_t ticket,
                   const struct tiers_record *record, const struct cold_location *location);

/* Notes a hit on a passing record, and offers it for promotion if it is popular. Readers. */
void passing_hit(struct mover *mover, const struct tiers_record *record);

/* Marks the record of a user key whose value is being demoted, if it is in use in memory. `item` is
 * the inline item. Mover thread. */
void mover_passing_demoted(struct mover *mover, const void *key, size_t key_len,
                           const struct warm_item *item);

/* From the first call to the second, evictions from the hot tier call the mover. No other thread may
 * use the hot tier during either. */
void mover_passing_open(struct mover *mover);
void mover_passing_close(struct mover *mover);

/* Sets how many values may pass in the next window, and continues the review if the cold disk is
 * calm. Mover thread. */
void mover_passing_window_end(struct mover *mover, const struct controller_window *window);

/* Reviews all passing values, and writes the promotions, up to a limit of bytes. For an engine that
 * closes, after the mover's thread has ended. */
void mover_passing_finish(struct mover *mover);

#endif
