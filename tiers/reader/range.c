/* Reads the pages of ordered lists of keys asynchronously (tiers_reader_range).
 *
 * 1. A thread of the pool fills the page (reader/page.c), and sorts its cold values by their
 *    location.
 * 2. The reader's thread reads the cold values in that order. Values that lie close together form a
 *    "run", which takes one disk read.
 * 3. The reader's thread passes the page to the caller's callback.
 *
 * Changing threads twice costs more than filling a small page. So the reader's thread fills such a
 * page itself if all that it needs is in memory (tiers_reader_range_quick).
 *
 * Compaction may move a cold record before it is read. A thread of the pool then looks up its new
 * location. If the key has changed meanwhile, that version is gone, and the whole page is filled
 * again from a newer state.
 *
 * Failures: TIERS_BUSY if too many pages are in progress, or if compaction interferes again and
 * again. Errors of the tiers are passed on. Damaged values are reported for repair.
 */
#include "reader/private.h"

#include "base/container.h"
#include "cold/header.h"
#include "cold/read_queue.h"
#include "reader/page.h"
#include "repair/damage.h"
#include "tiers/lists.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define KEYS_MAX 10000
/* Limit of a reader's pages in progress. Pages that may wait for the cold disk are counted
 * separately from the others. */
#define RANGES_MAX 16
/* With this many pages in progress, a further page waits for a busy thread instead of waking
 * another. This does not apply to pages that may wait for a disk. */
#define RANGES_FEW 2
/* Limit of the cold disk reads in flight, for all pages of a reader together. A read of a single
 * key has to wait behind them. So for FEW_RUNS_MS after such a read, the limit is RUNS_MAX_FEW. */
#define RUNS_MAX     32
#define RUNS_MAX_FEW 2
#define FEW_RUNS_MS  2000
/* Limit of the cold bytes in flight, for all pages of a reader together. The last run that is
 * started may exceed it. */
#define COLD_BYTES_MAX (16u << 20)
#define ATTEMPTS_MAX   8
/* Memory of finished pages that a reader keeps for the next ones. */
#define SPARE_BYTES_MAX (512u << 10)

/* What a page waits for. */
enum range_stage {
    RANGE_FILL,   /* The pool is filling the page */
    RANGE_FIND,   /* The pool looks for cold values that have moved */
    RANGE_COLD,   /* The page's cold values are being read */
    RANGE_REPAIR, /* Damaged values are being repaired. Then the pool fills the page again */
    RANGE_DONE
};

/* One page in progress. While a thread of the pool runs the job, only that thread uses `page` and
 * `status`. */
struct range_read {
    struct reader_job job;
    struct range_read *next;
    struct tiers_reader *reader;
    struct tiers_range *range; /* The caller's request, or NULL after a cancel */
    atomic_bool cancelled;     /* Tells the pool's thread of a cancel */
    enum range_stage stage;
    int status;
    unsigned attempts;
    size_t n_submitted; /* How many values of page.cold have been submitted */
    size_t n_reading;   /* Submitted values whose read has not completed */
    uint64_t last_run;  /* reader_ranges.runs_begun when this page last started a run */
    /* The caller has cancelled the page with tiers_reader_range_abandon. The cold values already
     * read are offered to the hot tier, so that a retry is faster. */
    bool is_abandoned;
    uint64_t evict_bytes;
    /* While this struct waits for reuse in reader_ranges.spare: the bytes that it and all later
     * structs of that list hold. */
    size_t spare_bytes;
    struct page page;
    struct page_query query; /* Must be last, because range_new does not clear its key buffers */
};

/* ---- Filling a page on a thread of the pool ---- */

static int places_compare(const void *left, const void *right)
{
    const struct page_cold *a = left, *b = right;
    return cold_location_compare(&a->location, &b->location);
}

/* Fills the page, or looks up its moved cold values again. Then sorts the cold values by location,
 * and prepares their segments for reading. Runs on a thread of the pool. */
