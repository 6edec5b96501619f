/* `tierbench tiers` as its user meets it: the rows of traces whose figures are known. */
#include "lib/test.h"

#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TIMEOUT_MS 300000
#define PATH_BYTES (TEMP_FOLDER_PATH_BYTES + 32)
#define LOOP_KEYS  400
#define LOOPS      12

static char trace_path[PATH_BYTES];

/* Runs with the arguments up to NULL. */
#define tiers(...)                                                                                 \
    process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "tiers", "--dir", temp_folder, __VA_ARGS__)

/* Writes a trace that goes round its keys. Each round has the next of `ops`, in turn. */
static void loop_write(const char *ops)
{
    snprintf(trace_path, sizeof(trace_path), "%s/loop.txt", temp_folder);
    FILE *file = fopen(trace_path, "we");
    assert_non_null(file);
    for (size_t i = 0; i < (size_t)LOOPS * LOOP_KEYS; i++) {
        fprintf(file, "%zu 1 %c\n", 1 + i % LOOP_KEYS, ops[i / LOOP_KEYS % strlen(ops)]);
    }
    assert_int_equal(fclose(file), 0);
}

/* The SSD has room for about half of the values, and memory for a quarter. */
static json_t *loop_play(const char *rate)
{
    struct process_result result = tiers(trace_path, "--rate", rate, "--value-bytes", "8000",
                                         "--warm-bytes", "1700KiB", "--format", "json", NULL);
    assert_string_equal(result.errors, "");
    assert_int_equal(result.status, 0);
    json_t *results = json_loads(result.output, 0, NULL);
    assert_non_null(results);
    process_result_free(&result);
    return results;
}

static double figure(const json_t *results, const char *placement, const char *name)
{
    const json_t *rows = json_object_get(results, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (strcmp(json_string_value(json_object_get(row, "placement")), placement) == 0) {
            assert_true(json_is_number(json_object_get(row, name)));
            return json_number_value(json_object_get(row, name));
        }
    }
    fail_msg("no row %s", placement);
    return 0;
}

TEST_WITH(a_loop_defeats_lru_but_not_belady, temp_folder_set_up, temp_folder_tear_down)
{
    loop_write("r");
    json_t *results = loop_play("500");
    double held = figure(results, "default", "warm_values");
    double cold = figure(results, "default", "cold_share");
    assert_in_range(held, LOOP_KEYS / 3, LOOP_KEYS * 2 / 3);
    assert_in_range(figure(results, "lru", "warm_values"), held * 0.9, held * 1.15);
    assert_true(figure(results, "lru", "cold_share") == 1);
    assert_true(fabs(figure(results, "belady", "warm_share") -
                     figure(results, "belady", "warm_values") / LOOP_KEYS) < 0.01);
    assert_true(figure(results, "recency", "cold_share") > cold + 0.1);
    assert_int_equal(figure(results, "default", "reads"), LOOPS / 2 * LOOP_KEYS);
    /* Shares are rounded to nine digits. So each of the three may be off by half of the last
     * one. */
    assert_true(fabs(cold + figure(results, "default", "warm_share") +
                     figure(results, "default", "hot_share") - 1) < 3 * 0.5e-9);
    assert_true(cold > 0.2);
    assert_true(figure(results, "default", "seeks") > cold * LOOPS / 4 * LOOP_KEYS);
    json_decref(results);
}

static void assert_file_has(const char *path, const char *part)
{
    char *text = whole_file_read(path, NULL);

    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" is not in %s", part, path);
    }
    free(text);
}

TEST_WITH(page_and_plot_draw_the_rows_also_from_saved_results, temp_folder_set_up,
          temp_folder_tear_down)
{
    char saved[PATH_BYTES], page[PATH_BYTES], plot[PATH_BYTES];
    bool plots = access("/usr/bin/gnuplot", X_OK) == 0;

    snprintf(saved, sizeof(saved), "%s/saved.json", temp_folder);
    snprintf(page, sizeof(page), "%s/page.html", temp_folder);
    snprintf(plot, sizeof(plot), "%s/plot.svg", temp_folder);
    loop_write("r");
    struct process_result result = tiers(trace_path, "--value-bytes=8000", "--warm-bytes=1700KiB",
                                         "--requests=1600", "--format=json", "--output", saved,
                                         "--report", page, "--plot", plots ? plot : "", NULL);
    assert_int_equal(result.status, 0);
    process_result_free(&result);
    assert_file_has(page, "LRU with the same memory and SSD misses 100");
    if (plots) {
        assert_file_has(plot, ">100.0 %<");
    }
    assert_int_equal(unlink(page), 0);
    result = process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "report", saved, "--report", page, NULL);
    assert_int_equal(result.status, 0);
    process_result_free(&result);
    assert_file_has(page, "<title>Hard disk: 100");
    assert_file_has(page, "Written to the SSD");
}

