/* Decides whether readers may assume that the pages of the warm tier are in memory.
 *
 * Before a look-up in the warm tier, a reader must know whether it would wait for the SSD. It can
 * ask the kernel (warm_resident), which takes about one system call per leaf page. Or it assumes
 * that the pages are in memory. It may do so if the file fits into the available memory and no page
 * was missing recently. It still asks the kernel for one look-up in RESIDENCY_SAMPLE. One missing
 * page ends the assumption at once.
 *
 * Readers use the decision on any thread. The engine's background thread, the mover, updates it
 * once a second.
 */
#ifndef TIERS_READER_RESIDENCY_H
#define TIERS_READER_RESIDENCY_H

#include <stdatomic.h>
#include <stdint.h>

#define RESIDENCY_SAMPLE 16
/* After this many calls of residency_step without a missing page, readers may assume that all pages
 * are in memory. */
#define RESIDENCY_CALM_STEPS 2

struct residency {
    atomic_bool assumed;
    /* A reader has found a page missing from memory since the last residency_step. */
    atomic_bool missed;
    _Atomic uint16_t epoch;
    atomic_bool fits; /* The file fits into memory */
    /* Consecutive steps in which the file fitted and no page was missing. Mover thread only. */
    unsigned calm_steps;
    uint64_t available_bytes; /* The available memory at the last step. Mover thread only */
};

/* Whether readers may assume that the pages are in memory. False for a zeroed struct residency,
 * which is the initial state. */

static inline bool residency_assumed(const struct residency *residency)
{
    return atomic_load_explicit(&residency->assumed, memory_order_relaxed);
}

static inline uint16_t residency_epoch(const struct residency *residency)
{
    return atomic_load_explicit(&residency->epoch, memory_order_relaxed);
}

static inline bool residency_fits(const struct residency *residency)
{
    return atomic_load_explicit(&residency->fits, memory_order_relaxed);
}

/* Reports that a page was not in memory. */
void residency_miss(struct residency *residency);

/* Decides again whether readers may assume that the pages are in memory. Call it once a second,
 * with the size of the warm tier's file and the memory available for caching it. */
void residency_step(struct residency *residency, uint64_t file_bytes, uint64_t available_bytes);

#endif
