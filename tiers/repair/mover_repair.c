/* The mover's part of repairing damaged values (see include/tiers/repair.h). It has three jobs:
 *
 * - Store the good copies that the program has obtained. A copy goes to the warm tier, whichever
 *   tier had the damaged value. Merges or compaction later remove the damaged bytes.
 * - Take values off the list of damaged values once their key is overwritten or deleted.
 * - Search the index for the keys of damaged cold records, since the key in such a record may be
 *   unreadable. Compaction first saves the segment's intact records (repair/damaged_segments.h). The
 *   search then lists the keys that still point into the segment. One walk serves all such
 *   segments.
 *
 * The search may give a value up, and replace its pointer by a *marker*: an item without a value.
 * It does that to a current value only for a purge, a request to erase old values from all files. A
 * *kept version*, which is a replaced version that waits for the history, may be given up without a
 * purge, because no other node has it as a current value.
 *
 * Failures: without space or memory the work pauses, and good copies answer reads from memory.
 */
#include "mover/private.h"
#include "repair/damage.h"
#include "warm/block/item.h"

#include <stdlib.h>
#include <string.h>

#define RETRY_MS        2000
#define TIDY_MS         250
#define SEARCH_BYTES    (1u << 20) /* Bytes of the index that one step searches */
#define KEY_SHOWN_BYTES 200

static void repair_failed(struct mover *mover, int error, const char *what)
{
    mover->repair.retry_ms = engine_now_ms(mover->tiers) + RETRY_MS;
    mover_index_failed(mover, error, what);
}

static int shown_len(size_t key_len)
{
    return key_len < KEY_SHOWN_BYTES ? (int)key_len : KEY_SHOWN_BYTES;
}

/* ---- Storing good copies ---- */

/* Writes the good copies, which must be in key order, in one transaction. Writes only a copy whose
 * digest (the hash of key, value and metadata) matches the index, so at most one version of each
 * key. ret_written[i] says whether copy i matched. */
static int copies_write(struct warm *warm, const struct tiers_record **copies, size_t n,
                        bool *ret_written)
{
    struct warm_write *write = NULL;
    int error = warm_write_begin(warm, &write);
    if (error) {
        return error;
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        struct warm_item item = {0};
        error = warm_write_get(write, copies[i]->space, tiers_record_key(copies[i]),
                               copies[i]->key_len, &item);
        ret_written[i] = error == 0 && item.digest == tiers_record_digest(copies[i]);
        if (error == TIERS_NOT_FOUND) {
            error = 0;
        }
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        if (ret_written[i]) {
            error = warm_put_record(write, copies[i]);
        }
    }
    return warm_write_end(write, error);
}

/* Stores the waiting good copies, and takes their values off the list of damaged values. Returns
 * false if no copy waited, or the write has failed. */
static bool cold_copies_step(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    const struct tiers_record *copies[DAMAGE_PENDING_MANY];
    bool written[DAMAGE_PENDING_MANY] = {0};
    const size_t n = damage_copies(tiers->damage, copies, DAMAGE_PENDING_MANY);
    if (n == 0) {
        return false;
    }
    dirty_records_sort(copies, n);
    const int error = copies_write(tiers->warm, copies, n, written);
    const struct tiers_record *last = NULL;
    size_t n_written = 0;
    for (size_t i = 0; i < n && error == 0; i++) {
        damage_remove(tiers, tiers_record_digest(copies[i]), written[i]);
        last = written[i] ? copies[i] : last;
        n_written += written[i];
    }
    damage_stuck_set(tiers->damage, error != 0);
    if (error) {
        repair_failed(mover, error, "repaired values could not be stored");
    } else if (last != NULL) {
        engine_event(tiers, TIERS_EVENT_INFO, "values_repaired",
                     "%zu damaged values were replaced by good copies, among them that of %.*s",
                     n_written, shown_len(last->key_len), (const char *)tiers_record_key(last));
    }
    for (size_t i = 0; i < n; i++) {
        tiers_record_release(copies[i]);
    }
    return error == 0;
}

/* ---- Tidying the list of damaged values, and logging those that are lost ---- */

static int replaced_remove(struct tiers *tiers, size_t *ret_n_left)
{
    struct tiers_damaged damaged;
    struct warm_read *read = NULL;
    int error = warm_snapshot_open(tiers->warm, &read);
    size_t i = 0;
    while (error == 0 && damage_at(tiers->damage, i, &damaged)) {
        struct warm_item item;
        error = warm_get(read, damaged.space, damaged.key, damaged.key_len, &item);
        if (error == TIERS_NOT_FOUND || (error == 0 && item.digest != damaged.digest)) {
            damage_remove(tiers, damaged.digest, false);
            error = 0;
        } else {
            i++;
        }
    }
    warm_read_close(read);
    *ret_n_left = i;
    return error;
}

/* Takes overwritten and deleted values off the list of damaged values. Logs the values for which no
 * good copy was found. */
static void list_tidy(struct mover *mover, uint64_t now_ms)
{
    struct tiers *tiers = mover->tiers;
    struct mover_repair *repair = &mover->repair;
    struct tiers_damaged damaged;
    struct tiers_position durable;
    repair->tidy_ms = now_ms + TIDY_MS;
    tiers_position_durable(tiers, &durable);
    /* Check after each flush, and also when the list has grown. A reader with an older snapshot may
     * list a value after the flush that has replaced it. */
    if (durable.index != repair->tidied_index ||
        damage_at(tiers->damage, repair->n_tidied, &damaged)) {
        const int error = replaced_remove(tiers, &repair->n_tidied);
        if (error) {
            repair_failed(mover, error, "damaged values could not be looked up");
            return;
        }
        repair->tidied_index = durable.index;
    }
    const size_t n = damage_losses_take(tiers->damage, &damaged);
    if (n > 0 && damaged.space == TIERS_SPACE_SYSTEM) {
        engine_event(tiers, TIERS_EVENT_ERROR, "values_lost",
                     "no good copy was found of %zu damaged values, among them an internal record; "
                     "without another copy of the state, only a salvage mends that",
                     n);
    } else if (n > 0) {
        engine_event(tiers, TIERS_EVENT_ERROR, "values_lost",
                     "no good copy was found of %zu damaged values, among them revision %llu of "
                     "%.*s; their reads fail until one is found, or the key is written or deleted",
                     n, (unsigned long long)damaged.revision, shown_len(damaged.key_len),
                     (const char *)damaged.key);
    }
}

