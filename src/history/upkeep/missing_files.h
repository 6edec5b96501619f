/* Tracks the history's missing volumes. A small file NUMBER.away, the mark, stands in for each
 * missing NUMBER.history.
 *
 * A marked number is never reused, so a file that is put back overwrites no other. The mark holds
 * the serial of the last finished erasure. Before a volume is taken back, the progress of erasing.h
 * is reset to that serial. A start gets the last erasures from the state, so those that the volume
 * has missed are pending again. The volume is deleted if they are no longer known.
 *
 * The volumes before a gap in the numbers are kept, unless an interrupted
 * volume_series_remove_oldest has left the gap. A version store (version_store.h) keeps its gap. In
 * a journal, the volumes before the gap become a closed period (period_list.h). Without disk space
 * for that, the history stays closed.
 *
 * NUMBER.era.away marks the missing folder of a closed period in the same way.
 *
 * The history's files must be closed. The functions block, and return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_UPKEEP_MISSING_FILES_H
#define TIERKV_HISTORY_UPKEEP_MISSING_FILES_H

#include "history/upkeep/inventory.h"

#define MISSING_SUFFIX        ".away"
#define MISSING_PERIOD_SUFFIX ".era" MISSING_SUFFIX
/* The names of marks, as a pattern for base/named_files.h. */
#define MISSING_NAMES "[0-9]{16}(\\.era)?\\.away(\\.new)?"

/* Writes a mark for each missing volume that `row` names. `row` is an item of the list of files
 * that must exist (inventory.h). */
int missing_files_mark(const char *directory, const struct inventory_row *row);
/* Takes back or deletes missing files that have reappeared, marks gaps, and moves the volumes
 * before a gap into closed periods. Call it before opening the history. Erasures with serials up to
 * `forgotten` are no longer known, so a file that has missed one is deleted. */
int missing_files_reconcile(const char *directory, uint8_t command_type, uint64_t forgotten);
/* Invalidates the marks, so that no file that is missing now is ever taken back. For a history that
 * starts over; its files may be open. */
int missing_files_abandon(const char *directory);
/* Copies the marks between two numbers to another folder. */
int missing_files_copy_marks(const char *from, const char *to, uint64_t after, uint64_t before);
/* Whether the volume is marked as missing. Also returns true if the check fails. */
bool missing_file_is_marked(const char *folder, uint64_t number);

#endif
