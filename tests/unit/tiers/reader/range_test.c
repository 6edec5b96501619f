/* tiers_reader_range: pages of keys in order, all of them as they were at one position. */
#include "reader_fixture.h"

#include "tiers/lists.h"

#include <dlfcn.h>
#include <lmdb.h>

#define KEYS        800
#define VALUE_BYTES 3000

static int set_up(void **state)
{
    struct story *story = story_new(KEYS);
    story->f->options.now_ms = fixture_clock;
    fixture_open(story->f, false);
    assert_int_equal(tiers_reader_open(story->f->tiers, &story->reader), 0);
    *state = story;
    return 0;
}

/* ---- One page ---- */

struct page_read {
    struct tiers_range range;
    struct story *story;
    char from[32];
    char to[32];
    size_t first;
    size_t end;
    bool done;
    int status;
    size_t n;
    bool more;
    size_t next;  /* The first key behind the page */
    size_t bytes; /* Of its keys and values */
};

/* Compares the page with the model as it is now. */
static void page_done(struct tiers_range *range, int status)
{
    struct page_read *page = range->owner;
    struct model *model = page->story->model;
    assert_false(page->done);
    page->done = true;
    page->status = status;
    page->n = range->n;
    page->more = range->more;
    size_t number = page->first;
    for (size_t i = 0; i < range->n; i++, number++) {
        const struct tiers_row *row = &range->rows[i];
        char key[32];
        while (!model->keys[number].exists) {
            number++;
        }
        const struct model_key *at = &model->keys[number];
        assert_true(number < page->end);
        assert_int_equal(row->key_len, model_key_text(number, key));
        assert_memory_equal(row->key, key, row->key_len);
        assert_memory_equal(&row->meta, &at->meta, sizeof(at->meta));
        assert_int_equal(row->value_len, at->value_len);
        page->bytes += row->key_len;
        if (range->values) {
            model_value_fill(number, at->meta.mod_revision, model->value, at->value_len);
            assert_memory_equal(row->value, model->value, at->value_len);
            page->bytes += row->value_len;
        } else {
            assert_null(row->value);
        }
    }
    page->next = number;
}

static void page_prepare(struct story *story, struct page_read *page, size_t first, size_t end,
                         size_t keys_max, bool values)
{
    *page = (struct page_read){.story = story, .first = first, .end = end};
    page->range = (struct tiers_range){.from = page->from,
                                       .from_len = model_key_text(first, page->from),
                                       .to = page->to,
                                       .to_len = model_key_text(end, page->to),
                                       .keys_max = keys_max,
                                       .bytes_max = SIZE_MAX,
                                       .values = values,
                                       .done = page_done,
                                       .owner = page};
}

static void page_begin(struct story *story, struct page_read *page, size_t first, size_t end,
                       size_t keys_max, bool values)
{
    page_prepare(story, page, first, end, keys_max, values);
    assert_int_equal(tiers_reader_range(story->reader, &page->range), 0);
}

static struct page_read page_expect(struct story *story, size_t first, size_t end, size_t keys_max,
                                    bool values)
{
    struct page_read page;
    page_begin(story, &page, first, end, keys_max, values);
    complete_until(story, &page.done);
    assert_int_equal(page.status, 0);
    size_t n = 0;
    for (size_t i = first; i < end; i++) {
        n += story->model->keys[i].exists;
    }
    assert_int_equal(page.n, n < keys_max ? n : keys_max);
    assert_int_equal(page.more, n > keys_max);
    return page;
}

/* Some keys are cold, some warm, some not yet flushed, and some deleted. */
static void keys_fill(struct story *story)
{
    struct fixture *f = story->f;
    fixture_fill(f, story->model, 0, KEYS, VALUE_BYTES);
    fixture_settle(f);
    assert_true(fixture_stats(f).cold_keys > 0);
    for (size_t i = 0; i < KEYS; i += 11) {
        model_delete_group(f->tiers, story->model, i);
        model_put_group(f->tiers, story->model, i + 3, 100);
    }
    assert_int_equal(engine_freeze(f->tiers, true), 0);
    for (size_t i = 0; i < KEYS; i += 17) {
        model_put_group(f->tiers, story->model, i, i);
    }
}

