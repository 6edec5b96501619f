/* Runs against a model: any order of writes, merge steps, restarts and the migration leaves what was written. */
#include "lib/test.h"

#include "fixture.h"
#include "lib/random.h"
#include "tiers/warm/copy.h"
#include "tiers/warm/lmdb/holes.h"
#include "tiers/warm/merge.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#define KEYS            3000
#define SYSTEM_KEYS     200 /* The last ones */
#define VALUE_BYTES_MAX 9000
#define SEGMENT         1
#define RECORD_BYTES    100

struct version {
    uint64_t revision; /* 0: there is no such key */
    uint32_t value_len;
    bool is_cold;
};

struct story {
    struct fixture *f;
    struct random random;
    uint64_t revision;
    struct version keys[KEYS];
};

/* A snapshot, with what it must show. */
struct past {
    struct warm_read *read;
    struct version keys[KEYS];
};

/* A snapshot keeps all pages that are written beside it. So the map is larger than the fixture's. */
static void index_open(struct fixture *f)
{
    index_close(f);
    assert_int_equal(warm_open(f->folder, 1u << 30, 1u << 30, &f->warm, f->text, sizeof(f->text)),
                     0);
    warm_sync_skip(f->warm);
}

static enum tiers_space space_of(size_t number)
{
    return number < KEYS - SYSTEM_KEYS ? TIERS_SPACE_USER : TIERS_SPACE_SYSTEM;
}

/* In the order of their numbers. Some groups are long and begin alike, and a group's first key begins the others. */
static size_t key_make(size_t number, char key[static TIERS_LONG_KEY_BYTES_MAX + 1])
{
    static const size_t stems[] = {5, 5, 30, 5, 506, 5, 5, 1100, 5, 30, 5, 5, 2046};
    const size_t group = number / 50, stem = stems[group % (sizeof(stems) / sizeof(*stems))];
    memset(key, '-', stem);
    key[snprintf(key, 5, "%04zu", group)] = '/';
    return number % 50 == 0 ? stem : stem + (size_t)snprintf(key + stem, 3, "%02zu", number % 50);
}

static uint64_t digest_of(size_t number, const struct version *version)
{
    return version->revision != 0 ? random_hash(version->revision * KEYS + number) : 0;
}

static void key_write(struct story *story, struct warm_write *write, size_t number, bool deletes)
{
    static const uint32_t lengths[] = {1, 20, 20, 100, 100, 100, 300, 2100, 4300, VALUE_BYTES_MAX};
    static unsigned char value[VALUE_BYTES_MAX];
    char key[TIERS_LONG_KEY_BYTES_MAX + 1];
    const size_t key_len = key_make(number, key);
    struct version *version = &story->keys[number];
    if (deletes) {
        *version = (struct version){0};
        assert_int_equal(warm_delete(write, space_of(number), key, key_len), 0);
        return;
    }
    const uint32_t most = lengths[random_below(&story->random, sizeof(lengths) / sizeof(*lengths))];
    *version =
        (struct version){.revision = ++story->revision,
                         .value_len = most - (uint32_t)random_below(&story->random, most / 8 + 2),
                         .is_cold = random_below(&story->random, 8) == 0};
    random_mix_fill(version->revision, value, version->value_len);
    const struct warm_item item = {
        .cold = version->is_cold,
        .meta = {.create_revision = 1, .mod_revision = version->revision, .version = 1},
        .digest = digest_of(number, version),
        .value = value,
        .value_len = version->value_len,
        .location = {.segment = SEGMENT, .offset = version->revision, .bytes = RECORD_BYTES}};
    assert_int_equal(warm_put(write, space_of(number), key, key_len, &item), 0);
}

static void story_commit(struct story *story, struct warm_write *write)
{
    struct tiers_position position = {.index = story->revision, .revision = story->revision};
    for (size_t i = 0; i < KEYS; i++) {
        position.state_hash += digest_of(i, &story->keys[i]);
    }
    assert_int_equal(warm_segment_put(write, SEGMENT, 1u << 30), 0);
    assert_int_equal(warm_set_position(write, &position), 0);
    assert_int_equal(warm_write_commit(write), 0);
}

/* Dense or sparse, narrow or wide, with few deletes or only deletes. */
static void range_write(struct story *story)
{
    struct random *random = &story->random;
    const size_t first = random_below(random, 4) == 0 ? 0 : random_below(random, KEYS);
    const size_t end = first + (KEYS >> random_below(random, 8));
    const size_t gap = (size_t)1 << random_below(random, 10);
    const uint64_t deleted_eighths = random_below(random, 3) == 0 ? 8 : 1;
    struct warm_write *write = begin(story->f);
    for (size_t i = first; i < end && i < KEYS; i += 1 + random_below(random, gap)) {
        key_write(story, write, i, random_below(random, 8) < deleted_eighths);
    }
    story_commit(story, write);
}