/* Of each four rounds, only one reads existing keys. */
TEST_WITH(writes_and_deletes_count_alike_in_all_rows_and_runs, temp_folder_set_up,
          temp_folder_tear_down)
{
    loop_write("drwr");
    json_t *first = loop_play("50");
    json_t *second = loop_play("50");
    assert_int_equal(figure(first, "default", "reads"), 2 * LOOP_KEYS);
    assert_int_equal(figure(first, "lru", "reads"), 2 * LOOP_KEYS);
    assert_int_equal(figure(first, "belady", "reads"), 2 * LOOP_KEYS);
    assert_true(fabs(figure(first, "belady", "warm_share") -
                     figure(first, "belady", "warm_values") / LOOP_KEYS) < 0.01);
    assert_true(figure(first, "default", "demoted_bytes") > 0);
    assert_true(figure(first, "default", "cold_written_bytes") >
                figure(first, "default", "demoted_bytes"));
    assert_true(json_equal(json_object_get(first, "rows"), json_object_get(second, "rows")));
    json_decref(first);
    json_decref(second);
}

/* Each key is read three times, 450 requests apart, and never again. */
TEST_WITH(keys_that_are_popular_briefly_miss_as_under_lru_at_any_rate, temp_folder_set_up,
          temp_folder_tear_down)
{
    static const char *const rates[] = {"0.01", "5", "500"};
    snprintf(trace_path, sizeof(trace_path), "%s/drift.txt", temp_folder);
    FILE *file = fopen(trace_path, "we");
    assert_non_null(file);
    for (size_t i = 0; i < 6000; i++) {
        fprintf(file, "%zu\n", 1000 + i / 3 - i % 3 * 150);
    }
    assert_int_equal(fclose(file), 0);
    for (size_t i = 0; i < sizeof(rates) / sizeof(*rates); i++) {
        struct process_result result =
            tiers(trace_path, "--rate", rates[i], "--value-bytes", "4000", "--warm-bytes", "4MiB",
                  "--placement", "default", "--format", "json", NULL);
        json_t *results = json_loads(result.output, 0, NULL);
        assert_int_equal(result.status, 0);
        double cold = figure(results, "default", "cold_share"),
               lru = figure(results, "lru", "cold_share");
        print_message("at %s a second: %.3f, under LRU %.3f\n", rates[i], cold, lru);
        assert_true(cold <= lru + 0.01);
        json_decref(results);
        process_result_free(&result);
    }
}

TEST_WITH(the_table_has_the_rows_and_a_missing_trace_is_refused, temp_folder_set_up,
          temp_folder_tear_down)
{
    struct process_result result = tiers("--generate", "zipf:keys=100,requests=1000", NULL);
    assert_int_equal(result.status, 0);
    assert_non_null(strstr(result.output, "\ndefault    100.00   0.00   0.00    100.0 "));
    assert_non_null(strstr(result.output, "\nbelady       0.00 100.00   0.00    100.0\n"));
    assert_non_null(strstr(result.output, "all,s3fifo,arc,wtinylfu,lirs"));
    process_result_free(&result);
    result = tiers(NULL);
    assert_int_equal(result.status, 2);
    assert_string_equal(result.errors, "tierbench: give a trace file or --generate\n");
    process_result_free(&result);
}

#define TWO_LOADS                                                                                  \
    "--generate=zipf:keys=600,requests=3000,scan:keys=500,requests=3000,period=1000,scan=300"

static double number(const json_t *object, const char *name)
{
    assert_true(json_is_number(json_object_get(object, name)));
    return json_number_value(json_object_get(object, name));
}

static const char *string(const json_t *object, const char *name)
{
    assert_true(json_is_string(json_object_get(object, name)));
    return json_string_value(json_object_get(object, name));
}

static const json_t *element(const json_t *results, const char *array, size_t i)
{
    const json_t *found = json_array_get(json_object_get(results, array), i);

    assert_non_null(found);
    return found;
}

