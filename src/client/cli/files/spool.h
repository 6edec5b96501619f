/* A spool holds bytes that are written once and read several times. It keeps a few MiB in memory,
 * and moves to a temporary file beyond that. The file has no name, and only its owner can read it.
 * If no such file can be written, a warning is printed, and all further bytes stay in memory.
 *
 * Initialise a spool with zeros. Functions of type int return an exit code, and print their errors.
 */
#ifndef TIERKV_CLIENT_CLI_FILES_SPOOL_H
#define TIERKV_CLIENT_CLI_FILES_SPOOL_H

#include "base/text.h"

#include <stdint.h>
#include <time.h>

struct spool {
    uint64_t n;           /* All bytes */
    struct text tail;     /* The last bytes, which are not in the file */
    int fd;               /* Valid if there are more bytes than `tail` has */
    bool stays_in_memory; /* The temporary file has failed */
    /* The name of the user's file, if that is read in place, and the time of its last change. */
    const char *path;
    struct timespec changed;
    /* The name of a stream that has not ended yet, or NULL, and its descriptor. */
    const char *stream;
    int stream_fd;
};

/* Opens a file in an empty spool; "-" is standard input. A regular file is read in place. Anything
 * else is a "stream", which spool_extend() copies. `path` is borrowed. Call spool_close() even after
 * a failure. */
int spool_open(struct spool *spool, const char *path);
/* Copies from the stream, if there is one, until the spool has more than `n` bytes or all. */
int spool_extend(struct spool *spool, uint64_t n);
int spool_add(struct spool *spool, const void *bytes, size_t n);
/* Reads exactly `n` bytes, which must exist. Fails if the user's file has changed. */
int spool_read(const struct spool *spool, uint64_t offset, void *ret_bytes, size_t n);
/* Frees the spool, and leaves it empty. */
void spool_close(struct spool *spool);

/* Reads a range of a spool in order. Set the first three fields, zero the rest, and free
 * buffer.bytes at the end. */
struct spool_reader {
    const struct spool *spool;
    uint64_t offset, end; /* The unread range */
    struct text buffer;   /* Has the byte of `offset` at the index `at` */
    size_t at;
};

/* Makes at least `n` unread bytes available, or all that are left. Reads `ahead` more if it must
 * read at all. */
int spool_fill(struct spool_reader *reader, size_t n, size_t ahead);

/* Frees the buffer if it has grown large. The bytes that were taken are then no longer valid. */
void spool_release(struct spool_reader *reader);

static inline size_t spool_available(const struct spool_reader *reader)
{
    return reader->buffer.n - reader->at;
}

/* Consumes `n` available bytes, and returns them. They are valid until the next spool_fill(). */
static inline const char *spool_take(struct spool_reader *reader, size_t n)
{
    reader->at += n;
    reader->offset += n;
    return reader->buffer.bytes + reader->at - n;
}

#endif
