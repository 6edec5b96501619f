/* Keeps the values under the keep-warm prefixes on the SSD (see keep_warm.h).
 *
 * The fetcher thread walks through the index under each prefix, counts keys and bytes, and lists
 * the cold keys. It then reads their values, and queues them for another thread, the mover, which
 * promotes them: it writes them to the warm tier.
 *
 * The first walk begins when the engine opens, or when the prefixes change. So it also finds values
 * that were demoted under earlier prefixes, or by the engine whose state this store was copied
 * from. Later walks follow flushes, to keep the statistics current. Long pauses between walks limit
 * their cost.
 *
 * Failures: a value that cannot be read or written stays cold, and a later walk finds it again.
 */
#include "fetcher/keep_warm.h"

#include "base/key.h"
#include "base/number.h"
#include "fetcher/fetched_queue.h"
#include "fetcher/fetcher.h"
#include "mover/private.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEP_ITEMS 1024
/* The pause after a walk is at least REST_MS_MIN. If no value was promoted, it is also at least
 * REST_FACTOR times the walk's duration. */
#define REST_MS_MIN 1000
#define REST_FACTOR 50
/* The pause after a walk if none of its cold values could be promoted. */
#define RETRY_MS 30000

/* A prefix in a log event is truncated to about this length. */
#define SHOWN_BYTES      100
#define SHOWN_ROOM_BYTES (SHOWN_BYTES + sizeof("%00"))

struct prefix {
    size_t len;
    unsigned char bytes[TIERS_LONG_KEY_BYTES_MAX];
    /* Set if no key has this prefix, but some keys match after a small correction, such as removing
     * a leading slash. It is then a static text for the warning. Otherwise NULL. */
    const char *_Atomic advice;
    bool advice_told; /* The advice was logged. Mover thread only */
};

struct prefixes {
    size_t n;
    struct prefix at[]; /* In key order. No entry is a prefix of another */
};

struct figures {
    _Atomic uint64_t keys, bytes, cold_keys;
};

struct keep_warm {
    /* The published totals for the keys under the prefixes: those of the last complete walk, or of
     * the current walk once they are higher. */
    struct figures figures;
    atomic_bool no_room;
    _Atomic uint64_t promoted;
    bool over_budget_told, no_room_told; /* Which warnings were logged. Mover thread only */

    /* State of the walk through the keys. Fetcher thread only. */
    /* The prefixes that the walk uses. Each step sets this to `prefixes`, under the mutex. */
    struct prefixes *walked;
    bool walking;
    size_t at; /* Index of the current prefix in `walked` */
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
    /* Length of `key`, the last key visited under the current prefix; 0 before the first. */
    size_t key_len;
    struct figures counted;
    uint64_t spent_ms, ended_ms;
    uint64_t changes_seen, promoted_seen; /* changes_count() and `promoted` when the walk began */

    struct fetched_queue fetched;

    pthread_mutex_t mutex; /* Guards `prefixes`. No other lock is taken while it is held */
    struct prefixes *prefixes;
};

/* ---- Prefixes ---- */

static bool begins_with(const void *key, size_t key_len, const void *prefix, size_t prefix_len)
{
    return key_len >= prefix_len && memcmp(key, prefix, prefix_len) == 0;
}

static int prefixes_compare(const void *a, const void *b)
{
    const struct prefix *x = a, *y = b;
    return key_compare(x->bytes, x->len, y->bytes, y->len);
}

/* Orders a key among prefixes. It equals a prefix with which it begins. */
static int key_prefix_compare(const void *wanted, const void *listed)
{
    const struct tiers_key *key = wanted;
    const struct prefix *prefix = listed;
    return key_compare(key->bytes, number_min(key->len, prefix->len), prefix->bytes, prefix->len);
}

