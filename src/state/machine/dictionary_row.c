/* Keeps the shared dictionary in its row, in store->dictionary and in the engine. */
#include "state/machine/dictionary_row.h"

#include "state/command/codec.h"
#include "tiers/frames.h"

#include <string.h>

static void dictionary_use(struct store *store, struct tiers_shared *dictionary)
{
    tiers_shared_release(store->dictionary);
    store->dictionary = dictionary;
    tiers_shared_use(store->tiers, dictionary);
}

int dictionary_row_load(struct store *store, const struct tiers_row *row)
{
    if (row->value == NULL) {
        return TIERS_CORRUPT;
    }
    return tiers_shared_load(row->value, row->value_len, &store->dictionary);
}

int dictionary_row_set(struct store *store, const struct command_view *command, int *ret_status)
{
    const struct command_op op = command_first_op(*command);
    struct tiers_shared *dictionary = NULL;
    const int error = tiers_shared_load(op.value, op.value_len, &dictionary);
    if (error == TIERS_CORRUPT) {
        *ret_status = STATE_REFUSED;
        return 0;
    }
    if (error != 0) {
        return error;
    }
    dictionary_use(store, dictionary);
    return store_row_put(store, DICTIONARY_ROW_KEY, strlen(DICTIONARY_ROW_KEY), op.value,
                         op.value_len);
}

int dictionary_row_erase(struct store *store, const struct state_erasure *erasure)
{
    if (store->dictionary == NULL ||
        !tiers_shared_may_have(store->dictionary, erasure->from, erasure->from_len, erasure->to,
                               erasure->to_len)) {
        return 0;
    }
    dictionary_use(store, NULL);
    return store_row_delete(store, DICTIONARY_ROW_KEY, strlen(DICTIONARY_ROW_KEY));
}
