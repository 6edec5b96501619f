/* Warm reads whose pages are not in memory: they go to the pool, and come back as cold ones do. */
#include "reader_fixture.h"

#include "tiers/reader/pool.h"

#define KEYS        2000
#define VALUE_BYTES 400
#define LARGE_KEY   7
#define LARGE_BYTES 60000
#define IN_FLIGHT   16

/* All keys are warm and none is in memory. */
static int set_up(void **state)
{
    struct story *story = story_new(KEYS);
    struct fixture *f = story->f;
    f->options.warm_bytes = 64u << 20;
    f->options.read_depth_max = IN_FLIGHT;
    f->options.warm_reader_threads = 4;
    fixture_open(f, false);
    fixture_fill(f, story->model, 0, LARGE_KEY, VALUE_BYTES);
    fixture_fill(f, story->model, LARGE_KEY, LARGE_KEY + 1, LARGE_BYTES);
    fixture_fill(f, story->model, LARGE_KEY + 1, KEYS, VALUE_BYTES);
    story_begin(story);
    *state = story;
    return 0;
}

static void evict_or_skip(struct story *story)
{
    if (!evict_possible(story->file)) {
        print_message("skipped: pages of %s cannot be taken out of memory\n", story->file);
        skip();
    }
}

static void answer_expect(struct story *story, size_t number, struct get *get)
{
    assert_int_equal(get->status, 0);
    assert_int_equal(get->record->value_len, story->model->keys[number].value_len);
    assert_true(model_value_check(number, get->record, story->model->value));
    tiers_record_release(get->record);
}

TEST_WITH(a_warm_read_that_misses_memory_completes_through_the_descriptor, set_up, tear_down)
{
    struct story *story = *test_state;
    struct get get;
    evict_or_skip(story);
    assert_int_equal(get_start(story, 1, &get), TIERS_PENDING);
    complete_until(story, &get.done);
    assert_int_equal(tiers_reader_tier(story->reader), TIERS_TIER_WARM);
    answer_expect(story, 1, &get);
    assert_int_equal(fixture_stats(story->f).hits_warm, 1);
    assert_int_equal(fixture_stats(story->f).warm_reads_pooled, 1);
}

/* True if it took the pool. */
static bool read_expect(struct story *story, size_t number)
{
    struct get get;
    int error = get_start(story, number, &get);
    if (error == TIERS_PENDING) {
        complete_until(story, &get.done);
    }
    answer_expect(story, number, &get);
    return error == TIERS_PENDING;
}

TEST_WITH(a_warm_read_whose_pages_are_in_memory_is_answered_at_once, set_up, tear_down)
{
    struct story *story = *test_state;
    size_t pooled = 0;
    evict_or_skip(story);
    for (size_t number = 1000; number < 1040; number++) {
        pooled += read_expect(story, number);
    }
    /* One for each leaf. */
    assert_true(pooled >= 1 && pooled <= 20);
    assert_int_equal(fixture_stats(story->f).warm_reads_pooled, pooled);
}

TEST_WITH(a_value_on_pages_of_its_own_is_looked_for_there, set_up, tear_down)
{
    struct story *story = *test_state;
    evict_or_skip(story);
    /* Its leaf is that of one of its neighbours. */
    (void)read_expect(story, LARGE_KEY - 1);
    (void)read_expect(story, LARGE_KEY + 1);
    uint64_t before = fixture_stats(story->f).warm_reads_pooled;
    assert_true(read_expect(story, LARGE_KEY));
    assert_int_equal(fixture_stats(story->f).warm_reads_pooled, before + 1);
}

TEST_WITH(an_absent_key_is_not_found_through_the_pool, set_up, tear_down)
{
    struct story *story = *test_state;
    struct get get;
    evict_or_skip(story);
    assert_int_equal(key_start(story, "key/0000999x", &get), TIERS_PENDING);
    complete_until(story, &get.done);
    assert_int_equal(get.status, TIERS_NOT_FOUND);
    assert_null(get.record);
    assert_int_equal(fixture_stats(story->f).misses, 1);
}

