/* The in-memory list of damaged values, and the state of their repair. damage.h has the engine's
 * interface, and tiers/repair.h the program's.
 *
 * Each entry is identified by its value's digest (the hash of key, value and metadata), and passes
 * through these states:
 *
 * 1. DUE: the value needs a repair attempt.
 * 2. TAKEN: the program is looking for a good copy.
 * 3. SUPPLIED: the program has supplied a copy. The mover (the engine's background thread) writes
 *    it to the warm tier, and removes the entry.
 *
 * After a failed attempt the value counts as lost, and is DUE again after a pause. A postponed
 * attempt is retried likewise, but the value counts as "waiting" instead of lost. If the key has a
 * newer version by then, the entry becomes REPLACED, and is removed once that version is flushed.
 *
 * The list is short or empty, so it is searched linearly.
 *
 * Good copies that a reader has waited for have their own memory limit, and are evicted if the
 * mover cannot write them. So reads of damaged values still get their copies while the disk is
 * full.
 */
#include "repair/damage.h"

#include "base/key.h"
#include "base/number.h"
#include "engine/engine.h"
#include "mover/mover.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PAUSE_MS_MIN         1000
#define PAUSE_MS_MAX         60000
#define WAITING_PAUSE_MS_MAX 4000
/* Limit on concurrent retries of postponed repairs. They are slow, and must not crowd out the
 * attempts for other values. */
#define WAITING_TAKEN_MAX 32
/* No attempt begins while this many bytes of good copies wait for the mover. The limit applies
 * separately to the copies that readers have waited for, and to all others. */
#define SUPPLIED_BYTES_MAX (16u << 20)

struct damaged {
    enum { DAMAGED_DUE, DAMAGED_TAKEN, DAMAGED_SUPPLIED, DAMAGED_REPLACED } state;
    bool is_awaited;
    bool is_loss_reported; /* The loss of the value has been reported */
    /* Pause after the last attempt. If above 0, the value is lost or its repair is postponed. */
    uint64_t pause_ms;
    /* If the repair is postponed: text that names the sources of a good copy that have not answered
     * yet. Otherwise NULL. */
    char *awaited;
    uint64_t due_ms;
    const struct tiers_record *copy; /* The good copy, in state DAMAGED_SUPPLIED */
    bool is_for_reader;              /* A reader was waiting when the copy was supplied */
    enum tiers_space space;
    /* The value's index entry. Only `meta`, `claims` (lease and lock), `digest` and `value_len` are
     * set. */
    struct warm_item item;
    size_t key_len;
    unsigned char key[];
};

struct damage {
    pthread_mutex_t mutex;
    void (*found)(void *context);
    void *context;
    bool was_attended;
    struct damaged *list[TIERS_DAMAGED_MAX];
    _Atomic size_t n; /* Length of `list`. May be read without the mutex, to skip an empty list */
    /* Numbers of entries in `list`. n_failing: the last repair attempt found no copy, so the value
     * is lost or its repair is postponed. n_waiting: only the postponed ones. n_replaced: the key
     * has a newer version. */
    size_t n_failing, n_waiting, n_replaced;
    uint64_t supplied_bytes[2]; /* Memory of the good copies, indexed by is_for_reader */
    uint64_t n_found, n_repaired;
    bool has_missed;
    bool is_stuck; /* The mover cannot write good copies */
    atomic_bool in_index;
    _Atomic uint64_t index_findings;
    struct tiers_hidden hidden[TIERS_HIDDEN_MAX];
    size_t n_hidden;
};

struct damage *damage_new(void)
{
    struct damage *damage = calloc(1, sizeof(*damage));
    if (damage != NULL) {
        pthread_mutex_init(&damage->mutex, NULL);
    }
    return damage;
}

static void damaged_free(struct damaged *damaged)
{
    if (damaged->copy != NULL) {
        tiers_record_release(damaged->copy);
    }
    free(damaged->awaited);
    free(damaged);
}

void damage_free(struct damage *damage)
{
    if (damage == NULL) {
        return;
    }
    for (size_t i = 0; i < damage->n; i++) {
        damaged_free(damage->list[i]);
    }
    pthread_mutex_destroy(&damage->mutex);
    free(damage);
}

/* ---- Helpers whose caller holds the mutex ---- */

static size_t index_of_digest(const struct damage *damage, uint64_t digest)
{
    const size_t n = damage->n;
    size_t i = 0;
    while (i < n && damage->list[i]->item.digest != digest) {
        i++;
    }
    return i;
}

