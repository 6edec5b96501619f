/* The format of a segment file of the log. All integers are little-endian.
 *
 *   header    56 bytes: magic, version, number of the segment, index and term before the first
 *             entry, settled index (see log.h), size of the contents, checksum. The caller's
 *             contents follow. Padded to whole blocks
 *   writes    one group for each entry; each write is padded to whole blocks
 *
 * A group is the stored form of one entry: a header of 48 bytes and the payload, padded to 8 bytes.
 * Its header has:
 *
 *   u32       magic
 *   u32       size of the payload
 *   u64       index
 *   u64       term
 *   u64       index of the first group of its write. Everything before it was durable
 *   u32       type
 *   u32       zero
 *   u64       XXH3 of the header, seeded with XXH3 of the payload and the segment's number
 *
 * The seed invalidates the old groups in a file that is reused under a new number.
 *
 * A receipt records that a write was durable. It is stored in the file of term and vote, and is
 * encoded like the header of a segment that begins after the write's last entry. In place of the
 * settled index it has the offset at which the write ends.
 */
#ifndef TIERKV_LOG_FORMAT_H
#define TIERKV_LOG_FORMAT_H

#include "log/disk.h"
#include "log/log.h"

#define LOG_HEADER_BYTES               48u
#define LOG_SEGMENT_HEADER_FIXED_BYTES 56u

struct log_group {
    uint64_t index;
    uint64_t write_first;
    struct log_entry entry; /* The payload lies in the buffer that was decoded */
};

static inline size_t log_round_up(size_t bytes, size_t unit)
{
    return (bytes + unit - 1) / unit * unit;
}

/* The size of a group in the segment, without the padding of the write. */
size_t log_group_bytes(size_t payload_bytes);
void log_group_encode(uint64_t segment, const struct log_group *group, void *ret_bytes);
/* Encodes only the group's header, which has LOG_HEADER_BYTES. The caller appends the payload, and
 * then zeros up to log_group_bytes(). */
void log_group_header_encode(uint64_t segment, const struct log_group *group, void *ret_bytes);
/* Decodes the group at `bytes`. Returns false unless it is a valid group of `segment`. If the
 * group's header states a size above `available`, *ret_needed is that size; otherwise it is 0. */
bool log_group_decode(uint64_t segment, const void *bytes, size_t available,
                      struct log_group *ret_group, size_t *ret_needed);

/* Returns whether `bytes` begins with a group header for `index`. The checksum is not verified. */
bool log_group_begins(const void *bytes, size_t available, uint64_t index);

/* Decodes the next group, and moves *at to its start. The group is at position *at of `bytes`, or
 * at the next block boundary, where a new write begins. `bytes` holds the segment from `offset` on.
 *
 * Returns false if there is no valid group. If a group extends beyond the buffer, *ret_needed is
 * then the number of bytes needed from *at on; otherwise it is 0.
 */
bool log_group_find(uint64_t segment, uint64_t offset, const void *bytes, size_t available,
                    size_t *at, struct log_group *ret_group, size_t *ret_needed);

size_t log_segment_header_bytes(size_t contents_bytes);
void log_segment_header_encode(uint64_t segment, const struct log_segment_header *header,
                               void *ret_bytes);
/* Decodes a segment header. Its `contents` point into `bytes`. Returns 0, -ENOENT if the segment
 * was never used or its header is damaged, or -EPROTO if a later version of the program wrote it.
 */
[[nodiscard]] int log_segment_header_decode(uint64_t segment, const void *bytes, size_t available,
                                            struct log_segment_header *ret_header);

struct log_receipt {
    uint64_t segment, end;
    struct log_segment_header header;
};

/* Encodes a receipt, and returns its size in bytes. Contents that do not fit into one block are
 * omitted. */
size_t log_receipt_encode(const struct log_receipt *receipt, void *ret_block);
/* Decodes a receipt. Its `contents` point into `block`. Returns false if the block has no valid
 * receipt. */
bool log_receipt_decode(const void *block, struct log_receipt *ret_receipt);

#endif
