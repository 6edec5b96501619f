/* Writes and reads blocks with checksums (block.h). They hold the index of a volume, which is one
 * of the history's numbered files. */
#include "history/journal/block.h"

#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/file.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define BUFFER_BYTES (16u * BLOCK_BYTES)

/* Computes a block's checksum. The numbers of the volume and the block are included, so that a
 * valid block in the wrong place is detected. */
static uint64_t check(const void *contents, uint64_t volume, uint64_t number)
{
    uint64_t place[2] = {htole64(volume), htole64(number)};
    return XXH3_64bits_withSeed(contents, BLOCK_ROOM, XXH3_64bits(place, sizeof(place)));
}

int block_flush(struct block_writer *writer)
{
    assert(writer->used % BLOCK_BYTES == 0);
    uint64_t first = writer->next - writer->used / BLOCK_BYTES;
    int result = file_write(writer->fd, writer->buffer, writer->used, first * BLOCK_BYTES);
    writer->used = 0;
    return result == 0 ? 0 : -errno;
}

int block_put(struct block_writer *writer, const void *contents)
{
    if (writer->buffer == NULL) {
        writer->buffer = malloc(BUFFER_BYTES);
        if (writer->buffer == NULL) {
            return -ENOMEM;
        }
    }
    assert(writer->used + BLOCK_BYTES <= BUFFER_BYTES);
    unsigned char *block = writer->buffer + writer->used;
    memcpy(block, contents, BLOCK_ROOM);
    bytes_little_endian_put(block + BLOCK_ROOM, check(contents, writer->volume, writer->next), 8);
    writer->used += BLOCK_BYTES;
    writer->next++;
    if (writer->used == BUFFER_BYTES) {
        return block_flush(writer);
    }
    return 0;
}

bool block_is_sound(const void *block, uint64_t volume, uint64_t number)
{
    return bytes_little_endian_get((const unsigned char *)block + BLOCK_ROOM, 8) ==
           check(block, volume, number);
}

int block_read(int fd, uint64_t volume, uint64_t number, void *ret_block)
{
    const ssize_t n = file_read(fd, ret_block, BLOCK_BYTES, number * BLOCK_BYTES);
    if (n < 0) {
        return -errno;
    }
    if (n != BLOCK_BYTES) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (!block_is_sound(ret_block, volume, number)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    return 0;
}