static struct damaged *damaged_find(const struct damage *damage, uint64_t digest)
{
    const size_t i = index_of_digest(damage, digest);
    return i < damage->n ? damage->list[i] : NULL;
}

static void damaged_copy(const struct damaged *damaged, struct tiers_damaged *to)
{
    to->space = damaged->space;
    to->is_retry = damaged->pause_ms != 0;
    to->value_len = damaged->item.value_len;
    to->revision = damaged->item.meta.mod_revision;
    to->digest = damaged->item.digest;
    to->key_len = damaged->key_len;
    memcpy(to->key, damaged->key, damaged->key_len);
}

static bool is_lost(const struct damaged *damaged)
{
    return damaged->pause_ms != 0 && damaged->awaited == NULL;
}

/* Sets the pause before the value's next attempt; 0 means that the value is not failing. Clears any
 * postponement, updates the counts, and wakes the readers that wait for the value. */
static void pause_set(struct tiers *tiers, struct damaged *damaged, uint64_t pause_ms)
{
    tiers->damage->n_waiting -= damaged->awaited != NULL;
    free(damaged->awaited);
    damaged->awaited = NULL;
    tiers->damage->n_failing += (size_t)(pause_ms != 0) - (size_t)(damaged->pause_ms != 0);
    damaged->pause_ms = pause_ms;
    assert(tiers->damage->n_waiting <= tiers->damage->n_failing &&
           tiers->damage->n_failing <= tiers->damage->n);
    damaged->due_ms = engine_now_ms(tiers) + pause_ms;
    if (damaged->is_awaited) {
        damaged->is_awaited = false;
        engine_readers_repair_tell(tiers);
    }
}

static bool is_replaced(struct tiers *tiers, const struct damaged *damaged)
{
    const struct tiers_record *record = NULL;
    if (hot_peek(tiers->hot, record_key_hash(damaged->space, damaged->key, damaged->key_len),
                 damaged->space, damaged->key, damaged->key_len, &record) == HOT_MISS) {
        return false;
    }
    const bool differs = record->tombstone || tiers_record_digest(record) != damaged->item.digest;
    tiers_record_release(record);
    return differs;
}

static void attempt_fail(struct tiers *tiers, struct damaged *damaged)
{
    assert(damaged->state <= DAMAGED_TAKEN && damaged->copy == NULL);
    const uint64_t pause_ms = damaged->pause_ms == 0 ? PAUSE_MS_MIN : 2 * damaged->pause_ms;
    if (is_replaced(tiers, damaged)) {
        damaged->state = DAMAGED_REPLACED;
        tiers->damage->n_replaced++;
        pause_set(tiers, damaged, 0);
    } else {
        damaged->state = DAMAGED_DUE;
        pause_set(tiers, damaged, pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX);
    }
}

static void damaged_remove(struct tiers *tiers, size_t i)
{
    struct damage *damage = tiers->damage;
    struct damaged *damaged = damage->list[i];
    pause_set(tiers, damaged, 0);
    damage->n_replaced -= damaged->state == DAMAGED_REPLACED;
    damage->supplied_bytes[damaged->is_for_reader] -=
        damaged->copy != NULL ? damaged->copy->charge : 0;
    memmove(&damage->list[i], &damage->list[i + 1], (--damage->n - i) * sizeof(struct damaged *));
    damaged_free(damaged);
}

/* Makes room in a full list while the mover cannot write, by evicting the oldest copies that
 * readers have waited for. Sets has_missed, so that the mover later searches for these values
 * again. */
static void evict_copies(struct tiers *tiers)
{
    struct damage *damage = tiers->damage;
    for (size_t i = 0;
         damage->is_stuck && i < damage->n &&
         (damage->n == TIERS_DAMAGED_MAX || damage->supplied_bytes[true] >= SUPPLIED_BYTES_MAX);) {
        if (damage->list[i]->is_for_reader) {
            damaged_remove(tiers, i);
            damage->has_missed = true;
        } else {
            i++;
        }
    }
}

/* Returns the value's entry. If the value is not listed yet, adds it and notifies the program.
 * Returns NULL if the list is full or memory runs out. */
