/* Reads, searches and builds the blocks of a run, a sorted sequence of entries in the warm index. A
 * block has a *directory* of keys, followed by their *items* (metadata and values). Its *name*,
 * under which it is stored, is the id of its run and its last key. A *wide* block has a large item,
 * and may take several pages. warm/block.h describes the format. */
#include "warm/block.h"

#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "base/number.h"

#include <assert.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

enum { ITEM_CHECKS_AT = 8, DIRECTORY_BYTES_AT = 12, HEADER_BYTES = 14 };
enum { IS_ELSEWHERE = 1, IS_FIRST = 2, FLAG_BITS = 2 };

#define VARINTS_BYTES_MAX 6
#define ITEM_LEN_SPLIT    8191 /* An item of this length or more needs a second varint */
/* A wide block ends when the unused rest of its last page is at most the block's size divided by
 * this number. */
#define WIDE_REST_DIVISOR 6

static_assert(HEADER_BYTES + VARINTS_BYTES_MAX + WARM_NAME_BYTES_MAX + WARM_BLOCK_ITEM_BYTES_MAX <=
                  WARM_BLOCK_BYTES_MAX,
              "any entry fits into an empty block");

static uint64_t block_check(const MDB_val *name, const unsigned char *block, size_t size,
                            size_t directory_bytes)
{
    return XXH3_64bits_withSeed(block + ITEM_CHECKS_AT,
                                HEADER_BYTES - ITEM_CHECKS_AT + directory_bytes,
                                XXH3_64bits(name->mv_data, name->mv_size) + size);
}

/* ---- Decoding and searching a block ---- */

