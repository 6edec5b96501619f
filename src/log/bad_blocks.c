/* Keeps the list of the log's unreadable blocks, and retries reading them. See bad_blocks.h. */
#include "log/bad_blocks.h"

#include "base/file.h"
#include "log/disk.h"
#include "log/files.h"

#include <errno.h>

void log_bad_blocks_note(struct log_bad_blocks *bad, struct log_block block)
{
    for (size_t i = 0; i < bad->n; i++) {
        if (bad->blocks[i].segment == block.segment && bad->blocks[i].offset == block.offset) {
            return;
        }
    }
    bad->proof = LOG_PROOF_NONE;
    if (bad->n < LOG_BAD_BLOCKS_MAX) {
        bad->blocks[bad->n++] = block;
    }
}

/* Reads the block at `offset`, and closes `fd`. `fd` may be the -1 of an open that has just failed.
 * Returns 0 or a positive errno number. */
static int block_try(int fd, uint64_t offset)
{
    alignas(LOG_BLOCK_BYTES) unsigned char block[LOG_BLOCK_BYTES];
    if (fd < 0) {
        return errno;
    }
    const ssize_t n = file_read(fd, block, sizeof(block), offset);
    return file_close(fd, n < 0 ? -1 : 0) == 0 ? 0 : errno;
}

bool log_bad_blocks_fail(const struct log_bad_blocks *bad, const char *directory)
{
    for (size_t i = 0; i < bad->n; i++) {
        const struct file_path path =
            file_path_of("%s/%s", directory, log_files_name(bad->blocks[i].segment).text);
        if (block_try(file_open(AT_FDCWD, path.text, O_RDONLY, 0), bad->blocks[i].offset) != EIO) {
            return false;
        }
    }
    return true;
}

bool log_reads_elsewhere(const char *directory)
{
    const struct file_path path = file_path_of("%s/" LOG_RECORD_NAME, directory);
    for (uint64_t copy = 0; copy < LOG_DISK_COPIES; copy++) {
        if (block_try(file_open_direct(AT_FDCWD, path.text, O_RDONLY, LOG_BLOCK_BYTES),
                      copy * LOG_BLOCK_BYTES) == 0) {
            return true;
        }
    }
    return false;
}