static struct damaged *damaged_add(struct tiers *tiers, enum tiers_space space, const void *key,
                                   size_t key_len, const struct warm_item *item)
{
    struct damage *damage = tiers->damage;
    struct damaged *damaged = damaged_find(damage, item->digest);
    if (damaged != NULL) {
        return damaged;
    }
    evict_copies(tiers);
    if (damage->n == TIERS_DAMAGED_MAX || (damaged = malloc(sizeof(*damaged) + key_len)) == NULL) {
        damage->has_missed = true;
        return NULL;
    }
    *damaged = (struct damaged){.space = space,
                                .key_len = key_len,
                                .item = {.meta = item->meta,
                                         .claims = item->claims,
                                         .digest = item->digest,
                                         .value_len = item->value_len}};
    memcpy(damaged->key, key, key_len);
    damage->list[damage->n++] = damaged;
    damage->n_found++;
    if (damage->found != NULL) {
        damage->found(damage->context);
    } else if (damage->was_attended || !tiers->options.repairs) {
        attempt_fail(tiers, damaged);
    }
    return damaged;
}

static int damaged_await(struct damaged *damaged, const struct tiers_record **ret_record)
{
    if (damaged == NULL || damaged->state == DAMAGED_REPLACED) {
        return TIERS_STALE;
    }
    if (damaged->copy == NULL) {
        damaged->is_awaited = damaged->pause_ms == 0;
        return damaged->is_awaited ? TIERS_PENDING : TIERS_CORRUPT;
    }
    if (ret_record != NULL) {
        tiers_record_retain(damaged->copy);
        *ret_record = damaged->copy;
    }
    return 0;
}

/* ---- Reporting damage ---- */

void damage_note(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                 const struct warm_item *item)
{
    pthread_mutex_lock(&tiers->damage->mutex);
    (void)damaged_add(tiers, space, key, key_len, item);
    pthread_mutex_unlock(&tiers->damage->mutex);
}

int damage_meet(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                const struct warm_item *item, const struct tiers_record **ret_record)
{
    struct damage *damage = tiers->damage;
    pthread_mutex_lock(&damage->mutex);
    struct damaged *damaged = damaged_add(tiers, space, key, key_len, item);
    int status;
    if (damaged != NULL) {
        status = damaged_await(damaged, ret_record);
    } else {
        status = damage->n_failing < damage->n ? TIERS_BUSY : TIERS_CORRUPT;
    }
    pthread_mutex_unlock(&damage->mutex);
    return status;
}

bool damage_is_lost(struct damage *damage, uint64_t digest)
{
    pthread_mutex_lock(&damage->mutex);
    const struct damaged *damaged = damaged_find(damage, digest);
    const bool result = damaged != NULL
                            ? is_lost(damaged)
                            : damage->n_failing - damage->n_waiting == TIERS_DAMAGED_MAX;
    pthread_mutex_unlock(&damage->mutex);
    return result;
}

int damage_await(struct tiers *tiers, uint64_t digest, const struct tiers_record **ret_record)
{
    pthread_mutex_lock(&tiers->damage->mutex);
    const int status = damaged_await(damaged_find(tiers->damage, digest), ret_record);
    pthread_mutex_unlock(&tiers->damage->mutex);
    return status;
}

void damage_index_note(struct tiers *tiers)
{
    struct damage *damage = tiers->damage;
    pthread_mutex_lock(&damage->mutex);
    damage->index_findings++;
    if (!atomic_exchange(&damage->in_index, true) && damage->found != NULL) {
        damage->found(damage->context);
    }
    pthread_mutex_unlock(&damage->mutex);
}

uint64_t damage_index_findings(const struct damage *damage)
{
    return damage->index_findings;
}

/* Returns true if two reports of unreadable keys belong in one entry. Ranges with the same lower
 * bound do, because adjacent damaged blocks are reported with the same `after` key. */
static bool hidden_is_same(const struct tiers_hidden *a, const struct tiers_hidden *b)
{
    return key_compare(a->last, a->last_len, b->last, b->last_len) == 0 ||
           (a->is_range && b->is_range &&
            key_compare(a->after, a->after_len, b->after, b->after_len) == 0);
}

void damage_hidden_note(struct damage *damage, const struct tiers_hidden *hidden)
{
    size_t i = 0;
    pthread_mutex_lock(&damage->mutex);
    while (i < damage->n_hidden && !hidden_is_same(&damage->hidden[i], hidden)) {
        i++;
    }
    struct tiers_hidden *known = &damage->hidden[i];
    if (i == damage->n_hidden) {
        if (i < TIERS_HIDDEN_MAX) {
            *known = *hidden;
            damage->n_hidden++;
        }
    } else if (known->last_len > 0 &&
               (hidden->last_len == 0 ||
                key_compare(hidden->last, hidden->last_len, known->last, known->last_len) > 0)) {
        *known = *hidden;
    }
    pthread_mutex_unlock(&damage->mutex);
}

