/* Measures reads of single keys. Each thread has its own reader and keeps several reads in flight.
 */
#include "suite/compare/tiers_load/load.h"

#include "tierbench/base/clock.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define CLOCK_STRIDE 1024 /* Reads from memory between two readings of the clock */
#define KEYS_AHEAD   1024 /* Key names that are formatted in one batch */
/* Random key numbers that each thread computes in advance, to keep that work out of the
 * measurement. */
#define DRAWN (1u << 22)

struct slot {
    struct tiers_read read;
    struct worker *worker;
};

struct worker {
    struct load *load;
    struct tiers_reader *reader;
    struct slot *slots;
    struct slot **idle;
    unsigned n_slots;
    unsigned n_idle;
    struct workload_random random;
    /* Key numbers drawn in advance; NULL if they are uniform and drawn on demand. */
    uint32_t *drawn;
    size_t n_drawn; /* Index of the next entry of `drawn`, modulo DRAWN */
    /* The names of the next keys to read. They are formatted some time before their use, like keys
     * in a request, because the processor is slow to load a word whose bytes were just stored one
     * by one. */
    char (*keys)[WORKLOAD_WIDE_KEY_BYTES];
    unsigned n_used; /* Entries of `keys` that were already read */
    uint64_t done;
    double seconds;              /* How long the worker reads */
} __attribute__((aligned(128))); /* Aligned, so that no two threads write to one cache line */

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct slot *slot = read->owner;
    struct worker *worker = slot->worker;

    check_engine(status, "a read failed");
    tiers_record_release(record);
    worker->idle[worker->n_idle++] = slot;
    worker->done++;
}

/* Reads up to `n` keys in order, and stops after the first read that does not complete at once
 * (TIERS_PENDING). Returns the number of reads begun. `worker->idle` must not be empty. */
static unsigned read_keys(struct worker *worker, const char (*keys)[WORKLOAD_WIDE_KEY_BYTES],
                          unsigned n)
{
    struct tiers_reader *reader = worker->reader;
    struct tiers_read *read = &worker->idle[worker->n_idle - 1]->read;

    for (unsigned i = 0; i < n; i++) {
        const struct tiers_record *record = NULL;
        int status = tiers_reader_get(reader, TIERS_SPACE_USER, keys[i], WORKLOAD_WIDE_KEY_BYTES,
                                      read, &record);
        if (status == TIERS_PENDING) {
            worker->n_idle--;
            worker->done += i;
            return i + 1;
        }
        check_engine(status, "a read failed");
        tiers_record_release(record);
    }
    worker->done += n;
    return n;
}

static uint64_t key_next(struct worker *worker)
{
    if (worker->drawn != NULL) {
        return worker->drawn[worker->n_drawn++ % DRAWN];
    }
    /* Scale a random 32-bit number to the range of keys. The product fits, because there are fewer
     * than 2^32 keys. */
    return (workload_random_next(&worker->random) >> 32) * worker->load->keys >> 32;
}

static void keys_fill(struct worker *worker)
{
    for (size_t i = 0; i < KEYS_AHEAD; i++) {
        workload_wide_key(key_next(worker), worker->keys[i]);
    }
    worker->n_used = 0;
}

/* Begins reads of the next keys, and prefetches the keys first if the batch size is above 1.
 * Returns the number of reads begun. */
static unsigned read_some(struct worker *worker)
{
    const unsigned batch = worker->load->batch;
    if (worker->n_used == KEYS_AHEAD) {
        keys_fill(worker);
    }
    const char(*keys)[WORKLOAD_WIDE_KEY_BYTES] = worker->keys + worker->n_used;
    unsigned n = KEYS_AHEAD - worker->n_used;

    if (batch > 1) {
        struct tiers_key told[TIERS_PREFETCH_MAX];
        n = n < batch ? n : batch;
        for (unsigned i = 0; i < n; i++) {
            told[i] = (struct tiers_key){.bytes = keys[i], .len = WORKLOAD_WIDE_KEY_BYTES};
        }
        tiers_prefetch(worker->load->tiers, TIERS_SPACE_USER, told, n);
    }
    n = read_keys(worker, keys, n);
    worker->n_used += n;
    return n;
}

