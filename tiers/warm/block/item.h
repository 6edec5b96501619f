/* Encodes and decodes an *item*: the bytes that the warm index stores for a key. Does no I/O.
 *
 * Integers are little-endian; "varint" is unsigned LEB128, shortest form only. *Claims* are the
 * key's lease and lock. A *kept* version is an earlier version of a key (tiers/kept.h).
 *
 *   u8      format and kind: 0x20 inline, 0x21 cold; 0x22 and 0x23: the same with claims;
 *           0x10 inline and compressed, 0x11 the same with claims; plus 0x40 for a kept version;
 *           plus 0x04 for a cold value in a pack, and for a frame without its head (warm/block/frame.h)
 *   u32     checksum
 *   u64     digest
 *   varint  value_len, mod_revision, mod_revision - create_revision, version, flags, expires_ms
 *   kept:   varint until - mod_revision
 *   claims: varint lease, holder, lock_index, lock_token; not all of them are 0
 *   inline: the value
 *   compressed: varint number of the dictionary or 0, then a zstd frame shorter than the value
 *   cold:   varint segment, offset, bytes of the record; for a pack also its plain bytes
 *
 * The checksum is the low half of an XXH3-64 over all later fields, except a value or a frame. Its
 * seed is the XXH3-64 of the key plus the first byte. The checksum lets a reader verify these
 * fields without the value. The digest (the hash of key, metadata and value) can only be checked
 * together with the value.
 *
 * Every key of the store has an item, even if its value is cold. So cold records need no claims:
 * code that reads or moves a record takes the claims from the item, and the digest covers them. A
 * typical item has 24 bytes beside its value, or 32 if it is cold. Nothing may follow the last
 * field. The decoder trusts no byte.
 */
#ifndef TIERS_WARM_BLOCK_ITEM_H
#define TIERS_WARM_BLOCK_ITEM_H

#include "warm/warm.h"

#include <lmdb.h>

/* The largest size of an item without its inline value. */
#define WARM_ITEM_OVERHEAD_BYTES_MAX (13 + 14 * 10)

/* The size of the encoded item. Its metadata must be valid: create_revision not above mod_revision,
 * version at least 1, value_len at most TIERS_VALUE_BYTES_MAX. */
size_t warm_item_size(const struct warm_item *item);

/* Encodes the item into exactly warm_item_size bytes. */
void warm_item_encode(const struct warm_item *item, const MDB_val *key, void *ret_bytes);

/* Decodes an item, and verifies its checksum. Its value or frame points into `data`. Returns 0 or
 * TIERS_CORRUPT. */
[[nodiscard]] int warm_item_decode(const MDB_val *key, const MDB_val *data,
                                   struct warm_item *ret_item);

/* Returns the size of the inline item at the start of `bytes`, computed from its own fields and its
 * frame. Does not verify the checksum. Returns 0 if the size cannot be determined. */
size_t warm_item_measure(const MDB_val *bytes);

/* Turns the item into a *marker* for a lost value. A marker has a frame of one zero byte, which
 * cannot be decoded. It keeps the metadata and the digest, so the state hash is unchanged, and the
 * value can still be repaired. */
void warm_item_lose(struct warm_item *item);
bool warm_item_is_lost(const struct warm_item *item);
/* Whether the length of a compressed item's frame is one that a writer could have produced. */
bool warm_item_frame_is_valid(const struct warm_item *item);

#endif
