/* In-memory bookkeeping for *kept versions*: replaced versions of keys that the engine holds until
 * the program has read them (include/tiers/kept.h).
 *
 * This file queues three kinds of requests, which the engine's background thread later applies to
 * the index (kept/mover_kept.c):
 * - Pending versions, which the next flushes must keep.
 * - Released versions, which must be removed.
 * - Erasures: key ranges in which a purge (a request to erase old values) must remove the kept
 *   versions.
 *
 * Failures: without memory, a version to be kept counts as lost, and a released version stays. An
 * erasure that cannot be queued covers all keys.
 */
#include "kept/kept_versions.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "engine/engine.h"
#include "mover/mover.h"
#include "warm/block/item.h"
#include "warm/row.h"

#include <assert.h>
#include <stdlib.h>

#define ERASURES_MAX 4096
/* A pending version copies a warm value of up to COPIED_BYTES_MAX, while all copies take less than
 * ITEMS_BYTES_MAX. Otherwise the flush reads the value. */
#define COPIED_BYTES_MAX 4096
#define ITEMS_BYTES_MAX  (8u << 20)

struct kept *kept_new(void)
{
    struct kept *kept = calloc(1, sizeof(*kept));
    if (kept != NULL) {
        pthread_mutex_init(&kept->mutex, NULL);
        atomic_init(&kept->bytes_max, UINT64_MAX);
    }
    return kept;
}

void kept_free(struct kept *kept)
{
    if (kept == NULL) {
        return;
    }
    kept_pending_remove(kept, UINT64_MAX);
    for (struct kept_erasure *erasure; (erasure = kept->erasures) != NULL; free(erasure)) {
        kept->erasures = erasure->next;
    }
    for (size_t i = 0; i < kept->n_released; i++) {
        tiers_record_release(kept->released[i]);
    }
    free(kept->released);
    pthread_mutex_destroy(&kept->mutex);
    free(kept);
}

void tiers_keep_begin(struct tiers *tiers)
{
    atomic_store(&tiers->kept->has_begun, true);
}

void tiers_keep_limit(struct tiers *tiers, uint64_t bytes_max)
{
    atomic_store(&tiers->kept->bytes_max, bytes_max);
}

/* Counts the kept versions: those in the index plus the pending ones. Both counts are read under
 * the mutex, so that a version whose flush is just ending is counted at least once. */
void tiers_kept_count(struct tiers *tiers, struct tiers_kept_status *ret_status)
{
    struct kept *kept = tiers->kept;
    pthread_mutex_lock(&kept->mutex);
    const struct warm_kept stored = warm_kept_totals(tiers->warm);
    *ret_status =
        (struct tiers_kept_status){.n = stored.n + kept->n_pending,
                                   .bytes = stored.bytes,
                                   .until_max = number_max(stored.until_max, kept->until_max),
                                   .lost_until = stored.lost_until,
                                   .n_lost = kept->n_lost,
                                   .n_releasing = kept->n_releasing};
    pthread_mutex_unlock(&kept->mutex);
}

/* ---- Pending versions, which wait for the flush ---- */

static struct kept_pending **chain_of(struct kept *kept, const void *key, size_t key_len)
{
    return &kept->chains[record_key_hash(TIERS_SPACE_USER, key, key_len) % KEPT_CHAINS];
}

/* Puts the version's index entry together from what the write's look-up has found. Returns false if
 * the write has not read the index, or does not have the value at hand. */
static bool item_recall(const struct engine_current *version, struct warm_item *ret_item)
{
    const struct record_former *former = &version->former;
    const bool is_short =
        former->kind == RECORD_FORMER_INLINE && former->stored_len <= COPIED_BYTES_MAX;
    if (former->kind != RECORD_FORMER_COLD && !is_short) {
        return false;
    }
    struct warm_item item = {.meta = version->meta,
                             .claims = version->claims,
                             .digest = version->digest,
                             .value_len = version->value_len};
    if (former->kind == RECORD_FORMER_COLD) {
        item.cold = true;
        item.location = version->location;
    } else if (version->item != NULL) {
        item = *version->item;
    } else if (version->packed != NULL) {
        item.dictionary = version->dictionary;
        item.frame = version->packed->frame;
        item.frame_len = version->packed->frame_len;
    } else if (version->record != NULL) {
        item.value = tiers_record_value(version->record);
    } else {
        return false;
    }
    *ret_item = item;
    return true;
}

/* Makes a pending version for the one that is being replaced, with a copy of its index entry if
 * possible. Returns NULL if out of memory. */
static struct kept_pending *pending_new(struct kept *kept, uint64_t index)
{
    struct warm_item item;
    size_t item_len = 0;
    if (item_recall(kept->replaced, &item) && (item.cold || kept->items_bytes < ITEMS_BYTES_MAX)) {
        item_len = warm_item_size(&item);
    }
    struct kept_pending *pending = malloc(sizeof(*pending) + item_len);
    if (pending == NULL) {
        return NULL;
    }
    *pending = (struct kept_pending){.index = index,
                                     .revision = kept->replaced->meta.mod_revision,
                                     .by = kept->by,
                                     .item_len = (uint16_t)item_len,
                                     .transaction = kept->replaced->former.transaction};
    record_retain(pending->by);
    if (item_len > 0) {
        const MDB_val key = warm_val(tiers_record_key(pending->by), pending->by->key_len);
        warm_item_encode(&item, &key, pending->item);
        kept->items_bytes += item_len;
    }
    return pending;
}

/* Queues the version that is being replaced as pending.
 *
 * A version that is written and replaced within the same flush never reaches the index. It is
 * counted as lost and not queued, so that the queue takes less memory than the unflushed records.
 */
