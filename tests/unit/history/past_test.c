/* Which versions keep their place on the shelves of quiet keys. */
#include "history/past.h"

#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <string.h>

#define PRESENT 100000
#define SPAN    1000 /* Of the archive, in revisions */

static uint64_t now_ms;

/* A version of a key that was written so often since the first revision. */
static void keep(struct past *past, const char *key, uint64_t writes, uint64_t revision)
{
    char value[4096];
    random_text(revision, value, sizeof(value));
    const struct archive_change version = {
        .key = (const unsigned char *)key,
        .key_len = strlen(key),
        .revision = revision,
        .until = revision + 1,
        .entry = {.op = {.type = COMMAND_OP_PUT, .value = value, .value_len = sizeof(value)},
                  .put = {.created = 1, .version = writes}}};
    assert_int_equal(past_keep_quiet(past, &version, 0, false, now_ms), 0);
}

static int found_note(void *context, const struct archive_change *version)
{
    (void)version;
    *(bool *)context = true;
    return 1;
}

static bool has(struct past *past, const char *key)
{
    bool found = false;
    assert_int_equal(past_sync(past), 0);
    assert_int_equal(past_versions(past, key, strlen(key), PRESENT, true, found_note, &found), 0);
    return found;
}

static struct past past;
static char folder[TEMP_FOLDER_PATH_BYTES];

static int set_up(void **state)
{
    temp_folder_make(folder);
    const struct archive_options options = {
        .directory = folder, .bytes_max = 4 << 20, .command_type = 1};
    assert_int_equal(past_open(&past, &options), 0);
    assert_int_equal(past_restart(&past, &(struct history_place){.revision = PRESENT - SPAN}), 0);
    past.archive.writer.place.revision = PRESENT;
    now_ms = 1;
    return 0;
}

static int tear_down(void **state)
{
    past_close(&past);
    temp_folder_remove(folder);
    return 0;
}

/* More than the shelves hold. */
static void flood(uint64_t writes, uint64_t step_ms)
{
    static uint64_t revision = 10;
    for (size_t k = 0; k < 200; k++) {
        now_ms += step_ms;
        keep(&past, "flood", writes, ++revision);
    }
}

static void a_version_gives_way_only_to_keys_that_are_about_as_quiet(void **state)
{
    static const struct {
        const char *key;
        uint64_t writes;
    } keys[] = {{"busy", 50 * PRESENT / SPAN}, {"calm", 3 * PRESENT / SPAN}, {"quiet", 20}};
    for (size_t i = 0; i < 3; i++) {
        keep(&past, keys[i].key, keys[i].writes, 2 + i);
    }
    for (size_t i = 0; i < 3; i++) {
        flood(keys[i].writes, 1000);
        for (size_t k = 0; k < 3; k++) {
            assert_int_equal(has(&past, keys[k].key), k > i);
        }
    }
}

static void a_version_stays_for_some_seconds_among_its_equals(void **state)
{
    keep(&past, "first", 20, 2);
    flood(20, 1);
    assert_true(has(&past, "first"));
    now_ms += 11000;
    flood(20, 1);
    assert_false(has(&past, "first"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_version_gives_way_only_to_keys_that_are_about_as_quiet,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_version_stays_for_some_seconds_among_its_equals, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