static void range_run(struct reader_job *job, struct warm_read *snapshot)
{
    struct range_read *read = container_of(job, struct range_read, job);
    if (read->stage == RANGE_FIND) {
        read->status = page_cold_find(snapshot, &read->query, &read->page);
    }
    if (read->stage == RANGE_FILL || read->status == TIERS_STALE) {
        page_clear(&read->page);
        read->status = page_fill(snapshot, &read->query, &read->cancelled, &read->page);
    }
    struct page_cold *cold = read->page.cold;
    if (read->status == 0 && read->page.n_cold > 1) {
        qsort(cold, read->page.n_cold, sizeof(*cold), places_compare);
    }
    for (size_t i = 0; i < read->page.n_cold && read->status == 0; i++) {
        if (i == 0 || cold[i].location.segment != cold[i - 1].location.segment) {
            read->status = cold_segment_prepare(read->query.tiers->cold, cold[i].location.segment);
        }
    }
}

static void range_returned(struct reader_job *job)
{
    struct range_read *read = container_of(job, struct range_read, job);
    if (read->status == TIERS_CORRUPT && read->page.n_damaged == 0) {
        damage_index_note(read->query.tiers);
    }
    read->stage = read->status == 0 ? RANGE_COLD : RANGE_DONE;
    read->n_submitted = 0;
}

static int range_submit(struct range_read *read, enum range_stage stage)
{
    const bool may_follow = !read->query.reads_cold && read->query.space == TIERS_SPACE_USER &&
                            read->reader->ranges.n[false] >= RANGES_FEW &&
                            residency_assumed(&read->reader->tiers->residency);
    read->stage = stage;
    read->job = (struct reader_job){.inbox = &read->reader->inbox,
                                    .run = range_run,
                                    .returned = range_returned,
                                    .may_follow = may_follow,
                                    .is_long = true,
                                    .is_cold = read->query.reads_cold};
    return reader_pool_submit(read->reader->tiers->reader_pool, &read->job) ? 0 : TIERS_BUSY;
}

/* ---- Reading cold values ---- */

static int cold_failed(struct range_read *read, const struct page_cold *cold, int status)
{
    if (!reader_is_damage(read->reader, status, read->query.awaits_repairs)) {
        return status;
    }
    const int error = page_value_repair(&read->page, &read->query, cold);
    return error == TIERS_CORRUPT ? status : error;
}

static void cold_done(void *owner, int status, const struct cold_item *item)
{
    struct page_cold *cold = owner;
    struct range_read *read = cold->owner;
    struct tiers_reader *reader = read->reader;
    read->n_reading--;
    reader->ranges.n_cold--;
    reader->ranges.n_runs -= cold->begins_run;
    reader->ranges.cold_bytes -= cold->location.bytes;
    if (status == 0) {
        status = page_value_put(&read->page, &read->query, cold, item->value, item->value_len);
    } else {
        status = cold_failed(read, cold, status);
    }
    if (read->status == 0) {
        read->status = status;
    }
}

/* Returns the index after the run that begins at page->cold[first]. The values of a run lie close
 * enough together for one disk read. A run does not end within a pack. */
static size_t run_end(const struct page *page, size_t first)
{
    const struct cold_location *begin = &page->cold[first].location;
    size_t end = first + 1;
    for (; end < page->n_cold && end - first < READER_RANGE_DEPTH / 2; end++) {
        const struct cold_location *last = &page->cold[end - 1].location;
        const struct cold_location *next = &page->cold[end].location;
        if (next->segment != begin->segment ||
            next->offset > last->offset + last->bytes + COLD_READ_GAP_BYTES ||
            next->offset + next->bytes >
                cold_align_down(begin->offset) + COLD_READ_MERGED_BYTES_MAX) {
            break;
        }
    }
    size_t whole = end;
    while (whole > first && whole < page->n_cold &&
           cold_location_compare(&page->cold[whole - 1].location, &page->cold[whole].location) ==
               0) {
        whole--;
    }
    return whole > first ? whole : end;
}

/* Submits the reads of the page's cold values up to, but not including, index `end`. Returns false
 * if the cold reader has no room for all of them. */
