/* Keeps the filter of each run in a file "filter.ID" beside an index that is alone (warm/twins.h). The writer.
 *
 * A run with a damaged block cannot fill its filter again. Without one, that block would hide every key that it spans,
 * not only its own few.
 *
 * A file has only the words. The row "filters" in the tree "meta" has the id of its transaction, and for each run but the
 * base the XXH3-64 of its file, or 0. So the files need no sync, and no failure matters: the filter is then filled from its run. */
#ifndef TIERS_WARM_FILTER_FILE_H
#define TIERS_WARM_FILTER_FILE_H

#include "warm/runs.h"
#include "warm/table.h"

/* Writes the row, before a commit. Returns an error of LMDB. */
int warm_filter_files_name(const struct warm_view *view);
/* Writes and removes files, after a commit has replaced the list `before`. */
void warm_filter_files_save(const struct warm *warm, const struct warm_runs *before);
/* At the opening, for a list that nobody else has seen. The row counts only if it is of that transaction. */
void warm_filter_files_load(const struct warm *warm, MDB_txn *txn, const char *directory,
                            uint64_t transaction);

#endif
