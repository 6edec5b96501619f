/* Encodes and decodes the log's entries, segment headers and receipts (records that name the last
 * durable entry). A "group" is the stored form of one entry. format.h has the layout. */
#include "log/format.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>
#include <xxhash.h>

#define GROUP_MAGIC     0x474b5654u /* "TVKG" */
#define SEGMENT_MAGIC   0x4f4b5654u /* "TVKO" */
#define SEGMENT_VERSION 1u

struct group_header {
    uint32_t magic, bytes;
    uint64_t index, term, write_first;
    uint32_t type, zero;
    uint64_t check;
};
static_assert(sizeof(struct group_header) == LOG_HEADER_BYTES, "stored on disk");

struct stored_segment_header {
    uint32_t magic, version;
    uint64_t segment, index, term, settled;
    uint32_t bytes, zero;
    uint64_t check;
};
static_assert(sizeof(struct stored_segment_header) == LOG_SEGMENT_HEADER_FIXED_BYTES,
              "stored on disk");

/* Computes the checksum of a header and its payload. It leaves out the header's last field, which
 * stores the checksum. */
static uint64_t check(uint64_t segment, const void *header, size_t header_bytes,
                      const void *payload, size_t bytes)
{
    uint64_t seed = XXH3_64bits_withSeed(payload, bytes, segment);
    return XXH3_64bits_withSeed(header, header_bytes - sizeof(uint64_t), seed);
}

size_t log_group_bytes(size_t payload_bytes)
{
    return LOG_HEADER_BYTES + log_round_up(payload_bytes, 8);
}

void log_group_header_encode(uint64_t segment, const struct log_group *group, void *ret_bytes)
{
    const struct log_entry *entry = &group->entry;
    struct group_header header = {.magic = htole32(GROUP_MAGIC),
                                  .bytes = htole32((uint32_t)entry->bytes),
                                  .index = htole64(group->index),
                                  .term = htole64(entry->term),
                                  .write_first = htole64(group->write_first),
                                  .type = htole32(entry->type)};
    assert(entry->bytes <= UINT32_MAX - LOG_HEADER_BYTES);
    header.check = htole64(check(segment, &header, sizeof(header), entry->payload, entry->bytes));
    memcpy(ret_bytes, &header, sizeof(header));
}

void log_group_encode(uint64_t segment, const struct log_group *group, void *ret_bytes)
{
    const struct log_entry *entry = &group->entry;
    unsigned char *payload = (unsigned char *)ret_bytes + LOG_HEADER_BYTES;
    if (entry->bytes > 0) {
        memcpy(payload, entry->payload, entry->bytes);
    }
    memset(payload + entry->bytes, 0, log_round_up(entry->bytes, 8) - entry->bytes);
    log_group_header_encode(segment, group, ret_bytes);
}

bool log_group_decode(uint64_t segment, const void *bytes, size_t available,
                      struct log_group *ret_group, size_t *ret_needed)
{
    struct group_header header;
    *ret_needed = 0;
    if (available < sizeof(header)) {
        return false;
    }
    memcpy(&header, bytes, sizeof(header));
    size_t payload_bytes = le32toh(header.bytes);
    if (header.magic != htole32(GROUP_MAGIC)) {
        return false;
    }
    if (log_group_bytes(payload_bytes) > available) {
        *ret_needed = log_group_bytes(payload_bytes);
        return false;
    }
    const unsigned char *payload = (const unsigned char *)bytes + LOG_HEADER_BYTES;
    if (le64toh(header.check) != check(segment, &header, sizeof(header), payload, payload_bytes)) {
        return false;
    }
    *ret_group = (struct log_group){.index = le64toh(header.index),
                                    .write_first = le64toh(header.write_first),
                                    .entry = {.term = le64toh(header.term),
                                              .type = (uint8_t)le32toh(header.type),
                                              .payload = payload,
                                              .bytes = payload_bytes}};
    return true;
}

bool log_group_begins(const void *bytes, size_t available, uint64_t index)
{
    struct group_header header = {0};
    memcpy(&header, bytes, available < sizeof(header) ? available : sizeof(header));
    return header.magic == htole32(GROUP_MAGIC) && le64toh(header.index) == index;
}

