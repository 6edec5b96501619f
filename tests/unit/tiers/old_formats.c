/* See old_formats.h. */
#include "unit/tiers/old_formats.h"

#include "base/bytes.h"
#include "base/number.h"
#include "cold/cold.h"
#include "warm/block/block.h"
#include "warm/block/frame.h"
#include "warm/block/item.h"
#include "warm/merge.h"
#include "warm/private.h"

bool writes_old_formats;

/* A put counts an item by its size in a block. That function is inline, so the linker cannot wrap it. */
#define warm_column_item_size(item)                                                                \
    (writes_old_formats ? warm_item_size(item) : warm_column_item_size(item))
#include "warm/put.c" /* NOLINT(bugprone-suspicious-include) */

/* ---- Item blocks (warm/block/item_block.h), built in the memory of a column builder ---- */

#define VARINTS_BYTES_MAX 6

static_assert(WARM_BLOCK_HEADER_BYTES + VARINTS_BYTES_MAX + WARM_NAME_BYTES_MAX +
                      WARM_BLOCK_ITEM_BYTES_MAX <=
                  WARM_BLOCK_BYTES_MAX,
              "any entry fits into an empty block");

struct [[gnu::may_alias]] item_builder {
    struct warm_block_fill fill;
    uint32_t item_checks;
    unsigned char directory[WARM_BLOCK_BYTES_MAX];
    unsigned char items[WARM_WIDE_BYTES_MAX];
};
static_assert(sizeof(struct item_builder) <= sizeof(struct warm_column_builder));

static void items_begin(struct item_builder *builder)
{
    builder->fill = (struct warm_block_fill){0};
    builder->item_checks = 0;
}

/* Unlike in an ordinary varint, all 8 bits of the second byte belong to the number. */
static unsigned char *length_put(unsigned char *out, size_t length)
{
    if (length < 0x80) {
        out[0] = (unsigned char)length;
        return out + 1;
    }
    out[0] = (unsigned char)(length | 0x80);
    out[1] = (unsigned char)(length / 0x80);
    return out + 2;
}

static void line_append(struct item_builder *builder, const struct warm_entry *entry,
                        const struct warm_block_key *key)
{
    const size_t item_len = entry->item.mv_size;
    const size_t first_len = number_min(item_len, WARM_ITEM_LEN_SPLIT);
    unsigned char *out = builder->directory + builder->fill.directory_bytes;
    out = length_put(out, key->shared);
    out = length_put(out, key->rest_len);
    out = mempcpy(out, key->rest, key->rest_len);
    out = length_put(out, first_len << WARM_ITEM_FLAG_BITS |
                              (entry->is_first ? WARM_ITEM_IS_FIRST : 0u) |
                              (entry->is_elsewhere ? WARM_ITEM_IS_ELSEWHERE : 0u));
    if (first_len == WARM_ITEM_LEN_SPLIT) {
        out = length_put(out, item_len - first_len);
    }
    if (entry->is_elsewhere) {
        out = mempcpy(out, entry->item.mv_data, item_len);
    }
    builder->fill.directory_bytes = (size_t)(out - builder->directory);
}

static void item_append(struct item_builder *builder, const struct warm_entry *entry)
{
    unsigned char *out = builder->items + builder->fill.body_bytes;
    if (entry->is_decoded) {
        const MDB_val key = warm_key_plain(&entry->key);
        struct warm_item item;
        (void)warm_entry_item(entry, &item); /* A decoded entry cannot fail */
        warm_item_encode(&item, &key, out);
    } else {
        memcpy(out, entry->item.mv_data, entry->item.mv_size);
    }
    builder->fill.body_bytes += entry->item.mv_size;
    if (entry->item.mv_size > 4) {
        builder->item_checks += (uint32_t)bytes_little_endian_get(out + 1, 4);
    }
}

static bool items_add(struct item_builder *builder, const struct warm_entry *entry,
                      const struct warm_block_key *key, bool is_wide)
{
    const size_t item_len = entry->item.mv_size;
    struct warm_block_fill after = builder->fill;
    after.directory_bytes += VARINTS_BYTES_MAX + key->rest_len;
    after.directory_bytes += item_len > WARM_BLOCK_ITEM_BYTES_MAX ? 2 : 0;
    if (entry->is_elsewhere) {
        after.directory_bytes += item_len;
    } else {
        after.body_bytes += item_len;
    }
    if (!warm_block_has_room(builder->fill, after, 1 + entry->key.mv_size, is_wide)) {
        return false;
    }
    line_append(builder, entry, key);
    if (item_len > 0 && !entry->is_elsewhere) {
        item_append(builder, entry);
    }
    return true;
}

static unsigned char *items_write(const struct item_builder *builder, unsigned char *out)
{
    bytes_little_endian_put(out + WARM_BLOCK_FORMAT_AT, builder->item_checks, 4);
    bytes_little_endian_put(out + WARM_BLOCK_MARK_AT, builder->fill.directory_bytes, 2);
    out = mempcpy(out + WARM_BLOCK_HEADER_BYTES, builder->directory, builder->fill.directory_bytes);
    return mempcpy(out, builder->items, builder->fill.body_bytes);
}

/* ---- The wrappers ---- */

#define WRAPPED(name)                                                                              \
    typeof(name) real_##name __asm__("__real_" #name), old_##name __asm__("__wrap_" #name)

WRAPPED(warm_column_builder_begin);
WRAPPED(warm_column_builder_add);
WRAPPED(warm_column_builder_fill);
WRAPPED(warm_column_builder_write);
WRAPPED(warm_frame_strip);
WRAPPED(warm_format_put);
WRAPPED(warm_convert_due);
WRAPPED(cold_append_packing);

void old_warm_column_builder_begin(struct warm_column_builder *builder)
{
    if (writes_old_formats) {
        items_begin((struct item_builder *)builder);
    } else {
        real_warm_column_builder_begin(builder);
    }
}

bool old_warm_column_builder_add(struct warm_column_builder *builder,
                                 const struct warm_entry *entry, const struct warm_block_key *key,
                                 bool is_wide)
{
    if (!writes_old_formats) {
        return real_warm_column_builder_add(builder, entry, key, is_wide);
    }
    return items_add((struct item_builder *)builder, entry, key, is_wide);
}

struct warm_block_fill old_warm_column_builder_fill(const struct warm_column_builder *builder)
{
    return writes_old_formats ? ((const struct item_builder *)builder)->fill
                              : real_warm_column_builder_fill(builder);
}

unsigned char *old_warm_column_builder_write(const struct warm_column_builder *builder,
                                             unsigned char *out)
{
    return writes_old_formats ? items_write((const struct item_builder *)builder, out)
                              : real_warm_column_builder_write(builder, out);
}

bool old_warm_frame_strip(const struct warm_dictionaries *set, struct warm_item *item)
{
    return !writes_old_formats && real_warm_frame_strip(set, item);
}

int old_warm_format_put(const struct warm *warm, MDB_txn *txn, uint64_t format)
{
    return real_warm_format_put(warm, txn, writes_old_formats ? WARM_FORMAT_WIDE : format);
}

bool old_warm_convert_due(const struct warm *warm)
{
    return !writes_old_formats && real_warm_convert_due(warm);
}

int old_cold_append_packing(struct cold *cold, const struct cold_item *item,
                            struct cold_location *ret_location)
{
    if (!writes_old_formats) {
        return real_cold_append_packing(cold, item, ret_location);
    }
    return cold_append_frame(cold, item->space, item->key, item->key_len, &item->meta, item->value,
                             item->value_len, &item->frame, ret_location);
}
