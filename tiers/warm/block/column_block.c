/* Decodes a column block. See warm/block/column_block.h. Trusts no byte, because a search for lost blocks
 * decodes pages before it can verify their checksums. */
#include "warm/block/column_block.h"

#include "warm/block/item.h"
#include "warm/dictionaries.h"

bool warm_column_block_open(const MDB_val *data, size_t directory_bytes,
                            struct warm_column_block *ret_block,
                            struct warm_column_cursor *ret_cursor)
{
    struct warm_column_block *block = ret_block;
    const unsigned char *origin = data->mv_data;
    struct bytes_reader in = bytes_reader_of(origin + WARM_BLOCK_HEADER_BYTES, directory_bytes);
    const uint64_t version = bytes_get(&in, 1);
    block->origin = origin;
    block->n_entries = bytes_little_endian_get(origin + WARM_BLOCK_FORMAT_AT + 2, 2);
    block->n_locations = bytes_get(&in, 2);
    for (size_t kind = 0; kind < WARM_COLUMN_EXTRAS; kind++) {
        block->n_extras[kind] = bytes_get(&in, 2);
    }
    const size_t proofs_bytes = bytes_get(&in, 2);
    if (version != WARM_COLUMN_BLOCK_VERSION || block->n_entries == 0 ||
        block->n_entries > WARM_COLUMNS_LINES_MAX) {
        return false;
    }
    warm_columns_read(&in, origin, block->n_entries, block->entries, WARM_COLUMNS_OF_ENTRIES);
    warm_columns_read(&in, origin, block->n_locations, block->locations, WARM_COLUMNS_OF_LOCATIONS);
    for (size_t kind = 0; kind < WARM_COLUMN_EXTRAS; kind++) {
        warm_columns_read(&in, origin, block->n_extras[kind], block->extras[kind],
                          warm_columns_of_extras(kind));
    }
    const unsigned char *proofs = bytes_take(&in, proofs_bytes);
    block->proofs_end = in.at;
    block->keys_end = in.end;
    block->end = origin + data->mv_size;
    *ret_cursor = (struct warm_column_cursor){.key = in.at, .proof = proofs, .body = in.end};
    return !in.failed;
}

/* One line of a table. */
struct line {
    const struct warm_column *columns;
    const unsigned char *origin;
    size_t number;
};

static inline uint64_t field(struct line line, size_t column)
{
    return warm_column_get(&line.columns[column], line.origin, line.number);
}

/* Takes `n` bytes at *at as *ret_bytes. Returns false if they would pass `end`. */
static inline bool bytes_pass(const unsigned char **at, const unsigned char *end, uint64_t n,
                              MDB_val *ret_bytes)
{
    if (n > (size_t)(end - *at)) {
        return false;
    }
    *ret_bytes = warm_val(*at, n);
    *at += n;
    return true;
}

/* Passes the proofs, bodies and extras of the entries before `line`. */
static bool cursor_catch_up(const struct warm_column_block *block,
                            struct warm_column_cursor *cursor, size_t line)
{
    const struct warm_column *columns = block->entries;
    const size_t first = cursor->n_passed;
    const uint64_t proofs =
        warm_column_sum(&columns[WARM_COLUMN_PROOF_LEN], block->origin, first, line);
    const uint64_t bodies =
        warm_column_sum(&columns[WARM_COLUMN_BODY_LEN], block->origin, first, line);
    for (size_t kind = 0; kind < WARM_COLUMN_EXTRAS; kind++) {
        const struct warm_column *has = &columns[WARM_COLUMN_HAS_EXTRAS + kind];
        cursor->extras[kind] += (uint32_t)warm_column_sum(has, block->origin, first, line);
    }
    MDB_val passed;
    return bytes_pass(&cursor->proof, block->proofs_end, proofs, &passed) &&
           bytes_pass(&cursor->body, block->end, bodies, &passed);
}

static void extras_set(size_t kind, struct line line, struct warm_item *item)
{
    if (kind == WARM_COLUMN_FLAGS) {
        item->meta.flags = field(line, WARM_COLUMN_FLAGS_HIGH) << WARM_COLUMN_FLAGS_LOW_BITS |
                           field(line, WARM_COLUMN_FLAGS_LOW);
    } else if (kind == WARM_COLUMN_DEADLINES) {
        item->meta.expires_ms = field(line, WARM_COLUMN_EXPIRES_MS);
        item->until = field(line, WARM_COLUMN_UNTIL);
    } else {
        item->claims.lease = field(line, WARM_COLUMN_LEASE);
        item->claims.holder = field(line, WARM_COLUMN_HOLDER);
        item->claims.lock_index = field(line, WARM_COLUMN_LOCK_INDEX);
        item->claims.lock_token = field(line, WARM_COLUMN_LOCK_TOKEN);
    }
}

/* Gives an item the extras that its entry has, and passes them. */
static inline bool extras_get(const struct warm_column_block *block,
                              struct warm_column_cursor *cursor, struct line entry,
                              struct warm_item *item)
{
    for (size_t kind = 0; kind < WARM_COLUMN_EXTRAS; kind++) {
        if (field(entry, WARM_COLUMN_HAS_EXTRAS + kind) == 0) {
            continue;
        }
        const size_t number = cursor->extras[kind]++;
        if (number >= block->n_extras[kind]) {
            return false;
        }
        extras_set(kind, (struct line){block->extras[kind], block->origin, number}, item);
    }
    return true;
}

