/* Files that are named by a number. Any thread. The functions return 0 or a
 * negative errno number. */
#ifndef TIERKV_CLUSTER_LOG_FILES_H
#define TIERKV_CLUSTER_LOG_FILES_H

#include <stddef.h>
#include <stdint.h>

#define LOG_RECORD_NAME "vote"

/* For base/named_files.h: the files of a log, and those of release 0.1, which libraft's backend has written. */
#define LOG_FILE_NAMES "[0-9]{16}\\.log|vote|purged(\\.new)?"
#define LOG_FORMER_FILE_NAMES                                                                      \
    "(tmp-|corrupt-[0-9]+-)?(metadata[12]|open-[0-9]+|[0-9]{16}-[0-9]{16}|snapshot(-[0-9]+){3}("   \
    "\\.meta)?)|truncation|\\.probe"

/* The numbers of the files named NUMBER and `suffix` in a folder, ascending. NUMBER has 16 digits. The
 * caller frees the array. */
int log_files_list(int folder, const char *suffix, uint64_t **ret_numbers, size_t *ret_n);

/* The index of the last entry in the log of that directory, to which nobody appends. Damaged and unfinished entries count if
 * they have left a trace. 0: it cannot tell. */
uint64_t log_files_last_index(const char *directory);

#endif
