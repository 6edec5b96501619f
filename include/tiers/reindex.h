/* Reindexing: removes damage from LMDB's own pages, for a program that has no other copy of the
 * state.
 *
 * The index stores blocks of keys as LMDB records, here called *rows*. LMDB's own pages only lead
 * to the rows, and each row has its own checksum. So a reindex finds the rows without those pages,
 * and copies them to a new file. It needs disk space for that copy, and may be stopped at any time.
 * The result depends on what is damaged:
 *
 * - Branch pages, leaf pages or free lists: nothing is lost. The keys add up to the same state
 *   hash.
 * - The pages that name the trees or hold the position (log index and revision): the index returns
 *   to the previous transaction. Its position may be earlier.
 * - Rows, in addition to LMDB's pages: the keys in these rows are unreadable, as with any damaged
 *   block (tiers/repair.h). The old file stays as data.mdb.damaged, until a salvage
 *   (tiers/salvage.h).
 *
 * With tiers_index_allow_overwrites, no block is written into a leaf page. Otherwise a damaged
 * leaf page may also destroy the small blocks that it contains.
 */
#ifndef TIERS_REINDEX_H
#define TIERS_REINDEX_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

struct tiers_reindexed {
    struct tiers_position position;
    bool is_whole; /* True if all keys are readable */
};

/* Restores the *vital* pages of the index, on which all keys depend. With
 * tiers_index_allow_overwrites, the index keeps copies of them in a small file. This function
 * overwrites each page that differs from its copy, and counts these pages in *ret_n_pages. It does
 * nothing if the file is missing, or is not from the last transaction.
 *
 * The engine must be closed. The function is quick, so call it before each tiers_open and before
 * tiers_reindex.
 */
TIERS_NODISCARD int tiers_vital_restore(const char *warm_dir, size_t *ret_n_pages);

/* Reads the whole index, and reindexes it if LMDB's pages are damaged. The engine must be closed.
 *
 * Returns TIERS_NOT_FOUND if the pages are intact, and TIERS_CORRUPT if too much is damaged. After
 * a failure the index is unchanged, and error_text says why. Before the reindex accepts a loss or
 * returns TIERS_CORRUPT, it retries each page that the disk could not read. A page that fails again
 * counts as damaged. If a retry succeeds, the read error was temporary, and the result is TIERS_IO.
 *
 * The caller guarantees that no system key is longer than `system_key_bytes_max`. If that limit is
 * above TIERS_KEY_BYTES_MAX, system keys may be *long* keys: longer than that constant. The index
 * counts long user keys and long system keys together. So a lost long key whose name is unknown may
 * then be an essential system key, and the result is TIERS_CORRUPT.
 */
TIERS_NODISCARD int tiers_reindex(const char *warm_dir, const char *cold_dir,
                                  size_t system_key_bytes_max, struct tiers_reindexed *ret_result,
                                  char *error_text, size_t error_text_size);
/* Like tiers_reindex, but returns TIERS_IO if a read error would lose a key. Use it as long as the
 * read errors may be temporary. */
TIERS_NODISCARD int tiers_reindex_strict(const char *warm_dir, const char *cold_dir,
                                         size_t system_key_bytes_max,
                                         struct tiers_reindexed *ret_result, char *error_text,
                                         size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
