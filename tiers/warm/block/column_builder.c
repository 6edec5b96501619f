/* Builds a column block. See warm/block/column_builder.h.
 *
 * One entry can widen a column for all entries before it, so its cost is known only afterwards. The
 * builder adds the entry to the tables, measures them, and takes it out again if the block is full.
 *
 * An entry reads back exactly as it came. So damage is never hidden: an item that fails its check
 * is stored as it is, and a short value keeps a digest that does not match it.
 */
#include "warm/block/column_builder.h"

#include "record/record.h"

/* A location is sought among this many of the latest ones. Neighbouring keys lie in several packs if
 * they have turned cold in several rounds. */
#define LOCATIONS_SOUGHT_MAX 32

/* Indexes of warm_column_builder.tables. */
enum { ENTRIES, LOCATIONS, EXTRAS };

static_assert(WARM_COLUMNS_OF_ENTRIES <= WARM_COLUMNS_MAX, "the widest table fits");

void warm_column_builder_begin(struct warm_column_builder *builder)
{
    builder->fill = (struct warm_block_fill){0};
    builder->proofs_bytes = 0;
    builder->keys_bytes = 0;
    warm_columns_begin(&builder->tables[ENTRIES], WARM_COLUMNS_OF_ENTRIES);
    warm_columns_begin(&builder->tables[LOCATIONS], WARM_COLUMNS_OF_LOCATIONS);
    for (size_t kind = 0; kind < WARM_COLUMN_EXTRAS; kind++) {
        warm_columns_begin(&builder->tables[EXTRAS + kind], warm_columns_of_extras(kind));
    }
}

/* ---- Choosing the form of an entry ---- */

/* An entry in the terms of the block. */
struct parts {
    enum warm_column_form form;
    MDB_val proof, body;
    const struct warm_item *item; /* NULL if the form has none */
    struct warm_item decoded;     /* Room for `item` */
    unsigned char digest[8];      /* Room for `proof` */
};

static bool is_tiny(const struct warm_entry *entry, const struct warm_item *item)
{
    if (!warm_column_is_tiny(item) || warm_key_space(&entry->key) == TIERS_SPACE_SYSTEM) {
        return false;
    }
    return item->lacks_digest || warm_entry_digest(entry, item) == item->digest;
}

static void item_split(const struct warm_entry *entry, struct parts *parts)
{
    const struct warm_item *item = parts->item;
    if (is_tiny(entry, item)) {
        parts->form = WARM_COLUMN_TINY;
        parts->proof = warm_val(item->value, item->value_len);
        return;
    }
    const uint64_t digest = item->lacks_digest ? warm_entry_digest(entry, item) : item->digest;
    bytes_little_endian_put(parts->digest, digest, sizeof(parts->digest));
    parts->proof = warm_val(parts->digest, sizeof(parts->digest));
    if (item->cold) {
        parts->form = WARM_COLUMN_COLD;
        return;
    }
    parts->body = warm_val(warm_stored_bytes(item), warm_stored_len(item));
    if (item->frame == NULL) {
        parts->form = WARM_COLUMN_PLAIN;
    } else {
        parts->form = item->is_headless ? WARM_COLUMN_HEADLESS : WARM_COLUMN_FRAME;
    }
}

static void entry_split(const struct warm_entry *entry, struct parts *parts)
{
    parts->proof = (MDB_val){0};
    parts->body = (MDB_val){0};
    parts->item = NULL;
    if (entry->is_decoded) {
        parts->item = &entry->decoded;
        item_split(entry, parts);
    } else if (entry->is_elsewhere) {
        parts->form = WARM_COLUMN_ELSEWHERE;
        parts->proof = entry->item;
    } else if (entry->item.mv_size == 0) {
        parts->form = WARM_COLUMN_DELETED;
    } else if (warm_entry_item(entry, &parts->decoded) == 0) {
        parts->item = &parts->decoded;
        item_split(entry, parts);
    } else {
        parts->form = WARM_COLUMN_BROKEN;
        parts->body = entry->item;
    }
}

/* ---- Adding an entry to the tables ---- */

/* Notes whether the last entry has this kind of extras. If so, returns their table with a new line.
 */
static struct warm_columns *extras_begin(struct warm_column_builder *builder, size_t kind, bool has)
{
    warm_columns_set(&builder->tables[ENTRIES], WARM_COLUMN_HAS_EXTRAS + kind, has);
    if (!has) {
        return NULL;
    }
    warm_columns_add(&builder->tables[EXTRAS + kind]);
    return &builder->tables[EXTRAS + kind];
}

