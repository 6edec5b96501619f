/* Copies of a history, beside a model. */
#include "lib/test.h"

#include "history/copy/copy_format.h"
#include "history/history.h"
#include "history/journal/volume_cut.h"
#include "unit/history/keeper.h"

#include <errno.h>
#include <stdlib.h>

#define LARGE (64u << 20)
#define SMALL (512u << 10)

static struct story story;
static struct keeper keepers[2], *source, *receiver;
static struct history_import import;

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    story.batch_every = 12;
    story.dictionary_every = 40;
    source = &keepers[0];
    receiver = &keepers[1];
    return result;
}

static int all_close(void **state)
{
    assert_int_equal(history_import_drop(&import, receiver->directory), 0);
    keeper_close(source);
    keeper_close(receiver);
    story_close(&story);
    return temp_folder_tear_down(state);
}

/* `other` may be NULL. */
static void go_on(unsigned n_entries, struct keeper *other)
{
    for (unsigned i = 0; i < n_entries; i++) {
        story_go_on(&story);
        keeper_follow(source);
        if (other != NULL) {
            keeper_follow(other);
        }
    }
}

static int piece_take(const struct history_copy *copy)
{
    struct period *period = &receiver->period;
    uint64_t closed;
    const int error = history_import_take(
        &import, &receiver->options, &period->journal.writer.place, copy->bytes, copy->n, &closed);
    return error == 0 && closed != 0 ? period_list_adopt(period, closed) : error;
}

/* So many entries are written after each of the first pieces. */
static void copy_all(unsigned n_between)
{
    struct history_copy copy = {.upto = period_end(&receiver->period)};
    for (unsigned n = 0; !copy.is_last; n++) {
        assert_true(n < 10000);
        copy.bytes_max = random_below(&story.random, 20000);
        assert_int_equal(history_export(&source->period, 1, &copy), 0);
        assert_int_equal(piece_take(&copy), 0);
        free(copy.bytes);
        go_on(n < 20 ? n_between : 0, receiver);
    }
    keeper_follow(receiver);
}

static void receiver_join(const char *name, uint64_t bytes_max)
{
    keeper_open(receiver, &story, name, bytes_max);
    keeper_skip(receiver);
}

static size_t period_list_count(const struct period *period)
{
    size_t n = 0;
    while ((period = period->older) != NULL) {
        n++;
    }
    return n;
}

TEST_WITH(the_beginning_outlasts_any_number_of_replaced_nodes, all_open, all_close)
{
    keeper_open(source, &story, "0", LARGE);
    for (char name[2] = "a"; *name <= 'a' + PERIODS_CLOSED_MAX; ++*name) {
        go_on(10, NULL);
        if (*name > 'a') {
            keeper_close(receiver);
        }
        receiver_join(name, LARGE);
        copy_all(*name % 4 == 0);
        struct keeper *former = source;
        source = receiver;
        receiver = former;
    }
    keeper_reopen(source);
    assert_int_equal(period_oldest(&source->period), 1);
    assert_int_equal(period_list_count(&source->period), 1);
    keeper_check(source);
}

TEST_WITH(a_copy_has_what_its_source_has_while_that_gives_changes_up, all_open, all_close)
{
    keeper_open(source, &story, "source", SMALL);
    go_on(250, NULL);
    assert_true(period_oldest(&source->period) > 1);
    receiver_join("receiver", LARGE);
    copy_all(3);
    assert_true(period_oldest(&receiver->period) <= period_oldest(&source->period));
    assert_true(quiet_bytes(&receiver->period.older->quiet) > 0);
    keeper_check(receiver);
}

static size_t deleted_count(struct keeper *keeper)
{
    struct history_changes changes = {.kind = HISTORY_DELETES};
    assert_int_equal(history_changes_find(&keeper->period, &changes, UINT64_MAX), 0);
    assert_int_equal(changes.upto, volume_series_begin(&source->period.journal));
    const size_t n = changes.n;
    history_changes_free(&changes);
    return n;
}

TEST_WITH(a_copy_has_the_deletes_and_authorship_from_before_its_changes, all_open, all_close)
{
    const struct command_op put = {.type = COMMAND_OP_PUT, .key = "once/0", .key_len = 6};
    struct history_query query = {
        .key = put.key, .key_len = put.key_len, .before = UINT64_MAX, .gaps = true, .n_max = 1};
    keeper_open(source, &story, "source", SMALL);
    go_on(1, NULL);
    story_tell(&story, COMMAND_WRITE, &put, 1, 1);
    const uint64_t time_ms = story.changes[story.n_changes - 1].time_ms;
    while (volume_series_begin(&source->period.journal) == 0) {
        go_on(50, NULL);
    }
    receiver_join("receiver", LARGE);
    copy_all(0);
    assert_true(deleted_count(source) > 0);
    assert_int_equal(deleted_count(receiver), deleted_count(source));
    assert_int_equal(history_versions_find(&receiver->period, &query), 0);
    assert_int_equal(query.versions.later.time_ms, time_ms);
    history_versions_free(&query.versions);
}