static json_t *parsed(struct process_result result)
{
    assert_int_equal(result.status, 0);
    json_t *results = json_loads(result.output, 0, NULL);
    assert_non_null(results);
    process_result_free(&result);
    return results;
}

static void assert_near(double value, double expected)
{
    if (fabs(value - expected) > 1e-6 * fabs(expected) + 1e-8) {
        fail_msg("%.9g is not %.9g", value, expected);
    }
}

TEST_WITH(each_combination_has_the_figures_of_a_run_of_its_own, temp_folder_set_up,
          temp_folder_tear_down)
{
    json_t *all = parsed(tiers(TWO_LOADS, "--value-bytes=8000", "--warm-bytes=3MiB,2MiB",
                               "--placement=default,recency", "--policy=lru,s3fifo", "--threads=3",
                               "--format=json", NULL));
    json_t *one = parsed(tiers("--generate=scan:keys=500,requests=3000,period=1000,scan=300",
                               "--value-bytes=8000", "--warm-bytes=3MiB", "--placement=recency",
                               "--policy=s3fifo", "--format=json", NULL));
    const json_t *row = element(all, "rows", 3 * 6 + 3), *alone = element(one, "rows", 0);

    assert_int_equal(json_array_size(json_object_get(all, "rows")), 4 * 6);
    assert_string_equal(string(row, "name"), "recency/s3fifo");
    assert_true(number(row, "cold_share") == number(alone, "cold_share"));
    assert_true(number(row, "seeks") == number(alone, "seeks"));
    assert_true(number(row, "hot_used_bytes") !=
                number(element(all, "rows", 3 * 6 + 2), "hot_used_bytes"));
    assert_true(number(row, "cold_share") < number(element(all, "rows", 2 * 6 + 3), "cold_share"));
    for (size_t i = 0; i < 6; i++) {
        const json_t *entry = element(all, "league", i);
        double sum = 0;
        for (size_t r = 0; r < (size_t)4 * 6; r++) {
            row = element(all, "rows", r);
            sum += strcmp(string(row, "name"), string(entry, "name")) == 0
                       ? number(row, "gap_closed")
                       : 0;
        }
        assert_near(number(entry, "gap_closed"), sum / 4);
        assert_true(i == 0 || number(entry, "cold_share") >=
                                  number(element(all, "league", i - 1), "cold_share"));
    }
    json_decref(one);
    json_decref(all);
}

TEST_WITH(gap_latency_and_cost_follow_from_the_stated_devices, temp_folder_set_up,
          temp_folder_tear_down)
{
    json_t *results =
        parsed(tiers("--generate=zipf:keys=600,requests=3000", "--value-bytes=8000",
                     "--warm-bytes=40%", "--placement=default", "--rate=100",
                     "--latencies=2,50,4000", "--prices=1000,100,10", "--format=json", NULL));
    const json_t *row = element(results, "rows", 0);
    double cold = number(row, "cold_share"), lru = figure(results, "lru", "cold_share");

    assert_in_range(number(row, "warm_values"), number(results, "keys") * 0.25,
                    number(results, "keys") * 0.41);
    assert_near(number(row, "gap_closed"),
                (lru - cold) / (lru - figure(results, "belady", "cold_share")));
    assert_near(number(row, "read_mean_us"),
                2 * number(row, "hot_share") + 50 * number(row, "warm_share") + 4000 * cold);
    assert_near(number(row, "read_p99_us"), 4000);
    assert_near(number(row, "warm_written_bytes_per_read"),
                number(row, "warm_written_bytes") / number(row, "reads"));
    assert_near(number(row, "hdd_busy"), number(row, "seeks") * 4 / 14990);
    assert_near(number(row, "cost"),
                (1000 * number(row, "hot_used_bytes") + 100 * number(row, "warm_used_bytes") +
                 10 * number(row, "cold_used_bytes")) /
                    1e9);
    assert_in_range(number(row, "hot_used_bytes"), 1 << 19, 1 << 20);
    assert_true(number(row, "warm_pages_promotion") > 0 && number(row, "warm_pages_commit") > 0);
    json_decref(results);
}

