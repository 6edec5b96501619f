/* Whether a cold directory belongs to an index. Opening deletes and cuts the segments that the index does not
 * account for, so it must know that first.
 *
 * Both directories have a file ".store" with the same random number. Without that proof, as in the directories of
 * releases 0.1 to 0.3, the records in the segments must agree with the index. A directory without records is nobody's.
 *
 * Runs on the caller's thread, before the engine starts. */
#ifndef TIERS_OWNER_H
#define TIERS_OWNER_H

#include "warm/warm.h"

#define OWNER_MARK_NAME ".store"

/* Locks the cold directory until *ret_lock_fd is closed. 0, TIERS_LOCKED, or an error of the file system. */
int owner_lock(const char *cold_dir, int *ret_lock_fd, char *error_text, size_t error_text_size);
/* `segments` are those of warm_segments. Changes nothing. 0: the cold tier may be opened. TIERS_CORRUPT, and it sets
 * *ret_is_mismatch: the directory is another store's, or newer than the index. Or an error of either tier. */
int owner_check(struct warm *warm, const char *warm_dir, const struct cold_options *cold,
                const struct warm_segment *segments, size_t n, bool *ret_is_mismatch,
                char *error_text, size_t error_text_size);
/* Marks the directories as a pair, unless they are. After a failure the next owner_check reads records. */
void owner_mark(const char *warm_dir, const char *cold_dir);

#endif
