/* The folder of the history. Only files with the names below are moved or removed: an operator's stay.
 *
 *   NUMBER.history                  volumes, and the drafts draft.history and swept.history (volume.h)
 *   replaced/, quiet-1/, quiet-2/   shelves, with volumes of their own (past.h)
 *   origins-1/, origins-2/          two more
 *   ends                            the summary of deletes (ends.h)
 *   lacks, resumes, wanted, erased  notes (notes.h)
 *   NUMBER.era/                     all of that, from before a gap (eras.h)
 *   next.era/, copy.era/            such a folder while it is filled, from this one or from a copy
 *   split.era/                      the same, from the volumes before a missing one
 *   NUMBER.away, NUMBER.era.away    mark what is missing (away.h)
 *   inventory                       which files there must be (inventory.h)
 *
 * Nothing of it is open meanwhile. The functions block, and return 0 or a negative errno number. Any thread. */
#ifndef TIERKV_CLUSTER_HISTORY_FOLDER_H
#define TIERKV_CLUSTER_HISTORY_FOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* For base/named_files.h. */
#define HISTORY_VOLUME_NAMES   "([0-9]{16}|draft|swept)\\.history"
#define HISTORY_ENDS_NAME      "ends"
#define HISTORY_INVENTORY_NAME "inventory"
#define HISTORY_COPY_PATH      "%s/copy.era"
/* From the directory, and the era's number as unsigned long long. */
#define HISTORY_ERA_PATH "%s/%016llu.era"

/* The sorted numbers of the files with that suffix. The folder may be absent. The caller frees them. */
int history_folder_list(const char *path, const char *suffix, uint64_t **ret_numbers,
                        size_t *ret_n);
/* The highest of them; 0: there is none. */
int history_folder_last(const char *path, const char *suffix, uint64_t *ret_number);
/* The numbers of the eras, the oldest first. The caller frees them. */
int history_folder_eras(const char *directory, uint64_t **ret_numbers, size_t *ret_n);
/* The folders of a past that have volumes, to follow its path. */
enum history_part {
    PART_ARCHIVE,
    PART_REPLACED,
    PART_QUIET,
    PART_QUIET_OTHER,
    PART_ORIGINS,
    PART_ORIGINS_OTHER,
    HISTORY_PARTS
};
extern const char *const history_parts[HISTORY_PARTS];

/* Durably makes a complete folder a new era. */
int history_folder_publish(const char *directory, const char *draft, uint64_t *ret_number);
/* Durably moves the volumes, the shelves and what they lack into a new era. */
int history_folder_set_aside(const char *directory);
/* Whether that was interrupted, and must be repeated before any file is read. */
bool history_folder_is_torn(const char *directory);
/* Durably makes an era of those volumes of the archive in the folder `from`. */
int history_folder_split(const char *directory, const char *from, const uint64_t *numbers,
                         size_t n);
/* Makes an era of the volumes that an interrupted split has moved. */
int history_folder_split_end(const char *directory);
/* Removes a history with its eras, or one era. The directory may be absent. */
int history_folder_remove(const char *directory);

#endif
