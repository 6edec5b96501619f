/* Delays the decision to promote a cold value to the warm tier (see passing.h). After its read, the
 * value enters the hot tier with a *mark*, but stays cold on disk: it *passes* through memory.
 * Normally it is judged when it is evicted. While cold reads are rare, a *review*
 * walks through the hot tier and judges the marked values early. A *window* is one interval of the
 * controller (controller.h).
 *
 * A mark is atomic, and needs no lock. If two threads offer the same value for promotion, the queue
 * takes it once. If the queue is full, the value keeps its mark, and may be offered again while it
 * is in memory.
 */
#include "base/number.h"
#include "cold/record.h"
#include "fetcher/hints.h"
#include "mover/private.h"

/* A passing value is promoted without waiting for its eviction once its heat (the count of its
 * recent reads) reaches this. That takes about 24 hits, since only a sample of hits is counted. */
#define POPULAR_HEAT 4

/* A value may not pass if it exceeds the mean size by this factor. It would evict too many others
 * for the mere chance of a second read. */
#define MEAN_SIZES_MAX 16

/* Limits for the number of passing values. Without any hits, they may replace 1/UNJUSTIFIED_SHARE
 * of the hot tier's keys. The first hit on a passing value raises that limit by PASSES_PER_HIT
 * values, from the next window on. A client that reads many keys once each (a *scan*) causes no
 * hits, so it cannot evict the rest of the hot tier. */
#define UNJUSTIFIED_SHARE 4
#define PASSES_PER_HIT    16
/* If a value is read from the cold tier a second time, the limit on passing values rises by this
 * number. So values can pass again after a scan of many keys has used up the limit. The number is
 * small, since a scan also meets values that other clients have just read. */
#define PASSES_PER_MISSED_HIT 2
/* If this many values pass in a row without a hit, a scan is assumed to be running. */
#define SCAN_PASSES_MIN 64

/* The review runs after this many windows in a row with few cold reads, so a short pause between
 * two bursts does not start it. A window without any cold read counts IDLE_WINDOW_WEIGHT times. */
#define CALM_WINDOWS_MIN   30
#define IDLE_WINDOW_WEIGHT 10
/* One step of the review looks at this many buckets at most, which hold about 16,000 keys. */
#define REVIEW_BUCKETS 4096
/* The review takes at most this many records from one hash bucket. The others wait for the next
 * review. */
#define BUCKET_RECORDS_MAX 32

/* ---- Encoding marks, and queueing marked values for promotion ---- */

static uint8_t mark_of(const struct tiers_record *record, uint32_t stored_bytes)
{
    return (uint8_t)(1 + (uint64_t)stored_bytes * PASSING_SIZE / (record->value_len + 1u));
}

static uint32_t stored_bytes_of(const struct tiers_record *record, unsigned mark)
{
    return (uint32_t)((uint64_t)(mark & PASSING_SIZE) * record->value_len / PASSING_SIZE);
}

/* Whether a value with this mark may be promoted before its eviction. A value that was demoted
 * while in memory may not, because it would only be demoted again. */
static bool may_return_early(unsigned mark)
{
    return mark != 0 && (mark & PASSING_DEMOTED) == 0;
}

static uint64_t key_hash_of(const struct tiers_record *record)
{
    return hot_entry_of(record)->node.key_hash;
}

/* Whether the access statistics of a passing value justify moving it to the warm tier. */
static bool has_earned_promotion(struct mover *mover, const struct tiers_record *record,
                                 unsigned mark)
{
    return placer_would_return(mover->tiers, key_hash_of(record), stored_bytes_of(record, mark),
                               record->value_len);
}

static void hint_send(struct mover *mover, enum hint_source source,
                      const struct tiers_record *record)
{
    if (hints_wanted(mover->tiers->hints, source)) {
        hints_add(mover->tiers, source, record);
    }
}

/* Queues a passing value for promotion, takes its mark off, and tells the other nodes. */
static void offer(struct mover *mover, const struct tiers_record *record, unsigned mark)
{
    const uint32_t cold_bytes =
        COLD_RECORD_HEADER_BYTES + record->key_len + stored_bytes_of(record, mark);
    const struct tiers_record *plain = NULL;
    if (tiers_record_open(record, &plain) != 0) {
        return;
    }
    const bool is_queued = mover_offer(mover, plain, cold_bytes);
    tiers_record_release(plain);
    if (!is_queued) {
        return;
    }
    atomic_store(&hot_entry_of(record)->passing, 0);
    atomic_fetch_add(&mover->passing.offered, 1);
    hint_send(mover, HINT_PROMOTED, record);
}

