/* What `tierbench simulate` makes of a trace: its rules, rounds, findings and memory. */
#include "lib/test.h"

#include "lib/process.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#define TIMEOUT_MS 600000
#define ZIPF       "--generate=zipf:requests=20000,keys=2000"

static char path[TEMP_FOLDER_PATH_BYTES + 16], told[512];
static json_t *results; /* Of the last run */

static int set_up(void **state)
{
    int error = temp_folder_set_up(state);

    snprintf(path, sizeof(path), "%s/trace", temp_folder);
    return error;
}

static int tear_down(void **state)
{
    json_decref(results);
    return temp_folder_tear_down(state);
}

static void keep_results(struct process_result run)
{
    if (run.status != 0) {
        fail_msg("exit status %d: %s", run.status, run.errors);
    }
    json_decref(results);
    results = json_loads(run.output, 0, NULL);
    assert_non_null(results);
    snprintf(told, sizeof(told), "%s", run.errors);
    process_result_free(&run);
}

#define simulate(...)                                                                              \
    keep_results(process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "simulate", "--format=json",         \
                                  __VA_ARGS__, NULL))

static json_t *member_of(size_t row, const char *name)
{
    json_t *member =
        json_object_get(json_array_get(json_object_get(results, "results"), row), name);

    assert_non_null(member);
    return member;
}

static json_int_t count_of(const char *name)
{
    return json_integer_value(member_of(0, name));
}

static void assert_says(const char *list, const char *words)
{
    char *text = json_dumps(json_object_get(results, list), 0);

    assert_non_null(text);
    if (strstr(text, words) == NULL) {
        fail_msg("\"%s\" is not in %s", words, text);
    }
    free(text);
}

TEST_GROUP(set_up, tear_down)

TEST(a_plain_trace_skips_deletes_unless_asked)
{
    whole_file_write_text(path, "1 10 r\n2 20 w\n1 10 d\n1 10 r\n3 31 r\n3 31 r\n");
    simulate(path, "--policies=lru", "--capacities=30", "--by=bytes");
    assert_int_equal(count_of("accesses"), 5);
    assert_int_equal(count_of("misses"), 4);
    assert_int_equal(count_of("bytes"), 10 + 20 + 10 + 31 + 31);
    assert_int_equal(count_of("missed_bytes"), 10 + 20 + 31 + 31);
    assert_says("notes", "Deletes (1) were skipped");
    simulate(path, "--policies=lru", "--capacities=30", "--by=bytes", "--ignore=none");
    assert_int_equal(count_of("misses"), 5);
}

/* In Twitter's format: time, key, its size, size of the value, client, operation, TTL. */
TEST(entries_expire_and_a_write_renews_them)
{
    whole_file_write_text(path, "0,a,1,9,7,set,5\n"
                                "4,a,1,9,7,get,0\n"
                                "4,a,1,9,7,set,5\n"
                                "8,a,1,9,7,get,0\n"
                                "9,a,1,9,7,get,0\n" /* Expired */
                                "9,b,1,9,7,set,1\n"
                                "9,b,1,9,7,set,0\n"
                                "99,b,1,9,7,get,0\n");
    simulate(path, "--policies=lru", "--capacities=2");
    assert_int_equal(count_of("misses"), 3);
    assert_int_equal(count_of("expired"), 1);
    simulate(path, "--policies=lru", "--capacities=2", "--ignore=ttl");
    assert_int_equal(count_of("misses"), 2);
}

TEST(a_counter_keeps_a_ttl_of_milliseconds)
{
    whole_file_write_text(path, "1700000000.000000 [0 lua] \"SET\" \"a\" \"1\" \"PX\" \"100\"\n"
                                "1700000000.010000 [0 lua] \"INCR\" \"a\"\n"
                                "1700000000.020000 [0 lua] \"SET\" \"a\" \"22\" \"KEEPTTL\"\n"
                                "1700000000.099000 [0 lua] \"GET\" \"a\"\n"
                                "1700000000.100000 [0 lua] \"GET\" \"a\"\n");
    simulate(path, "--policies=lru", "--capacities=2", "--by=bytes");
    assert_int_equal(count_of("misses"), 2);
    assert_int_equal(count_of("expired"), 1);
}

