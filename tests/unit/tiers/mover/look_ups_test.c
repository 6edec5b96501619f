/* A flush takes the items that it replaces, and those that it keeps, from what the writes have
 * read. It looks up only the items that have moved since. */
#include "unit/tiers/engine_fixture.h"

#include "mover/private.h"
#include "tiers/kept.h"
#include "tiers/preload.h"
#include "tiers/replaced.h"
#include "warm/find.h"

#define KEYS        1200
#define VALUE_BYTES 2000

static thread_local size_t n_look_ups; /* Of user keys */

int find_real(struct warm_view *view, struct warm_name *name,
              struct warm_entry *ret_entry) __asm__("__real_warm_find_entry");
int find_counted(struct warm_view *view, struct warm_name *name,
                 struct warm_entry *ret_entry) __asm__("__wrap_warm_find_entry");
int find_counted(struct warm_view *view, struct warm_name *name, struct warm_entry *ret_entry)
{
    const MDB_val key = warm_name_key(name);
    n_look_ups += warm_key_space(&key) == TIERS_SPACE_USER;
    return find_real(view, name, ret_entry);
}

/* By key: the revision that should be kept, or 0. */
static uint64_t wanted[KEYS];

static void replaced_keep(void *context, const struct tiers_record *by, uint64_t revision,
                          const struct tiers_record *record, bool is_durable)
{
    assert_true(tiers_keep(((struct fixture *)context)->tiers));
}

static void packed_keep(void *context, const struct tiers_record *by,
                        const struct tiers_packed *packed)
{
    assert_true(tiers_keep(((struct fixture *)context)->tiers));
}

static void work(struct fixture *f)
{
    for (int i = 0; i < 3; i++) {
        f->clock_ms += 1000;
        fixture_settle(f);
    }
}

/* Empties the hot tier, so that the next write of each key reads the index. */
static void engine_restart(struct fixture *f)
{
    fixture_reopen(f, false);
    tiers_keep_begin(f->tiers);
    tiers_apply_observe_replaced(f->tiers, UINT64_MAX, replaced_keep, f);
}

/* Some values are cold, and some warm. Every second key has a compressed value. */
static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.flush_interval_ms = 3600000;
    memset(wanted, 0, sizeof(wanted));
    fixture_model(f, KEYS);
    fixture_open(f, false);
    model_text_revision = KEYS / 2;
    for (size_t i = 0; i < KEYS; i++) {
        model_put_group(f->tiers, f->model, i * 2 % KEYS + i / (KEYS / 2),
                        i < KEYS / 2 ? VALUE_BYTES - 1100 : 2 * VALUE_BYTES);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    work(f);
    assert_in_range(fixture_stats(f).cold_keys, KEYS / 10, KEYS - KEYS / 10);
    engine_restart(f);
    return 0;
}

static void key_replace(struct fixture *f, size_t number, size_t value_len)
{
    if (f->model->keys[number].exists) {
        wanted[number] = f->model->keys[number].meta.mod_revision;
    }
    if (value_len == 0) {
        model_delete_group(f->tiers, f->model, number);
    } else {
        model_put_group(f->tiers, f->model, number, value_len);
    }
}

static struct tiers_preload *keys_preload(struct fixture *f)
{
    struct tiers_preload *preload = NULL;
    assert_int_equal(tiers_preload_open(f->tiers, &preload), 0);
    for (size_t i = 0; i < KEYS; i++) {
        char key[32];
        (void)tiers_preload_key(preload, TIERS_SPACE_USER, key, model_key_text(i, key));
    }
    for (int turns = 0; !tiers_preload_run(preload); turns++) {
        assert_true(turns < FIXTURE_TURNS_MAX);
        poll(NULL, 0, FIXTURE_TURN_MS);
    }
    return preload;
}

struct reading {
    struct fixture *f;
    size_t number;
};

static void version_check(void *context, size_t i, int status, const struct tiers_record *record)
{
    const struct reading *reading = context;
    assert_int_equal(status, 0);
    assert_int_equal(tiers_record_meta(record)->mod_revision, wanted[reading->number]);
    assert_true(model_value_check(reading->number, record, reading->f->model->value));
}

