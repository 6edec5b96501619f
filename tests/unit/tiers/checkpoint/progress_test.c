/* An installation resumes from its durable progress, and trusts nothing beyond it. */
#include "unit/tiers/checkpoint/rot.h"

#include "base/file.h"
#include "checkpoint/progress.h"
#include "cold/header.h"
#include "lib/faults/crash_points.h"

#include <sys/wait.h>

#define SOURCE_ENDED -101
#define STEP_BYTES   (800u << 10) /* A step of the progress, and a frame */

/* Several steps of rows, and several of segments. */
static int set_up(void **state)
{
    struct rot *rot = *state = calloc(1, sizeof(*rot));
    rot->from = fixture_new();
    rot->to = fixture_new();
    rot->from->options.now_ms = fixture_clock;
    rot->from->options.warm_bytes = 4u << 20;
    rot->from->options.cold_segment_bytes = 1u << 20;
    fixture_open(rot->from, false);
    rot->model = fixture_model(rot->from, KEYS);
    fixture_fill(rot->from, rot->model, 0, KEYS, 4 * VALUE_BYTES);
    fixture_settle(rot->from);
    assert_int_equal(rot_write(rot, false), 0);
    return 0;
}

static struct checkpoint_progress progress_of(const struct rot *rot)
{
    struct checkpoint_progress progress = {.place.ticket = 1};
    (void)checkpoint_progress_load(rot->to->warm_dir, &progress);
    return progress;
}

static int install_from(struct rot *rot, struct tiers_checkpoint_place from, size_t end)
{
    struct tape tape = {.bytes = rot->tape.bytes, .at = from.offset, .n = end};
    struct tiers_position position;
    const struct tiers_checkpoint_choices choices = {.from = from};
    return tiers_checkpoint_install(rot->to->warm_dir, rot->to->cold_dir, tape_read, &tape,
                                    &choices, &position, NULL, 0);
}

static int install_until(struct rot *rot, size_t end)
{
    return install_from(rot, progress_of(rot).place, end);
}

static void finish(struct rot *rot)
{
    assert_int_equal(install_until(rot, rot->tape.n), 0);
    assert_int_equal(progress_of(rot).place.offset, 0);
    rot_expect_copy(rot, KEYS);
    fixture_open(rot->to, false);
    assert_int_equal(fixture_stats(rot->to).warm_keys, fixture_stats(rot->from).warm_keys);
    assert_int_equal(fixture_stats(rot->to).cold_keys, fixture_stats(rot->from).cold_keys);
    fixture_close(rot->to);
}

TEST_GROUP(set_up, rot_tear_down)

TEST(each_break_loses_a_step_at_most)
{
    struct rot *rot = *test_state;
    unsigned n_breaks[2] = {0};
    rot_rewind(rot);
    for (size_t end = STEP_BYTES; end < rot->tape.n - STEP_BYTES; end += STEP_BYTES) {
        assert_int_equal(install_until(rot, end), SOURCE_ENDED);
        assert_in_range(progress_of(rot).place.offset, end - STEP_BYTES + 1, end);
        n_breaks[progress_of(rot).segment != 0]++;
    }
    assert_true(n_breaks[0] > 1 && n_breaks[1] > 1);
    finish(rot);
}

TEST(files_may_be_ahead_of_the_progress)
{
    struct rot *rot = *test_state;
    rot_rewind(rot);
    assert_int_equal(install_until(rot, STEP_BYTES), SOURCE_ENDED);
    const struct checkpoint_progress early = progress_of(rot);
    assert_int_equal(install_until(rot, rot->tape.n - 1), SOURCE_ENDED);
    assert_int_equal(checkpoint_progress_store(rot->to->warm_dir, &early), 0);
    finish(rot);
}

static struct checkpoint_progress break_late(struct rot *rot)
{
    rot_rewind(rot);
    assert_int_equal(install_until(rot, rot->tape.n - STEP_BYTES), SOURCE_ENDED);
    return progress_of(rot);
}

