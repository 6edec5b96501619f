/* A start misses each file that was taken from a history, and none that the history has removed itself. */
#include "lib/test.h"

#include "base/file.h"
#include "history/number_file.h"
#include "history/upkeep/repair.h"
#include "history/versions/delete_summary.h"
#include "unit/history/keeper.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ERA "0000000000000001.era/"

static struct story story;
static struct keeper own;
static struct history_repair repair;
static struct inventory inventory;

static const char *path_of(const char *name)
{
    static char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", own.directory, name);
    return path;
}

/* Returns the number of findings. */
static uint64_t restart(void)
{
    repair = (struct history_repair){0};
    period_list_close(&own.period);
    assert_int_equal(history_repair_open(&repair, &own.period, &own.options), 0);
    assert_int_equal(history_repair_survey(&repair, &own.period, 0), 0);
    assert_int_equal(inventory_store(&inventory, &own.period), 0);
    return repair.damages_total;
}

/* Three finished volumes and an empty one, in the journal and on two stores. */
static void period_fill(void)
{
    const struct volume_series_change version = {
        .key = "k", .key_len = 1, .revision = 1, .until = 2, .entry.op.type = COMMAND_OP_PUT};
    struct version_store *stores[] = {&own.period.replaced, own.period.authorship.kept};
    for (unsigned n = 0; n < 3; n++) {
        for (const uint64_t end = period_end(&own.period); period_end(&own.period) == end;) {
            story_go_on(&story);
            keeper_follow(&own);
        }
        assert_int_equal(volume_series_finish(&own.period.journal), 0);
        for (size_t i = 0; i < 2; i++) {
            assert_int_equal(version_store_add(stores[i], &version, STORY_TIME_MS, 0), 0);
            assert_int_equal(version_store_sync(stores[i], true), 0);
        }
    }
    assert_int_equal(delete_summary_add(&own.period, own.period.journal.volumes, &(struct rows){0},
                                        &(struct delete_summary *){NULL}, STEP_UNLIMITED),
                     0);
}

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    keeper_open(&own, &story, "own", 64 << 20);
    period_fill();
    keeper_skip(&own);
    period_fill();
    own.options.inventory = &inventory; /* So far as an earlier release */
    assert_int_equal(restart(), 0);
    assert_int_equal(period_oldest(&own.period), 1);
    return result;
}

static int all_close(void **state)
{
    file_faults_set(NULL);
    keeper_close(&own);
    story_close(&story);
    return temp_folder_tear_down(state);
}

static void files_remove(const char *pattern)
{
    glob_t names;
    assert_int_equal(glob(path_of(pattern), GLOB_BRACE, NULL, &names), 0);
    for (size_t i = 0; i < names.gl_pathc; i++) {
        assert_int_equal(remove(names.gl_pathv[i]), 0);
    }
    globfree(&names);
}

TEST(any_missing_file_is_one_finding_and_wants_a_copy)
{
    static const struct {
        const char *pattern;
        bool keeps_oldest;
    } cases[] = {{"*2.history", false},          {"*3.history", false},
                 {"*[25].history", false},       {"replaced/*1.history", false},
                 {"replaced/*4.history", false}, {"replaced{/*,}", false},
                 {ERA "*1.history", false},      {ERA "*.history", false},
                 {ERA "origins-1/*", true},      {"ends", true}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_int_equal(all_open(test_state), 0);
        files_remove(cases[i].pattern);
        assert_int_equal(restart(), 1);
        assert_true(repair.wants_copy && repair.n_losses == 1);
        assert_int_equal(restart(), 0);
        assert_int_equal(period_oldest(&own.period) == 1, cases[i].keeps_oldest);
        keeper_follow(&own);
        keeper_check(&own);
        assert_int_equal(all_close(test_state), 0);
    }
}

