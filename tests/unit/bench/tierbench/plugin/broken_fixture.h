/* Runs the real tierbench with the library of broken_policy.c. */
#ifndef TIERKV_TESTS_BROKEN_FIXTURE_H
#define TIERKV_TESTS_BROKEN_FIXTURE_H

#include "lib/test.h"

#include "lib/process.h"
#include "lib/whole_file.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS  120000
#define BROKEN_PATH POLICIES_FOLDER "/broken.so"
#define SUBJECT     "tierbench: " BROKEN_PATH ": policy broken: "
#define SMALL_TRACE "--generate=zipf:requests=3000,keys=1000"

enum command { SIMULATE = 1, RUN = 2, BOTH = SIMULATE | RUN };

/* Several threads, and caches that are too small for the keys. */
static inline struct process_result tierbench_with(enum command command, const char *policies)
{
    if (command == SIMULATE) {
        return process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "simulate", SMALL_TRACE, "--threads=3",
                                "--capacities=10,20,50", "--format=csv", "--policy", policies,
                                NULL);
    }
    return process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "run", SMALL_TRACE, "--requests=3000",
                            "--threads=2", "--value-bytes=2KiB", "--hot-bytes=1MiB", "--warmup=0",
                            "--format=csv", "--policy", policies, NULL);
}

static inline void assert_succeeded(const struct process_result *result)
{
    if (result->status != 0) {
        fail_msg("exit status %d: %s", result->status, result->errors);
    }
}

/* The program must have failed without a signal, and said `words` exactly once. Frees the result. */
static inline void assert_failed(struct process_result result, int status, const char *words)
{
    const char *found = strstr(result.errors, words);

    if (result.status != status || found == NULL || strstr(found + 1, words) != NULL) {
        fail_msg("expected status %d and \"%s\", got %d and \"%s\"", status, words, result.status,
                 result.errors);
    }
    process_result_free(&result);
}

/* Builds NAME.so in the current folder, as a user does. */
static inline void library_build(const char *name, const char *source)
{
    char input[64], output[64];

    snprintf(input, sizeof(input), "%s.c", name);
    snprintf(output, sizeof(output), "%s.so", name);
    whole_file_write_text(input, source);
    struct process_result result =
        process_run_list(TIMEOUT_MS, "/usr/bin/env", "cc", "-shared", "-fPIC",
                         "-I" SOURCE_FOLDER "/include", "-o", output, input, NULL);
    assert_succeeded(&result);
    process_result_free(&result);
}

/* A number in the first row of a rule, in the JSON of `tierbench tiers`. */
static inline double placement_number(const char *json, const char *rule, const char *field)
{
    json_t *root = json_loads(json, 0, NULL), *rows = json_object_get(root, "rows"), *found = NULL;

    for (size_t i = 0; i < json_array_size(rows) && found == NULL; i++) {
        json_t *row = json_array_get(rows, i);
        const char *name = json_string_value(json_object_get(row, "placement"));
        found = name != NULL && strcmp(name, rule) == 0 ? json_object_get(row, field) : NULL;
    }
    assert_true(json_is_number(found));
    double number = json_number_value(found);
    json_decref(root);
    return number;
}

/* With this defect, the message must name file and policy, and go on with `words`. */
static inline void assert_named(enum command commands, const char *defect, const char *words)
{
    char line[1024];

    snprintf(line, sizeof(line), "%s%s", SUBJECT, words);
    setenv("DEFECT", defect, 1);
    if ((commands & SIMULATE) != 0) {
        assert_failed(tierbench_with(SIMULATE, BROKEN_PATH), 1, line);
    }
    if ((commands & RUN) != 0) {
        assert_failed(tierbench_with(RUN, BROKEN_PATH), 1, line);
    }
    unsetenv("DEFECT");
}

#endif