/* ---- Admission, hits and eviction ---- */

static bool marked_admit(struct tiers *tiers, uint64_t key_hash, uint64_t ticket,
                         const struct tiers_record *record, unsigned mark)
{
    /* The mark comes first, since another thread may evict the record at once. */
    atomic_store(&hot_entry_of(record)->passing, (uint8_t)mark);
    if (!hot_admit(tiers->hot, key_hash, record, ticket, false)) {
        atomic_store(&hot_entry_of(record)->passing, 0);
        return false;
    }
    return true;
}

bool passing_admit(struct mover *mover, uint64_t key_hash, uint64_t ticket,
                   const struct tiers_record *record, const struct cold_location *location)
{
    struct tiers *tiers = mover->tiers;
    struct mover_passing *passing = &mover->passing;
    /* No value passes while the hot tier has room: nothing is evicted then, so the value would
     * never be judged. */
    if (!tiers->placement_rule->assisted || atomic_load(&tiers->hot_has_room)) {
        return false;
    }
    const struct tiers_key_use use = placer_cold_use(tiers, key_hash, record, location);
    /* A repeated cold read would have been a hit if the value had passed at its first read. So
     * allow more values to pass. */
    if (use.count > 1 && heat_estimate(tiers->heat, key_hash) > 1) {
        atomic_fetch_add(&passing->earned, PASSES_PER_MISSED_HIT);
    }
    if (passing->entered >= passing->entered_max || use.density < DENSITY_RETURNS ||
        use.stored_bytes > (uint64_t)MEAN_SIZES_MAX * use.mean_bytes) {
        return false;
    }

    if (!marked_admit(tiers, key_hash, ticket, record, mark_of(record, use.stored_bytes))) {
        return false;
    }
    atomic_fetch_add(&passing->entered, 1);
    atomic_fetch_add(&passing->entered_since_hit, 1);
    atomic_store(&passing->has_marks, true);
    return true;
}

bool passing_readmit(struct mover *mover, uint64_t key_hash, uint64_t ticket,
                     const struct tiers_record *record, const struct cold_location *location)
{
    struct tiers *tiers = mover->tiers;
    const struct tiers_key_use use = placer_cold_use(tiers, key_hash, record, location);
    /* If the tiers are of similar size, an early promotion would displace another value in use. */
    const unsigned flags = placer_budgets_rival(tiers) ? PASSING_DEMOTED | PASSING_HIT : 0;
    if (!marked_admit(tiers, key_hash, ticket, record, mark_of(record, use.stored_bytes) | flags)) {
        return false;
    }
    atomic_store(&mover->passing.has_marks, true);
    return true;
}

void mover_passing_demoted(struct mover *mover, const void *key, size_t key_len,
                           const struct warm_item *item)
{
    struct tiers *tiers = mover->tiers;
    if (!tiers->placement_rule->assisted || !mover->placer.memory_rivals) {
        return;
    }
    /* Do not mark a value that is in memory only because of a write or a single list request. It
     * does not deserve a later promotion. */
    const uint64_t key_hash = record_key_hash(TIERS_SPACE_USER, key, key_len);
    const struct tiers_key_use use = tracker_get(heat_tracker(tiers->heat), key_hash);
    if (density_use_is_unread(use) || use.listed) {
        return;
    }
    const struct tiers_record *record = NULL;
    if (hot_peek(tiers->hot, key_hash, TIERS_SPACE_USER, key, key_len, &record) == HOT_MISS) {
        return;
    }
    if (tiers_record_digest(record) == item->digest) {
        const uint8_t mark = mark_of(record, (uint32_t)warm_stored_len(item));
        atomic_store(&hot_entry_of(record)->passing, mark | PASSING_DEMOTED | PASSING_HIT);
    }
    tiers_record_release(record);
}

/* Handles a hit on a passing value. It is never inlined, so that the code of an ordinary hit stays
 * short under link-time optimization. */