/* Each read comes after the end of its key. The clock begins twice. */
TEST(time_goes_on_in_joined_files)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    for (int i = 0; i < 2000; i++) {
        fprintf(file, "%d,a,1,9,7,%s\n", i % 1000, i % 2 == 0 ? "set,1" : "get,0");
    }
    assert_int_equal(fclose(file), 0);
    simulate(path, "--policies=lru", "--capacities=1");
    assert_in_range(count_of("expired"), 950, 1000);
    assert_non_null(strstr(told, "clock steps back in 1 place"));
    whole_file_write_text(path, "0,a,1,9,7,set,1\n5,a,1,9,7,get,0\n0,a,1,9,7,set,1\n");
    simulate(path, "--policies=lru", "--capacities=1");
    assert_non_null(strstr(told, "The time of 1 of 3 requests"));
}

TEST(columns_that_are_not_used_are_named)
{
    whole_file_write_text(path, "key,bytes,verb\na,5,0\na,5,2\na,5,1\n");
    simulate(path, "--policies=lru");
    assert_non_null(strstr(told, "These columns are not used: bytes, verb."));
    assert_int_equal(count_of("misses"), 1);
    simulate(path, "--policies=lru", "--columns=key=key,op=verb,read=0,write=1,delete=2");
    assert_null(strstr(told, "not used"));
    assert_int_equal(count_of("accesses"), 2);
    assert_int_equal(count_of("misses"), 2);
}

TEST(a_warm_up_is_not_counted)
{
    whole_file_write_text(path, "a\nb\na\nc\n");
    simulate(path, "--policies=lru", "--capacities=3", "--warmup=50%");
    assert_int_equal(count_of("accesses"), 2);
    assert_int_equal(count_of("misses"), 1);
    simulate(path, "--policies=lru,slru", "--capacities=3", "--warmup=3");
    assert_int_equal(count_of("accesses"), 1);
    assert_says("findings", "slru did not admit objects");
    assert_int_equal(json_integer_value(json_object_get(results, "warmup_requests")), 3);
    assert_string_equal(json_string_value(json_object_get(results, "ignored")), "deletes,resizes");
}

TEST(no_report_replaces_the_trace_or_another_report)
{
    static const char *const commands[] = {"simulate trace --output ./trace",
                                           "simulate trace --report trace",
                                           "simulate - --output trace <trace",
                                           "simulate trace --output a.html --report ./a.html",
                                           "run trace --series ./trace",
                                           "run --report trace",
                                           "replay --http http://127.0.0.1:1 trace --output trace",
                                           "compare a trace --output trace"};

    whole_file_write_text(path, "a\n");
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        struct process_result run =
            process_run_list(TIMEOUT_MS, "/bin/sh", "-c", "cd \"$1\" && eval \"'$0' $2\"",
                             TIERBENCH_PATH, temp_folder, commands[i], NULL);
        char *text = whole_file_read(path, NULL);
        assert_int_equal(run.status, 1);
        assert_non_null(strstr(run.errors, " would "));
        assert_string_equal(text, "a\n");
        free(text);
        process_result_free(&run);
    }
}

TEST(a_write_that_grows_evicts_and_a_delete_removes)
{
    whole_file_write_text(path, "0,a,1,9,7,set,0\n0,b,1,9,7,set,0\n0,b,1,19,7,set,0\n"
                                "0,a,1,9,7,get,0\n0,a,1,0,7,delete,0\n0,a,1,9,7,get,0\n");
    simulate(path, "--policies=lru", "--capacities=20", "--by=bytes");
    assert_int_equal(count_of("misses"), 4);
    simulate(path, "--policies=lru", "--capacities=20", "--by=bytes", "--ignore=resizes");
    assert_int_equal(count_of("misses"), 3);
    simulate(path, "--policies=lru", "--capacities=20", "--by=bytes", "--ignore=resizes,deletes");
    assert_int_equal(count_of("misses"), 2);
}

TEST(capacities_are_scaled_to_a_sample_of_the_keys)
{
    whole_file_write_text(path, "# tierkv access trace 1 sample=0.01\ntime_us,key,size,op,ttl\n"
                                "1,00000000000000aa,5,r,0\n2,00000000000000bb,5,r,0\n"
                                "# lost 7 requests\n3,00000000000000aa,5,r,0\n");
    simulate(path, "--policies=lru", "--capacities=100,100%");
    assert_int_equal(count_of("misses"), 3);
    assert_int_equal(json_integer_value(member_of(1, "capacity")), 200);
    assert_int_equal(json_integer_value(member_of(1, "misses")), 2);
    assert_says("findings", "The trace is not complete");
    assert_says("notes", "[\"The trace follows 1 %");
    assert_says("notes", "The figures are estimates");
}

