/* The changes by key: beside a model, and what they cost. */
#include "lib/test.h"

#include "base/key.h"
#include "history/history.h"
#include "history/query/page.h"
#include "history/versions/kept.h"
#include "tiers/kept.h"
#include "tiers/purge.h"
#include "tiers/replaced.h"
#include "unit/history/keeper.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct story story;
static struct keeper keeper;
static struct history_changes answer;
static bool is_disk_slow;
static struct {
    char text[40];
    unsigned number;
} keys[STORY_KEYS]; /* In their order */
/* What the pages have met. */
static struct {
    size_t cuts, shelved, erased, absent, of_closed_periods;
} seen;

static int texts_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    story.batch_every = 12;
    for (unsigned i = 0; i < STORY_KEYS; i++) {
        story_key(keys[i].number = i, keys[i].text);
    }
    qsort(keys, STORY_KEYS, sizeof(*keys), texts_compare);
    memset(&seen, 0, sizeof(seen));
    return result;
}

static int all_close(void **state)
{
    history_changes_free(&answer);
    keeper_close(&keeper);
    story_close(&story);
    return temp_folder_tear_down(state);
}

static void ask(const char *from, const char *to, uint64_t after, uint64_t upto, size_t keys_max,
                size_t bytes_max, enum history_detail detail)
{
    keeper.period.page_ms = is_disk_slow ? 0 : UINT32_MAX;
    history_changes_free(&answer);
    answer = (struct history_changes){.kind = HISTORY_PAGE,
                                      .from_len = strlen(from),
                                      .to_len = strlen(to),
                                      .after = after,
                                      .bytes_max = bytes_max,
                                      .with_erased = true,
                                      .keys_max = keys_max,
                                      .detail = detail};
    memcpy(answer.from, from, answer.from_len);
    memcpy(answer.to, to, answer.to_len);
    assert_int_equal(history_changes_find(&keeper.period, &answer, upto), 0);
    assert_true(answer.is_by_key && answer.upto == upto && answer.n <= keys_max);
}

/* ---- The model ---- */

/* The last change of a key up to that revision. SIZE_MAX: there is none. */
static size_t change_at(unsigned key, uint64_t revision)
{
    size_t i = story.n_changes - 1;
    while (i != SIZE_MAX && (story.changes[i].key != key || story.changes[i].revision > revision)) {
        i--;
    }
    return i;
}

static uint64_t revision_after(unsigned key, uint64_t revision)
{
    for (size_t i = 0; i < story.n_changes; i++) {
        if (story.changes[i].key == key && story.changes[i].revision > revision) {
            return story.changes[i].revision;
        }
    }
    return UINT64_MAX;
}

static void change_check(const struct history_change *change, unsigned key)
{
    const size_t then = change_at(key, answer.after);
    const struct history_change *previous = change->previous;
    const bool existed = then != SIZE_MAX && !story.changes[then].record->tombstone;
    assert_int_equal(change->existed, existed);
    seen.absent += !existed;
    if (!existed || answer.detail == HISTORY_EXISTENCE || keeper_has_erased(&keeper, then)) {
        seen.erased += existed && answer.detail != HISTORY_EXISTENCE;
        assert_null(previous);
        return;
    }
    const struct tiers_record *record = story.changes[then].record;
    assert_non_null(previous);
    assert_int_equal(previous->revision, story.changes[then].revision);
    assert_int_equal(previous->value_len, record->value_len);
    if (answer.detail == HISTORY_VALUES) {
        assert_memory_equal(previous->value, tiers_record_value(record), record->value_len);
    } else {
        assert_null(previous->value);
    }
    seen.shelved += previous->revision <= volume_series_begin(&keeper.period.journal);
}

