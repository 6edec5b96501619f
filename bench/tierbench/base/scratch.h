/* Folders for the data of a measurement. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_SCRATCH_H
#define TIERKV_BENCH_TIERBENCH_BASE_SCRATCH_H

#include <limits.h>

/* Creates a temporary folder inside `first`. If `first` is "", uses `second`; if both are "", uses
 * the system's folder for temporary files. Returns 0, or -1 after a message on stderr. */
int scratch_make(const char *first, const char *second, char ret_path[PATH_MAX]);

/* Removes the folder with its content. Reports a failure on stderr. */
void scratch_remove(const char *path);

#endif