/* ---- Searching the index for damaged values ---- */

struct search {
    struct warm_read *read;
    struct warm_write *write; /* NULL until the first marker is written */
};

/* Whether to replace a pointer into a damaged segment by a marker. If the file stays missing
 * (DAMAGED_SEGMENT_GONE), only a kept version is given up, and only for a purge. No client can
 * overwrite such a version, so it would block the purge for ever. */
static bool is_given_up(enum damaged_segment_try tried, enum damaged_segment_search wanted,
                        bool is_kept)
{
    if (tried == DAMAGED_SEGMENT_GONE) {
        return is_kept && wanted == DAMAGED_SEGMENT_CONDEMNED;
    }
    return tried == DAMAGED_SEGMENT_DAMAGED && (is_kept || wanted == DAMAGED_SEGMENT_CONDEMNED);
}

/* Checks the item at the search's cursor. Lists a damaged current value for repair, and writes a
 * marker if the value is given up. */
static int item_search(struct mover *mover, struct search *search, struct warm_item *item)
{
    const struct mover_repair *repair = &mover->repair;
    enum damaged_segment_search wanted = DAMAGED_SEGMENT_NOT_SEARCHED;
    if (item->cold) {
        wanted = damaged_segment_searched(mover, item->location.segment);
    }
    const void *value = NULL;
    const bool is_kept = repair->space == WARM_SPACE_KEPT;
    int error = 0;
    if (!item->cold && repair->checks_inline && !is_kept) {
        error = warm_value_checked(search->read, repair->space, repair->key, repair->key_len, item,
                                   &value);
    }
    if (!is_kept && (error == TIERS_CORRUPT || wanted != DAMAGED_SEGMENT_NOT_SEARCHED)) {
        damage_note(mover->tiers, repair->space, repair->key, repair->key_len, item);
        error = 0;
    }
    if (wanted == DAMAGED_SEGMENT_NOT_SEARCHED) {
        return error;
    }
    if (!is_given_up(damaged_segment_tried(mover, item->location.segment), wanted, is_kept)) {
        damaged_segment_spare(mover, item->location.segment);
        return error;
    }
    warm_item_lose(item);
    if (search->write == NULL) {
        error = warm_write_begin(mover->tiers->warm, &search->write);
        if (error) {
            return error;
        }
    }
    return warm_put(search->write, repair->space, repair->key, repair->key_len, item);
}

/* Checks the next items of the index, about SEARCH_BYTES in all. Stops early if many values wait
 * for repair. Returns TIERS_NOT_FOUND at the end of the current key space. */
static int items_search(struct mover *mover, struct search *search)
{
    struct mover_repair *repair = &mover->repair;
    int error = warm_snapshot_open(mover->tiers->warm, &search->read);
    for (size_t bytes = 0; error == 0 && bytes < SEARCH_BYTES &&
                           damage_pending(mover->tiers->damage) < DAMAGE_PENDING_MANY;) {
        const void *key = NULL;
        struct warm_item item;
        error = warm_next_readable(search->read, repair->space, repair->key, repair->key_len, &key,
                                   &repair->key_len, &item);
        if (error == 0) {
            memcpy(repair->key, key, repair->key_len);
            bytes += repair->key_len + warm_item_size(&item);
            error = item_search(mover, search, &item);
        }
    }
    return error;
}

static bool search_step(struct mover *mover)
{
    struct mover_repair *repair = &mover->repair;
    struct search search = {0};
    int error = items_search(mover, &search);
    warm_read_close(search.read);
    const bool is_at_end = error == TIERS_NOT_FOUND;
    if (is_at_end) {
        error = 0;
    }
    if (search.write != NULL) {
        error = mover_copies_commit(mover, search.write, error);
    }
    if (error || is_at_end) {
        repair->key_len = 0;
    }
    if (error) {
        repair_failed(mover, error, "damaged values could not be searched");
    } else if (is_at_end && repair->space != WARM_SPACE_KEPT) {
        repair->space++;
    } else if (is_at_end) {
        repair->searches = false;
        damaged_segments_search_end(mover);
    }
    return error == 0;
}

bool mover_repair_step(struct mover *mover)
{
    struct damage *damage = mover->tiers->damage;
    struct mover_repair *repair = &mover->repair;
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    struct tiers_damaged first;
    bool more = false;
    if (now_ms < repair->retry_ms) {
        return false;
    }
    if (damage_at(damage, 0, &first)) {
        more = cold_copies_step(mover);
        if (now_ms >= repair->tidy_ms) {
            list_tidy(mover, now_ms);
        }
    }
    if (!repair->searches) {
        repair->checks_inline = damage_was_missed(damage);
        repair->searches =
            damaged_segments_search_begin(mover, repair->checks_inline) || repair->checks_inline;
        repair->space = TIERS_SPACE_USER;
    }
    const bool may_search = repair->searches && damage_pending(damage) < DAMAGE_PENDING_MANY;
    return (may_search && search_step(mover)) || more;
}