static bool location_get(const struct warm_column_block *block, uint64_t number,
                         struct cold_location *ret_location)
{
    if (number >= block->n_locations) {
        return false;
    }
    const struct line line = {block->locations, block->origin, number};
    const uint64_t bytes = field(line, WARM_COLUMN_BYTES);
    const uint64_t plain_bytes = field(line, WARM_COLUMN_PLAIN_BYTES);
    ret_location->segment = field(line, WARM_COLUMN_SEGMENT);
    ret_location->offset = field(line, WARM_COLUMN_OFFSET);
    ret_location->bytes = (uint32_t)bytes;
    ret_location->plain_bytes = (uint32_t)plain_bytes;
    return bytes > 0 && bytes <= UINT32_MAX && plain_bytes <= UINT32_MAX;
}

/* Sets the metadata of an item without extras, and clears the rest. It does so field by field,
 * because an initializer compiles to a slow `rep stos`. */
static inline bool item_begin(struct line line, struct warm_item *item)
{
    const uint64_t age = field(line, WARM_COLUMN_AGE);
    item->meta.mod_revision = field(line, WARM_COLUMN_REVISION);
    item->meta.create_revision = item->meta.mod_revision - age;
    item->meta.version = field(line, WARM_COLUMN_VERSION);
    item->meta.flags = 0;
    item->meta.expires_ms = 0;
    item->claims = (struct tiers_claims){0};
    item->location = (struct cold_location){0};
    item->cold = false;
    item->dictionary = 0;
    item->is_headless = false;
    item->is_substitute = false;
    item->digest = 0;
    item->until = 0;
    item->value = NULL;
    item->frame = NULL;
    item->frame_len = 0;
    return age <= item->meta.mod_revision && item->meta.version > 0;
}

/* Sets the value of an item, or its frame or location, and its digest. */
static inline bool value_get(const struct warm_column_block *block, struct line line, uint64_t form,
                             MDB_val proof, MDB_val body, struct warm_item *item)
{
    item->lacks_digest = form == WARM_COLUMN_TINY;
    if (form == WARM_COLUMN_TINY) {
        item->value = proof.mv_data;
        item->value_len = (uint32_t)proof.mv_size;
        return proof.mv_size <= WARM_COLUMN_TINY_BYTES_MAX;
    }
    if (proof.mv_size != sizeof(item->digest)) {
        return false;
    }
    item->digest = bytes_little_endian_get(proof.mv_data, sizeof(item->digest));
    if (form == WARM_COLUMN_PLAIN) {
        item->value = body.mv_data;
        item->value_len = (uint32_t)body.mv_size;
        return true;
    }
    const uint64_t value_len = field(line, WARM_COLUMN_VALUE_LEN);
    if (value_len > TIERS_VALUE_BYTES_MAX) {
        return false;
    }
    item->value_len = (uint32_t)value_len;
    if (form == WARM_COLUMN_COLD) {
        item->cold = true;
        return location_get(block, field(line, WARM_COLUMN_LOCATION), &item->location);
    }
    const uint64_t dictionary = field(line, WARM_COLUMN_DICTIONARY);
    item->dictionary = (uint8_t)dictionary;
    item->is_headless = form == WARM_COLUMN_HEADLESS;
    item->frame = body.mv_data;
    item->frame_len = (uint32_t)body.mv_size;
    return (form == WARM_COLUMN_FRAME || form == WARM_COLUMN_HEADLESS) &&
           dictionary <= WARM_DICTIONARIES_MAX && warm_item_frame_is_valid(item);
}

bool warm_column_entry_get(const struct warm_column_block *block, struct warm_column_cursor *cursor,
                           struct warm_entry *ret_entry)
{
    const struct line line = {block->entries, block->origin, cursor->n_keys - 1};
    if (cursor->n_passed < line.number && !cursor_catch_up(block, cursor, line.number)) {
        return false;
    }
    cursor->n_passed = cursor->n_keys;
    MDB_val proof, body;
    if (!bytes_pass(&cursor->proof, block->proofs_end, field(line, WARM_COLUMN_PROOF_LEN),
                    &proof) ||
        !bytes_pass(&cursor->body, block->end, field(line, WARM_COLUMN_BODY_LEN), &body)) {
        return false;
    }
    const uint64_t form = field(line, WARM_COLUMN_FORM);
    warm_entry_set(ret_entry, (MDB_val){0}, body);
    ret_entry->is_first = field(line, WARM_COLUMN_IS_FIRST) != 0;
    if (form == WARM_COLUMN_DELETED) {
        return body.mv_size == 0;
    }
    if (form == WARM_COLUMN_BROKEN) {
        return body.mv_size > 0;
    }
    if (form == WARM_COLUMN_ELSEWHERE) {
        ret_entry->item = proof;
        ret_entry->is_elsewhere = true;
        return proof.mv_size == WARM_VALUE_KEY_BYTES;
    }
    struct warm_item *item = &ret_entry->decoded;
    if (!item_begin(line, item) || !value_get(block, line, form, proof, body, item)) {
        return false;
    }
    if (!extras_get(block, cursor, line, item)) {
        return false;
    }
    const bool was_encoded = field(line, WARM_COLUMN_WAS_ENCODED) != 0;
    ret_entry->item =
        warm_val(NULL, was_encoded ? warm_item_size(item) : warm_column_item_size(item));
    ret_entry->is_decoded = true;
    return true;
}
