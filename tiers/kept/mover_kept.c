/* Stores and removes *kept versions*: overwritten or deleted versions that the engine keeps until
 * the history has copied them (include/tiers/kept.h). They have their own key space in the index.
 *
 * A version is *pending* until the write that replaces it is flushed. That flush puts the old item
 * into the kept space. Both changes are in one transaction, so a cold record stays live throughout.
 * The write has usually left a copy of the item. Otherwise the flush reads it from a snapshot.
 *
 * A version is removed when the program releases it, when a purge (a request to erase old values)
 * covers it, or when disk space runs short.
 *
 * Failures: a version is given up if there is no room for it, or if damage makes it unreadable. The
 * same transaction records the loss. A failed removal is retried.
 */
#include "kept/mover_kept.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "kept/kept_versions.h"
#include "mover/private.h"
#include "warm/block/block.h"
#include "warm/block/item.h"
#include "warm/lmdb/extents.h"
#include "warm/moves.h"
#include "warm/row.h"

#include <stdlib.h>

/* A version is normally kept as long as all kept versions stay within 125 % of their size limit. If
 * the revision that replaced it has replaced more than FEW_KEYS keys, the bound is 100 %. */
#define FEW_KEYS 1024
/* The items of kept versions may take 1/INDEX_SHARE of warm_bytes, or INDEX_BYTES_MIN if that is
 * more. */
#define INDEX_SHARE     8
#define INDEX_BYTES_MIN (64u << 20)
#define FETCH_DISTANCE  256
#define STEP_KEYS       16384
#define RETRY_MS        1000

static uint64_t until_of(const struct kept_pending *pending)
{
    return tiers_record_meta(pending->by)->mod_revision;
}

/* Returns the size limit for all kept versions. The limit is 0 while the SSD is nearly full, so
 * that deleting keys really frees space. */
static uint64_t bytes_allowed(struct tiers *tiers)
{
    const uint64_t least_bytes = atomic_load(&tiers->kept_free_bytes) / 4 * 5;
    const uint64_t free_bytes = warm_disk_free_bytes(tiers->warm);
    if (atomic_load(&tiers->no_space) ||
        (free_bytes < least_bytes &&
         free_bytes + warm_extents_reusable_bytes(tiers->warm) < least_bytes)) {
        return 0;
    }
    return atomic_load(&tiers->kept->bytes_max);
}

/* ---- Storing versions during a flush ---- */

struct keeping {
    struct warm *warm;
    struct warm_write *write;
    struct warm_read *before;
    uint64_t bytes_max, index_bytes_max;
    uint64_t n_lost;
};

static int pendings_compare(const void *a, const void *b)
{
    const struct kept_pending *x = *(struct kept_pending *const *)a,
                              *y = *(struct kept_pending *const *)b;
    return dirty_compare(x->by, TIERS_SPACE_USER, tiers_record_key(y->by), y->by->key_len);
}

/* Lists the pending versions that the log entries up to `index` have replaced, sorted by key. Sets
 * is_one_of_many where one revision has replaced more than FEW_KEYS of them. The caller frees the
 * array. */
static int pendings_list(struct kept *kept, uint64_t index, struct kept_pending ***ret_list,
                         size_t *ret_n)
{
    struct kept_pending **list = NULL;
    size_t n = 0;
    pthread_mutex_lock(&kept->mutex);
    struct kept_pending *at = kept->first;
    const size_t n_max = kept->n_pending;
    pthread_mutex_unlock(&kept->mutex);
    if (n_max > 0 && !array_resize(&list, n_max)) {
        return TIERS_NO_MEMORY;
    }
    /* Never read `next` of the last counted element: the thread that applies writes may be
     * appending to the list. */
    for (; n < n_max && at->index <= index; at = n < n_max ? at->next : NULL) {
        list[n++] = at;
    }
    for (size_t i = 0, first = 0, end = 0; i < n; i++) {
        for (first = i == end ? i : first; end < n && until_of(list[end]) == until_of(list[i]);) {
            end++;
        }
        list[i]->is_one_of_many = end - first > FEW_KEYS;
    }
    if (n > 1) {
        qsort(list, n, sizeof(struct kept_pending *), pendings_compare);
    }
    *ret_list = list;
    *ret_n = n;
    return 0;
}

