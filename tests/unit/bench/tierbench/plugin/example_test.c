/* The examples of docs/guides/own-policy.md, taken from the page and built with its commands. */
#include "broken_fixture.h"

#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"
#include "tiers/testing.h"

#include <unistd.h>

#define STRICT     " -Wall -Wextra -Werror "
#define N_REQUESTS 20000
#define CAPACITY   100

static char *page;

/* The text between two marks in a section of the page. The caller frees it. */
static char *page_part(const char *heading, const char *after, const char *before)
{
    assert_non_null(strstr(page, heading));
    const char *begin = strstr(strstr(page, heading), after);

    assert_non_null(begin);
    begin += strlen(after);
    assert_non_null(strstr(begin, before));
    return strndup(begin, (size_t)(strstr(begin, before) - begin));
}

static void shell(const char *command, const char *more)
{
    char line[1024];

    snprintf(line, sizeof(line), "%s%s", command, more);
    struct process_result result = process_run_list(TIMEOUT_MS, "/bin/sh", "-c", line, NULL);
    assert_succeeded(&result);
    process_result_free(&result);
}

static void section_build(const char *heading, const char *file)
{
    char *source = page_part(heading, "```c\n", "```"),
         *command = page_part(heading, "```sh\n", "\n");

    whole_file_write_text(file, source);
    shell(command, " -Iinclude" STRICT);
    free(source);
    free(command);
}

/* The temporary folder stands for a checkout. */
static int example_build(void **state)
{
    temp_folder_set_up(state);
    assert_int_equal(chdir(temp_folder), 0);
    assert_int_equal(symlink(SOURCE_FOLDER "/include", "include"), 0);
    page = whole_file_read(SOURCE_FOLDER "/docs/guides/own-policy.md", NULL);
    section_build("## A placement policy", "mine.c");
    section_build("## An eviction policy", "bip.c");
    return 0;
}

static int example_remove(void **state)
{
    free(page);
    return chdir("/") | temp_folder_tear_down(state);
}

static const char *field_next(const char *field)
{
    field += strcspn(field, ",\n");
    assert_int_equal(*field, ',');
    return field + 1;
}

/* A number in the first row of a policy. */
static double csv_number(const char *csv, const char *policy, const char *column)
{
    char beginning[64];

    snprintf(beginning, sizeof(beginning), "\n%s,", policy);
    const char *row = strstr(csv, beginning);
    assert_non_null(row);
    row++;
    while (strcspn(csv, ",\n") != strlen(column) || strncmp(csv, column, strlen(column)) != 0) {
        csv = field_next(csv);
        row = field_next(row);
    }
    return strtod(row, NULL);
}

/* BIP with time stamps instead of a list. The key with the lowest stamp is evicted. */
static unsigned misses_expected(const unsigned *keys)
{
    struct {
        unsigned key;
        int stamp;
    } cache[CAPACITY] = {0};
    unsigned misses = 0;

    for (int now = 1; now <= N_REQUESTS; now++) {
        size_t n = misses < CAPACITY ? misses : CAPACITY, i = 0, lowest = 0;
        for (; i < n && cache[i].key != keys[now - 1]; i++) {
            lowest = cache[i].stamp < cache[lowest].stamp ? i : lowest;
        }
        bool hit = i < n;
        misses += !hit;
        i = i < CAPACITY ? i : lowest;
        cache[i].key = keys[now - 1];
        cache[i].stamp = hit || misses % 32 == 0 ? now : -now;
    }
    return misses;
}

static void trace_write(const unsigned *keys)
{
    FILE *trace = fopen("trace", "w");

    assert_non_null(trace);
    for (size_t i = 0; i < N_REQUESTS; i++) {
        fprintf(trace, "key%u\n", keys[i]);
    }
    assert_int_equal(fclose(trace), 0);
}

TEST_GROUP(example_build, example_remove)

TEST(in_the_simulator_it_misses_exactly_as_a_model_of_bip)
{
    static unsigned keys[N_REQUESTS];
    struct random random = random_new();

    for (size_t i = 0; i < N_REQUESTS; i++) {
        keys[i] = (unsigned)random_below(&random, 1 + random_below(&random, 500));
    }
    trace_write(keys);
    struct process_result result =
        process_run_list(TIMEOUT_MS, TIERBENCH_PATH, "simulate", "trace", "--capacities=100",
                         "--policy", "lru,sieve,./bip.so", "--format=csv", NULL);
    assert_succeeded(&result);
    assert_int_equal(csv_number(result.output, "bip", "misses"), misses_expected(keys));
    assert_int_not_equal(csv_number(result.output, "lru", "misses"), misses_expected(keys));
    process_result_free(&result);
}

static uint64_t clock_at_rest(void *context)
{
    return 1000;
}

/* The share of the reads that an engine with LRU answers from memory. Its clock stands still: after a second the
 * controller would admit fewer keys, and so keep a part of a loop under any policy. */
