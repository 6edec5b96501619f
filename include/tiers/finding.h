/* What is wrong with a stored state, as a value.
 *
 * An error code does not tell a program what to do. TIERS_CORRUPT stands for damage, but also for directories that do not
 * belong together. TIERS_IO may pass. A *finding* tells these apart. */
#ifndef TIERS_FINDING_H
#define TIERS_FINDING_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

enum tiers_finding {
    TIERS_FOUND_NOTHING,
    TIERS_FOUND_READ_ERROR,      /* The index cannot be read now. That is no proof of damage */
    TIERS_FOUND_UNREADABLE_PAGE, /* The same, while its disk reads other places */
    TIERS_FOUND_NO_INDEX,        /* Its file is missing or empty. tiers_open would make a new one */
    TIERS_FOUND_DAMAGED_BLOCKS,  /* The engine endures them: see tiers/repair.h */
    TIERS_FOUND_DAMAGED_INDEX,   /* The engine cannot run on it: see tiers/reindex.h */
    TIERS_FOUND_NO_SEGMENTS,     /* The cold directory lacks what the index expects */
    TIERS_FOUND_MISMATCH,        /* The two directories are of different stores or times */
    TIERS_FOUND_OTHER /* A failure that says nothing about the data, such as a missing right */
};

/* As tiers_open. Sets *ret_finding in all cases. */
int tiers_open_finding(const struct tiers_options *options, struct tiers **ret_tiers,
                       enum tiers_finding *ret_finding, char *error_text, size_t error_text_size);
/* What an open engine has met in its index, or why it has stopped. Any thread.
 * A read error that has not stopped the engine is told only to the thread that has met it, such as the applier. */
enum tiers_finding tiers_finding(const struct tiers *tiers);

/* Reads the whole index from its disk, and checks it. The engine must be closed. Changes no data. Unless it finds
 * nothing, error_text describes the finding.
 *
 * *offset begins as 0, and gets the first place in the file that cannot be read. The next call tries that place first, and
 * returns at once if it still fails. */
enum tiers_finding tiers_index_check(const char *warm_dir, uint64_t *offset, char *error_text,
                                     size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