static bool run_submit(struct range_read *read, size_t end)
{
    struct reader_ranges *ranges = &read->reader->ranges;
    cold_reader_hold(read->reader->cold_reader);
    for (bool is_first = true; read->status == 0 && read->n_submitted < end; read->n_submitted++) {
        struct page_cold *cold = &read->page.cold[read->n_submitted];
        const struct tiers_row *row = &read->page.rows[cold->row];
        cold->owner = read;
        cold->begins_run = is_first;
        int error =
            cold_reader_submit(read->reader->cold_reader, &cold->location, read->query.space,
                               row->key, row->key_len, row->meta.mod_revision, cold_done, cold);
        if (error == TIERS_BUSY) {
            return false;
        }
        if (error == 0) {
            read->n_reading++;
            ranges->n_cold++;
            ranges->n_runs += is_first;
            ranges->cold_bytes += cold->location.bytes;
            is_first = false;
        } else if (error != TIERS_STALE) {
            read->status = cold_failed(read, cold, error);
        }
    }
    return true;
}

/* Returns the page that may start the next run, or NULL if no page has a run left. The pages take
 * turns, so that a short page does not wait for all of a long one. */
static struct range_read *run_choose(const struct reader_ranges *ranges)
{
    struct range_read *chosen = NULL;
    for (struct range_read *read = ranges->first; read != NULL; read = read->next) {
        if (read->stage == RANGE_COLD && read->range != NULL && read->status == 0 &&
            read->n_submitted < read->page.n_cold &&
            (chosen == NULL || read->last_run < chosen->last_run)) {
            chosen = read;
        }
    }
    return chosen;
}

/* Starts as many runs as the limits allow. A run has at most READER_RANGE_DEPTH / 2 values, so it
 * always fits while half of that depth is free. */
static void cold_submit(struct reader_ranges *ranges)
{
    struct range_read *read = run_choose(ranges);
    if (read == NULL) {
        return;
    }
    const struct tiers *tiers = read->reader->tiers;
    const uint64_t get_ms = atomic_load_explicit(&tiers->cold_get_ms, memory_order_relaxed);
    const size_t runs_max =
        get_ms != 0 && engine_now_ms(tiers) < get_ms + FEW_RUNS_MS ? RUNS_MAX_FEW : RUNS_MAX;
    while (read != NULL && ranges->n_cold <= READER_RANGE_DEPTH / 2 && ranges->n_runs < runs_max &&
           ranges->cold_bytes < COLD_BYTES_MAX &&
           run_submit(read, run_end(&read->page, read->n_submitted))) {
        read->last_run = ++ranges->runs_begun;
        read = run_choose(ranges);
    }
}

/* Reduces page->cold to the values that are still missing because compaction has moved them, and
 * has the pool look them up again. If no value is missing, the page is done. */
static void stale_find(struct range_read *read)
{
    struct page *page = &read->page;
    size_t n = 0;
    for (size_t i = 0; i < page->n_cold; i++) {
        if (page->rows[page->cold[i].row].value == NULL) {
            page->cold[n++] = page->cold[i];
        }
    }
    page->n_cold = n;
    /* Write read->status only on failure: after a successful submit, the pool's thread owns it. */
    if (n > 0 && (++read->attempts == ATTEMPTS_MAX || range_submit(read, RANGE_FIND) != 0)) {
        read->status = TIERS_BUSY;
        read->stage = RANGE_DONE;
    } else if (n == 0) {
        read->stage = RANGE_DONE;
    }
}

static void cold_advance(struct range_read *read)
{
    if (read->n_reading > 0) {
        return;
    }
    if (read->range == NULL || read->status != 0) {
        read->stage = RANGE_DONE;
    } else if (read->n_submitted == read->page.n_cold && read->page.n_awaited > 0) {
        read->stage = RANGE_REPAIR;
    } else if (read->n_submitted == read->page.n_cold) {
        stale_find(read);
    }
}

/* ---- Waiting for a repair ---- */

static void damage_count(struct range_read *read)
{
    engine_count(&read->reader->counters.checksum_errors, read->page.n_damaged);
    read->page.n_damaged = 0;
}

static void repair_advance(struct range_read *read)
{
    damage_count(read);
    if (read->range == NULL) {
        read->stage = RANGE_DONE;
    } else if (damage_await(read->query.tiers, read->page.awaited_digest, NULL) != TIERS_PENDING &&
               range_submit(read, RANGE_FILL) != 0) {
        read->status = TIERS_BUSY;
        read->stage = RANGE_DONE;
    }
}

/* ---- Starting, cancelling and finishing pages, on the reader's thread ---- */