__attribute__((noinline)) void passing_hit(struct mover *mover, const struct tiers_record *record)
{
    uint8_t mark = (uint8_t)passing_mark(record);
    if (!may_return_early(mark)) {
        return;
    }
    if ((mark & PASSING_HIT) == 0) {
        if (atomic_compare_exchange_strong(&hot_entry_of(record)->passing, &mark,
                                           (uint8_t)(mark | PASSING_HIT))) {
            atomic_fetch_add(&mover->passing.earned, PASSES_PER_HIT);
            atomic_store(&mover->passing.entered_since_hit, 0);
            hint_send(mover, HINT_WARM, record);
        }
        return;
    }
    if (heat_estimate(mover->tiers->heat, key_hash_of(record)) >= POPULAR_HEAT) {
        offer(mover, record, mark);
    }
}

/* Callback for the eviction of a marked record from the hot tier. Offers the value for promotion if
 * it deserves that. */
static void on_evicted(void *context, const struct tiers_record *record)
{
    struct mover *mover = context;
    const unsigned mark = passing_mark(record);
    if (mark == 0) {
        return;
    }
    /* Promote a value that had a hit and is now evicted by a scan. Otherwise the scan would send
     * its readers back to the hard disk. */
    const bool is_scan_victim =
        (mark & PASSING_HIT) != 0 && mover->passing.entered_since_hit >= SCAN_PASSES_MIN;
    if (is_scan_victim || (mark & PASSING_DEMOTED) != 0 ||
        has_earned_promotion(mover, record, mark)) {
        offer(mover, record, mark);
    }
}

void mover_passing_open(struct mover *mover)
{
    hot_passing_watch(mover->tiers->hot, on_evicted, mover);
}

void mover_passing_close(struct mover *mover)
{
    hot_passing_watch(mover->tiers->hot, NULL, NULL);
}

/* ---- The review: walking through the hot tier to promote marked values early ---- */

/* The passing records of one bucket, each with a reference. */
struct bucket_records {
    const struct tiers_record *records[BUCKET_RECORDS_MAX];
    size_t n;
};

static void bucket_record_take(void *context, uint64_t, const struct tiers_record *record, bool)
{
    struct bucket_records *found = context;
    if (may_return_early(passing_mark(record)) && found->n < BUCKET_RECORDS_MAX) {
        tiers_record_retain(record);
        found->records[found->n++] = record;
    }
}

static void record_review(struct mover *mover, const struct tiers_record *record)
{
    const unsigned mark = passing_mark(record);
    if (mark == 0) {
        return;
    }
    if ((mark & PASSING_HIT) != 0 || has_earned_promotion(mover, record, mark)) {
        offer(mover, record, mark);
    }
}

/* Reviews up to REVIEW_BUCKETS further buckets of the hot tier. Stops early if a batch of
 * promotions is full, or after the last bucket. */
static void review_step(struct mover *mover)
{
    struct mover_passing *passing = &mover->passing;
    for (unsigned step = 0; step < REVIEW_BUCKETS && passing->is_reviewing; step++) {
        struct bucket_records found = {0};
        passing->is_reviewing =
            hot_walk_next(mover->tiers->hot, &passing->review, bucket_record_take, &found);
        if (found.n == 0) {
            continue;
        }
        atomic_store(&passing->has_marks, true);
        for (size_t i = 0; i < found.n; i++) {
            record_review(mover, found.records[i]);
            tiers_record_release(found.records[i]);
        }
        if (mover_promote_is_full(mover)) {
            return;
        }
    }
}

/* Whether the window's share of cold reads was at most half of the configured target. Evictions are
 * then rare, and without a review a passing value could wait days to be judged. */
static bool window_is_calm(const struct controller_window *window)
{
    return 2 * window->reads_cold * 1000 <= window->reads * window->cold_read_permille_max;
}

void mover_passing_window_end(struct mover *mover, const struct controller_window *window)
{
    struct mover_passing *passing = &mover->passing;
    const uint64_t earned = atomic_exchange(&passing->earned, 0);
    passing->justified = number_min(passing->justified + earned, passing->entered);
    passing->entered_max = passing->justified + window->hot_keys / UNJUSTIFIED_SHARE;

    if (!window_is_calm(window)) {
        passing->calm_windows = 0;
        return;
    }
    passing->calm_windows += window->reads_cold == 0 ? IDLE_WINDOW_WEIGHT : 1;
    if (passing->calm_windows < CALM_WINDOWS_MIN) {
        return;
    }
    if (!passing->is_reviewing) {
        passing->is_reviewing = atomic_exchange(&passing->has_marks, false);
    }
    const uint64_t offered = passing->offered;
    review_step(mover);
    if (passing->offered != offered) {
        mover_promote_soon(mover);
    }
}
