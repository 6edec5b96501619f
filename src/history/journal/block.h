/* Blocks of 4 KiB with checksums. A volume, one of the history's numbered files, holds entries and
 * then an index of them. The index consists of these blocks. */
#ifndef TIERKV_HISTORY_JOURNAL_BLOCK_H
#define TIERKV_HISTORY_JOURNAL_BLOCK_H

#include <stddef.h>
#include <stdint.h>

#define BLOCK_BYTES 4096u
/* The usable bytes of a block. The checksum follows them. */
#define BLOCK_ROOM (BLOCK_BYTES - sizeof(uint64_t))

/* Appends blocks to a file. The owner opens and closes the file, and frees the buffer. */
struct block_writer {
    int fd;
    uint64_t volume; /* The volume's number, which is part of each checksum */
    uint64_t next;   /* Number of the next block: its position in the file / BLOCK_BYTES */
    unsigned char *buffer;
    size_t used;
};

/* block_put buffers a block with the first BLOCK_ROOM bytes of `contents`. block_flush writes the
 * buffer. Both return 0 or a negative errno number. */
int block_put(struct block_writer *writer, const void *contents);
int block_flush(struct block_writer *writer);

bool block_is_sound(const void *block, uint64_t volume, uint64_t number);
/* Reads and verifies a block. Returns 0, -EBADMSG if it is damaged, or another negative errno
 * number. */
int block_read(int fd, uint64_t volume, uint64_t number, void *ret_block);

#endif
