/* What a segment contains. All integers are little-endian.
 *
 *   header    (`origin` in the code) 56 bytes: magic, version, number of the segment, index and term before the
 *             first entry, settled index, size of the contents, check; then the contents. Padded to
 *             whole blocks
 *   writes    groups, one for each entry; each write is padded to whole blocks
 *
 * A group is a header of 48 bytes and the payload, padded to 8 bytes:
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
 * The seed tells apart the groups of a file that was used before under another number.
 *
 * A receipt says that a write was durable. It lies in another file, and looks like a segment header after the write's last
 * entry. In place of the settled index it has the offset at which the write ends. */
#ifndef TIERKV_CLUSTER_LOG_FORMAT_H
#define TIERKV_CLUSTER_LOG_FORMAT_H

#include "cluster/log/disk.h"
#include "cluster/log/log.h"

#define LOG_HEADER_BYTES        48u
#define LOG_ORIGIN_HEADER_BYTES 56u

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
/* Only its first LOG_HEADER_BYTES. The payload follows them, then zeros up to log_group_bytes(). */
void log_group_header_encode(uint64_t segment, const struct log_group *group, void *ret_bytes);
/* Whether a valid group of that segment begins there. *ret_needed: if the group is longer than the
 * buffer, the size that it claims; else 0. */
bool log_group_decode(uint64_t segment, const void *bytes, size_t available,
                      struct log_group *ret_group, size_t *ret_needed);

/* Whether a header with that index lies there, valid or not. */
bool log_group_begins(const void *bytes, size_t available, uint64_t index);

/* Finds the next group: at *at, or at the next block, where a write begins. The bytes are those of
 * the segment from `offset` on. *at moves there. If there is none, *ret_needed is the number of bytes
 * from *at on that a group claims which is longer than the buffer; else 0. */
bool log_group_find(uint64_t segment, uint64_t offset, const void *bytes, size_t available,
                    size_t *at, struct log_group *ret_group, size_t *ret_needed);

size_t log_origin_bytes(size_t contents_bytes);
void log_origin_encode(uint64_t segment, const struct log_origin *origin, void *ret_bytes);
/* The contents lie in the buffer. 0; -ENOENT: the segment was never used, or its header is damaged;
 * -EPROTO: a later version of the program has written it. */
int log_origin_decode(uint64_t segment, const void *bytes, size_t available,
                      struct log_origin *ret_origin);

struct log_receipt {
    uint64_t segment, end;
    struct log_origin origin;
};

/* Returns how many bytes of the block it has set. Omits contents that do not fit. */
size_t log_receipt_encode(const struct log_receipt *receipt, void *ret_block);
/* The contents lie in the block. False: it has no receipt. */
bool log_receipt_decode(const void *block, struct log_receipt *ret_receipt);

#endif