static void range_free(struct range_read *read)
{
    page_free(&read->page);
    free(read);
}

static void range_recycle(struct reader_ranges *ranges, struct range_read *read)
{
    read->next = ranges->spare;
    read->spare_bytes = sizeof(*read) + page_clear(&read->page) +
                        (read->next != NULL ? read->next->spare_bytes : 0);
    if (read->spare_bytes > SPARE_BYTES_MAX) {
        range_free(read);
    } else {
        ranges->spare = read;
    }
}

/* Creates the state for reading one page, with a copy of the request. Reuses a spare struct if
 * there is one. Returns NULL if out of memory. */
static struct range_read *range_new(struct tiers_reader *reader, struct tiers_range *range,
                                    bool reads_cold)
{
    struct range_read *read = reader->ranges.spare;
    struct page page = {0};
    if (read != NULL) {
        reader->ranges.spare = read->next;
        page = read->page;
    } else if ((read = malloc(sizeof(*read))) == NULL) {
        return NULL;
    }
    /* Clear everything except the key buffers, which take kilobytes. */
    memset(read, 0, offsetof(struct range_read, query.from));
    read->reader = reader;
    read->range = range;
    read->page = page;
    read->query.tiers = reader->tiers;
    read->query.space = range->space;
    read->query.keys_max = range->keys_max;
    read->query.bytes_max = range->bytes_max;
    read->query.values = range->values;
    read->query.from_len = range->from_len;
    read->query.to_len = range->to_len;
    read->query.awaits_repairs = reader->awaits_repairs;
    read->query.reads_cold = reads_cold;
    page_options_set(&read->query, &range->options);
    if (range->from_len > 0) {
        memcpy(read->query.from, range->from, range->from_len);
    }
    if (range->to_len > 0) {
        memcpy(read->query.to, range->to, range->to_len);
    }
    return read;
}

static bool range_is_valid(const struct tiers_range *range)
{
    return (range->space == TIERS_SPACE_USER || range->space == TIERS_SPACE_SYSTEM) &&
           engine_key_fits(range->from_len) && engine_key_fits(range->to_len) &&
           range->keys_max >= 1 && range->keys_max <= KEYS_MAX &&
           range->options.contains.len <= TIERS_CONTAINS_BYTES_MAX &&
           range->options.separator.len <= TIERS_LONG_KEY_BYTES_MAX;
}

static void results_set(struct tiers_range *range, const struct range_read *read)
{
    range->rows = read->status == 0 ? read->page.rows : NULL;
    range->n = read->status == 0 ? read->page.n : 0;
    range->more = read->page.more;
    range->position = read->page.position;
}