static bool has_room(const struct keeping *keeping, const struct kept_pending *pending)
{
    const struct warm_kept *totals = warm_kept_changed(keeping->write);
    const uint64_t fifths = pending->is_one_of_many ? 5 : 4;
    return totals->bytes / 5 * fifths < keeping->bytes_max &&
           totals->index_bytes / 5 * fifths < keeping->index_bytes_max;
}

/* Whether the pending version has a copy of its item that the index still agrees with. */
static bool has_copy(const struct keeping *keeping, const struct kept_pending *pending)
{
    if (pending->item_len == 0) {
        return false;
    }
    struct warm_name name;
    warm_name_set(&name, TIERS_SPACE_USER, tiers_record_key(pending->by), pending->by->key_len);
    const MDB_val key = warm_name_key(&name);
    return warm_moves_spare(keeping->warm, &key, pending->transaction);
}

static int item_get(const struct keeping *keeping, const struct kept_pending *pending,
                    struct warm_item *ret_item)
{
    const MDB_val key = warm_val(tiers_record_key(pending->by), pending->by->key_len);
    if (!has_copy(keeping, pending)) {
        return warm_get(keeping->before, TIERS_SPACE_USER, key.mv_data, key.mv_size, ret_item);
    }
    const MDB_val copy = warm_val(pending->item, pending->item_len);
    return warm_item_decode(&key, &copy, ret_item);
}

/* Copies the replaced item of one key into the kept space, or records its loss. A value that was
 * compressed with a dictionary is stored uncompressed, because a purge may remove that dictionary.
 */
static int pending_keep(struct keeping *keeping, const struct kept_pending *pending)
{
    const void *key = tiers_record_key(pending->by);
    const size_t key_len = pending->by->key_len;
    struct warm_item item;
    int error = TIERS_NOT_FOUND;
    if (has_room(keeping, pending)) {
        error = item_get(keeping, pending, &item);
    }
    if (error == TIERS_NOT_FOUND || (error == 0 && item.meta.mod_revision != pending->revision) ||
        warm_overwrites(keeping->warm, TIERS_SPACE_USER, error)) {
        warm_kept_lose(keeping->write, until_of(pending));
        keeping->n_lost++;
        return 0;
    }
    if (error) {
        return error;
    }
    if (!item.cold && item.dictionary != 0) {
        error = warm_value(keeping->before, &item, &item.value);
        if (error == 0) {
            item.frame = NULL;
        } else if (error == TIERS_CORRUPT) {
            warm_item_lose(&item);
        } else {
            return error;
        }
    }
    item.until = until_of(pending);
    return warm_put(keeping->write, WARM_SPACE_KEPT, key, key_len, &item);
}

/* Requests the index pages for up to FETCH_DISTANCE keys, so that the SSD reads them in parallel.
 */
static void pages_fetch(struct keeping *keeping, struct kept_pending *const *list, size_t n)
{
    for (size_t i = 0; i < n && i < FETCH_DISTANCE; i++) {
        if (has_copy(keeping, list[i]) || !has_room(keeping, list[i])) {
            continue;
        }
        void *page = warm_page_missing(keeping->before, TIERS_SPACE_USER,
                                       tiers_record_key(list[i]->by), list[i]->by->key_len);
        (void)warm_pages_fetch(keeping->before, &page, page != NULL, page != NULL);
    }
}

static int pendings_keep(struct tiers *tiers, struct keeping *keeping,
                         struct kept_pending *const *list, size_t n)
{
    const bool fetches = !residency_assumed(&tiers->residency);
    int error = warm_snapshot_open(tiers->warm, &keeping->before);
    keeping->bytes_max = bytes_allowed(tiers);
    keeping->index_bytes_max = number_max(tiers->budgets.warm_bytes / INDEX_SHARE, INDEX_BYTES_MIN);
    for (size_t i = 0; i < n && error == 0; i++) {
        if (fetches && i % FETCH_DISTANCE == 0) {
            pages_fetch(keeping, list + i, n - i);
        }
        error = pending_keep(keeping, list[i]);
    }
    warm_read_close(keeping->before);
    /* TIERS_BUSY means that LMDB's reader table is full. Report that as TIERS_NO_MEMORY, after
     * which the flush is retried. */
    return error == TIERS_BUSY ? TIERS_NO_MEMORY : error;
}

