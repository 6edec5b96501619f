/* The folder of the history. Only files with the names below are moved or removed: an operator's stay.
 *
 *   NUMBER.history, draft.history   volumes (volume.h)
 *   replaced/, quiet-1/, quiet-2/   shelves, with volumes of their own (past.h)
 *   lacks                           see past_lack
 *   NUMBER.era/                     all of that, from before a gap (eras.h)
 *   next.era/                       such a folder while it is filled
 *
 * Nothing of it is open meanwhile. The functions block, and return 0 or a negative errno number. Any thread. */
#ifndef TIERKV_CLUSTER_HISTORY_FOLDER_H
#define TIERKV_CLUSTER_HISTORY_FOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* For base/named_files.h. */
#define HISTORY_VOLUME_NAMES "([0-9]{16}|draft)\\.history"
#define HISTORY_LACKS_NAME   "lacks"
/* From the directory, and the era's number as unsigned long long. */
#define HISTORY_ERA_PATH "%s/%016llu.era"

/* The numbers of the eras, the oldest first. The caller frees them. */
int history_folder_eras(const char *directory, uint64_t **ret_numbers, size_t *ret_n);
/* Durably moves the volumes and the shelves into a new era. */
int history_folder_set_aside(const char *directory);
/* Whether that was interrupted, and must be repeated before any file is read. */
bool history_folder_is_torn(const char *directory);
/* Removes a history with its eras, or one era. The directory may be absent. */
int history_folder_remove(const char *directory);

#endif
