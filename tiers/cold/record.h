/* The codec of cold records. Pure, no I/O. One codec belongs to one thread.
 *
 * A record (integers are little-endian):
 *
 *   offset  bytes
 *        0      4  magic, "TKVr"
 *        4      1  format: COLD_RECORD_FORMAT
 *        5      1  flags: 1 = the stored bytes are a zstd frame; 2 = it needs a dictionary
 *        6      1  space (enum tiers_space)
 *        7      1  0
 *        8      2  key_len, 1 to TIERS_LONG_KEY_BYTES_MAX
 *       10      2  0
 *       12      4  value_len, 0 to TIERS_VALUE_BYTES_MAX
 *       16      4  stored_len: value_len, or less if compressed
 *       20      4  id of the dictionary, or 0
 *       24     40  create_revision, mod_revision, version, flags, expires_ms
 *       64      8  checksum
 *       72         key, stored bytes, zeros up to a multiple of 8
 *
 * The checksum is the XXH3-64 of everything behind it, seeded with the XXH3-64 of the 64 bytes
 * before it. So it covers every bit of the record.
 *
 * A pack (cold/pack.h) may stand in a record's place. cold_record_size, cold_record_dictionary and
 * cold_record_is_intact accept both.
 */
#ifndef TIERS_COLD_RECORD_H
#define TIERS_COLD_RECORD_H

#include "cold/cold.h"
#include "cold/dictionary.h"
#include "tiers/tiers.h"

#define COLD_RECORD_MAGIC        0x72564b54u
#define COLD_RECORD_FORMAT       2
#define COLD_RECORD_HEADER_BYTES 72
#define COLD_RECORD_ALIGN        8

#define COLD_RECORD_BYTES_MAX                                                                      \
    (((uint64_t)COLD_RECORD_HEADER_BYTES + TIERS_LONG_KEY_BYTES_MAX + TIERS_VALUE_BYTES_MAX +      \
      COLD_RECORD_ALIGN - 1) /                                                                     \
     COLD_RECORD_ALIGN * COLD_RECORD_ALIGN)

struct cold_codec;

/* Creates a codec, which holds the zstd contexts. Returns NULL if out of memory. */
struct cold_codec *cold_codec_new(void);
void cold_codec_free(struct cold_codec *codec);

/* The largest possible record for these lengths, which is the uncompressed one. */
size_t cold_record_bytes_max(size_t key_len, size_t value_len);

/* Writes the record of `item` to `bytes`, which has room for cold_record_bytes_max. Ignores the
 * item's location. Key and value must be within their limits. Returns the record's size, a multiple
 * of COLD_RECORD_ALIGN. Cannot fail.
 *
 * Compresses the value if that saves about an eighth. Short values use `dictionary`, unless it is
 * NULL. If item->frame was compressed with the dictionary that would be used, that frame is copied
 * instead. If many values in a row do not compress, the codec tries only some of the next ones. If
 * `codec` is NULL, the function compresses nothing itself.
 */
size_t cold_record_encode(struct cold_codec *codec, const struct cold_item *item,
                          const struct cold_dictionary *dictionary, unsigned char *bytes);

/* Turns an intact record into one of the same size whose value is zeros. */
void cold_record_blank(unsigned char *bytes, size_t n_bytes);

/* Gets a record's size from its header, the first COLD_RECORD_HEADER_BYTES of `bytes`. The size is
 * plausible, but not verified by the checksum: it is a multiple of COLD_RECORD_ALIGN, and at most
 * COLD_RECORD_BYTES_MAX. Returns 0 or TIERS_CORRUPT. */
[[nodiscard]] int cold_record_size(const unsigned char *bytes, size_t *ret_bytes);

/* The id of the dictionary that this record needs; 0: none, or the header is damaged. `bytes` has
 * COLD_RECORD_HEADER_BYTES; nothing else is verified. */
uint32_t cold_record_dictionary(const unsigned char *bytes);

/* Fills in `ret_item` from the header, without location and with value NULL. Nothing is verified,
 * but cold_record_size must have accepted the header of a record. `ret_item` points into `bytes`. */
void cold_record_peek(const unsigned char *bytes, struct cold_item *ret_item);

/* The compressed value of an intact record, if it has one. It points into `bytes`. */
struct cold_frame cold_record_frame(const unsigned char *bytes);

/* Whether exactly these bytes are a record with a valid checksum. Decompresses nothing. */
bool cold_record_is_intact(const unsigned char *bytes, size_t n_bytes);

/* Verifies and decodes a record of exactly `n_bytes`; the bytes may be anything. If the record
 * needs a dictionary (cold_record_dictionary), `dictionary` must be that one, or the result is
 * TIERS_CORRUPT.
 *
 * `ret_item` points into `bytes` or into the codec, and is valid until either changes.
 * ret_item->location is not changed. Returns 0, TIERS_CORRUPT or TIERS_NO_MEMORY.
 */
[[nodiscard]] int cold_record_decode(struct cold_codec *codec, const unsigned char *bytes,
                                     size_t n_bytes, const struct cold_dictionary *dictionary,
                                     struct cold_item *ret_item);
/* Like cold_record_decode, but skips the checksum. The record must be known to be intact. */
[[nodiscard]] int cold_record_read(struct cold_codec *codec, const unsigned char *bytes,
                                   const struct cold_dictionary *dictionary,
                                   struct cold_item *ret_item);

#endif
