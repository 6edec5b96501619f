/* Draws a chart with the program gnuplot. The caller writes the script. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_PLOT_H
#define TIERKV_BENCH_TIERBENCH_BASE_PLOT_H

#include <stdio.h>

struct plot;

/* Checks by the file's name whether plot_open() can draw it. Returns 0, or -1 after a message on
 * stderr. */
int plot_check(const char *path);

/* Starts gnuplot, which will write the chart to `path`. The file extension selects SVG or PNG. On
 * failure, prints an error on stderr and returns NULL. */
struct plot *plot_open(const char *path);

/* Returns the stream to which the caller writes gnuplot's commands. Use plot_text() for strings in
 * them. */
FILE *plot_script(struct plot *plot);

/* Writes a text as a string expression of gnuplot. Characters that a chart cannot show become '?'. */
void plot_text(struct plot *plot, const char *text);

/* Waits until gnuplot has drawn the chart, and frees `plot`. Returns 0, or -1 after a message on
 * stderr. */
int plot_close(struct plot *plot);

#endif