/* The loop is a little larger than memory, so that LRU never hits. */
TEST_WITH(the_policy_auto_leaves_lru_on_a_loop, temp_folder_set_up, temp_folder_tear_down)
{
    snprintf(trace_path, sizeof(trace_path), "%s/loop.txt", temp_folder);
    FILE *file = fopen(trace_path, "we");
    assert_non_null(file);
    for (size_t i = 0; i < 60000; i++) {
        fprintf(file, "%zu\n", 1 + i % 3000);
    }
    assert_int_equal(fclose(file), 0);
    json_t *results =
        parsed(tiers(trace_path, "--value-bytes=400", "--rate=200", "--placement=default",
                     "--policy=lru,auto", "--format=json", NULL));
    assert_true(number(element(results, "rows", 1), "hot_share") >
                number(element(results, "rows", 0), "hot_share") + 0.05);
    json_decref(results);
}

TEST_WITH(the_row_default_is_the_rule_density, temp_folder_set_up, temp_folder_tear_down)
{
    loop_write("r");
    json_t *results =
        parsed(tiers(trace_path, "--value-bytes=8000", "--warm-bytes=40%", "--requests=1600",
                     "--placement=default,density", "--format=json", NULL));

    assert_true(figure(results, "density", "seeks") == figure(results, "default", "seeks"));
    assert_true(figure(results, "density", "cold_share") ==
                figure(results, "default", "cold_share"));
    json_decref(results);
}

TEST_WITH(csv_has_a_line_for_each_row_and_quotes_commas, temp_folder_set_up, temp_folder_tear_down)
{
    struct process_result result = tiers("--generate=zipf:keys=100,requests=1000",
                                         "--placement=recency", "--format=csv", NULL);

    assert_int_equal(result.status, 0);
    assert_ptr_equal(strstr(result.output, "case,trace,hot_bytes,warm_bytes,name,placement,reads,"),
                     result.output);
    assert_non_null(strstr(
        result.output, "\n0,\"zipf:keys=100,requests=1000\",1048576,16777216,recency,recency,"));
    /* Nothing is cold: there is no gap, and the SSD answers the slowest read. */
    assert_non_null(strstr(result.output, ",,100,100,,"));
    process_result_free(&result);
}

static void save(const char *path, const char *sizes)
{
    struct process_result result =
        tiers(TWO_LOADS, "--value-bytes=8000", "--placement=recency", "--warm-bytes", sizes,
              "--format=json", "--output", path, NULL);

    assert_int_equal(result.status, 0);
    process_result_free(&result);
}

static const char *verdict(const json_t *comparison, const char *subject)
{
    for (size_t i = 0;; i++) {
        const json_t *row = element(comparison, "rows", i);
        if (strcmp(string(row, "figure"), "share_cold") == 0 &&
            strstr(string(row, "subject"), subject) == string(row, "subject")) {
            return string(row, "verdict");
        }
    }
}

TEST_WITH(compare_and_report_take_a_league, temp_folder_set_up, temp_folder_tear_down)
{
    char small[PATH_BYTES], large[PATH_BYTES], both[PATH_BYTES], page[PATH_BYTES];

    snprintf(small, sizeof(small), "%s/small.json", temp_folder);
    snprintf(large, sizeof(large), "%s/large.json", temp_folder);
    snprintf(both, sizeof(both), "%s/both.json", temp_folder);
    snprintf(page, sizeof(page), "%s/page.html", temp_folder);
    save(small, "30%");
    save(large, "70%");
    save(both, "30%,70%");
    json_t *sizes = parsed(process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "compare", small, large,
                                            "--format=json", NULL));
    assert_string_equal(verdict(sizes, "recency on zipf"), "better");
    assert_string_equal(verdict(sizes, "recency on scan"), "better");
    json_t *same = parsed(process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "compare", both, large,
                                           "--format=json", NULL));
    assert_string_equal(verdict(same, "recency on scan"), "equal");
    json_decref(same);
    json_decref(sizes);
    struct process_result result =
        process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "report", both, "--report", page, NULL);
    assert_int_equal(result.status, 0);
    process_result_free(&result);
    assert_file_has(page, "The league");
    assert_file_has(page, "<code>tierkvd --placement recency --policy lru --hot-bytes 1MiB</code>");
    assert_file_has(page, "by the size of the SSD");
}

