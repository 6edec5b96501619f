/* Converts the storage engine's records to rows, and copies, sorts and searches arrays of rows. */
#include "core/kv/rows.h"

#include "tiers/description.h"

#include <stdlib.h>

struct kv_row row_of_page(const struct tiers_row *row)
{
    return (struct kv_row){.key = {row->key, row->key_len},
                           .value = {row->value, row->value != NULL ? row->value_len : 0},
                           .create_revision = row->meta.create_revision,
                           .mod_revision = row->meta.mod_revision,
                           .version = row->meta.version,
                           .flags = row->meta.flags,
                           .expires_ms = row->meta.expires_ms,
                           .claims = row->claims,
                           .value_bytes = (uint32_t)row->value_len,
                           .tier = row->tier,
                           .heat = row->heat};
}

struct kv_row row_of_record(const struct tiers_record *record)
{
    const struct tiers_claims *claims = tiers_record_claims(record);
    const bool has_value = !tiers_record_is_description(record);

    return row_of_page(
        &(struct tiers_row){.key = tiers_record_key(record),
                            .key_len = record->key_len,
                            .value = has_value ? tiers_record_value(record) : NULL,
                            .value_len = tiers_record_value_bytes(record),
                            .meta = *tiers_record_meta(record),
                            .claims = claims != NULL ? *claims : (struct tiers_claims){0}});
}

bool row_keep(struct arena *arena, struct kv_row *row)
{
    char *bytes = arena_take(arena, row->key.n + row->value.n);

    if (bytes == NULL) {
        return false;
    }
    row->key.at = memcpy(bytes, row->key.at, row->key.n);
    bytes += row->key.n;
    if (row->value.n > 0) {
        row->value.at = memcpy(bytes, row->value.at, row->value.n);
    } else {
        row->value.at = "";
    }
    return true;
}

bool kv_rows_add(struct arena *arena, struct kv_rows *rows, struct kv_row row)
{
    if (!arena_reserve(arena, &rows->rows, rows->n, &rows->capacity, sizeof(row))) {
        return false;
    }
    rows->rows[rows->n++] = row;
    return true;
}

static int keys_compare(const void *left, const void *right)
{
    return kv_bytes_compare(((const struct kv_row *)left)->key,
                            ((const struct kv_row *)right)->key);
}

void kv_rows_sort(struct kv_rows *rows)
{
    if (rows->n > 1) {
        qsort(rows->rows, rows->n, sizeof(*rows->rows), keys_compare);
    }
}

size_t kv_rows_before(const struct kv_row *rows, size_t n, struct kv_bytes key)
{
    size_t from = 0;

    while (from < n) {
        const size_t middle = from + (n - from) / 2;
        if (kv_bytes_compare(rows[middle].key, key) < 0) {
            from = middle + 1;
        } else {
            n = middle;
        }
    }
    return from;
}

struct kv_row *kv_rows_find(struct kv_row *rows, size_t n, struct kv_bytes key)
{
    const size_t at = kv_rows_before(rows, n, key);

    return at < n && kv_bytes_compare(rows[at].key, key) == 0 ? &rows[at] : NULL;
}
