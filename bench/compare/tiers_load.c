/* Loads the engine through its public API, for bench/tiers. Each call makes one measurement, and
 * prints its figures as lines of NAME VALUE.
 *
 * Happy path: `fill` makes the folders that the other commands open. Each command prints its
 * measurements and closes the engine. Values are random bytes, because compression would make the
 * rates look better. The program exits with 1 after any error, because a benchmark with half of the
 * data would be worthless.
 */
#include "tierbench/base/clock.h"
#include "tierbench/load/workload.h"
#include "tierbench/run/process_usage.h"

#include <tiers/testing.h>
#include <tiers/tiers.h>

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* The same setting as in tierkvd. jemalloc reads it. */
extern const char *malloc_conf;
const char *malloc_conf = "thp:always";

#define VALUE_BYTES_MAX (1u << 20)
#define KEYS_PER_GROUP  500
#define THREADS_MAX     64
#define DEPTH_MAX       1024
#define WAIT_SECONDS    600.0 /* Limit for each piece of background work */
#define STILL_SECONDS   3.0   /* Background work without progress for this time has ended */
#define START_SECONDS   10.0  /* It has this time to begin */
#define POLL_MS         100
#define SETTLE_MS       1500 /* The engine's threads have done each of their works by then */
#define PAGE_KEYS       1000
#define PAGE_BYTES_MAX  (1u << 20)
#define CLOCK_STRIDE    1024       /* Reads from memory between two readings of the clock */
#define KEYS_AHEAD      1024       /* Keys written at a time */
#define DRAWN           (1u << 22) /* Keys drawn in advance per thread, because a draw takes time */

struct load {
    struct tiers_options options;
    const char *command;
    uint64_t keys;
    size_t value_bytes;
    unsigned threads;
    unsigned depth; /* For all threads together */
    unsigned batch; /* Reads that a thread announces and begins together */
    double seconds;
    double warmup; /* Seconds of the same load before it */
    double theta;  /* Zipf's law chooses the keys to read; 0: uniform */
    struct zipf zipf;
    struct tiers *tiers;
};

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
    uint32_t *drawn; /* NULL: uniform, drawn when needed */
    size_t n_drawn;  /* Next one to use; starts again at the end */
    /* The next keys. They are written some time before their use, like keys in a request. Bytes
     * that were just written one by one are slow to read as a whole. */
    char (*keys)[WORKLOAD_WIDE_KEY_BYTES];
    unsigned n_used; /* Used ones of `keys` */
    uint64_t done;
    double seconds;              /* How long it reads */
} __attribute__((aligned(128))); /* No two threads write to one cache line */

static void die(const char *what, const char *why)
{
    fprintf(stderr, "tiers_load: %s: %s\n", what, why);
    exit(1);
}

static void check_engine(int status, const char *what)
{
    if (status != 0) {
        die(what, tiers_strerror(status));
    }
}

static void pause_ms(long ms)
{
    struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};

    nanosleep(&pause, NULL);
}

static void die_of_failure(void *context, int error, const char *detail)
{
    (void)context;
    die(tiers_strerror(error), detail);
}

static void load_open(struct load *load)
{
    char error[512] = "";

    load->options.on_failed = die_of_failure;
    if (tiers_open(&load->options, &load->tiers, error, sizeof(error)) != 0) {
        die("the engine did not open", error);
    }
}

static struct tiers_stats read_stats(struct load *load)
{
    struct tiers_stats now;

    tiers_stats(load->tiers, &now);
    return now;
}

static void await_ready(struct load *load)
{
    double began = clock_seconds(CLOCK_MONOTONIC);

    while (!tiers_apply_ready(load->tiers)) {
        if (clock_seconds(CLOCK_MONOTONIC) - began > WAIT_SECONDS) {
            die("writing", "the engine took no more writes");
        }
        pause_ms(1);
    }
}

/* Puts all keys, or deletes all keys except each `keep_every`-th. */
static void apply_all(struct load *load, uint64_t keep_every)
{
    static unsigned char value[VALUE_BYTES_MAX];
    struct tiers_position position;
    struct workload_random random;
    char key[WORKLOAD_WIDE_KEY_BYTES];

    workload_random_init(&random, 1);
    tiers_position_applied(load->tiers, &position);
    for (uint64_t i = 0; i < load->keys; i++) {
        if (i % KEYS_PER_GROUP == 0) {
            await_ready(load);
            tiers_apply_begin(load->tiers, ++position.index);
        }
        workload_wide_key(i, key);
        if (keep_every == 0) {
            workload_random_fill(&random, value, load->value_bytes);
            check_engine(tiers_put(load->tiers, TIERS_SPACE_USER, key, WORKLOAD_WIDE_KEY_BYTES,
                                   value, load->value_bytes, 0, 0,
                                   tiers_revision_next(load->tiers)),
                         "a put failed");
        } else if (i % keep_every != 0) {
            bool existed = false;
            check_engine(tiers_delete(load->tiers, TIERS_SPACE_USER, key, WORKLOAD_WIDE_KEY_BYTES,
                                      tiers_revision_next(load->tiers), &existed),
                         "a deletion failed");
        }
        if (i % KEYS_PER_GROUP == KEYS_PER_GROUP - 1 || i + 1 == load->keys) {
            tiers_apply_end(load->tiers);
        }
    }
    check_engine(tiers_flush(load->tiers), "the flush failed");
}