TEST_WITH(a_share_goes_by_the_played_requests_and_says_when_it_is_raised, temp_folder_set_up,
          temp_folder_tear_down)
{
    loop_write("r");
    json_t *results =
        parsed(tiers(trace_path, "--requests=100", "--value-bytes=20000", "--warm-bytes=100%",
                     "--placement=default", "--format=json", NULL));
    assert_in_range(number(results, "warm_bytes"), 2000000, 2100000);
    json_decref(results);
    struct process_result result =
        tiers(trace_path, "--requests=100", "--warm-bytes=10%", "--placement=default", NULL);
    assert_non_null(strstr(result.errors, "--warm-bytes 10% of loop.txt is less than 1MiB"));
    process_result_free(&result);
}

TEST_WITH(neither_the_order_of_traces_nor_that_of_rules_changes_a_figure, temp_folder_set_up,
          temp_folder_tear_down)
{
    char other[PATH_BYTES], saved[2][PATH_BYTES];
    const char *traces[] = {trace_path, other};

    snprintf(other, sizeof(other), "%s/other", temp_folder);
    assert_int_equal(mkdir(other, 0700), 0);
    snprintf(other, sizeof(other), "%s/other/loop.txt", temp_folder);
    loop_write("rw");
    assert_int_equal(rename(trace_path, other), 0);
    loop_write("r");
    for (int i = 0; i < 2; i++) {
        snprintf(saved[i], sizeof(saved[i]), "%s/%d.json", temp_folder, i);
        struct process_result result =
            tiers(traces[i], traces[1 - i], "--requests=2000", "--value-bytes=8000",
                  "--warm-bytes=1700KiB", "--placement", i == 0 ? "default,scan" : "scan,default",
                  "--format=json", "--output", saved[i], NULL);
        assert_int_equal(result.status, 0);
        process_result_free(&result);
    }
    json_t *comparison = parsed(process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "compare", saved[0],
                                                 saved[1], "--format=json", NULL));
    const json_t *rows = json_object_get(comparison, "rows");
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (strcmp(string(row, "figure"), "share_cold") == 0) {
            assert_string_equal(string(row, "verdict"), "equal");
            n++;
        }
    }
    assert_int_equal(n, 8);
    json_decref(comparison);
}

TEST_WITH(lru_has_the_room_and_the_memory_of_the_engine, temp_folder_set_up, temp_folder_tear_down)
{
    static const char *const sizes[] = {"900", "9000", "100-20000"};

    for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
        json_t *results = parsed(tiers(i == 0 ? "--generate=zipf:keys=5000,requests=10000,theta=0.5"
                                              : "--generate=zipf:keys=1200,requests=4000,theta=0.5",
                                       "--value-bytes", sizes[i], "--warm-bytes=35%",
                                       "--placement=recency", "--format=json", NULL));
        double held = figure(results, "recency", "warm_values");
        assert_in_range(figure(results, "lru", "warm_values"), held * 0.8, held * 1.2);
        assert_true(figure(results, "lru", "hot_share") >
                    figure(results, "recency", "hot_share") / 2);
        assert_true(fabs(figure(results, "recency", "gap_closed")) < 0.25);
        json_decref(results);
    }
}

TEST_WITH(policies_compete_for_the_ssd_and_no_rule_moves_a_baseline, temp_folder_set_up,
          temp_folder_tear_down)
{
    static const char *const policies[] = {"s3fifo", "arc", "wtinylfu", "lirs"};
    json_t *results[2];

    for (size_t i = 0; i < 2; i++) {
        results[i] = parsed(tiers("--generate=zipf:keys=1000,requests=4000,theta=0.7",
                                  "--value-bytes=2000-12000", "--warm-bytes=30%", "--policy=sieve",
                                  "--format=json", "--placement",
                                  i == 0 ? "s3fifo,arc,lru,wtinylfu,lirs" : "default", NULL));
    }
    assert_true(json_equal(element(results[0], "rows", 4), element(results[1], "rows", 1)));
    assert_true(json_equal(element(results[0], "rows", 5), element(results[1], "rows", 2)));
    for (size_t i = 0; i < sizeof(policies) / sizeof(*policies); i++) {
        assert_true(figure(results[0], policies[i], "hot_share") ==
                    figure(results[0], "lru", "hot_share"));
        assert_true(figure(results[0], policies[i], "gap_closed") != 0);
    }
    json_decref(results[0]);
    json_decref(results[1]);
}

