/* Reports the keys that a list has read to the storage engine, for its hit rates and for placement.
 * A "folder" list counts as a read of each key, and a "scan" does not (see list_accesses.h).
 *
 * Several calls can share one encoded response. To count those uses too, the response's keys are
 * saved as "notes" in one part of a blob. That part holds a struct sample, and then a struct note
 * and the key for each row. A cold value is saved after its key, so that promoting it needs no
 * second disk read.
 *
 * The access trace gets each key that counts in the hit rates, and what was reported of it.
 */
#include "core/kv/list_accesses.h"

#include "base/clock.h"
#include "base/number.h"
#include "core/kv/call.h"
#include "core/kv/list_sizes.h"
#include "runtime/access_trace/trace.h"
#include "tiers/fit.h"
#include "tiers/lists.h"
#include "tiers/observer.h"

#include <string.h>
#include <xxhash.h>

/* Per-thread rate limit for looking up a list's keys in the engine, which costs half as much as
 * reading the list. Above the limit, only one list in LOOKUP_STRIDE is looked up, and the others
 * only raise their keys' access counts. Cold values are always looked up until they have had a
 * chance to be promoted. */
#define LOOKUPS_PER_MS  2
#define LOOKUP_BURST_MS 16000
#define LOOKUP_STRIDE   64
/* Reporting each key of a shared response to the engine is done only for a sample of the response's
 * uses: the first SAMPLE_FIRST uses, then one in SAMPLE_STRIDE, and any use SAMPLE_PAUSE_MS or more
 * after the last sampled one. */
#define SAMPLE_FIRST    8
#define SAMPLE_STRIDE   64
#define SAMPLE_PAUSE_MS 250
/* While the tiers are roomy, these replace SAMPLE_FIRST and SAMPLE_PAUSE_MS. The stride stays, so
 * that popular folders still get more heat than others. */
#define ROOMY_FIRST    1
#define ROOMY_PAUSE_MS 5000
/* Most keys that are looked up in the engine for one use of a shared response, or for one list that
 * was cancelled while reading. The lookups block the event loop. */
#define STEP_KEYS_MAX 8192
/* A response larger than 1/NOTED_PART of the memory budget is not cached for other requests. So its
 * keys need not be saved for counting those requests' accesses. */
#define NOTED_PART 16
/* A list is "short" if it needs only one response, and its data fits in 1/SHORT_PART of both the
 * hot and the warm tier. A short list can count as a read of each key from its first request on. A
 * longer list must be repeated first. */
#define SHORT_PART 16
/* If a list is cancelled while reading, the values already read from the cold tier are put into the
 * hot tier, so that the client's retry finds them there. They may evict up to 1/STASH_PART of the
 * hot tier. */
#define STASH_PART 4

/* The sampling state of a shared response. All threads that use the response update it without a
 * lock. A lost update only changes which uses are sampled. */
struct sample {
    struct list_part part;
    _Atomic uint64_t n_answers, touched_ms;
    _Atomic size_t next; /* Index of the key at which the next sample begins */
    atomic_bool is_folder;
};

struct note {
    uint32_t key_len;
    uint32_t value_len : 31;
    uint32_t has_value : 1; /* The value follows the key */
};

/* Key accesses that are collected, to be reported to the engine together. */
struct batch {
    struct tiers_reader *reader;
    bool looks_up;
    enum tiers_tier tier; /* The tier from which the keys in `accesses` were read */
    size_t n;
    struct tiers_access accesses[64];
};

/* Returns whether the rate limit allows looking up `n` keys. Above the limit, lists are picked at
 * random, because a fixed stride could match the cycle in which clients read. */
static bool lookups_take(size_t n, uint64_t now_ms)
{
    /* `paid` is the time until which the rate limit is used up, in units of 1/LOOKUPS_PER_MS
     * milliseconds. Each lookup advances it by one. */
    static thread_local uint64_t paid, draws;

    if (paid > (now_ms + LOOKUP_BURST_MS) * LOOKUPS_PER_MS) {
        draws++;
        return XXH3_64bits(&draws, sizeof(draws)) % LOOKUP_STRIDE == 0;
    }
    paid = number_max(paid, now_ms * LOOKUPS_PER_MS) + n;
    return true;
}

static void batch_send(struct batch *batch)
{
    if (batch->looks_up || batch->tier == TIERS_TIER_COLD) {
        tiers_reader_touch(batch->reader, TIERS_SPACE_USER, batch->accesses, batch->n);
    } else {
        tiers_reader_heat_add(batch->reader, batch->tier, batch->accesses, batch->n);
    }
    batch->n = 0;
}