TEST(a_capacity_beyond_the_trace_is_named)
{
    simulate(ZIPF, "--capacities=4000000TiB");
    assert_string_equal(json_string_value(json_object_get(results, "unit")), "bytes");
    assert_int_equal(count_of("misses"), json_integer_value(json_object_get(results, "keys")));
    assert_non_null(strstr(told, "is larger than the trace"));
    assert_says("findings", "all policies miss");
}

TEST(each_round_is_the_run_with_its_seed)
{
    simulate(ZIPF ",seed=9", "--policies=lru", "--capacities=100");
    double alone = json_real_value(member_of(0, "miss_ratio")), low, mean, high, third;

    simulate(ZIPF ",seed=7", "--policies=lru", "--capacities=100", "--rounds=3");
    assert_int_equal(json_unpack(member_of(0, "intervals"), "{s:{s:f, s:f, s:f, s:[*]}}",
                                 "miss_ratio", "low", &low, "mean", &mean, "high", &high, "values"),
                     0);
    json_t *interval = json_object_get(member_of(0, "intervals"), "miss_ratio");
    third = json_real_value(json_array_get(json_object_get(interval, "values"), 2));
    assert_true(third == alone);
    assert_true(low < mean && mean < high);
    assert_says("about", "[7, 8, 9]");
}

TEST(a_lead_is_told_from_noise)
{
    simulate(ZIPF, "--policies=lru,s3fifo", "--capacities=100", "--rounds=5");
    assert_says("findings", "s3fifo misses least");
    assert_says("findings", "The lead holds.");
    simulate(ZIPF, "--policies=lru,s3fifo", "--capacities=100");
    assert_says("findings", "The lead holds.");
    /* If all keys are equally popular, no policy is better than another. */
    simulate(ZIPF ",theta=0", "--policies=lru,sieve", "--capacities=100", "--rounds=5");
    assert_says("findings", "is noise: it varies too much between the seeds.");
    simulate(ZIPF ",theta=0", "--policies=lru,sieve", "--capacities=100");
    assert_says("findings", "is noise: it varies too much between parts of the trace.");
}

/* The keys alone would take 128 MB in a table, and the requests 100 MB. */
TEST(a_long_pipe_of_distinct_keys_takes_bounded_memory)
{
    struct rusage usage;

#ifdef TESTS_SANITIZED
    skip(); /* The memory would be that of the sanitizer */
#endif
    keep_results(process_run_list(TIMEOUT_MS, "/bin/sh", "-c",
                                  "{ seq 8000000; seq 7999001 8000000; } | \"$0\" simulate - "
                                  "--policies=lru --capacities=1000 --format=json",
                                  TIERBENCH_PATH, NULL));
    assert_int_equal(json_integer_value(json_object_get(results, "keys")), 8000000);
    assert_int_equal(count_of("accesses"), 8001000);
    assert_int_equal(count_of("misses"), 8000000);
    assert_says("notes", "belady is left out: the trace has more than 5000000 requests.");
    assert_int_equal(getrusage(RUSAGE_CHILDREN, &usage), 0);
    assert_in_range(usage.ru_maxrss, 1, 120 * 1024);
}

static json_int_t fewest_misses(size_t capacity)
{
    json_t *bound = json_array_get(json_object_get(results, "belady"), capacity);

    assert_non_null(bound);
    return json_integer_value(json_object_get(bound, "misses"));
}

TEST(belady_follows_the_rules_of_the_policies_and_stands_apart)
{
    whole_file_write_text(path, "a 1 r\nb 1 r\nc 1 r\nz 1 d\na 1 r\na 1 d\nb 1 r\nc 1 r\na 1 w\n");
    simulate(path, "--policies=lru", "--capacities=2,3", "--rounds=3");
    assert_int_equal(json_array_size(json_object_get(results, "results")), 2);
    assert_int_equal(count_of("misses"), 7);
    assert_int_equal(fewest_misses(0), 5);
    assert_int_equal(fewest_misses(1), 3);
    simulate(path, "--policies=lru", "--capacities=3", "--ignore=none");
    assert_int_equal(fewest_misses(0), 4);
    simulate(path, "--policies=lru", "--capacities=2", "--warmup=6");
    assert_int_equal(fewest_misses(0), 2);
}