/* Each tenth value of a loop is large. All the others fit, and a quarter of the large ones. */
TEST_WITH(belady_is_a_bound_with_mixed_sizes, temp_folder_set_up, temp_folder_tear_down)
{
    snprintf(trace_path, sizeof(trace_path), "%s/mixed.txt", temp_folder);
    FILE *file = fopen(trace_path, "we");
    assert_non_null(file);
    for (size_t i = 0; i < 20000; i++) {
        fprintf(file, "%zu %d\n", 1 + i % 1000, i % 10 == 0 ? 80000 : 100);
    }
    assert_int_equal(fclose(file), 0);
    json_t *results = parsed(tiers(trace_path, "--value-bytes=trace", "--warm-bytes=1MiB",
                                   "--placement=lru", "--format=json", NULL));
    assert_true(figure(results, "lru", "cold_share") == 1);
    assert_in_range(1000 * figure(results, "belady", "cold_share"), 65, 76);
    json_decref(results);
}

/* The small values would all fit, but the large ones push them out of an LRU cache. */
TEST_WITH(recorded_sizes_bring_the_policies_that_weigh_them, temp_folder_set_up,
          temp_folder_tear_down)
{
    snprintf(trace_path, sizeof(trace_path), "%s/mixed.txt", temp_folder);
    FILE *file = fopen(trace_path, "we");
    assert_non_null(file);
    for (size_t i = 0; i < 800; i++) {
        fprintf(file, "%zu %d\n", 1 + i % 200, i % 4 == 0 ? 80000 : 100);
    }
    assert_int_equal(fclose(file), 0);
    json_t *results = parsed(
        tiers(trace_path, "--value-bytes=trace", "--warm-bytes=1MiB", "--format=json", NULL));
    assert_true(figure(results, "lru", "cold_share") == 1);
    assert_true(figure(results, "gdsf", "cold_share") < 0.5);
    assert_true(figure(results, "lhd", "cold_share") < 0.5);
    json_decref(results);
}

/* The values of the loop would fit. Only its first round is played. */
TEST_WITH(unread_keys_take_room_in_all_rows, temp_folder_set_up, temp_folder_tear_down)
{
    loop_write("r");
    json_t *results =
        parsed(tiers(trace_path, "--value-bytes=4000", "--warm-bytes=2MiB", "--requests=400",
                     "--unread-keys=3", "--placement=recency", "--format=json", NULL));

    assert_int_equal(number(results, "unread_keys"), 3 * LOOP_KEYS);
    assert_int_equal(figure(results, "recency", "reads"), LOOP_KEYS / 2);
    assert_true(figure(results, "recency", "cold_share") > 0.4);
    assert_true(figure(results, "lru", "cold_share") > 0.4);
    assert_true(figure(results, "belady", "cold_share") == 0);
    json_decref(results);
}

/* The index of this huge store takes half of the SSD, and its values compress to a quarter. */
TEST_WITH(the_recorded_store_shapes_all_rows_unless_options_do, temp_folder_set_up,
          temp_folder_tear_down)
{
    snprintf(trace_path, sizeof(trace_path), "%s/recorded.csv", temp_folder);
    FILE *file = fopen(trace_path, "we");
    assert_non_null(file);
    fputs("# tierkv access trace 1 sample=0.5\n"
          "# store keys=1000000000 index_bytes=4194304 value_bytes=4000 stored_bytes=1000\n"
          "# store keys=cut\n",
          file);
    for (size_t i = 0; i < LOOP_KEYS; i++) {
        fprintf(file, "%zu,%016zx,16000,r,0\n", 10000 * i, i);
    }
    assert_int_equal(fclose(file), 0);

    json_t *results = parsed(
        tiers(trace_path, "--warm-bytes=4MiB", "--placement=default", "--format=json", NULL));
    assert_int_equal(number(results, "unread_keys"), 4 * LOOP_KEYS);
    assert_in_range(figure(results, "default", "warm_values"), 400, 512);
    assert_in_range(figure(results, "lru", "warm_values"), 400, 512);
    assert_int_equal(number(json_object_get(results, "server"), "warm_bytes"), 8 << 20);
    json_decref(results);

    results = parsed(tiers(trace_path, "--warm-bytes=4MiB", "--placement=lru", "--unread-keys=0",
                           "--value-bytes=trace", "--format=json", NULL));
    assert_int_equal(number(results, "unread_keys"), 0);
    assert_in_range(figure(results, "lru", "warm_values"), 200, 256);
    json_decref(results);
}