static bool prefixes_cover(const struct prefixes *prefixes, const void *key, size_t key_len)
{
    return prefixes->n > 0 && bsearch(&(struct tiers_key){key, key_len}, prefixes->at, prefixes->n,
                                      sizeof(*prefixes->at), key_prefix_compare) != NULL;
}

/* Returns a sorted copy of the prefixes, without those that another prefix covers. Returns NULL if
 * out of memory. */
static struct prefixes *prefixes_new(const struct tiers_key *keys, size_t n)
{
    struct prefixes *prefixes = calloc(1, sizeof(*prefixes) + n * sizeof(struct prefix));
    if (prefixes == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        assert(keys[i].len > 0 && keys[i].len <= TIERS_LONG_KEY_BYTES_MAX);
        prefixes->at[i].len = keys[i].len;
        memcpy(prefixes->at[i].bytes, keys[i].bytes, keys[i].len);
    }
    qsort(prefixes->at, n, sizeof(struct prefix), prefixes_compare);
    for (size_t i = 0; i < n; i++) {
        const struct prefix *prefix = &prefixes->at[i];
        if (!prefixes_cover(prefixes, prefix->bytes, prefix->len)) {
            memmove(&prefixes->at[prefixes->n++], prefix, sizeof(*prefix));
        }
    }
    return prefixes;
}

static bool prefixes_are_equal(const struct prefixes *a, const struct prefixes *b)
{
    bool equal = a->n == b->n;
    for (size_t i = 0; equal && i < a->n; i++) {
        equal = prefixes_compare(&a->at[i], &b->at[i]) == 0;
    }
    return equal;
}

struct keep_warm *keep_warm_new(const struct tiers_key *prefixes, size_t n)
{
    struct keep_warm *keep = calloc(1, sizeof(*keep));
    if (keep == NULL || (keep->prefixes = prefixes_new(prefixes, n)) == NULL) {
        free(keep);
        return NULL;
    }
    keep->walked = keep->prefixes;
    keep->walking = n > 0;
    fetched_queue_open(&keep->fetched);
    pthread_mutex_init(&keep->mutex, NULL);
    return keep;
}

bool keep_warm_replace(struct keep_warm *keep_warm, const struct tiers_key *prefixes, size_t n)
{
    struct prefixes *fresh = prefixes_new(prefixes, n), *unused = fresh;
    if (fresh == NULL) {
        return false;
    }
    pthread_mutex_lock(&keep_warm->mutex);
    if (!prefixes_are_equal(fresh, keep_warm->prefixes)) {
        unused = keep_warm->prefixes != keep_warm->walked ? keep_warm->prefixes : NULL;
        keep_warm->prefixes = fresh;
    }
    pthread_mutex_unlock(&keep_warm->mutex);
    free(unused);
    return true;
}

void keep_warm_free(struct keep_warm *keep_warm)
{
    if (keep_warm == NULL) {
        return;
    }
    fetched_queue_close(&keep_warm->fetched);
    if (keep_warm->walked != keep_warm->prefixes) {
        free(keep_warm->walked);
    }
    free(keep_warm->prefixes);
    pthread_mutex_destroy(&keep_warm->mutex);
    free(keep_warm);
}

bool keep_warm_covers(struct keep_warm *keep_warm, const void *key, size_t key_len)
{
    pthread_mutex_lock(&keep_warm->mutex);
    const bool covers = prefixes_cover(keep_warm->prefixes, key, key_len);
    pthread_mutex_unlock(&keep_warm->mutex);
    return covers;
}

bool keep_warm_has_prefixes(struct keep_warm *keep_warm)
{
    pthread_mutex_lock(&keep_warm->mutex);
    const bool has_prefixes = keep_warm->prefixes->n > 0;
    pthread_mutex_unlock(&keep_warm->mutex);
    return has_prefixes;
}

/* ---- Walking through the keys under the prefixes ---- */

/* Finds the next key under `prefix` that follows `after`, or the first key if `after` is NULL.
 * Returns TIERS_NOT_FOUND if there is no such key. */
