/* The engine: joins the three tiers behind include/tiers/tiers.h. This file has the write path and
 * the positions. open.c opens the engine, reader/ reads, stats.c collects the statistics, and
 * mover/ is the background thread, the *mover*.
 *
 * One thread, the *applier*, makes all changes. The changes of one log entry form a *group*.
 * Consecutive groups form a *generation* of dirty (unflushed) records, which is flushed as a whole.
 *
 * A write takes these steps:
 * 1. Look up the key's current version: in the hot tier, in a preload (preload.c), or else in the
 *    warm tier.
 * 2. Make the new record. Add it to the active generation, and then to the hot tier.
 * 3. Change the state hash by the difference between the digests (hashes) of the new and the old
 *    record.
 *
 * At the end of a group the position advances, and a large or old generation is closed. The mover
 * flushes it later.
 *
 * Failures: after a group has failed half-way, the engine accepts no more changes. The generation
 * that holds parts of the group is never flushed; the caller replays them from its log after a
 * restart. A permanent failure in the background stops the engine (engine_fail): later calls return
 * TIERS_STOPPED.
 */
#include "engine/engine.h"

#include "base/clock.h"
#include "base/damage_site.h"
#include "kept/kept_versions.h"
#include "mover/mover.h"
#include "repair/damage.h"
#include "tiers/backlog.h"
#include "tiers/lists.h"
#include "warm/batch.h"
#include "warm/lmdb/gaps.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#define EVENT_DETAIL_BYTES 512
/* A generation with at least this many keys may wait longer for its flush, as long as writes keep
 * coming (generation_is_old). */
#define BUSY_KEYS 2048
/* Access statistics are worth saving or sending if they take at most HEAT_BYTES_SMALL, or if the
 * warm tier is at least DATA_PER_HEAT_MIN times their size (engine_heat_is_worth_copying). */
#define HEAT_BYTES_SMALL  (1u << 20)
#define DATA_PER_HEAT_MIN 8

/* ---- Clock, events, failure ---- */

uint64_t engine_now_ms(const struct tiers *tiers)
{
    if (tiers->options.now_ms != NULL) {
        return tiers->options.now_ms(tiers->options.context);
    }
    return clock_now_ms();
}

