/* Reads log entries on a thread other than the log's own. See reader.h. It uses direct I/O where
 * possible, since each entry is read only once. */
#include "log/reader.h"

#include "base/array.h"
#include "base/file.h"
#include "log/files.h"
#include "log/private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct log_reader {
    int folder;
    int fd; /* The open file of `segment`, or -1 */
    uint64_t segment;
    unsigned char *blocks; /* The read buffer, aligned for direct I/O */
    size_t capacity;
};

int log_reader_open(const char *directory, struct log_reader **ret_reader)
{
    struct log_reader *reader = calloc(1, sizeof(*reader));
    if (reader == NULL) {
        return -ENOMEM;
    }
    reader->fd = -1;
    reader->folder = file_open(AT_FDCWD, directory, O_RDONLY | O_DIRECTORY, 0);
    if (reader->folder < 0) {
        int error = -errno;
        free(reader);
        return error;
    }
    *ret_reader = reader;
    return 0;
}

void log_reader_close(struct log_reader *reader)
{
    if (reader != NULL) {
        file_release(&reader->fd);
        close(reader->folder);
        free(reader->blocks);
        free(reader);
    }
}

static int segment_open(struct log_reader *reader, uint64_t segment)
{
    if (reader->fd >= 0 && reader->segment == segment) {
        return 0;
    }
    file_release(&reader->fd);
    reader->fd = log_files_open(reader->folder, segment, O_RDONLY | O_DIRECT);
    reader->segment = segment;
    return reader->fd >= 0 ? 0 : errno == ENOENT ? -EBADMSG : -errno;
}

static int read_aligned(void *context, uint64_t segment, uint64_t offset, size_t bytes,
                        const void **ret_bytes, size_t *ret_n)
{
    struct log_reader *reader = context;
    size_t before = offset % LOG_BLOCK_BYTES;
    size_t wanted = log_round_up(before + bytes, LOG_BLOCK_BYTES);
    const int error = segment_open(reader, segment);
    if (error != 0) {
        return error;
    }
    if (wanted > reader->capacity &&
        !array_grow_aligned(&reader->blocks, &reader->capacity, 0, wanted)) {
        return -ENOMEM;
    }
    const ssize_t n = file_read(reader->fd, reader->blocks, wanted, offset - before);
    if (n <= (ssize_t)before) {
        return n < 0 ? -errno : -EBADMSG;
    }
    *ret_n = (size_t)n - before < bytes ? (size_t)n - before : bytes;
    *ret_bytes = reader->blocks + before;
    return 0;
}

int log_reader_read(struct log_reader *reader, struct log_place *place, uint64_t index,
                    size_t bytes_max, size_t n_max, struct log_entry *ret_entries, size_t *ret_n)
{
    return log_place_read(read_aligned, reader, place, index, bytes_max, n_max, ret_entries, ret_n);
}

int log_reader_header_check(struct log_reader *reader, uint64_t segment)
{
    struct log_segment_header header;
    const void *bytes = NULL;
    size_t n = 0;
    const int error = read_aligned(
        reader, segment, 0, log_segment_header_bytes(LOG_SEGMENT_HEADER_CONTENTS_MAX), &bytes, &n);
    if (error != 0) {
        return error == -EBADMSG && reader->fd < 0 ? -ENOENT : error;
    }
    return log_segment_header_decode(segment, bytes, n, &header) == 0 ? 0 : -EBADMSG;
}