static void changes_expect(void)
{
    for (size_t i = 0; i < story.n_changes; i++) {
        const struct story_change *change = &story.changes[i];
        struct history_query query = {.key = tiers_record_key(change->record),
                                      .key_len = change->record->key_len,
                                      .before = change->revision + 1,
                                      .n_max = 1,
                                      .bytes_max = 1};
        assert_int_equal(history_versions_find(&own.period, &query), 0);
        assert_int_equal(query.versions.n, 1);
        assert_int_equal(query.versions.versions->revision, change->revision);
        history_versions_free(&query.versions);
    }
}

TEST_WITH(a_volume_that_is_away_for_one_start_costs_no_change, all_open, all_close)
{
    char away[PATH_MAX];
    snprintf(away, sizeof(away), "%s", path_of("away"));
    assert_int_equal(rename(path_of("0000000000000003.history"), away), 0);
    assert_int_equal(restart(), 1);
    keeper_check(&own);
    assert_int_equal(rename(away, path_of("0000000000000003.history")), 0);
    assert_int_equal(restart(), 0);
    keeper_check(&own);
    changes_expect();
}

static void move(const char *from, const char *to)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s", path_of(from));
    assert_int_equal(rename(path, path_of(to)), 0);
}

static int publishing_refuse(void *context, const struct file_op *op)
{
    const char *end = op->kind == FILE_RENAME ? strrchr(op->name, '.') : NULL;
    return end != NULL && strcmp(end, ".era") == 0 ? EIO : 0;
}

TEST_WITH(neither_an_interrupted_split_nor_a_trim_costs_the_volume_before_a_gap, all_open,
          all_close)
{
    static const struct file_faults faults = {.before = publishing_refuse};
    move("0000000000000003.history", "away");
    period_list_close(&own.period);
    file_faults_set(&faults);
    assert_int_equal(history_repair_open(&repair, &own.period, &own.options), -EIO);
    file_faults_set(NULL);
    assert_int_equal(restart(), 1);
    assert_int_equal(keeper_trim(&own.period, STORY_TIME_MS), 0);
    move("away", "0000000000000003.history");
    assert_int_equal(restart(), 0);
    changes_expect();
}

static int item_count(void *n, const struct version_store_item *item)
{
    *(size_t *)n += item->stamp == STORY_TIME_MS;
    return 0;
}

/* Of the versions that period_fill has added. */
static size_t shelved(void)
{
    size_t n = 0;
    assert_int_equal(version_store_walk(&own.period.replaced, &(uint64_t){0}, item_count, &n), 0);
    return n;
}

TEST_WITH(a_version_store_keeps_its_other_volumes_and_takes_the_missing_one_back, all_open,
          all_close)
{
    for (unsigned number = 1; number <= 4; number++) {
        char name[64];
        snprintf(name, sizeof(name), "replaced/%016u.history", number);
        move(name, "away");
        assert_int_equal(restart(), 1);
        assert_int_equal(restart(), 0);
        assert_int_equal(shelved(), number < 4 ? 2 : 3);
        keeper_check(&own);
        move("away", name);
        assert_int_equal(restart(), 0);
        assert_int_equal(shelved(), 3);
    }
}

TEST_WITH(a_volume_that_has_missed_too_many_erasures_is_not_taken_back, all_open, all_close)
{
    static const char *const names[] = {
        "0000000000000003.history", "replaced/0000000000000002.history", "0000000000000005.history",
        "replaced/0000000000000004.history"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        move(names[i], "away");
        assert_int_equal(restart(), 1);
        assert_int_equal(
            number_file_write(own.directory, NUMBER_FILE_ERASED, (i + 1) * ERASURES_MAX), 0);
        move("away", names[i]);
        assert_int_equal(restart(), 0);
        assert_int_equal(access(path_of(names[i]), F_OK), -1);
    }
    assert_int_equal(shelved(), 2);
    assert_int_equal(history_folder_remove(own.directory), 0);
    assert_int_equal(access(own.directory, F_OK), -1);
}

