/* The baseline of the warm tier: the keys and values of tiers_load in LMDB alone. Prints its
 * figures as lines of NAME VALUE.
 *
 * Happy path: `fill` writes all keys in order. Each transaction has as many keys as a flush of the
 * engine, and is synced. `read` looks up uniformly random keys on several threads for a while. Each
 * look-up has its own snapshot, and copies the value. LMDB reads on the caller's thread, so that
 * each thread can wait for the disk. `list` walks over all keys again and again, in pages that have
 * a snapshot each, and copies keys and values. The program exits with 1 after any error.
 */
#include "suite/compare/assignments.h"
#include "tierbench/base/clock.h"
#include "tierbench/load/workload.h"

#include <lmdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define VALUE_BYTES_MAX      (1u << 20)
#define KEYS_PER_TRANSACTION 4096
#define THREADS_MAX          1024
#define READERS_SPARE        8
#define CLOCK_STRIDE         64 /* Look-ups between two readings of the clock */
#define PAGE_KEYS            1000
#define FILE_MODE            0644
/* Bytes reserved in LMDB's memory map for each key, besides its value. They allow for a half-filled
 * B-tree leaf page, and for the branch pages above that leaf. */
#define OVERHEAD_BYTES 8192

struct load {
    uint64_t keys;
    size_t value_bytes;
    unsigned threads;
    double seconds;
    MDB_env *env;
    MDB_dbi tree;
};

struct worker {
    struct load *load;
    unsigned char *value;
    MDB_txn *txn;
    struct workload_random random;
    uint64_t done;
};

static void die(const char *what, const char *why)
{
    fprintf(stderr, "lmdb_alone: %s: %s\n", what, why);
    exit(1);
}

static void check_lmdb(int rc, const char *what)
{
    if (rc != 0) {
        die(what, mdb_strerror(rc));
    }
}

/* Opens the LMDB environment and its tree, with the same flags as the warm tier. */
static void env_open(struct load *load, const char *folder)
{
    MDB_txn *txn;

    check_lmdb(mdb_env_create(&load->env), "making the environment");
    check_lmdb(mdb_env_set_mapsize(load->env, load->keys * (load->value_bytes + OVERHEAD_BYTES) +
                                                  VALUE_BYTES_MAX),
               "setting the size of the map");
    check_lmdb(mdb_env_set_maxreaders(load->env, THREADS_MAX + READERS_SPARE),
               "setting the readers");
    check_lmdb(mdb_env_open(load->env, folder, MDB_NOTLS | MDB_NORDAHEAD, FILE_MODE), folder);
    check_lmdb(mdb_txn_begin(load->env, NULL, 0, &txn), "a transaction did not begin");
    check_lmdb(mdb_dbi_open(txn, NULL, 0, &load->tree), "the tree did not open");
    check_lmdb(mdb_txn_commit(txn), "a transaction did not commit");
}

static void run_fill(struct load *load)
{
    static unsigned char value[VALUE_BYTES_MAX];
    struct workload_random random;
    char key[WORKLOAD_WIDE_KEY_BYTES];
    MDB_txn *txn = NULL;
    double began = clock_seconds(CLOCK_MONOTONIC);

    workload_random_init(&random, 1);
    for (uint64_t i = 0; i < load->keys; i++) {
        MDB_val name = {.mv_size = WORKLOAD_WIDE_KEY_BYTES, .mv_data = key};
        MDB_val data = {.mv_size = load->value_bytes, .mv_data = value};
        if (i % KEYS_PER_TRANSACTION == 0) {
            check_lmdb(mdb_txn_begin(load->env, NULL, 0, &txn), "a transaction did not begin");
        }
        workload_wide_key(i, key);
        workload_random_fill(&random, value, load->value_bytes);
        check_lmdb(mdb_put(txn, load->tree, &name, &data, 0), "a put failed");
        if (i % KEYS_PER_TRANSACTION == KEYS_PER_TRANSACTION - 1 || i + 1 == load->keys) {
            check_lmdb(mdb_txn_commit(txn), "a transaction did not commit");
        }
    }
    printf("puts_per_second %.0f\n", (double)load->keys / (clock_seconds(CLOCK_MONOTONIC) - began));
}

static void read_one(struct worker *worker)
{
    char key[WORKLOAD_WIDE_KEY_BYTES];
    MDB_val name = {.mv_size = WORKLOAD_WIDE_KEY_BYTES, .mv_data = key}, data;

    workload_wide_key(workload_random_next(&worker->random) % worker->load->keys, key);
    check_lmdb(mdb_txn_renew(worker->txn), "a snapshot was not had");
    check_lmdb(mdb_get(worker->txn, worker->load->tree, &name, &data), "a read failed");
    if (data.mv_size != worker->load->value_bytes) {
        die("a read failed", "a value of another length");
    }
    memcpy(worker->value, data.mv_data, data.mv_size);
    mdb_txn_reset(worker->txn);
    worker->done++;
}

static void *run_reader(void *argument)
{
    struct worker *worker = argument;
    double end = clock_seconds(CLOCK_MONOTONIC) + worker->load->seconds;

    while (clock_seconds(CLOCK_MONOTONIC) < end) {
        for (unsigned i = 0; i < CLOCK_STRIDE; i++) {
            read_one(worker);
        }
    }
    return NULL;
}

static void worker_open(struct worker *worker, struct load *load, unsigned number)
{
    *worker = (struct worker){.load = load, .value = malloc(load->value_bytes)};
    if (worker->value == NULL) {
        die("starting a thread", "out of memory");
    }
    check_lmdb(mdb_txn_begin(load->env, NULL, MDB_RDONLY, &worker->txn), "a snapshot was not had");
    mdb_txn_reset(worker->txn);
    workload_random_init(&worker->random, (uint64_t)getpid() * THREADS_MAX + number);
}

