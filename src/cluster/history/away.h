/* Volumes that are missing. The note NUMBER.away marks each one, in the folder that had NUMBER.history.
 *
 * A marked number is never used again, so a file that is put back replaces no other. The mark has the serial of the last
 * finished erasure. Before a volume is taken back, the note of erasing.h is set back to that serial. A start gets the last
 * erasures from the state, so those that the volume has missed are pending again. It is removed if they are no longer known.
 *
 * A gap in the numbers costs no other volume, unless a removal has left it (archive_remove_oldest). A shelf keeps its gap.
 * In an archive, the volumes that do not reach the later ones become an era. Without room for that, the history stays closed.
 *
 * NUMBER.era.away does the same for the folder of an era.
 *
 * Nothing of the history is open. The functions block, and return 0 or a negative errno number. */
#ifndef TIERKV_CLUSTER_HISTORY_AWAY_H
#define TIERKV_CLUSTER_HISTORY_AWAY_H

#include "cluster/history/inventory.h"

#define AWAY_SUFFIX     ".away"
#define AWAY_ERA_SUFFIX ".era" AWAY_SUFFIX
/* For base/named_files.h. */
#define AWAY_NAMES "[0-9]{16}(\\.era)?\\.away(\\.new)?"

/* Marks the missing volumes of that row. */
int away_mark(const char *directory, const struct inventory_row *row);
/* Before each opening, for all folders: accepts or removes what has returned, marks the gaps, and makes the eras.
 * The caller cannot repeat the erasures up to the serial `forgotten`. */
int away_settle(const char *directory, uint8_t command_type, uint64_t forgotten);
/* The history begins anew, so it takes back nothing that is missing now. It may be open. */
int away_disown(const char *directory);
/* Copies the marks between two numbers to another folder. */
int away_copy(const char *from, const char *to, uint64_t after, uint64_t before);
/* Also true if the disk cannot tell. */
bool away_is_marked(const char *folder, uint64_t number);

#endif