/* At this rate the mover never runs, and its queue answers the reads. */
TEST_WITH(a_row_that_exceeds_its_sizes_has_no_gap, temp_folder_set_up, temp_folder_tear_down)
{
    loop_write("r");
    struct process_result result = tiers(trace_path, "--value-bytes=6000", "--warm-bytes=1MiB",
                                         "--rate=1000000000", "--placement=recency", NULL);

    assert_non_null(strstr(result.output, "recency held more values"));
    assert_non_null(strstr(result.output, "recency:          - "));
    process_result_free(&result);
}

TEST_WITH(a_wrong_word_of_a_list_is_named, temp_folder_set_up, temp_folder_tear_down)
{
    static const char *const options[] = {"--warm-bytes=2MiB,odd", "--policy=lru,odd",
                                          "--placement=default,odd", "--latencies=1,odd,3"};

    for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++) {
        struct process_result result = tiers("--generate=zipf:keys=9,requests=9", options[i], NULL);
        assert_int_equal(result.status, 2);
        assert_non_null(strstr(result.errors, "odd"));
        process_result_free(&result);
    }
}

/* Whether memory answers all reads of a loop over so many keys, in the row `placement`. */
static bool memory_holds(size_t keys, const char *value_bytes, const char *placement)
{
    snprintf(trace_path, sizeof(trace_path), "%s/loop.txt", temp_folder);
    FILE *file = fopen(trace_path, "we");
    assert_non_null(file);
    for (size_t i = 0; i < 8 * keys; i++) {
        fprintf(file, "%zu\n", 1 + i % keys);
    }
    assert_int_equal(fclose(file), 0);
    json_t *results = parsed(tiers(trace_path, "--value-bytes", value_bytes, "--placement",
                                   placement, "--format=json", NULL));
    bool holds = figure(results, placement, "hot_share") == 1;
    json_decref(results);
    return holds;
}

/* Allocators round these sizes up by different shares. */
TEST_WITH(the_baseline_holds_as_many_values_in_memory_as_the_engine, temp_folder_set_up,
          temp_folder_tear_down)
{
    static const char *const sizes[] = {"120", "400", "4000"};

    for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
        size_t held = 0;
        for (size_t step = 2048; step > held / 200; step /= 2) {
            if (memory_holds(held + step, sizes[i], "lru")) {
                held += step;
            }
        }
        print_message("lru holds %zu values of %s bytes\n", held, sizes[i]);
        assert_true(memory_holds(held * 98 / 100, sizes[i], "recency"));
        assert_false(memory_holds(held * 102 / 100, sizes[i], "recency"));
    }
}

static void assert_ends_with(struct process_result result, const char *end)
{
    assert_int_equal(result.status, 0);
    assert_true(strlen(result.output) > strlen(end));
    assert_string_equal(strchr(result.output, '\0') - strlen(end), end);
    process_result_free(&result);
}

/* On a loop, lirs is good for both tiers, but a server has it for neither. */
TEST_WITH(the_server_gets_the_best_row_that_it_can_run, temp_folder_set_up, temp_folder_tear_down)
{
    loop_write("r");
    json_t *results = parsed(tiers(trace_path, "--value-bytes=8000", "--warm-bytes=1700KiB,1MiB",
                                   "--requests=4000", "--placement=lirs,recency,frequency",
                                   "--policy=lirs,clock", "--format=json", NULL));
    const json_t *server = json_object_get(results, "server");
    const json_t *row = element(results, "rows", 8 + 3);

    assert_string_equal(
        string(server, "command"),
        "tierkvd --placement frequency --policy clock --hot-bytes 1MiB --warm-bytes 1700KiB");
    assert_string_equal(string(server, "name"), string(row, "name"));
    assert_near(number(server, "cold_share"), number(row, "cold_share"));
    assert_true(number(element(results, "rows", 8 + 4), "cold_share") < number(row, "cold_share"));
    json_decref(results);
    results = parsed(tiers(trace_path, "--placement=arc,default", "--policy=fifo,s3fifo:hits=1",
                           "--format=json", NULL));
    assert_true(json_is_null(json_object_get(results, "server")));
    json_decref(results);
}

