/* Reindexing: removes damage from LMDB's own pages, for a program that has no other copy of the state.
 *
 * Those pages only lead to the rows, and each row has its own check. So this finds the rows without them, and copies them to
 * a new file. It needs room for that copy, and may be stopped at any time.
 *
 *   damaged                         afterwards
 *   branches, leaves, free lists    Nothing is lost. The keys add up to the same state hash.
 *   the pages that name the trees   The index is that of the transaction before. Its position may be earlier.
 *   or have the position
 *   rows, too                       Their keys are unreadable, as with any damaged block (tiers/repair.h). The old file stays as
 *                                   data.mdb.damaged, until a salvage.
 *
 * An index that keeps twins (tiers_index_allow_overwrites) writes no block into a leaf. In others a leaf may take small
 * blocks with it. */
#ifndef TIERS_REINDEX_H
#define TIERS_REINDEX_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

struct tiers_reindexed {
    struct tiers_position position;
    bool is_whole; /* No key is unreadable */
};

/* The engine must be closed. An index that keeps twins has a small file with copies of the pages that all keys
 * depend on. This writes those back that differ, and counts them. It is quick, so call it before each opening, and before
 * tiers_reindex. Without such a file of the last transaction it does nothing. */
int tiers_vital_restore(const char *warm_dir, size_t *ret_n_pages);

/* The engine must be closed. Reads the whole index. TIERS_NOT_FOUND: LMDB's pages are sound. After any other error the
 * index is unchanged, and error_text says why. TIERS_CORRUPT: too much is damaged.
 * A page that cannot be read counts as damaged, if it still fails at the end. Otherwise the result may be TIERS_IO.
 *
 * The caller vouches that no system key is longer than `system_key_bytes_max`. The index counts its long keys, but not by
 * space. So with a limit above TIERS_KEY_BYTES_MAX, a lost key without a name may be vital, which is TIERS_CORRUPT. */
int tiers_reindex(const char *warm_dir, const char *cold_dir, size_t system_key_bytes_max,
                  struct tiers_reindexed *ret_result, char *error_text, size_t error_text_size);
/* The same, but a read error costs no key: it returns TIERS_IO instead. For as long as the errors may pass. */
int tiers_reindex_strict(const char *warm_dir, const char *cold_dir, size_t system_key_bytes_max,
                         struct tiers_reindexed *ret_result, char *error_text,
                         size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
