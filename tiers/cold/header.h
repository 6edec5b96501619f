/* Name and header block of a cold segment file. Pure, no I/O.
 *
 * A segment file begins with a block of COLD_BLOCK_BYTES. Integers are little-endian:
 *
 *   offset  bytes
 *        0      8  magic, "TKVcold" and a zero
 *        8      4  format version: 2, or 3 for a segment that was begun to hold packs
 *       12      4  0
 *       16      8  segment id
 *       24      8  XXH3-64 of the 24 bytes before
 *       32      4  size of the dictionary; 0: none
 *       36      4  0
 *       40      8  XXH3-64 of the dictionary; 0: none
 *       48      8  XXH3-64 of the 16 bytes before
 *       56         zeros
 *
 * The dictionary, if there is one, follows in its own blocks; zeros fill up the last one. Then
 * records (cold/record.h) and packs (cold/pack.h) follow back to back, each at a multiple of
 * COLD_RECORD_ALIGN. If a sync ends within a block, zeros fill the rest of that block, and the next
 * record begins with the next block. So the size of a segment is a multiple of COLD_BLOCK_BYTES.
 */
#ifndef TIERS_COLD_HEADER_H
#define TIERS_COLD_HEADER_H

#include <stdint.h>

#define COLD_BLOCK_BYTES           4096u
#define COLD_SEGMENT_FORMAT        3
#define COLD_SEGMENT_FORMAT_OLDEST 2
#define COLD_NAME_BYTES            24 /* Size of a segment's file name, terminator included */

struct cold_name {
    char text[COLD_NAME_BYTES];
};

/* Returns the file name of segment `id`: 16 hex digits and ".seg". */
struct cold_name cold_name_of(uint64_t id);
/* Parses the id from a segment's file name. Returns false for any other name. */
bool cold_name_parse(const char *name, uint64_t *ret_id);

struct cold_header {
    bool has_packs;            /* The format is 3 */
    uint32_t dictionary_bytes; /* At most COLD_DICTIONARY_BYTES_MAX; 0: none */
    uint64_t dictionary_checksum;
};

/* Writes the header of segment `id`. `block` has COLD_BLOCK_BYTES. */
void cold_header_write(uint64_t id, const struct cold_header *header, unsigned char *block);
/* Verifies and decodes the header block of segment `id`. Returns 0, TIERS_CORRUPT, or TIERS_VERSION
 * if the header is intact but has an unknown format version. */
[[nodiscard]] int cold_header_read(uint64_t id, const unsigned char *block,
                                   struct cold_header *ret_header);
uint32_t cold_header_version(const unsigned char *block);

static inline uint64_t cold_align_down(uint64_t offset)
{
    return offset / COLD_BLOCK_BYTES * COLD_BLOCK_BYTES;
}

static inline uint64_t cold_align_up(uint64_t offset)
{
    return cold_align_down(offset + COLD_BLOCK_BYTES - 1);
}

#endif