TEST_WITH(a_tie_goes_to_the_default_and_to_the_smaller_sizes, temp_folder_set_up,
          temp_folder_tear_down)
{
    assert_ends_with(
        tiers("--generate=zipf:keys=100,requests=1000", "--placement=recency,default",
              "--hot-bytes=4MiB,2MiB", "--warm-bytes=8MiB,3000001", NULL),
        "predicts 0.00 % cold reads:\n"
        "  tierkvd --placement default --policy lru --hot-bytes 2MiB --warm-bytes 3000001\n");
}

TEST_WITH(a_policy_that_had_nothing_to_decide_is_not_recommended, temp_folder_set_up,
          temp_folder_tear_down)
{
    json_t *results = parsed(tiers("--generate=zipf:keys=100,requests=1000", "--placement=recency",
                                   "--format=json", NULL));

    assert_string_equal(string(json_object_get(results, "server"), "placement"), "default");
    assert_non_null(
        strstr(json_string_value(element(results, "server_advice", 0)), "All data fits"));
    json_decref(results);
}

/* Plays a trace of four quarters, and checks that the advice for a server begins with `start`. Each
 * quarter loops over the number of keys that `keys` gives for it. */
static void assert_advice(const size_t keys[4], const char *warm_bytes, const char *start)
{
    snprintf(trace_path, sizeof(trace_path), "%s/quarters.txt", temp_folder);
    FILE *file = fopen(trace_path, "we");
    assert_non_null(file);
    for (size_t i = 0; i < (size_t)4 * LOOP_KEYS; i++) {
        fprintf(file, "%zu\n", 1 + i % LOOP_KEYS % keys[i / LOOP_KEYS]);
    }
    assert_int_equal(fclose(file), 0);
    json_t *results = parsed(tiers(trace_path, "--value-bytes=8000", "--warm-bytes", warm_bytes,
                                   "--placement=default", "--format=json", NULL));
    const char *advice = json_string_value(element(results, "server_advice", 0));
    if (strncmp(advice, start, strlen(start)) != 0) {
        fail_msg("\"%s\" does not begin with \"%s\"", advice, start);
    }
    json_decref(results);
}

TEST_WITH(a_trace_that_ends_too_early_asks_for_a_longer_recording, temp_folder_set_up,
          temp_folder_tear_down)
{
    const char *no_warning = "The best row that a server can run predicts";
    const size_t all = LOOP_KEYS;

    assert_advice((size_t[]){all, all, all, 1}, "1MiB",
                  "On quarters.txt, the best row's cold reads were still falling");
    assert_advice((size_t[]){all, all, 1, all}, "1MiB", no_warning);
    assert_advice((size_t[]){all, all, 1, 1}, "1MiB", no_warning);
    assert_advice((size_t[]){1, 1, all * 2 / 3, all}, "1MiB",
                  "On quarters.txt, the policy was still learning");
    assert_advice((size_t[]){1, 1, all * 2 / 3, all}, "16MiB", "All data fits");
}

TEST_WITH(the_sizes_for_a_sample_are_scaled_to_all_keys, temp_folder_set_up, temp_folder_tear_down)
{
    snprintf(trace_path, sizeof(trace_path), "%s/sample.csv", temp_folder);
    whole_file_write_text(trace_path, "# tierkv access trace 1 sample=0.01\n"
                                      "time_us,key,size,op,ttl\n"
                                      "1798236000000000,00000000000000a1,300,w,0\n"
                                      "1798236000001000,00000000000000a1,300,r,0\n");
    assert_ends_with(tiers(trace_path, "--placement=default", NULL),
                     " --hot-bytes 100MiB --warm-bytes 1600MiB\n");
}

TEST_WITH(the_start_of_a_trace_gives_the_rows_of_a_file_that_ends_there, temp_folder_set_up,
          temp_folder_tear_down)
{
    json_t *results[2];

    loop_write("r");
    for (size_t i = 0; i < 2; i++) {
        results[i] = parsed(tiers(trace_path, "--requests=9", "--value-bytes=8000",
                                  "--placement=default", "--format=json", NULL));
        assert_int_equal(number(results[i], "keys"), 9);
        assert_int_equal(truncate(trace_path, 9 * (off_t)strlen("1 1 r\n")), 0);
    }
    assert_true(
        json_equal(json_object_get(results[0], "rows"), json_object_get(results[1], "rows")));
    assert_non_null(
        strstr(json_string_value(element(results[0], "notes", 1)), "Only the first 9 "));
    assert_int_equal(json_array_size(json_object_get(results[1], "notes")), 1);
    json_decref(results[0]);
    json_decref(results[1]);
}