static int item_next(struct warm_read *read, struct tiers_key prefix, const struct tiers_key *after,
                     struct tiers_key *ret_key, struct warm_item *ret_item)
{
    struct tiers_key key = prefix;
    int error = TIERS_NOT_FOUND;
    if (after == NULL) {
        error = warm_get(read, TIERS_SPACE_USER, key.bytes, key.len, ret_item);
    }
    if (error == TIERS_NOT_FOUND) {
        after = after != NULL ? after : &prefix;
        error = warm_next(read, TIERS_SPACE_USER, after->bytes, after->len, &key.bytes, &key.len,
                          ret_item);
    }
    if (error) {
        return error;
    }
    *ret_key = key;
    return begins_with(key.bytes, key.len, prefix.bytes, prefix.len) ? 0 : TIERS_NOT_FOUND;
}

static bool has_keys(struct warm_read *read, const unsigned char *prefix, size_t len)
{
    struct tiers_key key;
    struct warm_item item;
    return len > 0 && len <= TIERS_LONG_KEY_BYTES_MAX &&
           item_next(read, (struct tiers_key){prefix, len}, NULL, &key, &item) == 0;
}

/* Looks for a common spelling mistake in a prefix that matches no key. Returns a static text for
 * the warning, or NULL if no such mistake is found. */
static const char *advice_find(struct warm_read *read, const struct prefix *prefix)
{
    unsigned char slashed[1 + TIERS_LONG_KEY_BYTES_MAX] = {'/'};
    assert(prefix->len > 0 && prefix->len <= sizeof(prefix->bytes));
    memcpy(slashed + 1, prefix->bytes, prefix->len);
    if (prefix->bytes[0] == '/' && has_keys(read, prefix->bytes + 1, prefix->len - 1)) {
        return "some do without its first slash";
    }
    if (has_keys(read, slashed, prefix->len + 1)) {
        return "some do with a slash before it";
    }
    if (prefix->bytes[prefix->len - 1] == '*' && has_keys(read, prefix->bytes, prefix->len - 1)) {
        return "some do without its *, which is no wildcard";
    }
    return NULL;
}

/* Counts up to *n_left further keys under the current prefix, and adds the cold ones to `cold`.
 * Returns TIERS_NOT_FOUND at the end of the prefix. */
static int items_count(struct tiers *tiers, struct warm_read *read, struct fetch_list *cold,
                       unsigned *n_left)
{
    struct keep_warm *keep = tiers->keep_warm;
    struct prefix *prefix = &keep->walked->at[keep->at];
    struct tiers_key key = {keep->key, keep->key_len};
    for (; *n_left > 0 && !fetch_list_is_full(cold); --*n_left) {
        struct warm_item item;
        int error = item_next(read, (struct tiers_key){prefix->bytes, prefix->len},
                              key.len > 0 ? &key : NULL, &key, &item);
        if (error) {
            return error;
        }
        memcpy(keep->key, key.bytes, key.len);
        keep->key_len = key.len;
        /* The next item_next invalidates the bytes that it has returned, so use the copy. */
        key.bytes = keep->key;
        engine_count(&keep->counted.keys, 1);
        if (item.cold) {
            engine_count(&keep->counted.cold_keys, 1);
            (void)fetch_list_add(cold, key.bytes, key.len, &item.location, item.value_len);
        } else {
            engine_count(&keep->counted.bytes, warm_item_bytes(tiers->warm, key.len, &item));
        }
    }
    return 0;
}

static void figure_publish(_Atomic uint64_t *figure, uint64_t counted, bool is_final)
{
    if (is_final || counted > atomic_load(figure)) {
        atomic_store(figure, counted);
    }
}

