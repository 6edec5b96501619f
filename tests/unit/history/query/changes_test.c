/* A query for changes pauses as often as it can, and the history changes in between. Its answer
 * must agree with the one that it would have got at once. */
#include "lib/test.h"

#include "history/history.h"
#include "unit/history/keeper.h"

#include <string.h>

#define LIMIT       (384u << 10)
#define ENTRIES_MAX 1500
#define STEPS_MAX   100000

static struct story story;
static struct keeper keeper;
static struct history_changes at_once, paused;
/* What the queries have met. */
static struct {
    size_t pauses, drops, rearrangements, overtaken, previous;
} seen;

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    keeper_open(&keeper, &story, "history", LIMIT);
    memset(&seen, 0, sizeof(seen));
    return result;
}

static int all_close(void **state)
{
    history_changes_free(&at_once);
    history_changes_free(&paused);
    keeper_close(&keeper);
    story_close(&story);
    return temp_folder_tear_down(state);
}

static void history_change(void)
{
    const uint64_t n_removed = keeper.period.journal.n_removed;
    if (random_below(&story.random, 100) == 0) {
        keeper_reopen(&keeper);
        seen.rearrangements++;
        return;
    }
    story_go_on(&story);
    keeper_follow(&keeper);
    seen.drops += keeper.period.journal.n_removed > n_removed;
}

static void assert_same(const struct history_change *a, const struct history_change *b)
{
    assert_int_equal(a->revision, b->revision);
    assert_int_equal(a->deleted, b->deleted);
    assert_int_equal(a->key_len, b->key_len);
    assert_memory_equal(a->key, b->key, a->key_len);
    assert_int_equal(a->value_len, b->value_len);
    assert_memory_equal(a->value, b->value, a->value_len);
}

static void answers_compare(bool has_dropped)
{
    if (paused.upto == paused.after) {
        assert_true(paused.n == 0 && paused.oldest > paused.after + 1);
        assert_true(volume_series_begin(&keeper.period.journal) > paused.after);
        seen.overtaken++;
        return;
    }
    assert_int_equal(paused.upto, at_once.upto);
    assert_int_equal(paused.is_cut, at_once.is_cut);
    assert_int_equal(paused.n, at_once.n);
    for (size_t i = 0; i < paused.n; i++) {
        const struct history_change *change = &paused.changes[i], *wanted = &at_once.changes[i];
        assert_same(change, wanted);
        /* That a key was absent may be known only from a delete that has left the journal. */
        assert_true(change->existed == wanted->existed || (change->existed && has_dropped));
        assert_int_equal(change->previous != NULL, wanted->previous != NULL);
        if (change->previous != NULL && wanted->previous != NULL) {
            assert_same(change->previous, wanted->previous);
            seen.previous++;
        }
    }
}

/* The query begins in the oldest part of the journal, so that the trim overtakes some. */
static void query_check(const struct history_changes *query)
{
    const uint64_t begin = period_oldest(&keeper.period) - 1, end = period_end(&keeper.period);
    history_changes_free(&at_once);
    history_changes_free(&paused);
    at_once = *query;
    at_once.after = begin + random_below(&story.random, (end - begin) / 2 + 1);
    paused = at_once;
    assert_int_equal(history_changes_find(&keeper.period, &at_once, end), 0);
    struct history_search *search = NULL;
    const size_t n_drops = seen.drops;
    for (size_t n = 0;; n++) {
        const int result = history_changes_step(&keeper.period, &paused, end, &search, 0);
        if (result != STEP_PAUSED) {
            assert_int_equal(result, 0);
            break;
        }
        assert_true(n < STEPS_MAX);
        seen.pauses++;
        if (story.last < ENTRIES_MAX && random_below(&story.random, 8) == 0) {
            history_change();
        }
    }
    assert_null(search);
    answers_compare(seen.drops > n_drops);
}

static void queries_check(const struct history_changes *query)
{
    while (story.last < ENTRIES_MAX) {
        story_go_on(&story);
        keeper_follow(&keeper);
        if (volume_series_begin(&keeper.period.journal) > 0) {
            query_check(query);
        }
    }
    assert_true(seen.pauses > 1000 && seen.drops > 0 && seen.rearrangements > 0);
    assert_true(seen.overtaken > 0 && seen.previous > 0);
}

TEST_WITH(a_watcher_gets_the_same_changes_and_previous_versions, all_open, all_close)
{
    struct history_changes query = {.bytes_max = 1u << 20, .with_previous = true};
    query.from_len = story_key(7, (char *)query.from);
    query.to_len = story_key(7, (char *)query.to) + 1;
    queries_check(&query);
}

TEST_WITH(a_list_gets_the_same_page, all_open, all_close)
{
    const struct history_changes query = {.kind = HISTORY_PAGE,
                                          .bytes_max = 1u << 20,
                                          .with_erased = true,
                                          .keys_max = 40,
                                          .detail = HISTORY_VALUES};
    queries_check(&query);
}
