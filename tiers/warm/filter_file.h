/* Keeps the Bloom filter of each run in a file "filter.ID" beside the index, on a node without
 * peers (warm/duplicates.h). Only the thread of the write transaction uses it.
 *
 * The filter of a run with a damaged block cannot be computed again. Without a filter, that block
 * would make every key in its range unreadable, not only its own few keys.
 *
 * A file has only the filter's words. The row "filters" in the tree "meta" has the id of its
 * transaction, and for each run but the base the XXH3-64 of its file, or 0. So the files need no
 * sync, and failures are ignored: the filter is then computed from its run.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_FILTER_FILE_H
#define TIERS_WARM_FILTER_FILE_H

#include "warm/runs.h"
#include "warm/table.h"

/* Writes the row "filters". Call it before a commit. Returns an error of LMDB. */
[[nodiscard]] int warm_filter_files_row_put(const struct warm_view *view);
/* Writes the files of new runs, and removes those of runs that are gone. Call it after a commit;
 * `before` is the previous list of runs. */
void warm_filter_files_save(const struct warm *warm, const struct warm_runs *before);
/* Loads the filters from their files. Call it while the index is being opened, before another
 * thread sees the list of runs. Does nothing unless the row "filters" was written by the LMDB
 * transaction with the id `transaction`. */
void warm_filter_files_load(const struct warm *warm, MDB_txn *txn, const char *directory,
                            uint64_t transaction);

#endif