static void extras_add(struct warm_column_builder *builder, const struct warm_item *item)
{
    const uint64_t flags = item->meta.flags;
    struct warm_columns *table = extras_begin(builder, WARM_COLUMN_FLAGS, flags != 0);
    if (table != NULL) {
        warm_columns_set(table, WARM_COLUMN_FLAGS_LOW, flags % (1u << WARM_COLUMN_FLAGS_LOW_BITS));
        warm_columns_set(table, WARM_COLUMN_FLAGS_HIGH, flags >> WARM_COLUMN_FLAGS_LOW_BITS);
    }
    table =
        extras_begin(builder, WARM_COLUMN_DEADLINES, (item->meta.expires_ms | item->until) != 0);
    if (table != NULL) {
        warm_columns_set(table, WARM_COLUMN_EXPIRES_MS, item->meta.expires_ms);
        warm_columns_set(table, WARM_COLUMN_UNTIL, item->until);
    }
    table = extras_begin(builder, WARM_COLUMN_CLAIMS, record_claimed(&item->claims));
    if (table != NULL) {
        warm_columns_set(table, WARM_COLUMN_LEASE, item->claims.lease);
        warm_columns_set(table, WARM_COLUMN_HOLDER, item->claims.holder);
        warm_columns_set(table, WARM_COLUMN_LOCK_INDEX, item->claims.lock_index);
        warm_columns_set(table, WARM_COLUMN_LOCK_TOKEN, item->claims.lock_token);
    }
}

static bool is_location(const uint64_t *line, const struct cold_location *location)
{
    return line[WARM_COLUMN_OFFSET] == location->offset &&
           line[WARM_COLUMN_SEGMENT] == location->segment &&
           line[WARM_COLUMN_BYTES] == location->bytes &&
           line[WARM_COLUMN_PLAIN_BYTES] == location->plain_bytes;
}

/* Returns the line of the location, which it adds unless a recent entry lies in the same pack. */
static size_t location_add(struct warm_columns *locations, const struct cold_location *location)
{
    const size_t n = locations->shape.n_lines;
    const size_t n_sought = location->plain_bytes != 0 ? LOCATIONS_SOUGHT_MAX : 0;
    for (size_t back = 1; back <= n && back <= n_sought; back++) {
        if (is_location(locations->lines[n - back], location)) {
            return n - back;
        }
    }
    warm_columns_add(locations);
    warm_columns_set(locations, WARM_COLUMN_SEGMENT, location->segment);
    warm_columns_set(locations, WARM_COLUMN_OFFSET, location->offset);
    warm_columns_set(locations, WARM_COLUMN_BYTES, location->bytes);
    warm_columns_set(locations, WARM_COLUMN_PLAIN_BYTES, location->plain_bytes);
    return n;
}

static void item_add(struct warm_column_builder *builder, const struct warm_item *item)
{
    struct warm_columns *entries = &builder->tables[ENTRIES];
    const struct tiers_meta *meta = &item->meta;
    warm_columns_set(entries, WARM_COLUMN_REVISION, meta->mod_revision);
    warm_columns_set(entries, WARM_COLUMN_AGE, meta->mod_revision - meta->create_revision);
    warm_columns_set(entries, WARM_COLUMN_VERSION, meta->version);
    if (item->cold) {
        warm_columns_set(entries, WARM_COLUMN_VALUE_LEN, item->value_len);
        warm_columns_set(entries, WARM_COLUMN_LOCATION,
                         location_add(&builder->tables[LOCATIONS], &item->location));
    } else if (item->frame != NULL) {
        warm_columns_set(entries, WARM_COLUMN_VALUE_LEN, item->value_len);
        warm_columns_set(entries, WARM_COLUMN_DICTIONARY, item->dictionary);
    }
}

static void line_add(struct warm_column_builder *builder, const struct warm_entry *entry,
                     const struct warm_block_key *key, const struct parts *parts)
{
    struct warm_columns *entries = &builder->tables[ENTRIES];
    warm_columns_add(entries);
    if (entries->shape.n_lines > 1) {
        warm_columns_set(entries, WARM_COLUMN_SHARED, key->shared);
    }
    warm_columns_set(entries, WARM_COLUMN_KEY_LEN, entry->key.mv_size);
    warm_columns_set(entries, WARM_COLUMN_FORM, parts->form);
    warm_columns_set(entries, WARM_COLUMN_IS_FIRST, entry->is_first);
    warm_columns_set(entries, WARM_COLUMN_PROOF_LEN, parts->proof.mv_size);
    warm_columns_set(entries, WARM_COLUMN_BODY_LEN, parts->body.mv_size);
    if (parts->item != NULL) {
        warm_columns_set(entries, WARM_COLUMN_WAS_ENCODED,
                         entry->item.mv_size != warm_column_item_size(parts->item));
        item_add(builder, parts->item);
    }
    /* A reader counts the extras of all entries that it passes, so each must say what it has. */
    static const struct warm_item no_item;
    extras_add(builder, parts->item != NULL ? parts->item : &no_item);
}

