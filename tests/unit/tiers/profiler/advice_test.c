/* An engine's advice agrees with engines of other sizes, on generated loads. The engines run under a
 * virtual clock. */
#include "lib/test.h"

#include "lib/random.h"
#include "tiers/advice.h"
#include "tiers/lists.h"
#include "tiers/reader/private.h"
#include "tiers/resize.h"
#include "tiers/testing.h"
#include "unit/tiers/engine_fixture.h"

#include <math.h>
#include <string.h>

#define SEED          1
#define MIB           1048576.0
#define KEYS          6000
#define KEYS_READ     4500
#define REQUESTS      40000
#define FOLDER_KEYS   8
#define STEP_REQUESTS 20   /* The clock advances by a millisecond for each request */
#define SPREAD        7919 /* A prime that spreads the ranks over the keys */
#define VALUE_BYTES   3900
#define SIZES         3500 /* Of the values in MIXED_FOLDERS */
#define KEY_BYTES     16
#define LOAN_SHARE    0.45 /* Of the hot tier, for the cached lists of a node */
#define HOT_BYTES     (2 * MIB)
#define WARM_BYTES    (4 * MIB)

/* The first three resemble the traces of docs/reference/league.md. */
enum load {
    SKEWED,         /* Steady popularity, as in web */
    DRIFTING,       /* Popularity moves on to other keys, as in oltp */
    RECENT,         /* Keys that were just read or written are used again, as in sprite and vm-io */
    FOLDERS,        /* Lists of neighbouring keys, with steady popularity */
    CACHED_FOLDERS, /* Lists of equally popular folders, whose results borrow memory */
    MIXED_FOLDERS,  /* Like FOLDERS, with values of many sizes */
    HALF_PAGES,     /* Equally popular values that compress to just under half a page */
    LOOP,
};

struct trial {
    enum load load;
    struct fixture *f;
    struct tiers_reader *reader;
    struct tiers_cold_traffic traffic;
    struct random random;
    uint64_t index;
    unsigned requests;
    unsigned numbers[REQUESTS]; /* The key of each request */
};

static size_t value_len_of(const struct trial *trial, unsigned number)
{
    return trial->load == MIXED_FOLDERS ? VALUE_BYTES - random_hash(number) % SIZES : VALUE_BYTES;
}

static void key_write(struct trial *trial, unsigned number)
{
    struct tiers *tiers = trial->f->tiers;
    char key[KEY_BYTES], value[VALUE_BYTES];
    const size_t key_len = (size_t)snprintf(key, sizeof(key), "key/%06u", number);
    const size_t value_len = value_len_of(trial, number);

    random_mix_fill(random_hash(trial->index), value, value_len);
    if (trial->load == HALF_PAGES) {
        memset(value + VALUE_BYTES / 2, 0, VALUE_BYTES / 2);
    }
    tiers_apply_begin(tiers, ++trial->index);
    assert_int_equal(tiers_put(tiers, TIERS_SPACE_USER, key, key_len, value, value_len, 0, 0,
                               tiers_revision_next(tiers)),
                     0);
    tiers_apply_end(tiers);
}