bool damage_tolerate(struct tiers *tiers, int error)
{
    struct warm_usage usage;
    if (error != TIERS_CORRUPT || !tiers->options.repairs) {
        return false;
    }
    warm_usage(tiers->warm, &usage);
    damage_index_note(tiers);
    /* Tolerate the damage only if no part of the index still has the old format of one row per key.
     * In such a row the key itself may be damaged, so that the real key would seem absent. */
    return usage.rows == 0;
}

size_t damage_pending(struct damage *damage)
{
    if (damage->n == 0) {
        return 0;
    }
    pthread_mutex_lock(&damage->mutex);
    const size_t n = damage->n - damage->n_failing - damage->n_replaced;
    pthread_mutex_unlock(&damage->mutex);
    return n;
}

void damage_stats(struct damage *damage, struct tiers_stats *stats)
{
    pthread_mutex_lock(&damage->mutex);
    stats->damaged_values = damage->n - damage->n_replaced;
    stats->lost_values = damage->n_failing - damage->n_waiting;
    stats->damages_found = damage->n_found;
    stats->repaired_values = damage->n_repaired;
    pthread_mutex_unlock(&damage->mutex);
}

/* ---- Repair attempts ---- */

void tiers_repair_attend(struct tiers *tiers, void (*found)(void *context), void *context)
{
    struct damage *damage = tiers->damage;
    pthread_mutex_lock(&damage->mutex);
    damage->found = found;
    damage->context = context;
    damage->was_attended = true;
    for (size_t i = 0; i < damage->n && found == NULL; i++) {
        if (damage->list[i]->state <= DAMAGED_TAKEN) {
            attempt_fail(tiers, damage->list[i]);
        }
    }
    pthread_mutex_unlock(&damage->mutex);
}

/* Chooses the next value to repair, and marks it as taken. A value that a reader waits for comes
 * first, and then the value that has been due for longest. Returns TIERS_NOT_FOUND if no attempt
 * may begin now. */
static int attempt_begin(struct tiers *tiers, bool only_awaited, struct tiers_damaged *ret_damaged)
{
    struct damage *damage = tiers->damage;
    if (damage->n == 0) {
        return TIERS_NOT_FOUND;
    }
    const uint64_t now_ms = engine_now_ms(tiers);
    struct damaged *chosen = NULL;
    pthread_mutex_lock(&damage->mutex);
    for (size_t i = 0; damage->is_stuck && i < damage->n; i++) {
        if (damage->list[i]->is_awaited && damage->list[i]->state == DAMAGED_DUE) {
            evict_copies(tiers);
            break;
        }
    }
    const size_t n = damage->n;
    size_t n_waiting_taken = 0;
    for (size_t i = 0; i < n && damage->n_waiting > WAITING_TAKEN_MAX; i++) {
        n_waiting_taken +=
            damage->list[i]->state == DAMAGED_TAKEN && damage->list[i]->awaited != NULL;
    }
    for (size_t i = 0; i < n && (chosen == NULL || !chosen->is_awaited); i++) {
        struct damaged *each = damage->list[i];
        if (each->state == DAMAGED_DUE && each->due_ms <= now_ms &&
            (each->is_awaited || !only_awaited) &&
            damage->supplied_bytes[each->is_awaited] < SUPPLIED_BYTES_MAX &&
            (each->awaited == NULL || n_waiting_taken < WAITING_TAKEN_MAX) &&
            (chosen == NULL || each->is_awaited || each->due_ms < chosen->due_ms)) {
            chosen = each;
        }
    }
    if (chosen != NULL) {
        chosen->state = DAMAGED_TAKEN;
        damaged_copy(chosen, ret_damaged);
    }
    pthread_mutex_unlock(&damage->mutex);
    return chosen != NULL ? 0 : TIERS_NOT_FOUND;
}

int tiers_repair_take(struct tiers *tiers, struct tiers_damaged *ret_damaged)
{
    return attempt_begin(tiers, false, ret_damaged);
}

int tiers_repair_take_awaited(struct tiers *tiers, struct tiers_damaged *ret_damaged)
{
    return attempt_begin(tiers, true, ret_damaged);
}

