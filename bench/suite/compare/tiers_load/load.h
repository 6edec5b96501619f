/* The settings, the engine handle and the commands of the benchmark tiers_load. Every function
 * exits the program after an error. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_TIERS_LOAD_LOAD_H
#define TIERKV_BENCH_SUITE_COMPARE_TIERS_LOAD_LOAD_H

#include "tierbench/load/workload.h"

#include <tiers/tiers.h>

#define VALUE_BYTES_MAX (1u << 20)
#define THREADS_MAX     64
#define POLL_MS         100

struct load {
    struct tiers_options options;
    uint64_t keys;
    size_t value_bytes;
    unsigned threads;
    unsigned depth; /* Reads in flight, in all threads together */
    unsigned batch; /* Keys that a thread prefetches and reads together */
    double seconds;
    double warmup;  /* Seconds of unmeasured load before the measurement */
    double theta;   /* Zipf exponent for the choice of keys to read; 0: uniform */
    bool scattered; /* run_documents() writes its keys in random order */
    struct zipf zipf;
    struct tiers *tiers;
};

[[noreturn]] void die(const char *what, const char *why);

/* Exits if `status` is an error of the engine. Inline, because each measured read calls it. */
static inline void check_engine(int status, const char *what)
{
    if (status != 0) {
        die(what, tiers_strerror(status));
    }
}

void pause_ms(long ms);

/* Opens the engine `load->tiers` with `load->options`. */
void load_open(struct load *load);
struct tiers_stats load_stats(struct load *load);

/* ---- Benchmarks of writing and of background work (write.c) ---- */

/* Waits until the engine takes writes. */
void load_await_ready(struct load *load);
/* Puts all keys if `keep_every` is 0. Otherwise deletes all keys except each `keep_every`-th. */
void load_apply_all(struct load *load, uint64_t keep_every);
/* Writes all keys, waits until the engine stops moving values to the cold tier, and then calls
 * run_memory(). */
void run_fill(struct load *load);
/* Prints the memory in use, and how many keys the tiers have. */
void run_memory(struct load *load);
/* Prints how fast the engine moves values from the warm to the cold tier, to meet the warm budget
 * in `load->options`. */
void run_demote(struct load *load);
/* Deletes three of every four keys, and prints how fast the cold tier's segment files are then
 * compacted. */
void run_compact(struct load *load);
/* Prints how fast the engine writes to the cold tier while it gets no requests. */
void run_stay(struct load *load);

/* ---- Benchmarks of reading single keys (read.c) ---- */

/* Reads random keys on all threads for the given time. */
void run_read(struct load *load);
/* Reads keys that all fit in memory, with one thread and then with two. */
void run_hot(struct load *load);

/* ---- Benchmarks with JSON values: disk space and hits per tier (space.c) ---- */

/* Writes JSON documents into an empty engine. Prints their disk space, and the bytes written to
 * disk. */
void run_documents(struct load *load);
/* Reads the documents of run_documents() with a Zipf distribution. Prints the shares of the reads
 * that the hot and the cold tier answer. */
void run_shares(struct load *load);

/* ---- Benchmark of listing keys (list.c) ---- */

/* Reads all keys in pages, again and again, for the given time. */
void run_list(struct load *load);

#endif