TEST_WITH(a_page_has_the_keys_of_all_tiers_in_order, set_up, tear_down)
{
    struct story *story = *test_state;
    struct tiers_position applied;
    keys_fill(story);
    for (int values = 0; values < 2; values++) {
        struct page_read page = page_expect(story, 0, KEYS, 10000, values);
        tiers_position_applied(story->f->tiers, &applied);
        assert_memory_equal(&page.range.position, &applied, sizeof(applied));
        (void)page_expect(story, 100, 200, 10, values);
        (void)page_expect(story, 100, 101, 1, values);
        (void)page_expect(story, 200, 200, 1, values);
    }
    assert_int_equal(fixture_stats(story->f).hits_cold, 0);
    assert_int_equal(fixture_stats(story->f).promoted_hot_keys, 0);
}

TEST_WITH(pages_follow_one_another, set_up, tear_down)
{
    struct story *story = *test_state;
    keys_fill(story);
    size_t next = 0;
    for (bool more = true; more;) {
        struct page_read page = page_expect(story, next, KEYS, 7, true);
        next = page.next;
        more = page.more;
    }
}

TEST_WITH(a_page_ends_at_its_bytes_but_has_a_row, set_up, tear_down)
{
    struct story *story = *test_state;
    struct page_read page;
    keys_fill(story);
    for (size_t bytes_max = 0; bytes_max < 20000; bytes_max += 1000) {
        page_begin(story, &page, 1, KEYS, 1000, true);
        page.range.bytes_max = bytes_max;
        tiers_reader_range_cancel(story->reader, &page.range);
        assert_int_equal(tiers_reader_range(story->reader, &page.range), 0);
        complete_until(story, &page.done);
        assert_true(page.more && page.n >= 1);
        assert_true(page.bytes <= bytes_max || page.n == 1);
        assert_true(page.bytes + VALUE_BYTES + 100 > bytes_max);
    }
}

static void folders_done(struct tiers_range *range, int status)
{
    assert_int_equal(status, 0);
    assert_int_equal(range->n, 1);
    *(bool *)range->owner = true;
}

TEST_WITH(a_page_obeys_its_options, set_up, tear_down)
{
    struct story *story = *test_state;
    bool is_done = false;
    struct tiers_range range = {.keys_max = 100,
                                .bytes_max = SIZE_MAX,
                                .done = folders_done,
                                .owner = &is_done,
                                .options.separator = {"/", 1}};
    keys_fill(story);
    assert_int_equal(tiers_reader_range(story->reader, &range), 0);
    complete_until(story, &is_done);
}

static void all_done(struct tiers_range *range, int status)
{
    assert_int_equal(status, 0);
    assert_int_equal(range->n, 100);
    *(bool *)range->owner = true;
}

TEST_WITH(more_last_keys_than_any_range_has_give_the_whole_range, set_up, tear_down)
{
    struct story *story = *test_state;
    model_put_range(story->f->tiers, story->model, 0, 100, 10);
    for (size_t below_max = 0; below_max < 64; below_max++) {
        bool is_done = false;
        struct tiers_range range = {.keys_max = 200,
                                    .bytes_max = SIZE_MAX,
                                    .done = all_done,
                                    .owner = &is_done,
                                    .options.last = SIZE_MAX - below_max};
        assert_int_equal(tiers_reader_range(story->reader, &range), 0);
        complete_until(story, &is_done);
    }
}

/* The store has the keys 0 to 9. Those from 2 to 7 are too new. */
static void omitted_done(struct tiers_range *range, int status)
{
    const bool omits_all = range->options.omitted_max >= 6;
    const size_t expected[] = {0, 1, omits_all ? 8 : 2 + range->options.omitted_max, 9};
    assert_int_equal(status, 0);
    assert_int_equal(range->n, omits_all ? 4 : 3);
    assert_int_equal(range->more, !omits_all);
    for (size_t i = 0; i < range->n; i++) {
        char key[32];
        assert_int_equal(range->rows[i].key_len, model_key_text(expected[i], key));
        assert_memory_equal(range->rows[i].key, key, range->rows[i].key_len);
        assert_int_equal(range->rows[i].value != NULL, omits_all || i < 2);
    }
    *(bool *)range->owner = true;
}

