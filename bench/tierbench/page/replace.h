/* Writes a file so that a failure leaves the old one as it was. One thread. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_REPLACE_H
#define TIERKV_BENCH_TIERBENCH_PAGE_REPLACE_H

#include <stddef.h>

/* Replaces the file's content, and keeps symbolic links, mode and owner. Some targets are written
 * in place instead: a device, a pipe, standard output, a file with hard links, or a file that may
 * not be replaced. Returns 0 or an errno. */
int replace_file(const char *path, const char *bytes, size_t size);

#endif
