/* Large flushes: they take little memory, write each page once, and stay atomic. */
#include "unit/tiers/engine_fixture.h"

#include "lib/faults/libc_faults.h"
#include "lib/random.h"
#include "warm/lmdb/spill.h"
#include "warm/private.h"

#include <errno.h>
#include <malloc.h>
#include <unistd.h>

#define PAGE_BYTES 4096

static size_t heap_bytes_most;
static uint64_t written_bytes, written_bytes_max;

static size_t heap_bytes(void)
{
    return mallinfo2().uordblks; /* 0 under a sanitizer */
}

static uint64_t process_written_bytes(void)
{
    char text[512] = "";
    FILE *io = fopen("/proc/self/io", "re");
    const size_t n = io != NULL ? fread(text, 1, sizeof(text) - 1, io) : 0;
    if (io != NULL) {
        fclose(io);
    }
    const char *field = n > 0 ? strstr(text, "wchar: ") : NULL;
    if (field == NULL) {
        skip();
    }
    return field != NULL ? strtoull(field + strlen("wchar: "), NULL, 10) : 0;
}

/* The disk is full after written_bytes_max, which counts each write as a page. */
static bool write_watch(void *context, const struct libc_op *op, ssize_t *result)
{
    if (op->kind != LIBC_WRITE || op->fd <= STDERR_FILENO) {
        return false;
    }
    if (written_bytes % (64 * PAGE_BYTES) == 0 && heap_bytes() > heap_bytes_most) {
        heap_bytes_most = heap_bytes();
    }
    written_bytes += PAGE_BYTES;
    *result = -ENOSPC;
    return written_bytes > written_bytes_max;
}

static const struct libc_faults watch = {.before = write_watch};

static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.hot_bytes = 64u << 20;
    f->options.warm_bytes = 256u << 20;
    f->options.warm_map_bytes = 1u << 30;
    f->options.flush_bytes = 16u << 20;
    fixture_open(f, false);
    heap_bytes_most = written_bytes = 0;
    written_bytes_max = UINT64_MAX;
    return 0;
}

static int tear_down(void **state)
{
    libc_faults_set(NULL);
    return fixture_tear_down(state);
}

/* Fills 6000 pages in small flushes. Then one group makes a run of most keys. */
static void all_pages_change(struct fixture *f)
{
    struct model *model = fixture_model(f, 24000);
    for (size_t from = 0; from < model->n; from += 1000) {
        model_put_range(f->tiers, model, from, from + 1000, 900);
        assert_int_equal(tiers_flush(f->tiers), 0);
    }
    tiers_apply_begin(f->tiers, ++model->index);
    for (size_t i = 0; i < model->n; i++) {
        assert_int_equal(
            i % 12 == 0 ? model_delete(f->tiers, model, i) : model_put(f->tiers, model, i, 900), 0);
    }
    tiers_apply_end(f->tiers);
}

TEST_WITH(a_flush_of_many_pages_keeps_few_in_memory, set_up, tear_down)
{
    struct fixture *f = *test_state;
    all_pages_change(f);
    const size_t before = heap_bytes();
    const uint64_t written_before = process_written_bytes();
    const uint64_t index_bytes = fixture_stats(f).warm_used_bytes;
    libc_faults_set(&watch);
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_in_range(heap_bytes_most, 0, before + 2 * WARM_SPILL_BYTES);
    assert_in_range(process_written_bytes() - written_before, 4 * WARM_SPILL_BYTES,
                    index_bytes / 10 * 11);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_full_disk_between_two_spills_loses_nothing, set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_position durable;
    all_pages_change(f);
    written_bytes_max = 20 * PAGE_BYTES;
    libc_faults_set(&watch);
    assert_int_equal(tiers_flush(f->tiers), TIERS_NO_SPACE);
    libc_faults_set(NULL);
    warm_position(f->tiers->warm, &durable);
    assert_int_equal(durable.index, f->model->index - 1);
    assert_int_equal(tiers_flush(f->tiers), 0);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_transaction_that_has_spilled_leaves_no_memory_behind, set_up, tear_down)
{
    struct fixture *f = *test_state;
    const struct mallinfo2 before = mallinfo2();
    for (unsigned i = 0; i < 8; i++) {
        struct warm_write *write = NULL;
        assert_int_equal(warm_write_begin(f->tiers->warm, &write), 0);
        write->changed_bytes = WARM_SPILL_BYTES;
        assert_int_equal(warm_spill_if_due(write), 0);
        if (i % 2 == 0) {
            assert_int_equal(warm_write_commit(write), 0);
        } else {
            warm_write_abort(write);
        }
    }
    const struct mallinfo2 after = mallinfo2();
    assert_in_range(after.uordblks + after.hblkhd, 0, before.uordblks + before.hblkhd + (1u << 20));
}

TEST_WITH(random_small_keys_share_the_pages_of_a_flush, set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct model *model = fixture_model(f, 200000);
    struct random random = random_new();
    const size_t n = 60000;
    model_put_range(f->tiers, model, 0, model->n, 100);
    assert_int_equal(tiers_flush(f->tiers), 0);
    const uint64_t before = process_written_bytes();
    for (size_t i = 0; i < n; i++) {
        model_put_group(f->tiers, model, random_below(&random, model->n), 100);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_in_range((process_written_bytes() - before) / n, 100, PAGE_BYTES / 3);
}

/* Returns the seconds until a flush, while 3000 new keys come in each of the first `busy_s`. */
static unsigned flush_await(struct fixture *f, unsigned busy_s)
{
    const uint64_t flushes = fixture_stats(f).flushes;
    unsigned tenths = 0;
    for (; fixture_stats(f).flushes == flushes; tenths++) {
        assert_true(tenths < 100);
        if (tenths < 10 * busy_s) {
            model_put_range(f->tiers, f->model, 300 * tenths, 300 * (tenths + 1), 8);
        }
        f->clock_ms += 100;
        (void)mover_step(f->tiers->mover);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    return tenths / 10;
}

TEST_WITH(the_default_interval_is_longer_while_many_keys_come, set_up, tear_down)
{
    struct fixture *f = *test_state;
    fixture_model(f, 30000);
    f->options.flush_interval_ms = 0;
    fixture_reopen(f, false);
    assert_int_equal(flush_await(f, 10), 8);
    assert_int_equal(flush_await(f, 3), 3);
    f->options.flush_interval_ms = 1000;
    fixture_reopen(f, false);
    assert_int_equal(flush_await(f, 10), 1);
}
