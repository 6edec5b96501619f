/* Checks LMDB's file before LMDB itself reads it.
 *
 * LMDB has no checksums and trusts its pages. One flipped bit can hide keys, hand out live pages as
 * free ones, or crash the process. The check reads the file on its own, and follows only references
 * that it has checked. It makes sure that:
 *
 * - the two meta pages belong to consecutive transactions;
 * - each page has the kind that its parent expects, its nodes fill exactly their room, and all
 *   keys are in order;
 * - no page has two uses, or is both used and free, and the counts of each tree are right;
 * - the named trees are those of a warm index.
 *
 * It does not look into rows: they have their own checks. The layout is that of LMDB 0.9 on
 * machines with 64-bit little-endian words.
 */
#ifndef TIERS_WARM_LMDB_CHECK_H
#define TIERS_WARM_LMDB_CHECK_H

#include <stddef.h>
#include <stdint.h>

/* Checks the whole file if at most `bytes_max` of it are used. In a larger file, checks only what
 * is read at opening: it skips the free list, the trees of user data, and most rows of long keys.
 * `is_lenient` accepts damaged headers of overflow pages. LMDB can read a row on such a page, but
 * must never delete it.
 *
 * Returns 0, TIERS_CORRUPT, TIERS_IO or TIERS_NO_MEMORY. Returns 0 with *ret_is_whole false if the
 * file cannot be opened, is no LMDB file, or has another version. LMDB then creates or refuses the
 * file.
 */
[[nodiscard]] int warm_check(const char *path, uint64_t bytes_max, bool is_lenient,
                             bool *ret_is_whole, char *error_text, size_t error_text_size);

#endif