/* Visits up to STEP_ITEMS further keys, prefix by prefix, and publishes the totals. */
static void walk_continue(struct tiers *tiers, struct warm_read *read, struct fetch_list *cold)
{
    struct keep_warm *keep = tiers->keep_warm;
    const uint64_t begin_ms = engine_now_ms(tiers);
    unsigned n_left = STEP_ITEMS;
    /* An error only ends the walk through the current prefix. Readers and the scrubber report
     * damage in the index. */
    while (keep->at < keep->walked->n && items_count(tiers, read, cold, &n_left) != 0) {
        struct prefix *prefix = &keep->walked->at[keep->at++];
        if (keep->key_len == 0) {
            atomic_store(&prefix->advice, advice_find(read, prefix));
        }
        keep->key_len = 0;
    }
    keep->walking = keep->at < keep->walked->n;
    keep->ended_ms = engine_now_ms(tiers);
    keep->spent_ms += keep->ended_ms - begin_ms;
    figure_publish(&keep->figures.keys, keep->counted.keys, !keep->walking);
    figure_publish(&keep->figures.bytes, keep->counted.bytes, !keep->walking);
    figure_publish(&keep->figures.cold_keys, keep->counted.cold_keys, !keep->walking);
}

/* Returns a counter that grows whenever a new walk may find something new. Demotions count too: a
 * demotion that began before a prefix was added may still move values under that prefix. */
static uint64_t changes_count(const struct tiers *tiers)
{
    return atomic_load(&tiers->counters.flushes) + atomic_load(&tiers->counters.demoted_keys);
}

/* Switches the walk to the prefixes that keep_warm_replace has set. If they have changed, drops the
 * results so far and returns true. */
static bool adopt_new_prefixes(struct keep_warm *keep, struct fetch_list *cold)
{
    pthread_mutex_lock(&keep->mutex);
    struct prefixes *former = keep->walked;
    keep->walked = keep->prefixes;
    pthread_mutex_unlock(&keep->mutex);
    if (former == keep->walked) {
        return false;
    }
    free(former);
    fetch_list_clear(cold);
    keep->key_len = 0;
    keep->figures.keys = keep->figures.bytes = keep->figures.cold_keys = 0;
    atomic_store(&keep->no_room, false);
    return true;
}

static bool walk_is_due(struct tiers *tiers, const struct fetch_list *cold)
{
    struct keep_warm *keep = tiers->keep_warm;
    const uint64_t rested_ms = engine_now_ms(tiers) - keep->ended_ms;
    if (keep->walked->n == 0 || cold->n > 0 || rested_ms < REST_MS_MIN) {
        return false;
    }
    if (atomic_load(&keep->promoted) != keep->promoted_seen) {
        return true;
    }
    return rested_ms >= keep->spent_ms * REST_FACTOR &&
           (keep->counted.cold_keys > 0 ? rested_ms >= RETRY_MS
                                        : changes_count(tiers) != keep->changes_seen);
}

uint64_t keep_warm_walk_step(struct tiers *tiers, struct warm_read *read, struct fetch_list *cold)
{
    struct keep_warm *keep = tiers->keep_warm;
    if (adopt_new_prefixes(keep, cold) || (!keep->walking && walk_is_due(tiers, cold))) {
        keep->walking = true;
        keep->at = 0;
        keep->spent_ms = 0;
        keep->counted.keys = keep->counted.bytes = keep->counted.cold_keys = 0;
        keep->changes_seen = changes_count(tiers);
        keep->promoted_seen = atomic_load(&keep->promoted);
    }
    /* Wait until the list is at least half empty. Refilling it in large portions saves sorting it
     * often. */
    if (!keep->walking || cold->bytes > cold->bytes_max / 2 || warm_read_begin(read) != 0) {
        return FETCHER_IDLE_MS;
    }
    walk_continue(tiers, read, cold);
    warm_read_end(read);
    return keep->walking ? 1 : FETCHER_IDLE_MS;
}

static bool is_over_budget(const struct tiers *tiers)
{
    return atomic_load(&tiers->keep_warm->figures.bytes) > tiers->budgets.warm_bytes;
}