bool tiers_repair_is_awaited(struct tiers *tiers, const struct tiers_damaged *damaged)
{
    pthread_mutex_lock(&tiers->damage->mutex);
    const struct damaged *listed = damaged_find(tiers->damage, damaged->digest);
    const bool is_awaited = listed != NULL && listed->is_awaited;
    pthread_mutex_unlock(&tiers->damage->mutex);
    return is_awaited;
}

int tiers_repair_put(struct tiers *tiers, const struct tiers_damaged *damaged, const void *value,
                     size_t value_len)
{
    struct damage *damage = tiers->damage;
    if (value_len != damaged->value_len) {
        return TIERS_CORRUPT;
    }
    int error = 0;
    pthread_mutex_lock(&damage->mutex);
    struct damaged *listed = damaged_find(damage, damaged->digest);
    if (listed != NULL && listed->state == DAMAGED_TAKEN) {
        struct tiers_record *copy = NULL;
        error =
            record_checked_new(listed->space, listed->key, listed->key_len, value, value_len,
                               &listed->item.meta, &listed->item.claims, damaged->digest, &copy);
        if (error == 0) {
            listed->state = DAMAGED_SUPPLIED;
            listed->copy = copy;
            listed->is_for_reader = listed->is_awaited;
            damage->supplied_bytes[listed->is_for_reader] += copy->charge;
            pause_set(tiers, listed, 0);
        }
    }
    pthread_mutex_unlock(&damage->mutex);
    mover_wake(tiers->mover);
    return error;
}

/* Ends an attempt that has found no copy. The attempt counts as failed if `awaited` is NULL, and
 * otherwise as postponed. */
static void attempt_end(struct tiers *tiers, const struct tiers_damaged *damaged,
                        const char *awaited)
{
    pthread_mutex_lock(&tiers->damage->mutex);
    struct damaged *listed = damaged_find(tiers->damage, damaged->digest);
    if (listed != NULL && listed->state == DAMAGED_TAKEN) {
        const bool waits = awaited != NULL && !is_lost(listed);
        attempt_fail(tiers, listed);
        if (waits && listed->state == DAMAGED_DUE) {
            /* If strdup fails, the entry is reset to its state before the first attempt. */
            char *copy = strdup(awaited);
            pause_set(tiers, listed,
                      copy != NULL ? number_min(listed->pause_ms, WAITING_PAUSE_MS_MAX) : 0);
            listed->awaited = copy;
            tiers->damage->n_waiting += copy != NULL;
        }
    }
    pthread_mutex_unlock(&tiers->damage->mutex);
    mover_wake(tiers->mover);
}

void tiers_repair_fail(struct tiers *tiers, const struct tiers_damaged *damaged)
{
    attempt_end(tiers, damaged, NULL);
}

void tiers_repair_postpone(struct tiers *tiers, const struct tiers_damaged *damaged,
                           const char *awaited)
{
    attempt_end(tiers, damaged, awaited);
}

size_t tiers_repair_waiting(const struct tiers *tiers, char ret_awaited[TIERS_AWAITED_BYTES])
{
    struct damage *damage = tiers->damage;
    const char *awaited = NULL;
    pthread_mutex_lock(&damage->mutex);
    const size_t n = damage->n_waiting;
    for (size_t i = 0; n > 0 && awaited == NULL; i++) {
        awaited = damage->list[i]->awaited;
    }
    if (ret_awaited != NULL) {
        snprintf(ret_awaited, TIERS_AWAITED_BYTES, "%s", awaited != NULL ? awaited : "");
    }
    pthread_mutex_unlock(&damage->mutex);
    return n;
}

static size_t failing_copy(struct damage *damage, bool only_lost, struct tiers_damaged *ret_damaged,
                           size_t n_max)
{
    size_t n = 0;
    pthread_mutex_lock(&damage->mutex);
    for (size_t i = 0; i < damage->n && n < n_max; i++) {
        if (only_lost ? is_lost(damage->list[i]) : damage->list[i]->pause_ms != 0) {
            damaged_copy(damage->list[i], &ret_damaged[n++]);
        }
    }
    pthread_mutex_unlock(&damage->mutex);
    return n;
}

size_t tiers_repair_lost(struct tiers *tiers, struct tiers_damaged *ret_lost, size_t n_max)
{
    return failing_copy(tiers->damage, true, ret_lost, n_max);
}

size_t damage_failing(struct damage *damage, struct tiers_damaged *ret_damaged, size_t n_max)
{
    return failing_copy(damage, false, ret_damaged, n_max);
}

