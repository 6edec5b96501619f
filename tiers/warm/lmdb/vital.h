/* Keeps copies of the *vital pages*, on which all keys depend, in the file "vital" beside the
 * index. Only a node without peers does so (warm/duplicates.h).
 *
 * LMDB writes the pages of a transaction side by side. So one damaged stretch of its file can
 * destroy both meta pages, the top of every tree, or a row together with its duplicate. The file
 * has up to 1,020 pages, chosen in this order: the meta pages, the trees "meta" and "segments", the
 * duplicate rows with the branches above them, and the lists of free pages.
 *
 * The file begins with a row of numbers (warm/row.h): magic and version, the page size, the
 * transaction, the number of slots, and for each slot the number of its page, the two ends of its
 * unused bytes (warm/lmdb/slack.h) and its XXH3-64. The slots follow from 32 KiB on, with the unused
 * bytes zeroed. tiers_vital_restore (tiers/reindex.h) puts the pages back.
 */
#ifndef TIERS_WARM_LMDB_VITAL_H
#define TIERS_WARM_LMDB_VITAL_H

#include "warm/warm.h"

#define WARM_VITAL_FILE "vital"

/* Copies the vital pages that are new, and syncs the file. The writing thread calls it after each
 * commit. A failure only removes the file. With `checks`, which is for calls between two commits,
 * also reads all copies and rewrites the damaged ones. */
void warm_vital_save(struct warm *warm, bool checks);
bool warm_vital_exists(const char *directory);

#endif
