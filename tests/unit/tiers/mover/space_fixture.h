/* A store whose values are nearly all cold, in segments of 4 MiB, on disks whose size the test sets. It has
 * no threads, and only the test moves its clock. */
#ifndef TIERKV_TESTS_TIERS_SPACE_FIXTURE_H
#define TIERKV_TESTS_TIERS_SPACE_FIXTURE_H

#include "unit/tiers/small_disk.h"

#define MIB         ((uint64_t)1 << 20)
#define KEYS        600
#define MORE_KEYS   200 /* The model has room for these */
#define VALUE_BYTES 20000

static inline int space_set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.cold_segment_bytes = 4 * MIB;
    fixture_model(f, KEYS + MORE_KEYS);
    small_disk_begin(f);
    return 0;
}

/* Each batch of demotion has at most 400 kB. */
static inline void space_put(struct fixture *f, size_t from, size_t to)
{
    for (size_t i = from; i < to; i += 20) {
        model_put_range(f->tiers, f->model, i, i + 20, VALUE_BYTES);
        assert_int_equal(tiers_flush(f->tiers), 0);
        fixture_settle(f);
    }
}

static inline void space_open(struct fixture *f)
{
    fixture_open(f, false);
    space_put(f, 0, KEYS);
}

/* Deletes `n` of every four keys, and does not flush. */
static inline void space_delete(struct fixture *f, size_t n)
{
    for (size_t i = 0; i < KEYS; i++) {
        if (i % 4 < n) {
            model_delete_group(f->tiers, f->model, i);
        }
    }
}

/* The mover does what its thread would. */
static inline void space_pass(struct fixture *f, unsigned seconds)
{
    for (unsigned i = 0; i < 2 * seconds; i++) {
        f->clock_ms += 500;
        fixture_settle(f);
    }
}

static inline void space_expect_packed(struct fixture *f)
{
    const struct tiers_stats stats = fixture_stats(f);
    assert_in_range(stats.cold_bytes, 0, stats.cold_live_bytes + stats.cold_live_bytes / 8);
}

#endif
