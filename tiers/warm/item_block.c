/* Builds an item block from entries in key order. See warm/item_block.h. */
#include "warm/item_block.h"

#include "base/bytes.h"
#include "base/number.h"
#include "warm/item.h"

#define VARINTS_BYTES_MAX 6

static_assert(WARM_BLOCK_HEADER_BYTES + VARINTS_BYTES_MAX + WARM_NAME_BYTES_MAX +
                      WARM_BLOCK_ITEM_BYTES_MAX <=
                  WARM_BLOCK_BYTES_MAX,
              "any entry fits into an empty block");

void warm_item_builder_begin(struct warm_item_builder *builder)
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

static void line_append(struct warm_item_builder *builder, const struct warm_entry *entry,
                        const struct warm_block_key *key)
{
    const size_t item_len = entry->item.mv_size;
    const size_t first_len = number_least(item_len, WARM_ITEM_LEN_SPLIT);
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

static void item_append(struct warm_item_builder *builder, const struct warm_entry *entry)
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

bool warm_item_builder_add(struct warm_item_builder *builder, const struct warm_entry *entry,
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

unsigned char *warm_item_builder_write(const struct warm_item_builder *builder, unsigned char *out)
{
    bytes_little_endian_put(out + WARM_BLOCK_FORMAT_AT, builder->item_checks, 4);
    bytes_little_endian_put(out + WARM_BLOCK_MARK_AT, builder->fill.directory_bytes, 2);
    out = mempcpy(out + WARM_BLOCK_HEADER_BYTES, builder->directory, builder->fill.directory_bytes);
    return mempcpy(out, builder->items, builder->fill.body_bytes);
}
