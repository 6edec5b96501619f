/* Reads a file piece by piece into one buffer, directly or through a codec. The first bytes decide
 * which. One thread. After a failure the input can only be closed. */
#include "tierbench/trace/formats/input.h"

#include "tierbench/trace/formats/codec.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct input_source {
    int fd;
    const struct codec *codec; /* NULL if the file is not compressed */
    void *stream;
    struct codec_buffers buffers;
    /* The decoder is at the end of a compressed frame, so the file may end here without being
     * truncated. */
    bool complete;
    char compressed[INPUT_PIECE_BYTES];
    char window[INPUT_KEPT_BYTES_MAX + INPUT_PIECE_BYTES + INPUT_PADDING_BYTES];
};

__attribute__((format(printf, 2, 3))) static int input_fail(struct input *input, const char *format,
                                                            ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(input->why, sizeof(input->why), format, arguments);
    va_end(arguments);
    return -1;
}

/* Reads INPUT_PIECE_BYTES from the file, or fewer at its end. Returns the number of bytes, or -1.
 */
static long read_piece(struct input *input, char *bytes)
{
    size_t used = 0;

    while (used < INPUT_PIECE_BYTES) {
        ssize_t n = read(input->source->fd, bytes + used, INPUT_PIECE_BYTES - used);
        if (n > 0) {
            used += (size_t)n;
        } else if (n == 0) {
            break;
        } else if (errno == EAGAIN) {
            /* Wait for data: another process that shares standard input may have made it
             * non-blocking. */
            (void)poll(&(struct pollfd){.fd = input->source->fd, .events = POLLIN}, 1, -1);
        } else if (errno != EINTR) {
            return input_fail(input, "%s", strerror(errno));
        }
    }
    return (long)used;
}

static void take_compressed(struct input_source *source, size_t n)
{
    source->buffers.in_at = source->compressed;
    source->buffers.in_end = source->compressed + n;
    source->buffers.in_ended = n < INPUT_PIECE_BYTES;
}

/* Decompresses INPUT_PIECE_BYTES, or fewer at the end. Returns the number of bytes, or -1. */
static long decompress_piece(struct input *input, char *bytes)
{
    struct input_source *source = input->source;
    struct codec_buffers *buffers = &source->buffers;

    buffers->out_at = bytes;
    buffers->out_end = bytes + INPUT_PIECE_BYTES;
    while (buffers->out_at < buffers->out_end) {
        if (buffers->in_at == buffers->in_end && !buffers->in_ended) {
            long n = read_piece(input, source->compressed);
            if (n < 0) {
                return -1;
            }
            take_compressed(source, (size_t)n);
        }
        bool drained = buffers->in_at == buffers->in_end;
        if (drained && source->complete) {
            break;
        }
        const char *before = buffers->out_at;
        enum codec_result result = source->codec->step(source->stream, buffers);
        if (result == CODEC_NO_MEMORY) {
            return input_fail(input, "too little memory for its %s window", source->codec->name);
        }
        if (result == CODEC_DAMAGED) {
            return input_fail(input, "the compressed file is damaged (%s)", source->codec->name);
        }
        source->complete = result == CODEC_COMPLETE;
        if (drained && !source->complete && buffers->out_at == before) {
            return input_fail(input, "the compressed file is damaged: it is cut inside its %s data",
                              source->codec->name);
        }
    }
    return buffers->out_at - bytes;
}

int input_fill(struct input *input)
{
    struct input_source *source = input->source;
    size_t kept = (size_t)(input->end - input->at);

    assert(kept <= INPUT_KEPT_BYTES_MAX && !input->ended);
    memmove(source->window, input->at, kept);
    input->at = source->window;
    input->end = source->window + kept;
    long n;
    if (source->codec == NULL) {
        n = read_piece(input, input->end);
    } else {
        n = decompress_piece(input, input->end);
    }
    if (n < 0) {
        return -1;
    }
    input->end += n;
    input->ended = (size_t)n < INPUT_PIECE_BYTES;
    return 0;
}

int input_open(struct input *input, const char *path)
{
    struct input_source *source = calloc(1, sizeof(*source));

    *input = (struct input){.source = source};
    if (source == NULL) {
        return input_fail(input, "out of memory");
    }
    input->at = input->end = source->window;
    if (strcmp(path, "-") == 0) {
        source->fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    } else {
        source->fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (source->fd < 0) {
        return input_fail(input, "%s", strerror(errno));
    }
    if (input_fill(input) != 0) {
        return -1;
    }
    size_t n = (size_t)(input->end - input->at);
    source->codec = codec_of(input->at, n);
    if (source->codec != NULL) {
        source->stream = source->codec->open();
        if (source->stream == NULL) {
            return input_fail(input, "out of memory");
        }
        memcpy(source->compressed, input->at, n);
        take_compressed(source, n);
        input->end = input->at;
        input->ended = false;
        if (input_fill(input) != 0) {
            return -1;
        }
    }
    return 0;
}

void input_close(struct input *input)
{
    struct input_source *source = input->source;

    if (source == NULL) {
        return;
    }
    if (source->stream != NULL) {
        source->codec->close(source->stream);
    }
    if (source->fd >= 0) {
        (void)close(source->fd); /* Closing cannot lose data: the file was only read */
    }
    free(source);
    input->source = NULL;
}
