/* The latest changes, fed by an engine and compared with a list of all changes. */
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "cluster/replica/history/recent_changes.h"
#include "history/query/changes.h"
#include "tiers/replaced.h"

#include <stdio.h>
#include <string.h>

#define BYTES_MAX   (256u << 10)
#define KEYS        20
#define CHANGES_MAX 40000
#define LARGE_BYTES 20000

/* Key number i is the letter i, followed by 7 i more bytes. The flags and the first byte of a value number its change. */
struct change {
    uint64_t revision;
    unsigned key;
    bool deleted;
    size_t value_len;
    const struct change
        *before; /* The last one of an earlier revision, unless the key was absent */
};

static struct tiers *tiers;
static struct recent_changes *recent;
static struct change all[CHANGES_MAX];
static const struct change *newest[KEYS];
static size_t n_all;
static uint64_t revision;
static bool is_unordered, hides_formers;
static struct history_changes found;

static void changed(void *context, const struct tiers_record *record)
{
    recent_changes_add(recent, record, is_unordered);
}

static void replaced(void *context, const struct tiers_record *former)
{
    if (!hides_formers) {
        recent_changes_replace(recent, former);
    }
}

static int setup(void **state)
{
    char warm[600], cold[600], error_text[256];
    struct tiers_options options;
    temp_folder_set_up(state);
    snprintf(warm, sizeof(warm), "%s/warm", temp_folder);
    snprintf(cold, sizeof(cold), "%s/cold", temp_folder);
    tiers_options_init(&options);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.hot_bytes = 8 << 20;
    options.warm_map_bytes = 256 << 20;
    assert_int_equal(tiers_open(&options, &tiers, error_text, sizeof(error_text)), 0);
    assert_non_null(recent = recent_changes_new(tiers, BYTES_MAX));
    tiers_apply_observe(tiers, changed, NULL);
    tiers_apply_observe_former(tiers, replaced, NULL);
    memset(newest, 0, sizeof(newest));
    n_all = revision = 0;
    is_unordered = hides_formers = false;
    return 0;
}

static int teardown(void **state)
{
    history_changes_free(&found);
    recent_changes_free(recent);
    assert_int_equal(tiers_close(tiers), 0);
    return temp_folder_tear_down(state);
}

/* ---- Changes ---- */

static void begin(void)
{
    tiers_apply_begin(tiers, revision + 1);
    revision = tiers_revision_next(tiers);
}

/* value_len 0: a delete. */
static void change_make(unsigned key, size_t value_len)
{
    static unsigned char name[7 * KEYS], value[LARGE_BYTES];
    const struct change *last = newest[key];
    bool existed = true;
    name[0] = (unsigned char)('a' + key);
    value[0] = (unsigned char)n_all;
    assert_int_equal(value_len > 0 ? tiers_put(tiers, TIERS_SPACE_USER, name, 1 + 7 * key, value,
                                               value_len, n_all, 0, revision)
                                   : tiers_delete(tiers, TIERS_SPACE_USER, name, 1 + 7 * key,
                                                  revision, &existed),
                     0);
    if (existed) {
        assert_true(n_all < CHANGES_MAX);
        all[n_all] = (struct change){revision, key, value_len == 0, value_len,
                                     last == NULL                 ? NULL
                                     : last->revision == revision ? last->before
                                     : last->deleted              ? NULL
                                                                  : last};
        newest[key] = &all[n_all++];
    }
}

static void put(unsigned key, size_t value_len)
{
    begin();
    change_make(key, value_len);
    tiers_apply_end(tiers);
}

/* ---- Answers ---- */

/* For the keys from `from` on and before `to`. */
static bool find(unsigned from, unsigned to, struct history_changes question)
{
    history_changes_free(&found);
    found = question;
    found.from[0] = (unsigned char)('a' + from);
    found.to[0] = (unsigned char)('a' + to);
    found.from_len = found.to_len = 1;
    found.bytes_max = found.bytes_max != 0 ? found.bytes_max : SIZE_MAX;
    return recent_changes_find(recent, &found, revision);
}

static void assert_change(const struct history_change *got, const struct change *wanted)
{
    assert_int_equal(got->revision, wanted->revision);
    assert_int_equal(*(const char *)got->key, 'a' + wanted->key);
    assert_int_equal(got->key_len, 1 + 7 * wanted->key);
    assert_int_equal(got->deleted, wanted->deleted);
    assert_int_equal(got->value_len, wanted->value_len);
    if (!wanted->deleted) {
        assert_int_equal(got->flags, wanted - all);
        assert_true(got->value == NULL ||
                    *(const unsigned char *)got->value == (unsigned char)(wanted - all));
    }
}

static bool is_overwritten(size_t i)
{
    for (size_t k = i + 1; k < n_all && all[k].revision == all[i].revision; k++) {
        if (all[k].key == all[i].key) {
            return true;
        }
    }
    return false;
}

static void assert_whole(unsigned from, unsigned to)
{
    size_t n = 0, first = n_all;
    while (first > 0 && all[first - 1].revision > found.after) {
        first--;
    }
    assert_in_range(found.upto, found.after + 1, revision);
    assert_true(found.n > 0 || found.upto == revision);
    for (size_t i = first; i < n_all && all[i].revision <= found.upto; i++) {
        if (all[i].key >= from && all[i].key < to && !is_overwritten(i)) {
            assert_true(n < found.n);
            const struct history_change *got = &found.changes[n++];
            assert_change(got, &all[i]);
            assert_non_null(got->value);
            assert_int_equal(got->existed, all[i].before != NULL);
            assert_int_equal(got->previous != NULL, got->existed);
            if (got->previous != NULL) {
                assert_change(got->previous, all[i].before);
            }
        }
    }
    assert_int_equal(n, found.n);
}

