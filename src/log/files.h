/* The names of the log's files, and functions that inspect the files without an open log. Any
 * thread may call them. An int result is 0 or a negative errno number. */
#ifndef TIERKV_LOG_FILES_H
#define TIERKV_LOG_FILES_H

#include "base/file.h"

#include <stddef.h>
#include <stdint.h>

#define LOG_RECORD_NAME "vote"

/* File name patterns for base/named_files.h. The first matches the files of a log. The second
 * matches the files that libraft's own storage wrote in release 0.1. */
#define LOG_FILE_NAMES "[0-9]{16}\\.log|vote|purged(\\.new)?"
#define LOG_FORMER_FILE_NAMES                                                                      \
    "(tmp-|corrupt-[0-9]+-)?(metadata[12]|open-[0-9]+|[0-9]{16}-[0-9]{16}|snapshot(-[0-9]+){3}("   \
    "\\.meta)?)|truncation|\\.probe"

/* Lists, in ascending order, the numbers of a folder's files whose name is 16 digits and `suffix`.
 * The caller frees the array. */
[[nodiscard]] int log_files_list(int folder, const char *suffix, uint64_t **ret_numbers,
                                 size_t *ret_n);

/* Returns the index of the last entry of the log in `directory`, or 0 if it is unknown. Damaged and
 * half-written entries count if they are still recognizable. Nobody may append to the log
 * meanwhile. */
uint64_t log_files_last_index(const char *directory);

/* Returns the name of a segment's file. */
struct file_path log_files_name(uint64_t segment);
/* Opens a segment's file, like file_open. With O_DIRECT in `flags`, works like file_open_direct. */
[[nodiscard]] int log_files_open(int folder, uint64_t segment, int flags);

/* Reads one block of the file LOG_RECORD_NAME. What the file lacks reads as zeros. Returns 0 or
 * -errno. */
[[nodiscard]] int log_files_record_read(int folder, unsigned block, void *ret_block);

#endif
