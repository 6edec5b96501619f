/* The revision at a time, in histories whose entries have times that the test chooses. */
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "history/history.h"
#include "history/period_list.h"
#include "history/step.h"
#include "history/versions/timeline.h"

#include <stdio.h>

#define COMMAND_TYPE 1

static char directory[TEMP_FOLDER_PATH_BYTES + 16];
static const struct volume_series_options options = {.directory = directory,
                                                     .bytes_max = 1u << 30,
                                                     .age_ms_max = UINT64_MAX,
                                                     .command_type = COMMAND_TYPE};
static struct period period;

static int set_up(void **state)
{
    temp_folder_set_up(state);
    snprintf(directory, sizeof(directory), "%s/history", temp_folder);
    return period_list_open(&period, &options);
}

static int tear_down(void **state)
{
    period_list_close(&period);
    return temp_folder_tear_down(state);
}

/* Adds n revisions, 10 ms apart. */
static void puts_add(uint64_t first_ms, size_t n)
{
    const struct command_op put = {
        .type = COMMAND_OP_PUT, .key = "k", .key_len = 1, .value = "v", .value_len = 1};
    const size_t bytes = command_size(COMMAND_WRITE, &put, 1);
    uint64_t command[16], payload[32];

    for (size_t i = 0; i < n; i++) {
        struct command_entry_writer writer;
        command_encode(COMMAND_WRITE, &put, 1, first_ms + 10 * i, command);
        command_entry_begin(&writer, payload);
        command_entry_add(&writer, command, bytes);
        command_entry_end(&writer);
        const struct log_entry entry = {.term = 1,
                                        .type = COMMAND_TYPE,
                                        .payload = payload,
                                        .bytes = command_entry_begin_size() +
                                                 command_entry_item_size(bytes)};
        assert_int_equal(volume_series_add_puts(&period.journal, &entry), 0);
    }
}

static void volume_add(uint64_t first_ms, size_t n)
{
    puts_add(first_ms, n);
    assert_int_equal(volume_series_finish(&period.journal), 0);
}

/* Each step is as short as it can be. */
static void expect_at(uint64_t time_ms, uint64_t early, uint64_t late)
{
    struct history_instant instant = {.when = {WHEN_TIME, time_ms}};
    int result = STEP_PAUSED;

    for (size_t i = 0; i <= period_end(&period) && result == STEP_PAUSED; i++) {
        result = history_instant_find(&period, &instant, period_end(&period), 0);
    }
    assert_int_equal(result, 0);
    assert_int_equal(instant.early, early);
    assert_int_equal(instant.late, late);
}

static void gap_add(uint64_t revision)
{
    struct history_place place = period.journal.writer.place;

    assert_int_equal(volume_series_sync(&period.journal), 0);
    place.index += 1000;
    place.revision = revision;
    assert_int_equal(period_list_skip(&period, &place), 0);
}

TEST_WITH(each_time_has_the_last_revision_made_by_then, set_up, tear_down)
{
    expect_at(5000, 0, 0);
    volume_add(10, 300);
    volume_add(3010, 1);
    puts_add(3020, 99);
    for (uint64_t time_ms = 0; time_ms < 4010; time_ms += 5) {
        expect_at(time_ms, time_ms / 10, time_ms / 10);
    }
    expect_at(9000, 400, 400);
    puts_add(8990, 3);
    expect_at(9000, 402, 402);
}

TEST_WITH(a_query_reads_one_volume_once_and_later_a_small_part_of_it, set_up, tear_down)
{
    for (uint64_t i = 0; i < 3; i++) {
        volume_add(10 + i * 100000, 10000);
    }
    period_list_close(&period);
    assert_int_equal(period_list_open(&period, &options), 0);
    uint64_t *n_loads = &period.journal.reader.n_loads;
    *n_loads = 0;
    expect_at(150000, 15000, 15000);
    assert_in_range(*n_loads, 10000, 10700);
    *n_loads = 0;
    expect_at(170005, 17000, 17000);
    assert_in_range(*n_loads, 1, 700);
}

TEST_WITH(a_time_that_the_clock_has_shown_twice_names_both_revisions, set_up, tear_down)
{
    volume_add(10, 100);
    /* The clock goes back and catches up within a volume that begins after the asked time. */
    puts_add(1010, 10);
    volume_add(510, 100);
    puts_add(1510, 10);
    expect_at(500, 50, 50);
    expect_at(700, 130, 70);
    expect_at(1200, 180, 180);
}

TEST_WITH(the_time_of_the_last_write_before_a_step_back_names_no_later_one, set_up, tear_down)
{
    volume_add(10, 100);
    puts_add(505, 3);
    expect_at(1000, 103, 100);
    expect_at(1001, 103, 103);
}

TEST_WITH(the_timeline_knows_the_times_that_have_left_the_journal, set_up, tear_down)
{
    enum { N = 20000 }; /* More than one run */
    static struct timeline_run run;

    volume_add(10, N);
    puts_add(10 * N + 10, 1);
    for (uint64_t i = 1; i <= N; i++) {
        assert_int_equal(timeline_add(&period, &run, (struct timeline_stamp){10 * i, i - 1, i}, 1),
                         0);
    }
    assert_int_equal(timeline_store(&period, &run, 1), 0);
    assert_int_equal(period_flush(&period), 0);
    assert_int_equal(volume_series_remove_oldest(&period.journal, 1), 0);
    for (uint64_t time_ms = 0; time_ms < 10 * N + 10; time_ms += time_ms / 100 == 818 ? 5 : 95) {
        expect_at(time_ms, time_ms / 10, time_ms / 10);
    }
    expect_at(10 * N + 5, N, N);
}

TEST_WITH(a_time_before_the_history_or_in_a_gap_is_not_known, set_up, tear_down)
{
    volume_add(10, 10);
    puts_add(110, 10);
    assert_int_equal(volume_series_remove_oldest(&period.journal, 1), 0);
    expect_at(50, 0, 10);
    expect_at(110, 11, 11);
    gap_add(500);
    expect_at(1000, 20, 500);
    puts_add(2000, 10);
    expect_at(150, 15, 15);
    expect_at(1000, 20, 500);
    expect_at(2000, 501, 501);
}

TEST_WITH(a_time_between_a_backup_and_its_restore_has_the_restored_state, set_up, tear_down)
{
    puts_add(10, 10);
    gap_add(500);
    period.older->resumes = 500;
    puts_add(2000, 10);
    expect_at(50, 5, 5);
    expect_at(1000, 500, 500);
}