bool tiers_index_is_damaged(const struct tiers *tiers)
{
    return atomic_load(&tiers->damage->in_index);
}

void tiers_index_allow_overwrites(struct tiers *tiers, bool are_allowed)
{
    warm_overwrite_allow(tiers->warm, are_allowed && tiers->options.repairs);
}

size_t tiers_index_hidden(struct tiers *tiers, struct tiers_hidden ret_hidden[TIERS_HIDDEN_MAX])
{
    struct damage *damage = tiers->damage;
    pthread_mutex_lock(&damage->mutex);
    const size_t n = damage->n_hidden;
    memcpy(ret_hidden, damage->hidden, n * sizeof(*ret_hidden));
    pthread_mutex_unlock(&damage->mutex);
    return n;
}

bool tiers_index_hides(struct tiers *tiers, const void *from, size_t from_len, const void *to,
                       size_t to_len, size_t keys_max)
{
    struct warm_read *read = NULL;
    struct warm_item item;
    if (from_len > TIERS_LONG_KEY_BYTES_MAX) {
        return false;
    }
    int error = warm_snapshot_open(tiers->warm, &read);
    if (error == 0 && from_len > 0) {
        error = warm_get(read, TIERS_SPACE_USER, from, from_len, &item);
    }
    if (error == TIERS_NOT_FOUND) {
        error = 0;
    }
    for (size_t n = 0;
         n < keys_max && error == 0 && (to_len == 0 || key_compare(from, from_len, to, to_len) < 0);
         n++) {
        error = warm_next(read, TIERS_SPACE_USER, from, from_len, &from, &from_len, &item);
    }
    warm_read_close(read);
    return error == TIERS_CORRUPT;
}

/* ---- Functions for the mover ---- */

size_t damage_copies(struct damage *damage, const struct tiers_record **ret_records, size_t n_max)
{
    size_t n = 0;
    pthread_mutex_lock(&damage->mutex);
    for (size_t i = 0; i < damage->n && n < n_max; i++) {
        if (damage->list[i]->copy != NULL) {
            tiers_record_retain(damage->list[i]->copy);
            ret_records[n++] = damage->list[i]->copy;
        }
    }
    pthread_mutex_unlock(&damage->mutex);
    return n;
}

bool damage_at(struct damage *damage, size_t i, struct tiers_damaged *ret_damaged)
{
    if (i >= damage->n) {
        return false;
    }
    pthread_mutex_lock(&damage->mutex);
    const bool is_there = i < damage->n;
    if (is_there) {
        damaged_copy(damage->list[i], ret_damaged);
    }
    pthread_mutex_unlock(&damage->mutex);
    return is_there;
}

void damage_remove(struct tiers *tiers, uint64_t digest, bool is_repaired)
{
    struct damage *damage = tiers->damage;
    pthread_mutex_lock(&damage->mutex);
    const size_t i = index_of_digest(damage, digest);
    damage->n_repaired += is_repaired;
    if (i < damage->n) { /* evict_copies may already have evicted the entry */
        damaged_remove(tiers, i);
    }
    pthread_mutex_unlock(&damage->mutex);
}

void damage_stuck_set(struct damage *damage, bool is_stuck)
{
    pthread_mutex_lock(&damage->mutex);
    damage->is_stuck = is_stuck;
    pthread_mutex_unlock(&damage->mutex);
}

bool damage_was_missed(struct damage *damage)
{
    pthread_mutex_lock(&damage->mutex);
    const bool was_missed = damage->has_missed && damage->n <= TIERS_DAMAGED_MAX / 2;
    damage->has_missed &= !was_missed;
    pthread_mutex_unlock(&damage->mutex);
    return was_missed;
}

size_t damage_losses_take(struct damage *damage, struct tiers_damaged *ret_first)
{
    size_t n = 0;
    pthread_mutex_lock(&damage->mutex);
    /* Report no losses after the program has unregistered its repair callback. Attempts then fail
     * without a search for a good copy, so they prove no loss. */
    const bool has_left = damage->was_attended && damage->found == NULL;
    for (size_t i = 0; i < damage->n && !has_left; i++) {
        struct damaged *damaged = damage->list[i];
        if (is_lost(damaged) && !damaged->is_loss_reported) {
            damaged->is_loss_reported = true;
            if (n++ == 0) {
                damaged_copy(damaged, ret_first);
            }
        }
    }
    pthread_mutex_unlock(&damage->mutex);
    return n;
}
