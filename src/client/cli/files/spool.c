/* Keeps bytes in memory or in a temporary file, and reads them back. See spool.h. */
#include "client/cli/files/spool.h"

#include "base/file.h"
#include "base/number.h"
#include "base/progress.h"
#include "client/cli/input_file.h"
#include "client/cli/rows.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define MEMORY_BYTES_MAX (4u << 20)
#define BUFFER_BYTES_MAX (2u << 20)
#define BLOCK_BYTES      (64u << 10)

/* Returns $TMPDIR, or else the first folder that can be written. /tmp comes late because it may be
 * in memory. The container image has only $STATE_DIRECTORY. */
static const char *folder_choose(void)
{
    const char *given = cli_variable("TMPDIR", NULL);
    if (given != NULL) {
        return given;
    }
    const char *const folders[] = {"/var/tmp", ".", "/tmp", getenv("STATE_DIRECTORY")};
    for (size_t i = 0; i < sizeof(folders) / sizeof(*folders); i++) {
        if (folders[i] != NULL && access(folders[i], W_OK) == 0) {
            return folders[i];
        }
    }
    return folders[0];
}

static bool has_file(const struct spool *spool)
{
    return spool->n > spool->tail.n;
}

/* Returns the descriptor of a new file without a name, or -1 with errno set. */
static int file_create(void)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/.tierkv-XXXXXX", folder_choose());
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) {
        (void)file_unlink(AT_FDCWD, path);
    }
    return fd;
}

static void memory_warn(int cause)
{
    static bool has_warned;
    if (has_warned) {
        return;
    }
    has_warned = true;
    fprintf(stderr,
            "tierkv: warning: cannot write a temporary file in %s: %s. So this command needs more "
            "memory. Name another folder in TMPDIR\n",
            folder_choose(), strerror(cause));
}

/* Moves the tail to the file. If that fails, the tail and all further bytes stay in memory. */
static void tail_write(struct spool *spool)
{
    const bool is_first = !has_file(spool);
    if (is_first) {
        spool->fd = file_create();
    }
    if (spool->fd >= 0 &&
        file_write(spool->fd, spool->tail.bytes, spool->tail.n, FILE_STREAM) == 0) {
        free(spool->tail.bytes);
        spool->tail = (struct text){0};
        return;
    }
    memory_warn(errno);
    spool->stays_in_memory = true;
    if (is_first && spool->fd >= 0) {
        close(spool->fd);
    }
}

int spool_add(struct spool *spool, const void *bytes, size_t n)
{
    if (n == 0) {
        return CLI_OK;
    }
    text_add(&spool->tail, bytes, n);
    if (spool->tail.failed) {
        return cli_no_memory();
    }
    spool->n += n;
    if (!spool->stays_in_memory &&
        spool->tail.n >= (has_file(spool) ? BLOCK_BYTES : MEMORY_BYTES_MAX)) {
        tail_write(spool);
    }
    return CLI_OK;
}

static void stream_close(struct spool *spool)
{
    if (spool->stream != NULL) {
        close(spool->stream_fd);
        spool->stream = NULL;
    }
}

int spool_extend(struct spool *spool, uint64_t n)
{
    char block[BLOCK_BYTES];
    while (spool->stream != NULL && spool->n <= n) {
        const ssize_t got = read(spool->stream_fd, block, sizeof(block));
        if (got < 0) {
            return cli_file_fail(spool->stream, "%s", strerror(errno));
        }
        if (got == 0) {
            progress_clear();
            stream_close(spool);
            break;
        }
        if (spool->n + (uint64_t)got > input_file_bytes_max(INPUT_FILE_PIPED_DUMP)) {
            return input_file_refuse(spool->stream, INPUT_FILE_PIPED_DUMP);
        }
        const int code = spool_add(spool, block, (size_t)got);
        if (code != CLI_OK) {
            return code;
        }
        if (spool->n >= MEMORY_BYTES_MAX) {
            progress_show(0, 0, "read: %.1f MiB", PROGRESS_MIB(spool->n));
        }
    }
    return CLI_OK;
}

int spool_open(struct spool *spool, const char *path)
{
    const int fd = strcmp(path, "-") == 0 ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                          : file_open(AT_FDCWD, path, O_RDONLY, 0);
    struct stat status;
    if (fd < 0) {
        return cli_file_fail(path, "%s", strerror(errno));
    }
    /* A small file is copied too, because the files of /proc and /sys report a wrong size. */
    if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode) && status.st_size > (1 << 20) &&
        lseek(fd, 0, SEEK_CUR) == 0) {
        *spool = (struct spool){
            .n = (uint64_t)status.st_size, .fd = fd, .path = path, .changed = status.st_mtim};
        return CLI_OK;
    }
    *spool = (struct spool){.stream = path, .stream_fd = fd};
    return CLI_OK;
}

static bool has_changed(const struct spool *spool)
{
    struct stat status;
    return spool->path != NULL && fstat(spool->fd, &status) == 0 &&
           ((uint64_t)status.st_size != spool->n ||
            status.st_mtim.tv_sec != spool->changed.tv_sec ||
            status.st_mtim.tv_nsec != spool->changed.tv_nsec);
}

int spool_read(const struct spool *spool, uint64_t offset, void *ret_bytes, size_t n)
{
    const uint64_t file_bytes = spool->n - spool->tail.n;
    char *out = ret_bytes;
    assert(offset + n <= spool->n);
    while (n > 0 && offset < file_bytes) {
        const ssize_t got = file_read(spool->fd, out, number_min(n, file_bytes - offset), offset);
        const int cause = got < 0 ? errno : EIO;
        if (has_changed(spool)) {
            return cli_file_fail(spool->path, "has changed while it was read");
        }
        if (got <= 0) {
            return cli_file_fail(spool->path != NULL ? spool->path : "a temporary file", "%s",
                                 strerror(cause));
        }
        out += got;
        offset += (uint64_t)got;
        n -= (size_t)got;
    }
    if (n > 0) {
        memcpy(out, spool->tail.bytes + (offset - file_bytes), n);
    }
    return CLI_OK;
}

void spool_close(struct spool *spool)
{
    stream_close(spool);
    if (has_file(spool)) {
        close(spool->fd);
    }
    free(spool->tail.bytes);
    *spool = (struct spool){0};
}

int spool_fill(struct spool_reader *reader, size_t n, size_t ahead)
{
    struct text *buffer = &reader->buffer;
    const size_t kept = spool_available(reader);
    const uint64_t left = reader->end - reader->offset;
    if (kept >= n || kept == left) {
        return CLI_OK;
    }
    if (kept > 0 && reader->at > 0) {
        memmove(buffer->bytes, buffer->bytes + reader->at, kept);
    }
    buffer->n = kept;
    reader->at = 0;
    const size_t more = number_min(n + ahead, left) - kept;
    char *bytes = text_room(buffer, more);
    if (bytes == NULL) {
        return cli_no_memory();
    }
    const int code = spool_read(reader->spool, reader->offset + kept, bytes, more);
    if (code == CLI_OK) {
        buffer->n += more;
    }
    return code;
}

void spool_release(struct spool_reader *reader)
{
    if (reader->buffer.n > BUFFER_BYTES_MAX) {
        free(reader->buffer.bytes);
        reader->buffer = (struct text){0};
        reader->at = 0;
    }
}