TEST_WITH(a_missing_closed_period_wants_a_copy, all_open, all_close)
{
    assert_int_equal(history_folder_remove(path_of(ERA)), 0);
    assert_true(restart() > 0 && repair.wants_copy);
}

TEST_WITH(the_log_may_bring_the_newest_volumes_again, all_open, all_close)
{
    files_remove("*[45].history");
    assert_true(restart() == 1 && repair.has_cut && !repair.wants_copy);
    keeper_follow(&own);
    assert_int_equal(period_oldest(&own.period), 1);
    keeper_check(&own);
}

TEST_WITH(a_restored_closed_period_without_its_end_does_not_reach_the_present, all_open, all_close)
{
    const uint64_t begin = volume_series_begin(&own.period.journal);
    assert_int_equal(number_file_write(path_of(ERA), NUMBER_FILE_RESUMES, begin), 0);
    files_remove(ERA "*[34].history");
    assert_int_equal(restart(), 1);
    assert_int_equal(restart(), 0);
    assert_int_equal(period_oldest(&own.period), begin + 1);
}

TEST_WITH(a_damaged_inventory_costs_no_version, all_open, all_close)
{
    assert_int_equal(truncate(path_of(HISTORY_INVENTORY_NAME), sizeof(struct inventory_row) + 16),
                     0);
    assert_true(restart() == 1 && !repair.wants_copy);
    assert_int_equal(restart(), 0);
}

static int room_refuse(void *context, const struct file_op *op)
{
    return op->kind == FILE_WRITE || op->kind == FILE_RENAME ? ENOSPC : 0;
}

TEST_WITH(files_go_on_a_full_disk_and_are_not_missed, all_open, all_close)
{
    static const struct file_faults faults = {.before = room_refuse};
    for (unsigned i = 0; i < 2; i++) {
        file_faults_set(&faults);
        assert_int_equal(i == 0 ? volume_series_remove_oldest(&own.period.journal, 2)
                                : delete_summary_remove(&own.period),
                         0);
        assert_int_equal(inventory_store(&inventory, &own.period), 0);
        file_faults_set(NULL);
        assert_int_equal(restart(), 0);
    }
    assert_true(own.period.journal.n_volumes == 1 && own.period.delete_summary_bytes == 0);
}

static void changes_add(void)
{
    for (const uint64_t end = period_end(&own.period); period_end(&own.period) < end + 3;) {
        story_go_on(&story);
        keeper_follow(&own);
    }
    assert_int_equal(volume_series_sync(&own.period.journal), 0);
}

static void put_back(const char *name)
{
    assert_int_equal(access(path_of(name), F_OK), -1);
    move("away", name);
    assert_int_equal(restart(), 0);
    assert_int_equal(restart(), 0);
}

/* The log has its entries, or the history goes on after a gap. */
TEST(the_newest_volume_returns_beside_later_ones)
{
    for (int skips = 0; skips < 2; skips++) {
        assert_int_equal(all_open(test_state), 0);
        changes_add();
        move("0000000000000005.history", "away");
        assert_int_equal(restart(), 1);
        if (skips) {
            keeper_skip(&own);
        }
        period_fill();
        assert_int_equal(restart(), 0);
        assert_int_equal(restart(), 0);
        put_back("0000000000000005.history");
        assert_true(skips || period_oldest(&own.period) == 1);
        keeper_check(&own);
        changes_expect();
        assert_int_equal(all_close(test_state), 0);
    }
}

