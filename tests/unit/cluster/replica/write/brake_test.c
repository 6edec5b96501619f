/* The brake between clients that are too quick and an engine, on a simulated clock. */
#include "lib/test.h"

#include "cluster/replica/write/brake.h"

#define MIB          (UINT64_C(1) << 20)
#define WRITE_BYTES  UINT64_C(300)
#define PAUSE_MS_MAX 250

struct model {
    struct brake brake;
    uint64_t now_ms, bytes_max;
    uint64_t offered_bytes_per_ms;
    /* A flush takes all that has gathered, and frees it at its end */
    uint64_t flush_ms, flush_bytes_per_ms;
    uint64_t waiting_bytes, flushing_bytes, flushed_ms;
    uint64_t written_bytes, written_ms, pause_ms_max;
};

static void flush_turn(struct model *model)
{
    if (model->now_ms < model->flushed_ms) {
        return;
    }
    model->flushing_bytes = 0;
    if (model->waiting_bytes >= model->bytes_max / 3) {
        model->flushing_bytes = model->waiting_bytes;
        model->waiting_bytes = 0;
        model->flushed_ms =
            model->now_ms + model->flush_ms + model->flushing_bytes / model->flush_bytes_per_ms;
    }
}

static void write_turn(struct model *model)
{
    const uint64_t bytes = model->waiting_bytes + model->flushing_bytes;
    brake_update(&model->brake, model->now_ms, brake_pressure(bytes, model->bytes_max),
                 model->bytes_max);
    if (bytes >= model->bytes_max || brake_until_ms(&model->brake) != 0) {
        const uint64_t pause_ms = model->now_ms - model->written_ms;
        model->pause_ms_max = pause_ms > model->pause_ms_max ? pause_ms : model->pause_ms_max;
        return;
    }
    uint64_t piece = brake_piece_bytes(&model->brake);
    piece = piece < model->offered_bytes_per_ms ? piece : model->offered_bytes_per_ms;
    piece = piece > WRITE_BYTES ? piece : WRITE_BYTES;
    brake_charge(&model->brake, piece);
    model->waiting_bytes += piece;
    model->written_bytes += piece;
    model->written_ms = model->now_ms;
}

/* Returns the bytes for each millisecond. */
static uint64_t run(struct model *model, uint64_t ms)
{
    const uint64_t before = model->written_bytes;
    for (const uint64_t end_ms = model->now_ms + ms; model->now_ms < end_ms;) {
        model->now_ms++;
        flush_turn(model);
        write_turn(model);
    }
    return (model->written_bytes - before) / ms;
}

TEST(a_slow_engine_lowers_the_rate_to_its_own_without_a_pause)
{
    for (uint64_t bytes_max = 2 * MIB; bytes_max <= 128 * MIB; bytes_max *= 4) {
        for (uint64_t speed = bytes_max / 20000; speed < 50000; speed *= 3) {
            struct model model = {.bytes_max = bytes_max,
                                  .offered_bytes_per_ms = 100000,
                                  .flush_bytes_per_ms = speed};
            run(&model, 20000);
            const uint64_t rate = run(&model, 200000);
            assert_in_range(rate, speed * 85 / 100, speed * 11 / 10);
            assert_true(model.pause_ms_max < PAUSE_MS_MAX);
        }
    }
}

TEST(a_quick_engine_is_not_braked)
{
    struct model model = {
        .bytes_max = 16 * MIB, .offered_bytes_per_ms = 20000, .flush_bytes_per_ms = 100000};
    assert_int_equal(run(&model, 10000), 20000);
}

TEST(writes_go_on_through_a_flush_of_ten_seconds_and_recover_after_it)
{
    struct model model = {.bytes_max = 8 * MIB,
                          .offered_bytes_per_ms = 20000,
                          .flush_bytes_per_ms = 100000,
                          .flush_ms = 10000};
    run(&model, 9000);
    model.flush_ms = 0;
    run(&model, 4000);
    assert_true(model.pause_ms_max < PAUSE_MS_MAX);
    assert_int_equal(run(&model, 1000), 20000);
}

TEST(the_end_of_a_long_flush_starts_no_burst)
{
    struct model model = {.bytes_max = 8 * MIB,
                          .offered_bytes_per_ms = 20000,
                          .flush_bytes_per_ms = 100000,
                          .flush_ms = 3000};
    run(&model, 1000);
    run(&model, model.flushed_ms - model.now_ms);
    assert_true(run(&model, 200) < 1000);
}

TEST(a_large_write_is_followed_by_a_short_wait)
{
    struct brake brake = {0};
    brake_update(&brake, 1000, 1, 8 * MIB);
    brake_charge(&brake, 4 * MIB);
    assert_in_range(brake_until_ms(&brake), 1001, 1000 + PAUSE_MS_MAX);
    brake_update(&brake, brake_until_ms(&brake), 1, 8 * MIB);
    assert_int_equal(brake_until_ms(&brake), 0);
}
