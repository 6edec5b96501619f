/* The folder of the history. Only files with the names below are moved or removed; an operator's
 * own files stay.
 *
 *   NUMBER.history                  the journal's volumes (volume.h)
 *   draft.history, swept.history    drafts that will replace a volume
 *   replaced/, quiet-1/, quiet-2/   version stores, with volumes of their own (period.h)
 *   origins-1/, origins-2/          version stores for authorship
 *   ends                            the summary of deletes (delete_summary.h)
 *   lacks, resumes, wanted, erased  one number each (number_file.h)
 *   NUMBER.era/                     a closed period: all of the above, before a gap (period_list.h)
 *   next.era/, copy.era/            such a folder while it is filled, from here or from a copy
 *   split.era/                      the same, from the volumes before a missing one
 *   NUMBER.away, NUMBER.era.away    marks of missing files (missing_files.h)
 *   inventory                       which files must exist (inventory.h)
 *
 * The affected files must be closed. Any thread may call the functions. They block, and return 0 or
 * a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_FOLDER_H
#define TIERKV_HISTORY_FOLDER_H

#include "base/file.h"

#include <stddef.h>
#include <stdint.h>

/* The names of volumes, as a pattern for base/named_files.h. */
#define HISTORY_VOLUME_NAMES        "([0-9]{16}|draft|swept)\\.history"
#define HISTORY_DELETE_SUMMARY_NAME "ends"
#define HISTORY_INVENTORY_NAME      "inventory"
#define HISTORY_COPY_PATH           "%s/copy.era"

/* Lists the numbers of the files with this suffix, sorted. The folder may be absent. The caller
 * frees the list. */
int history_folder_list(const char *path, const char *suffix, uint64_t **ret_numbers,
                        size_t *ret_n);
/* Finds the highest number of a file with this suffix, or 0 if there is none. */
int history_folder_last(const char *path, const char *suffix, uint64_t *ret_number);
/* Lists the numbers of the closed periods, sorted. The caller frees the list. */
int history_folder_periods(const char *directory, uint64_t **ret_numbers, size_t *ret_n);
/* The folders of volumes in a period. history_parts has the suffix that each adds to the period's
 * path. */
enum history_part {
    FOLDER_PART_JOURNAL,
    FOLDER_PART_REPLACED,
    FOLDER_PART_QUIET,
    FOLDER_PART_QUIET_OTHER,
    FOLDER_PART_AUTHORSHIP,
    FOLDER_PART_AUTHORSHIP_OTHER,
    HISTORY_PARTS
};
extern const char *const history_parts[HISTORY_PARTS];

/* Returns the path of a closed period. */
struct file_path history_folder_period(const char *directory, uint64_t number);

/* Durably renames the complete folder `draft` to a new closed period. */
int history_folder_publish(const char *directory, const char *draft, uint64_t *ret_number);
/* Durably moves the journal and the version stores into a new closed period. Also copies the file
 * "lacks" there, which has the revision up to which versions may be missing. */
int history_folder_set_aside(const char *directory);
/* Whether history_folder_set_aside was interrupted. It must then be repeated before any file is
 * read. */
bool history_folder_is_torn(const char *directory);
/* Durably moves these journal volumes from the folder `from` into a new closed period. */
int history_folder_split(const char *directory, const char *from, const uint64_t *numbers,
                         size_t n);
/* Makes a closed period of the volumes that an interrupted history_folder_split has moved. */
int history_folder_split_end(const char *directory);
/* Deletes a whole history, or one closed period. The directory may be absent. */
int history_folder_remove(const char *directory);

#endif