bool tiers_keep(struct tiers *tiers)
{
    struct kept *kept = tiers->kept;
    const struct tiers_record *by = kept->by;
    if (!atomic_load_explicit(&kept->has_begun, memory_order_relaxed)) {
        return false;
    }
    struct kept_pending *pending = NULL;
    if (kept->replaced->meta.mod_revision <= tiers->frozen_revision) {
        pending = pending_new(kept, tiers->applying.index);
    }
    struct kept_pending **chain = chain_of(kept, tiers_record_key(by), by->key_len);
    pthread_mutex_lock(&kept->mutex);
    kept->until_max = tiers_record_meta(by)->mod_revision;
    if (pending == NULL) {
        kept->missed_until = kept->until_max;
        kept->n_lost++;
    } else {
        pending->older = *chain;
        pending->link = chain;
        if (*chain != NULL) {
            (*chain)->link = &pending->older;
        }
        *chain = pending;
        if (kept->first != NULL) {
            kept->last->next = pending;
        } else {
            kept->first = pending;
        }
        kept->last = pending;
        kept->n_pending++;
    }
    pthread_mutex_unlock(&kept->mutex);
    return true;
}

bool kept_pending_find(struct kept *kept, const void *key, size_t key_len, uint64_t before,
                       uint64_t *ret_revision, uint64_t *ret_until)
{
    struct kept_pending **chain = chain_of(kept, key, key_len);
    pthread_mutex_lock(&kept->mutex);
    const struct kept_pending *pending = *chain;
    while (pending != NULL && (pending->revision >= before ||
                               !record_key_equals(pending->by, TIERS_SPACE_USER, key, key_len))) {
        pending = pending->older;
    }
    if (pending != NULL) {
        *ret_revision = pending->revision;
        *ret_until = tiers_record_meta(pending->by)->mod_revision;
    }
    pthread_mutex_unlock(&kept->mutex);
    return pending != NULL;
}

/* Frees the pending versions up to log index `index`, oldest first. The oldest version is always
 * the last of its hash chain, so unlinking it just ends the chain. */
void kept_pending_remove(struct kept *kept, uint64_t index)
{
    for (;;) {
        pthread_mutex_lock(&kept->mutex);
        struct kept_pending *pending =
            kept->first != NULL && kept->first->index <= index ? kept->first : NULL;
        if (pending != NULL) {
            assert(pending->older == NULL && *pending->link == pending); /* It ends its chain */
            *pending->link = NULL;
            kept->first = pending->next;
            kept->n_pending--;
        }
        pthread_mutex_unlock(&kept->mutex);
        if (pending == NULL) {
            return;
        }
        kept->items_bytes -= pending->item_len;
        tiers_record_release(pending->by);
        free(pending);
    }
}

/* ---- Releasing and purging versions ---- */

void tiers_kept_release(struct tiers *tiers, const struct tiers_kept *version)
{
    struct kept *kept = tiers->kept;
    const struct tiers_record *name =
        record_tombstone_new(TIERS_SPACE_USER, version->key, version->key_len, version->revision);
    pthread_mutex_lock(&kept->mutex);
    if (name != NULL &&
        array_reserve(&kept->released, &kept->released_capacity, kept->n_released + 1)) {
        kept->released[kept->n_released++] = name;
        kept->n_releasing++;
        name = NULL;
    }
    const bool is_first = kept->n_released == 1;
    pthread_mutex_unlock(&kept->mutex);
    if (name != NULL) {
        tiers_record_release(name);
    }
    if (is_first) {
        mover_wake(tiers->mover);
    }
}

void kept_erase_all(struct tiers *tiers, uint64_t revision)
{
    pthread_mutex_lock(&tiers->kept->mutex);
    tiers->kept->erased_all = revision;
    pthread_mutex_unlock(&tiers->kept->mutex);
}

void kept_erase(struct tiers *tiers, uint64_t serial, uint64_t revision, const void *from,
                size_t from_len, const void *to, size_t to_len)
{
    struct kept *kept = tiers->kept;
    struct tiers_kept_status status;
    tiers_kept_count(tiers, &status);
    if (status.n == 0) {
        return;
    }
    from_len = number_min(from_len, TIERS_LONG_KEY_BYTES_MAX + 1);
    to_len = number_min(to_len, TIERS_LONG_KEY_BYTES_MAX + 1);
    struct kept_erasure *erasure = malloc(sizeof(*erasure) + from_len + to_len);
    pthread_mutex_lock(&kept->mutex);
    if (erasure == NULL || kept->n_erasures == ERASURES_MAX) {
        kept->erased_all = revision;
        free(erasure);
    } else {
        *erasure =
            (struct kept_erasure){NULL, serial, tiers->applying.index, revision, from_len, to_len};
        memcpy(mempcpy(erasure->bounds, from_len > 0 ? from : "", from_len), to_len > 0 ? to : "",
               to_len);
        if (kept->erasures != NULL) {
            kept->last_erasure->next = erasure;
        } else {
            kept->erasures = erasure;
        }
        kept->last_erasure = erasure;
        kept->n_erasures++;
    }
    pthread_mutex_unlock(&kept->mutex);
}

bool kept_is_erased(struct kept *kept, const void *key, size_t key_len, uint64_t until)
{
    pthread_mutex_lock(&kept->mutex);
    bool is_erased = until <= kept->erased_all;
    for (const struct kept_erasure *at = kept->erasures; at != NULL && !is_erased; at = at->next) {
        is_erased = until <= at->revision &&
                    key_compare(key, key_len, at->bounds, at->from_len) >= 0 &&
                    (at->to_len == 0 ||
                     key_compare(key, key_len, at->bounds + at->from_len, at->to_len) < 0);
    }
    pthread_mutex_unlock(&kept->mutex);
    return is_erased;
}