TEST_WITH(a_page_omits_newer_keys_up_to_its_limit, set_up, tear_down)
{
    struct story *story = *test_state;
    struct tiers *tiers = story->f->tiers;
    model_put_range(tiers, story->model, 0, 2, 10);
    model_put_range(tiers, story->model, 8, 10, 10);
    const uint64_t revision = tiers_revision_applied(tiers);
    model_put_range(tiers, story->model, 0, 5, 10);
    fixture_settle(story->f);
    model_put_range(tiers, story->model, 5, 9, 10);
    for (size_t omitted_max = 0; omitted_max < 8; omitted_max++) {
        bool is_done = false;
        struct tiers_range range = {
            .keys_max = 100,
            .bytes_max = SIZE_MAX,
            .values = true,
            .done = omitted_done,
            .owner = &is_done,
            .options = {.created_max = revision, .omitted_max = omitted_max}};
        assert_int_equal(tiers_reader_range(story->reader, &range), 0);
        complete_until(story, &is_done);
    }
}

TEST_WITH(arguments_out_of_range_are_refused, set_up, tear_down)
{
    struct story *story = *test_state;
    struct page_read page = {0};
    struct tiers_range range = {.done = page_done, .keys_max = 1, .owner = &page};
    range.keys_max = 0;
    assert_int_equal(tiers_reader_range(story->reader, &range), TIERS_INVALID);
    range.keys_max = 10001;
    assert_int_equal(tiers_reader_range(story->reader, &range), TIERS_INVALID);
    range.keys_max = 1;
    range.from_len = TIERS_LONG_KEY_BYTES_MAX + 1;
    assert_int_equal(tiers_reader_range(story->reader, &range), TIERS_INVALID);
}

TEST_WITH(too_many_pages_are_refused, set_up, tear_down)
{
    struct story *story = *test_state;
    struct page_read pages[16];
    struct page_read refused = {0};
    keys_fill(story);
    for (size_t i = 0; i < 16; i++) {
        page_begin(story, &pages[i], i, KEYS, 100, true);
    }
    refused.range = pages[0].range;
    assert_int_equal(tiers_reader_range(story->reader, &refused.range), TIERS_BUSY);
    for (size_t i = 0; i < 16; i++) {
        complete_until(story, &pages[i].done);
        assert_int_equal(pages[i].status, 0);
    }
}

TEST_WITH(cancelled_pages_are_never_answered, set_up, tear_down)
{
    struct story *story = *test_state;
    struct page_read pages[8];
    keys_fill(story);
    for (int round = 0; round < 50; round++) {
        for (size_t i = 0; i < 8; i++) {
            page_begin(story, &pages[i], i, KEYS, 100, true);
        }
        /* Some pages are at the pool, others wait for the cold disk. */
        for (int i = 0; i < round % 10; i++) {
            struct pollfd fd = {.fd = tiers_reader_fd(story->reader), .events = POLLIN};
            (void)poll(&fd, 1, 1);
            tiers_reader_complete(story->reader);
        }
        for (size_t i = 0; i < 8; i += 2) {
            if (!pages[i].done) {
                tiers_reader_range_cancel(story->reader, &pages[i].range);
                pages[i].done = true; /* page_done fails if it is called again */
            }
        }
        for (size_t i = 1; i < 8; i += 2) {
            complete_until(story, &pages[i].done);
            assert_int_equal(pages[i].status, 0);
        }
    }
}

TEST_WITH(closing_drops_pages_in_progress, set_up, tear_down)
{
    struct story *story = *test_state;
    struct page_read pages[8];
    keys_fill(story);
    for (int round = 0; round < 20; round++) {
        for (size_t i = 0; i < 8; i++) {
            page_begin(story, &pages[i], i, KEYS, 100, true);
        }
        if (round % 2 == 0) {
            struct pollfd fd = {.fd = tiers_reader_fd(story->reader), .events = POLLIN};
            (void)poll(&fd, 1, 1);
            tiers_reader_complete(story->reader);
        }
        for (size_t i = 0; i < 8; i++) {
            pages[i].done = true;
        }
        tiers_reader_close(story->reader);
        assert_int_equal(tiers_reader_open(story->f->tiers, &story->reader), 0);
    }
}

/* ---- Quick pages ---- */

/* Returns whether the page was quick. If so, compares it with the model. */
static bool page_is_quick(struct story *story, size_t first, size_t end)
{
    struct page_read page;
    size_t n = 0;

    story->f->tiers->residency.fits = story->f->tiers->residency.assumed = true;
    page_prepare(story, &page, first, end, 1000, true);
    if (!tiers_reader_range_quick(story->reader, &page.range)) {
        return false;
    }
    page_done(&page.range, 0);
    for (size_t i = first; i < end; i++) {
        n += story->model->keys[i].exists;
    }
    assert_int_equal(page.n, n);
    assert_false(page.more);
    return true;
}

