/* Keys with their values and metadata, and lists of them in an arena. No I/O. */
#ifndef TIERKV_CORE_KV_ROWS_H
#define TIERKV_CORE_KV_ROWS_H

#include "core/kv/span.h"
#include "tiers/tiers.h"

/* One key with its value and metadata. If mod_revision is 0, the key is absent. For an earlier
 * version, create_revision and version are 0 if the history does not know them. */
struct kv_row {
    struct kv_bytes key, value;
    uint64_t create_revision, mod_revision, version, flags, expires_ms;
    struct tiers_claims claims;
    uint32_t value_bytes; /* Size of the value, even if the value was not read */
    /* The key's current tier and access frequency, as in struct tiers_row. Both are set with
     * kv_list.details. `tier` is also set if the value was read. */
    uint8_t tier, heat;
    bool is_gone; /* The key has since been deleted, so it is in no tier */
};

struct kv_rows {
    struct kv_row *rows;
    size_t n, capacity;
};

/* Bytes that each row counts towards a request's size limit, in addition to its key and value. */
#define ROW_OVERHEAD_BYTES 64

/* Convert an engine's record or page row. The result points to the key and value of the source. */
struct kv_row row_of_record(const struct tiers_record *record);
struct kv_row row_of_page(const struct tiers_row *row);

/* Copies the row's key and value into the arena. Returns false if out of memory. */
bool row_keep(struct arena *arena, struct kv_row *row);
/* Appends a row, without copying its key or value. Returns false if out of memory. */
bool kv_rows_add(struct arena *arena, struct kv_rows *rows, struct kv_row row);
/* Sorts the rows by key. */
void kv_rows_sort(struct kv_rows *rows);
/* Returns how many of the sorted `rows` have a key less than `key`. */
size_t kv_rows_before(const struct kv_row *rows, size_t n, struct kv_bytes key);
/* Finds `key` in the sorted `rows`. Returns NULL if it is not there. */
struct kv_row *kv_rows_find(struct kv_row *rows, size_t n, struct kv_bytes key);

#endif