/* ---- Tests ---- */

TEST_WITH(an_answer_has_all_changes_up_to_its_end, setup, teardown)
{
    struct random random = random_new();
    unsigned n_answered = 0, n_refused = 0;
    for (unsigned round = 0; round < 6000; round++) {
        begin();
        for (uint64_t n = 1 + random_below(&random, 5); n > 0; n--) {
            const uint64_t kind = random_below(&random, 100);
            change_make((unsigned)random_below(&random, KEYS - 1), kind < 20   ? 0
                                                                   : kind < 99 ? kind
                                                                               : LARGE_BYTES);
        }
        tiers_apply_end(tiers);
        const unsigned from = (unsigned)random_below(&random, KEYS);
        const unsigned to = from + 1 + (unsigned)random_below(&random, KEYS - from);
        const uint64_t back = random_below(&random, UINT64_C(1) << random_below(&random, 12));
        if (find(from, to,
                 (struct history_changes){.after = back < revision ? revision - 1 - back : 0,
                                          .bytes_max = random_below(&random, 5000),
                                          .detail = HISTORY_VALUES})) {
            assert_whole(from, to);
            n_answered++;
        } else {
            assert_true(back > 0 && found.n == 0);
            n_refused++;
        }
    }
    assert_true(n_answered > 2000 && n_refused > 200);
}

TEST_WITH(a_key_that_is_made_again_has_no_previous_version, setup, teardown)
{
    put(1, 10);
    begin();
    change_make(1, 0);
    change_make(1, 20);
    tiers_apply_end(tiers);
    put(1, 30);
    put(1, 0);
    assert_true(find(1, 2, (struct history_changes){.after = revision - 3, .with_previous = true}));
    assert_int_equal(found.n, 3);
    assert_null(found.changes[0].previous);
    assert_non_null(found.changes[1].previous);
    assert_non_null(found.changes[2].previous);
}

TEST_WITH(a_quiet_range_is_known_for_longer_than_a_busy_one, setup, teardown)
{
    for (unsigned i = 0; i < 1000; i++) {
        put(1, 1000);
    }
    assert_false(find(1, 2, (struct history_changes){0}));
    assert_true(find(2, 3, (struct history_changes){0}));
    assert_int_equal(found.upto, 1000);
    for (unsigned i = 0; i < 2000; i++) {
        put(1, 1);
    }
    assert_false(find(2, 3, (struct history_changes){0}));
}

TEST_WITH(large_values_push_out_no_small_ones, setup, teardown)
{
    put(0, 10);
    for (unsigned i = 0; i < 100; i++) {
        put(1, LARGE_BYTES);
    }
    assert_true(find(0, 1, (struct history_changes){0}));
    assert_int_equal(found.n, 1);
    assert_false(find(1, 2, (struct history_changes){0}));
}

TEST_WITH(a_version_that_was_not_in_memory_has_only_its_metadata, setup, teardown)
{
    put(0, 10);
    put(0, 11);
    hides_formers = true;
    put(0, 12);
    assert_true(find(0, 1, (struct history_changes){.detail = HISTORY_VALUES}));
    assert_whole(0, 1);
    assert_non_null(found.changes[1].previous->value);
    assert_null(found.changes[2].previous->value);
    assert_true(find(0, 1, (struct history_changes){.with_previous = true}));
    assert_int_equal(found.upto, 2);
    assert_false(find(0, 1, (struct history_changes){.after = 2, .with_previous = true}));
}

TEST_WITH(an_answer_keeps_to_the_memory_that_it_may_hold, setup, teardown)
{
    put(0, 10);
    put(1, 5000);
    assert_true(find(0, 2, (struct history_changes){.held_bytes_max = 1000}));
    assert_true(found.n == 1 && found.upto == 1 && found.lacked_bytes == 0);
    assert_true(find(0, 2, (struct history_changes){.after = 1, .held_bytes_max = 1000}));
    assert_true(found.n == 0 && found.upto == 2 && found.lacked_bytes > 5000);
    assert_true(
        find(0, 2, (struct history_changes){.after = 1, .held_bytes_max = found.lacked_bytes}));
    assert_int_equal(found.n, 1);
}

TEST_WITH(keys_that_no_operation_names_come_in_their_own_order, setup, teardown)
{
    is_unordered = true;
    begin();
    change_make(1, 1);
    change_make(0, 1);
    tiers_apply_end(tiers);
    assert_true(find(0, 2, (struct history_changes){0}));
    assert_change(&found.changes[0], &all[1]);
    assert_change(&found.changes[1], &all[0]);
}

TEST_WITH(an_erasure_drops_the_versions_and_a_loss_also_the_keys, setup, teardown)
{
    put(0, 10);
    put(1, LARGE_BYTES);
    recent_changes_erase(recent);
    assert_false(find(0, 1, (struct history_changes){0}));
    assert_false(find(1, 2, (struct history_changes){0}));
    assert_true(find(2, 3, (struct history_changes){0}));
    recent_changes_forget(recent, revision);
    put(0, 10);
    assert_false(find(2, 3, (struct history_changes){.after = 1}));
    assert_true(find(0, 3, (struct history_changes){.after = 2}));
    assert_int_equal(found.n, 1);
}