static void *run_reader(void *argument)
{
    struct worker *worker = argument;
    double end = clock_seconds(CLOCK_MONOTONIC) + worker->seconds;
    struct pollfd waiting = {.fd = tiers_reader_fd(worker->reader), .events = POLLIN};

    while (clock_seconds(CLOCK_MONOTONIC) < end) {
        for (unsigned i = 0; i < CLOCK_STRIDE && worker->n_idle > 0;) {
            i += read_some(worker);
        }
        if (worker->n_idle == 0) {
            poll(&waiting, 1, POLL_MS);
        }
        if (worker->n_idle < worker->n_slots) {
            tiers_reader_complete(worker->reader);
        }
    }
    return NULL;
}

static void keys_draw(struct worker *worker)
{
    const struct load *load = worker->load;

    worker->drawn = malloc(DRAWN * sizeof(*worker->drawn));
    if (worker->drawn == NULL) {
        die("drawing keys", "out of memory");
    }
    for (size_t i = 0; i < DRAWN; i++) {
        worker->drawn[i] =
            (uint32_t)workload_scatter(zipf_next(&load->zipf, &worker->random), load->keys);
    }
}

static void worker_open(struct worker *worker, struct load *load, unsigned number)
{
    *worker =
        (struct worker){.load = load, .n_slots = load->depth / load->threads, .n_used = KEYS_AHEAD};
    worker->slots = calloc(worker->n_slots, sizeof(*worker->slots));
    worker->idle = calloc(worker->n_slots, sizeof(*worker->idle));
    worker->keys = malloc(KEYS_AHEAD * sizeof(*worker->keys));
    if (worker->slots == NULL || worker->idle == NULL || worker->keys == NULL) {
        die("opening a reader", "out of memory");
    }
    check_engine(tiers_reader_open(load->tiers, &worker->reader), "a reader did not open");
    workload_random_init(&worker->random, (uint64_t)getpid() * THREADS_MAX + number);
    if (load->theta > 0) {
        keys_draw(worker);
    }
    for (unsigned i = 0; i < worker->n_slots; i++) {
        struct slot *slot = &worker->slots[i];
        slot->worker = worker;
        slot->read = (struct tiers_read){.done = read_done, .owner = slot};
        worker->idle[worker->n_idle++] = slot;
    }
}

static void readers_run(struct worker *workers, unsigned n, double seconds)
{
    pthread_t threads[THREADS_MAX];

    for (unsigned i = 0; i < n; i++) {
        workers[i].done = 0;
        workers[i].seconds = seconds;
        if (pthread_create(&threads[i], NULL, run_reader, &workers[i]) != 0) {
            die("reading", "a thread could not be started");
        }
    }
    for (unsigned i = 0; i < n; i++) {
        pthread_join(threads[i], NULL);
    }
}

void run_read(struct load *load)
{
    struct worker workers[THREADS_MAX];
    uint64_t done = 0;

    for (unsigned i = 0; i < load->threads; i++) {
        worker_open(&workers[i], load, i);
    }
    if (load->warmup > 0) {
        readers_run(workers, load->threads, load->warmup);
    }
    struct tiers_stats before = load_stats(load), after;
    double began = clock_seconds(CLOCK_MONOTONIC),
           processor_began = clock_seconds(CLOCK_PROCESS_CPUTIME_ID);
    readers_run(workers, load->threads, load->seconds);
    double elapsed = clock_seconds(CLOCK_MONOTONIC) - began,
           processor = clock_seconds(CLOCK_PROCESS_CPUTIME_ID) - processor_began;
    for (unsigned i = 0; i < load->threads; i++) {
        done += workers[i].done;
        tiers_reader_close(workers[i].reader);
        free(workers[i].slots);
        free(workers[i].idle);
        free(workers[i].keys);
        free(workers[i].drawn);
    }
    after = load_stats(load);
    double hits = (double)(after.hits_hot - before.hits_hot + after.hits_warm - before.hits_warm +
                           after.hits_cold - before.hits_cold);
    printf("reads_per_second %.0f\nreads_per_cpu_second %.0f\nhot_share %.4f\nwarm_share %.4f\n"
           "cold_share %.4f\n",
           (double)done / elapsed, (double)done / processor,
           (double)(after.hits_hot - before.hits_hot) / hits,
           (double)(after.hits_warm - before.hits_warm) / hits,
           (double)(after.hits_cold - before.hits_cold) / hits);
}

void run_hot(struct load *load)
{
    load_apply_all(load, 0);
    for (load->threads = 1; load->threads <= 2; load->threads++) {
        load->depth = load->threads * load->batch;
        printf("threads %u\n", load->threads);
        run_read(load);
    }
}