static int range_begin(struct tiers_reader *reader, struct tiers_range *range, bool reads_cold)
{
    if (!range_is_valid(range) || range->done == NULL) {
        return TIERS_INVALID;
    }
    if (reader->ranges.n[reads_cold] == RANGES_MAX) {
        return TIERS_BUSY;
    }
    struct range_read *read = range_new(reader, range, reads_cold);
    if (read == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = range_submit(read, RANGE_FILL);
    if (error) {
        range_recycle(&reader->ranges, read);
        return error;
    }
    struct range_read **last = &reader->ranges.first;
    while (*last != NULL) {
        last = &(*last)->next;
    }
    *last = read;
    reader->ranges.n[reads_cold]++;
    range->operation_ = read;
    return 0;
}

int tiers_reader_range(struct tiers_reader *reader, struct tiers_range *range)
{
    return range_begin(reader, range, range->values && !range->options.skips_cold);
}

int tiers_reader_range_warm(struct tiers_reader *reader, struct tiers_range *range)
{
    return range_begin(reader, range, false);
}

/* Returns whether the index may be assumed to be in memory (residency.h). The range's first key is
 * probed like that of a look-up, so that lists alone can end the assumption, or keep it off. */
static bool range_is_at_hand(struct tiers_reader *reader, const struct tiers_range *range)
{
    const struct residency *residency = &reader->tiers->residency;
    const struct reader_query first = {
        .space = range->space, .key = range->from, .key_len = range->from_len};

    if (!residency_fits(residency) || warm_read_refresh(reader->warm_read) != 0) {
        return false;
    }
    const bool is_at_hand = reader_warm_at_hand(reader, &first);
    warm_read_end(reader->warm_read);
    return is_at_hand && residency_assumed(residency);
}

bool tiers_reader_range_quick(struct tiers_reader *reader, struct tiers_range *range)
{
    const struct tiers_range_options *options = &range->options;
    struct reader_ranges *ranges = &reader->ranges;

    /* With these options, a page of few rows may pass many keys. */
    if (options->separator.len > 0 || options->last > 0 || options->created_max > 0) {
        return false;
    }
    if (!range_is_valid(range) || range->from_len == 0 || !range_is_at_hand(reader, range)) {
        return false;
    }
    if (ranges->quick != NULL) {
        range_recycle(ranges, ranges->quick);
    }
    struct range_read *read = ranges->quick = range_new(reader, range, false);
    if (read == NULL) {
        return false;
    }
    read->query.is_quick = true;
    read->status = page_fill(reader->warm_read, &read->query, &read->cancelled, &read->page);
    results_set(range, read);
    return read->status == 0;
}

void tiers_reader_range_cancel(struct tiers_reader *reader, struct tiers_range *range)
{
    struct range_read *read = range->operation_;
    assert(read != NULL && read->reader == reader && read->range == range);
    read->range = NULL;
    atomic_store(&read->cancelled, true);
    range->operation_ = NULL;
}

void tiers_reader_range_abandon(struct tiers_reader *reader, struct tiers_range *range,
                                uint64_t evict_bytes)
{
    struct range_read *read = range->operation_;
    tiers_reader_range_cancel(reader, range);
    read->is_abandoned = true;
    read->evict_bytes = evict_bytes;
}

size_t tiers_reader_range_seeks(const struct tiers_reader *reader)
{
    return reader->ranges.seeks;
}

static void values_stash(struct range_read *read)
{
    for (size_t i = 0; i < read->page.n; i++) {
        const struct tiers_row *row = &read->page.rows[i];
        if (row->tier == TIERS_TIER_COLD && row->value != NULL) {
            const struct tiers_access access = {row->key, row->key_len, row->value, row->value_len};
            tiers_reader_stash(read->reader, read->query.space, &access, &read->evict_bytes);
        }
    }
}

/* Advances the pages in progress, and removes and returns the first one that is done. Returns NULL
 * if no page is done. */
static struct range_read *range_take(struct reader_ranges *ranges)
{
    cold_submit(ranges);
    for (struct range_read **at = &ranges->first; *at != NULL; at = &(*at)->next) {
        struct range_read *read = *at;
        if (read->stage == RANGE_COLD) {
            cold_advance(read);
        }
        if (read->stage == RANGE_REPAIR) {
            repair_advance(read);
        }
        if (read->stage == RANGE_DONE) {
            damage_count(read);
            *at = read->next;
            ranges->n[read->query.reads_cold]--;
            return read;
        }
    }
    return NULL;
}

void reader_ranges_complete(struct tiers_reader *reader)
{
    struct range_read *read = NULL;
    while ((read = range_take(&reader->ranges)) != NULL) {
        struct tiers_range *range = read->range;
        if (range != NULL) {
            results_set(range, read);
            range->operation_ = NULL;
            reader->ranges.seeks = read->page.seeks;
            range->done(range, read->status);
        } else if (read->is_abandoned) {
            values_stash(read);
        }
        range_recycle(&reader->ranges, read);
    }
}

void reader_ranges_cancel(struct tiers_reader *reader)
{
    for (struct range_read *read = reader->ranges.first; read != NULL; read = read->next) {
        read->range = NULL;
        atomic_store(&read->cancelled, true);
    }
}

void reader_ranges_free(struct tiers_reader *reader)
{
    if (reader->ranges.quick != NULL) {
        range_free(reader->ranges.quick);
        reader->ranges.quick = NULL;
    }
    while (reader->ranges.first != NULL) {
        struct range_read *read = reader->ranges.first;
        reader->ranges.first = read->next;
        range_free(read);
    }
    while (reader->ranges.spare != NULL) {
        struct range_read *read = reader->ranges.spare;
        reader->ranges.spare = read->next;
        range_free(read);
    }
}