static void page_check(void)
{
    struct random *random = &story.random;
    const uint64_t begin = period_oldest(&keeper.period) - 1, end = period_end(&keeper.period);
    if (begin >= end) {
        return;
    }
    const uint64_t after = begin + random_below(random, end - begin);
    const uint64_t upto = end - random_below(random, end - after) / 2;
    const size_t first = random_below(random, STORY_KEYS);
    const size_t last = first + 1 + random_below(random, STORY_KEYS - first);
    ask(keys[first].text, last < STORY_KEYS ? keys[last].text : "", after, upto,
        1 + random_below(random, STORY_KEYS), 1 + random_below(random, 3000),
        (enum history_detail)random_below(random, 3));
    size_t n = 0, value_bytes = 0;
    for (size_t i = first; i < last; i++) {
        const uint64_t revision = revision_after(keys[i].number, after);
        if (revision > upto) {
            continue;
        }
        if (n == answer.n) {
            assert_true(answer.is_cut && n > 0);
            seen.cuts++;
            return;
        }
        const struct history_change *change = &answer.changes[n++];
        assert_int_equal(
            key_compare(change->key, change->key_len, keys[i].text, strlen(keys[i].text)), 0);
        assert_int_equal(change->revision, revision);
        change_check(change, keys[i].number);
        value_bytes += change->previous != NULL && change->previous->value != NULL
                           ? change->previous->value_len
                           : 0;
        assert_true(n == 1 || value_bytes <= answer.bytes_max);
    }
    assert_true(n == answer.n && !answer.is_cut);
    seen.of_closed_periods += after < volume_series_begin(&keeper.period.journal);
}

static void go_on(unsigned n_entries)
{
    for (unsigned i = 0; i < n_entries; i++) {
        story_go_on(&story);
        keeper_follow(&keeper);
        for (unsigned k = 0; k < 4; k++) {
            page_check();
        }
    }
}

/* Adds an entry that puts the key. The history takes it without a trim. */
static void key_put(unsigned key)
{
    char text[40];
    const struct command_op op = {
        .type = COMMAND_OP_PUT, .key = text, .key_len = story_key(key, text), .value = ""};
    story_tell(&story, COMMAND_WRITE, &op, 1, 1);
    keeper_take(&keeper);
}

/* Erases the keys below app1, and checks a page with an erased version at once. Random pages may
 * never meet one: if the story resets the cluster next, it skips a million revisions, and nearly
 * all pages begin among those. */
static void erasure_begin(void)
{
    enum { KEY_OF_APP1 = 1 };
    const struct history_span erased = {"app1", "app2", 4, 4};
    key_put(KEY_OF_APP1);
    key_put(KEY_OF_APP1);
    const uint64_t end = period_end(&keeper.period);
    erasures_add(&keeper.erasing.waiting, 1, end, story.last, &erased);
    for (unsigned i = 0; i < STORY_KEYS; i++) {
        keeper.erased[keys[i].number] = keys[i].text[3] == '1' ? end : 0;
    }
    ask("", "", end - 1, end, STORY_KEYS, 3000, HISTORY_VALUES);
    assert_int_equal(answer.n, 1);
    change_check(&answer.changes[0], KEY_OF_APP1);
}

TEST_WITH(pages_are_those_of_the_model, all_open, all_close)
{
    keeper_open(&keeper, &story, "history", 384u << 10);
    for (unsigned i = 0; i < 20 && (i < 3 || seen.shelved < 20); i++) {
        go_on(100);
    }
    keeper_reopen(&keeper);
    erasure_begin();
    go_on(20);
    for (unsigned n = 0; erasing_is_due(&keeper.erasing, &keeper.period); n++) {
        assert_true(n < 100000);
        assert_int_equal(erasing_step(&keeper.erasing, &keeper.period, 0), 0);
    }
    go_on(20);
    assert_true(seen.cuts > 0);
    assert_true(seen.shelved > 0);
    assert_true(seen.erased > 0);
    assert_true(seen.absent > 0);
}

TEST_WITH(pages_pass_through_closed_periods_that_touch, all_open, all_close)
{
    keeper_open(&keeper, &story, "history", 64u << 20);
    for (unsigned i = 0; i < 3; i++) {
        go_on(30);
        keeper_skip(&keeper);
    }
    go_on(30);
    assert_true(seen.of_closed_periods > 0);
}

/* ---- The work ---- */

#define ENTRIES    4
#define ENTRY_KEYS 500