TEST_WITH(what_the_pool_read_is_answered_from_memory_next_time, set_up, tear_down)
{
    struct story *story = *test_state;
    struct get get;
    evict_or_skip(story);
    assert_int_equal(get_start(story, 5, &get), TIERS_PENDING);
    complete_until(story, &get.done);
    answer_expect(story, 5, &get);
    evict(story->file);
    assert_int_equal(get_start(story, 5, &get), 0);
    tiers_record_release(get.record);
    assert_int_equal(fixture_stats(story->f).hits_hot, 1);
}

TEST_WITH(a_write_during_the_read_keeps_the_old_value_out_of_memory, set_up, tear_down)
{
    struct story *story = *test_state;
    struct get get;
    evict_or_skip(story);
    assert_int_equal(get_start(story, 5, &get), TIERS_PENDING);
    model_put_group(story->f->tiers, story->model, 5, 100);
    complete_until(story, &get.done);
    tiers_record_release(get.record);
    assert_int_equal(tiers_flush(story->f->tiers), 0);
    model_expect_all(story->model, story->f->tiers);
}

TEST_WITH(a_cancelled_read_is_never_answered, set_up, tear_down)
{
    struct story *story = *test_state;
    struct get cancelled;
    struct get other;
    evict_or_skip(story);
    assert_int_equal(get_start(story, 1, &cancelled), TIERS_PENDING);
    assert_int_equal(get_start(story, 1500, &other), TIERS_PENDING);
    tiers_reader_cancel(story->reader, &cancelled.read);
    complete_until(story, &other.done);
    answer_expect(story, 1500, &other);
    assert_false(cancelled.done);
}

TEST_WITH(closing_waits_for_the_reads_under_way_and_drops_them, set_up, tear_down)
{
    struct story *story = *test_state;
    struct get gets[IN_FLIGHT];
    evict_or_skip(story);
    size_t pending = 0;
    for (size_t i = 0; i < IN_FLIGHT; i++) {
        int error = get_start(story, i * 100, &gets[i]);
        pending += error == TIERS_PENDING;
        if (error == 0) {
            tiers_record_release(gets[i].record);
        }
    }
    assert_true(pending > 0);
    story_close_reader(story);
    for (size_t i = 0; i < IN_FLIGHT; i++) {
        assert_false(gets[i].done);
    }
}

TEST_WITH(reads_beyond_the_depth_are_refused, set_up, tear_down)
{
    struct story *story = *test_state;
    struct get gets[IN_FLIGHT];
    struct get refused;
    evict_or_skip(story);
    size_t n = 0;
    /* Until a read is answered it counts. */
    for (size_t number = 0; n < IN_FLIGHT && number < KEYS; number += 20) {
        int error = get_start(story, number, &gets[n]);
        if (error == 0) {
            answer_expect(story, number, &gets[n]);
        } else {
            assert_int_equal(error, TIERS_PENDING);
            gets[n++].number = number;
        }
    }
    assert_int_equal(n, IN_FLIGHT);
    evict(story->file);
    assert_int_equal(get_start(story, KEYS - 1, &refused), TIERS_BUSY);
    for (size_t i = 0; i < n; i++) {
        complete_until(story, &gets[i].done);
        answer_expect(story, gets[i].number, &gets[i]);
    }
}

TEST_WITH(a_pool_that_can_make_no_thread_takes_no_job, set_up, tear_down)
{
    struct story *story = *test_state;
    struct reader_pool *pool = NULL;
    struct reader_inbox inbox;
    struct reader_job job = {.inbox = &inbox};
    assert_int_equal(reader_pool_open(story->f->tiers->warm, 0, &pool), 0);
    reader_inbox_open(&inbox, -1);
    assert_false(reader_pool_submit(pool, &job));
    assert_null(reader_inbox_take(&inbox));
    reader_inbox_close(&inbox);
    reader_pool_close(pool);
}

static pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;

static void gate_pass(struct reader_job *job, struct warm_read *snapshot)
{
    pthread_mutex_lock(&gate);
    pthread_mutex_unlock(&gate);
}

struct page_job {
    struct reader_job job;
    bool found_returned; /* An earlier job was in the inbox when this one ran */
};

static void page_job_run(struct reader_job *job, struct warm_read *snapshot)
{
    ((struct page_job *)job)->found_returned = job->inbox->first != NULL;
}