static void print_memory(struct load *load)
{
    struct tiers_stats now = read_stats(load);
    struct process_usage usage;

    process_usage(&usage);
    printf("anonymous_bytes %llu\nhot_bytes %llu\ncold_keys %llu\nwarm_keys %llu\n",
           (unsigned long long)usage.anonymous_bytes, (unsigned long long)now.hot_bytes,
           (unsigned long long)now.cold_keys, (unsigned long long)now.warm_keys);
}

/* Returns a counter of moved bytes. Only its changes matter. */
typedef uint64_t (*moved_bytes)(const struct tiers_stats *figures);

static uint64_t demoted(const struct tiers_stats *figures)
{
    return figures->cold_written_bytes;
}

/* Counts the segments that were removed and the bytes that were written again. */
static uint64_t compacted(const struct tiers_stats *figures)
{
    return figures->cold_written_bytes - figures->cold_bytes + figures->compacted_bytes;
}

static uint64_t moved_now(struct load *load, moved_bytes moved)
{
    struct tiers_stats figures = read_stats(load);

    return moved(&figures);
}

/* Waits until a counter has not changed for STILL_SECONDS. Prints how fast it grew from its first
 * step to its last. The beginning of the first step is not known. Prints nothing if there were
 * fewer than two steps: small amounts may be moved before the clock starts. */
static void print_rate(struct load *load, const char *name, moved_bytes moved)
{
    double began = clock_seconds(CLOCK_MONOTONIC), first = 0, last = began;
    uint64_t start = 0, before = moved_now(load, moved);

    while (clock_seconds(CLOCK_MONOTONIC) - began < WAIT_SECONDS) {
        pause_ms(POLL_MS / 10);
        double now = clock_seconds(CLOCK_MONOTONIC);
        uint64_t count = moved_now(load, moved);
        if (count != before) {
            if (first == 0) {
                first = now, start = count;
            }
            before = count;
            last = now;
        } else if (now - last > (first == 0 ? START_SECONDS : STILL_SECONDS)) {
            break;
        }
    }
    if (first > 0 && last > first) {
        printf("%s_bytes_per_second %.0f\n", name, (double)(before - start) / (last - first));
    }
}

/* Writes all keys and waits until demotion has ended. The index alone may exceed the budget, so
 * that only a standstill shows the end. */
static void run_fill(struct load *load)
{
    struct tiers_placement placement;

    apply_all(load, 0);
    double began = clock_seconds(CLOCK_MONOTONIC), last = began;
    uint64_t before = 0;
    while (clock_seconds(CLOCK_MONOTONIC) - began < WAIT_SECONDS) {
        double now = clock_seconds(CLOCK_MONOTONIC);
        uint64_t moved = read_stats(load).demoted_keys;
        tiers_placement(load->tiers, &placement);
        if (moved != before) {
            last = now;
        }
        before = moved;
        if (!placement.demoting || moved >= load->keys || now - last > STILL_SECONDS) {
            break;
        }
        pause_ms(POLL_MS);
    }
    check_engine(tiers_flush(load->tiers), "the flush failed");
    print_memory(load);
}

/* Moves values from the warm to the cold tier, according to the budget in the options. */
static void run_demote(struct load *load)
{
    print_rate(load, "demote", demoted);
}

/* Deletes three of four values, so that their segments are compacted. */
static void run_compact(struct load *load)
{
    apply_all(load, 4);
    print_rate(load, "compact", compacted);
}

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct slot *slot = read->owner;
    struct worker *worker = slot->worker;

    check_engine(status, "a read failed");
    tiers_record_release(record);
    worker->idle[worker->n_idle++] = slot;
    worker->done++;
}

/* Begins one read after the other until one has to wait. Returns the number of reads begun. Needs
 * one free slot. */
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
    /* There are fewer than 2^32 keys. */
    return (workload_random_next(&worker->random) >> 32) * worker->load->keys >> 32;
}

static void keys_fill(struct worker *worker)
{
    for (size_t i = 0; i < KEYS_AHEAD; i++) {
        workload_wide_key(key_next(worker), worker->keys[i]);
    }
    worker->n_used = 0;
}

/* Begins reads of the next keys. Announces them first if a batch has more than one. Returns the
 * number of reads begun. */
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

