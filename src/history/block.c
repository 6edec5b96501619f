/* See block.h. */
#include "history/block.h"

#include "log/files.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

#define BUFFER_BYTES (16u * BLOCK_BYTES)

int bytes_write(int fd, uint64_t offset, const void *buffer, size_t bytes)
{
    for (size_t done = 0; done < bytes;) {
        ssize_t n = pwrite(fd, (const char *)buffer + done, bytes - done, (off_t)(offset + done));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            return n < 0 ? -errno : -ENOSPC;
        }
        done += (size_t)n;
    }
    return 0;
}

/* The number of the block tells it from a valid one that was written elsewhere. */
static uint64_t check(const void *contents, uint64_t volume, uint64_t number)
{
    uint64_t place[2] = {htole64(volume), htole64(number)};
    return htole64(XXH3_64bits_withSeed(contents, BLOCK_ROOM, XXH3_64bits(place, sizeof(place))));
}

int block_flush(struct block_writer *writer)
{
    assert(writer->used % BLOCK_BYTES == 0);
    uint64_t first = writer->next - writer->used / BLOCK_BYTES;
    int error = bytes_write(writer->fd, first * BLOCK_BYTES, writer->buffer, writer->used);
    writer->used = 0;
    return error;
}

int block_put(struct block_writer *writer, const void *contents)
{
    if (writer->buffer == NULL) {
        writer->buffer = malloc(BUFFER_BYTES);
        writer->capacity = BUFFER_BYTES;
        if (writer->buffer == NULL) {
            return -ENOMEM;
        }
    }
    assert(writer->used + BLOCK_BYTES <= writer->capacity);
    unsigned char *block = writer->buffer + writer->used;
    uint64_t sum = check(contents, writer->volume, writer->next);
    memcpy(block, contents, BLOCK_ROOM);
    memcpy(block + BLOCK_ROOM, &sum, sizeof(sum));
    writer->used += BLOCK_BYTES;
    writer->next++;
    return writer->used == writer->capacity ? block_flush(writer) : 0;
}

int block_read(int fd, uint64_t volume, uint64_t number, void *ret_block)
{
    size_t n;
    int error = log_file_read(fd, number * BLOCK_BYTES, ret_block, BLOCK_BYTES, &n);
    if (error != 0) {
        return error;
    }
    uint64_t sum;
    memcpy(&sum, (unsigned char *)ret_block + BLOCK_ROOM, sizeof(sum));
    return n == BLOCK_BYTES && sum == check(ret_block, volume, number) ? 0 : -EBADMSG;
}
