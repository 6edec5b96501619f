/* The blocks of a log that a start could not read. A read error may pass, so the start gives nothing up for it.
 * The owner tries the blocks again for a while, and tells the next start what that has proved. One thread at a time. */
#ifndef TIERKV_CLUSTER_LOG_BAD_BLOCKS_H
#define TIERKV_CLUSTER_LOG_BAD_BLOCKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Further ones are never proved. */
#define LOG_BAD_BLOCKS_MAX 256

enum log_proof {
    LOG_PROOF_NONE,
    LOG_PROOF_STUCK, /* They count as damaged bytes, unless they may hide the end of the log */
    LOG_PROOF_DEAD   /* Also then: see log_damage.is_end_unknown */
};

/* Begins as zeros. */
struct log_bad_blocks {
    enum log_proof proof; /* Of all of them. The owner raises it */
    size_t n;
    struct log_block {
        uint64_t segment, offset;
    } blocks[LOG_BAD_BLOCKS_MAX];
};

/* A block that is not in the list yet takes the proof away. */
void log_bad_blocks_note(struct log_bad_blocks *bad, struct log_block block);
/* Reads them as a start would. Whether each one still fails. */
bool log_bad_blocks_fail(const struct log_bad_blocks *bad, const char *directory);
/* Whether the disk reads term and vote, past the page cache. If not, a failed read proves nothing. Any thread. */
bool log_reads_elsewhere(const char *directory);

#endif
