/* Lists of questions, as the files *.offer and *.workflow have them. A question is a shell command behind "$ ". A \ at
 * the end of a line continues it. The answer follows, and a line that is empty or begins with # is a comment. */
#ifndef TIERKV_TESTS_RELEASE_LIST_H
#define TIERKV_TESTS_RELEASE_LIST_H

#include "lib/test.h"

#include "lib/process.h"
#include "lib/temp_folder.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define LINE_BYTES     2048
#define QUESTION_BYTES 16384
#define TIMEOUT_MS     120000

/* The next line without its end; false: there is none. */
static inline bool list_next_line(FILE *list, char line[LINE_BYTES])
{
    if (fgets(line, LINE_BYTES, list) == NULL) {
        return false;
    }
    line[strcspn(line, "\n")] = '\0';
    return true;
}

/* The whole question that begins with this line. */
static inline void list_read_question(FILE *list, char line[LINE_BYTES],
                                      char question[QUESTION_BYTES])
{
    size_t length = (size_t)snprintf(question, QUESTION_BYTES, "%s", line + 2);
    while (question[length - 1] == '\\' && list_next_line(list, line)) {
        length += (size_t)snprintf(question + length, QUESTION_BYTES - length, "\n%s", line);
        assert_true(length < QUESTION_BYTES);
    }
}

/* Runs the question in the folder, after the commands `before`. Call process_result_free() on the result. */
static inline struct process_result list_ask(const char *folder, const char *before,
                                             const char *question)
{
    char script[QUESTION_BYTES + TEMP_FOLDER_PATH_BYTES + LINE_BYTES];
    snprintf(script, sizeof(script), "set -o pipefail; cd '%s' || exit; %s\n%s", folder, before,
             question);
    return process_run_list(TIMEOUT_MS, "/usr/bin/env", "bash", "-c", script, NULL);
}

/* Replaces the file by what `gather` makes of it, once that has succeeded. */
static inline void list_gather(const char *path, FILE *list, void (*gather)(FILE *list, FILE *out))
{
    char *text = NULL;
    size_t length = 0;
    FILE *out = open_memstream(&text, &length);

    assert_non_null(out);
    gather(list, out);
    assert_int_equal(fclose(out), 0);
    out = fopen(path, "we");
    assert_non_null(out);
    assert_int_equal(fwrite(text, 1, length, out), length);
    assert_int_equal(fclose(out), 0);
    free(text);
}

#endif