static void batch_add(struct batch *batch, enum tiers_tier tier, struct tiers_access access)
{
    if (batch->n == sizeof(batch->accesses) / sizeof(*batch->accesses) ||
        (tier != batch->tier && !batch->looks_up)) {
        batch_send(batch);
    }
    batch->tier = tier;
    batch->accesses[batch->n++] = access;
}

/* Returns whether the request lists a range of keys with their values. A read of a single key is
 * excluded, because the engine's lookup already counts it as an access. */
bool list_accesses_is_list(const struct kv_range *range, const struct kv_span *span)
{
    return !span->single && !span->empty && !range->keys_only && !range->count_only;
}

static bool is_counted(const struct kv_call *call)
{
    return call->reader != NULL && !call->peeks;
}

/* Returns false for a row that stands for a subfolder in a list with a separator. The keys behind
 * such a row were not read. */
static bool is_key(const struct kv_row *row)
{
    return row->mod_revision != 0;
}

static struct tiers_access access_of(const struct kv_row *row)
{
    return (struct tiers_access){row->key.at, row->key.n, row->value.n > 0 ? row->value.at : "",
                                 row->value.n};
}

/* Returns the size limits for classifying a list. A list counts as a read of each key, which may
 * move its values to a faster tier, only if these values would leave room for others on the SSD or
 * in memory. */
static struct list_limits limits_of(const struct kv_call *call)
{
    const uint64_t hot = tiers_reader_budget(call->reader, TIERS_TIER_HOT);
    const uint64_t warm = tiers_reader_budget(call->reader, TIERS_TIER_WARM);

    return (struct list_limits){.short_bytes = number_min(hot, warm) / SHORT_PART,
                                .folder_bytes = number_max(warm - warm / 4, hot / 2)};
}

static struct list_part part_of(const struct list_accesses_answer *answer)
{
    const struct kv_rows *rows = answer->rows;
    const struct kv_bytes from = answer->span->from, to = answer->span->to;
    struct list_part part = {.name = XXH3_64bits_withSeed(to.at, to.n, answer->filter),
                             .from = list_mark_of(from, to),
                             .last =
                                 list_mark_of(rows->n > 0 ? rows->rows[rows->n - 1].key : from, to),
                             .more = answer->more,
                             .is_unbounded = to.n == 0};

    for (size_t i = 0; i < rows->n; i++) {
        part.bytes += rows->rows[i].key.n + rows->rows[i].value.n;
    }
    if (answer->more && rows->n > 0 && answer->count > rows->n) {
        part.rest_bytes = part.bytes / rows->n * (answer->count - rows->n);
    }
    return part;
}

bool list_accesses_judge(struct kv_call *call, const struct list_accesses_answer *answer)
{
    if (!is_counted(call)) {
        return false;
    }
    const struct list_part part = part_of(answer);
    return list_sizes_note(call->list_sizes, &part, limits_of(call));
}

static void rows_trace(struct access_lane *trace, const struct kv_row *rows, size_t n,
                       enum access_list_effect effect)
{
    access_lane_list_begin(trace, false);
    for (size_t i = 0; i < n; i++) {
        if (is_key(&rows[i])) {
            access_lane_list_key(trace, rows[i].key.at, rows[i].key.n, rows[i].value.n, effect);
        }
    }
}

void list_accesses_count(struct kv_call *call, const struct kv_row *rows, size_t n, bool is_folder)
{
    if (!is_counted(call)) {
        return;
    }
    struct batch batch = {.reader = call->reader,
                          .looks_up = is_folder && lookups_take(n, clock_now_ms())};
    size_t scanned[TIERS_TIER_COLD + 1] = {0};
    for (size_t i = 0; i < n; i++) {
        if (is_folder && is_key(&rows[i])) {
            batch_add(&batch, rows[i].tier, access_of(&rows[i]));
        } else if (is_key(&rows[i])) {
            const struct tiers_access access = access_of(&rows[i]);
            tiers_reader_scan_sample(call->reader, &access);
        }
        scanned[rows[i].tier] += is_key(&rows[i]);
    }
    batch_send(&batch);
    for (enum tiers_tier tier = TIERS_TIER_HOT; !is_folder && tier <= TIERS_TIER_COLD; tier++) {
        tiers_reader_scanned(call->reader, tier, scanned[tier]);
    }
    if (call->trace != NULL) {
        const enum access_list_effect effect =
            batch.looks_up ? ACCESS_LIST_LOOKS_UP : ACCESS_LIST_HEATS;
        rows_trace(call->trace, rows, n, is_folder ? effect : ACCESS_LIST_COUNTS);
    }
}