TEST_WITH(a_quick_page_has_warm_and_dirty_keys_from_any_start, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;

    fixture_fill(f, story->model, 0, 300, 40);
    for (size_t i = 0; i < 300; i += 7) {
        model_delete_group(f->tiers, story->model, i);
        model_put_group(f->tiers, story->model, i + 3, i % 100);
        if (i == 140) {
            assert_int_equal(tiers_flush(f->tiers), 0);
        }
    }
    for (size_t first = 0; first < 310; first++) {
        assert_true(page_is_quick(story, first, first + 20));
    }
}

TEST_WITH(a_page_of_many_keys_or_bytes_is_not_quick, set_up, tear_down)
{
    struct story *story = *test_state;

    fixture_fill(story->f, story->model, 0, 200, 10);
    assert_true(page_is_quick(story, 0, 100));
    assert_false(page_is_quick(story, 0, 200));
    model_put_group(story->f->tiers, story->model, 0, MODEL_VALUE_BYTES_MAX);
    assert_false(page_is_quick(story, 0, 1));
}

TEST_WITH(a_page_behind_many_deleted_keys_is_not_quick, set_up, tear_down)
{
    struct story *story = *test_state;

    fixture_fill(story->f, story->model, 0, KEYS, 10);
    for (size_t i = 1; i < 200; i++) {
        model_delete_group(story->f->tiers, story->model, i);
    }
    for (int flushes = 0; flushes < 2; flushes++) {
        assert_true(page_is_quick(story, 0, 20));
        assert_false(page_is_quick(story, 0, 210));
        assert_false(page_is_quick(story, 150, 210));
        assert_int_equal(tiers_flush(story->f->tiers), 0);
    }
}

TEST_WITH(a_page_that_might_wait_is_not_quick, set_up, tear_down)
{
    struct story *story = *test_state;
    struct tiers *tiers = story->f->tiers;
    struct page_read page;

    keys_fill(story);
    size_t n_quick = 0;
    for (size_t i = 0; i < KEYS; i++) {
        n_quick += page_is_quick(story, i, i + 1);
    }
    assert_in_range(n_quick, 1, KEYS - 1); /* Some values are cold */

    assert_true(page_is_quick(story, 0, 1));
    pthread_mutex_lock(&tiers->apply_mutex);
    assert_false(page_is_quick(story, 0, 1));
    pthread_mutex_unlock(&tiers->apply_mutex);

    residency_miss(&tiers->residency);
    page_prepare(story, &page, 0, 1, 1000, true);
    assert_false(tiers_reader_range_quick(story->reader, &page.range));
}

/* ---- Compaction before the cold values are read ---- */

/* Begins a page with all keys, and waits until it only lacks its cold values. */
static void page_begin_and_fill(struct story *story, struct page_read *page)
{
    page_begin(story, page, 0, KEYS, 10000, true);
    struct pollfd fd = {.fd = tiers_reader_fd(story->reader), .events = POLLIN};
    assert_int_equal(poll(&fd, 1, WAIT_MS_MAX), 1);
}

static void compact(struct story *story)
{
    uint64_t before = fixture_stats(story->f).compacted_segments;
    story->f->clock_ms += 1000;
    fixture_settle(story->f);
    assert_true(fixture_stats(story->f).compacted_segments > before);
}

TEST_WITH(cold_values_are_found_where_compaction_has_moved_them, set_up, tear_down)
{
    struct story *story = *test_state;
    struct page_read page;
    struct tiers_position applied;
    keys_fill(story);
    model_delete_most(story->f->tiers, story->model);
    page_begin_and_fill(story, &page);
    tiers_position_applied(story->f->tiers, &applied);
    compact(story);
    complete_until(story, &page.done);
    assert_int_equal(page.status, 0);
    assert_memory_equal(&page.range.position, &applied, sizeof(applied));
}

TEST_WITH(a_page_whose_old_values_are_gone_shows_the_new_state, set_up, tear_down)
{
    struct story *story = *test_state;
    struct page_read page;
    keys_fill(story);
    page_begin_and_fill(story, &page);
    model_delete_most(story->f->tiers, story->model);
    compact(story);
    complete_until(story, &page.done);
    assert_int_equal(page.status, 0);
    assert_int_equal(page.range.position.index, story->model->index);
}

