/* Decompression of streams with zstd, gzip and xz, behind one interface (struct codec). */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_CODEC_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_CODEC_H

#include <stddef.h>

/* The input and output of a codec. Each step() advances `in_at` and `out_at`. */
struct codec_buffers {
    char *in_at, *in_end;
    char *out_at, *out_end;
    bool in_ended; /* No bytes follow in_end */
};

enum codec_result {
    /* The decoder is in the middle of a compressed frame, so the input must not end here. */
    CODEC_INSIDE,
    CODEC_COMPLETE, /* The data may end here, or another frame may follow */
    CODEC_DAMAGED,
    CODEC_NO_MEMORY,
};

struct codec {
    const char *name;
    void *(*open)(void); /* Creates a stream; returns NULL if out of memory */
    enum codec_result (*step)(void *stream, struct codec_buffers *buffers);
    void (*close)(void *stream);
};

/* Returns the codec of data that begins with these bytes, or NULL. */
const struct codec *codec_of(const char *bytes, size_t n);

#endif