void list_accesses_abandon(struct kv_call *call, bool is_reading)
{
    const struct fetch *fetch = &call->fetch;

    if (!is_counted(call) || call->range.space != TIERS_SPACE_USER) {
        if (is_reading) {
            tiers_reader_range_cancel(call->reader, &call->range);
        }
        return;
    }
    const bool is_scan = fetch->span.to.n == 0 || fetch->bytes > limits_of(call).folder_bytes;
    uint64_t evict_bytes =
        is_scan ? 0 : tiers_reader_budget(call->reader, TIERS_TIER_HOT) / STASH_PART;
    for (size_t i = 0, n = 0; i < fetch->rows.n && n < STEP_KEYS_MAX; i++) {
        if (fetch->rows.rows[i].tier == TIERS_TIER_COLD) {
            const struct tiers_access access = access_of(&fetch->rows.rows[i]);
            tiers_reader_stash(call->reader, TIERS_SPACE_USER, &access, &evict_bytes);
            n++;
        }
    }
    if (is_reading) {
        tiers_reader_range_abandon(call->reader, &call->range, evict_bytes);
    }
}

/* ---- Responses that several calls share ---- */

bool list_accesses_keys_note(struct kv_call *call, const struct list_accesses_answer *answer)
{
    const struct budget *budget = call->account.budget;
    const struct list_part part = part_of(answer);
    struct kv_page *page = &call->page;
    struct text text = {0};

    for (size_t i = 0; i < answer->rows->n; i++) {
        page->n_keys += is_key(&answer->rows->rows[i]);
    }
    if (page->n_keys == 0 || (budget != NULL && part.bytes > budget_max(budget) / NOTED_PART)) {
        return true;
    }
    if ((page->keys = blob_new(&call->account)) == NULL) {
        return false;
    }
    const struct sample sample = {.part = part};
    (void)text_room(&text, sizeof(sample) +
                               page->n_keys * (sizeof(struct note) + answer->rows->rows->key.n));
    text_add(&text, (const char *)&sample, sizeof(sample));
    for (size_t i = 0; i < answer->rows->n; i++) {
        const struct kv_row *row = &answer->rows->rows[i];
        if (!is_key(row)) {
            continue;
        }
        const bool has_value = row->tier == TIERS_TIER_COLD && row->value.n > 0 && is_counted(call);
        const struct note note = {(uint32_t)row->key.n, (uint32_t)row->value.n, has_value};
        const size_t n = sizeof(note) + note.key_len + (has_value ? row->value.n : 0);
        char *out = text_room(&text, n);
        if (out != NULL) {
            out = mempcpy(mempcpy(out, &note, sizeof(note)), row->key.at, note.key_len);
            if (has_value) {
                memcpy(out, row->value.at, note.value_len);
            }
            text.n += n;
        }
    }
    if (!blob_add(page->keys, &text)) {
        return false;
    }
    blob_complete(page->keys);
    return true;
}

/* Returns the key of the note at *at, and advances *at. The size of the value is set even if the
 * value was not saved. */
static struct tiers_access note_take(const char **at)
{
    struct note note;
    const char *key = *at + sizeof(note);

    memcpy(&note, *at, sizeof(note));
    *at = key + note.key_len + (note.has_value ? note.value_len : 0);
    return (struct tiers_access){key, note.key_len, note.has_value ? key + note.key_len : NULL,
                                 note.value_len};
}

/* Traces a use of a shared response that reports no key to the tiers. */
static void keys_trace(struct access_lane *trace, const struct kv_page *page)
{
    const char *at = page->keys->parts->bytes + sizeof(struct sample);

    access_lane_list_begin(trace, true);
    for (size_t i = 0; i < page->n_keys; i++) {
        const struct tiers_access access = note_take(&at);
        access_lane_list_key(trace, access.key, access.key_len, access.value_len,
                             ACCESS_LIST_COUNTS);
    }
}

/* Returns what batch_send() does with a key of a shared response. */
static enum access_list_effect effect_of(const struct batch *batch, bool is_cold,
                                         const struct tiers_access *access)
{
    if (!batch->looks_up && !is_cold) {
        return ACCESS_LIST_HEATS;
    }
    return access->value != NULL ? ACCESS_LIST_LOOKS_UP : ACCESS_LIST_FETCHES;
}