TEST_WITH(waiting_jobs_that_name_their_page_return_together, set_up, tear_down)
{
    struct story *story = *test_state;
    struct reader_pool *pool = NULL;
    struct reader_inbox inboxes[2];
    struct reader_job first = {.run = gate_pass},
                      last = {.inbox = &inboxes[1], .run = gate_pass, .page = story};
    struct page_job jobs[19];
    assert_int_equal(reader_pool_open(story->f->tiers->warm, 1, &pool), 0);
    reader_inbox_open(&inboxes[0], -1);
    reader_inbox_open(&inboxes[1], -1);
    pthread_mutex_lock(&gate);
    assert_true(reader_pool_submit(pool, &first));
    for (size_t i = 0; i < 19; i++) {
        jobs[i].job = (struct reader_job){.inbox = &inboxes[0], .run = page_job_run, .page = story};
        assert_true(reader_pool_submit(pool, &jobs[i].job));
    }
    assert_true(reader_pool_submit(pool, &last));
    pthread_mutex_unlock(&gate);

    assert_ptr_equal(reader_inbox_wait(&inboxes[1]), &last);
    const struct reader_job *job = reader_inbox_take(&inboxes[0]);
    for (size_t i = 0; i < 19; i++, job = job->next) {
        assert_ptr_equal(job, &jobs[i].job);
        assert_int_equal(jobs[i].found_returned, i >= 16);
    }
    assert_null(job);
    reader_inbox_close(&inboxes[0]);
    reader_inbox_close(&inboxes[1]);
    reader_pool_close(pool);
}

/* ---- Beside an applier, the mover, and memory that is short ---- */

struct async_get {
    struct tiers_read read;
    struct reading *reading;
    size_t number;
    uint64_t floor;
    bool busy;
};

static void async_check(struct async_get *get, int status, const struct tiers_record *record)
{
    struct reading *reading = get->reading;
    static thread_local unsigned char scratch[MODEL_VALUE_BYTES_MAX];
    reading->reads++;
    if (status == 0) {
        reading->wrong += !model_value_check(get->number, record, scratch) ||
                          tiers_record_meta(record)->mod_revision < get->floor;
        tiers_record_release(record);
    } else {
        /* What was cancelled counts until its disk has answered. */
        reading->wrong += status != TIERS_NOT_FOUND && status != TIERS_BUSY;
    }
}

static void async_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct async_get *get = read->owner;
    get->busy = false;
    async_check(get, status, record);
}

static void async_start(struct reading *reading, struct tiers_reader *reader, struct async_get *get)
{
    char key[32];
    const struct tiers_record *record = NULL;
    get->number = random_mix(&reading->seed) % KEYS;
    get->floor = atomic_load(&reading->floor[get->number]);
    get->reading = reading;
    get->read = (struct tiers_read){.done = async_done, .owner = get};
    int error = tiers_reader_get(reader, TIERS_SPACE_USER, key, model_key_text(get->number, key),
                                 &get->read, &record);
    if (error == TIERS_PENDING) {
        get->busy = true;
    } else {
        async_check(get, error, record);
    }
}

static void *reading_run(void *argument)
{
    struct reading *reading = argument;
    struct tiers_reader *reader = NULL;
    struct async_get gets[IN_FLIGHT] = {0};
    if (tiers_reader_open(reading->tiers, &reader) != 0) {
        abort();
    }
    while (!atomic_load(reading->stop)) {
        size_t busy = 0;
        for (size_t i = 0; i < IN_FLIGHT; i++) {
            if (!gets[i].busy) {
                async_start(reading, reader, &gets[i]);
            } else if (random_mix(&reading->seed) % 64 == 0) {
                tiers_reader_cancel(reader, &gets[i].read);
                gets[i].busy = false;
            }
            busy += gets[i].busy;
        }
        struct pollfd fd = {.fd = tiers_reader_fd(reader), .events = POLLIN};
        if (poll(&fd, 1, busy == IN_FLIGHT ? 10000 : 0) == 1) {
            tiers_reader_complete(reader);
        }
    }
    tiers_reader_close(reader);
    return NULL;
}

TEST_WITH(readers_never_see_an_older_value_than_was_applied, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    evict_or_skip(story);
    story_close_reader(story);
    /* Some of it becomes cold, so that reads go from the pool to the ring. */
    f->options.warm_bytes = 1u << 20;
    fixture_reopen(f, true);
    change_beside_readers(story, reading_run, 2, true);
    assert_true(fixture_stats(f).warm_reads_pooled > 0);
}