/* ---- Beside an applier, the mover and other readers ---- */

static atomic_uint snapshots; /* Above 0: one in SNAPSHOTS_PER_DELAY begins late */

#define PAGES               6
#define SNAPSHOTS_PER_DELAY 256
#define DELAY_MS            40

/* Takes the place of LMDB's function. A thread may be interrupted anywhere; this makes it likely
 * before a snapshot begins. */
int mdb_txn_renew(MDB_txn *txn)
{
    int (*renew)(MDB_txn *) = NULL;
    *(void **)&renew = dlsym(RTLD_NEXT, "mdb_txn_renew");
    if (atomic_load(&snapshots) > 0 && atomic_fetch_add(&snapshots, 1) % SNAPSHOTS_PER_DELAY == 0) {
        poll(NULL, 0, DELAY_MS);
    }
    return renew(txn);
}

/* What a key was from a log index on. */
struct version {
    uint64_t index;
    struct model_key key;
};

struct past {
    pthread_mutex_t mutex;
    struct {
        size_t n;
        struct version *versions;
    } keys[KEYS];
    atomic_bool stop;
    struct tiers *tiers;
    uint64_t seed;
    atomic_ulong rows;
    atomic_ulong pages;
    atomic_ulong wrong;
};

static void past_note(struct past *past, const struct model *model, size_t number)
{
    pthread_mutex_lock(&past->mutex);
    size_t n = past->keys[number].n++;
    past->keys[number].versions =
        realloc(past->keys[number].versions, (n + 1) * sizeof(struct version));
    assert_non_null(past->keys[number].versions);
    past->keys[number].versions[n] =
        (struct version){.index = model->index, .key = model->keys[number]};
    pthread_mutex_unlock(&past->mutex);
}

/* The key as it was at the end of a group. */
static struct model_key past_key(const struct past *past, size_t number, uint64_t index)
{
    for (size_t i = past->keys[number].n; i-- > 0;) {
        if (past->keys[number].versions[i].index <= index) {
            return past->keys[number].versions[i].key;
        }
    }
    return (struct model_key){0};
}

struct past_page {
    struct tiers_range range;
    struct past *past;
    char from[32];
    char to[32];
    size_t first;
    size_t end;
    uint64_t floor; /* The page must not be older than this log index */
    bool busy;
};

static bool row_is_right(const struct tiers_range *range, const struct tiers_row *row,
                         size_t number, const struct model_key *at)
{
    static thread_local unsigned char value[MODEL_VALUE_BYTES_MAX];
    char key[32];
    size_t key_len = model_key_text(number, key);
    if (row->key_len != key_len || memcmp(row->key, key, key_len) != 0 ||
        memcmp(&row->meta, &at->meta, sizeof(at->meta)) != 0 || row->value_len != at->value_len) {
        return false;
    }
    model_value_fill(number, at->meta.mod_revision, value, at->value_len);
    return !range->values || memcmp(row->value, value, at->value_len) == 0;
}

/* Whether the page shows all keys as they were at its position. */
static bool page_is_right(const struct past_page *page)
{
    const struct tiers_range *range = &page->range;
    size_t number = page->first;
    for (size_t i = 0; i < range->n; i++, number++) {
        struct model_key at = {0};
        while (number < page->end &&
               !(at = past_key(page->past, number, range->position.index)).exists) {
            number++;
        }
        if (number == page->end || !row_is_right(range, &range->rows[i], number, &at)) {
            return false;
        }
    }
    while (!range->more && number < page->end) {
        if (past_key(page->past, number++, range->position.index).exists) {
            return false;
        }
    }
    return range->position.index >= page->floor;
}

static void past_page_done(struct tiers_range *range, int status)
{
    struct past_page *page = range->owner;
    struct past *past = page->past;
    page->busy = false;
    atomic_fetch_add(&past->pages, 1);
    atomic_fetch_add(&past->rows, range->n);
    pthread_mutex_lock(&past->mutex);
    atomic_fetch_add(&past->wrong, status != 0 || !page_is_right(page));
    pthread_mutex_unlock(&past->mutex);
}

