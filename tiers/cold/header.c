/* Name and header block of a cold segment file: see cold/header.h. */
#include "cold/header.h"

#include "base/bytes.h"
#include "cold/dictionary.h"
#include "tiers/tiers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define VERSION_OFFSET          8
#define ID_OFFSET               16
#define CHECKSUM_OFFSET         24
#define DICTIONARY_OFFSET       32
#define DICTIONARY_FIELDS_BYTES 16

static const unsigned char magic[8] = "TKVcold";

struct cold_name cold_name_of(uint64_t id)
{
    struct cold_name name;
    snprintf(name.text, sizeof(name.text), "%016" PRIx64 ".seg", id);
    return name;
}

bool cold_name_parse(const char *name, uint64_t *ret_id)
{
    if (strspn(name, "0123456789abcdef") != 16 || strcmp(name + 16, ".seg") != 0) {
        return false;
    }
    *ret_id = strtoull(name, NULL, 16);
    return true;
}

void cold_header_write(uint64_t id, const struct cold_header *header, unsigned char *block)
{
    memset(block, 0, COLD_BLOCK_BYTES);
    memcpy(block, magic, sizeof(magic));
    bytes_little_endian_put(block + VERSION_OFFSET,
                            header->has_packs ? COLD_SEGMENT_FORMAT : COLD_SEGMENT_FORMAT_OLDEST,
                            4);
    bytes_little_endian_put(block + ID_OFFSET, id, 8);
    bytes_little_endian_put(block + CHECKSUM_OFFSET, XXH3_64bits(block, CHECKSUM_OFFSET), 8);

    unsigned char *fields = block + DICTIONARY_OFFSET;
    bytes_little_endian_put(fields, header->dictionary_bytes, 4);
    bytes_little_endian_put(fields + 8, header->dictionary_checksum, 8);
    bytes_little_endian_put(fields + DICTIONARY_FIELDS_BYTES,
                            XXH3_64bits(fields, DICTIONARY_FIELDS_BYTES), 8);
}

uint32_t cold_header_version(const unsigned char *block)
{
    return (uint32_t)bytes_little_endian_get(block + VERSION_OFFSET, 4);
}

int cold_header_read(uint64_t id, const unsigned char *block, struct cold_header *ret_header)
{
    if (memcmp(block, magic, sizeof(magic)) != 0) {
        return TIERS_CORRUPT;
    }
    if (bytes_little_endian_get(block + CHECKSUM_OFFSET, 8) !=
        XXH3_64bits(block, CHECKSUM_OFFSET)) {
        return TIERS_CORRUPT;
    }
    const uint32_t version = cold_header_version(block);
    if (version < COLD_SEGMENT_FORMAT_OLDEST || version > COLD_SEGMENT_FORMAT) {
        return TIERS_VERSION;
    }
    if (bytes_little_endian_get(block + ID_OFFSET, 8) != id) {
        return TIERS_CORRUPT;
    }

    const unsigned char *fields = block + DICTIONARY_OFFSET;
    struct cold_header header = {.has_packs = version == COLD_SEGMENT_FORMAT,
                                 .dictionary_bytes = (uint32_t)bytes_little_endian_get(fields, 4),
                                 .dictionary_checksum = bytes_little_endian_get(fields + 8, 8)};
    if (bytes_little_endian_get(fields + DICTIONARY_FIELDS_BYTES, 8) !=
            XXH3_64bits(fields, DICTIONARY_FIELDS_BYTES) ||
        header.dictionary_bytes > COLD_DICTIONARY_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    *ret_header = header;
    return 0;
}