/* Neighbouring keys lie in different entries. */
TEST_WITH(a_page_reads_each_entry_once_and_no_other, all_open, all_close)
{
    static char texts[ENTRY_KEYS][40];
    static struct command_op ops[ENTRY_KEYS];
    const struct volume_entry_reader *reader = &keeper.period.journal.reader;
    keeper_open(&keeper, &story, "history", 64u << 20);
    story_go_on(&story); /* Raises the cluster's version */
    for (unsigned entry = 0; entry < ENTRIES; entry++) {
        for (unsigned i = 0; i < ENTRY_KEYS; i++) {
            const int n = snprintf(texts[i], 40, "many/%05u/0", i * ENTRIES + entry);
            ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                         .key = texts[i],
                                         .key_len = (size_t)n,
                                         .value = "v",
                                         .value_len = 1};
        }
        story_tell(&story, COMMAND_WRITE, ops, 1, ENTRY_KEYS);
        keeper_follow(&keeper);
        assert_int_equal(entry == 1 ? volume_series_finish(&keeper.period.journal) : 0, 0);
    }
    const uint64_t good = period_end(&keeper.period);
    ops[0] = (struct command_op){.type = COMMAND_OP_DELETE_RANGE,
                                 .key = "many/",
                                 .key_len = 5,
                                 .value = "many0",
                                 .value_len = 5};
    story_tell(&story, COMMAND_TXN, ops, 1, 1);
    keeper_follow(&keeper);
    const struct {
        size_t n;
        enum history_detail detail;
        uint64_t n_loads;
    } cases[] = {
        {2, HISTORY_VALUES, 2}, {1000, HISTORY_VALUES, ENTRIES}, {1000, HISTORY_EXISTENCE, 1}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const uint64_t n_loads = reader->n_loads;
        ask("many/00100", "", good, good + 1, cases[i].n, 1u << 20, cases[i].detail);
        assert_int_equal(answer.n, cases[i].n);
        assert_true(answer.is_cut);
        assert_int_equal(answer.changes[answer.n - 1].previous != NULL,
                         cases[i].detail == HISTORY_VALUES);
        assert_in_range(reader->n_loads - n_loads, 1, cases[i].n_loads);
    }
}

/* The index by key is spoilt, so a page that passed its rows would find no change. */
TEST_WITH(a_page_of_few_changes_passes_no_other_row, all_open, all_close)
{
    static char texts[ENTRY_KEYS][40];
    static struct command_op ops[ENTRY_KEYS];
    keeper_open(&keeper, &story, "history", 64u << 20);
    story_go_on(&story);
    for (unsigned i = 0; i < ENTRY_KEYS; i++) {
        const int n = snprintf(texts[i], 40, "many/%05u/0", i);
        ops[i] = (struct command_op){
            .type = COMMAND_OP_PUT, .key = texts[i], .key_len = (size_t)n, .value = ""};
    }
    story_tell(&story, COMMAND_WRITE, ops, 1, ENTRY_KEYS);
    keeper_follow(&keeper);
    const uint64_t after = period_end(&keeper.period);
    story_tell(&story, COMMAND_WRITE, &ops[ENTRY_KEYS / 2], 1, 1);
    keeper_follow(&keeper);

    struct rows *rows = &keeper.period.journal.writer.rows;
    size_t n;
    assert_non_null(rows_sorted(rows, &n));
    memset(rows->order, 0, n * sizeof(*rows->order));
    ask("", "", after, after + 1, ENTRY_KEYS, 1u << 20, HISTORY_EXISTENCE);
    assert_int_equal(answer.n, 1);
    assert_int_equal(answer.changes[0].key_len, strlen(texts[ENTRY_KEYS / 2]));
    assert_memory_equal(answer.changes[0].key, texts[ENTRY_KEYS / 2], answer.changes[0].key_len);
    assert_true(answer.changes[0].existed);
}

/* ---- Versions that the engine keeps ---- */

static void version_keep(void *context, const struct tiers_record *by, uint64_t revision,
                         const struct tiers_record *record, bool is_durable)
{
    assert_true(tiers_keep(story.tiers));
}

static void all_put(char letter)
{
    static char value[1000];
    struct command_op ops[STORY_KEYS];
    memset(value, letter, sizeof(value));
    for (size_t i = 0; i < STORY_KEYS; i++) {
        ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                     .key = keys[i].text,
                                     .key_len = strlen(keys[i].text),
                                     .value = value,
                                     .value_len = sizeof(value)};
    }
    story_tell(&story, COMMAND_WRITE, ops, 1, STORY_KEYS);
    assert_int_equal(tiers_flush(story.tiers), 0);
}

/* Replaces all keys. Returns the revision before that. */
static uint64_t all_keep(void)
{
    struct volume_series *series = &keeper.period.journal;
    keeper_open(&keeper, &story, "history", 64u << 20);
    story_go_on(&story);
    all_put('a');
    keeper_skip(&keeper);
    const uint64_t good = period_end(&keeper.period);
    keeper.period.tiers = story.tiers;
    tiers_keep_begin(story.tiers);
    tiers_keep_limit(story.tiers, 1u << 20);
    tiers_apply_observe_replaced(story.tiers, good, version_keep, NULL);
    all_put('b');
    const struct log_entry *outcome = &story.outcomes[story.last];
    assert_int_equal(volume_series_add(series, story.last, &story.entries[story.last],
                                       outcome->payload, outcome->bytes),
                     0);
    return good;
}