bool log_group_find(uint64_t segment, uint64_t offset, const void *bytes, size_t available,
                    size_t *at, struct log_group *ret_group, size_t *ret_needed)
{
    size_t block = log_round_up(offset + *at, LOG_BLOCK_BYTES) - offset;
    *ret_needed = 0;
    for (size_t from = *at; from < available; from = block) {
        size_t needed;
        if (log_group_decode(segment, (const unsigned char *)bytes + from, available - from,
                             ret_group, &needed)) {
            *at = from;
            return true;
        }
        *ret_needed = needed > 0 ? from - *at + needed : *ret_needed;
        if (from == block) {
            break;
        }
    }
    return false;
}

size_t log_segment_header_bytes(size_t contents_bytes)
{
    return log_round_up(LOG_SEGMENT_HEADER_FIXED_BYTES + contents_bytes, LOG_BLOCK_BYTES);
}

static void header_encode_unpadded(uint64_t segment, const struct log_segment_header *header,
                                   void *ret_bytes)
{
    unsigned char *contents = (unsigned char *)ret_bytes + LOG_SEGMENT_HEADER_FIXED_BYTES;
    struct stored_segment_header stored = {.magic = htole32(SEGMENT_MAGIC),
                                           .version = htole32(SEGMENT_VERSION),
                                           .segment = htole64(segment),
                                           .index = htole64(header->index),
                                           .term = htole64(header->term),
                                           .settled = htole64(header->settled),
                                           .bytes = htole32((uint32_t)header->bytes)};
    assert(header->bytes <= LOG_SEGMENT_HEADER_CONTENTS_MAX);
    if (header->bytes > 0) {
        memmove(contents, header->contents, header->bytes);
    }
    stored.check = htole64(check(segment, &stored, sizeof(stored), contents, header->bytes));
    memcpy(ret_bytes, &stored, sizeof(stored));
}

void log_segment_header_encode(uint64_t segment, const struct log_segment_header *header,
                               void *ret_bytes)
{
    const size_t used = LOG_SEGMENT_HEADER_FIXED_BYTES + header->bytes;
    header_encode_unpadded(segment, header, ret_bytes);
    memset((unsigned char *)ret_bytes + used, 0, log_segment_header_bytes(header->bytes) - used);
}

int log_segment_header_decode(uint64_t segment, const void *bytes, size_t available,
                              struct log_segment_header *ret_header)
{
    struct stored_segment_header stored;
    if (available < sizeof(stored)) {
        return -ENOENT;
    }
    memcpy(&stored, bytes, sizeof(stored));
    size_t contents_bytes = le32toh(stored.bytes);
    const unsigned char *contents = (const unsigned char *)bytes + LOG_SEGMENT_HEADER_FIXED_BYTES;
    if (stored.magic != htole32(SEGMENT_MAGIC) || le64toh(stored.segment) != segment ||
        contents_bytes > LOG_SEGMENT_HEADER_CONTENTS_MAX ||
        log_segment_header_bytes(contents_bytes) > available ||
        le64toh(stored.check) !=
            check(segment, &stored, sizeof(stored), contents, contents_bytes)) {
        return -ENOENT;
    }
    if (le32toh(stored.version) != SEGMENT_VERSION) {
        return -EPROTO;
    }
    *ret_header = (struct log_segment_header){.index = le64toh(stored.index),
                                              .term = le64toh(stored.term),
                                              .settled = le64toh(stored.settled),
                                              .contents = contents,
                                              .bytes = contents_bytes};
    return 0;
}

size_t log_receipt_encode(const struct log_receipt *receipt, void *ret_block)
{
    struct log_segment_header header = receipt->header;
    header.settled = receipt->end;
    header.bytes = log_segment_header_bytes(header.bytes) == LOG_BLOCK_BYTES ? header.bytes : 0;
    header_encode_unpadded(receipt->segment, &header, ret_block);
    return LOG_SEGMENT_HEADER_FIXED_BYTES + header.bytes;
}

bool log_receipt_decode(const void *block, struct log_receipt *ret_receipt)
{
    struct stored_segment_header stored;
    struct log_segment_header header;
    memcpy(&stored, block, sizeof(stored));
    if (log_segment_header_decode(le64toh(stored.segment), block, LOG_BLOCK_BYTES, &header) != 0) {
        return false;
    }
    *ret_receipt = (struct log_receipt){le64toh(stored.segment), header.settled, header};
    ret_receipt->header.settled = 0;
    return true;
}
