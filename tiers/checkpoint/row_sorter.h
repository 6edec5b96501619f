/* Sorts index rows by the segment and offset of their values, and then by key, in bounded memory. Rows beyond the
 * bound go to an unlinked temporary file. One thread. Failures are TIERS_NO_MEMORY, and TIERS_IO
 * with errno. */
#ifndef TIERS_CHECKPOINT_ROW_SORTER_H
#define TIERS_CHECKPOINT_ROW_SORTER_H

#include <stddef.h>
#include <stdint.h>

/* One row to sort. `bytes` holds the key, followed by the row's data. */
struct row_sorter_entry {
    uint64_t segment, offset;
    uint32_t row_len;
    uint16_t key_len, space;
    unsigned char bytes[];
};

struct row_sorter;

/* Creates an empty sorter, or returns NULL if out of memory. Borrows `folder`, the place for the
 * temporary file. Besides `memory_bytes`, reading needs a buffer of 16 KiB for every `memory_bytes`
 * of rows in the file.
 */
struct row_sorter *row_sorter_new(const char *folder, size_t memory_bytes);
void row_sorter_free(struct row_sorter *sorter);

[[nodiscard]] int row_sorter_add(struct row_sorter *sorter, const struct row_sorter_entry *head,
                                 const void *key, const void *row);
/* Sorts the entries for reading. No entry may be added afterwards. */
[[nodiscard]] int row_sorter_sort(struct row_sorter *sorter);
/* Returns the lowest remaining entry, or NULL. The entry is valid until row_sorter_drop
 * removes it. */
const struct row_sorter_entry *row_sorter_first(const struct row_sorter *sorter);
[[nodiscard]] int row_sorter_drop(struct row_sorter *sorter);
/* The size of all entries that were added, in memory and in the file. */
uint64_t row_sorter_bytes(const struct row_sorter *sorter);

#endif
