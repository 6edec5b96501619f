/* Checks, searches and builds blocks of both formats. See warm/block/block.h. The formats differ in how
 * they store keys and items, but both store each key as a suffix to a part of the previous one. So
 * one search serves them. */
#include "warm/block/block.h"

#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "base/number.h"

#include <assert.h>

#define XXH_INLINE_ALL
#include "record/long_hash.h"

/* ---- Checking and opening a block ---- */

static bool is_column_block(const unsigned char *block)
{
    return bytes_little_endian_get(block + WARM_BLOCK_MARK_AT, 2) == 0;
}

/* Returns the bytes of the directory, or 0 if `data` cannot hold them. */
static size_t directory_bytes(const MDB_val *data)
{
    const unsigned char *block = data->mv_data;
    if (data->mv_size <= WARM_BLOCK_HEADER_BYTES) {
        return 0;
    }
    const size_t at = is_column_block(block) ? WARM_BLOCK_FORMAT_AT : WARM_BLOCK_MARK_AT;
    const size_t n = bytes_little_endian_get(block + at, 2);
    return n <= data->mv_size - WARM_BLOCK_HEADER_BYTES ? n : 0;
}

static uint64_t block_check(const MDB_val *name, const MDB_val *data)
{
    const unsigned char *block = data->mv_data;
    return record_long_hash(block + WARM_BLOCK_FORMAT_AT,
                            WARM_BLOCK_HEADER_BYTES - WARM_BLOCK_FORMAT_AT + directory_bytes(data),
                            XXH3_64bits(name->mv_data, name->mv_size) + data->mv_size);
}

bool warm_block_passes_check(const MDB_val *name, const MDB_val *data)
{
    return directory_bytes(data) > 0 && data->mv_size <= WARM_WIDE_BYTES_MAX &&
           bytes_little_endian_get(data->mv_data, 8) == block_check(name, data);
}

/* Positions the block at its first entry, without a look at its checksum. */
static bool block_enter(const MDB_val *data, struct warm_block *block)
{
    const unsigned char *in = data->mv_data;
    const size_t n = directory_bytes(data);
    if (n == 0) {
        return false;
    }
    const unsigned char *body = in + WARM_BLOCK_HEADER_BYTES + n, *end = in + data->mv_size;
    block->check = bytes_little_endian_get(in, 8);
    block->body = warm_val(body, (size_t)(end - body));
    block->has_columns = is_column_block(in);
    if (block->has_columns) {
        return warm_column_block_open(data, n, &block->columns, &block->cursor.columns);
    }
    block->cursor.items = (struct warm_item_block){
        .at = in + WARM_BLOCK_HEADER_BYTES, .directory_end = body, .item = body, .end = end};
    return true;
}

