/* A byte array that spills from memory into a temporary file. The first write beyond the memory
 * creates the file and unlinks it at once. So the file disappears however the process ends. */
#include "tierbench/trace/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct spool {
    int fd; /* The temporary file; -1 until it is needed */
    size_t memory_bytes;
    alignas(uint64_t) char memory[];
};

const char *spool_folder(void)
{
    const char *named = getenv("TMPDIR");

    if (named != NULL && named[0] != '\0') {
        return named;
    }
    return access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
}

struct spool *spool_new(size_t memory_bytes)
{
    struct spool *spool = malloc(sizeof(*spool) + memory_bytes);

    if (spool != NULL) {
        spool->fd = -1;
        spool->memory_bytes = memory_bytes;
    }
    return spool;
}

void spool_free(struct spool *spool)
{
    if (spool != NULL && spool->fd >= 0) {
        close(spool->fd);
    }
    free(spool);
}

static int open_file(struct spool *spool)
{
    char path[PATH_MAX];
    int n = snprintf(path, sizeof(path), "%s/tierbench.XXXXXX", spool_folder());

    if (n < 0 || (size_t)n >= sizeof(path)) {
        return -ENAMETOOLONG;
    }
    spool->fd = mkostemp(path, O_CLOEXEC);
    return spool->fd >= 0 && unlink(path) == 0 ? 0 : -errno;
}

/* Returns how many bytes of the given range are in memory. */
static size_t bytes_in_memory(const struct spool *spool, uint64_t offset, size_t bytes)
{
    size_t left = offset < spool->memory_bytes ? spool->memory_bytes - (size_t)offset : 0;

    return bytes < left ? bytes : left;
}

int spool_write(struct spool *spool, uint64_t offset, const void *data, size_t bytes)
{
    size_t done = bytes_in_memory(spool, offset, bytes);

    if (done > 0) {
        memcpy(spool->memory + offset, data, done);
    }
    if (done < bytes && spool->fd < 0) {
        int error = open_file(spool);
        if (error != 0) {
            return error;
        }
    }
    while (done < bytes) {
        ssize_t n = pwrite(spool->fd, (const char *)data + done, bytes - done,
                           (off_t)(offset + done - spool->memory_bytes));
        if (n >= 0) {
            done += (size_t)n;
        } else if (errno != EINTR) {
            return -errno;
        }
    }
    return 0;
}

const void *spool_read(const struct spool *spool, uint64_t offset, size_t bytes, void *buffer)
{
    size_t done = bytes_in_memory(spool, offset, bytes);

    if (done > 0 && done == bytes) {
        return spool->memory + offset;
    }
    if (done > 0) {
        memcpy(buffer, spool->memory + offset, done);
    }
    while (done < bytes) {
        ssize_t n = pread(spool->fd, (char *)buffer + done, bytes - done,
                          (off_t)(offset + done - spool->memory_bytes));
        if (n > 0) {
            done += (size_t)n;
        } else if (n == 0) {
            errno = EIO;
            return NULL;
        } else if (errno != EINTR) {
            return NULL;
        }
    }
    return buffer;
}
