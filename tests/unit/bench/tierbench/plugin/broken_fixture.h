/* Runs the real tierbench with the library of broken_policy.c. */
#ifndef TIERKV_TESTS_BROKEN_FIXTURE_H
#define TIERKV_TESTS_BROKEN_FIXTURE_H

#include "lib/test.h"

#include "lib/process.h"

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
                            "--seconds=100", "--format=csv", "--policy", policies, NULL);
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
