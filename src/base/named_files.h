/* Finds and removes a program's own files in a folder that may also hold an operator's.
 *
 * `names` is an extended regular expression for whole file names. A folder that is absent has no files. Any thread;
 * blocks. */
#ifndef TIERKV_BASE_NAMED_FILES_H
#define TIERKV_BASE_NAMED_FILES_H

/* The number of entries with such names, or -1 with errno. */
int named_files_count(const char *path, const char *names);
/* Durably removes the files with such names, and then the folder if it is empty. Never descends. 0, or -1 with errno. */
int named_files_remove(const char *path, const char *names);

#endif
