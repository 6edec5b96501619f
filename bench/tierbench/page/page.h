/* Writes the results of any command as one HTML file, which needs no other file and no network. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_PAGE_H
#define TIERKV_BENCH_TIERBENCH_PAGE_PAGE_H

#include <jansson.h>

/* Checks before a measurement that the file can be written, and changes nothing. Returns 0, or -1
 * after a message on stderr. */
int page_check(const char *path);

/* Writes the HTML report to `path`. `results` is the JSON that `--format json` prints. Returns 0,
 * or -1 after a message on stderr. */
int page_write(const json_t *results, const char *path);

/* `tierbench report RESULTS.json --report FILE.html`: draws saved results. argv[0] is the name of
 * the command. Returns the exit status. */
int page_main(int argc, char **argv);

#endif
