/* Runs shell commands as a user would, and compares their exit codes and output.
 *
 *   workflow_test FOLDER [TIERKV]
 *
 * FOLDER lies beside this file. `manual` follows today's manual, and `stored` opens what releases have stored. TIERKV is
 * a command line that takes the place of today's, such as that of the previous release.
 *
 * Each FOLDER/NAME.workflow is a list of questions. It gets a new node and an empty folder, and etcd-migration.workflow
 * also a real etcd. workflow.sh says what questions may use. A question is a command behind "$ ", and
 * a \ at the end of a line continues it. Its exact answer follows, with N for the number behind "revision ":
 *
 *   $ tierkv put foo bar
 *   exit 0
 *   output revision N
 *
 * A line that is empty or begins with # is a comment. */
#include "lib/test.h"

#include "lib/cluster.h"
#include "lib/etcd.h"
#include "lib/port.h"
#include "lib/process.h"
#include "lib/temp_folder.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINE_BYTES 2048
#define TEXT_BYTES 16384
#define TIMEOUT_MS 120000

static char folder[TEMP_FOLDER_PATH_BYTES]; /* Questions are asked in it */
static struct etcd etcd;

/* ---- Reading a list ---- */

struct step {
    char question[TEXT_BYTES];
    char expected[TEXT_BYTES];
};

/* Reads the next line without its end. False: there is none. */
static bool line_read(FILE *list, char line[LINE_BYTES])
{
    if (fgets(line, LINE_BYTES, list) == NULL) {
        return false;
    }
    line[strcspn(line, "\n")] = '\0';
    return true;
}

static void line_append(char text[TEXT_BYTES], const char *kind, const char *line)
{
    const size_t length = strlen(text);
    assert_true(length + strlen(kind) + strlen(line) + 1 < TEXT_BYTES);
    snprintf(text + length, TEXT_BYTES - length, "%s%s\n", kind, line);
}

static bool answer_goes_on(FILE *list)
{
    const int next = ungetc(getc(list), list);
    return next != EOF && strchr("$#\n", next) == NULL;
}

/* Reads the next question and its answer. False: there is none. */
static bool step_read(FILE *list, struct step *ret_step)
{
    char line[LINE_BYTES];

    do {
        if (!line_read(list, line)) {
            return false;
        }
    } while (line[0] == '\0' || line[0] == '#');
    assert_memory_equal(line, "$ ", 2);

    *ret_step = (struct step){.question = ""};
    line_append(ret_step->question, "", line + 2);
    while (line[0] != '\0' && line[strlen(line) - 1] == '\\' && line_read(list, line)) {
        line_append(ret_step->question, "", line);
    }
    while (answer_goes_on(list) && line_read(list, line)) {
        line_append(ret_step->expected, "", line);
    }
    return true;
}

/* ---- Asking ---- */

static void hide_revisions(char *text)
{
    while ((text = strstr(text, "revision ")) != NULL) {
        text += strlen("revision ");
        const size_t digits = strspn(text, "0123456789");
        if (digits > 0) {
            *text = 'N';
            memmove(text + 1, text + digits, strlen(text + digits) + 1);
        }
    }
}

/* Asks the question. If the answer is not the expected one, prints both and returns false. */
static bool step_passes(const struct step *step)
{
    char script[TEXT_BYTES + TEMP_FOLDER_PATH_BYTES + LINE_BYTES];
    char answer[TEXT_BYTES];

    snprintf(script, sizeof(script),
             "set -o pipefail; cd '%s' || exit; source \"$releases/workflow.sh\"\n%s", folder,
             step->question);
    struct process_result result =
        process_run_list(TIMEOUT_MS, "/usr/bin/env", "bash", "-c", script, NULL);

    snprintf(answer, sizeof(answer), "exit %d\n", result.status);
    hide_revisions(result.output);
    for (char *rest = result.output; rest != NULL && *rest != '\0';) {
        const char *line = strsep(&rest, "\n");
        line_append(answer, *line != '\0' ? "output " : "output", line);
    }
    const bool passes = strcmp(answer, step->expected) == 0;
    if (!passes) {
        fprintf(stderr, "$ %s--- expected\n%s--- got\n%s--- standard error\n%.2000s\n",
                step->question, step->expected, answer, result.errors);
    }
    process_result_free(&result);
    return passes;
}

static void each_question_gets_its_answer(void **state)
{
    const char *path = *state;
    struct step step;
    size_t n_different = 0;

    temp_folder_make(folder);
    if (strstr(path, "etcd-migration.workflow") != NULL) {
        if (!etcd_start(&etcd)) {
            skip();
        }
        setenv("etcd", etcd.address, 1);
    }
    struct cluster *cluster = cluster_start(1, NULL);
    setenv("node", cluster_address(cluster, 0), 1);
    setenv("TIERKV_ENDPOINTS", cluster_address(cluster, 0), 1);

    FILE *list = fopen(path, "re");
    assert_non_null(list);
    while (step_read(list, &step)) {
        n_different += !step_passes(&step);
    }
    fclose(list);
    cluster_stop(cluster);
    if (n_different > 0) {
        fail_msg("%s: %zu answers differ", path, n_different);
    }
}

static int tear_down(void **state)
{
    cluster_teardown(state);
    if (etcd.pid > 0) {
        etcd_remove(&etcd);
    }
    temp_folder_remove(folder);
    return 0;
}

int main(int argc, char **argv)
{
    char pattern[PATH_MAX], nobody[32];
    glob_t lists;

    if (argc != 2 && argc != 3) {
        fputs("usage: workflow_test FOLDER [TIERKV]\n", stderr);
        return 2;
    }
    snprintf(nobody, sizeof(nobody), "127.0.0.1:%u", port_free());
    setenv("nobody", nobody, 1);
    setenv("releases", RELEASES_FOLDER, 1);
    setenv("client", argc == 3 ? argv[2] : TIERKV_PATH, 1);
    setenv("todays_client", TIERKV_PATH, 1);
    setenv("server", TIERKVD_PATH, 1);
    setenv("bench", TIERBENCH_PATH, 1);

    snprintf(pattern, sizeof(pattern), "%s/%s/*.workflow", RELEASES_FOLDER, argv[1]);
    if (glob(pattern, 0, NULL, &lists) != 0) {
        fprintf(stderr, "no file matches %s\n", pattern);
        return 2;
    }
    for (size_t i = 0; i < lists.gl_pathc; i++) {
        test_add((struct test_entry){.name = lists.gl_pathv[i] + strlen(RELEASES_FOLDER "/"),
                                     .body = each_question_gets_its_answer,
                                     .tear_down = tear_down,
                                     .initial_state = lists.gl_pathv[i],
                                     .position = i});
    }
    const int status = test_run();
    globfree(&lists);
    return status;
}