static double lru_hot_share(const unsigned *keys)
{
    static const char value[4096];
    struct tiers_options options;
    struct tiers *tiers;
    struct tiers_reader *reader;
    struct tiers_stats stats;
    char text[256];

    tiers_options_init(&options);
    options.warm_dir = options.cold_dir = "lru";
    options.hot_bytes = 2 << 20;
    options.now_ms = clock_at_rest;
    assert_int_equal(tiers_simulation_open(&options, &tiers, text, sizeof(text)), 0);
    for (unsigned key = 0; key < 1000; key++) {
        tiers_apply_begin(tiers, key + 1);
        assert_int_equal(tiers_put(tiers, TIERS_SPACE_USER, &key, sizeof(key), value, sizeof(value),
                                   0, 0, tiers_revision_next(tiers)),
                         0);
        tiers_apply_end(tiers);
    }
    assert_int_equal(tiers_flush(tiers), 0);
    assert_int_equal(tiers_reader_open(tiers, &reader), 0);
    for (size_t i = 0; i < N_REQUESTS; i++) {
        const struct tiers_record *record;
        tiers_simulation_step(tiers);
        assert_int_equal(
            tiers_reader_get_wait(reader, TIERS_SPACE_USER, &keys[i], sizeof(*keys), &record), 0);
        tiers_record_release(record);
    }
    tiers_stats(tiers, &stats);
    tiers_reader_close(reader);
    assert_int_equal(tiers_close(tiers), 0);
    return (double)stats.hits_hot / N_REQUESTS;
}

/* LRU evicts each key of a long loop before it comes again. BIP keeps a part of the loop, nearly as
 * large as the cache. */
TEST(in_the_engine_it_keeps_a_part_of_a_loop_that_lru_loses)
{
    static unsigned keys[N_REQUESTS];
    const double fitting = 2.0 * (1 << 20) / (1000 * 4096);

    for (size_t i = 0; i < N_REQUESTS; i++) {
        keys[i] = i % 1000;
    }
    trace_write(keys);
    struct process_result result = process_run_list(
        TIMEOUT_MS, TIERBENCH_PATH, "run", "trace", "--requests=20000", "--warmup=0",
        "--value-bytes=4096", "--hot-bytes=2MiB", "--policy", "./bip.so", "--format=csv", NULL);
    assert_succeeded(&result);
    double lru = lru_hot_share(keys);
    double bip = csv_number(result.output, "bip", "hot_calls") / N_REQUESTS;
    print_message("reads from memory: lru %.3f, bip %.3f; %.3f of the values fit\n", lru, bip,
                  fitting);
    assert_true(lru < 0.1 * fitting);
    assert_true(bip > 0.6 * fitting && bip < fitting);
    process_result_free(&result);
}

/* Builds NAME.so from the page's copy of the default, after the edits of a sed script. */
static void variant_build(const char *name, const char *edits)
{
    char line[512];

    snprintf(line, sizeof(line), "sed 's/mine/%s/g; %s' mine.c | cc -shared -fPIC -o %s.so -xc -",
             name, edits, name);
    shell(line, " -Iinclude" STRICT);
}

TEST(the_copy_has_the_figures_of_the_default_only_while_it_is_assisted)
{
    static const char *const fields[] = {"cold_share", "warm_written_bytes_per_read"};

    variant_build("alone", "s/assisted = true/assisted = false/");
    struct process_result result = process_run_list(
        TIMEOUT_MS, TIERBENCH_PATH, "tiers", "--generate=zipf:requests=12000,keys=4000,theta=0.8",
        "--value-bytes=3000", "--hot-bytes=1MiB", "--warm-bytes=2MiB",
        "--placement=default,./mine.so,./alone.so", "--format=json", NULL);

    assert_succeeded(&result);
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        const double built_in = placement_number(result.output, "default", fields[i]);
        assert_float_equal(placement_number(result.output, "mine", fields[i]), built_in, 1e-6);
        assert_true(placement_number(result.output, "alone", fields[i]) != built_in);
    }
    process_result_free(&result);
}

TEST(the_changed_rank_beats_recency_on_steady_popularity)
{
    char edits[256];
    char *rank = page_part("Now change the rank", "`", "`");

    snprintf(edits, sizeof(edits), "s|use->density|%s|; s/.exact/.eager = true, &/", rank);
    free(rank);
    variant_build("twice", edits);
    struct process_result result = process_run_list(
        TIMEOUT_MS, TIERBENCH_PATH, "tiers", "--generate=zipf:requests=40000,keys=20000,theta=0.8",
        "--value-bytes=1500", "--warm-bytes=20%", "--placement=recency,./twice.so", "--format=json",
        NULL);

    assert_succeeded(&result);
    double recency = placement_number(result.output, "recency", "cold_share");
    double twice = placement_number(result.output, "twice", "cold_share");
    print_message("reads from the hard disk: recency %.3f, twice %.3f\n", recency, twice);
    assert_true(twice < recency);
    process_result_free(&result);
}

TEST(a_policy_in_cpp_with_hidden_symbols_can_build_on_a_built_in_one)
{
    whole_file_write_text("twin.cpp", "#define TIERS_POLICY_PREFIXED\n"
                                      "#include <tiers/policy.h>\n"
                                      "static tiers_policy_type make() {\n"
                                      "    tiers_policy_type type = *tiers_policy_find(\"arc\");\n"
                                      "    type.name = \"twin\";\n"
                                      "    return type;\n"
                                      "}\n"
                                      "static const tiers_policy_type twin = make();\n"
                                      "TIERS_POLICY_EXPORT(twin);\n");
    shell("c++ -shared -fPIC -fvisibility=hidden -pedantic -Iinclude -o twin.so twin.cpp", STRICT);
    struct process_result result = tierbench_with(SIMULATE, "arc,twin.so");
    assert_succeeded(&result);
    assert_int_equal(csv_number(result.output, "twin", "misses"),
                     csv_number(result.output, "arc", "misses"));
    process_result_free(&result);
}