TEST_WITH(a_copy_fills_a_gap_and_replaces_what_it_covers, all_open, all_close)
{
    keeper_open(source, &story, "source", LARGE);
    keeper_open(receiver, &story, "receiver", LARGE);
    for (unsigned gap = 0; gap < 3; gap++) {
        go_on(15, receiver);
        go_on(15, NULL);
        keeper_skip(receiver);
        assert_true(period_oldest(&receiver->period) > 1);
        copy_all(0);
        assert_int_equal(period_oldest(&receiver->period), 1);
        assert_int_equal(period_list_count(&receiver->period), 1);
    }
    go_on(15, receiver);
    keeper_check(receiver);
}

TEST_WITH(a_gap_of_the_source_is_admitted_by_the_receiver, all_open, all_close)
{
    keeper_open(source, &story, "source", LARGE);
    go_on(15, NULL);
    for (unsigned i = 0; i < 10; i++) {
        story_go_on(&story);
    }
    keeper_skip(source);
    go_on(15, NULL);
    receiver_join("receiver", LARGE);
    copy_all(0);
    assert_int_equal(period_oldest(&receiver->period), period_oldest(&source->period));
    assert_int_equal(period_list_count(&receiver->period), 2);
    keeper_check(receiver);
}

TEST_WITH(a_receiver_with_a_lower_limit_keeps_to_it, all_open, all_close)
{
    keeper_open(source, &story, "source", LARGE);
    go_on(250, NULL);
    receiver_join("receiver", SMALL);
    copy_all(0);
    go_on(5, receiver);
    assert_in_range(period_list_bytes(&receiver->period), SMALL / 4, SMALL + SMALL / 4);
    keeper_check(receiver);
}

/* Both use the journal's reader, in which the copy leaves an entry with plain puts. */
TEST_WITH(a_copy_does_not_disturb_the_cut_of_a_volume, all_open, all_close)
{
    struct volume_series *journal = &source->period.journal;
    struct volume_cut cut = {0};
    story.batch_every = 0;
    keeper_open(source, &story, "source", LARGE);
    keeper_open(receiver, &story, "unused", LARGE);
    go_on(39, NULL);
    assert_true(story.n_packed > 10);
    assert_int_equal(volume_series_finish(journal), 0);
    journal->writer.bytes_max = 1000;
    volume_cut_begin(&cut, journal, 0, LARGE - journal->volumes[0].bytes / 2);
    assert_true(cut.is_open);
    int result = STEP_PAUSED;
    while (result == STEP_PAUSED) {
        assert_int_equal(volume_series_file_open(journal, 0), 0);
        unsigned char *sent = NULL;
        if (cut.position < journal->volumes[0].entries_end) {
            assert_int_equal(volume_entry_load(&journal->reader, journal->volumes, cut.position),
                             0);
            assert_int_equal(
                rewrite_entry(&source->period, &journal->reader, journal->volumes, false, 0, &sent),
                0);
        }
        free(sent);
        result = volume_cut_step(&cut, journal, 0);
    }
    assert_int_equal(result, 0);
    assert_int_equal(volume_cut_commit(&cut, journal), 0);
    keeper_reopen(source);
    for (unsigned key = 0; key < STORY_KEYS; key++) {
        keeper_changes_check(source, key, volume_series_begin(journal));
    }
}

TEST_WITH(a_piece_that_is_damaged_does_no_harm, all_open, all_close)
{
    keeper_open(source, &story, "source", LARGE);
    go_on(5, NULL);
    receiver_join("receiver", LARGE);
    struct history_copy copy = {.upto = period_end(&source->period), .bytes_max = LARGE};
    assert_int_equal(history_export(&source->period, 1, &copy), 0);
    assert_true(copy.is_last);
    const size_t n = copy.n;
    for (unsigned i = 0; i < 20; i++) {
        copy.n = 1 + random_below(&story.random, n - 1);
        const int error = piece_take(&copy);
        assert_true(error == 0 || error == -EBADMSG);
        assert_null(receiver->period.older);
    }
    copy.n = n;
    copy.bytes[8] = COPY_VERSION + 1;
    assert_int_equal(piece_take(&copy), -EPROTO);
    copy.bytes[8] = COPY_VERSION;
    assert_int_equal(piece_take(&copy), 0);
    free(copy.bytes);
    assert_int_equal(period_oldest(&receiver->period), 1);
}