static void bytes_append(unsigned char *bytes, size_t *n, const void *more, size_t more_len)
{
    if (more_len > 0) {
        memcpy(bytes + *n, more, more_len);
        *n += more_len;
    }
}

bool warm_column_builder_add(struct warm_column_builder *builder, const struct warm_entry *entry,
                             const struct warm_block_key *key, bool is_wide)
{
    if (builder->tables[ENTRIES].shape.n_lines == WARM_COLUMNS_LINES_MAX) {
        return false;
    }
    size_t n_lines[WARM_COLUMN_TABLES];
    for (size_t i = 0; i < WARM_COLUMN_TABLES; i++) {
        n_lines[i] = builder->tables[i].shape.n_lines;
    }
    struct parts parts;
    entry_split(entry, &parts);
    line_add(builder, entry, key, &parts);
    size_t tables_bytes = 0;
    for (size_t i = 0; i < WARM_COLUMN_TABLES; i++) {
        tables_bytes += warm_columns_bound(&builder->tables[i]);
    }
    const struct warm_block_fill after = {
        .directory_bytes = WARM_COLUMN_BLOCK_HEAD_BYTES + tables_bytes + builder->proofs_bytes +
                           parts.proof.mv_size + builder->keys_bytes + key->rest_len,
        .body_bytes = builder->fill.body_bytes + parts.body.mv_size};
    if (!warm_block_has_room(builder->fill, after, 1 + entry->key.mv_size, is_wide)) {
        for (size_t i = 0; i < WARM_COLUMN_TABLES; i++) {
            warm_columns_undo(&builder->tables[i], n_lines[i]);
        }
        return false;
    }
    bytes_append(builder->proofs, &builder->proofs_bytes, parts.proof.mv_data, parts.proof.mv_size);
    bytes_append(builder->keys, &builder->keys_bytes, key->rest, key->rest_len);
    bytes_append(builder->body, &builder->fill.body_bytes, parts.body.mv_data, parts.body.mv_size);
    builder->fill = after;
    return true;
}

/* ---- Writing the block ---- */

struct warm_block_fill warm_column_builder_fill(const struct warm_column_builder *builder)
{
    size_t tables_bytes = 0;
    for (size_t i = 0; i < WARM_COLUMN_TABLES; i++) {
        tables_bytes += warm_columns_size(&builder->tables[i]);
    }
    return (struct warm_block_fill){.directory_bytes = WARM_COLUMN_BLOCK_HEAD_BYTES + tables_bytes +
                                                       builder->proofs_bytes + builder->keys_bytes,
                                    .body_bytes = builder->fill.body_bytes};
}

unsigned char *warm_column_builder_write(const struct warm_column_builder *builder,
                                         unsigned char *out)
{
    struct bytes_writer head = {.at = out + WARM_BLOCK_FORMAT_AT,
                                .end =
                                    out + WARM_BLOCK_HEADER_BYTES + WARM_COLUMN_BLOCK_HEAD_BYTES};
    bytes_put(&head, warm_column_builder_fill(builder).directory_bytes, 2);
    bytes_put(&head, builder->tables[ENTRIES].shape.n_lines, 2);
    bytes_put(&head, 0, 2); /* The mark of a column block */
    bytes_put(&head, WARM_COLUMN_BLOCK_VERSION, 1);
    for (size_t i = LOCATIONS; i < WARM_COLUMN_TABLES; i++) {
        bytes_put(&head, builder->tables[i].shape.n_lines, 2);
    }
    bytes_put(&head, builder->proofs_bytes, 2);
    out = head.at;
    for (size_t i = 0; i < WARM_COLUMN_TABLES; i++) {
        out = warm_columns_write(&builder->tables[i], out);
    }
    out = mempcpy(out, builder->proofs, builder->proofs_bytes);
    out = mempcpy(out, builder->keys, builder->keys_bytes);
    return mempcpy(out, builder->body, builder->fill.body_bytes);
}
