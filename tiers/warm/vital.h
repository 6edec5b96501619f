/* Keeps copies of the *vital pages*, on which all keys depend, in the file "vital" beside an index that is alone (warm/twins.h).
 *
 * LMDB writes the pages of a transaction side by side. So one damaged stretch of its file can take both meta pages, the
 * top of every tree, or a row together with its twin. The file has these pages, in this order and up to 1,020 of them:
 * the meta pages, the trees "meta" and "segments", the twins with the branches above them, and the lists of free pages.
 *
 * The file begins with a row of numbers (warm/row.h): magic and version, the page size, the transaction, the number of
 * slots, and for each slot the number of its page, the two ends of its slack (warm/slack.h) and its XXH3-64. The slots
 * follow from 32 KiB on, with zeros for the slack. tiers/reindex.h puts the pages back. */
#ifndef TIERS_WARM_VITAL_H
#define TIERS_WARM_VITAL_H

#include "warm/warm.h"

#define WARM_VITAL_FILE "vital"

/* The writer, after each commit. Writes the pages that are new, and syncs. A failure only removes the file.
 * With `checks`, between two commits: reads all copies, and writes the damaged ones again. */
void warm_vital_save(struct warm *warm, bool checks);
bool warm_vital_exists(const char *directory);

#endif
