/* Checks whether a cold directory belongs to the index in the warm directory. The engine must know
 * this before it opens the cold tier, which deletes or truncates the segments that the index does
 * not account for.
 *
 * The warm and the cold directory each have a file ".store" with the same random number. If these
 * files are missing or differ, as in the directories of releases 0.1 to 0.3, the records in the
 * segments must agree with the index. A directory without records belongs to no store, so any index
 * may use it.
 *
 * Runs on the caller's thread, before the engine starts.
 */
#ifndef TIERS_ENGINE_COLD_OWNER_H
#define TIERS_ENGINE_COLD_OWNER_H

#include "warm/warm.h"

#define COLD_OWNER_MARK_NAME ".store"

/* Locks the cold directory until *ret_lock_fd is closed. Returns 0, TIERS_LOCKED, or an error of
 * the file system. */
[[nodiscard]] int cold_owner_lock(const char *cold_dir, int *ret_lock_fd, char *error_text,
                                  size_t error_text_size);
/* Checks that the cold directory belongs to the index `warm`, and changes nothing. `segments` is
 * the result of warm_segments.
 *
 * Returns 0 if the cold tier may be opened. Returns TIERS_CORRUPT and sets *ret_is_mismatch if the
 * directory belongs to another store, or is newer than the index. May also return an error from
 * reading either tier.
 */
[[nodiscard]] int cold_owner_check(struct warm *warm, const char *warm_dir,
                                   const struct cold_options *cold,
                                   const struct warm_segment *segments, size_t n,
                                   bool *ret_is_mismatch, char *error_text, size_t error_text_size);
/* Whether both directories have a ".store" file, and their numbers differ. */
bool cold_owner_marks_differ(const char *warm_dir, const char *cold_dir);
/* Writes the same number into the ".store" files of both directories, unless they already match. A
 * failure is ignored: the next cold_owner_check then compares records instead. */
void cold_owner_mark(const char *warm_dir, const char *cold_dir);

#endif
