/* Stores the list of finished imports and exports ("copies") in one row.
 *
 * For each copy, the row has four little-endian u64: revision, other_revision, time_ms and the
 * length of the name. The name follows.
 */
#include "state/machine/finished_copies.h"

#include "base/bytes.h"

#include <string.h>

#define NUMBERS_BYTES 32

int finished_copies_load(struct state_copies *copies, const struct tiers_row *row)
{
    const unsigned char *at = row->value;
    size_t left = row->value_len;
    for (copies->n = 0; left > 0; copies->n++) {
        if (at == NULL || left < NUMBERS_BYTES || copies->n == STATE_COPIES_MAX) {
            return TIERS_CORRUPT;
        }
        const uint64_t n = bytes_little_endian_get(at + 24, 8);
        if (n > COMMAND_IMPORT_SOURCE_BYTES_MAX || n > left - NUMBERS_BYTES) {
            return TIERS_CORRUPT;
        }
        struct state_copy *copy = &copies->list[copies->n];
        *copy = (struct state_copy){.revision = bytes_little_endian_get(at, 8),
                                    .other_revision = bytes_little_endian_get(at + 8, 8),
                                    .time_ms = bytes_little_endian_get(at + 16, 8)};
        memcpy(copy->name, at + NUMBERS_BYTES, n);
        at += NUMBERS_BYTES + n;
        left -= NUMBERS_BYTES + n;
    }
    copies->n_changes++;
    return 0;
}

static int row_write(const struct state_copies *copies, struct store *store)
{
    unsigned char value[STATE_COPIES_MAX * (NUMBERS_BYTES + COMMAND_IMPORT_SOURCE_BYTES_MAX)];
    struct bytes_writer out = bytes_writer_of(value, sizeof(value));

    for (const struct state_copy *copy = copies->list; copy < copies->list + copies->n; copy++) {
        bytes_put(&out, copy->revision, 8);
        bytes_put(&out, copy->other_revision, 8);
        bytes_put(&out, copy->time_ms, 8);
        bytes_put(&out, strlen(copy->name), 8);
        bytes_put_string(&out, copy->name, strlen(copy->name));
    }
    return store_row_put(store, FINISHED_COPIES_KEY, strlen(FINISHED_COPIES_KEY), value,
                         (size_t)(out.at - value));
}

int finished_copies_note(struct state_copies *copies, struct store *store,
                         const struct state_copy *copy)
{
    size_t gone = 0;
    while (gone < copies->n && gone < STATE_COPIES_MAX - 1 &&
           strcmp(copies->list[gone].name, copy->name) != 0) {
        gone++;
    }
    copies->n += gone == copies->n;
    memmove(&copies->list[1], copies->list, gone * sizeof(*copy));
    copies->list[0] = *copy;
    copies->n_changes++;
    return row_write(copies, store);
}
