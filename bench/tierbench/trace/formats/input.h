/* The bytes of a file or pipe, decompressed, in a window that moves forward. It never seeks. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_INPUT_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_INPUT_H

#include <stddef.h>

/* The size of one read. It is small enough to stay in the CPU cache between reading and parsing. */
#define INPUT_PIECE_BYTES ((size_t)1 << 17)
/* The most unconsumed bytes that the window may hold when input_fill() is called. */
#define INPUT_KEPT_BYTES_MAX ((size_t)1 << 20)
/* Parsers may read this many bytes past the window's end. The values of these bytes are arbitrary.
 */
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

/* Appends INPUT_PIECE_BYTES to the window, or appends fewer and sets `ended`. The window moves in
 * memory, so pointers into it become invalid. Returns 0 or -1. */
int input_fill(struct input *input);

void input_close(struct input *input);

#endif
