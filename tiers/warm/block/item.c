/* Encodes and decodes *items*: the bytes that the warm index stores for a key (warm/block/item.h). Has no
 * state, does no I/O, and runs on any thread. */
#include "warm/block/item.h"

#include "base/bytes.h"
#include "base/damage_site.h"
#include "record/record.h"
#include "warm/block/frame.h"
#include "warm/dictionaries.h"

#include <assert.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>
#include <zstd.h>

/* The first byte of an uncompressed item is a sum of these constants. ITEM_CLAIMED means that the
 * key has a lease or a lock. ITEM_KEPT means that the item is an earlier version of its key. */
enum { FORMAT_2 = 0x20, ITEM_COLD = 1, ITEM_CLAIMED = 2, ITEM_KEPT = 0x40 };
/* The first byte of a compressed item, without and with a lease or lock. */
enum { FRAME = 0x10, FRAME_CLAIMED = 0x11 };
/* Added to the first byte of a cold item that points to a pack, and of a compressed item whose frame
 * lacks its head. */
enum { ITEM_DENSE = 4 };

#define CHECK_BYTES  4
#define PREFIX_BYTES (1 + CHECK_BYTES) /* The checksum covers the bytes after this prefix */

size_t warm_item_size(const struct warm_item *item)
{
    const struct tiers_meta *meta = &item->meta;
    assert(meta->create_revision <= meta->mod_revision);
    assert(item->value_len <= TIERS_VALUE_BYTES_MAX);
    size_t n = PREFIX_BYTES + 8 + bytes_varint_size(item->value_len) +
               bytes_varint_size(meta->mod_revision) +
               bytes_varint_size(meta->mod_revision - meta->create_revision) +
               bytes_varint_size(meta->version) + bytes_varint_size(meta->flags) +
               bytes_varint_size(meta->expires_ms);
    n += item->until != 0 ? bytes_varint_size(item->until - meta->mod_revision) : 0;
    if (record_claimed(&item->claims)) {
        n += bytes_varint_size(item->claims.lease) + bytes_varint_size(item->claims.holder) +
             bytes_varint_size(item->claims.lock_index) +
             bytes_varint_size(item->claims.lock_token);
    }
    if (!item->cold) {
        return n + (item->frame != NULL ? bytes_varint_size(item->dictionary) : 0) +
               warm_stored_len(item);
    }
    n += item->location.plain_bytes != 0 ? bytes_varint_size(item->location.plain_bytes) : 0;
    return n + bytes_varint_size(item->location.segment) +
           bytes_varint_size(item->location.offset) + bytes_varint_size(item->location.bytes);
}

/* Computes the checksum of the encoded item at `header`. Its first `n` bytes are all fields except
 * the value. */
static uint32_t item_checksum(const MDB_val *key, const unsigned char *header, size_t n)
{
    uint64_t seed = XXH3_64bits(key->mv_data, key->mv_size) + header[0];
    return (uint32_t)XXH3_64bits_withSeed(header + PREFIX_BYTES, n - PREFIX_BYTES, seed);
}