void engine_event(const struct tiers *tiers, enum tiers_event_level level, const char *event,
                  const char *format, ...)
{
    if (tiers->options.on_event == NULL) {
        return;
    }
    char detail[EVENT_DETAIL_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(detail, sizeof(detail), format, arguments);
    va_end(arguments);
    tiers->options.on_event(tiers->options.context, level, event, detail);
}

struct damage_site engine_damage_site(int error)
{
    if (error != TIERS_CORRUPT) {
        damage_site_clear();
    }
    return damage_site_take();
}

void engine_fail(struct tiers *tiers, int error, const char *what)
{
    assert(error != 0);
    const struct damage_site site = engine_damage_site(error);
    int running = 0;
    /* Record the cause before setting `stopped`, so that a caller who gets TIERS_STOPPED can look
     * it up. */
    if (error == TIERS_CORRUPT) {
        damage_index_note(tiers);
    } else if (error == TIERS_IO && warm_gap_read_failed()) {
        tiers->cause = TIERS_FOUND_READ_ERROR;
    }
    if (!atomic_compare_exchange_strong(&tiers->stopped, &running, error)) {
        return;
    }
    /* A full btrfs can refuse the write of LMDB's meta page. LMDB then fails every later call, and
     * does not tell the cause. */
    const bool may_be_full =
        error == TIERS_IO && tiers->warm != NULL && warm_disk_is_short(tiers->warm);
    engine_event(tiers, TIERS_EVENT_ERROR, "engine_stopped", "%s: %s%s%s", what,
                 tiers_strerror(error), site.text,
                 may_be_full ? "; the disk of the warm tier is nearly full" : "");
    if (tiers->options.on_failed != NULL) {
        tiers->options.on_failed(tiers->options.context, error, what);
    }
}

enum tiers_finding engine_finding_of(const struct tiers *tiers, int error)
{
    assert(error != 0);
    if (tiers->cause != TIERS_FOUND_NOTHING) {
        return tiers->cause;
    }
    return error == TIERS_CORRUPT ? TIERS_FOUND_DAMAGED_INDEX : TIERS_FOUND_OTHER;
}

enum tiers_finding tiers_finding(const struct tiers *tiers)
{
    const int error = tiers->stopped;
    if (error != 0) {
        return engine_finding_of(tiers, error);
    }
    if (warm_gap_read_failed()) {
        return TIERS_FOUND_READ_ERROR;
    }
    return tiers_index_is_damaged(tiers) ? TIERS_FOUND_DAMAGED_BLOCKS : TIERS_FOUND_NOTHING;
}

/* ---- Applying puts and deletes ---- */

/* The engine in which this thread has an open group, or NULL. tiers_prefetch uses it to tell the
 * applier from a reader. */
static thread_local const struct tiers *thread_applies;

/* Looks up a key's current version in the warm tier, after a miss in the hot tier. Unflushed
 * changes stay in the hot tier, so the miss means that the warm tier's newest snapshot is up to
 * date for this key. All look-ups for one log entry use the same read transaction, and neighbouring
 * keys reuse the path through its B-tree. */
static int current_from_warm(struct tiers *tiers, enum tiers_space space, const void *key,
                             size_t key_len, struct engine_current *ret_current)
{
    *ret_current = (struct engine_current){.exists = false};
    int error = warm_read_refresh(tiers->apply_read);
    if (error) {
        return error;
    }
    struct record_former former;
    error = warm_get_former(tiers->apply_read, space, key, key_len, &tiers->apply_item, &former);
    if (!tiers->apply_group) {
        warm_read_rest(tiers->apply_read);
    }
    if (error == 0) {
        *ret_current = engine_current_of(&tiers->apply_item);
        ret_current->item = &tiers->apply_item;
    }
    ret_current->former = former;
    if (error == TIERS_CORRUPT) {
        damage_index_note(tiers);
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

static void release_if_set(const struct tiers_record *held)
{
    if (held != NULL) {
        tiers_record_release(held);
    }
}

/* Looks up a key's current version in the hot tier, the preloads (index entries that other threads
 * have read in advance) and the warm tier, in this order. The caller releases ret_current->record,
 * also after an error. */
static int current_get(struct tiers *tiers, uint64_t hash, enum tiers_space space, const void *key,
                       size_t key_len, struct engine_current *ret_current)
{
    const struct tiers_record *held =
        engine_current_held(tiers, hash, space, key, key_len, ret_current);
    if (held != NULL) {
        ret_current->record = held;
    } else if (tiers->n_preloaded == 0 ||
               !engine_preloaded(tiers, hash, space, key, key_len, ret_current)) {
        return current_from_warm(tiers, space, key, key_len, ret_current);
    } else if (ret_current->record != NULL) {
        record_retain(ret_current->record);
    }
    return ret_current->is_hidden ? TIERS_CORRUPT : 0;
}

/* The error of an earlier failure that forbids further changes, or 0. */
static int apply_refusal(const struct tiers *tiers)
{
    assert(tiers->apply_group);
    return atomic_load(&tiers->stopped) != 0 ? TIERS_STOPPED : tiers->apply_error;
}

static void sample_applied(struct tiers *tiers, uint64_t hash, const struct tiers_record *record)
{
    enum sample_kind kind = SAMPLE_DELETE;
    if (!sampler_wants(tiers->sampler, hash)) {
        return;
    }
    if (!record->tombstone) {
        kind = engine_seldom(tiers, heat_estimate(tiers->heat, hash)) ? SAMPLE_WRITE_SELDOM
                                                                      : SAMPLE_WRITE;
    }
    engine_sample(tiers, hash, record->charge, kind);
}

/* Makes `record` the current version of its key, calls the observers, and releases `record`.
 * Returns TIERS_NO_MEMORY if `record` is NULL, so that callers need not check its allocation. */
static int record_apply(struct tiers *tiers, uint64_t hash, struct tiers_record *record,
                        const struct engine_current *old)
{
    if (record == NULL) {
        return TIERS_NO_MEMORY;
    }
    record_former_set(record, old->former);
    if (old->exists && record->space == TIERS_SPACE_USER) {
        const int error = observers_tell_replaced(tiers, record, old);
        if (error) {
            tiers_record_release(record);
            return error;
        }
    }
    /* Asking for the time is slow, and only the first record of a generation needs it. */
    uint64_t now_ms = 0;
    if (dirty_active_opened_ms(tiers->dirty) == 0) {
        now_ms = engine_now_ms(tiers);
    }
    int error = dirty_add(tiers->dirty, hash, record, now_ms);
    if (error == 0) {
        hot_write(tiers->hot, hash, record);
        if (tiers->vacancies.n > 0 && !old->exists) {
            vacancies_fill(&tiers->vacancies, record->space,
                           (struct tiers_key){tiers_record_key(record), record->key_len});
        }
        if (tiers->n_preloaded > 0) {
            engine_preloaded_written(tiers, hash, record);
        }
        tiers->applying.state_hash += tiers_record_digest(record) - (old->exists ? old->digest : 0);
        sample_applied(tiers, hash, record);
        observers_tell_changed(tiers, record, old);
    }
    tiers_record_release(record);
    return error;
}

void tiers_apply_begin(struct tiers *tiers, uint64_t index)
{
    pthread_mutex_lock(&tiers->apply_mutex);
    assert(!tiers->apply_group);
    assert(index > tiers->applying.index);
    tiers->apply_group = true;
    tiers->applying.index = index;
    thread_applies = tiers;
}

void tiers_amend_begin(struct tiers *tiers)
{
    pthread_mutex_lock(&tiers->apply_mutex);
    assert(!tiers->apply_group);
    tiers->apply_group = true;
}

/* Returns true if the active generation has waited long enough for its flush. While many keys keep
 * coming, it may wait longer. Each flush adds a sorted run of keys to the on-disk index, and fewer,
 * larger runs take less work to merge later. */
static bool generation_is_old(const struct tiers *tiers, uint64_t now_ms)
{
    const uint64_t interval_ms = tiers->options.flush_interval_ms;
    const bool is_busy = dirty_active_keys(tiers->dirty) >= BUSY_KEYS &&
                         now_ms - tiers->written_ms < interval_ms / 2;
    return now_ms - dirty_active_opened_ms(tiers->dirty) >=
           (is_busy ? tiers->flush_interval_busy_ms : interval_ms);
}

static int generation_close(struct tiers *tiers)
{
    const int error = dirty_freeze(tiers->dirty, &tiers->applying);
    if (error != 0) {
        return error;
    }
    tiers->covers_damage = false;
    tiers->frozen_revision = tiers->applying.revision;
    return 0;
}

/* Closes the active generation if it is large or old enough, and returns true if it did. The
 * applier does this itself, so that generations have about equal size even if the mover is behind.
 * If closing fails, the next group tries again. */
static bool generation_close_if_due(struct tiers *tiers)
{
    uint64_t opened_ms = dirty_active_opened_ms(tiers->dirty);
    if (opened_ms == 0) {
        return false;
    }
    const uint64_t bytes = dirty_active_bytes(tiers->dirty);
    tiers->written_ms = engine_now_ms(tiers);
    if (bytes < tiers->budgets.flush_bytes && !tiers->covers_damage &&
        !generation_is_old(tiers, tiers->written_ms)) {
        return false;
    }
    return generation_close(tiers) == 0;
}

void tiers_apply_end(struct tiers *tiers)
{
    assert(tiers->apply_group);
    tiers->apply_group = false;
    thread_applies = NULL;
    warm_read_rest(tiers->apply_read);
    bool closed = false;
    if (tiers->apply_error == 0) {
        pthread_mutex_lock(&tiers->position_mutex);
        tiers->applied = tiers->applying;
        atomic_store_explicit(&tiers->revision, tiers->applied.revision, memory_order_release);
        pthread_mutex_unlock(&tiers->position_mutex);
        closed = generation_close_if_due(tiers);
    }
    pthread_mutex_unlock(&tiers->apply_mutex);
    if (closed) {
        mover_wake(tiers->mover);
    }
}

void tiers_apply_abandon(struct tiers *tiers)
{
    if (tiers->apply_group) {
        if (tiers->apply_error == 0) {
            tiers->apply_error = TIERS_STOPPED;
        }
        tiers_apply_end(tiers);
    }
}

uint64_t tiers_revision_next(struct tiers *tiers)
{
    assert(tiers->apply_group);
    return ++tiers->applying.revision;
}

void tiers_revision_skip(struct tiers *tiers, uint64_t revision)
{
    assert(tiers->apply_group);
    if (revision > tiers->applying.revision) {
        tiers->applying.revision = revision;
        atomic_store(&tiers->deletions.unknown, revision);
    }
}

/* Returns true if a change may overwrite a key although its look-up has failed with `error`,
 * because the index is damaged. The active generation is then flushed at once. */
static bool may_overwrite_damage(struct tiers *tiers, enum tiers_space space, int error)
{
    const bool goes_on = warm_overwrites(tiers->warm, space, error);
    tiers->covers_damage |= goes_on;
    return goes_on;
}

/* The value of a put. If it has a frame, `bytes` are those of the frame, and `len` is still the
 * length of the plain value. */
struct put_value {
    const void *bytes;
    size_t len;
    const struct tiers_frame *frame;
};

static struct tiers_record *put_record_new(const struct tiers *tiers, enum tiers_space space,
                                           const void *key, size_t key_len, struct put_value value,
                                           const struct tiers_meta *meta,
                                           const struct tiers_claims *claims)
{
    if (value.frame != NULL) {
        const struct tiers_packed version =
            tiers_frame_version(value.frame, key, key_len, meta, claims);
        return record_packed_new(key, key_len, &version);
    }
    if (tiers->sharing.is_on && record_digest_may_split(space, value.len)) {
        return record_split_new(key, key_len, value.bytes, value.len, meta, claims);
    }
    return record_new(space, key, key_len, value.bytes, value.len, meta, claims);
}

/* Implements all variants of tiers_put. If `counts` is true, an existing key keeps its
 * create_revision and gets its next version number. Otherwise `meta` is stored as it is. */
static int record_put(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                      struct put_value value, struct tiers_meta meta,
                      const struct tiers_claims *claims, bool counts)
{
    int error = apply_refusal(tiers);
    if (error) {
        return error;
    }
    if (!engine_key_valid(space, key, key_len) || value.len > TIERS_VALUE_BYTES_MAX ||
        (value.bytes == NULL && value.len > 0) || meta.mod_revision > tiers->applying.revision) {
        return TIERS_INVALID;
    }
    uint64_t hash = record_key_hash(space, key, key_len);
    dirty_prefetch(tiers->dirty, hash);
    struct engine_current old;
    error = current_get(tiers, hash, space, key, key_len, &old);
    if (error == 0 || may_overwrite_damage(tiers, space, error)) {
        if (old.exists) {
            tracker_prefetch(heat_tracker(tiers->heat), hash);
        }
        if (counts && old.exists) {
            meta.create_revision = old.meta.create_revision;
            meta.version = old.meta.version + 1;
        } else if (counts && error != 0) {
            /* The old version is unreadable. Version 1 would claim that the key was absent. */
            meta.version = 2;
        }
        /* With any other create_revision, the keys no longer show which of them existed earlier. */
        const uint64_t created = old.exists ? old.meta.create_revision : tiers->applying.revision;
        if (space == TIERS_SPACE_USER && (error != 0 || meta.create_revision != created)) {
            atomic_store(&tiers->deletions.unknown, tiers->applying.revision);
        }
        error = record_apply(
            tiers, hash, put_record_new(tiers, space, key, key_len, value, &meta, claims), &old);
    }
    /* Record the overwrite, so that the placement policy learns whether reads follow overwrites. */
    if (error == 0 && old.exists) {
        heat_touch_written(tiers->heat, hash);
    }
    release_if_set(old.record);
    tiers->apply_error = error;
    return error;
}

/* Returns the metadata that a put gives to a new key. */
static struct tiers_meta first_meta(uint64_t flags, uint64_t expires_ms, uint64_t revision)
{
    return (struct tiers_meta){.create_revision = revision,
                               .mod_revision = revision,
                               .version = 1,
                               .flags = flags,
                               .expires_ms = expires_ms};
}

int tiers_put(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
              const void *value, size_t value_len, uint64_t flags, uint64_t expires_ms,
              uint64_t revision)
{
    return tiers_put_claimed(tiers, space, key, key_len, value, value_len, flags, expires_ms, NULL,
                             revision);
}

int tiers_put_claimed(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                      const void *value, size_t value_len, uint64_t flags, uint64_t expires_ms,
                      const struct tiers_claims *claims, uint64_t revision)
{
    const struct put_value plain = {.bytes = value, .len = value_len};
    return record_put(tiers, space, key, key_len, plain, first_meta(flags, expires_ms, revision),
                      claims, true);
}

void tiers_shared_use(struct tiers *tiers, struct tiers_shared *shared)
{
    sharing_dictionary_set(&tiers->sharing, shared);
    mover_wake(tiers->mover);
}

int tiers_put_frame(struct tiers *tiers, const void *key, size_t key_len,
                    const struct tiers_frame *frame, uint64_t flags, uint64_t expires_ms,
                    const struct tiers_claims *claims, uint64_t revision)
{
    if (frame->dictionary == NULL ||
        frame->dictionary != tiers_shared_dictionary(tiers->sharing.shared) ||
        !record_digest_may_split(TIERS_SPACE_USER, frame->value_len) || frame->len == 0 ||
        frame->len >= frame->value_len) {
        return TIERS_INVALID;
    }
    const struct put_value packed = {frame->bytes, frame->value_len, frame};
    return record_put(tiers, TIERS_SPACE_USER, key, key_len, packed,
                      first_meta(flags, expires_ms, revision), claims, true);
}

int tiers_put_meta(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                   const void *value, size_t value_len, const struct tiers_meta *meta,
                   const struct tiers_claims *claims)
{
    if (meta->version == 0 || meta->create_revision > meta->mod_revision) {
        return TIERS_INVALID;
    }
    const struct put_value plain = {.bytes = value, .len = value_len};
    return record_put(tiers, space, key, key_len, plain, *meta, claims, false);
}

int tiers_delete(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                 uint64_t revision, bool *ret_existed)
{
    int error = apply_refusal(tiers);
    if (error) {
        return error;
    }
    if (!engine_key_valid(space, key, key_len) || revision > tiers->applying.revision) {
        return TIERS_INVALID;
    }
    uint64_t hash = record_key_hash(space, key, key_len);
    struct engine_current old;
    error = current_get(tiers, hash, space, key, key_len, &old);
    bool may_exist = old.exists;
    if (error != 0) {
        may_exist = may_overwrite_damage(tiers, space, error);
    }
    if (may_exist) {
        if (space == TIERS_SPACE_USER) {
            deletions_note(&tiers->deletions, (struct tiers_key){key, key_len},
                           tiers->applying.revision);
        }
        error =
            record_apply(tiers, hash, record_tombstone_new(space, key, key_len, revision), &old);
    }
    release_if_set(old.record);
    tiers->apply_error = error;
    if (error == 0) {
        *ret_existed = may_exist;
    }
    return error;
}

int tiers_hide(struct tiers *tiers, const void *key, size_t key_len, uint64_t revision)
{
    const uint64_t hash = record_key_hash(TIERS_SPACE_USER, key, key_len);
    struct engine_current old = {0};
    int error = apply_refusal(tiers);
    if (error == 0) {
        error = current_get(tiers, hash, TIERS_SPACE_USER, key, key_len, &old);
    }
    if (error == 0) {
        if (may_overwrite_damage(tiers, TIERS_SPACE_USER, TIERS_CORRUPT)) {
            error = record_apply(tiers, hash, record_hidden_new(key, key_len, revision), &old);
        } else {
            error = TIERS_CORRUPT;
        }
    } else if (error == TIERS_CORRUPT) {
        error = 0; /* The key is unreadable already */
    }
    release_if_set(old.record);
    tiers->apply_error = error;
    return error;
}

int tiers_lookup_size(struct tiers *tiers, const void *key, size_t key_len, size_t *ret_value_len)
{
    const enum tiers_space space = TIERS_SPACE_USER;
    if (!engine_key_valid(space, key, key_len)) {
        return TIERS_INVALID;
    }
    struct engine_current now;
    int error = current_get(tiers, record_key_hash(space, key, key_len), space, key, key_len, &now);
    release_if_set(now.record);
    if (error == 0) {
        *ret_value_len = now.exists ? now.value_len : TIERS_ABSENT;
    }
    return error;
}

int tiers_lookup_meta(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                      struct tiers_meta *ret_meta)
{
    struct tiers_claims claims;
    return tiers_lookup(tiers, space, key, key_len, ret_meta, &claims);
}

int tiers_lookup(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                 struct tiers_meta *ret_meta, struct tiers_claims *ret_claims)
{
    if (!engine_key_valid(space, key, key_len)) {
        return TIERS_INVALID;
    }
    struct engine_current now;
    int error = current_get(tiers, record_key_hash(space, key, key_len), space, key, key_len, &now);
    release_if_set(now.record);
    if (error) {
        return error;
    }
    if (!now.exists) {
        return TIERS_NOT_FOUND;
    }
    *ret_meta = now.meta;
    *ret_claims = now.claims;
    return 0;
}

static void writes_prefetch(struct tiers *tiers, const uint64_t *hashes,
                            const struct tiers_key *keys, size_t n)
{
    struct tiers_key missing[TIERS_PREFETCH_MAX];
    for (size_t i = 0; i < n; i++) {
        if (!engine_key_valid(TIERS_SPACE_USER, keys[i].bytes, keys[i].len)) {
            return;
        }
        dirty_prefetch(tiers->dirty, hashes[i]);
        tracker_prefetch(heat_tracker(tiers->heat), hashes[i]);
    }
    n = hot_prefetch_writes(tiers->hot, hashes, TIERS_SPACE_USER, keys, n, missing);
    /* Look up the keys that the hot tier lacks in one batch, but only if the index is assumed to be
     * in memory. Reading index entries from disk in advance is left to the threads of preload.c. */
    if (n > 1 && tiers->n_preloaded == 0 && residency_assumed(&tiers->residency) &&
        warm_read_refresh(tiers->apply_read) == 0) {
        warm_batch_run(tiers->apply_read, NULL, missing, n);
    }
}

void tiers_prefetch(struct tiers *tiers, enum tiers_space space, const struct tiers_key *keys,
                    size_t n)
{
    assert(n <= TIERS_PREFETCH_MAX);
    uint64_t hashes[TIERS_PREFETCH_MAX] = {0};
    for (size_t i = 0; i < n; i++) {
        hashes[i] = record_key_hash(space, keys[i].bytes, keys[i].len);
    }
    hot_prefetch(tiers->hot, hashes, n);
    if (thread_applies == tiers && space == TIERS_SPACE_USER) {
        writes_prefetch(tiers, hashes, keys, n);
    }
}

bool engine_ready(struct tiers *tiers)
{
    return dirty_bytes(tiers->dirty) <= tiers->budgets.dirty_bytes_max &&
           !atomic_load(&tiers->no_space) && atomic_load(&tiers->stopped) == 0;
}

void tiers_backlog(const struct tiers *tiers, struct tiers_backlog *ret_backlog)
{
    *ret_backlog = (struct tiers_backlog){.bytes = dirty_bytes(tiers->dirty),
                                          .bytes_max = tiers->budgets.dirty_bytes_max};
}

bool tiers_apply_ready(struct tiers *tiers)
{
    return engine_ready(tiers) || mover_ready_or_notify(tiers->mover);
}

bool tiers_no_space(const struct tiers *tiers)
{
    return atomic_load(&tiers->no_space);
}

/* ---- Flushing, and the log positions that are applied and durable ---- */

int engine_freeze(struct tiers *tiers, bool force)
{
    struct tiers_position durable;
    tiers_position_durable(tiers, &durable);
    pthread_mutex_lock(&tiers->apply_mutex);
    uint64_t opened_ms = dirty_active_opened_ms(tiers->dirty);
    bool due = opened_ms == 0 ? tiers->applying.index != durable.index
                              : force || generation_is_old(tiers, engine_now_ms(tiers));
    int error = 0;
    if (tiers->apply_error != 0) {
        error = tiers->apply_error;
    } else if (due) {
        error = generation_close(tiers);
    }
    pthread_mutex_unlock(&tiers->apply_mutex);
    return error;
}

void engine_durable(struct tiers *tiers, const struct tiers_position *position)
{
    engine_dirty_limit_lower(tiers);
    pthread_mutex_lock(&tiers->position_mutex);
    assert(position->index >= tiers->durable.index &&
           position->revision >= tiers->durable.revision);
    tiers->durable = *position;
    pthread_mutex_unlock(&tiers->position_mutex);
    if (tiers->options.on_durable != NULL) {
        tiers->options.on_durable(tiers->options.context, position->index);
    }
}

void tiers_position_applied(struct tiers *tiers, struct tiers_position *ret_position)
{
    pthread_mutex_lock(&tiers->position_mutex);
    *ret_position = tiers->applied;
    pthread_mutex_unlock(&tiers->position_mutex);
}

void tiers_position_durable(struct tiers *tiers, struct tiers_position *ret_position)
{
    pthread_mutex_lock(&tiers->position_mutex);
    *ret_position = tiers->durable;
    pthread_mutex_unlock(&tiers->position_mutex);
}

uint64_t tiers_revision_applied(const struct tiers *tiers)
{
    return atomic_load_explicit(&tiers->revision, memory_order_acquire);
}

uint64_t tiers_revision_deleted(const struct tiers *tiers)
{
    return atomic_load(&tiers->deletions.last);
}

uint64_t tiers_range_revision_deleted(const struct tiers *tiers, const void *from, size_t from_len,
                                      const void *to, size_t to_len)
{
    return deletions_find(&tiers->deletions, (struct tiers_key){from, from_len},
                          (struct tiers_key){to, to_len});
}

int tiers_flush(struct tiers *tiers)
{
    return mover_flush(tiers->mover);
}

void tiers_flush_soon(struct tiers *tiers)
{
    mover_flush_soon(tiers->mover);
}

bool engine_heat_is_worth_copying(struct tiers *tiers)
{
    const uint64_t bytes = heat_bytes(tiers->heat);
    struct warm_usage usage;
    warm_usage(tiers->warm, &usage);
    return bytes <= HEAT_BYTES_SMALL || usage.cold_keys > 0 ||
           usage.used_bytes >= DATA_PER_HEAT_MIN * bytes;
}

/* Lowers dirty_bytes_max by one step towards dirty_bytes_wanted. A limit below the current
 * unflushed bytes would stop all writes until those bytes are flushed. So the new limit is the
 * smaller of two numbers: twice the unflushed bytes, and the old limit minus half of flush_bytes.
 * It is never below dirty_bytes_wanted. */
void engine_dirty_limit_lower(struct tiers *tiers)
{
    struct engine_budgets *budgets = &tiers->budgets;
    uint64_t limit = budgets->dirty_bytes_max;
    const uint64_t wanted = budgets->dirty_bytes_wanted, step = budgets->flush_bytes / 2;
    if (limit <= wanted) {
        return;
    }
    const uint64_t roomy = 2 * dirty_bytes(tiers->dirty), stepped = limit > step ? limit - step : 0;
    const uint64_t next = roomy < stepped ? roomy : stepped;
    /* The exchange fails if a concurrent resize has changed the limit. That change then stays. */
    (void)atomic_compare_exchange_strong(&budgets->dirty_bytes_max, &limit,
                                         next > wanted ? next : wanted);
}
