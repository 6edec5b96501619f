/* The help of tierbench and of its commands, and the options that they refuse. */
#include "lib/test.h"

#include "lib/process.h"

#include <stdio.h>
#include <string.h>

#define TIMEOUT_MS   120000
#define LINE_COLUMNS 80

static void assert_help_fits(const char *command)
{
    struct process_result result = process_run_list(TIMEOUT_MS, TIERBENCH_PATH, command,
                                                    command[0] == '-' ? NULL : "--help", NULL);
    char *rest = NULL;

    assert_int_equal(result.status, 0);
    assert_string_equal(result.errors, "");
    assert_memory_equal(result.output, "Usage: tierbench ", strlen("Usage: tierbench "));
    for (char *line = strtok_r(result.output, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (strlen(line) > LINE_COLUMNS) {
            fail_msg("%s: more than %d columns: %s", command, LINE_COLUMNS, line);
        }
    }
    process_result_free(&result);
}

TEST(help_fits_into_80_columns)
{
    assert_help_fits("--help");
    assert_help_fits("simulate");
    assert_help_fits("tiers");
    assert_help_fits("run");
    assert_help_fits("replay");
    assert_help_fits("compare");
    assert_help_fits("report");
}

TEST(an_option_that_would_have_no_effect_is_refused)
{
    /* The option to refuse, and the command line. */
    static const char *const cases[][5] = {
        {"keys", "run", "--keys=5", "trace"},
        {"seed", "run", "--seed=5", "--generate=zipf"},
        {"seconds", "run", "--seconds=5", "--requests=5"},
        {"warmup", "run", "--warmup=5", "--requests=5"},
        {"columns", "run", "--columns=key=1"},
        {"target-us", "run", "--target-us=5", "--format=csv"},
        {"dir", "run", "--dir=a", "--warm-dir=b", "--cold-dir=c"},
        {"read-share", "replay", "--read-share=1", "trace"},
        {"zipf", "replay", "--zipf=0", "--generate=scan"},
        {"trace-format", "tiers", "--trace-format=plain", "--generate=zipf"},
        {"columns", "simulate", "--columns=key=1", "--generate=zipf"},
        {"trace-format", "simulate", "--trace-format=plain", "--generate=zipf"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *const *words = cases[i];
        char told[64];
        snprintf(told, sizeof(told), "tierbench: --%s has no effect: ", words[0]);
        struct process_result result = process_run_list(TIMEOUT_MS, TIERBENCH_PATH, words[1],
                                                        words[2], words[3], words[4], NULL);
        assert_int_equal(result.status, 2);
        assert_non_null(strstr(result.errors, told));
        process_result_free(&result);
    }
}

TEST(an_ambiguous_abbreviation_is_refused)
{
    struct process_result result = process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "simulate",
                                                    "--pol=lru", "--generate=zipf", NULL);

    assert_int_equal(result.status, 2);
    assert_non_null(strstr(result.errors, "ambiguous"));
    process_result_free(&result);
}
