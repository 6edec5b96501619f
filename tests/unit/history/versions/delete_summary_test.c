/* The summary of deletes: its answers are complete, or there are none. */
#include "history/versions/delete_summary.h"

#include "history/folder.h"
#include "history/period_list.h"
#include "history/step.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REFUSED SIZE_MAX

static struct period period;
static char folder[TEMP_FOLDER_PATH_BYTES];
static struct rows deletes;
static uint64_t begin, revision; /* Of the volume that goes next */
static uint64_t first_delete;    /* Of the first key in the last answer */

static void start(void)
{
    const struct volume_series_options options = {
        .directory = folder, .bytes_max = 8 << 20, .age_ms_max = UINT64_MAX, .command_type = 1};
    assert_int_equal(period_list_open(&period, &options), 0);
}

static int set_up(void **state)
{
    temp_folder_make(folder);
    begin = revision = 0;
    start();
    return 0;
}

static int tear_down(void **state)
{
    rows_free(&deletes);
    deletes = (struct rows){0};
    period_list_close(&period);
    temp_folder_remove(folder);
    return 0;
}

static void delete_at(const char *prefix, uint64_t number, uint64_t at)
{
    char key[80];
    const int n = snprintf(key, sizeof(key), "%s%016" PRIx64, prefix, number);
    const struct tree_row row = {
        .key = (const unsigned char *)key, .key_len = (size_t)n, .revision = at};
    assert_int_equal(rows_add(&deletes, &row), 0);
}

static void volume_goes(void)
{
    const struct volume volume = {.tree.revision = begin, .last_revision = ++revision};
    struct delete_summary *draft = NULL;
    int result;
    do {
        result = delete_summary_add(&period, &volume, &deletes, &draft, 0);
    } while (result == STEP_PAUSED);
    assert_int_equal(result, 0);
    rows_clear(&deletes);
    begin = revision;
}

/* How many keys of the folder were deleted after that revision. */
static size_t deleted(const char *prefix, uint64_t after)
{
    struct history_changes changes = {
        .from_len = strlen(prefix), .to_len = strlen(prefix), .after = after};
    memcpy(changes.from, prefix, changes.from_len);
    memcpy(changes.to, prefix, changes.to_len);
    changes.to[changes.to_len - 1]++;
    assert_int_equal(delete_summary_find(&period, &changes, UINT64_MAX), 0);
    const size_t n = changes.upto > after ? changes.n : REFUSED;
    first_delete = changes.n > 0 ? changes.changes[0].revision : UINT64_MAX;
    history_changes_free(&changes);
    return n;
}

TEST_WITH(it_tells_the_first_delete_only_if_it_knows_it, set_up, tear_down)
{
    delete_at("a/", 1, 3);
    delete_at("a/", 1, 6);
    delete_at("a/", 1, 6);
    delete_at("a/", 1, 7);
    delete_at("a/", 1, revision = 9);
    volume_goes();
    assert_int_equal(deleted("a/", 2), 1);
    assert_int_equal(first_delete, 0);
    assert_int_equal(deleted("a/", 3), 1);
    assert_int_equal(first_delete, 6);
    assert_int_equal(deleted("a/", 9), 0);
    assert_int_equal(deleted("a/", 10), REFUSED);
}

/* The quiet prefixes lie between the busy ones, and have longer names. */
TEST_WITH(busy_prefixes_are_merged_and_quiet_ones_stay_exact, set_up, tear_down)
{
    struct random random = random_new();
    revision = 1;
    for (uint64_t i = 0; i < 200; i++) {
        delete_at("b/imported/at/once/", i, revision);
    }
    for (uint64_t round = 0; round < 20; round++) {
        delete_at("d/deleted/now/and/then/", round, ++revision);
        for (size_t i = 0; i < 1000; i++) {
            delete_at("a/", random_next(&random), ++revision);
            delete_at("c/", revision, revision);
            delete_at("f/", random_next(&random), revision - i % 100);
        }
        volume_goes();
        assert_in_range(period.delete_summary_bytes, 1, period.journal.options.bytes_max / 128);
    }
    assert_int_equal(deleted("b/", 0), 200);
    assert_int_equal(deleted("d/", 0), 20);
    assert_int_equal(deleted("e/", 0), 0);
    assert_int_equal(deleted("a/", 0), REFUSED);
    assert_int_equal(deleted("c/", 0), REFUSED);
    assert_int_equal(deleted("c/", revision - 1), 0);
}

TEST_WITH(nothing_is_known_before_a_volume_that_went_unseen, set_up, tear_down)
{
    revision = 10;
    volume_goes();
    begin = revision = 20;
    volume_goes();
    assert_int_equal(deleted("a/", 5), REFUSED);
    assert_int_equal(deleted("a/", 19), REFUSED);
    assert_int_equal(deleted("a/", 20), 0);
}

TEST_WITH(a_damaged_file_proves_nothing, set_up, tear_down)
{
    delete_at("a/", 1, ++revision);
    volume_goes();
    const int fd = openat(period.journal.folder, HISTORY_DELETE_SUMMARY_NAME, O_WRONLY);
    assert_int_equal(pwrite(fd, "b", 1, 31), 1);
    close(fd);
    assert_int_equal(deleted("a/", 0), REFUSED);
    volume_goes();
    assert_int_equal(deleted("a/", 0), REFUSED);
}

TEST_WITH(it_outlasts_a_start_and_a_gap_but_no_new_beginning, set_up, tear_down)
{
    delete_at("a/", 1, ++revision);
    volume_goes();
    period_list_close(&period);
    start();
    assert_int_equal(period_list_skip(&period, &(struct history_place){.index = 9, .revision = 9}),
                     0);
    assert_int_equal(deleted("a/", 0), 1);
    assert_int_equal(deleted("a/", 5), REFUSED);
    begin = revision = 9;
    volume_goes();
    assert_int_equal(period_list_restart(&period, &(struct history_place){0}), 0);
    period_list_close(&period);
    start();
    assert_int_equal(deleted("a/", 0), REFUSED);
    assert_int_equal(deleted("a/", 9), REFUSED);
}

TEST_WITH(a_copy_ends_with_its_run, set_up, tear_down)
{
    unsigned char *bytes;
    size_t n;
    delete_at("a/", 1, 3);
    delete_at("a/", 2, revision = 9);
    volume_goes();
    assert_int_equal(delete_summary_export(&period, &bytes, &n), 0);
    period_list_close(&period);
    assert_int_equal(delete_summary_import(folder, bytes, n, 5), 0);
    free(bytes);
    start();
    assert_int_equal(deleted("a/", 0), 1);
    assert_int_equal(deleted("a/", 5), REFUSED);
}
