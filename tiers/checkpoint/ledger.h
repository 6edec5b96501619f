/* Sorts rows by the places of their values, in bounded memory. Rows beyond the bound go to a file without a name.
 * One thread. Failures are TIERS_NO_MEMORY, and TIERS_IO with errno. */
#ifndef TIERS_CHECKPOINT_LEDGER_H
#define TIERS_CHECKPOINT_LEDGER_H

#include <stddef.h>
#include <stdint.h>

/* A key and a row follow. */
struct ledger_entry {
    uint64_t segment, offset;
    uint32_t row_len;
    uint16_t key_len, space;
    unsigned char bytes[];
};

struct ledger;

/* `folder` is borrowed. Beside `memory_bytes`, reading takes 16 KiB for each `memory_bytes` in the file. NULL: out of
 * memory. */
struct ledger *checkpoint_ledger_new(const char *folder, size_t memory_bytes);
void checkpoint_ledger_free(struct ledger *ledger);

int checkpoint_ledger_add(struct ledger *ledger, const struct ledger_entry *head, const void *key,
                          const void *row);
/* Ends the adding. */
int checkpoint_ledger_sort(struct ledger *ledger);
/* The lowest entry that is left, valid until the next checkpoint_ledger_drop. NULL: none. */
const struct ledger_entry *checkpoint_ledger_first(const struct ledger *ledger);
int checkpoint_ledger_drop(struct ledger *ledger);

#endif