int mover_kept_flush(struct tiers *tiers, struct warm_write *write, uint64_t index,
                     uint64_t *ret_n_lost)
{
    struct keeping keeping = {.warm = tiers->warm, .write = write};
    struct kept_pending **list = NULL;
    size_t n = 0;
    pthread_mutex_lock(&tiers->kept->mutex);
    const uint64_t missed_until = tiers->kept->missed_until;
    pthread_mutex_unlock(&tiers->kept->mutex);
    warm_kept_lose(write, missed_until);
    int error = pendings_list(tiers->kept, index, &list, &n);
    if (error == 0 && n > 0) {
        error = pendings_keep(tiers, &keeping, list, n);
    }
    free(list);
    *ret_n_lost = keeping.n_lost;
    return error;
}

static void losses_count(struct kept *kept, uint64_t n)
{
    pthread_mutex_lock(&kept->mutex);
    kept->n_lost += n;
    pthread_mutex_unlock(&kept->mutex);
}

void mover_kept_flushed(struct tiers *tiers, uint64_t index, uint64_t n_lost)
{
    losses_count(tiers->kept, n_lost);
    kept_pending_remove(tiers->kept, index);
}

/* ---- Removing versions ---- */

static int write_end(struct warm_write *write, int error)
{
    if (write == NULL) {
        return error;
    }
    return warm_write_end(write, error);
}

/* Deletes the kept versions that `names` identify by key and revision, in one transaction. Compares
 * the revision, because a later version of the key may have replaced the released version. */
static int delete_versions(struct warm *warm, const struct tiers_record **names, size_t n)
{
    struct warm_write *write = NULL;
    const struct tiers_record *removed = NULL;
    int error = warm_write_begin(warm, &write);
    dirty_records_sort(names, n);
    for (size_t i = 0; i < n && error == 0; i++) {
        const void *key = tiers_record_key(names[i]);
        struct warm_item item;
        if (removed != NULL &&
            record_key_equals(removed, TIERS_SPACE_USER, key, names[i]->key_len)) {
            continue;
        }
        error = warm_write_get(write, WARM_SPACE_KEPT, key, names[i]->key_len, &item);
        if (error == 0 && item.meta.mod_revision == tiers_record_meta(names[i])->mod_revision) {
            error = warm_delete(write, WARM_SPACE_KEPT, key, names[i]->key_len);
            removed = names[i];
        }
        if (error == TIERS_NOT_FOUND) {
            error = 0;
        }
    }
    return write_end(write, error);
}

/* Deletes the versions that the program has released with tiers_kept_release. After a failure they
 * stay in the index, where the program finds them again. */
static int released_remove(struct mover *mover)
{
    struct kept *kept = mover->tiers->kept;
    pthread_mutex_lock(&kept->mutex);
    const struct tiers_record **names = kept->released;
    const size_t n = kept->n_released;
    kept->released = NULL;
    kept->n_released = kept->released_capacity = 0;
    pthread_mutex_unlock(&kept->mutex);
    int error = 0;
    if (n > 0) {
        error = delete_versions(mover->tiers->warm, names, n);
    }
    for (size_t i = 0; i < n; i++) {
        tiers_record_release(names[i]);
    }
    free(names);
    pthread_mutex_lock(&kept->mutex);
    kept->n_releasing -= n;
    pthread_mutex_unlock(&kept->mutex);
    return error;
}

/* Finds the next kept version in the key range, and stores its key in the cursor state->hand.
 * Returns TIERS_NOT_FOUND at the end of the range. */
static int range_next(struct mover_kept *state, struct warm_read *read,
                      const struct kept_erasure *range, struct warm_item *ret_item)
{
    const bool begins = state->hand_len == 0;
    const void *key = begins ? range->bounds : state->hand;
    size_t key_len =
        begins ? number_min(range->from_len, TIERS_LONG_KEY_BYTES_MAX) : state->hand_len;
    int error = TIERS_NOT_FOUND;
    if (begins && key_len == range->from_len && key_len > 0) {
        error = warm_get(read, WARM_SPACE_KEPT, key, key_len, ret_item);
    }
    if (error == TIERS_NOT_FOUND) {
        error = warm_next(read, WARM_SPACE_KEPT, key, key_len, &key, &key_len, ret_item);
    }
    if (error) {
        return error;
    }
    if (range->to_len > 0 &&
        key_compare(key, key_len, range->bounds + range->from_len, range->to_len) >= 0) {
        return TIERS_NOT_FOUND;
    }
    memcpy(state->hand, key, key_len);
    state->hand_len = key_len;
    return 0;
}

