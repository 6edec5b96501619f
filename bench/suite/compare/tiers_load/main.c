/* Benchmarks the engine through its public API, for bench/tiers. Each run makes one measurement,
 * and prints its results as lines of NAME VALUE.
 *
 * The command `fill` creates the data that most other commands use. The command `documents` writes
 * JSON values. All other values are random bytes, because compression would make the rates look
 * better. The program exits with 1 after any error, because a benchmark with half of the data would
 * be worthless.
 */
#include "suite/compare/tiers_load/load.h"

#include <tiers/testing.h>

#include <stdio.h>
#include <stdlib.h>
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

static void set_number(struct load *load, const char *assignment)
{
    const char *equals = strchr(assignment, '=');
    size_t name_len = equals == NULL ? 0 : (size_t)(equals - assignment);
    uint64_t number = equals == NULL ? 0 : strtoull(equals + 1, NULL, 10);

#define NAMED(name) (name_len == strlen(name) && strncmp(assignment, name, name_len) == 0)
    if (NAMED("keys")) {
        load->keys = number;
    } else if (NAMED("value_bytes")) {
        load->value_bytes = number;
    } else if (NAMED("threads")) {
        load->threads = (unsigned)number;
    } else if (NAMED("depth")) {
        load->depth = (unsigned)number;
    } else if (NAMED("batch")) {
        load->batch = number < TIERS_PREFETCH_MAX ? (unsigned)number : TIERS_PREFETCH_MAX;
    } else if (NAMED("seconds")) {
        load->seconds = (double)number;
    } else if (NAMED("warmup")) {
        load->warmup = (double)number;
    } else if (NAMED("zipf_percent")) {
        load->theta = (double)number / 100;
    } else if (NAMED("hot_bytes")) {
        load->options.hot_bytes = number;
    } else if (NAMED("warm_bytes")) {
        load->options.warm_bytes = number;
    } else if (NAMED("map_bytes")) {
        load->options.warm_map_bytes = number;
    } else if (NAMED("segment_bytes")) {
        load->options.cold_segment_bytes = number;
    } else if (NAMED("cold_limit")) {
        load->options.cold_write_bytes_per_second_max = number;
    } else if (NAMED("direct_io")) {
        load->options.direct_io = number != 0;
    } else if (NAMED("scattered")) {
        load->scattered = number != 0;
    } else if (NAMED("io_uring")) {
        tiers_io_uring_refuse(number == 0);
    } else {
        die(assignment, usage);
    }
#undef NAMED
}

int main(int argc, char **argv)
{
    struct load load = {
        .keys = 100000, .value_bytes = 64, .threads = 1, .depth = 1, .batch = 1, .seconds = 1};
    size_t at = 0;

    if (argc < 4) {
        die("too few arguments", usage);
    }
    tiers_options_init(&load.options);
    load.options.warm_dir = argv[2];
    load.options.cold_dir = argv[3];
    for (int i = 4; i < argc; i++) {
        set_number(&load, argv[i]);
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
