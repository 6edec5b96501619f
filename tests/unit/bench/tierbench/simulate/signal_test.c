/* What `tierbench simulate` keeps when a signal ends it. */
#include "lib/test.h"

#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PATH_BYTES (TEMP_FOLDER_PATH_BYTES + 32)
#define LOAD       "--generate=zipf:requests=200000,keys=1000", "--policies=lru,arc", "--capacities=9"

static char output[PATH_BYTES], page[PATH_BYTES], messages[PATH_BYTES], fifo[PATH_BYTES];

static int set_up(void **state)
{
    int error = temp_folder_set_up(state);

    snprintf(output, sizeof(output), "%s/output", temp_folder);
    snprintf(page, sizeof(page), "%s/page.html", temp_folder);
    snprintf(messages, sizeof(messages), "%s/messages", temp_folder);
    snprintf(fifo, sizeof(fifo), "%s/fifo", temp_folder);
    return error != 0 ? error : mkfifo(fifo, 0600);
}

/* `set` is a line of /proc/PID/status. */
static bool has_signal(pid_t pid, const char *set, int number)
{
    char path[64], line[256];
    bool has = false;

    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    FILE *file = fopen(path, "re");
    assert_non_null(file);
    while (fgets(line, sizeof(line), file) != NULL) {
        if (strncmp(line, set, strlen(set)) == 0) {
            has = (strtoull(line + strlen(set), NULL, 16) >> (number - 1) & 1) != 0;
        }
    }
    fclose(file);
    return has;
}

static void wait_for_a_whole_round(pid_t pid)
{
    WAIT_UNTIL(has_signal(pid, "SigCgt:", SIGTERM));
}

static void assert_file_has(const char *path, const char *part)
{
    char *text = whole_file_read(path, NULL);

    if (strstr(text, part) == NULL) {
        fail_msg("no \"%s\" in: %s", part, text);
    }
    free(text);
}

/* The results are those of a command that asked for as many rounds. */
static void assert_whole_rounds(void)
{
    json_t *cut = json_load_file(output, 0, NULL);
    int rounds = 0;
    char text[64];

    assert_int_equal(json_unpack(cut, "{s:{s:i}}", "about", "rounds", &rounds), 0);
    snprintf(text, sizeof(text), "--rounds=%d", rounds);
    struct process_result result = process_run_list(WAIT_MS_MAX, TIERBENCH_PATH, "simulate", LOAD,
                                                    "--format=json", text, NULL);
    json_t *whole = json_loads(result.output, 0, NULL);
    assert_true(json_equal(json_object_get(cut, "results"), json_object_get(whole, "results")));
    snprintf(text, sizeof(text), " %d of 100 rounds", rounds);
    assert_file_has(page, text);
    assert_file_has(messages, text);
    json_decref(cut);
    json_decref(whole);
    process_result_free(&result);
}

TEST_WITH(a_signal_keeps_the_whole_rounds, set_up, temp_folder_tear_down)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    const char *const arguments[] = {
        TIERBENCH_PATH, "simulate", LOAD,       "--rounds=100", "--format=json",
        "--output",     output,     "--report", page,           NULL};

    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        pid_t pid = process_start(arguments, messages);
        wait_for_a_whole_round(pid);
        assert_int_equal(kill(pid, numbers[i]), 0);
        assert_int_equal(process_wait(pid, WAIT_MS_MAX), 128 + numbers[i]);
        assert_whole_rounds();
    }
}

/* The trace never ends. */
TEST_WITH(without_a_whole_round_old_files_stay, set_up, temp_folder_tear_down)
{
    const char *const arguments[] = {TIERBENCH_PATH, "simulate", fifo, "--rounds=2", "--output",
                                     output,         "--report", page, NULL};
    int writer = -1;

    whole_file_write_text(output, "old output");
    whole_file_write_text(page, "old page");
    pid_t pid = process_start(arguments, messages);
    WAIT_UNTIL((writer = open(fifo, O_WRONLY | O_NONBLOCK | O_CLOEXEC)) >= 0);
    assert_int_equal(kill(pid, SIGINT), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 128 + SIGINT);
    close(writer);
    assert_file_has(output, "old output");
    assert_file_has(page, "old page");
}

/* Nobody reads the report. */
TEST_WITH(a_later_signal_ends_a_report_that_hangs, set_up, temp_folder_tear_down)
{
    const char *const arguments[] = {TIERBENCH_PATH, "simulate", LOAD, "--output", fifo, NULL};
    int status = -1;

    signal(SIGHUP, SIG_IGN);
    pid_t pid = process_start(arguments, messages);
    signal(SIGHUP, SIG_DFL);
    wait_for_a_whole_round(pid);
    assert_true(has_signal(pid, "SigIgn:", SIGHUP));
    assert_int_equal(kill(pid, SIGTERM), 0);
    WAIT_UNTIL(has_signal(pid, "SigIgn:", SIGPIPE));
    WAIT_UNTIL(kill(pid, SIGTERM) == 0 && (status = process_wait(pid, 100)) >= 0);
    assert_int_equal(status, 128 + SIGTERM);
}

int main(void)
{
    /* The program gets no ignored signals from our parent. */
    signal(SIGINT, SIG_DFL);
    signal(SIGHUP, SIG_DFL);
    signal(SIGPIPE, SIG_DFL);
    return test_run();
}
