/* Benchmarks the engine through its public API, for bench/tiers. Each run makes one measurement,
 * and prints its results as lines of NAME VALUE.
 *
 * The command `fill` creates the data that most other commands use. The command `documents` writes
 * JSON values. All other values are random bytes, because compression would make the rates look
 * better. The program exits with 1 after any error, because a benchmark with half of the data would
 * be worthless.
 */
#include "suite/compare/tiers_load/load.h"

#include "suite/compare/assignments.h"

#include <tiers/testing.h>

#include <stdio.h>
#include <string.h>

#define DEPTH_MAX 1024

static const struct {
    const char *name;
    void (*run)(struct load *load);
} commands[] = {{"fill", run_fill},    {"demote", run_demote}, {"compact", run_compact},
                {"read", run_read},    {"hot", run_hot},       {"stay", run_stay},
                {"list", run_list},    {"memory", run_memory}, {"documents", run_documents},
                {"shares", run_shares}};

static const char *usage =
    "usage: tiers_load COMMAND WARM_DIR COLD_DIR [NAME=NUMBER]...\n"
    "commands: fill demote compact read hot stay list memory documents shares\n"
    "numbers: keys value_bytes threads depth seconds warmup hot_bytes warm_bytes map_bytes\n"
    "         segment_bytes cold_limit direct_io io_uring batch zipf_percent scattered\n";

static void load_numbers_take(struct load *load, char **words)
{
    const uint64_t batch = assignments_take(words, "batch", 1);

    load->batch = batch < TIERS_PREFETCH_MAX ? (unsigned)batch : TIERS_PREFETCH_MAX;
    load->keys = assignments_take(words, "keys", 100000);
    load->value_bytes = assignments_take(words, "value_bytes", 64);
    load->threads = (unsigned)assignments_take(words, "threads", 1);
    load->depth = (unsigned)assignments_take(words, "depth", 1);
    load->seconds = (double)assignments_take(words, "seconds", 1);
    load->warmup = (double)assignments_take(words, "warmup", 0);
    load->theta = (double)assignments_take(words, "zipf_percent", 0) / 100;
    load->scattered = assignments_take(words, "scattered", 0) != 0;
}

static void engine_numbers_take(struct tiers_options *options, char **words)
{
    options->hot_bytes = assignments_take(words, "hot_bytes", options->hot_bytes);
    options->warm_bytes = assignments_take(words, "warm_bytes", options->warm_bytes);
    options->warm_map_bytes = assignments_take(words, "map_bytes", options->warm_map_bytes);
    options->cold_segment_bytes =
        assignments_take(words, "segment_bytes", options->cold_segment_bytes);
    options->cold_write_bytes_per_second_max =
        assignments_take(words, "cold_limit", options->cold_write_bytes_per_second_max);
    options->direct_io = assignments_take(words, "direct_io", options->direct_io) != 0;
    tiers_io_uring_refuse(assignments_take(words, "io_uring", 1) == 0);
}

int main(int argc, char **argv)
{
    struct load load = {0};
    size_t at = 0;

    if (argc < 4) {
        die("too few arguments", usage);
    }
    tiers_options_init(&load.options);
    load.options.warm_dir = argv[2];
    load.options.cold_dir = argv[3];
    char **words = argv + 4;
    load_numbers_take(&load, words);
    engine_numbers_take(&load.options, words);
    if (*words != NULL) {
        die(*words, usage);
    }
    if (load.keys == 0 || load.value_bytes == 0 || load.value_bytes > VALUE_BYTES_MAX ||
        load.threads == 0 || load.threads > THREADS_MAX || load.theta >= 1 ||
        load.keys > UINT32_MAX || load.depth < load.threads || load.depth > DEPTH_MAX ||
        load.seconds <= 0) {
        die("a number is out of its range", usage);
    }
    load.options.read_depth_max = load.depth / load.threads;
    while (at < sizeof(commands) / sizeof(commands[0]) && strcmp(commands[at].name, argv[1]) != 0) {
        at++;
    }
    if (at == sizeof(commands) / sizeof(commands[0])) {
        die(argv[1], usage);
    }
    if (load.theta > 0) {
        zipf_init(&load.zipf, load.keys, load.theta);
    }
    load_open(&load);
    commands[at].run(&load);
    check_engine(tiers_close(load.tiers), "the engine did not close well");
    return fflush(stdout) == 0 ? 0 : 1;
}