TEST_WITH(a_page_has_the_versions_that_the_engine_keeps, all_open, all_close)
{
    const uint64_t good = all_keep();
    for (size_t n = 10; n <= STORY_KEYS; n += 10) {
        ask("", "", good, good + 1, STORY_KEYS, n * 1000, HISTORY_VALUES);
        assert_in_range(answer.n, n / 2, n);
        assert_int_equal(answer.is_cut, n < STORY_KEYS);
        for (size_t i = 0; i < answer.n; i++) {
            change_check(&answer.changes[i], keys[i].number);
        }
    }
    /* A slow page is cut, and so is the next one. A quick one lets them grow. */
    for (size_t page = 0; page < 3; page++) {
        is_disk_slow = page == 0;
        ask("", "", good, good + 1, STORY_KEYS, 1u << 20, HISTORY_VALUES);
        assert_int_equal(answer.n, page < 2 ? PAGE_KEYS_SLOW : STORY_KEYS);
        assert_int_equal(answer.is_cut, page < 2);
        for (size_t i = 0; i < answer.n; i++) {
            change_check(&answer.changes[i], keys[i].number);
        }
    }
}

typedef typeof(tiers_kept_read) kept_reader;
kept_reader kept_read_real __asm__("__real_tiers_kept_read");
kept_reader kept_read_counted __asm__("__wrap_tiers_kept_read");
static size_t n_values_read;

size_t kept_read_counted(struct tiers *tiers, const struct tiers_kept *versions, size_t n,
                         void (*take)(void *context, size_t i, int status,
                                      const struct tiers_record *record),
                         void *context)
{
    const size_t n_read = kept_read_real(tiers, versions, n, take, context);
    n_values_read += n_read;
    return n_read;
}

TEST_WITH(a_page_without_values_reads_none_from_the_engine, all_open, all_close)
{
    const uint64_t good = all_keep();
    for (int values = 0; values < 2; values++) {
        n_values_read = 0;
        ask("", "", good, good + 1, STORY_KEYS, 1u << 20,
            values ? HISTORY_VALUES : HISTORY_METADATA);
        assert_int_equal(answer.n, STORY_KEYS);
        for (size_t i = 0; i < answer.n; i++) {
            change_check(&answer.changes[i], keys[i].number);
        }
        assert_int_equal(n_values_read, values ? STORY_KEYS : 0);
    }
}

static bool all_are_released(void)
{
    struct tiers_kept_status status;
    tiers_kept_count(story.tiers, &status);
    return status.n == status.n_releasing;
}

TEST_WITH(a_version_is_stored_once_although_a_stop_prevents_its_release, all_open, all_close)
{
    const struct history_place *shelved = &keeper.period.replaced.series.writer.place;
    struct kept_fetch fetch = {0};
    (void)all_keep();
    for (size_t i = 0; i < 1000 && shelved->revision == 0; i++) {
        assert_int_equal(kept_fetch_step(&fetch, &keeper.period, 0, STEP_UNLIMITED), 0);
    }
    assert_false(all_are_released());
    kept_fetch_close(&fetch);
    for (size_t i = 0; i < 1000 && !all_are_released(); i++) {
        assert_int_equal(kept_fetch_step(&fetch, &keeper.period, 0, STEP_UNLIMITED), 0);
    }
    kept_fetch_close(&fetch);
    assert_int_equal(shelved->revision, STORY_KEYS);
}

/* The history has finished erasure 1, but a crash has made the engine forget it. */
TEST_WITH(no_version_is_fetched_until_the_engine_knows_of_all_finished_erasures, all_open,
          all_close)
{
    const struct history_place *shelved = &keeper.period.replaced.series.writer.place;
    struct kept_fetch fetch = {0};
    (void)all_keep();
    for (size_t i = 0; i < 1000; i++) {
        assert_int_equal(kept_fetch_step(&fetch, &keeper.period, 1, STEP_UNLIMITED), 0);
    }
    assert_int_equal(shelved->revision, 0);

    assert_int_equal(tiers_purge(story.tiers, 1, "other", 5, "others", 6), 0);
    for (size_t i = 0; i < 1000 && !all_are_released(); i++) {
        assert_int_equal(kept_fetch_step(&fetch, &keeper.period, 1, STEP_UNLIMITED), 0);
    }
    kept_fetch_close(&fetch);
    assert_int_equal(shelved->revision, STORY_KEYS);
}