/* The kept versions have their values, and the counts of the index are those of its items. */
static void store_check(struct fixture *f)
{
    struct warm_read *read = NULL;
    struct warm_usage counted = {0}, usage;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    for (size_t i = 0; i < KEYS; i++) {
        char key[32];
        const size_t key_len = model_key_text(i, key);
        struct tiers_kept version;
        struct warm_item item;
        if (wanted[i] != 0) {
            assert_int_equal(tiers_kept_find(f->tiers, key, key_len, UINT64_MAX, &version), 0);
            (void)tiers_kept_read(f->tiers, &version, 1, version_check, &(struct reading){f, i});
            counted.cold_live_bytes += version.segment != 0 ? version.bytes : 0;
        }
        if (warm_get(read, TIERS_SPACE_USER, key, key_len, &item) == 0) {
            counted.keys++;
            counted.cold_keys += item.cold;
            counted.cold_live_bytes += cold_share(&item.location, item.value_len);
            counted.sums.stored_bytes += item.cold ? 0 : warm_stored_len(&item);
        }
    }
    warm_read_close(read);
    warm_usage(f->tiers->warm, &usage);
    assert_int_equal(usage.keys, counted.keys);
    assert_int_equal(usage.cold_keys, counted.cold_keys);
    assert_int_equal(usage.cold_live_bytes, counted.cold_live_bytes);
    assert_int_equal(usage.sums.stored_bytes, counted.sums.stored_bytes);
}

static void all_replace_without_a_look_up(struct fixture *f)
{
    for (size_t i = 0; i < KEYS; i++) {
        key_replace(f, i, i % 3 * 10);
    }
    n_look_ups = 0;
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_int_equal(n_look_ups, 0);
    store_check(f);
    assert_true(n_look_ups > 0);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_flush_looks_up_nothing_that_the_applier_has_read, set_up, fixture_tear_down)
{
    all_replace_without_a_look_up(*test_state);
}

TEST_WITH(a_flush_looks_up_nothing_that_a_preload_has_read, set_up, fixture_tear_down)
{
    struct tiers_preload *preload = keys_preload(*test_state);
    all_replace_without_a_look_up(*test_state);
    tiers_preload_close(preload);
}

TEST_WITH(a_flush_looks_up_nothing_that_a_preload_has_left_compressed, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    tiers_apply_observe_packed(f->tiers, packed_keep);
    a_flush_looks_up_nothing_that_a_preload_has_read(test_state);
}

/* Makes the mover demote, promote and compact, while the writes since the last flush wait. */
static void values_move(struct fixture *f, uint64_t *random)
{
    f->tiers->budgets.warm_bytes = random_mix(random) % 2 == 0 ? 256u << 10 : 2u << 20;
    struct tiers_reader *reader = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (int i = 0; i < 300; i++) {
        model_expect(f->model, reader, random_mix(random) % KEYS);
    }
    tiers_reader_close(reader);
    work(f);
}

TEST_WITH(items_that_move_before_the_flush_are_looked_up, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    uint64_t random = random_seed();
    uint64_t demoted = 0, compacted = 0;
    size_t n_looked_up = 0;
    for (int round = 0; round < 8; round++) {
        struct tiers_preload *preload = NULL;
        if (round % 2 == 1) {
            tiers_apply_observe_packed(f->tiers, packed_keep);
            preload = keys_preload(f);
            values_move(f, &random);
        }
        tiers_flush_limit(f->tiers, f->model->index);
        for (size_t i = 0; i < KEYS; i++) {
            if (random_mix(&random) % 3 == 0) {
                key_replace(f, i, random_mix(&random) % 4 * 1000);
            }
        }
        tiers_preload_close(preload);
        values_move(f, &random);
        tiers_flush_limit(f->tiers, UINT64_MAX);
        n_look_ups = 0;
        assert_int_equal(tiers_flush(f->tiers), 0);
        n_looked_up += n_look_ups;
        store_check(f);
        demoted += fixture_stats(f).demoted_keys;
        compacted += fixture_stats(f).compacted_bytes;
        engine_restart(f);
    }
    model_expect_all(f->model, f->tiers);
    assert_true(n_looked_up > 0 && demoted > 0 && compacted > 0);
}
