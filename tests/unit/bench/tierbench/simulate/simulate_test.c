/* `tierbench simulate` as its user meets it: formats, plots, mistakes. */
#include "lib/test.h"

#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define TIMEOUT_MS     120000
#define TRACE_GENERATE "--generate=scan:requests=20000,keys=500,period=4000,scan=1000"

static void path_of(const char *name, char *path, size_t size)
{
    snprintf(path, size, "%s/%s", temp_folder, name);
}

/* Runs with the arguments up to NULL. */
#define simulate(...) process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "simulate", __VA_ARGS__)

static void assert_succeeded(const struct process_result *result)
{
    if (result->status != 0) {
        fail_msg("exit status %d: %s", result->status, result->errors);
    }
    assert_string_equal(result->errors, "");
}

TEST_GROUP(temp_folder_set_up, temp_folder_tear_down)

TEST(csv_and_json_tell_the_same)
{
    struct process_result csv =
        simulate(TRACE_GENERATE, "--capacities=10,5%", "--format=csv", "--threads=3", NULL);
    struct process_result json =
        simulate(TRACE_GENERATE, "--capacities=10,5%", "--format=json", "--threads=1", NULL);
    char *rest = NULL, *line;
    size_t n = 0;

    assert_succeeded(&csv);
    assert_succeeded(&json);
    json_t *root = json_loads(json.output, 0, NULL);
    assert_non_null(root);
    json_t *results = json_object_get(root, "results");
    assert_int_equal(json_array_size(results), 2 * 9);
    line = strtok_r(csv.output, "\n", &rest);
    assert_string_equal(line, "policy,unit,capacity,share,accesses,misses,miss_ratio,bytes,"
                              "missed_bytes,byte_miss_ratio");
    while ((line = strtok_r(NULL, "\n", &rest)) != NULL) {
        json_t *one = json_array_get(results, n++);
        char policy[32];
        unsigned long long capacity, accesses, misses;
        assert_int_equal(sscanf(line, "%31[^,],objects,%llu,%*[^,],%llu,%llu", policy, &capacity,
                                &accesses, &misses),
                         4);
        assert_string_equal(json_string_value(json_object_get(one, "policy")), policy);
        assert_int_equal(json_integer_value(json_object_get(one, "capacity")), capacity);
        assert_int_equal(json_integer_value(json_object_get(one, "accesses")), accesses);
        assert_int_equal(json_integer_value(json_object_get(one, "misses")), misses);
        assert_int_equal(accesses, 20000);
        assert_true(misses > 0 && misses < accesses);
    }
    assert_int_equal(n, 2 * 9);
    json_decref(root);
    process_result_free(&csv);
    process_result_free(&json);
}

TEST(the_ensemble_has_one_name_in_all_results)
{
    struct process_result all = simulate(TRACE_GENERATE, "--capacities=10", "--format=csv", NULL);
    struct process_result named =
        simulate(TRACE_GENERATE, "--capacities=10", "--format=csv", "--policies=auto", NULL);
    struct process_result table = simulate(TRACE_GENERATE, "--capacities=10", NULL);
    struct process_result help = simulate("--help", NULL);

    assert_succeeded(&all);
    assert_succeeded(&named);
    assert_succeeded(&table);
    assert_succeeded(&help);
    assert_null(strstr(table.output, "auto"));
    assert_non_null(strstr(table.output, " ensemble\n"));
    assert_null(strstr(help.output, "auto"));
    assert_non_null(strstr(help.output, " ensemble\n"));
    const char *row = strstr(all.output, "\nensemble,"),
               *same = strstr(named.output, "\nensemble,");
    assert_non_null(row);
    assert_non_null(same);
    assert_string_equal(strchr(row, ','), strchr(same, ','));
    process_result_free(&all);
    process_result_free(&named);
    process_result_free(&table);
    process_result_free(&help);
}

TEST(a_table_goes_to_a_file)
{
    char path[TEMP_FOLDER_PATH_BYTES + 16];

    path_of("table", path, sizeof(path));
    struct process_result result =
        simulate(TRACE_GENERATE, "--policies=lru,arc", "--by=bytes", "--output", path, NULL);
    assert_succeeded(&result);
    assert_string_equal(result.output, "");
    char *text = whole_file_read(path, NULL);
    assert_non_null(strstr(text, "miss ratio by objects"));
    assert_non_null(strstr(text, "miss ratio by bytes"));
    assert_non_null(strstr(text, "      lru       arc\n"));
    free(text);
    process_result_free(&result);
}

static bool gnuplot_is_installed(void)
{
    const char *const arguments[] = {"/bin/sh", "-c", "command -v gnuplot", NULL};
    struct process_result result;

    process_run(arguments, NULL, 0, TIMEOUT_MS, &result);
    bool found = result.status == 0;
    process_result_free(&result);
    return found;
}

TEST(a_plot_has_a_curve_for_each_policy)
{
    char path[TEMP_FOLDER_PATH_BYTES + 32];

    if (!gnuplot_is_installed()) {
        skip();
    }
    path_of("it's a plot.svg", path, sizeof(path));
    struct process_result result = simulate(TRACE_GENERATE, "--policies=sieve,wtinylfu",
                                            "--capacities=1%,10%", "--plot", path, NULL);
    assert_succeeded(&result);
    char *text = whole_file_read(path, NULL);
    assert_non_null(strstr(text, "sieve"));
    assert_non_null(strstr(text, "wtinylfu"));
    assert_non_null(strstr(text, "</svg>"));
    free(text);
    process_result_free(&result);
}