static void item_expect(size_t number, const struct version *version, const struct warm_item *item)
{
    unsigned char value[VALUE_BYTES_MAX];
    assert_int_equal(item->meta.mod_revision, version->revision);
    assert_int_equal(item->digest, digest_of(number, version));
    assert_int_equal(item->cold, version->is_cold);
    assert_int_equal(item->value_len, version->value_len);
    if (!item->cold && item->value_len > 0) {
        random_mix_fill(version->revision, value, version->value_len);
        assert_memory_equal(item->value, value, version->value_len);
    }
}

/* Looks each key up, and walks through both spaces. Now and then the walk begins again behind any key. */
static void keys_expect(struct warm_read *read, const struct version *keys, struct random *random)
{
    char key[TIERS_LONG_KEY_BYTES_MAX + 1], after[TIERS_LONG_KEY_BYTES_MAX + 1];
    const void *last = NULL;
    size_t last_len = 0;
    struct warm_item item;
    for (size_t i = 0; i < KEYS; i++) {
        const size_t key_len = key_make(i, key);
        assert_int_equal(warm_get(read, space_of(i), key, key_len, &item),
                         keys[i].revision != 0 ? 0 : TIERS_NOT_FOUND);
        if (keys[i].revision != 0) {
            item_expect(i, &keys[i], &item);
            assert_int_equal(warm_next(read, space_of(i), last, last_len, &last, &last_len, &item),
                             0);
            assert_int_equal(last_len, key_len);
            assert_memory_equal(last, key, key_len);
            item_expect(i, &keys[i], &item);
        } else if (random_below(random, 20) == 0) {
            last = memcpy(after, key, key_len);
            last_len = key_len;
        }
        if (i + 1 == KEYS || space_of(i + 1) != space_of(i)) {
            assert_int_equal(warm_next(read, space_of(i), last, last_len, &last, &last_len, &item),
                             TIERS_NOT_FOUND);
            last = NULL;
        }
    }
}

static void past_take(struct story *story, struct past *past)
{
    assert_int_equal(warm_read_open(story->f->warm, &past->read), 0);
    assert_int_equal(warm_read_begin(past->read), 0);
    memcpy(past->keys, story->keys, sizeof(past->keys));
}

static void past_expect(struct story *story, struct past *past)
{
    keys_expect(past->read, past->keys, &story->random);
    warm_read_close(past->read);
}

/* The look-ups of a copy go on where the last one has ended. These mostly ascend. */
static void copy_expect(struct story *story)
{
    char key[TIERS_LONG_KEY_BYTES_MAX + 1];
    struct warm_copy *copy = NULL;
    struct warm_item item;
    assert_int_equal(warm_copy_open(story->f->warm, &copy), 0);
    for (size_t n = 0, i = random_below(&story->random, KEYS); n < 300; n++) {
        i = (i + KEYS - 2 + random_below(&story->random, 8)) % KEYS;
        const int error = warm_get(warm_copy_read(copy), space_of(i), key, key_make(i, key), &item);
        assert_int_equal(error == 0 ? item.digest : 0, digest_of(i, &story->keys[i]));
    }
    warm_copy_close(copy);
}

static void story_expect(struct story *story)
{
    static struct past now;
    uint64_t keys = 0, cold_keys = 0, value_bytes = 0;
    past_take(story, &now);
    past_expect(story, &now);
    copy_expect(story);
    for (size_t i = 0; i < KEYS; i++) {
        const struct version *version = &story->keys[i];
        keys += version->revision != 0;
        cold_keys += version->is_cold;
        value_bytes += version->is_cold || space_of(i) != TIERS_SPACE_USER ? 0 : version->value_len;
    }
    assert_int_equal(usage(story->f).keys, keys);
    assert_int_equal(usage(story->f).cold_keys, cold_keys);
    assert_int_equal(usage(story->f).sums.value_bytes, value_bytes);
    assert_int_equal(live_bytes(story->f, SEGMENT), cold_keys * RECORD_BYTES);
}

static void holes_punch(struct warm *warm)
{
    uint64_t hand = 0;
    int error = 0;
    for (int steps = 0; (error = warm_holes_step(warm, &hand)) == 0; steps++) {
        assert_true(steps < 1000);
    }
    assert_int_equal(error, TIERS_NOT_FOUND);
}

