/* The cap of the hot tier, in a model of a process whose hot tier fills whatever limit it gets. */
#include "lib/test.h"

#include "base/number.h"
#include "lib/random.h"
#include "node/memory/hot_cap.h"

#define MIB     (1ull << 20)
#define HOT     (400 * MIB)
#define STEP_MS 50
/* Seven eighths of the memory, less the shares of requests and waiting writes. */
#define CEILING (596 * MIB)

struct model {
    struct hot_cap_plan plan;
    struct hot_cap cap;
    struct hot_cap_sample sample;
    uint64_t other_bytes; /* The process without its hot tier and its requests */
    uint64_t data_bytes;  /* The hot tier holds no more than this */
    unsigned changes;     /* How often the limit has changed */
};

static struct model model_new(void)
{
    return (struct model){.plan = {.memory_bytes = 1024 * MIB,
                                   .physical_bytes = UINT64_MAX,
                                   .others_bytes = 440 * MIB,
                                   .buffers_bytes = 240 * MIB,
                                   .operations_bytes = 60 * MIB},
                          .sample = {.now_ms = 1000000, .hot = {0, HOT, HOT}},
                          .other_bytes = 100 * MIB,
                          .data_bytes = UINT64_MAX};
}

static void model_fill(struct model *model)
{
    struct hot_cap_sample *sample = &model->sample;

    sample->hot.used_bytes = number_min(sample->hot.limit_bytes, model->data_bytes);
    sample->used_bytes = model->other_bytes + sample->buffers_bytes + sample->hot.used_bytes;
}

/* Returns the limit after this time. */
static uint64_t model_run(struct model *model, uint64_t ms)
{
    for (uint64_t passed = 0; passed < ms; passed += STEP_MS) {
        model->sample.now_ms += STEP_MS;
        model_fill(model);
        const uint64_t limit = hot_cap_step(&model->cap, &model->plan, &model->sample);
        model->changes += limit != model->sample.hot.limit_bytes;
        model->sample.hot.limit_bytes = limit;
    }
    model_fill(model);
    return model->sample.hot.limit_bytes;
}

TEST(a_node_within_its_plan_keeps_its_hot_tier)
{
    struct model model = model_new();

    model_run(&model, 10000);
    model.sample.buffers_bytes = model.plan.buffers_bytes;
    model.other_bytes += model.plan.operations_bytes;
    assert_int_equal(model_run(&model, 10000), HOT);
    assert_int_equal(model.changes, 0);
    assert_false(hot_cap_is_costly(&model.plan, &model.sample));
}

TEST(the_hot_tier_yields_at_once_and_gets_its_room_back)
{
    struct model model = model_new();

    model.other_bytes = 300 * MIB;
    model_run(&model, STEP_MS);
    assert_in_range(model.sample.used_bytes, CEILING - HOT / 32, CEILING);

    model.other_bytes = 250 * MIB;
    model_run(&model, 2 * HOT_CAP_RISE_MS + STEP_MS);
    assert_in_range(model.sample.used_bytes, CEILING - HOT / 32, CEILING);

    model.other_bytes = 100 * MIB;
    assert_int_equal(model_run(&model, 2 * HOT_CAP_RISE_MS + STEP_MS), HOT);
    assert_int_equal(model.changes, 3);
}

TEST(neither_noise_nor_bursts_make_the_limit_swing)
{
    struct model model = model_new();
    struct random random;

    random_init(&random, random_seed());
    for (unsigned i = 0; i < 10000; i++) {
        const uint64_t burst_bytes = i % (HOT_CAP_RISE_MS / STEP_MS) == 0 ? 50 * MIB : 0;
        model.other_bytes = 300 * MIB + burst_bytes + random_below(&random, 4 * MIB);
        model_run(&model, STEP_MS);
    }
    assert_int_equal(model.changes, 1);
}

TEST(the_hot_tier_keeps_a_floor)
{
    struct model model = model_new();

    model.other_bytes = 2048 * MIB;
    assert_int_equal(model_run(&model, 10000), HOT / 16);
    model.sample.hot = (struct tiers_hot_memory){0, MIB, MIB};
    assert_int_equal(model_run(&model, 10000), MIB);
}

TEST(settings_beyond_the_memory_count_until_the_container_is_full)
{
    struct model model = model_new();

    model.sample.hot = (struct tiers_hot_memory){0, 4096 * MIB, 4096 * MIB};
    assert_int_equal(model_run(&model, 10000), 4096 * MIB);
    assert_false(hot_cap_is_costly(&model.plan, &model.sample));

    model.plan.physical_bytes = 2048 * MIB;
    model_run(&model, STEP_MS);
    assert_in_range(model.sample.used_bytes, 1700 * MIB, 2048 * MIB / 8 * 7);
}

TEST(a_lack_of_memory_is_costly_only_if_the_room_is_missed)
{
    static const struct {
        uint64_t other_mib, data_mib;
        bool is_costly;
    } cases[] = {{300, 1000, false}, {350, 1000, true}, {350, 100, false}, {950, 1, true}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct model model = model_new();
        model.other_bytes = cases[i].other_mib * MIB;
        model.data_bytes = cases[i].data_mib * MIB;
        assert_true(model_run(&model, 10000) < HOT);
        assert_int_equal(hot_cap_is_costly(&model.plan, &model.sample), cases[i].is_costly);
    }
}

TEST(sockets_may_take_what_the_hot_tier_can_yield)
{
    struct model model = model_new();

    model.sample.socket_bytes = 30 * MIB;
    model_run(&model, STEP_MS);
    assert_int_equal(hot_cap_socket_bytes_max(&model.plan, &model.sample),
                     (896 - 70) * MIB - HOT / 16);
    model.other_bytes = 2048 * MIB;
    model_run(&model, STEP_MS);
    assert_int_equal(hot_cap_socket_bytes_max(&model.plan, &model.sample), 240 * MIB);
}
