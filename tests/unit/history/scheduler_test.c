/* The history's thread serves the foreground and the background, although one of them never rests.
 * The job that fetches kept versions is replaced by one that is always due. */
#include "history/history.h"

#include "lib/test.h"
#include "lib/wait.h"

#include "history/versions/kept.h"
#include "unit/history/keeper.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>

static struct story story;
static struct history *history;
static struct history_query query;
static atomic_size_t n_background_steps, n_answers;
static atomic_bool asks_again;

int fetch_step_faked(struct kept_fetch *fetch, struct period *period, uint64_t erased,
                     uint64_t until_ms) __asm__("__wrap_kept_fetch_step");
int fetch_step_faked(struct kept_fetch *fetch, struct period *period, uint64_t erased,
                     uint64_t until_ms)
{
    n_background_steps++;
    return 0;
}

static void owner_wake(void *context)
{
}

static int all_open(void **state)
{
    static char directory[TEMP_FOLDER_PATH_BYTES + 16];
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    snprintf(directory, sizeof(directory), "%s/history", temp_folder);
    n_background_steps = n_answers = 0;
    history = history_start(&(struct history_options){.directory = directory,
                                                      .log_directory = temp_folder,
                                                      .tiers = story.tiers,
                                                      .bytes_max = 1u << 20,
                                                      .age_ms_max = STORY_TIME_MS,
                                                      .command_type = STORY_COMMAND_TYPE,
                                                      .ask = owner_wake});
    assert_non_null(history);
    return result;
}

static int all_close(void **state)
{
    asks_again = false;
    history_stop(history, 0);
    history_free(history);
    story_close(&story);
    return temp_folder_tear_down(state);
}

static void on_answer(struct history_query *answered, int error)
{
    history_versions_free(&answered->versions);
    if (asks_again && error != -ECANCELED) {
        history_submit(history, answered);
    }
    n_answers += error == 0;
}

static void query_submit(void)
{
    query = (struct history_query){.key = "key",
                                   .key_len = 3,
                                   .before = UINT64_MAX,
                                   .n_max = 1,
                                   .index = story.last,
                                   .done = on_answer};
    history_submit(history, &query);
}

/* Answers the history's request for the story's last entry, as the log's owner does. */
static void entry_lend(void)
{
    const uint64_t index = story.last;
    const struct log_entry *outcome = &story.outcomes[index];
    struct tiers_position applied;
    tiers_position_applied(story.tiers, &applied);
    WAIT_UNTIL(history_asks(history) == index);
    if (outcome->bytes > 0) {
        history_outcome(history, index, outcome->payload, outcome->bytes, true);
    }
    history_tell(history, &(struct log_place){0}, &story.entries[index], 1, index, index,
                 applied.revision);
}

TEST_WITH(entries_and_queries_pass_a_job_that_is_always_due, all_open, all_close)
{
    WAIT_UNTIL(n_background_steps > 0);
    for (size_t i = 1; i <= 20; i++) {
        story_go_on(&story);
        query_submit();
        entry_lend();
        WAIT_UNTIL(n_answers == i);
    }
}

TEST_WITH(the_background_and_new_entries_pass_queries_that_never_end, all_open, all_close)
{
    asks_again = true;
    query_submit();
    WAIT_UNTIL(n_answers > 0);
    for (size_t i = 0; i < 3; i++) {
        const size_t n_steps = n_background_steps;
        story_go_on(&story);
        entry_lend();
        WAIT_UNTIL(n_background_steps > n_steps);
    }
}