TEST(the_bound_by_bytes_spends_the_room_on_the_cheapest_hits)
{
    /* In 6 accesses, 10 bytes pay for the hit on a, and for one on b or c. */
    whole_file_write_text(path, "a 1 r\nb 10 r\nc 10 r\na 1 r\nb 10 r\nc 10 r\n");
    simulate(path, "--policies=lru", "--capacities=9,10,21", "--by=bytes");
    assert_int_equal(fewest_misses(0), 5);
    assert_int_equal(fewest_misses(1), 4);
    assert_int_equal(fewest_misses(2), 3);
    /* A read does not resize the entry, but a write does. */
    whole_file_write_text(path, "a 1 r\na 50 r\na 50 r\na 50 w\na 1 r\n");
    simulate(path, "--policies=lru", "--capacities=9", "--by=bytes", "--ignore=none");
    assert_int_equal(count_of("misses"), 2);
    assert_int_equal(fewest_misses(0), 2);
}

TEST(no_policy_misses_less_than_the_bound_by_bytes)
{
    struct random random = random_new();
    FILE *file = fopen(path, "we");

    assert_non_null(file);
    for (size_t i = 0; i < 3000; i++) {
        uint64_t key = random_below(&random, 1 + random_below(&random, 100));
        fprintf(file, "%d %d %c\n", (int)key + 1, 1 << (key % 8 + random_below(&random, 2)),
                "rrrrrrrwwd"[random_below(&random, 10)]);
    }
    assert_int_equal(fclose(file), 0);
    for (size_t warms = 0; warms < 2; warms++) {
        simulate(path, "--policies=all", "--capacities=1,100,1000,100000", "--by=bytes",
                 "--ignore=none", warms ? "--warmup=2900" : "--warmup=0");
        const size_t n = json_array_size(json_object_get(results, "results"));
        for (size_t row = 0; row < n; row++) {
            json_int_t capacity = json_integer_value(member_of(row, "capacity"));
            json_int_t misses = json_integer_value(member_of(row, "misses"));
            json_int_t fewest =
                fewest_misses((capacity > 1) + (capacity > 100) + (capacity > 1000));
            assert_in_range(misses, fewest, capacity > 1000 ? fewest : 3000);
        }
    }
}

TEST(a_trace_with_sizes_gets_the_policies_that_weigh_them)
{
    whole_file_write_text(path, "a 10 r\nb 20 r\n");
    simulate(path, "--capacities=30", "--by=bytes");
    assert_says("results", "\"gdsf\"");
    assert_says("results", "\"lhd\"");
    const size_t n = json_array_size(json_object_get(results, "results"));
    simulate(path, "--capacities=30", "--policies=lhd");
    assert_int_equal(json_array_size(json_object_get(results, "results")), 1);
    whole_file_write_text(path, "a\nb\n");
    simulate(path, "--capacities=30");
    assert_int_equal(json_array_size(json_object_get(results, "results")), n - 2);
}

static void assert_prints(const char *policies, const char *option, const char *words, bool wanted)
{
    struct process_result run = process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "simulate", path,
                                                 "--capacities=2", policies, option, NULL);

    assert_int_equal(run.status, 0);
    if ((strstr(run.output, words) != NULL) != wanted) {
        fail_msg("\"%s\" is %sin %s", words, wanted ? "not " : "", run.output);
    }
    process_result_free(&run);
}

TEST(belady_is_in_table_and_page_and_on_request_in_csv)
{
    whole_file_write_text(path, "a\nb\nc\na\nb\nc\n");
    assert_prints("--policies=lru", "--format=table", "lru    belady\n", true);
    assert_prints("--policies=lru", "--format=table", "1.000000  0.666667\n", true);
    assert_prints("--policies=lru", "--report=/dev/stdout", ">belady</text>", true);
    assert_prints("--policies=lru", "--format=csv", "belady", false);
    assert_prints("--policies=belady,lru", "--format=csv",
                  "\nbelady,objects,2,0.666667,6,4,0.666667,,,\n", true);
}

TEST(at_most_five_capacities_get_a_finding)
{
    simulate(ZIPF, "--policies=lru", "--capacities=1,2,3,4,5,6,7,8,1000");
    assert_int_equal(json_array_size(json_object_get(results, "findings")), 5);
    assert_says("findings", "[\"At 1 object (");
    assert_says("findings", "At 1,000 objects (");
}