static void story_step(struct story *story)
{
    struct warm *warm = story->f->warm;
    const uint64_t bytes = (uint64_t)1 << random_below(&story->random, 20);
    const uint64_t kind = random_below(&story->random, 20);
    bool is_last = false;
    if (kind < 10) {
        range_write(story);
    } else if (kind < 15) {
        assert_int_equal(warm_minor_step(warm, 0, bytes), 0);
    } else if (kind < 16) {
        char key[TIERS_LONG_KEY_BYTES_MAX + 1];
        const size_t key_len = key_make(random_below(&story->random, KEYS), key);
        assert_int_equal(warm_major_step_to(warm, key, key_len, bytes, &is_last), 0);
    } else if (kind < 19) {
        assert_int_equal(warm_major_step(warm, bytes, &is_last), 0);
    } else {
        holes_punch(warm);
    }
}

static void everything_merge(struct fixture *f)
{
    for (int rounds = 0, steps = 0; rounds < 2; steps++) {
        bool is_last = false;
        assert_true(steps < 1000);
        assert_int_equal(warm_major_step(f->warm, WARM_MERGE_BYTES, &is_last), 0);
        rounds += is_last;
    }
}

static struct story *story_begin(struct fixture *f)
{
    static struct story story;
    story = (struct story){.f = f, .random = random_new()};
    struct warm_write *write = begin(f);
    for (size_t i = 0; i < KEYS; i++) {
        key_write(&story, write, i, i % 7 == 0);
    }
    story_commit(&story, write);
    return &story;
}

static void story_tell(struct story *story, unsigned chapters)
{
    static struct past past;
    for (unsigned chapter = 0; chapter < chapters; chapter++) {
        past_take(story, &past);
        for (uint64_t steps = random_below(&story->random, 12); steps > 0; steps--) {
            story_step(story);
        }
        past_expect(story, &past);
        story_step(story);
        if (random_below(&story->random, 8) == 0) {
            index_open(story->f);
            assert_true(warm_checked(story->f->warm) && warm_adds_up(story->f->warm));
        }
        story_expect(story);
    }
}

static void assert_only_base(struct story *story)
{
    everything_merge(story->f);
    story_expect(story);
    assert_int_equal(usage(story->f).runs, 1);
    assert_int_equal(usage(story->f).rows, 0);
    assert_int_equal(usage(story->f).garbage_bytes, 0);
    assert_int_equal(usage(story->f).filter_bytes, 0);
}

static int large_set_up(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    temp_folder_make(f->folder);
    index_open(f);
    position_put(f);
    *state = f;
    return 0;
}

TEST_WITH(runs_and_their_snapshots_show_what_was_written, large_set_up, tear_down)
{
    struct story *story = story_begin(*test_state);
    story_tell(story, (unsigned)environment_number("TIERKV_CHAPTERS", 60));
    assert_only_base(story);

    struct warm_write *write = begin(story->f);
    for (size_t i = 0; i < KEYS; i++) {
        key_write(story, write, i, true);
    }
    story_commit(story, write);
    assert_only_base(story);
    assert_int_equal(usage(story->f).block_bytes, 0);
    assert_in_range(usage(story->f).used_bytes, 0, 4 * (uint64_t)getpagesize());
}

TEST_WITH(rows_become_runs_beside_writes_and_across_restarts, large_set_up, tear_down)
{
    struct story *story = story_begin(*test_state);
    story_tell(story, 3);
    index_close(story->f);
    rows_index_make(story->f->folder, ROWS_INDEX_AS_STORED);
    index_open(story->f);
    assert_int_equal(usage(story->f).runs, 0);
    assert_int_equal(usage(story->f).rows, usage(story->f).keys);
    story_expect(story);
    story_step(story);
    range_write(story);
    story_tell(story, 20);
    assert_only_base(story);
}

TEST_WITH(writes_alone_never_run_out_of_runs, large_set_up, tear_down)
{
    struct story *story = story_begin(*test_state);
    for (size_t i = 0; i < 300; i++) {
        struct warm_write *write = begin(story->f);
        key_write(story, write, i * 7 % KEYS, false);
        story_commit(story, write);
        assert_in_range(usage(story->f).runs, 2, 41);
    }
    story_expect(story);
}

TEST_WITH(keys_out_of_order_are_refused, large_set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct warm_write *write = begin(f);
    put(write, "b", "1");
    assert_int_equal(warm_delete(write, TIERS_SPACE_USER, "b", 1), TIERS_INVALID);
    assert_int_equal(warm_delete(write, TIERS_SPACE_USER, "a", 1), TIERS_INVALID);
    assert_int_equal(warm_delete(write, TIERS_SPACE_SYSTEM, "a", 1), 0);
    assert_int_equal(warm_delete(write, TIERS_SPACE_USER, "c", 1), TIERS_INVALID);
    warm_write_abort(write);
}

