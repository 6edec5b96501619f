/* Placement policies that the real tierbench must load or refuse. One library has all the
 * defects. */
#include "broken_fixture.h"

#include "lib/temp_folder.h"

#include <unistd.h>

static const char source[] =
    "#include <stdlib.h>\n"
    "#include <string.h>\n"
    "#include <tiers/placement.h>\n"
    "static const char *defect;\n"
    "static int is(const char *name) { return strcmp(defect, name) == 0; }\n"
    "static unsigned rank(const struct tiers_key_use *use) {\n"
    "    static thread_local unsigned calls;\n"
    "    if (is(\"crashes\")) abort();\n"
    "    while (is(\"hangs\")) {}\n"
    "    if (is(\"writes\")) ((struct tiers_key_use *)use)->count = 99;\n"
    "    if (is(\"counts\")) return calls++ % 16;\n"
    "    return is(\"negative\") ? -3u : tiers_rule_find(\"balanced\")->rank(use);\n"
    "}\n"
    "static struct tiers_rule mine;\n"
    "struct tiers_rule_export tiers_rule_exported = {TIERS_RULE_INTERFACE_VERSION, &mine};\n"
    "__attribute__((constructor)) static void make(void) {\n"
    "    defect = getenv(\"DEFECT\");\n"
    "    mine = *tiers_rule_find(\"balanced\");\n"
    "    mine.name = strncmp(defect, \"name:\", 5) == 0 ? defect + 5 : \"mine\";\n"
    "    mine.rank = is(\"no rank\") ? NULL : rank;\n"
    "    tiers_rule_exported.interface_version += is(\"version\");\n"
    "    tiers_rule_exported.interface_version -= is(\"version 1\");\n"
    "}\n";

static int folder_enter(void **state)
{
    temp_folder_set_up(state);
    assert_int_equal(chdir(temp_folder), 0);
    library_build("mine", source);
    return 0;
}

static int folder_leave(void **state)
{
    return chdir("/") | temp_folder_tear_down(state);
}

static struct process_result tiers_with(const char *defect, const char *rules)
{
    setenv("DEFECT", defect, 1);
    return process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "tiers",
                            "--generate=zipf:requests=8000,keys=4000", "--value-bytes=1500",
                            "--warm-bytes=30%", "--format=json", "--placement", rules, NULL);
}

TEST_GROUP(folder_enter, folder_leave)

TEST(a_copy_of_a_built_in_rule_gives_its_figures)
{
    struct process_result result = tiers_with("none", "balanced,mine.so,./mine.so");

    assert_succeeded(&result);
    double built_in = placement_number(result.output, "balanced", "cold_share");
    assert_true(built_in > 0);
    assert_float_equal(placement_number(result.output, "mine", "cold_share"), built_in, 1e-6);
    process_result_free(&result);
}

TEST(wrong_words_and_files_are_refused)
{
    static const char *const mistakes[][3] = {
        {"none", "mine", "mine: no such placement policy; give a library such as ./mine.so, or "},
        {"none", "mine", "one of: all, default, frequency, "},
        {"none", "mine", ", s3fifo"},
        {"none", "mine", ", lirs"},
        {"none", "./mine.so:x=1", "a placement policy takes no parameters"},
        {"none", "./absent.so", "./absent.so: No such file"},
        {"none", "mine.c", "mine.c: not a shared library"},
        {"none", "belady.so", "its name is taken by another row"},
        {"name:broken", BROKEN_PATH ",mine.so", "its name is taken by another row"},
        {"none", POLICIES_FOLDER "/unexported.so", "add the line `TIERS_RULE_EXPORT(mine);`"},
        {"none", POLICIES_FOLDER "/unexported.so", "An eviction policy needs TIERS_POLICY_EXPORT"},
        {"version", "mine.so", "mine.so: built for version 3 of the rule interface"},
        {"version 1", "mine.so",
         "mine.so: built for version 1 of the rule interface, but this program has version 2; "
         "build it again"},
        {"no rank", "mine.so", "mine.so: rule mine: rank is NULL"},
        {"name:", "mine.so", "mine.so: the rule has no name"},
        {"name:a,b", "mine.so", "mine.so: rule a,b: a name begins with"},
        {"name:balanced", "mine.so", "rule balanced: the name is taken by tierbench"},
        {"name:belady", "mine.so", "rule belady: the name is taken by tierbench"},
        {"none", "mine.so,twin.so", "twin.so: rule mine: the name is taken by mine.so"}};

    library_build("twin", source);
    assert_int_equal(symlink(BROKEN_PATH, "belady.so"), 0); /* Its policy is named after the file */
    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        assert_failed(tiers_with(mistakes[i][0], mistakes[i][1]), 2, mistakes[i][2]);
    }
    assert_failed(tierbench_with(SIMULATE, "mine.so"), 2, "exports a placement rule, not an evic");
}

TEST(a_rule_that_breaks_the_contract_is_named)
{
    static const char *const defects[][2] = {
        {"crashes", "mine.so: rule mine: rank crashed with SIGABRT"},
        {"writes", "mine.so: rule mine: rank changed the history"},
        {"counts", "mine.so: rule mine: rank returned 0 and then 1 for the same history"},
        {"negative", "mine.so: rule mine: rank returned -3 for count "}};

    for (size_t i = 0; i < sizeof(defects) / sizeof(defects[0]); i++) {
        assert_failed(tiers_with(defects[i][0], "mine.so"), 1, defects[i][1]);
    }
    setenv("TIERBENCH_POLICY_SECONDS", "0.5", 1);
    assert_failed(tiers_with("hangs", "mine.so"), 1, "mine.so: rule mine: rank has not returned");
    unsetenv("TIERBENCH_POLICY_SECONDS");
}

TEST(the_command_for_a_server_has_the_quoted_absolute_path)
{
    static const char *const files[][3] = {{"it's $mine.so", "'", "it'\\''s $mine.so'"},
                                           {"a\n\xff.so", "$'", "a\\012\\377.so'"}};

    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        char start[64];
        assert_int_equal(link("mine.so", files[i][0]), 0);
        setenv("DEFECT", "none", 1);
        /* If all data fitted on the SSD, the command would name the default placement. */
        struct process_result result =
            process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "tiers", SMALL_TRACE, "--value-bytes=8000",
                             "--warm-bytes=30%", "--placement", files[i][0], NULL);
        assert_succeeded(&result);
        snprintf(start, sizeof(start), "\n  tierkvd --placement %s/", files[i][1]);
        assert_non_null(strstr(result.output, start));
        assert_non_null(strstr(result.output, files[i][2]));
        process_result_free(&result);
    }
}

TEST(an_eviction_library_competes_for_the_ssd_under_its_contract)
{
    library_build("copy", "#include <tiers/policy.h>\n"
                          "static struct policy_type copy;\n"
                          "TIERS_POLICY_EXPORT(copy);\n"
                          "__attribute__((constructor)) static void make(void) {\n"
                          "    copy = *policy_find(\"arc\");\n"
                          "    copy.name = \"copy\";\n"
                          "}\n");
    struct process_result result = tiers_with("none", "arc,./copy.so");

    assert_succeeded(&result);
    double cold = placement_number(result.output, "copy", "cold_share");
    assert_true(cold == placement_number(result.output, "arc", "cold_share"));
    assert_true(cold != placement_number(result.output, "lru", "cold_share"));
    assert_null(strstr(result.output, "tierkvd --placement"));
    process_result_free(&result);
    assert_failed(tiers_with("victim_null", BROKEN_PATH), 1, SUBJECT "victim returned NULL");
}