TEST(a_power_cut_leaves_what_the_progress_names)
{
    struct rot *rot = *test_state;
    const uint64_t end = break_late(rot).place.offset;
    char graves[TEMP_FOLDER_PATH_BYTES];
    int status = 0;
    rot_rewind(rot);
    temp_folder_make(graves);
    const pid_t child = crash_fork();
    if (child == 0) {
        const struct crash_plan plan = {.fate = CRASH_NEVER};
        crash_points_arm(rot->to->folder, graves, &plan, crash_report_new());
        (void)install_until(rot, end);
        crash_points_power_off();
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    temp_folder_remove(graves);
    assert_int_equal(WEXITSTATUS(status), CRASH_EXIT_STATUS);
    assert_int_equal(progress_of(rot).place.offset, end);
    finish(rot);
}

static const char *segment_path(const struct rot *rot, uint64_t id)
{
    static char path[sizeof(rot->to->cold_dir) + COLD_NAME_BYTES];
    snprintf(path, sizeof(path), "%s/%s", rot->to->cold_dir, cold_name_of(id).text);
    return path;
}

static void scribble(const char *path, uint64_t offset)
{
    const int fd = file_open(AT_FDCWD, path, O_WRONLY, 0);
    assert_int_equal(file_close(fd, file_write(fd, "scribble", 8, offset)), 0);
}

TEST(a_torn_tail_is_replaced)
{
    struct rot *rot = *test_state;
    const struct checkpoint_progress progress = break_late(rot);
    scribble(segment_path(rot, progress.segment), progress.segment_end);
    finish(rot);
}

TEST(a_part_that_is_damaged_or_of_another_stream_is_refused)
{
    struct rot *rot = *test_state;
    struct checkpoint_progress progress = break_late(rot);
    progress.place.ticket++;
    assert_int_equal(install_from(rot, progress.place, rot->tape.n), TIERS_STALE);
    scribble(segment_path(rot, progress.segment), COLD_BLOCK_BYTES + 100);
    assert_int_equal(install_until(rot, rot->tape.n), TIERS_STALE);
    progress = break_late(rot);
    assert_int_equal(unlink(segment_path(rot, progress.segment - 1)), 0);
    assert_int_equal(install_until(rot, rot->tape.n), TIERS_STALE);
}

/* Reading all segments again would take longer than any sender waits. */
TEST(rot_in_an_earlier_segment_is_found_without_a_read)
{
    struct rot *rot = *test_state;
    struct warm_item item;
    const struct checkpoint_progress progress = break_late(rot);
    size_t number = rot_key(rot, 0, true, &item);
    while (item.location.segment >= progress.segment) {
        number = rot_key(rot, number + 1, true, &item);
    }
    scribble(segment_path(rot, item.location.segment),
             item.location.offset + item.location.bytes / 2);
    assert_int_equal(install_until(rot, rot->tape.n), 0);
    rot->to->options.repairs = true;
    rot->to->options.scrub_interval_ms = 3600000;
    rot->to->options.now_ms = fixture_clock;
    rot_expect_copy(rot, number);
    fixture_open(rot->to, false);
    for (unsigned minutes = 0; fixture_stats(rot->to).scrub_damages == 0; minutes++) {
        assert_true(minutes < 60);
        rot->to->clock_ms += 60000;
        fixture_settle(rot->to);
    }
    fixture_close(rot->to);
}

static int rest_compare(void *context, const void *bytes, size_t n)
{
    struct tape *tape = context;
    tape->at += n;
    return tape->at <= tape->n && memcmp(tape->bytes + tape->at - n, bytes, n) == 0 ? 0 : -100;
}

TEST(the_sender_resumes_at_any_offset)
{
    struct rot *rot = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    assert_int_equal(tiers_checkpoint_open(rot->from->tiers, &checkpoint), 0);
    for (size_t skip = 0; skip < rot->tape.n; skip += STEP_BYTES + 1) {
        rot->tape.at = skip;
        assert_int_equal(tiers_checkpoint_write_from(checkpoint, skip, rest_compare, &rot->tape),
                         0);
        assert_int_equal(rot->tape.at, rot->tape.n);
    }
    tiers_checkpoint_close(checkpoint);
}
