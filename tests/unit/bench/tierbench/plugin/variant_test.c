/* Parameters of policies on the command line of the real tierbench. */
#include "broken_fixture.h"

#include "lib/temp_folder.h"

#include <unistd.h>

static int folder_enter(void **state)
{
    temp_folder_set_up(state);
    return chdir(temp_folder);
}

static int folder_leave(void **state)
{
    return chdir("/") | temp_folder_tear_down(state);
}

/* The misses of a policy, summed over the capacities. */
static unsigned long misses_of(const struct process_result *result, const char *name)
{
    unsigned long sum = 0;
    char beginning[128];

    assert_succeeded(result);
    snprintf(beginning, sizeof(beginning), "\n%s,", name);
    for (const char *at = result->output; (at = strstr(at, beginning)) != NULL;) {
        for (int column = 0; column < 5; column++) {
            at += strcspn(at, ",") + 1;
        }
        sum += strtoul(at, NULL, 10);
    }
    assert_true(sum > 0);
    return sum;
}

static void assert_alike(bool alike, const char *one, const char *other)
{
    char policies[128];

    snprintf(policies, sizeof(policies), "%s,%s", one, other);
    struct process_result result = tierbench_with(SIMULATE, policies);
    if ((misses_of(&result, one) == misses_of(&result, other)) != alike) {
        fail_msg("%s", result.output);
    }
    process_result_free(&result);
}

TEST_GROUP(folder_enter, folder_leave)

TEST(each_parameter_changes_its_policy)
{
    static const char *const words[] = {"clock:bits=3",  "slru:segments=2",     "twoq:in=0.6",
                                        "twoq:out=0",    "s3fifo:small=0.5",    "s3fifo:ghost=0",
                                        "s3fifo:hits=1", "wtinylfu:window=0.7", "lfu:most=2",
                                        "lirs:hir=0.5",  "lirs:ghost=0"};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        char name[32];
        snprintf(name, sizeof(name), "%.*s", (int)strcspn(words[i], ":"), words[i]);
        assert_alike(false, name, words[i]);
    }
}

TEST(values_mean_what_they_say)
{
    assert_alike(true, "s3fifo", "s3fifo:hits=2:small=0.1");
    assert_alike(true, "lru", "slru:segments=1");
    assert_alike(true, "lru", "lfu:most=1");
}

TEST(the_engine_runs_a_policy_with_parameters)
{
    struct process_result result = tierbench_with(RUN, "lirs:hir=0.25:ghost=0.50000000000000000");

    assert_succeeded(&result);
    assert_non_null(strstr(result.output, "\nlirs:hir=0.25:ghost=0.50000000000000000,"));
    process_result_free(&result);
}

TEST(mistakes_are_named)
{
    static const char *const mistakes[][2] = {
        {"lru:x=1", "lru:x=1: lru takes no parameters"},
        {"auto:x=1", "auto:x=1: this takes no parameters"},
        {BROKEN_PATH ":x=1", "broken takes no parameters"},
        {"nothing:x=0.5", "nothing:x=0.5: no such policy"},
        {"s3fifo:smal=0.2", "no parameter 'smal'; s3fifo has: small, ghost, hits"},
        {"s3fifo:small=20", "small must be a number from 0.001 to 0.999"},
        {"s3fifo:small=nan", "small must be a number"},
        {"s3fifo:small=1/5", "small must be a number"},
        {"s3fifo:ghost=", "ghost must be a number"},
        {"s3fifo:hits=1.5", "hits must be a whole number from 1 to 3"},
        {"s3fifo:hits=1:hits=2", "hits is given twice"},
        {"s3fifo:0.2", "write each parameter as :KEY=VALUE"},
        {"s3fifo:hits=1,small=0.2", "put a colon before each parameter"}};

    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        assert_failed(tierbench_with(SIMULATE, mistakes[i][0]), 2, mistakes[i][1]);
        assert_failed(tierbench_with(RUN, mistakes[i][0]), 2, mistakes[i][1]);
    }
}

TEST(a_library_has_parameters_too)
{
    library_build("mine",
                  "#include <stdlib.h>\n"
                  "#include <tiers/policy.h>\n"
                  "static struct policy_type mine;\n"
                  "static struct tiers_policy_tuning tuning = {0, {{\"parts\", 4, 1, 8, true}}};\n"
                  "__attribute__((constructor)) static void make(void) {\n"
                  "    mine = *policy_find(\"slru\");\n"
                  "    mine.name = \"mine\";\n"
                  "    tuning.create = tiers_policy_tuning_of(policy_find(\"slru\"))->create;\n"
                  "    tuning.parameters[0].usual += getenv(\"DEFECT\") != NULL ? 5 : 0;\n"
                  "}\n"
                  "TIERS_POLICY_EXPORT(mine);\n"
                  "TIERS_POLICY_EXPORT_TUNING(tuning);\n");
    struct process_result result = tierbench_with(SIMULATE, "lru,slru,mine.so:parts=1,./mine.so");
    assert_int_equal(misses_of(&result, "mine:parts=1"), misses_of(&result, "lru"));
    assert_int_equal(misses_of(&result, "mine"), misses_of(&result, "slru"));
    process_result_free(&result);
    assert_failed(tierbench_with(SIMULATE, "./mine.so:parts=9"), 2, "a whole number from 1 to 8");
    setenv("DEFECT", "usual", 1);
    assert_failed(tierbench_with(SIMULATE, "./mine.so"), 2, "parameter parts: .usual does not fit");
    unsetenv("DEFECT");
}

TEST(all_names_the_extra_policies_too)
{
    struct process_result result = tierbench_with(SIMULATE, "all");

    assert_true(misses_of(&result, "fifo") > misses_of(&result, "lru"));
    assert_true(misses_of(&result, "lirs") < misses_of(&result, "lru"));
    process_result_free(&result);
}