static void trial_open(struct trial *trial, enum load load, double hot_bytes, double warm_bytes)
{
    struct fixture *f = fixture_new();

    *trial = (struct trial){.load = load, .f = f};
    random_init(&trial->random, SEED);
    f->options.now_ms = fixture_clock;
    f->options.hot_bytes = (uint64_t)hot_bytes;
    f->options.warm_bytes = (uint64_t)warm_bytes;
    f->options.cold_segment_bytes = 16u << 20;
    f->options.flush_interval_ms = 1000;
    tiers_cold_traffic_count(&trial->traffic);
    assert_int_equal(tiers_simulation_open(&f->options, &f->tiers, f->text, sizeof(f->text)), 0);
    assert_int_equal(tiers_reader_open(f->tiers, &trial->reader), 0);
    for (unsigned i = 0; i < KEYS; i++) {
        key_write(trial, i);
        tiers_simulation_step(f->tiers);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    if (load == CACHED_FOLDERS) {
        tiers_hot_loan_set(f->tiers, (uint64_t)(hot_bytes * LOAN_SHARE));
    }
}

static void trial_close(struct trial *trial)
{
    tiers_reader_close(trial->reader);
    fixture_free(trial->f);
    tiers_cold_traffic_count(NULL);
}

/* Reads a key, alone or in a list. As on a busy node, only some lists look their keys up. */
static void key_read(struct trial *trial, unsigned number, bool is_listed)
{
    const struct tiers_record *record = NULL;
    char key[KEY_BYTES];
    const size_t key_len = (size_t)snprintf(key, sizeof(key), "key/%06u", number);

    trial->reader->quiet = is_listed;
    assert_int_equal(tiers_reader_get_wait(trial->reader, TIERS_SPACE_USER, key, key_len, &record),
                     0);
    trial->reader->quiet = false;
    const struct tiers_access access = {key, key_len, tiers_record_value(record),
                                        value_len_of(trial, number)};
    const bool looks_up = trial->requests / FOLDER_KEYS % 2 == 0;
    if (is_listed && (looks_up || trial->reader->tier == TIERS_TIER_COLD)) {
        tiers_reader_touch(trial->reader, TIERS_SPACE_USER, &access, 1);
    } else if (is_listed) {
        tiers_reader_heat_add(trial->reader, trial->reader->tier, &access, 1);
    }
    tiers_record_release(record);
}

/* Goes on with the present list, or begins that of the folder with this key's rank. */
static unsigned listed_key_choose(const struct trial *trial, unsigned rank)
{
    if (trial->requests % FOLDER_KEYS > 0) {
        return trial->numbers[trial->requests - 1] + 1;
    }
    return rank / FOLDER_KEYS * SPREAD % (KEYS / FOLDER_KEYS) * FOLDER_KEYS;
}

static unsigned key_choose(struct trial *trial)
{
    const unsigned now = trial->requests;
    const double unit = (double)random_below(&trial->random, 1u << 30) / (1u << 30);
    const unsigned skewed = (unsigned)(unit * unit * unit * KEYS_READ);
    const unsigned even = (unsigned)(unit * KEYS_READ);

    switch (trial->load) {
    case SKEWED:
        return skewed * SPREAD % KEYS;
    case DRIFTING:
        return (skewed + now / 20) * SPREAD % KEYS;
    case RECENT:
        if (now == 0 || random_below(&trial->random, 8) == 0) {
            return even * SPREAD % KEYS;
        }
        return trial->numbers[now - (unsigned)pow(now, unit)];
    case FOLDERS:
    case MIXED_FOLDERS:
        return listed_key_choose(trial, skewed);
    case CACHED_FOLDERS:
        return listed_key_choose(trial, even * 2 / 3);
    case HALF_PAGES:
        return even * SPREAD % KEYS;
    case LOOP:
        break;
    }
    return now % KEYS_READ * SPREAD % KEYS;
}

static void play(struct trial *trial, unsigned requests)
{
    const enum load load = trial->load;

    assert_true(trial->requests + requests <= REQUESTS);
    for (unsigned i = 0; i < requests; i++) {
        const unsigned number = key_choose(trial);
        if (load == RECENT && random_below(&trial->random, 20) == 0) {
            key_write(trial, number);
        } else {
            key_read(trial, number,
                     load == FOLDERS || load == CACHED_FOLDERS || load == MIXED_FOLDERS);
        }
        trial->numbers[trial->requests++] = number;
        if (trial->requests % STEP_REQUESTS == 0) {
            atomic_fetch_add(&trial->f->clock_ms, STEP_REQUESTS);
            tiers_simulation_step(trial->f->tiers);
        }
    }
}

/* Plays the load, and returns the share of cold reads among its last requests. */
static double cold_reads_share_at_end(struct trial *trial, unsigned requests)
{
    play(trial, REQUESTS - requests);
    const struct tiers_stats before = fixture_stats(trial->f);
    play(trial, requests);
    const struct tiers_stats after = fixture_stats(trial->f);
    const uint64_t cold = after.hits_cold - before.hits_cold;
    const uint64_t others = after.hits_hot - before.hits_hot + after.hits_warm - before.hits_warm;
    return (double)cold / (double)(cold + others);
}

static double cold_reads_share(struct trial *trial)
{
    return cold_reads_share_at_end(trial, REQUESTS / 2);
}

static struct tiers_advice advice_of(const struct trial *trial)
{
    struct tiers_advice advice = {
        .input = {.prices = {3, 0.08, 0.015}, .latencies = {1, 100, 8000}, .target_us = 1000}};

    assert_int_equal(tiers_advice_measure(trial->f->tiers, &advice), 0);
    return advice;
}

static double predicted(const struct tiers_advice *advice, double hot_bytes, double warm_bytes)
{
    const double room = tiers_advice_value_room(advice, warm_bytes);
    struct tiers_cost_split split;

    assert_int_equal(tiers_advice_of(advice, hot_bytes, room, &split), 0);
    return split.share_cold;
}

static void assert_more_room_never_hurts(const struct tiers_advice *advice)
{
    for (unsigned i = 0; i < 30 * 30; i++) {
        const unsigned row = i / 30, column = i % 30;
        const double hot = MIB / 4 * pow(1.2, row), warm = MIB / 4 * pow(1.2, column);
        const double cold = predicted(advice, hot, warm);
        assert_true(predicted(advice, hot * 1.2, warm) <= cold + 1e-9);
        assert_true(predicted(advice, hot, warm * 1.2) <= cold + 1e-9);
    }
}

/* Holds the advice to 3 points or a fifth, against a new engine of these sizes. */
static void assert_size_agrees(const struct tiers_advice *advice, enum load load, double hot_bytes,
                               double warm_bytes)
{
    struct trial trial;

    trial_open(&trial, load, hot_bytes, warm_bytes);
    const double real = cold_reads_share(&trial), told = predicted(advice, hot_bytes, warm_bytes);
    trial_close(&trial);
    print_message("%g and %g MiB: %.3f told, %.3f real\n", hot_bytes / MIB, warm_bytes / MIB, told,
                  real);
    assert_float_equal(told, real, fmax(0.03, real / 5));
}

/* Returns the advice of an engine of the usual sizes, and checks what needs no other engine. */
static struct tiers_advice advice_after(enum load load)
{
    struct trial trial;

    trial_open(&trial, load, HOT_BYTES, WARM_BYTES);
    const double now = cold_reads_share(&trial);
    const struct tiers_advice advice = advice_of(&trial);
    trial_close(&trial);
    assert_true(advice.enough_reads);
    assert_float_equal(predicted(&advice, HOT_BYTES, WARM_BYTES), now, 0.02);
    assert_more_room_never_hurts(&advice);
    return advice;
}

static void assert_advice_agrees(enum load load)
{
    static const double factors[] = {0.5, 2, 4};
    const struct tiers_advice advice = advice_after(load);

    for (size_t i = 0; i < sizeof(factors) / sizeof(*factors); i++) {
        assert_size_agrees(&advice, load, HOT_BYTES * factors[i], WARM_BYTES);
        assert_size_agrees(&advice, load, HOT_BYTES, WARM_BYTES * factors[i]);
    }
}

TEST(for_steady_popularity)
{
    assert_advice_agrees(SKEWED);
}

TEST(for_popularity_that_drifts)
{
    assert_advice_agrees(DRIFTING);
}

TEST(for_keys_that_were_used_recently)
{
    assert_advice_agrees(RECENT);
}

/* The last unread values must leave the SSD, although demotion has seen high ranks before. */
TEST(an_ssd_that_just_holds_a_loop_answers_it)
{
    struct trial trial;

    trial_open(&trial, LOOP, HOT_BYTES, 18 * MIB);
    assert_float_equal(cold_reads_share(&trial), 0, 0.03);
    trial_close(&trial);
}

/* Unread values must soon rank below the others, although few cold reads advance the ticks. They
 * leave the SSD after 15,000 to 30,000 requests, depending on the seed. */
TEST(for_an_ssd_that_holds_little_more_than_what_is_read)
{
    const struct tiers_advice advice = advice_after(HALF_PAGES);
    const double told = predicted(&advice, HOT_BYTES, 2.5 * WARM_BYTES);
    struct trial trial;

    trial_open(&trial, HALF_PAGES, HOT_BYTES, 2.5 * WARM_BYTES);
    assert_float_equal(cold_reads_share_at_end(&trial, REQUESTS / 4), told, 0.03);
    trial_close(&trial);
}

TEST(for_folders)
{
    assert_advice_agrees(FOLDERS);
}

TEST(for_folders_whose_cached_lists_borrow_memory)
{
    const struct tiers_advice advice = advice_after(CACHED_FOLDERS);

    assert_size_agrees(&advice, CACHED_FOLDERS, 4 * HOT_BYTES, WARM_BYTES);
}

/* The SSD prefers small values. So memory needs more than its bytes to hold as many, and until then
 * it has only copies of listed values. */
TEST(for_folders_with_values_of_many_sizes)
{
    const struct tiers_advice advice = advice_after(MIXED_FOLDERS);

    assert_size_agrees(&advice, MIXED_FOLDERS, 1.5 * HOT_BYTES, WARM_BYTES);
}

/* Two such values must not share a page that stays half empty when one of them is demoted. */
TEST(for_values_of_half_a_page)
{
    const struct tiers_advice advice = advice_after(HALF_PAGES);

    /* Half-empty pages would count as index, which the advice takes to be the same at any size. */
    assert_in_range((uint64_t)advice.input.index_bytes, 0, KEYS * 64);
    assert_size_agrees(&advice, HALF_PAGES, HOT_BYTES, 1.5 * WARM_BYTES);
}

/* Its only misses are the first reads of values, which a larger tier would miss too. */
TEST(memory_that_has_room_gains_nothing_from_more)
{
    const double hot_bytes = 22 * MIB;
    struct tiers_cost_split now, more;
    struct tiers_cost cost;
    struct trial trial;

    /* It grows only now, because the writes would have filled it. */
    trial_open(&trial, SKEWED, HOT_BYTES, WARM_BYTES);
    trial.f->options.hot_bytes = (uint64_t)hot_bytes;
    assert_int_equal(tiers_resize(trial.f->tiers, &trial.f->options, NULL, 0), 0);
    play(&trial, REQUESTS / 2);
    struct tiers_advice advice = advice_of(&trial);
    assert_true(advice.enough_reads);
    assert_true(trial.f->tiers->hot_has_room);
    trial_close(&trial);

    assert_int_equal(tiers_advice_of(&advice, hot_bytes, WARM_BYTES, &now), 0);
    assert_int_equal(tiers_advice_of(&advice, 2 * hot_bytes, WARM_BYTES, &more), 0);
    assert_true(now.share_hot < 0.99);
    assert_float_equal(more.latency_us, now.latency_us, 1e-6);
    assert_float_equal(more.cost - now.cost, advice.input.prices.memory * hot_bytes / 1e9, 1e-6);

    /* Only memory with all data could meet this target. */
    advice.input.target_us = advice.input.latencies.memory;
    assert_int_equal(tiers_advice_cheapest(&advice, &cost), 0);
    assert_true(cost.cheapest.hot_bytes <= hot_bytes);
    assert_true(cost.cheapest.latency_us <= advice.input.latencies.ssd);
}

TEST(few_reads_are_not_enough)
{
    struct trial trial;

    trial_open(&trial, SKEWED, HOT_BYTES, WARM_BYTES);
    play(&trial, 300);
    assert_false(advice_of(&trial).enough_reads);
    play(&trial, 900);
    assert_false(advice_of(&trial).enough_reads);
    play(&trial, 4000);
    assert_true(advice_of(&trial).enough_reads);
    trial_close(&trial);
}

int main(void)
{
    print_message("seed %d\n", SEED);
    return test_run();
}
