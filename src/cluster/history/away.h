/* Marks for volumes that a start has missed: the note NUMBER.away in the place of NUMBER.history.
 *
 * A mark tells such a gap from one that a crash leaves while old volumes are removed. It has the serial of the last finished
 * erasure. If the volume returns after a later one, it may have erased versions, and is removed.
 *
 * Nothing of the history is open. The functions block, and return 0 or a negative errno number. */
#ifndef TIERKV_CLUSTER_HISTORY_AWAY_H
#define TIERKV_CLUSTER_HISTORY_AWAY_H

#include "cluster/history/inventory.h"

#define AWAY_SUFFIX ".away"
/* For base/named_files.h. */
#define AWAY_NAMES "[0-9]{16}\\.away(\\.new)?"

/* Marks the missing volumes of that row, as far as a later one is there. The numbers of the others are used again. */
int away_mark(const char *directory, const struct inventory_row *row);
/* Accepts or removes the volumes that have returned to any folder of the history. */
int away_settle(const char *directory);
/* Also true if the disk cannot tell. */
bool away_is_marked(const char *folder, uint64_t number);

#endif
