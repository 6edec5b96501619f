/* Keeps the filters of the runs from a close to the next opening, in the file "filters" beside the index.
 *
 * A run with a damaged block cannot fill its filter again. Without one, that block would hide every key that it spans,
 * not only its own few. The file counts only for the very index that was closed. So it needs no sync, and no failure
 * matters: the filters are then filled from the runs.
 *
 * For each run but the base it has a u64 number of words, the words, and a u64 check. No words: the run had no filter. */
#ifndef TIERS_WARM_FILTER_FILE_H
#define TIERS_WARM_FILTER_FILE_H

#include "warm/runs.h"

void warm_filter_file_save(const struct warm_runs *runs, const char *directory);
/* For a list that nobody else has seen. */
void warm_filter_file_load(struct warm_runs *runs, const char *directory);

#endif