static void keys_touch(struct kv_call *call, const struct kv_page *page, struct sample *sample)
{
    const size_t first = sample->next, end = number_min(first + STEP_KEYS_MAX, page->n_keys);
    const size_t n_visited = call->trace != NULL ? page->n_keys : end;
    const char *at = (const char *)(sample + 1);
    struct batch batch = {.reader = call->reader,
                          .looks_up = lookups_take(end - first, sample->touched_ms)};

    sample->next = end < page->n_keys ? end : 0;
    if (call->trace != NULL) {
        access_lane_list_begin(call->trace, true);
    }
    for (size_t i = 0; i < n_visited; i++) {
        const struct tiers_access access = note_take(&at);
        enum access_list_effect effect = ACCESS_LIST_COUNTS;
        if (i >= first && i < end) {
            const bool is_cold = access.value != NULL && sample->n_answers <= SAMPLE_STRIDE;
            batch_add(&batch, is_cold ? TIERS_TIER_COLD : TIERS_TIER_HOT, access);
            effect = effect_of(&batch, is_cold, &access);
        }
        if (call->trace != NULL) {
            access_lane_list_key(call->trace, access.key, access.key_len, access.value_len, effect);
        }
    }
    batch_send(&batch);
    tiers_reader_hits_add(call->reader, page->n_keys - (end - first));
}

/* Reports an evenly spaced sample of the page's keys to the observer of reads (tiers/observer.h).
 * The sample has at most TIERS_OBSERVED_SHARE keys, each weighted for the keys that are skipped. */
static void keys_observe(struct tiers_reader *reader, const struct kv_page *page, uint64_t serial)
{
    const uint32_t stride = 1 + (uint32_t)(page->n_keys / TIERS_OBSERVED_SHARE);
    const char *at = page->keys->parts->bytes + sizeof(struct sample);

    for (size_t i = 0; i < page->n_keys; i++) {
        const struct tiers_access access = note_take(&at);
        if ((serial + i) % stride == 0) {
            tiers_reader_observer_tell(reader, &(struct tiers_observed){access.key, access.key_len,
                                                                        TIERS_TIER_HOT, stride});
        }
    }
}

static bool is_under_half(struct tiers_fit_tier tier)
{
    return tier.bytes < tier.moves_from_bytes / 2;
}

bool list_accesses_tiers_are_roomy(const struct tiers_fit *fit)
{
    return fit->tier == TIERS_TIER_HOT && is_under_half(fit->hot) && is_under_half(fit->warm);
}

void list_accesses_count_shared(struct kv_call *call, const struct kv_page *page, bool is_roomy,
                                uint64_t now_ms)
{
    if (page->n_keys == 0 || !is_counted(call)) {
        return;
    }
    if (page->keys == NULL) {
        tiers_reader_scanned(call->reader, TIERS_TIER_HOT, page->n_keys);
        if (call->trace != NULL) {
            access_lane_list_lose(call->trace, page->n_keys);
        }
        return;
    }
    struct sample *sample = (void *)page->keys->parts->bytes;
    const uint64_t serial = ++sample->n_answers;
    const uint64_t n_first = is_roomy ? ROOMY_FIRST : SAMPLE_FIRST;
    const uint64_t pause_ms = is_roomy ? ROOMY_PAUSE_MS : SAMPLE_PAUSE_MS;
    const bool is_sampled =
        serial <= n_first || serial % SAMPLE_STRIDE == 0 || now_ms >= sample->touched_ms + pause_ms;
    if (is_sampled) {
        /* Record the list up to twice in list_sizes, the table of recent lists. A long list counts
         * as a read of each key only when that table sees it again. The use of a shared response is
         * a repetition, even if the table has evicted the list since it was first read. */
        bool is_judged_folder = false;
        for (int i = 0; i < 2 && !is_judged_folder; i++) {
            is_judged_folder = list_sizes_note(call->list_sizes, &sample->part, limits_of(call));
        }
        sample->is_folder = is_judged_folder;
        sample->touched_ms = now_ms;
    }
    const bool is_folder = sample->is_folder;
    if (is_folder && is_sampled) {
        keys_touch(call, page, sample);
        return;
    }
    if (call->trace != NULL) {
        keys_trace(call->trace, page);
    }
    if (!is_folder) {
        tiers_reader_scanned(call->reader, TIERS_TIER_HOT, page->n_keys);
    } else {
        tiers_reader_hits_add(call->reader, page->n_keys);
        if (tiers_reader_observer_draw(call->reader)) {
            keys_observe(call->reader, page, serial);
        }
    }
}