/* Visits up to STEP_KEYS further versions in the range, and deletes those that were replaced at or
 * before range->revision. With `is_loss`, records them as given up. Returns 0 if more remain,
 * TIERS_NOT_FOUND if the range is finished, or an error. */
static int range_remove(struct mover *mover, const struct kept_erasure *range, bool is_loss)
{
    struct mover_kept *state = &mover->kept;
    struct warm *warm = mover->tiers->warm;
    struct warm_write *write = NULL;
    struct warm_read *read = NULL;
    uint64_t n_removed = 0;
    int error = warm_snapshot_open(warm, &read);
    for (size_t i = 0; i < STEP_KEYS && error == 0; i++) {
        struct warm_item item;
        error = range_next(state, read, range, &item);
        if (error) {
            break;
        }
        if (item.until > range->revision) {
            continue;
        }
        if (write == NULL) {
            error = warm_write_begin(warm, &write);
            if (error) {
                break;
            }
        }
        warm_kept_lose(write, is_loss ? item.until : 0);
        error = warm_delete(write, WARM_SPACE_KEPT, state->hand, state->hand_len);
        n_removed++;
    }
    warm_read_close(read);
    const int ended = write_end(write, error == TIERS_NOT_FOUND ? 0 : error);
    losses_count(mover->tiers->kept, is_loss && ended == 0 ? n_removed : 0);
    state->hand_len = error || ended ? 0 : state->hand_len;
    return ended ? ended : error;
}

static void erasure_end(struct kept *kept)
{
    pthread_mutex_lock(&kept->mutex);
    struct kept_erasure *erasure = kept->erasures;
    kept->erasures = erasure->next;
    kept->n_erasures--;
    pthread_mutex_unlock(&kept->mutex);
    free(erasure);
}

/* Does one step of removing many kept versions. They are either versions that are given up, or the
 * versions in the key range of the oldest unfinished purge request. Both kinds of removal use the
 * cursor state->hand, so one ends before the next begins. Returns 0 after a step, TIERS_NOT_FOUND
 * if there is nothing to do, or an error. */
static int ranges_step(struct mover *mover)
{
    struct kept *kept = mover->tiers->kept;
    struct mover_kept *state = &mover->kept;
    struct tiers_position durable;
    tiers_position_durable(mover->tiers, &durable);
    pthread_mutex_lock(&kept->mutex);
    const struct kept_erasure *erasure = kept->erasures;
    const uint64_t erased_all = kept->erased_all;
    pthread_mutex_unlock(&kept->mutex);
    if (state->hand_len == 0) {
        if (warm_kept_totals(mover->tiers->warm).n > 0 && bytes_allowed(mover->tiers) == 0) {
            state->gives_up_until = UINT64_MAX;
        } else if (erased_all > state->erased_all && erased_all <= durable.revision) {
            state->gives_up_until = erased_all;
        } else {
            state->gives_up_until = 0;
        }
    }
    if (state->gives_up_until != 0) {
        const int status =
            range_remove(mover, &(struct kept_erasure){.revision = state->gives_up_until}, true);
        if (status == TIERS_NOT_FOUND && state->gives_up_until != UINT64_MAX) {
            state->erased_all = state->gives_up_until;
        }
        return status == TIERS_NOT_FOUND ? 0 : status;
    }
    if (erasure == NULL || erasure->index > durable.index) {
        return TIERS_NOT_FOUND;
    }
    const int status = range_remove(mover, erasure, false);
    if (status == TIERS_NOT_FOUND) {
        erasure_end(kept);
    }
    return status == TIERS_NOT_FOUND ? 0 : status;
}

bool mover_kept_step(struct mover *mover)
{
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    if (now_ms < mover->kept.retry_ms) {
        return false;
    }
    int error = released_remove(mover);
    if (error == 0) {
        error = ranges_step(mover);
    }
    if (error != 0 && error != TIERS_NOT_FOUND) {
        mover->kept.retry_ms = now_ms + RETRY_MS;
        mover_index_failed(mover, error, "kept versions could not be removed");
    }
    return error == 0;
}

bool mover_kept_erases(struct mover *mover, uint64_t serial)
{
    struct kept *kept = mover->tiers->kept;
    pthread_mutex_lock(&kept->mutex);
    const bool erases = kept->erased_all > mover->kept.erased_all ||
                        (kept->erasures != NULL && kept->erasures->serial <= serial);
    pthread_mutex_unlock(&kept->mutex);
    return erases;
}
