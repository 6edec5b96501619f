/* Engines without threads, on a clock that only the test moves. Most of their values are cold. */
#ifndef TIERKV_TESTS_TIERS_FETCHER_FIXTURE_H
#define TIERKV_TESTS_TIERS_FETCHER_FIXTURE_H

#include "unit/tiers/engine_fixture.h"

#include "fetcher/fetcher.h"

#define KEYS        4000
#define VALUE_BYTES 1000
#define TURN_MS     100

static inline struct fixture *store_new(void)
{
    struct fixture *f = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.hot_bytes = 2u << 20;
    f->options.warm_bytes = 2u << 20;
    fixture_model(f, KEYS);
    return f;
}

static inline void store_fill(struct fixture *f)
{
    for (size_t i = 0; i < KEYS; i += KEYS / 10) {
        model_put_range(f->tiers, f->model, i, i + KEYS / 10, VALUE_BYTES);
        assert_int_equal(tiers_flush(f->tiers), 0);
    }
    fixture_settle(f);
}

/* Lets TURN_MS pass, in which the fetcher and the mover do what their threads would. */
static inline void store_turn(struct fixture *f)
{
    const uint64_t end_ms = f->clock_ms + TURN_MS;
    for (unsigned steps = 0; f->clock_ms < end_ms; steps++) {
        assert_true(steps < 10000);
        const uint64_t next_ms = f->clock_ms + fetcher_step(f->tiers->fetcher);
        fixture_settle(f);
        f->clock_ms = next_ms < end_ms ? next_ms : end_ms;
    }
}

static inline void store_pass(struct fixture *f, uint64_t ms)
{
    for (uint64_t passed_ms = 0; passed_ms < ms; passed_ms += TURN_MS) {
        store_turn(f);
    }
}

static inline bool store_is_cold(struct fixture *f, size_t number)
{
    char key[32];
    struct warm_read *read = NULL;
    struct warm_item item;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, model_key_text(number, key), &item), 0);
    warm_read_end(read);
    warm_read_close(read);
    return item.cold;
}

/* Of the keys [from, to). */
static inline size_t store_cold_keys(struct fixture *f, size_t from, size_t to)
{
    size_t n = 0;
    for (size_t i = from; i < to; i++) {
        n += store_is_cold(f, i);
    }
    return n;
}

static inline unsigned store_heat(struct fixture *f, size_t number)
{
    char key[32];
    const size_t key_len = model_key_text(number, key);
    return heat_estimate(f->tiers->heat, record_key_hash(TIERS_SPACE_USER, key, key_len));
}

static inline struct tiers_key_use store_use(struct fixture *f, size_t number)
{
    char key[32];
    const size_t key_len = model_key_text(number, key);
    return tracker_get(heat_tracker(f->tiers->heat),
                       record_key_hash(TIERS_SPACE_USER, key, key_len));
}

/* Reads the keys [from, to). Returns how many the cold tier has answered. */
static inline size_t store_read(struct fixture *f, size_t from, size_t to)
{
    struct tiers_reader *reader = NULL;
    size_t n = 0;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = from; i < to; i++) {
        model_expect(f->model, reader, i);
        n += tiers_reader_tier(reader) == TIERS_TIER_COLD;
    }
    tiers_reader_close(reader);
    return n;
}

#endif
