/* Builds a column block (warm/block/column_block.h) from entries in key order. Does no I/O. The functions
 * work as those of struct warm_builder (warm/block/block.h). */
#ifndef TIERS_WARM_BLOCK_COLUMN_BUILDER_H
#define TIERS_WARM_BLOCK_COLUMN_BUILDER_H

#include "warm/block/column_block.h"

#define WARM_COLUMN_TABLES (2 + WARM_COLUMN_EXTRAS)

struct warm_column_builder {
    struct warm_block_fill
        fill; /* Its directory is a few bytes too large: see warm_columns_bound */
    size_t proofs_bytes, keys_bytes;
    struct warm_columns tables[WARM_COLUMN_TABLES]; /* In the order of the block */
    unsigned char proofs[WARM_BLOCK_BYTES_MAX];
    unsigned char keys[WARM_BLOCK_BYTES_MAX];
    unsigned char body[WARM_WIDE_BYTES_MAX];
};

void warm_column_builder_begin(struct warm_column_builder *builder);
bool warm_column_builder_add(struct warm_column_builder *builder, const struct warm_entry *entry,
                             const struct warm_block_key *key, bool is_wide);
struct warm_block_fill warm_column_builder_fill(const struct warm_column_builder *builder);
/* Writes all of the block but its check, and returns its end. */
unsigned char *warm_column_builder_write(const struct warm_column_builder *builder,
                                         unsigned char *out);

#endif