/* Locks come and go like this. */
TEST_WITH(keys_that_the_base_never_had_leave_no_trace_in_a_minor_merge, large_set_up, tear_down)
{
    struct story *story = story_begin(*test_state);
    everything_merge(story->f);
    for (unsigned round = 0; round < 4; round++) {
        struct warm_write *write = begin(story->f);
        for (size_t i = 0; i < KEYS; i += 700) {
            key_write(story, write, i, round % 2 == 1);
        }
        story_commit(story, write);
    }
    assert_int_equal(usage(story->f).runs, 5);
    assert_int_equal(warm_minor_step(story->f->warm, 0, WARM_MERGE_BYTES), 0);
    assert_int_equal(usage(story->f).runs, 1);
    story_expect(story);
}

struct watcher {
    struct warm *warm;
    atomic_bool stop;
    _Atomic uint64_t snapshots, wrong;
};

/* Each transaction writes both keys, so a snapshot has one revision of them, and never an earlier one. */
static void *watch(void *argument)
{
    struct watcher *watcher = argument;
    struct warm_read *read = NULL;
    uint64_t seen = 0;
    watcher->wrong += warm_read_open(watcher->warm, &read) != 0;
    while (!watcher->stop && watcher->wrong == 0) {
        struct warm_item a, z;
        if (warm_read_refresh(read) != 0 || warm_get(read, TIERS_SPACE_USER, "a", 1, &a) != 0 ||
            warm_get(read, TIERS_SPACE_USER, "z", 1, &z) != 0 || a.digest != z.digest ||
            a.digest < seen) {
            watcher->wrong++;
            break;
        }
        seen = a.digest;
        warm_read_rest(read);
        watcher->snapshots++;
    }
    warm_read_close(read);
    return NULL;
}

TEST_WITH(a_snapshot_has_the_runs_and_filters_of_its_own_commit, large_set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct watcher watcher = {.warm = f->warm};
    pthread_t thread = {0};
    for (uint64_t i = 1; (i <= 3000 || watcher.snapshots < 3000) && watcher.wrong == 0; i++) {
        bool is_last = false;
        struct warm_write *write = begin(f);
        assert_true(i < 1000000);
        assert_int_equal(warm_put_inline(write, TIERS_SPACE_USER, "a", 1, &some_meta, i, "", 0), 0);
        assert_int_equal(warm_put_inline(write, TIERS_SPACE_USER, "z", 1, &some_meta, i, "", 0), 0);
        assert_int_equal(warm_write_commit(write), 0);
        assert_int_equal(
            i % 7 == 0 ? warm_major_step(f->warm, 1, &is_last) : warm_minor_step(f->warm, 0, 1), 0);
        if (i == 1) {
            assert_int_equal(pthread_create(&thread, NULL, watch, &watcher), 0);
        }
    }
    watcher.stop = true;
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(watcher.wrong, 0);
}

static void keys_put(struct fixture *f, const char *prefix, size_t n, size_t value_len,
                     bool deletes)
{
    static unsigned char value[VALUE_BYTES_MAX];
    struct warm_write *write = begin(f);
    for (size_t i = 0; i < n; i++) {
        char key[32];
        const size_t len = (size_t)snprintf(key, sizeof(key), "%s/%05zu", prefix, i);
        assert_int_equal(deletes ? warm_delete(write, TIERS_SPACE_USER, key, len)
                                 : warm_put_inline(write, TIERS_SPACE_USER, key, len, &some_meta,
                                                   77, value, value_len),
                         0);
    }
    assert_int_equal(warm_write_commit(write), 0);
}

IN_RUNS(values_of_2_to_8_kib_share_pages)
{
    enum { N = 100 };
    struct fixture *f = *test_state;
    index_open(f);
    for (size_t len = 2048; len <= 8192; len += 128) {
        char prefix[16];
        const uint64_t before = usage(f).used_bytes;
        snprintf(prefix, sizeof(prefix), "%zu", len);
        keys_put(f, prefix, N, len, false);
        assert_in_range(usage(f).used_bytes - before, N * len, N * len * 5 / 4 + 4 * 4096);
        while (warm_minor_due(f->warm, 8)) {
            assert_int_equal(warm_minor_step(f->warm, 8, WARM_MERGE_BYTES), 0);
        }
    }
}

IN_RUNS(a_walk_passes_no_deleted_key_behind_its_limit)
{
    struct fixture *f = *test_state;
    struct warm_read *read = NULL;
    struct warm_item item;
    const void *key = NULL;
    size_t len = 0;
    keys_put(f, "q", 500, 1, false);
    keys_put(f, "q", 499, 1, true);
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    warm_next_limit(read, "q/00010", 7);
    assert_int_equal(warm_next(read, TIERS_SPACE_USER, "a", 1, &key, &len, &item), TIERS_NOT_FOUND);
    assert_int_equal(warm_next_skipped(read), 10);
    warm_read_end(read);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_next(read, TIERS_SPACE_USER, "a", 1, &key, &len, &item), 0);
    assert_memory_equal(key, "q/00499", len);
    warm_read_close(read);
}
