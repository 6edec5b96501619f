/* What the history costs for each change, and how long it takes to find a version of a key.
 *
 * Writes CHANGES (2,000,000) of 200,000 keys, 256 random bytes each, a quarter of them to 1 % of the
 * keys, in entries of 256 changes. Then asks for random keys as they were 1 million revisions before
 * the end, and for the last versions of random keys. Prints processor time of a change and medians
 * of the queries. The folder must exist and be empty.
 *
 * Usage: history_bench FOLDER [CHANGES]
 */
#include "history/journal/volume_series.h"
#include "state/command/command.h"
#include "tierbench/base/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define KEYS        200000
#define VALUE_BYTES 256
#define COMMANDS    256
#define BACK        1000000
#define QUERIES     2000

static uint64_t random_state = 1;

static uint64_t random_next(void)
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 7;
    return random_state ^= random_state << 17;
}

static size_t key_text(char ret_text[32])
{
    uint64_t key = random_next() % 4 == 0 ? random_next() % (KEYS / 100) : random_next() % KEYS;
    return (size_t)snprintf(ret_text, 32, "service/%06u/setting", (unsigned)key);
}

static size_t command_put(void *ret_bytes)
{
    char key[32];
    uint64_t value[VALUE_BYTES / sizeof(uint64_t)];
    for (size_t i = 0; i < sizeof(value) / sizeof(value[0]); i++) {
        value[i] = random_next();
    }
    struct command_op op = {.type = COMMAND_OP_PUT,
                            .key = key,
                            .key_len = key_text(key),
                            .value = value,
                            .value_len = sizeof(value)};
    size_t bytes = command_size(COMMAND_WRITE, &op, 1);
    command_encode(COMMAND_WRITE, &op, 1, 1, ret_bytes);
    return bytes;
}

/* Returns the size. */
static size_t entry_make(unsigned char *ret_entry)
{
    unsigned char command[1024];
    struct command_entry_writer writer;
    command_entry_begin(&writer, ret_entry);
    for (size_t i = 0; i < COMMANDS; i++) {
        command_entry_add(&writer, command, command_put(command));
    }
    command_entry_end(&writer);
    return (size_t)(writer.next - ret_entry);
}

static int seen(void *context, const struct volume_series_change *change)
{
    (void)change;
    ++*(size_t *)context;
    return 1;
}

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static int queries_run(struct volume_series *series, uint64_t before, const char *name)
{
    static uint64_t took_us[QUERIES];
    size_t found = 0;
    int error = 0;
    for (size_t i = 0; i < QUERIES && error == 0; i++) {
        char key[32];
        size_t key_len = key_text(key);
        uint64_t began = clock_now_ns();
        error = volume_series_versions(series, key, key_len, before, seen, &found);
        took_us[i] = (clock_now_ns() - began) / 1000;
    }
    qsort(took_us, QUERIES, sizeof(took_us[0]), compare);
    printf("%s_us %llu\n%s_p99_us %llu\n%s_found %zu\n", name,
           (unsigned long long)took_us[QUERIES / 2], name,
           (unsigned long long)took_us[QUERIES * 99 / 100], name, found);
    return error;
}

/* As if each put had made its key. */
static void outcome_make(struct outcome *outcome, uint64_t revision)
{
    outcome_begin(outcome);
    for (unsigned i = 0; i < COMMANDS; i++) {
        revision++;
        const struct tiers_meta meta = {
            .create_revision = revision, .mod_revision = revision, .version = 1};
        outcome_add_put(outcome, &meta, NULL);
    }
    (void)outcome_end(outcome, revision);
}

static int run(struct volume_series *series, uint64_t changes)
{
    struct outcome outcome = {0};
    unsigned char *entry = malloc((size_t)COMMANDS * 1024);
    double cpu = 0;
    int error = entry != NULL ? 0 : -1;
    for (uint64_t index = 1; series->writer.place.revision < changes && error == 0; index++) {
        struct log_entry stored = {.type = 1, .payload = entry, .bytes = entry_make(entry)};
        outcome_make(&outcome, series->writer.place.revision);
        double began = clock_seconds(CLOCK_PROCESS_CPUTIME_ID);
        error = volume_series_add(series, index, &stored, outcome.bytes, outcome.n);
        cpu += clock_seconds(CLOCK_PROCESS_CPUTIME_ID) - began;
    }
    free(entry);
    free(outcome.bytes);
    printf("change_cpu_ns %.0f\nvolumes %zu\n", 1e9 * cpu / (double)changes, series->n_volumes);
    if (error != 0) {
        return error;
    }
    uint64_t last = series->writer.place.revision;
    error = queries_run(series, last > BACK ? last - BACK : 1, "back");
    if (error != 0) {
        return error;
    }
    return queries_run(series, UINT64_MAX, "last");
}

int main(int argc, char **argv)
{
    if (argc < 2 || argc > 3) {
        fprintf(stderr, "usage: history_bench FOLDER [CHANGES]\n");
        return 2;
    }
    uint64_t changes = argc > 2 ? strtoull(argv[2], NULL, 10) : 2 * BACK;
    const struct volume_series_options options = {.directory = argv[1],
                                                  .bytes_max = UINT64_C(1) << 40,
                                                  .age_ms_max = UINT64_MAX,
                                                  .command_type = 1};
    struct volume_series series;
    int error = volume_series_open(&series, &options);
    if (error == 0) {
        error = run(&series, changes);
    }
    volume_series_close(&series);
    if (error != 0) {
        fprintf(stderr, "history_bench: %s\n", strerror(-error));
    }
    return error == 0 ? 0 : 1;
}
