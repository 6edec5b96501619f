/* An engine never changes the cold directory of another store, with marks or, as releases 0.1 to 0.3 left it, without. */
#include "unit/tiers/engine_fixture.h"

#include "lib/damage.h"
#include "lib/folder_copy.h"
#include "lib/whole_file.h"
#include "tiers/repair.h"
#include "tiers/warm/warm.h"
#include "unit/tiers/old_formats.h"

#include <unistd.h>

#define VALUE_BYTES 8000
#define KEYS_COLD   600 /* So many do not fit the warm tier */

/* Gives a new store the keys [from, to), and closes it. */
static struct fixture *store_fill(struct fixture *f, size_t from, size_t to)
{
    f->options.now_ms = fixture_clock;
    fixture_open(f, false);
    fixture_fill(f, fixture_model(f, 2 * KEYS_COLD), from, to, VALUE_BYTES);
    for (int window = 0; window < 4; window++) {
        f->clock_ms += 2000;
        fixture_settle(f);
    }
    assert_int_equal(fixture_stats(f).cold_keys > 0, to - from >= KEYS_COLD);
    fixture_close(f);
    return f;
}

static struct fixture *store_make(size_t from, size_t to)
{
    return store_fill(fixture_new(), from, to);
}

static const char *path_in(const char *folder, const char *name)
{
    static char path[2 * TEMP_FOLDER_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", folder, name);
    return path;
}

static void marks_remove(const struct fixture *f)
{
    (void)unlink(path_in(f->warm_dir, ".store"));
    (void)unlink(path_in(f->cold_dir, ".store"));
}

static void expect_refusal(struct fixture *f, const char *cold_dir, int error, const char *words)
{
    struct tiers_options options = f->options;
    options.cold_dir = cold_dir;
    assert_int_equal(engine_open(&options, false, &f->tiers, f->text, sizeof(f->text)), error);
    if (strstr(f->text, words) == NULL) {
        fail_msg("%s", f->text);
    }
}

static void expect_whole(struct fixture *f)
{
    fixture_open(f, false);
    model_expect_all(f->model, f->tiers);
    fixture_close(f);
}

TEST(the_segments_of_another_store_are_refused_and_stay_whole)
{
    struct fixture *large = store_make(0, 2 * KEYS_COLD);
    struct fixture *others[] = {store_make(0, 0), store_make(1, 10), store_make(1, KEYS_COLD + 1)};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        for (unsigned unmarked = 0; unmarked < 3; unmarked++) {
            if (unmarked > 0) {
                marks_remove(unmarked == 1 ? others[i] : large);
            }
            expect_refusal(others[i], large->cold_dir, TIERS_CORRUPT, "belongs to another store");
        }
        expect_whole(large);
        expect_whole(others[i]);
        fixture_free(others[i]);
    }
    fixture_free(large);
}

TEST(a_replica_with_the_same_values_is_another_store)
{
    struct fixture *ahead = store_make(0, KEYS_COLD), *behind = store_make(0, 10);
    expect_refusal(behind, ahead->cold_dir, TIERS_CORRUPT, "belongs to another store");
    marks_remove(ahead);
    marks_remove(behind);
    expect_refusal(behind, ahead->cold_dir, TIERS_CORRUPT, "Nothing was changed");
    expect_whole(ahead);
    fixture_free(ahead);
    fixture_free(behind);
}

/* A column block would hide all keys of so small a segment. */
TEST(a_damaged_item_of_a_cold_key_makes_no_folder_foreign)
{
    struct fixture *f = fixture_new();
    writes_old_formats = true;
    store_fill(f, 0, KEYS_COLD);
    writes_old_formats = false;
    struct warm *warm = NULL;
    struct warm_read *read = NULL;
    struct warm_item item, newest = {0};
    const void *key = NULL;
    size_t key_len = 0, size;
    assert_int_equal(warm_open(f->warm_dir, 0, 0, &warm, NULL, 0), 0);
    assert_int_equal(warm_read_open(warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    while (warm_next(read, TIERS_SPACE_USER, key, key_len, &key, &key_len, &item) == 0) {
        newest = item.cold && item.location.segment > newest.location.segment ? item : newest;
    }
    warm_read_close(read);
    warm_close(warm);
    char *image = whole_file_read(path_in(f->warm_dir, "data.mdb"), &size);
    for (size_t at = 0; at + 8 <= size; at++) {
        if (memcmp(image + at, &newest.digest, 8) == 0) {
            assert_int_equal(damage_place(path_in(f->warm_dir, "data.mdb"), at, DAMAGE_FLIP), 1);
        }
    }
    free(image);
    marks_remove(f);
    f->options.repairs = true;
    fixture_open(f, false);
    assert_true(tiers_index_is_damaged(f->tiers));
    fixture_close(f);
    fixture_free(f);
}

/* The index is that of before the first demotion, and the segments those of after it. */
TEST(what_a_crash_left_of_the_first_demotion_is_deleted)
{
    char before[2 * TEMP_FOLDER_PATH_BYTES];
    for (int is_marked = 0; is_marked < 2; is_marked++) {
        struct fixture *f = fixture_new();
        f->options.now_ms = fixture_clock;
        f->options.warm_bytes = 64u << 20;
        fixture_open(f, false);
        fixture_fill(f, fixture_model(f, KEYS_COLD), 0, KEYS_COLD, VALUE_BYTES);
        fixture_close(f);
        snprintf(before, sizeof(before), "%s/before", f->folder);
        folder_copy(f->warm_dir, before);
        f->options.warm_bytes = 1u << 20;
        fixture_open(f, false);
        for (int window = 0; window < 4; window++) {
            f->clock_ms += 2000;
            fixture_settle(f);
        }
        fixture_close(f);
        assert_int_equal(access(path_in(f->cold_dir, "0000000000000001.seg"), F_OK), 0);
        temp_folder_remove(f->warm_dir);
        folder_copy(before, f->warm_dir);
        if (!is_marked) {
            marks_remove(f);
        }
        expect_whole(f);
        assert_int_equal(access(path_in(f->cold_dir, "0000000000000001.seg"), F_OK), -1);
        assert_int_equal(access(path_in(f->cold_dir, ".store"), F_OK), 0);
        fixture_free(f);
    }
}

TEST(an_older_copy_of_the_index_is_refused)
{
    char copy[2 * TEMP_FOLDER_PATH_BYTES];
    struct fixture *f = store_make(0, KEYS_COLD);
    snprintf(copy, sizeof(copy), "%s/copy", f->folder);
    folder_copy(f->warm_dir, copy);
    fixture_open(f, false);
    fixture_fill(f, f->model, KEYS_COLD, 2 * KEYS_COLD, VALUE_BYTES);
    for (int window = 0; window < 4; window++) {
        f->clock_ms += 2000;
        fixture_settle(f);
    }
    fixture_close(f);
    f->options.warm_dir = copy;
    expect_refusal(f, f->cold_dir, TIERS_CORRUPT, "has newer values than the index");
    f->options.warm_dir = f->warm_dir;
    expect_whole(f);
    fixture_free(f);
}

TEST(a_cold_directory_without_records_serves_one_open_store)
{
    struct fixture *first = store_make(0, 10), *second = store_make(0, 0);
    fixture_open(first, false);
    expect_refusal(second, first->cold_dir, TIERS_LOCKED, "another store uses");
    fixture_close(first);
    second->options.cold_dir = first->cold_dir;
    expect_whole(second);
    expect_whole(first);
    fixture_free(second);
    fixture_free(first);
}
