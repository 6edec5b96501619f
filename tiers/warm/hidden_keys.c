/* Works out which user keys a damaged block or item makes unreadable, and reports them. See
 * warm/hidden_keys.h.
 *
 * - A damaged block hides the keys after the previous sound block of its run, up to its own name.
 * - If the block's name may also be damaged, the range extends to the first key of the next sound
 *   block.
 * - A damaged item hides only its key, and only if a look-up of that key fails.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/hidden_keys.h"

#include "base/number.h"
#include "warm/duplicates.h"
#include "warm/find.h"
#include "warm/lmdb/gaps.h"
#include "warm/private.h"

/* Reports the range of keys above `after`, up to `last`. If `after` is NULL, reports only the key
 * `last`. */
static void report_keys(const struct warm_hidden_keys *finder, const MDB_val *after,
                        const MDB_val *last)
{
    struct tiers_hidden hidden = {.is_range = after != NULL,
                                  .last_len = number_min(last->mv_size, TIERS_HIDDEN_KEY_BYTES)};
    memcpy(hidden.last, last->mv_data, hidden.last_len);
    /* The recovery of a damaged index writes placeholder rows for lost blocks
     * (recover/reindex_runs.c), whose names may end with many bytes 0xFF. Round such a bound up to
     * the next shorter key, which is easier to read. */
    for (bool carries = after != NULL && hidden.last_len == TIERS_HIDDEN_KEY_BYTES &&
                        hidden.last[hidden.last_len - 1] == UINT8_MAX;
         carries && hidden.last_len > 0; hidden.last_len -= carries) {
        carries = ++hidden.last[hidden.last_len - 1] == 0;
    }
    if (after != NULL) {
        hidden.after_len = number_min(after->mv_size, TIERS_HIDDEN_KEY_BYTES);
        memcpy(hidden.after, after->mv_data, hidden.after_len);
    }
    finder->report(finder->context, &hidden);
}

/* Whether a look-up of `key`, whose first byte is its enum tiers_space, meets damage. It does not
 * if a newer run or a duplicate of the block answers. */
static bool lookup_fails(const struct warm_hidden_keys *finder, const MDB_val *key)
{
    const MDB_val plain = warm_key_plain(key);
    struct warm_read *read = NULL;
    struct warm_item item;
    if (plain.mv_size > TIERS_LONG_KEY_BYTES_MAX || warm_snapshot_open(finder->warm, &read) != 0) {
        return true;
    }
    const bool fails =
        warm_get(read, warm_key_space(key), plain.mv_data, plain.mv_size, &item) == TIERS_CORRUPT;
    warm_read_close(read);
    return fails;
}

/* Looks up a block shortly before `name`, and notes it as the last sound block. This is for names
 * above LMDB's limit on key length, which the background check of the index does not visit in key
 * order. The two names must differ within the TIERS_HIDDEN_KEY_BYTES key bytes that a report shows.
 */
static void last_sound_find(struct warm_hidden_keys *finder, const MDB_val *name)
{
    enum { STEPS_MAX = 256 };
    const MDB_val reported = warm_val(name->mv_data, 2 + TIERS_HIDDEN_KEY_BYTES);
    struct warm_read *read = NULL;
    finder->last_sound.len = 0;
    if (warm_snapshot_open(finder->warm, &read) != 0) {
        return;
    }
    for (size_t n = reported.mv_size - 1; n > 0 && finder->last_sound.len == 0; n--) {
        MDB_val at = warm_val(name->mv_data, n), data;
        for (int i = 0;
             i < STEPS_MAX && warm_find_block(warm_read_view(read), i > 0, &at, &data) == 0 &&
             warm_val_compare(&at, &reported) < 0;
             i++) {
            finder->last_sound.len = at.mv_size;
            memcpy(finder->last_sound.bytes, at.mv_data, at.mv_size);
        }
    }
    warm_read_close(read);
}

/* Reports the user keys after the last sound block of the same run, up to `name`. */
static void report_block(const struct warm_hidden_keys *finder, const MDB_val *name)
{
    const unsigned char *bytes = name->mv_data, *last_sound = finder->last_sound.bytes;
    const bool is_first = finder->last_sound.len == 0 || last_sound[0] != bytes[0];
    const MDB_val key = warm_key_plain(name);
    if (name->mv_size >= 2 && bytes[0] < WARM_DUPLICATE_RUN &&
        (is_first || last_sound[1] == TIERS_SPACE_USER) &&
        (!warm_duplicate_is_possible(name) || lookup_fails(finder, &key))) {
        const MDB_val after = warm_val(last_sound + 2, is_first ? 0 : finder->last_sound.len - 2),
                      last =
                          warm_val(bytes + 2, bytes[1] == TIERS_SPACE_USER ? name->mv_size - 2 : 0);
        report_keys(finder, &after, &last);
    }
}

void warm_hidden_keys_on_suspect_item(const struct warm_hidden_keys *finder, const MDB_val *key)
{
    const MDB_val plain = warm_key_plain(key);
    if (finder->report != NULL && warm_key_space(key) == TIERS_SPACE_USER &&
        lookup_fails(finder, key)) {
        report_keys(finder, NULL, &plain);
    }
}

void warm_hidden_keys_on_entry(struct warm_hidden_keys *finder, const struct warm_name *name)
{
    if (finder->hides_gap && finder->hidden_run == name->bytes[0]) {
        const MDB_val first = warm_val(name->bytes, name->len);
        report_block(finder, &first);
    }
    finder->hides_gap = false;
}

void warm_hidden_keys_on_sound_block(struct warm_hidden_keys *finder, const MDB_val *name)
{
    finder->last_sound.len = number_min(name->mv_size, sizeof(finder->last_sound.bytes));
    memcpy(finder->last_sound.bytes, name->mv_data, finder->last_sound.len);
}

void warm_hidden_keys_on_damaged_block(struct warm_hidden_keys *finder, const MDB_val *name,
                                       const MDB_val *data)
{
    if (finder->report == NULL) {
        return;
    }
    if (warm_key_is_long(name->mv_size)) {
        last_sound_find(finder, name);
    }
    finder->hides_gap = !warm_gap_name_is_sound(name, data);
    finder->hidden_run = *(const unsigned char *)name->mv_data;
    /* Report the keys up to the name, unless the row is a one-byte placeholder of
     * recover/reindex_runs.c that only hides keys after its name. */
    if (!finder->hides_gap || data->mv_size > 1) {
        report_block(finder, name);
    }
}
