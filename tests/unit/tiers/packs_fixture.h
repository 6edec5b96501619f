/* A store of small values that compress, nearly all of which are cold. It has no threads, and only the test moves its
 * clock. No search finds these values without opening the packs. */
#ifndef TIERKV_TESTS_TIERS_PACKS_FIXTURE_H
#define TIERKV_TESTS_TIERS_PACKS_FIXTURE_H

#include "unit/tiers/small_disk.h"

#include "cold/header.h"
#include "lib/damage.h"
#include "lib/packs.h"
#include "lib/whole_file.h"
#include "mover/private.h"
#include "tiers/defragment.h"
#include "tiers/purge.h"
#include "tiers/repair.h"

#include <dlfcn.h>

#define KEYS        12000
#define VALUE_BYTES 150

#define SEGMENT_PATH_BYTES (TEMP_FOLDER_PATH_BYTES + 64)

static inline void packs_work(struct fixture *f)
{
    assert_int_equal(tiers_flush(f->tiers), 0);
    for (int i = 0; i < 3; i++) {
        f->clock_ms += 1000;
        fixture_settle(f);
    }
}

/* Puts the keys in `rounds` turns, each of which demotes keys from the whole range. Leaves memory empty. */
static inline void packs_fill(struct fixture *f, size_t rounds)
{
    fixture_open(f, false);
    for (size_t round = 0; round < rounds; round++) {
        tiers_apply_begin(f->tiers, ++f->model->index);
        for (size_t i = round; i < KEYS; i += rounds) {
            assert_int_equal(model_put(f->tiers, f->model, i, VALUE_BYTES), 0);
        }
        tiers_apply_end(f->tiers);
        f->tiers->budgets.warm_bytes = 64u << 10;
        packs_work(f);
    }
    assert_in_range(fixture_stats(f).cold_keys, KEYS * 9 / 10, KEYS);
    fixture_reopen(f, false);
}

/* The engine is not open yet. */
static inline int packs_set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.flush_interval_ms = 3600000;
    f->options.scrub_interval_ms = 0;
    f->options.hot_bytes = 16u << 20;
    f->options.warm_bytes = 16u << 20;
    f->options.cold_segment_bytes = 512u << 10;
    fixture_model(f, KEYS);
    small_disk_begin(f);
    model_text_revision = 0;
    return 0;
}

#define PACKS_TEST(name) TEST_WITH(name, packs_set_up, fixture_tear_down)

static inline struct warm_item packs_item(struct fixture *f, size_t number)
{
    char key[32];
    struct warm_read *read = NULL;
    struct warm_item item;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, model_key_text(number, key), &item), 0);
    warm_read_close(read);
    return item;
}

/* The first key from `number` on that is in a pack. */
static inline size_t packs_member(struct fixture *f, size_t number)
{
    while (!f->model->keys[number].exists || packs_item(f, number).location.plain_bytes == 0) {
        assert_true(++number < KEYS);
    }
    return number;
}

static inline void packs_segment_path(const struct fixture *f, uint64_t id,
                                      char ret_path[SEGMENT_PATH_BYTES])
{
    snprintf(ret_path, SEGMENT_PATH_BYTES, "%s/%s", f->cold_dir, cold_name_of(id).text);
}

/* Flips a bit in the pack of this key. Returns the pack's location. */
static inline struct cold_location packs_damage(struct fixture *f, size_t number)
{
    const struct cold_location place = packs_item(f, number).location;
    char path[SEGMENT_PATH_BYTES];
    packs_segment_path(f, place.segment, path);
    assert_int_equal(damage_place(path, place.offset + place.bytes / 2, DAMAGE_FLIP), 1);
    return place;
}

/* Plays the other member: supplies all values that wait for repair. Returns their number. */
static inline size_t packs_repair(struct fixture *f)
{
    struct tiers_damaged damaged;
    size_t n = 0;
    for (; tiers_repair_take(f->tiers, &damaged) == 0; n++) {
        char key[32] = "";
        unsigned char value[VALUE_BYTES];
        memcpy(key, damaged.key, damaged.key_len);
        model_value_fill(strtoul(key + strlen("key/"), NULL, 10), damaged.revision, value,
                         VALUE_BYTES);
        assert_int_equal(tiers_repair_put(f->tiers, &damaged, value, VALUE_BYTES), 0);
    }
    return n;
}

static inline void packs_found_ignore(void *context)
{
}

/* A copy of a value that is about to die. */
struct secret {
    unsigned char bytes[VALUE_BYTES];
};

static inline struct secret packs_secret(const struct fixture *f, size_t number)
{
    struct secret secret;
    model_value_fill(number, f->model->keys[number].meta.mod_revision, secret.bytes, VALUE_BYTES);
    return secret;
}

/* How many copies of the secrets the packs of all segment files have. */
static inline size_t packs_secrets_count(const struct fixture *f, const struct secret *secrets,
                                         size_t n_secrets)
{
    char pattern[SEGMENT_PATH_BYTES];
    glob_t files = {0};
    size_t found = 0;
    snprintf(pattern, sizeof(pattern), "%s/*.seg", f->cold_dir);
    assert_int_equal(glob(pattern, 0, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        size_t n = 0, n_values = 0;
        char *bytes = whole_file_read(files.gl_pathv[i], &n);
        unsigned char *values = packs_unfold(bytes, n, &n_values);
        for (size_t j = 0; j < n_secrets; j++) {
            found += memmem(values, n_values, secrets[j].bytes, VALUE_BYTES) != NULL;
        }
        free(values);
        free(bytes);
    }
    globfree(&files);
    return found;
}

static inline void packs_purge(struct fixture *f, size_t number)
{
    char key[32];
    const size_t key_len = model_key_text(number, key);
    const uint64_t serial = tiers_purged(f->tiers) + 1;
    assert_int_equal(tiers_purge(f->tiers, serial, key, key_len, key, key_len + 1), 0);
    for (int i = 0; tiers_purged(f->tiers) < serial; i++) {
        assert_true(i < 100);
        packs_work(f);
    }
}

static inline void packs_defragment(struct fixture *f)
{
    const uint64_t ticket = tiers_defragment(f->tiers);
    for (int i = 0; tiers_defragment_status(f->tiers, ticket) == TIERS_PENDING; i++) {
        assert_true(i < 100);
        packs_work(f);
    }
    assert_int_equal(tiers_defragment_status(f->tiers, ticket), 0);
}

#endif
