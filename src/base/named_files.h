/* Finds and removes a program's own files in a folder that may also hold an operator's files.
 *
 * `names` is an extended regular expression that must match the whole file name. A missing folder
 * counts as empty. The functions block, and may run on any thread.
 */
#ifndef TIERKV_BASE_NAMED_FILES_H
#define TIERKV_BASE_NAMED_FILES_H

/* Returns the number of entries in the folder that match `names`, or -1 with errno. */
int named_files_count(const char *path, const char *names);
/* Durably removes the files that match `names`, and then the folder if it is empty. Does not enter
 * subfolders. Returns 0, or -1 with errno. */
int named_files_remove(const char *path, const char *names);

#endif