int warm_block_open(const MDB_val *name, const MDB_val *data, struct warm_block *ret_block)
{
    const unsigned char *in = data->mv_data;
    const size_t size = data->mv_size;
    const size_t n = size > HEADER_BYTES && size <= WARM_WIDE_BYTES_MAX
                         ? bytes_little_endian_get(in + DIRECTORY_BYTES_AT, 2)
                         : 0;
    if (n == 0 || n > size - HEADER_BYTES) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (bytes_little_endian_get(in, 8) != block_check(name, in, size, n)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    *ret_block = (struct warm_block){.check = bytes_little_endian_get(in, 8),
                                     .at = in + HEADER_BYTES,
                                     .directory_end = in + HEADER_BYTES + n,
                                     .item = in + HEADER_BYTES + n,
                                     .end = in + size};
    return 0;
}

/* Reads a varint, and advances *at. If the varint would cross `end`, returns UINT32_MAX, which
 * fails every later bounds check. */
static inline size_t length_get(const unsigned char **at, const unsigned char *end)
{
    if (*at < end && **at < 0x80) {
        return *(*at)++;
    }
    if (end - *at < 2) {
        return UINT32_MAX;
    }
    *at += 2;
    return ((*at)[-2] & 0x7fu) | (size_t)(*at)[-1] << 7;
}

/* One entry as the block's directory stores it: the key is `shared` bytes of the previous key,
 * followed by `rest`. */
struct line {
    size_t shared;
    const unsigned char *rest;
    size_t rest_len;
    const unsigned char *item;
    size_t item_len;
    unsigned flags;
};

/* Decodes the next entry of the directory, and advances the block. Returns false if a length is out
 * of bounds. */
__attribute__((always_inline)) static inline bool line_get(struct warm_block *block,
                                                           struct line *line)
{
    line->shared = length_get(&block->at, block->directory_end);
    line->rest_len = length_get(&block->at, block->directory_end);
    line->rest = block->at;
    if (line->rest_len > (size_t)(block->directory_end - block->at)) {
        return false;
    }
    block->at += line->rest_len;
    const size_t flagged_len = length_get(&block->at, block->directory_end);
    size_t item_len = flagged_len >> FLAG_BITS;
    if (__builtin_expect(item_len == ITEM_LEN_SPLIT, 0)) {
        item_len += length_get(&block->at, block->directory_end);
    }
    line->item_len = item_len;
    line->flags = (unsigned)flagged_len;
    if ((flagged_len & IS_ELSEWHERE) != 0) {
        line->item = block->at;
        if (item_len > (size_t)(block->directory_end - block->at)) {
            return false;
        }
        block->at += item_len;
        return true;
    }
    line->item = block->item;
    if (item_len > (size_t)(block->end - block->item)) {
        return false;
    }
    block->item += item_len;
    return true;
}

static inline struct warm_entry entry_of(const struct line *line, MDB_val key)
{
    return (struct warm_entry){.key = key,
                               .item = warm_val(line->item, line->item_len),
                               .is_elsewhere = (line->flags & IS_ELSEWHERE) != 0,
                               .is_first = (line->flags & IS_FIRST) != 0};
}

/* Completes the entry's key in `name`, which must already hold the shared prefix, and fills
 * *ret_entry. */
static inline int entry_take(const struct line *line, struct warm_name *name,
                             struct warm_entry *ret_entry)
{
    if (line->shared + line->rest_len < 2 || line->shared + line->rest_len >= WARM_NAME_BYTES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    memcpy(name->bytes + 1 + line->shared, line->rest, line->rest_len);
    name->len = 1 + line->shared + line->rest_len;
    *ret_entry = entry_of(line, warm_name_key(name));
    return 0;
}

int warm_block_next(struct warm_block *block, struct warm_name *name, struct warm_entry *ret_entry)
{
    struct line line;
    if (!line_get(block, &line)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return entry_take(&line, name, ret_entry);
}

/* Finds the run id with which the block passes its checksum, and leaves that id in `name`. Tries
 * all ids, starting with the one in `name`. */
static bool run_find(struct warm_name *name, const MDB_val *data)
{
    const MDB_val tried = warm_val(name->bytes, name->len);
    struct warm_block block;
    for (unsigned i = 0; i <= UINT8_MAX; i++, name->bytes[0]++) {
        if (warm_block_open(&tried, data, &block) == 0) {
            return true;
        }
    }
    return false;
}

uint64_t warm_block_identify(MDB_val *data, struct warm_name *name)
{
    const unsigned char *in = data->mv_data;
    const size_t n =
        data->mv_size > HEADER_BYTES ? bytes_little_endian_get(in + DIRECTORY_BYTES_AT, 2) : 0;
    if (n == 0 || n > data->mv_size - HEADER_BYTES) {
        return 0;
    }
    struct warm_block block = {.at = in + HEADER_BYTES,
                               .directory_end = in + HEADER_BYTES + n,
                               .item = in + HEADER_BYTES + n,
                               .end = in + data->mv_size};
    struct warm_entry entry;
    uint64_t entries = 0;
    for (; !warm_block_is_at_end(&block); entries++) {
        if (warm_block_next(&block, name, &entry) != 0) {
            return 0;
        }
    }
    const size_t size = (size_t)(block.item - in);
    const bool may_be_padded =
        size < WARM_BLOCK_PADDED_BYTES && data->mv_size >= WARM_BLOCK_PADDED_BYTES;
    data->mv_size = may_be_padded ? WARM_BLOCK_PADDED_BYTES : size;
    if (may_be_padded && run_find(name, data)) {
        return entries;
    }
    data->mv_size = size;
    return run_find(name, data) ? entries : 0;
}

bool warm_block_is_misnamed(const MDB_val *data)
{
    struct warm_name name = {0};
    MDB_val block = *data;
    return warm_block_identify(&block, &name) > 0;
}

bool warm_block_spans(const struct warm_block *block, const MDB_val *name, const MDB_val *key)
{
    struct warm_block rest = *block;
    struct line line;
    const MDB_val last = warm_key_plain(name);
    return line_get(&rest, &line) &&
           key_compare(line.rest, line.rest_len, key->mv_data, key->mv_size) <= 0 &&
           warm_val_compare(key, &last) < 0;
}

/* Advances to the first entry that is not below `key`, without assembling any key.
 *
 * The previous entry is always below `key`, and shares `matched` bytes with it. An entry that
 * shares more than `matched` bytes with the previous entry is below `key` too. An entry that shares
 * fewer is above `key`. So the shared prefix of the entry found is also a prefix of `key`.
 */
__attribute__((always_inline)) static inline int line_find(struct warm_block *block,
                                                           const MDB_val *key, size_t matched,
                                                           struct line *line, bool *ret_is_equal)
{
    const unsigned char *wanted = key->mv_data;
    *ret_is_equal = false;
    while (!warm_block_is_at_end(block)) {
        if (!line_get(block, line)) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        if (line->shared > matched) {
            continue;
        }
        if (line->shared < matched) {
            return 0;
        }
        const size_t left = key->mv_size - matched;
        const size_t n =
            key_shared(line->rest, wanted + matched, left < line->rest_len ? left : line->rest_len);
        if (n == left || (n < line->rest_len && line->rest[n] > wanted[matched + n])) {
            *ret_is_equal = n == line->rest_len;
            return 0;
        }
        matched += n;
    }
    return TIERS_NOT_FOUND;
}

int warm_block_find(const struct warm_block *block, const MDB_val *key,
                    struct warm_entry *ret_entry)
{
    struct warm_block rest = *block; /* A local copy can stay in registers */
    struct line line;
    bool is_equal;
    const int error = line_find(&rest, key, 0, &line, &is_equal);
    if (error) {
        return error;
    }
    if (!is_equal) {
        return TIERS_NOT_FOUND;
    }
    *ret_entry = entry_of(&line, *key);
    return 0;
}

bool warm_block_advance(struct warm_block *block, const MDB_val *last, const MDB_val *key,
                        struct warm_entry *ret_entry)
{
    const size_t matched =
        key_shared(last->mv_data, key->mv_data, number_least(last->mv_size, key->mv_size));
    struct warm_block rest = *block;
    struct line line;
    bool is_equal;
    if (warm_val_compare(last, key) >= 0 || line_find(&rest, key, matched, &line, &is_equal) != 0 ||
        !is_equal) {
        return false;
    }
    *block = rest;
    *ret_entry = entry_of(&line, *key);
    return true;
}

int warm_block_seek(struct warm_block *block, const MDB_val *key, struct warm_name *name,
                    struct warm_entry *ret_entry)
{
    struct warm_block rest = *block;
    struct line line;
    bool is_equal;
    const int error = line_find(&rest, key, 0, &line, &is_equal);
    *block = rest;
    if (error) {
        return error;
    }
    warm_name_key_set(name, key);
    if (!is_equal) {
        return entry_take(&line, name, ret_entry);
    }
    if (warm_block_is_at_end(block)) {
        return TIERS_NOT_FOUND;
    }
    return warm_block_next(block, name, ret_entry);
}

/* ---- Building a block from entries in key order ---- */

void warm_builder_begin(struct warm_builder *builder, uint8_t run)
{
    builder->name.bytes[0] = run;
    builder->name.len = 1;
    builder->item_checks = 0;
    builder->directory_bytes = 0;
    builder->item_bytes = 0;
    builder->has_large = false;
}

static inline unsigned char *length_put(unsigned char *out, size_t length)
{
    if (length >= 0x80) {
        *out++ = (unsigned char)(length | 0x80);
        length >>= 7;
    }
    *out++ = (unsigned char)length;
    return out;
}

size_t warm_builder_size(const struct warm_builder *builder)
{
    return HEADER_BYTES + builder->directory_bytes + builder->item_bytes;
}

/* Returns the largest size of a block of one page. A long name is stored before its block, in the
 * same row (warm/long_keys.h). If the name takes at most a quarter of the page, the block leaves
 * room for it. */
static size_t size_max(size_t name_len)
{
    return warm_key_is_long(name_len) && name_len <= WARM_BLOCK_BYTES_MAX / 4
               ? WARM_BLOCK_BYTES_MAX - WARM_NUMBER_ROW_BYTES - name_len
               : WARM_BLOCK_BYTES_MAX;
}

/* Whether the block has room for `bytes` more bytes, of which `line_bytes` go into its directory.
 */
static bool has_room(const struct warm_builder *builder, size_t name_len, size_t line_bytes,
                     size_t bytes, bool is_large)
{
    const size_t size = warm_builder_size(builder), first = size_max(name_len);
    if (!is_large && !builder->has_large) {
        return size + bytes <= first;
    }
    const size_t rest =
        size <= first ? first - size
                      : (WARM_BLOCK_PAGE_BYTES - 1) - (size - first - 1) % WARM_BLOCK_PAGE_BYTES;
    return HEADER_BYTES + builder->directory_bytes + line_bytes <= first &&
           size + bytes <= first + (WARM_WIDE_BYTES_MAX - WARM_BLOCK_BYTES_MAX) &&
           (bytes <= rest || rest > size / WIDE_REST_DIVISOR);
}

bool warm_builder_add(struct warm_builder *builder, const struct warm_entry *entry)
{
    struct warm_name *name = &builder->name;
    const unsigned char *key = entry->key.mv_data;
    const size_t key_len = entry->key.mv_size, item_len = entry->item.mv_size;
    const size_t shared =
        key_shared(name->bytes + 1, key, key_len < name->len ? key_len : name->len - 1);
    const size_t rest_len = key_len - shared;
    const bool is_large = item_len > WARM_BLOCK_ITEM_BYTES_MAX;
    const size_t line_bytes = VARINTS_BYTES_MAX + rest_len + (is_large ? 2 : 0);
    if (builder->directory_bytes > 0 &&
        !has_room(builder, 1 + key_len, line_bytes + (entry->is_elsewhere ? item_len : 0),
                  line_bytes + item_len, is_large)) {
        return false;
    }
    builder->has_large |= is_large;
    const size_t first_len = item_len < ITEM_LEN_SPLIT ? item_len : ITEM_LEN_SPLIT;
    unsigned char *out = builder->directory + builder->directory_bytes;
    out = mempcpy(length_put(length_put(out, shared), rest_len), key + shared, rest_len);
    out = length_put(out, first_len << FLAG_BITS | (entry->is_first ? IS_FIRST : 0u) |
                              (entry->is_elsewhere ? IS_ELSEWHERE : 0u));
    if (first_len == ITEM_LEN_SPLIT) {
        out = length_put(out, item_len - first_len);
    }
    if (entry->is_elsewhere) {
        out = mempcpy(out, entry->item.mv_data, item_len);
    }
    builder->directory_bytes = (size_t)(out - builder->directory);
    memcpy(name->bytes + 1 + shared, key + shared, rest_len);
    name->len = 1 + key_len;
    if (item_len > 0 && !entry->is_elsewhere) {
        const unsigned char *item = entry->item.mv_data;
        memcpy(builder->items + builder->item_bytes, item, item_len);
        builder->item_bytes += item_len;
        builder->item_checks += item_len > 4 ? (uint32_t)bytes_little_endian_get(item + 1, 4) : 0;
    }
    return true;
}

uint64_t warm_block_check_set(const MDB_val *name, const MDB_val *data)
{
    unsigned char *out = data->mv_data;
    const uint64_t check =
        block_check(name, out, data->mv_size, bytes_little_endian_get(out + DIRECTORY_BYTES_AT, 2));
    bytes_little_endian_put(out, check, 8);
    return check;
}

uint64_t warm_builder_end(struct warm_builder *builder, const MDB_val *ret_data)
{
    assert(ret_data->mv_size >= warm_builder_size(builder));
    unsigned char *out = ret_data->mv_data;
    bytes_little_endian_put(out + ITEM_CHECKS_AT, builder->item_checks, 4);
    bytes_little_endian_put(out + DIRECTORY_BYTES_AT, builder->directory_bytes, 2);
    out = mempcpy(out + HEADER_BYTES, builder->directory, builder->directory_bytes);
    memset(mempcpy(out, builder->items, builder->item_bytes), 0,
           ret_data->mv_size - warm_builder_size(builder));
    const MDB_val name = {.mv_size = builder->name.len, .mv_data = builder->name.bytes};
    const uint64_t check = warm_block_check_set(&name, ret_data);
    warm_builder_begin(builder, builder->name.bytes[0]);
    return check;
}