void warm_item_encode(const struct warm_item *item, const MDB_val *key, void *ret_bytes)
{
    const struct tiers_meta *meta = &item->meta;
    bool claimed = record_claimed(&item->claims);
    unsigned char *header = ret_bytes;
    unsigned char *out = header + PREFIX_BYTES;
    assert(meta->version > 0);
    header[0] =
        (unsigned char)(FORMAT_2 | (item->cold ? ITEM_COLD : 0) | (claimed ? ITEM_CLAIMED : 0));
    bytes_little_endian_put(out, item->digest, 8);
    out += 8;
    out = bytes_varint_put(out, item->value_len);
    out = bytes_varint_put(out, meta->mod_revision);
    out = bytes_varint_put(out, meta->mod_revision - meta->create_revision);
    out = bytes_varint_put(out, meta->version);
    out = bytes_varint_put(out, meta->flags);
    out = bytes_varint_put(out, meta->expires_ms);
    if (item->until != 0) {
        out = bytes_varint_put(out, item->until - meta->mod_revision);
    }
    if (claimed) {
        out = bytes_varint_put(out, item->claims.lease);
        out = bytes_varint_put(out, item->claims.holder);
        out = bytes_varint_put(out, item->claims.lock_index);
        out = bytes_varint_put(out, item->claims.lock_token);
    }
    if (item->cold) {
        out = bytes_varint_put(out, item->location.segment);
        out = bytes_varint_put(out, item->location.offset);
        out = bytes_varint_put(out, item->location.bytes);
        if (item->location.plain_bytes != 0) {
            header[0] |= ITEM_DENSE;
            out = bytes_varint_put(out, item->location.plain_bytes);
        }
    } else if (item->frame != NULL) {
        header[0] = claimed ? FRAME_CLAIMED : FRAME;
        header[0] |= item->is_headless ? ITEM_DENSE : 0;
        out = bytes_varint_put(out, item->dictionary);
        memcpy(out, item->frame, item->frame_len);
    } else if (item->value_len > 0) {
        memcpy(out, item->value, item->value_len);
    }
    header[0] |= item->until != 0 ? ITEM_KEPT : 0;
    bytes_little_endian_put(header + 1, item_checksum(key, header, (size_t)(out - header)),
                            CHECK_BYTES);
}

void warm_item_lose(struct warm_item *item)
{
    assert(item->value_len > 0);
    *item = (struct warm_item){.meta = item->meta,
                               .claims = item->claims,
                               .digest = item->digest,
                               .until = item->until,
                               .value_len = item->value_len,
                               .frame = "",
                               .frame_len = 1};
}

bool warm_item_is_lost(const struct warm_item *item)
{
    return !item->cold && item->frame != NULL && !item->is_headless && item->frame_len == 1 &&
           *(const unsigned char *)item->frame == 0;
}

bool warm_item_frame_is_valid(const struct warm_item *item)
{
    if (item->frame_len == 0 || (item->is_headless && item->frame_len > WARM_HEADLESS_BYTES_MAX)) {
        return false;
    }
    return item->frame_len < item->value_len || (item->value_len == 1 && warm_item_is_lost(item));
}

/* Decodes the lease and lock fields. Returns false if all are 0, because such an item is encoded
 * without these fields. */
static bool claims_get(struct bytes_reader *rest, struct tiers_claims *claims)
{
    claims->lease = bytes_get_varint_strict(rest);
    claims->holder = bytes_get_varint_strict(rest);
    claims->lock_index = bytes_get_varint_strict(rest);
    claims->lock_token = bytes_get_varint_strict(rest);
    return record_claimed(claims);
}

/* Decodes the dictionary number and the zstd frame of a compressed item. Returns false if they are
 * invalid. */
static bool frame_get(struct bytes_reader *rest, struct warm_item *item)
{
    uint64_t dictionary = bytes_get_varint_strict(rest);
    size_t frame_len = bytes_left(rest);
    item->dictionary = (uint8_t)dictionary;
    item->frame = rest->at;
    item->frame_len = (uint32_t)frame_len;
    if (rest->failed || dictionary > WARM_DICTIONARIES_MAX || frame_len > UINT32_MAX) {
        return false;
    }
    return warm_item_frame_is_valid(item);
}

/* Decodes the location of a cold value, which ends the item. Returns false if it is invalid. */
static bool location_get(struct bytes_reader *rest, bool is_packed, struct cold_location *location)
{
    location->segment = bytes_get_varint_strict(rest);
    location->offset = bytes_get_varint_strict(rest);
    const uint64_t bytes = bytes_get_varint_strict(rest);
    const uint64_t plain_bytes = is_packed ? bytes_get_varint_strict(rest) : 0;
    location->bytes = (uint32_t)bytes;
    location->plain_bytes = (uint32_t)plain_bytes;
    if (rest->failed || bytes_left(rest) > 0) {
        return false;
    }
    if (bytes == 0 || bytes > UINT32_MAX) {
        return false;
    }
    return !is_packed || (plain_bytes > 0 && plain_bytes <= UINT32_MAX);
}