void keep_warm_stats(const struct tiers *tiers, struct tiers_stats *stats)
{
    const struct figures *figures = &tiers->keep_warm->figures;
    stats->keep_warm_keys = atomic_load(&figures->keys);
    stats->keep_warm_bytes = atomic_load(&figures->bytes);
    stats->keep_warm_cold_keys = atomic_load(&figures->cold_keys);
    stats->keep_warm_over_budget = is_over_budget(tiers);
}

/* ---- Handing fetched values to the mover ---- */

bool keep_warm_takes(struct keep_warm *keep_warm, bool fits)
{
    atomic_store(&keep_warm->no_room, !fits);
    return fits && fetched_queue_have_room(&keep_warm->fetched, FETCH_BATCH_KEYS_MAX);
}

void keep_warm_offer(struct keep_warm *keep_warm, const struct tiers_record *record)
{
    fetched_queue_add(&keep_warm->fetched, record);
    fetched_queue_hand_over(&keep_warm->fetched);
}

bool keep_warm_promote(struct mover *mover)
{
    struct keep_warm *keep = mover->tiers->keep_warm;
    const size_t n = fetched_queue_promote(&keep->fetched, mover);
    engine_count(&keep->promoted, n);
    return n > 0;
}

/* ---- Logging warnings about prefixes, the budget and disk space ---- */

static void prefix_show(const struct prefix *prefix, char ret_shown[static SHOWN_ROOM_BYTES])
{
    for (size_t i = 0, length = 0; i < prefix->len && length < SHOWN_BYTES; i++) {
        const unsigned char byte = prefix->bytes[i];
        length += (size_t)snprintf(ret_shown + length, SHOWN_ROOM_BYTES - length,
                                   byte < 0x80 && isprint(byte) ? "%c" : "%%%02X", byte);
    }
}

/* Returns the next advice that was not logged yet, or NULL. Marks it as logged, and writes its
 * prefix in printable form to `ret_shown`. */
static const char *advice_take(struct keep_warm *keep, char ret_shown[static SHOWN_ROOM_BYTES])
{
    const char *advice = NULL;
    pthread_mutex_lock(&keep->mutex);
    for (size_t i = 0; i < keep->prefixes->n && advice == NULL; i++) {
        struct prefix *prefix = &keep->prefixes->at[i];
        advice = prefix->advice_told ? NULL : atomic_load(&prefix->advice);
        if (advice != NULL) {
            prefix->advice_told = true;
            prefix_show(prefix, ret_shown);
        }
    }
    pthread_mutex_unlock(&keep->mutex);
    return advice;
}

void keep_warm_tell(struct tiers *tiers)
{
    struct keep_warm *keep = tiers->keep_warm;
    char shown[SHOWN_ROOM_BYTES];
    for (const char *advice; (advice = advice_take(keep, shown)) != NULL;) {
        engine_event(tiers, TIERS_EVENT_WARNING, "keep_warm_unmatched",
                     "no key begins with the keep_warm prefix \"%s\"; %s", shown, advice);
    }
    const bool over_budget = is_over_budget(tiers);
    if (over_budget && !keep->over_budget_told) {
        engine_event(
            tiers, TIERS_EVENT_WARNING, "keep_warm_over_budget",
            "the values under keep_warm alone take %llu bytes, and warm_bytes is %llu. They "
            "stay on the SSD, and all other values go to the cold tier",
            (unsigned long long)atomic_load(&keep->figures.bytes),
            (unsigned long long)tiers->budgets.warm_bytes);
    }
    keep->over_budget_told = over_budget;
    if (atomic_load(&keep->no_room) && !keep->no_room_told) {
        keep->no_room_told = true;
        engine_event(tiers, TIERS_EVENT_WARNING, "keep_warm_no_room",
                     "cold values under keep_warm stay cold while the SSD or warm_map_bytes is "
                     "nearly used up");
    }
}
