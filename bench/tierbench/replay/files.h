/* Checks and writes the files that the options of `tierbench replay` name. One thread. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_FILES_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_FILES_H

#include "tierbench/replay/report.h"

/* Checks before the replay whether the files in the options can be written. Changes none of them.
 * Returns 0, or -1 after a message on stderr. */
int replay_files_check(const struct replay_options *options);

/* Writes the reports that the options ask for. Returns 0, or -1 after a message on stderr. */
int replay_files_write(const struct replay_report *report);

#endif
