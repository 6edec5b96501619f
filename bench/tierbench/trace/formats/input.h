/* The bytes of a file or pipe, decompressed, in a window that moves forward. It never seeks. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_INPUT_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_INPUT_H

#include <stdbool.h>
#include <stddef.h>

/* Read at once. Small enough to stay in the processor's cache between reading and parsing. */
#define INPUT_PIECE_BYTES ((size_t)1 << 17)
/* The most that a caller may leave in the window when it asks for more. */
#define INPUT_KEPT_BYTES_MAX ((size_t)1 << 20)
/* So many bytes behind the window's end may be loaded. Their values mean nothing. */
#define INPUT_PADDING_BYTES 64

struct input {
    char *at, *end; /* The window. The caller consumes bytes by advancing `at` */
    bool ended;     /* Nothing follows the window */
    char why[200];  /* The cause of the last failure */
    struct input_source *source;
};

/* Opens `path`, or standard input for "-", and fills the window. Returns 0 or -1. The caller closes
 * the input in both cases. */
int input_open(struct input *input, const char *path);

/* Moves the window in memory and adds a piece to it, or less if that sets `ended`. Returns 0 or
 * -1. */
int input_fill(struct input *input);

void input_close(struct input *input);

#endif
