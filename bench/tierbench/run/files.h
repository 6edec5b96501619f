/* Checks and writes the files that the options of `tierbench run` name. One thread. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_FILES_H
#define TIERKV_BENCH_TIERBENCH_RUN_FILES_H

#include "tierbench/run/report.h"

/* Checks before the run whether the files in the options can be written. Changes none of them.
 * Returns 0, or -1 after a message on stderr. */
int run_files_check(const struct run_options *options);

/* Writes all reports that the options ask for. Returns 0, or -1 after a message on stderr. */
int run_files_write(const struct run_report *report);

#endif