__attribute__((flatten)) int warm_item_decode(const MDB_val *key, const MDB_val *data,
                                              struct warm_item *ret_item)
{
    const unsigned char *in = data->mv_data;
    size_t n = data->mv_size;
    if (n < PREFIX_BYTES + 8) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    const unsigned kind = in[0] & ~(ITEM_KEPT | ITEM_DENSE);
    const bool is_dense = (in[0] & ITEM_DENSE) != 0;
    bool compressed = kind == FRAME || kind == FRAME_CLAIMED;
    if (!compressed && (kind & ~(ITEM_COLD | ITEM_CLAIMED)) != FORMAT_2) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    bool claimed = compressed ? kind == FRAME_CLAIMED : (in[0] & ITEM_CLAIMED) != 0;
    /* Set field by field, because an initializer compiles to a slow `rep stos`. */
    struct warm_item item;
    item.cold = !compressed && (in[0] & ITEM_COLD) != 0;
    item.is_headless = compressed && is_dense;
    item.is_substitute = false;
    item.lacks_digest = false;
    item.digest = bytes_little_endian_get(in + PREFIX_BYTES, 8);
    item.value = item.frame = NULL;
    item.frame_len = item.dictionary = 0;
    item.claims = (struct tiers_claims){0};
    item.location = (struct cold_location){0};
    struct bytes_reader rest = {.at = in + PREFIX_BYTES + 8, .end = in + n};
    uint64_t value_len = bytes_get_varint_strict(&rest);
    item.meta.mod_revision = bytes_get_varint_strict(&rest);
    uint64_t age = bytes_get_varint_strict(&rest);
    item.meta.version = bytes_get_varint_strict(&rest);
    item.meta.flags = bytes_get_varint_strict(&rest);
    item.meta.expires_ms = bytes_get_varint_strict(&rest);
    item.until = 0;
    if ((in[0] & ITEM_KEPT) != 0) {
        item.until = item.meta.mod_revision + bytes_get_varint_strict(&rest);
    }
    bool complete = !claimed || claims_get(&rest, &item.claims);
    if (!complete || rest.failed) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (value_len > TIERS_VALUE_BYTES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (age > item.meta.mod_revision || item.meta.version == 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    item.meta.create_revision = item.meta.mod_revision - age;
    item.value_len = (uint32_t)value_len;
    if (item.cold) {
        if (!location_get(&rest, is_dense, &item.location)) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
    } else if (compressed) {
        if (!frame_get(&rest, &item)) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
    } else {
        if (is_dense || bytes_left(&rest) != value_len) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        item.value = rest.at;
    }
    size_t header_len = (size_t)(rest.at - in);
    if (bytes_little_endian_get(in + 1, CHECK_BYTES) != item_checksum(key, in, header_len)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    *ret_item = item;
    return 0;
}

size_t warm_item_measure(const MDB_val *bytes)
{
    struct bytes_reader rest = bytes_reader_of(bytes->mv_data, bytes->mv_size);
    const uint64_t first = bytes_get(&rest, 1), kind = first & ~(uint64_t)ITEM_KEPT;
    const bool compressed = kind == FRAME || kind == FRAME_CLAIMED;
    const bool claimed = compressed ? kind == FRAME_CLAIMED : (kind & ITEM_CLAIMED) != 0;
    (void)bytes_take(&rest, CHECK_BYTES + 8);
    uint64_t stored_len = bytes_get_varint_strict(&rest);
    for (int n = 5 + (kind != first) + 4 * claimed + compressed; n > 0; n--) {
        (void)bytes_get_varint_strict(&rest);
    }
    if (compressed && !rest.failed) {
        stored_len = ZSTD_findFrameCompressedSize(rest.at, bytes_left(&rest));
    }
    return rest.failed || stored_len > bytes_left(&rest)
               ? 0
               : bytes->mv_size - bytes_left(&rest) + stored_len;
}
