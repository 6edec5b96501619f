/* The codec of *packs*: small records that are compressed together. Pure, no I/O. One struct
 * cold_pack belongs to one thread.
 *
 * The records of a pack are its *members*. They belong to user keys, which strictly ascend. All have
 * the pack's location, so a location and a key name one record.
 *
 * In a segment, a pack stands where a record could (cold/record.h). Integers are little-endian:
 *
 *   offset  bytes
 *        0      4  magic, as of a record
 *        4      1  format: COLD_PACK_FORMAT
 *        5      1  0
 *        6      2  number of members
 *        8      2  size of the pack
 *       10      2  plain size: the sum of cold_member_weight, *blank* members included
 *       12      2  size of the list's frame
 *       14      2  size of the values' frame
 *       16      4  id of the dictionary that the values' frame needs, or 0
 *       20      8  XXH3-64 of everything behind it, seeded with the XXH3-64 of the 20 bytes before
 *       28         a bit for each member, set if it is blank; two zstd frames; zeros
 *
 * The first frame is the *list*. It has eight columns of varints: the bytes that a key shares with
 * the previous one, its other bytes, the value's length, the step from the previous mod_revision
 * (zigzag), the age, version, flags and expires_ms. The other bytes of the keys follow. The second
 * frame has the values back to back.
 *
 * A blank member is in the list, but has no value, and a reader does not see it. A checkpoint blanks
 * dead members, and must not change the pack's size. Fewer values may compress worse, because each
 * gap can break a match. The zeros at the end are room for that.
 */
#ifndef TIERS_COLD_PACK_H
#define TIERS_COLD_PACK_H

#include "cold/cold.h"
#include "cold/dictionary.h"

#define COLD_PACK_FORMAT      3
#define COLD_PACK_MEMBERS_MAX 256
/* A longer value gains little from neighbours, and gets a record of its own. */
#define COLD_PACK_VALUE_BYTES_MAX 2048
/* No pack is smaller than the smallest record, and none lies in more than four blocks. */
#define COLD_PACK_BYTES_MIN 80
#define COLD_PACK_BYTES_MAX (12u << 10)

/* The members of one pack in memory, either gathered for encoding or decoded. */
struct cold_pack;

/* Returns an empty pack, or NULL if out of memory. */
struct cold_pack *cold_pack_new(void);
void cold_pack_free(struct cold_pack *pack); /* NULL is ignored */
void cold_pack_clear(struct cold_pack *pack);
/* Clears the pack. From now on, decoding turns each blank member into one with an empty value. */
void cold_pack_show_blanks(struct cold_pack *pack);

/* The number of members that are not blank. The functions below number these from 0. */
size_t cold_pack_count(const struct cold_pack *pack);
uint32_t cold_pack_plain_bytes(const struct cold_pack *pack);
/* Fills in `ret_item`, and the plain size of its location. Its pointers are valid until the pack
 * changes. */
void cold_pack_get(const struct cold_pack *pack, size_t i, struct cold_item *ret_item);
/* Gets the member with this key, like cold_pack_get. Returns false if there is none. */
bool cold_pack_find(const struct cold_pack *pack, const void *key, size_t key_len,
                    struct cold_item *ret_item);

/* ---- Encoding. `bytes` has room for COLD_PACK_BYTES_MAX, and `dictionary` may be NULL ---- */

/* Whether the record may be a member. An empty pack takes any such record. */
bool cold_pack_suits(const struct cold_item *item);
/* Adds a copy of a record that suits. Returns false if the pack is full, or if the key is not above
 * the last one. */
bool cold_pack_add(struct cold_pack *pack, const struct cold_item *item);

/* Encodes the added members, of which there must be one. *ret_bytes is a multiple of
 * COLD_RECORD_ALIGN. Returns 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int cold_pack_encode(struct cold_pack *pack, const struct cold_dictionary *dictionary,
                                   unsigned char *bytes, size_t *ret_bytes);
/* Encodes the added members, which were some of those of the pack at `place`, to stand in for that
 * pack. Returns TIERS_BUSY if they do not fit its size. */
[[nodiscard]] int cold_pack_encode_for(struct cold_pack *pack,
                                       const struct cold_dictionary *dictionary,
                                       const struct cold_location *place, unsigned char *bytes);

/* ---- Decoding. A header is the first COLD_RECORD_HEADER_BYTES of a record or a pack ---- */

/* Whether the header claims to be that of a pack. */
bool cold_pack_begins(const unsigned char *header);
/* These three are for a pack what the functions of the same names in cold/record.h are for a
 * record. Those call them, and so accept both. */
[[nodiscard]] int cold_pack_size(const unsigned char *header, size_t *ret_bytes);
uint32_t cold_pack_dictionary(const unsigned char *header);
bool cold_pack_is_intact(const unsigned char *bytes, size_t n_bytes);

/* Verifies and decodes a pack of exactly `n_bytes`; the bytes may be anything. Decompresses nothing
 * if `pack` has decoded the same pack last. Returns 0, TIERS_CORRUPT or TIERS_NO_MEMORY. */
[[nodiscard]] int cold_pack_decode(struct cold_pack *pack, const unsigned char *bytes,
                                   size_t n_bytes, const struct cold_dictionary *dictionary);

/* Marks a member of a decoded pack for cold_pack_blank. */
void cold_pack_mark(struct cold_pack *pack, size_t i);
/* Makes the marked members blank in `bytes`, from which `pack` was decoded, and clears `pack`.
 * Returns TIERS_BUSY if the other values do not fit, or TIERS_NO_MEMORY. `bytes` is then unchanged.
 */
[[nodiscard]] int cold_pack_blank(struct cold_pack *pack, const struct cold_dictionary *dictionary,
                                  unsigned char *bytes);

#endif