int warm_block_open(const MDB_val *name, const MDB_val *data, struct warm_block *ret_block)
{
    if (!warm_block_passes_check(name, data) || !block_enter(data, ret_block)) {
        *ret_block = (struct warm_block){0};
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

/* ---- Reading entries ---- */

/* Reads the next key into line->key. An item block gives the rest of the line, too. `has_columns` is
 * a constant in the search, which is compiled once for each format. */
__attribute__((always_inline)) static inline bool key_get(const struct warm_block *block,
                                                          bool has_columns,
                                                          union warm_block_cursor *cursor,
                                                          struct warm_item_line *line)
{
    if (has_columns) {
        return warm_column_key_get(&block->columns, &cursor->columns, &line->key);
    }
    return warm_item_line_get(&cursor->items, line);
}

/* Decodes the entry whose key was read last. */
static inline int entry_get(const struct warm_block *block, union warm_block_cursor *cursor,
                            const struct warm_item_line *line, MDB_val key,
                            struct warm_entry *ret_entry)
{
    if (!block->has_columns) {
        warm_item_line_entry(line, ret_entry);
    } else if (!warm_column_entry_get(&block->columns, &cursor->columns, ret_entry)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    ret_entry->key = key;
    return 0;
}

/* Completes the entry's key in `name`, which must already hold the shared prefix, and fills
 * *ret_entry. */
static inline int entry_take(struct warm_block *block, const struct warm_item_line *line,
                             struct warm_name *name, struct warm_entry *ret_entry)
{
    const struct warm_block_key *key = &line->key;
    if (key->shared + key->rest_len < 2 || key->shared + key->rest_len >= WARM_NAME_BYTES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    memcpy(name->bytes + 1 + key->shared, key->rest, key->rest_len);
    name->len = 1 + key->shared + key->rest_len;
    return entry_get(block, &block->cursor, line, warm_name_key(name), ret_entry);
}

int warm_block_next(struct warm_block *block, struct warm_name *name, struct warm_entry *ret_entry)
{
    struct warm_item_line line = {0};
    if (!key_get(block, block->has_columns, &block->cursor, &line)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return entry_take(block, &line, name, ret_entry);
}

/* ---- Recognizing a block without its name ---- */

/* Finds the run id with which the block passes its checksum, and leaves that id in `name`. Tries
 * all ids, starting with the one in `name`. */
static bool run_find(struct warm_name *name, const MDB_val *data)
{
    const MDB_val tried = warm_val(name->bytes, name->len);
    for (unsigned i = 0; i <= UINT8_MAX; i++, name->bytes[0]++) {
        if (warm_block_passes_check(&tried, data)) {
            return true;
        }
    }
    return false;
}

uint64_t warm_block_identify(MDB_val *data, struct warm_name *name)
{
    struct warm_block block;
    if (!block_enter(data, &block)) {
        return 0;
    }
    struct warm_entry entry;
    uint64_t entries = 0;
    for (; !warm_block_is_at_end(&block); entries++) {
        if (warm_block_next(&block, name, &entry) != 0) {
            return 0;
        }
    }
    const size_t size = (size_t)(warm_block_body_next(&block) - (unsigned char *)data->mv_data);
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

/* ---- Searching a block ---- */

bool warm_block_spans(const struct warm_block *block, const MDB_val *name, const MDB_val *key)
{
    union warm_block_cursor cursor = block->cursor;
    struct warm_item_line line;
    const MDB_val last = warm_key_plain(name);
    return key_get(block, block->has_columns, &cursor, &line) &&
           key_compare(line.key.rest, line.key.rest_len, key->mv_data, key->mv_size) <= 0 &&
           warm_val_compare(key, &last) < 0;
}

/* Where a search stands. */
struct search {
    union warm_block_cursor cursor;
    struct warm_item_line line; /* The first entry that is not below the key */
    bool is_equal;
};

/* Advances to the first entry that is not below `key`, without assembling any key.
 *
 * The previous entry is always below `key`, and shares `matched` bytes with it. An entry that
 * shares more than `matched` bytes with the previous entry is below `key` too. An entry that shares
 * fewer is above `key`. So the shared prefix of the entry found is also a prefix of `key`.
 */
__attribute__((always_inline)) static inline int format_search(const struct warm_block *block,
                                                               bool has_columns, const MDB_val *key,
                                                               size_t matched,
                                                               struct search *ret_search)
{
    const unsigned char *wanted = key->mv_data;
    union warm_block_cursor cursor = block->cursor; /* Local copies can stay in registers */
    struct warm_item_line line = {0};
    bool is_equal = false;
    for (;;) {
        if (has_columns ? cursor.columns.n_keys == block->columns.n_entries
                        : cursor.items.at == cursor.items.directory_end) {
            return TIERS_NOT_FOUND;
        }
        if (!key_get(block, has_columns, &cursor, &line)) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        if (line.key.shared > matched) {
            continue;
        }
        if (line.key.shared < matched) {
            break;
        }
        const size_t left = key->mv_size - matched, rest_len = line.key.rest_len;
        const size_t n = key_shared(line.key.rest, wanted + matched, number_min(left, rest_len));
        if (n == left || (n < rest_len && line.key.rest[n] > wanted[matched + n])) {
            is_equal = n == rest_len;
            break;
        }
        matched += n;
    }
    *ret_search = (struct search){.cursor = cursor, .line = line, .is_equal = is_equal};
    return 0;
}

static int block_search(const struct warm_block *block, const MDB_val *key, size_t matched,
                        struct search *ret_search)
{
    if (block->has_columns) {
        return format_search(block, true, key, matched, ret_search);
    }
    return format_search(block, false, key, matched, ret_search);
}

int warm_block_find(const struct warm_block *block, const MDB_val *key,
                    struct warm_entry *ret_entry)
{
    struct search search;
    const int error = block_search(block, key, 0, &search);
    if (error) {
        return error;
    }
    if (!search.is_equal) {
        return TIERS_NOT_FOUND;
    }
    return entry_get(block, &search.cursor, &search.line, *key, ret_entry);
}

bool warm_block_advance(struct warm_block *block, const MDB_val *last, const MDB_val *key,
                        struct warm_entry *ret_entry)
{
    const size_t matched =
        key_shared(last->mv_data, key->mv_data, number_min(last->mv_size, key->mv_size));
    struct search search;
    if (warm_val_compare(last, key) >= 0 || block_search(block, key, matched, &search) != 0 ||
        !search.is_equal) {
        return false;
    }
    if (entry_get(block, &search.cursor, &search.line, *key, ret_entry) != 0) {
        return false;
    }
    block->cursor = search.cursor;
    return true;
}

int warm_block_seek(struct warm_block *block, const MDB_val *key, struct warm_name *name,
                    struct warm_entry *ret_entry)
{
    struct search search;
    const int error = block_search(block, key, 0, &search);
    if (error) {
        return error;
    }
    block->cursor = search.cursor;
    warm_name_key_set(name, key);
    if (!search.is_equal) {
        return entry_take(block, &search.line, name, ret_entry);
    }
    if (warm_block_is_at_end(block)) {
        return TIERS_NOT_FOUND;
    }
    return warm_block_next(block, name, ret_entry);
}

int warm_block_skip(struct warm_block *block, const MDB_val *key, struct warm_name *name,
                    struct warm_entry *ret_entry)
{
    const size_t matched =
        key_shared(name->bytes + 1, key->mv_data, number_min(name->len - 1, key->mv_size));
    struct search search;
    if (block_search(block, key, matched, &search) != 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    block->cursor = search.cursor;
    warm_name_key_set(name, key);
    return entry_take(block, &search.line, name, ret_entry);
}

/* ---- Building a block from entries in key order ---- */

void warm_builder_begin(struct warm_builder *builder, uint8_t run)
{
    builder->name.bytes[0] = run;
    builder->name.len = 1;
    builder->has_large = false;
    warm_column_builder_begin(&builder->columns);
}

size_t warm_builder_size(const struct warm_builder *builder)
{
    const struct warm_block_fill fill = warm_column_builder_fill(&builder->columns);
    return WARM_BLOCK_HEADER_BYTES + fill.directory_bytes + fill.body_bytes;
}

bool warm_builder_add(struct warm_builder *builder, const struct warm_entry *entry)
{
    struct warm_name *name = &builder->name;
    const unsigned char *bytes = entry->key.mv_data;
    const size_t len = entry->key.mv_size;
    const size_t shared = key_shared(name->bytes + 1, bytes, number_min(len, name->len - 1));
    const struct warm_block_key key = {
        .shared = shared, .rest = bytes + shared, .rest_len = len - shared};
    const bool is_wide = builder->has_large || entry->item.mv_size > WARM_BLOCK_ITEM_BYTES_MAX;
    if (!warm_column_builder_add(&builder->columns, entry, &key, is_wide)) {
        return false;
    }
    builder->has_large = is_wide;
    memcpy(name->bytes + 1 + shared, key.rest, key.rest_len);
    name->len = 1 + len;
    return true;
}

uint64_t warm_block_check_set(const MDB_val *name, const MDB_val *data)
{
    const uint64_t check = block_check(name, data);
    bytes_little_endian_put(data->mv_data, check, 8);
    return check;
}

uint64_t warm_builder_end(struct warm_builder *builder, const MDB_val *ret_data)
{
    assert(ret_data->mv_size >= warm_builder_size(builder));
    unsigned char *out = ret_data->mv_data;
    unsigned char *end = warm_column_builder_write(&builder->columns, out);
    memset(end, 0, ret_data->mv_size - (size_t)(end - out));
    const MDB_val name = warm_val(builder->name.bytes, builder->name.len);
    const uint64_t check = warm_block_check_set(&name, ret_data);
    warm_builder_begin(builder, builder->name.bytes[0]);
    return check;
}