TEST(without_gnuplot_a_plot_is_refused_by_name)
{
    const char *const arguments[] = {"/usr/bin/env", "PATH=/nowhere",  TIERBENCH_PATH, "simulate",
                                     TRACE_GENERATE, "--policies=lru", "--plot=x.svg", NULL};
    struct process_result result;

    process_run(arguments, NULL, 0, TIMEOUT_MS, &result);
    assert_int_equal(result.status, 1);
    assert_string_equal(result.errors,
                        "tierbench: x.svg: gnuplot is not installed (package gnuplot-nox)\n");
    process_result_free(&result);
}

TEST(a_capacity_of_less_than_one_is_left_out)
{
    struct process_result result =
        simulate("--generate=zipf:keys=10,requests=100", "--capacities=1%,50%", "--format=csv",
                 "--policies=lru", NULL);

    assert_int_equal(result.status, 0);
    assert_string_equal(
        result.errors,
        "tierbench: skipped capacity 1%: it is less than one of the trace's 10 keys\n");
    assert_non_null(strstr(result.output, "\nlru,objects,5,"));
    process_result_free(&result);
}

TEST(mistakes_are_told_in_one_line)
{
    static const struct {
        const char *argument, *told;
        int status;
    } mistakes[] = {
        {"--policies=lru,foo", "--policies foo: no such policy (--help lists all)", 2},
        {"--capacities=0", "--capacities 0: not a number above 0", 2},
        {"--capacities=101%", "--capacities 101%: above 100%", 2},
        {"--capacities=1.5", "--capacities 1.5: not a whole number of objects or bytes", 2},
        {"--capacities=5MB", "--capacities 5MB: unknown unit; there are %, KiB, MiB, GiB, TiB", 2},
        {"--by=keys", "--by keys: must be objects or bytes", 2},
        {"--format=xml", "--format xml: must be table, csv or json", 2},
        {"--threads=0", "--threads 0: not a whole number from 1 to 256", 2},
        {"--rounds=101", "--rounds 101: not a whole number from 1 to 100", 2},
        {"--ignore=time", "--ignore time: must be deletes, resizes, ttl or none", 2},
        {"--generate=zap", "no such generator: zap", 1},
        {"--plot=x.pdf", "x.pdf: a plot is a .svg or a .png file", 1},
        {"--output=/nowhere/x", "/nowhere/x: No such file or directory", 1},
    };

    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        char told[256];
        struct process_result result =
            simulate("--policies=lru", TRACE_GENERATE, mistakes[i].argument, NULL);
        snprintf(told, sizeof(told), "tierbench: %s\n", mistakes[i].told);
        assert_string_equal(result.errors, told);
        assert_int_equal(result.status, mistakes[i].status);
        process_result_free(&result);
    }
    struct process_result result = simulate("/nowhere/trace", NULL);
    assert_string_equal(result.errors, "tierbench: /nowhere/trace: No such file or directory\n");
    assert_int_equal(result.status, 1);
    process_result_free(&result);
}

/* s3fifo admits no object above a tenth of its capacity, and so keeps the small ones only. */
TEST(a_winner_that_misses_more_bytes_is_told)
{
    char path[TEMP_FOLDER_PATH_BYTES + 16];

    path_of("sizes", path, sizeof(path));
    FILE *trace = fopen(path, "we");
    assert_non_null(trace);
    for (int i = 0; i < 3000; i++) {
        fprintf(trace, i % 10 == 0 ? "large 900\n" : "small%d 1\n", i % 200);
    }
    assert_int_equal(fclose(trace), 0);
    struct process_result result = simulate(path, "--by=bytes", "--capacities=1000",
                                            "--policies=lru,s3fifo", "--format=json", NULL);
    assert_succeeded(&result);
    assert_non_null(strstr(result.output, "s3fifo misses least"));
    assert_non_null(strstr(result.output, "But lru misses fewer bytes"));
    process_result_free(&result);
}

TEST(one_of_a_kind_has_no_plural)
{
    char path[TEMP_FOLDER_PATH_BYTES + 16];

    path_of("one", path, sizeof(path));
    whole_file_write_text(path, "a 1\n");
    struct process_result result = simulate(path, "--by=bytes", "--capacities=1%,1", NULL);
    assert_non_null(strstr(result.output, ": 1 access, 1 key, 1 byte in all\n"));
    assert_non_null(strstr(result.output, "At 1 byte ("));
    assert_non_null(strstr(result.errors, "the trace's 1 byte\n"));
    process_result_free(&result);
}

static void assert_refused(struct process_result result, const char *told)
{
    assert_string_equal(result.errors, told);
    assert_int_equal(result.status, 1);
    process_result_free(&result);
}

TEST(a_warm_up_must_leave_an_access)
{
    char path[TEMP_FOLDER_PATH_BYTES + 16];

    path_of("deletes", path, sizeof(path));
    whole_file_write_text(path, "a 1 r\nb 1 d\n");
    assert_refused(simulate(path, "--capacities=1", "--warmup=1", NULL),
                   "tierbench: --warmup takes all reads and writes of the trace\n");
    assert_refused(simulate(path, "--capacities=1", "--warmup=2", NULL),
                   "tierbench: --warmup takes the whole trace of 2 requests\n");
}

TEST(sizes_of_zero_give_no_figures_by_bytes)
{
    char path[TEMP_FOLDER_PATH_BYTES + 16];

    path_of("zeros", path, sizeof(path));
    whole_file_write_text(path, "a 0\nb 0\n");
    assert_refused(simulate(path, "--by=bytes", NULL),
                   "tierbench: all sizes in the trace are 0; use --by objects\n");
    struct process_result result = simulate(path, "--capacities=1", NULL);
    assert_succeeded(&result);
    assert_null(strstr(result.output, "by bytes"));
    process_result_free(&result);
}
