/* Classifies what is wrong with a stored state, so that a program can choose a remedy.
 *
 * An error code is not enough for that. TIERS_CORRUPT stands for damage, but also for directories
 * that do not belong together. TIERS_IO may be temporary. A *finding* tells these cases apart.
 */
#ifndef TIERS_FINDING_H
#define TIERS_FINDING_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

enum tiers_finding {
    TIERS_FOUND_NOTHING,
    /* The key index in the warm directory cannot be read now, but may be intact. */
    TIERS_FOUND_READ_ERROR,
    /* A page of the index cannot be read, although the disk reads other pages. */
    TIERS_FOUND_UNREADABLE_PAGE,
    /* The index file is missing or empty. tiers_open would create a new one. */
    TIERS_FOUND_NO_INDEX,
    /* Blocks of the index are damaged, but the engine serves the other keys: see tiers/repair.h. */
    TIERS_FOUND_DAMAGED_BLOCKS,
    /* The index is too damaged for the engine to run: see tiers/reindex.h. */
    TIERS_FOUND_DAMAGED_INDEX,
    TIERS_FOUND_NO_SEGMENTS, /* The cold directory lacks segments that the index refers to */
    /* The warm and cold directories come from different stores, or from different times. */
    TIERS_FOUND_MISMATCH,
    TIERS_FOUND_OTHER /* A failure that says nothing about the data, such as a missing permission */
};

/* Like tiers_open, but also sets *ret_finding, both on success and on failure. */
TIERS_NODISCARD int tiers_open_finding(const struct tiers_options *options,
                                       struct tiers **ret_tiers, enum tiers_finding *ret_finding,
                                       char *error_text, size_t error_text_size);
/* Returns the problem that an open engine has found in its index, or the reason why it has stopped.
 * Any thread may call this. A read error that has not stopped the engine is reported only to the
 * thread on which it occurred, such as the thread that applies writes. */
enum tiers_finding tiers_finding(const struct tiers *tiers);

/* Reads the whole index from its disk, and checks it. The engine must be closed. Changes no data.
 * If there is a finding, error_text describes it.
 *
 * Set *offset to 0 before the first call. It receives the first file offset that cannot be read.
 * The next call tries that offset first, and returns at once if the read still fails.
 */
enum tiers_finding tiers_index_check(const char *warm_dir, uint64_t *offset, char *error_text,
                                     size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
