/* The list of blocks that log_open could not read.
 *
 * A read error may be temporary, so log_open does not treat it as damage at first. The caller
 * retries the blocks for a while. If they keep failing, it raises `proof` and opens the log again.
 * Only one thread at a time may use the list.
 */
#ifndef TIERKV_LOG_BAD_BLOCKS_H
#define TIERKV_LOG_BAD_BLOCKS_H

#include <stddef.h>
#include <stdint.h>

/* The capacity of the list. If more blocks are unreadable, they never count as damage. */
#define LOG_BAD_BLOCKS_MAX 256

/* How certain it is that the blocks will stay unreadable. */
enum log_proof {
    LOG_PROOF_NONE,
    /* The reads keep failing. The blocks count as damage, unless they may hold entries beyond the
     * last known entry of the log. */
    LOG_PROOF_STUCK,
    /* The reads have failed for so long that the blocks are presumed lost. They count as damage
     * even if they may hold entries beyond the last known entry of the log. */
    LOG_PROOF_DEAD
};

/* The list of unreadable blocks. A zeroed struct is an empty list. */
struct log_bad_blocks {
    enum log_proof proof; /* Applies to all listed blocks. The caller of log_open raises it */
    size_t n;
    struct log_block {
        uint64_t segment, offset;
    } blocks[LOG_BAD_BLOCKS_MAX];
};

/* Adds a block to the list. A block that was not listed yet resets `proof` to LOG_PROOF_NONE. */
void log_bad_blocks_note(struct log_bad_blocks *bad, struct log_block block);
/* Reads the listed blocks as log_open would. Returns true if each read still fails with EIO. */
bool log_bad_blocks_fail(const struct log_bad_blocks *bad, const char *directory);
/* Tests whether the disk works at all, by reading the file of term and vote with direct I/O. If
 * this test fails, another failed read is no evidence of a bad sector. Any thread may call it. */
bool log_reads_elsewhere(const char *directory);

#endif
