/* Works out which user keys a damaged block or item makes unreadable, and reports them. See
 * warm/namer.h.
 *
 * - A damaged block hides the keys after the previous sound block of its run, up to its own name.
 * - If its name is in doubt too, the range extends to the first key of the next sound block.
 * - A damaged item hides only its key, and only if a look-up of that key fails.
 */
#include "warm/namer.h"

#include "base/number.h"
#include "warm/find.h"
#include "warm/gaps.h"
#include "warm/private.h"
#include "warm/twins.h"

/* Reports the range of keys above `after`, up to `last`. If `after` is NULL, reports only the key
 * `last`. */
static void hidden_tell(const struct warm_namer *namer, const MDB_val *after, const MDB_val *last)
{
    struct tiers_hidden hidden = {.is_range = after != NULL,
                                  .last_len = number_least(last->mv_size, TIERS_HIDDEN_KEY_BYTES)};
    memcpy(hidden.last, last->mv_data, hidden.last_len);
    /* The placeholder of a reindex for lost blocks may have a name that ends with bytes 0xFF. Round
     * such a bound up to the next shorter key, which is easier to read. */
    for (bool carries = after != NULL && hidden.last_len == TIERS_HIDDEN_KEY_BYTES &&
                        hidden.last[hidden.last_len - 1] == UINT8_MAX;
         carries && hidden.last_len > 0; hidden.last_len -= carries) {
        carries = ++hidden.last[hidden.last_len - 1] == 0;
    }
    if (after != NULL) {
        hidden.after_len = number_least(after->mv_size, TIERS_HIDDEN_KEY_BYTES);
        memcpy(hidden.after, after->mv_data, hidden.after_len);
    }
    namer->tell(namer->context, &hidden);
}

/* Whether a look-up of `key`, which has its space byte, meets damage. It does not if a newer run or
 * a duplicate of the block answers. */
static bool lookup_fails(const struct warm_namer *namer, const MDB_val *key)
{
    const MDB_val plain = warm_key_plain(key);
    struct warm_read *read = NULL;
    struct warm_item item;
    if (plain.mv_size > TIERS_LONG_KEY_BYTES_MAX || warm_read_open(namer->warm, &read) != 0) {
        return true;
    }
    const bool fails =
        warm_read_begin(read) != 0 ||
        warm_get(read, warm_key_space(key), plain.mv_data, plain.mv_size, &item) == TIERS_CORRUPT;
    warm_read_close(read);
    return fails;
}

/* Looks up a block shortly before the long name `name`, and notes it as the last sound block. This
 * is needed because the scrubber does not visit long names in key order. The two names must differ
 * within the bytes that a report shows. */
static void passed_find(struct warm_namer *namer, const MDB_val *name)
{
    enum { STEPS_MAX = 256 };
    const MDB_val told = warm_val(name->mv_data, 2 + TIERS_HIDDEN_KEY_BYTES);
    struct warm_read *read = NULL;
    namer->passed.len = 0;
    if (warm_read_open(namer->warm, &read) != 0) {
        return;
    }
    for (size_t n = warm_read_begin(read) == 0 ? told.mv_size - 1 : 0;
         n > 0 && namer->passed.len == 0; n--) {
        MDB_val at = warm_val(name->mv_data, n), data;
        for (int i = 0;
             i < STEPS_MAX && warm_find_block(warm_read_view(read), i > 0, &at, &data) == 0 &&
             warm_val_compare(&at, &told) < 0;
             i++) {
            namer->passed.len = at.mv_size;
            memcpy(namer->passed.bytes, at.mv_data, at.mv_size);
        }
    }
    warm_read_close(read);
}

/* Reports the user keys after the last sound block of the same run, up to `name`. */
static void block_hidden_tell(const struct warm_namer *namer, const MDB_val *name)
{
    const unsigned char *bytes = name->mv_data, *passed = namer->passed.bytes;
    const bool is_first = namer->passed.len == 0 || passed[0] != bytes[0];
    const MDB_val key = warm_key_plain(name);
    if (name->mv_size >= 2 && bytes[0] < WARM_TWIN_RUN &&
        (is_first || passed[1] == TIERS_SPACE_USER) &&
        (!warm_twin_is_possible(name) || lookup_fails(namer, &key))) {
        const MDB_val after = warm_val(passed + 2, is_first ? 0 : namer->passed.len - 2),
                      last =
                          warm_val(bytes + 2, bytes[1] == TIERS_SPACE_USER ? name->mv_size - 2 : 0);
        hidden_tell(namer, &after, &last);
    }
}

void warm_namer_item_doubt(const struct warm_namer *namer, const MDB_val *key)
{
    const MDB_val plain = warm_key_plain(key);
    if (namer->tell != NULL && warm_key_space(key) == TIERS_SPACE_USER &&
        lookup_fails(namer, key)) {
        hidden_tell(namer, NULL, &plain);
    }
}

void warm_namer_entry_pass(struct warm_namer *namer, const struct warm_name *name)
{
    if (namer->hides_gap && namer->hidden_run == name->bytes[0]) {
        const MDB_val first = warm_val(name->bytes, name->len);
        block_hidden_tell(namer, &first);
    }
    namer->hides_gap = false;
}

void warm_namer_block_pass(struct warm_namer *namer, const MDB_val *name)
{
    namer->passed.len = number_least(name->mv_size, sizeof(namer->passed.bytes));
    memcpy(namer->passed.bytes, name->mv_data, namer->passed.len);
}

void warm_namer_block_fail(struct warm_namer *namer, const MDB_val *name, const MDB_val *data)
{
    if (namer->tell == NULL) {
        return;
    }
    if (warm_key_is_long(name->mv_size)) {
        passed_find(namer, name);
    }
    namer->hides_gap = !warm_gap_name_holds(name, data);
    namer->hidden_run = *(const unsigned char *)name->mv_data;
    /* Report the keys up to the name, unless the row is a one-byte placeholder of
     * recover/reindex_runs.c that only hides keys after its name. */
    if (!namer->hides_gap || data->mv_size > 1) {
        block_hidden_tell(namer, name);
    }
}