TEST(the_newest_volume_of_a_version_store_returns_beside_later_ones)
{
    const struct volume_series_change version = {
        .key = "k", .key_len = 1, .revision = 1, .until = 2};
    for (int is_only = 0; is_only < 2; is_only++) {
        assert_int_equal(all_open(test_state), 0);
        assert_int_equal(volume_series_remove_oldest(&own.period.replaced.series, is_only ? 3 : 0),
                         0);
        assert_int_equal(version_store_add(&own.period.replaced, &version, STORY_TIME_MS, 0), 0);
        assert_int_equal(period_sync(&own.period), 0);
        assert_int_equal(restart(), 0);
        move("replaced/0000000000000004.history", "away");
        assert_int_equal(restart(), 1);
        period_fill();
        put_back("replaced/0000000000000004.history");
        assert_int_equal(shelved(), is_only ? 4 : 7);
        assert_int_equal(all_close(test_state), 0);
    }
}

TEST_WITH(a_closed_period_that_has_missed_too_many_erasures_is_not_taken_back, all_open, all_close)
{
    move(ERA, "away");
    assert_true(restart() > 0);
    keeper_skip(&own);
    assert_int_equal(number_file_write(own.directory, NUMBER_FILE_ERASED, ERASURES_MAX), 0);
    put_back(ERA);
    assert_int_equal(access(path_of(ERA), F_OK), -1);
}

TEST_WITH(a_history_that_begins_anew_takes_nothing_back, all_open, all_close)
{
    const struct history_place place = own.period.journal.writer.place;
    move("0000000000000003.history", "away");
    assert_int_equal(restart(), 1);
    assert_int_equal(period_list_restart(&own.period, &place), 0);
    put_back("0000000000000003.history");
    assert_true(own.period.older == NULL && own.period.journal.n_volumes == 0);
}

TEST_WITH(a_gap_costs_no_other_volume_without_an_inventory, all_open, all_close)
{
    files_remove("{" HISTORY_INVENTORY_NAME ",replaced/*2.history}");
    move("0000000000000003.history", "away");
    assert_int_equal(restart(), 0);
    keeper_check(&own);
    assert_int_equal(shelved(), 2);
    put_back("0000000000000003.history");
    changes_expect();
}

static int names_refuse(void *context, const struct file_op *op)
{
    return op->kind == FILE_RENAME ? ENOSPC : 0;
}

TEST_WITH(a_gap_costs_no_other_volume_on_a_full_disk, all_open, all_close)
{
    static const struct file_faults faults = {.before = names_refuse};
    move("0000000000000003.history", "away");
    period_list_close(&own.period);
    file_faults_set(&faults);
    assert_int_equal(history_repair_open(&repair, &own.period, &own.options), -ENOSPC);
    file_faults_set(NULL);
    assert_int_equal(restart(), 1);
    put_back("0000000000000003.history");
    changes_expect();
}

static int oldest_refuse(void *context, const struct file_op *op)
{
    return op->kind == FILE_UNLINK && strcmp(op->name, "0000000000000002.history") == 0 ? EIO : 0;
}

TEST_WITH(a_start_finishes_an_interrupted_removal, all_open, all_close)
{
    static const struct file_faults faults = {.before = oldest_refuse};
    file_faults_set(&faults);
    assert_int_equal(volume_series_remove_oldest(&own.period.journal, 2), -EIO);
    file_faults_set(NULL);
    assert_int_equal(restart(), 0);
    assert_true(own.period.journal.n_volumes == 1 && own.period.incomplete_upto == 0 &&
                own.period.older->older == NULL);
}

/* After the rename, a start removes the volumes before the draft. Here the rename finds no draft. */
TEST_WITH(a_cut_withdraws_the_inventory_before_its_rename, all_open, all_close)
{
    assert_int_equal(volume_series_cut(&own.period.journal, 1, &own.period.journal.volumes[1]),
                     -ENOENT);
    assert_int_equal(access(path_of(HISTORY_INVENTORY_NAME), F_OK), -1);
}

TEST_WITH(the_inventory_goes_with_the_history, all_open, all_close)
{
    assert_int_equal(file_replace(path_of(HISTORY_INVENTORY_NAME ".new"), "", 0), 0);
    assert_int_equal(history_folder_remove(own.directory), 0);
    assert_int_equal(access(own.directory, F_OK), -1);
}