/* Reads random keys on all threads for the given time. */
static void run_read(struct load *load)
{
    struct worker workers[THREADS_MAX];
    uint64_t done = 0;

    for (unsigned i = 0; i < load->threads; i++) {
        worker_open(&workers[i], load, i);
    }
    if (load->warmup > 0) {
        readers_run(workers, load->threads, load->warmup);
    }
    struct tiers_stats before = read_stats(load), after;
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
    after = read_stats(load);
    double hits = (double)(after.hits_hot - before.hits_hot + after.hits_warm - before.hits_warm +
                           after.hits_cold - before.hits_cold);
    printf("reads_per_second %.0f\nreads_per_cpu_second %.0f\nhot_share %.4f\nwarm_share %.4f\n"
           "cold_share %.4f\n",
           (double)done / elapsed, (double)done / processor,
           (double)(after.hits_hot - before.hits_hot) / hits,
           (double)(after.hits_warm - before.hits_warm) / hits,
           (double)(after.hits_cold - before.hits_cold) / hits);
}

/* Reads keys that all fit in memory, with one thread and then with two. */
static void run_hot(struct load *load)
{
    apply_all(load, 0);
    for (load->threads = 1; load->threads <= 2; load->threads++) {
        load->depth = load->threads * load->batch;
        printf("threads %u\n", load->threads);
        run_read(load);
    }
}

static void run_stay(struct load *load)
{
    uint64_t before = read_stats(load).cold_written_bytes;

    pause_ms((long)(load->seconds * 1000));
    printf("cold_bytes_per_second %.0f\n",
           (double)(read_stats(load).cold_written_bytes - before) / load->seconds);
}

/* Reads all keys in pages, again and again. */
struct listing {
    struct tiers_range range;
    struct tiers_reader *reader;
    char from[WORKLOAD_WIDE_KEY_BYTES + 1]; /* The last key and a zero byte */
    uint64_t done;
    bool is_busy;
};

static void listing_done(struct tiers_range *range, int status)
{
    struct listing *listing = range->owner;

    check_engine(status, "a page failed");
    listing->done += range->n;
    listing->is_busy = false;
    range->from_len = 0;
    if (range->more) {
        memcpy(listing->from, range->rows[range->n - 1].key, WORKLOAD_WIDE_KEY_BYTES);
        range->from_len = sizeof(listing->from);
    }
}

static uint64_t anonymous_bytes(void)
{
    struct process_usage usage;

    process_usage(&usage);
    return usage.anonymous_bytes;
}

static void run_list(struct load *load)
{
    struct listing listing = {.is_busy = false};

    listing.range = (struct tiers_range){.from = listing.from,
                                         .keys_max = PAGE_KEYS,
                                         .bytes_max = PAGE_BYTES_MAX,
                                         .values = true,
                                         .done = listing_done,
                                         .owner = &listing};
    check_engine(tiers_reader_open(load->tiers, &listing.reader), "a reader did not open");
    struct pollfd waiting = {.fd = tiers_reader_fd(listing.reader), .events = POLLIN};
    pause_ms(SETTLE_MS);
    uint64_t before = anonymous_bytes();
    double began = clock_seconds(CLOCK_MONOTONIC);
    while (clock_seconds(CLOCK_MONOTONIC) - began < load->seconds) {
        check_engine(tiers_reader_range(listing.reader, &listing.range), "a page did not begin");
        listing.is_busy = true;
        while (listing.is_busy) {
            poll(&waiting, 1, POLL_MS);
            tiers_reader_complete(listing.reader);
        }
    }
    double elapsed = clock_seconds(CLOCK_MONOTONIC) - began;
    uint64_t after = anonymous_bytes();
    printf("listed_per_second %.0f\ngrown_bytes %llu\n", (double)listing.done / elapsed,
           (unsigned long long)(after > before ? after - before : 0));
    tiers_reader_close(listing.reader);
}

static const struct {
    const char *name;
    void (*run)(struct load *load);
} commands[] = {{"fill", run_fill}, {"demote", run_demote},  {"compact", run_compact},
                {"read", run_read}, {"hot", run_hot},        {"stay", run_stay},
                {"list", run_list}, {"memory", print_memory}};

static const char *usage =
    "usage: tiers_load COMMAND WARM_DIR COLD_DIR [NAME=NUMBER]...\n"
    "commands: fill demote compact read hot stay list memory\n"
    "numbers: keys value_bytes threads depth seconds warmup hot_bytes warm_bytes map_bytes\n"
    "         segment_bytes cold_limit direct_io io_uring batch zipf_percent\n";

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
    if (load.keys == 0 || load.value_bytes == 0 || load.value_bytes % sizeof(uint64_t) != 0 ||
        load.value_bytes > VALUE_BYTES_MAX || load.threads == 0 || load.threads > THREADS_MAX ||
        load.theta >= 1 || load.keys > UINT32_MAX || load.depth < load.threads ||
        load.depth > DEPTH_MAX || load.seconds <= 0) {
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