static void past_page_begin(struct past *past, struct tiers_reader *reader, struct past_page *page,
                            uint64_t *random)
{
    struct tiers_position applied;
    tiers_position_applied(past->tiers, &applied);
    size_t first = random_mix(random) % KEYS;
    size_t end = first + random_mix(random) % (KEYS - first);
    *page = (struct past_page){
        .past = past, .first = first, .end = end, .floor = applied.index, .busy = true};
    page->range = (struct tiers_range){.from = page->from,
                                       .from_len = model_key_text(first, page->from),
                                       .to = page->to,
                                       .to_len = model_key_text(end, page->to),
                                       .keys_max = 1 + random_mix(random) % 200,
                                       .bytes_max = random_mix(random) % 300000,
                                       .values = random_mix(random) % 2,
                                       .done = past_page_done,
                                       .owner = page};
    if (tiers_reader_range(reader, &page->range) != 0) {
        atomic_fetch_add(&past->wrong, 1);
        page->busy = false;
    }
}

static void *past_run(void *argument)
{
    struct past *past = argument;
    struct tiers_reader *reader = NULL;
    struct past_page pages[PAGES] = {0};
    pthread_mutex_lock(&past->mutex);
    uint64_t random = past->seed++;
    pthread_mutex_unlock(&past->mutex);
    if (tiers_reader_open(past->tiers, &reader) != 0) {
        abort();
    }
    while (!atomic_load(&past->stop)) {
        for (size_t i = 0; i < PAGES; i++) {
            if (!pages[i].busy) {
                past_page_begin(past, reader, &pages[i], &random);
            } else if (random_mix(&random) % 64 == 0) {
                tiers_reader_range_cancel(reader, &pages[i].range);
                pages[i].busy = false;
            }
        }
        struct pollfd fd = {.fd = tiers_reader_fd(reader), .events = POLLIN};
        if (poll(&fd, 1, 10000) == 1) {
            tiers_reader_complete(reader);
        }
    }
    tiers_reader_close(reader);
    return NULL;
}

/* One group of random changes. */
static void past_change(struct story *story, struct past *past, uint64_t *random)
{
    struct tiers *tiers = story->f->tiers;
    struct model *model = story->model;
    size_t changed[12];
    size_t n = 1 + random_mix(random) % 12;
    tiers_apply_begin(tiers, ++model->index);
    for (size_t i = 0; i < n; i++) {
        size_t number = random_mix(random) % KEYS;
        changed[i] = number;
        int error = random_mix(random) % 6 == 0
                        ? model_delete(tiers, model, number)
                        : model_put(tiers, model, number, random_mix(random) % 6000);
        assert_int_equal(error, 0);
    }
    /* Readers see the group once it ends. */
    for (size_t i = 0; i < n; i++) {
        past_note(past, model, changed[i]);
    }
    tiers_apply_end(tiers);
}

TEST_WITH(each_page_is_the_state_at_its_position, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    struct past *past = calloc(1, sizeof(*past));
    pthread_t threads[3];
    uint64_t random = random_seed();
    story_close_reader(story);
    f->options.cold_segment_bytes = 64u << 10;
    f->options.now_ms = NULL;
    fixture_reopen(f, true);
    assert_non_null(past);
    pthread_mutex_init(&past->mutex, NULL);
    past->tiers = f->tiers;
    past->seed = random;
    atomic_store(&snapshots, 1);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, past_run, past), 0);
    }
    for (int round = 0; round < 3000; round++) {
        past_change(story, past, &random);
        fixture_apply_ready_await(f->tiers);
        if (round % 500 == 0 && evict_possible(story->file)) {
            evict(story->file);
        }
    }
    atomic_store(&past->stop, true);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    atomic_store(&snapshots, 0);
    struct tiers_stats stats = fixture_stats(f);
    print_message("%lu pages, %lu rows, %lu wrong; %lu keys demoted, %lu segments compacted\n",
                  past->pages, past->rows, past->wrong, (unsigned long)stats.demoted_keys,
                  (unsigned long)stats.compacted_segments);
    assert_int_equal(past->wrong, 0);
    assert_true(past->rows > 1000 && stats.demoted_keys > 0 && stats.compacted_segments > 0);
    for (size_t i = 0; i < KEYS; i++) {
        free(past->keys[i].versions);
    }
    pthread_mutex_destroy(&past->mutex);
    free(past);
    model_expect_all(story->model, f->tiers);
}
