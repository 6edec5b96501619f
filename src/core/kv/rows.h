/* Keys with their values and metadata, and lists of them in an arena. No I/O. */
#ifndef TIERKV_CORE_KV_ROWS_H
#define TIERKV_CORE_KV_ROWS_H

#include "core/kv/span.h"
#include "tiers/tiers.h"

/* mod_revision 0: the key is absent. create_revision and version 0: the history does not know them. */
struct kv_row {
    struct kv_bytes key, value;
    uint64_t create_revision, mod_revision, version, flags, expires_ms;
    struct tiers_claims claims;
    uint32_t value_bytes; /* Also if the value was not read */
    /* With kv_list.details; the tier also with a value. Tier and heat are the key's present ones, as in struct tiers_row */
    uint8_t tier, heat;
    bool is_gone; /* It was deleted since, and lies in no tier */
};

struct kv_rows {
    struct kv_row *rows;
    size_t n, capacity;
};

/* What a row counts for the limits of a request, beside its key and value. */
#define ROW_OVERHEAD_BYTES 64

/* Both borrow the bytes. */
struct kv_row row_of_record(const struct tiers_record *record);
struct kv_row row_of_page(const struct tiers_row *row);

/* Copies the row's key and value into the arena. False: it has no room. */
bool row_keep(struct arena *arena, struct kv_row *row);
/* Adds a row at the end. False: as above. */
bool kv_rows_add(struct arena *arena, struct kv_rows *rows, struct kv_row row);
/* By key. */
void kv_rows_sort(struct kv_rows *rows);
/* Among sorted rows: the number of those before the key. */
size_t kv_rows_before(const struct kv_row *rows, size_t n, struct kv_bytes key);
/* Among sorted rows. NULL: none has that key. */
struct kv_row *kv_rows_find(struct kv_row *rows, size_t n, struct kv_bytes key);

#endif