static void run_read(struct load *load)
{
    static struct worker workers[THREADS_MAX];
    static pthread_t threads[THREADS_MAX];
    uint64_t done = 0;

    for (unsigned i = 0; i < load->threads; i++) {
        worker_open(&workers[i], load, i);
    }
    double began = clock_seconds(CLOCK_MONOTONIC);
    double processor_began = clock_seconds(CLOCK_PROCESS_CPUTIME_ID);
    for (unsigned i = 0; i < load->threads; i++) {
        if (pthread_create(&threads[i], NULL, run_reader, &workers[i]) != 0) {
            die("reading", "a thread could not be started");
        }
    }
    for (unsigned i = 0; i < load->threads; i++) {
        pthread_join(threads[i], NULL);
    }
    double elapsed = clock_seconds(CLOCK_MONOTONIC) - began;
    double processor = clock_seconds(CLOCK_PROCESS_CPUTIME_ID) - processor_began;
    for (unsigned i = 0; i < load->threads; i++) {
        done += workers[i].done;
        mdb_txn_abort(workers[i].txn);
        free(workers[i].value);
    }
    printf("reads_per_second %.0f\nreads_per_cpu_second %.0f\n", (double)done / elapsed,
           (double)done / processor);
}

/* Copies up to PAGE_KEYS keys after `last`, with their values, into `page`, and advances `last`.
 * Returns the number of keys. */
static uint64_t page_copy(const struct load *load, MDB_txn *txn, MDB_cursor *cursor,
                          unsigned char *page, MDB_val *last)
{
    MDB_val key = *last;
    MDB_val data;
    uint64_t n = 0;
    size_t size = WORKLOAD_WIDE_KEY_BYTES + load->value_bytes;

    check_lmdb(mdb_txn_renew(txn), "a snapshot was not had");
    check_lmdb(mdb_cursor_renew(txn, cursor), "a cursor was not had");
    int rc = mdb_cursor_get(cursor, &key, &data, last->mv_size == 0 ? MDB_FIRST : MDB_SET_RANGE);
    if (rc == 0 && last->mv_size > 0) {
        rc = mdb_cursor_get(cursor, &key, &data, MDB_NEXT);
    }
    for (; rc == 0 && n < PAGE_KEYS; rc = mdb_cursor_get(cursor, &key, &data, MDB_NEXT)) {
        unsigned char *row = page + n++ * size;
        memcpy(row, key.mv_data, key.mv_size);
        memcpy(row + WORKLOAD_WIDE_KEY_BYTES, data.mv_data, data.mv_size);
        *last = (MDB_val){.mv_size = key.mv_size, .mv_data = row};
    }
    if (rc != 0 && rc != MDB_NOTFOUND) {
        check_lmdb(rc, "a walk failed");
    }
    mdb_txn_reset(txn);
    return n;
}

static void run_list(struct load *load)
{
    unsigned char *page = malloc(PAGE_KEYS * (WORKLOAD_WIDE_KEY_BYTES + load->value_bytes));
    char key[WORKLOAD_WIDE_KEY_BYTES];
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_val last = {0};
    uint64_t done = 0;
    uint64_t n = 0;

    if (page == NULL) {
        die("listing", "out of memory");
    }
    check_lmdb(mdb_txn_begin(load->env, NULL, MDB_RDONLY, &txn), "a snapshot was not had");
    check_lmdb(mdb_cursor_open(txn, load->tree, &cursor), "a cursor was not had");
    mdb_txn_reset(txn);
    double began = clock_seconds(CLOCK_MONOTONIC);
    do {
        n = page_copy(load, txn, cursor, page, &last);
        done += n;
        if (n < PAGE_KEYS) {
            last.mv_size = 0;
        } else {
            memcpy(key, last.mv_data, last.mv_size);
            last.mv_data = key;
        }
    } while (clock_seconds(CLOCK_MONOTONIC) - began < load->seconds);
    printf("listed_per_second %.0f\n", (double)done / (clock_seconds(CLOCK_MONOTONIC) - began));
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    free(page);
}

static const char *usage = "usage: lmdb_alone fill|read|list FOLDER [NAME=NUMBER]...\n"
                           "numbers: keys value_bytes threads seconds\n";

int main(int argc, char **argv)
{
    struct load load = {0};

    if (argc < 3) {
        die("too few arguments", usage);
    }
    char **words = argv + 3;
    load.keys = assignments_take(words, "keys", 100000);
    load.value_bytes = assignments_take(words, "value_bytes", 1024);
    load.threads = (unsigned)assignments_take(words, "threads", 1);
    load.seconds = (double)assignments_take(words, "seconds", 1);
    if (*words != NULL) {
        die(*words, usage);
    }
    if (load.keys == 0 || load.keys > UINT32_MAX || load.value_bytes == 0 ||
        load.value_bytes % sizeof(uint64_t) != 0 || load.value_bytes > VALUE_BYTES_MAX ||
        load.threads == 0 || load.threads > THREADS_MAX || load.seconds <= 0) {
        die("a number is out of its range", usage);
    }
    env_open(&load, argv[2]);
    if (strcmp(argv[1], "fill") == 0) {
        run_fill(&load);
    } else if (strcmp(argv[1], "read") == 0) {
        run_read(&load);
    } else if (strcmp(argv[1], "list") == 0) {
        run_list(&load);
    } else {
        die(argv[1], usage);
    }
    mdb_env_close(load.env);
    return fflush(stdout) == 0 ? 0 : 1;
}
