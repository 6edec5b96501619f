/* Three nodes on bad disks: 1,000 places are damaged under writes and reads, and two nodes are replaced.
 *
 * The damage comes in waves, and each wave is repaired before the next. In a wave some nodes are *wild*: anything may hit
 * them, so they count as having no copy at all. On the others only long values and packs are hit, and one of them is
 * the *keeper* of each. So no record is ever damaged on all three, and all must heal.
 *
 * A damaged pack loses all its members, and each node packs other keys together. So all packs have the same keeper.
 *
 * TIERKV_ROUNDS makes a sample of the first waves. Four have every kind of damage. */
#include "lib/damage.h"
#include "lib/expect.h"
#include "lib/healing.h"
#include "lib/load.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define NODES_N   3
#define PLACES_N  1000
#define RECORDS_N 3600
#define BATCH_N   120
#define PAST_N    600 /* The first records have an earlier version */
#define PAGE_N    10  /* Records with one prefix */
/* Every third record is random, so that it can be found. It holds a whole sector, and is too long for a pack, so its
 * damage costs no neighbour its last copy. The others train dictionaries. */
#define LARGE_EVERY     3
#define LARGE_BYTES_MIN 2100
#define VALUE_BYTES_MAX 3000
#define SMALL_BYTES     600
#define KEY_BYTES       16

#define PACKS_KEEPER (NODES_N - 1) /* The rank of a node that is never wild */

/* Of a cold segment */
#define HEADER_BYTES        56
#define DICTIONARY_BYTES_AT 32
#define DICTIONARY_AT       4096

enum upheaval { CALM, INDEX_FLIPPED, INDEX_ZEROED, REPLACEMENT };

/* An upheaval befalls the first wild node. */
static const struct wave {
    size_t n_wild;
    enum upheaval upheaval;
    bool begins_with_leader;
} waves[] = {
    {0, CALM, true},          {2, CALM, true},  {1, REPLACEMENT, false}, {1, INDEX_FLIPPED, true},
    {2, INDEX_ZEROED, false}, {1, CALM, false}, {2, REPLACEMENT, true},  {2, INDEX_FLIPPED, false},
};
#define WAVES_N (sizeof(waves) / sizeof(waves[0]))

enum target {
    WARM_VALUE,
    COLD_VALUE,
    PACK,
    SEGMENT,
    HEADER,
    DICTIONARY,
    HISTORY,
    INDEX,
    TARGETS_N
};
static const char *const target_names[TARGETS_N] = {
    "warm values",     "cold values",  "packs",   "other places of segments",
    "segment headers", "dictionaries", "history", "index blocks"};

static struct cluster *cluster;
static struct load *load;
static struct random chance;
static uint64_t seed, past_revision;
static size_t hits[TARGETS_N], n_places;
/* Reads right after the damage of their value, in calm waves */
static size_t n_met, n_met_answered;

/* ---- Records ---- */

struct record {
    char key[KEY_BYTES], value[VALUE_BYTES_MAX];
    size_t length;
};

static void record_make(size_t number, bool is_past, struct record *ret)
{
    const uint64_t own = random_hash(seed + 2 * number + is_past);

    snprintf(ret->key, sizeof(ret->key), "rot/%04zu", number);
    if (number % LARGE_EVERY == 0) {
        ret->length = LARGE_BYTES_MIN + own % (VALUE_BYTES_MAX - LARGE_BYTES_MIN);
        random_mix_fill(own, ret->value, ret->length);
        return;
    }
    ret->length = 0;
    for (uint64_t field = 0; ret->length < SMALL_BYTES; field++) {
        ret->length += (size_t)sprintf(ret->value + ret->length,
                                       "{\"setting\":\"%016" PRIx64 "\",\"is\":%" PRIu64 "},",
                                       random_hash(field), random_hash(own + field) % 1000000);
    }
}

static bool record_is(size_t number, bool is_past, const struct tierkv_row *row)
{
    struct record record;

    record_make(number, is_past, &record);
    return strcmp(row->key, record.key) == 0 && row->value_len == record.length &&
           memcmp(row->value, record.value, record.length) == 0;
}

static struct tierkv_client *client_open(const char *endpoints, uint32_t timeout_ms)
{
    struct tierkv_client *client;

    assert_int_equal(tierkv_client_open(&(struct tierkv_client_options){.endpoints = endpoints,
                                                                        .timeout_ms = timeout_ms},
                                        &client),
                     0);
    return client;
}

/* Returns the last revision. */
static uint64_t records_put(size_t n, bool is_past)
{
    static struct record records[BATCH_N];
    struct tierkv_operation puts[BATCH_N];
    struct tierkv_client *client = client_open(cluster_endpoints(cluster), WAIT_MS_MAX);
    uint64_t revision = 0;

    for (size_t first = 0; first < n; first += BATCH_N) {
        for (size_t i = 0; i < BATCH_N; i++) {
            record_make(first + i, is_past, &records[i]);
            puts[i] = (struct tierkv_operation){.key = records[i].key,
                                                .key_len = strlen(records[i].key),
                                                .value = records[i].value,
                                                .value_len = records[i].length};
        }
        assert_int_equal(tierkv_txn(client, NULL, 0, puts, BATCH_N, &revision), 0);
    }
    tierkv_client_close(client);
    return revision;
}

/* ---- Reads ---- */

enum verdict { RIGHT, UNANSWERED, ABSENT, WRONG };

static enum verdict record_read(struct tierkv_client *client, enum tierkv_level level,
                                size_t number, bool is_past)
{
    struct tierkv_row *row = NULL;
    char key[KEY_BYTES];
    const int n = snprintf(key, sizeof(key), "rot/%04zu", number);
    const int error =
        tierkv_get_row(client, key, (size_t)n, level, is_past ? past_revision : 0, &row);

    if (error != 0) {
        return error == TIERKV_NOT_FOUND ? ABSENT : UNANSWERED;
    }
    const bool is_right = record_is(number, is_past, row);
    tierkv_row_free(row);
    return is_right ? RIGHT : WRONG;
}

static enum verdict page_read(struct tierkv_client *client, enum tierkv_level level, size_t page)
{
    struct tierkv_rows *rows = NULL;
    char prefix[KEY_BYTES];
    const int n = snprintf(prefix, sizeof(prefix), "rot/%03zu", page);

    if (tierkv_list(client,
                    &(struct tierkv_list_options){
                        .prefix = prefix, .prefix_len = (size_t)n, .level = level},
                    &rows) != 0) {
        return UNANSWERED;
    }
    enum verdict verdict = rows->n == PAGE_N ? RIGHT : rows->n == 0 ? ABSENT : WRONG;
    for (size_t i = 0; i < rows->n && verdict == RIGHT; i++) {
        verdict = record_is(page * PAGE_N + i, false, &rows->rows[i]) ? RIGHT : WRONG;
    }
    tierkv_rows_free(rows);
    return verdict;
}

static struct {
    pthread_t thread;
    bool runs;
    atomic_bool stops;
    atomic_uint lives[NODES_N]; /* Odd while the node is replaced: its state may be old or empty */
    atomic_size_t verdicts[WRONG + 1];
} reader;

static void *reader_run(void *context)
{
    struct tierkv_client *clients[NODES_N];
    struct random random;

    random_init(&random, seed + 1);
    for (size_t node = 0; node < NODES_N; node++) {
        clients[node] = client_open(cluster_address(cluster, node), 500);
    }
    for (; !reader.stops; test_sleep_ms(3)) {
        const size_t node = random_below(&random, NODES_N), kind = random_below(&random, 8);
        const size_t number = random_below(&random, kind == 0 ? PAST_N : RECORDS_N);
        const unsigned life = reader.lives[node];
        const enum tierkv_level level = life % 2 == 1 || random_below(&random, 4) == 0
                                            ? TIERKV_LEVEL_CONSISTENT
                                            : TIERKV_LEVEL_STALE;
        const enum verdict verdict = kind == 1
                                         ? page_read(clients[node], level, number / PAGE_N)
                                         : record_read(clients[node], level, number, kind == 0);
        if (level == TIERKV_LEVEL_STALE && life != reader.lives[node]) {
            continue;
        }
        if (verdict >= ABSENT) {
            fprintf(stderr, "n%zu has a wrong answer for record %zu: verdict %d, kind %zu\n", node,
                    number, verdict, kind);
        }
        reader.verdicts[verdict]++;
    }
    for (size_t node = 0; node < NODES_N; node++) {
        tierkv_client_close(clients[node]);
    }
    return NULL;
}

static void clients_stop(void)
{
    if (reader.runs) {
        reader.stops = true;
        pthread_join(reader.thread, NULL);
        reader.runs = false;
    }
    if (load != NULL) {
        load_pause(load);
    }
}

/* ---- Damage ---- */

/* Those of this wave. Each must go. */
static struct {
    char *paths[PLACES_N];
    size_t n;
} segments;

/* False: it is known already. */
static bool segment_note(const char *path)
{
    for (size_t i = 0; i < segments.n; i++) {
        if (strcmp(segments.paths[i], path) == 0) {
            return false;
        }
    }
    assert_non_null(segments.paths[segments.n++] = strdup(path));
    return true;
}

static void count(enum target target, size_t n_hit)
{
    hits[target] += n_hit > 0;
    n_places += n_hit > 0;
}

/* All its copies in the tiers, so that the live one is among them. They count as one place. */
static void value_damage(size_t node, size_t number, enum damage_way way, bool is_calm)
{
    const struct damage_node files = damage_node_of(cluster, node);
    struct record record;

    record_make(number, false, &record);
    const size_t warm = damage_value(files, DAMAGE_WARM, way, record.value, record.length);
    const size_t cold = damage_value(files, DAMAGE_SEGMENTS, way, record.value, record.length);
    count(cold > 0 ? COLD_VALUE : WARM_VALUE, warm + cold);
    if (is_calm && warm + cold > 0 && random_below(&chance, 3) == 0) {
        n_met++;
        if (ask(NODE(cluster, node), "GET /key/%s?raw&level=stale", record.key) != 200) {
            print_message("n%zu answers %ld for %s: %s\n", node, answer.status, record.key,
                          answer.body);
            return;
        }
        assert_int_equal(answer.body_len, record.length);
        assert_memory_equal(answer.body, record.value, record.length);
        n_met_answered++;
    }
}

/* Once for a file, since a second flip might take back the first. */
static void head_damage(struct damage_node node, enum target target, enum damage_way way)
{
    damage_pause(node);
    glob_t files = damage_files(node, DAMAGE_SEGMENTS);
    if (files.gl_pathc > 0) {
        const char *path = files.gl_pathv[random_below(&chance, files.gl_pathc)];
        uint32_t bytes = 0;
        size_t size;
        char *content = whole_file_read(path, &size);
        if (size > DICTIONARY_AT) {
            memcpy(&bytes, content + DICTIONARY_BYTES_AT, sizeof(bytes));
            bytes = target == HEADER ? HEADER_BYTES : bytes;
        }
        if (bytes > 0 && segment_note(path)) {
            const size_t at = (target == HEADER ? 0 : DICTIONARY_AT) + random_below(&chance, bytes);
            count(target, damage_place(path, at, way));
        }
        free(content);
    }
    globfree(&files);
    damage_resume(node);
}

/* `order`: the wild nodes come first. It may find nothing to hit. */
static void place_damage(const struct wave *wave, const size_t order[NODES_N])
{
    const size_t rank = random_below(&chance, NODES_N);
    const struct damage_node node = damage_node_of(cluster, order[rank]);
    const enum damage_way way = random_below(&chance, 2) == 0 ? DAMAGE_FLIP : DAMAGE_ZERO;
    const uint64_t choice = random_below(&chance, 10);
    struct damage_spot spot;

    if (choice >= 8 && rank != PACKS_KEEPER) {
        if (damage_pack(node, way, &chance, &spot) > 0) {
            segment_note(spot.path);
            count(PACK, 1);
        }
    } else if (rank >= wave->n_wild || choice >= 6) {
        /* Few enough that some are hit on two nodes at once. */
        const size_t large =
            random_below(&chance, random_below(&chance, 4) == 0 ? RECORDS_N / LARGE_EVERY / 50
                                                                : RECORDS_N / LARGE_EVERY);
        const size_t keeper = wave->n_wild + large % (NODES_N - wave->n_wild);
        if (rank != keeper) {
            value_damage(order[rank], large * LARGE_EVERY, way, wave->upheaval == CALM);
        }
    } else if (choice < 2) {
        count(HISTORY, damage_anywhere(node, DAMAGE_HISTORY, way, &chance, NULL));
    } else if (choice < 4) {
        head_damage(node, choice == 2 ? HEADER : DICTIONARY, way);
    } else if (damage_anywhere(node, DAMAGE_SEGMENTS, way, &chance, &spot) > 0) {
        segment_note(spot.path);
        count(SEGMENT, 1);
    }
}

static void places_damage(const struct wave *wave, const size_t order[NODES_N], size_t until)
{
    REPEAT_UNTIL((place_damage(wave, order), n_places >= until));
}

/* ---- Repair and resync ---- */

static const char *metrics_of(size_t node)
{
    WAIT_UNTIL(ask(NODE(cluster, node), "GET /metrics") == 200 ||
               (cluster_node_signal(cluster, node, 0), false)); /* It must not have ended */
    return answer.body;
}

static uint64_t metric_of(size_t node, const char *name)
{
    return healing_metric(metrics_of(node), name);
}

static void expect_healed(void)
{
    struct wait wait = wait_new();
    struct healing healings[NODES_N] = {0};

    for (size_t n_done = 0; n_done < NODES_N; wait_pause(&wait, 50)) {
        n_done = 0;
        for (size_t node = 0; node < NODES_N; node++) {
            if (healing_is_done(&healings[node], metrics_of(node))) {
                n_done++;
            } else if (clock_now_ms() > wait.end_ms) {
                fail_msg("n%zu does not heal: see %s", node, healings[node].awaited);
            }
        }
    }
    for (; segments.n > 0; free(segments.paths[--segments.n])) {
        while (access(segments.paths[segments.n - 1], F_OK) == 0) {
            if (clock_now_ms() > wait.end_ms) {
                fail_msg("%s is damaged, and stays", segments.paths[segments.n - 1]);
            }
            test_sleep_ms(50);
        }
    }
}

/* The disk of this machine may be short of space. */
static bool is_healthy(void)
{
    struct process_result result = process_run_list(
        WAIT_MS_MAX, TIERKV_PATH, "-e", cluster_endpoints(cluster), "health", "--json", NULL);
    json_t *report = json_loads(result.output, 0, NULL);
    const json_t *findings = json_object_get(report, "findings");
    size_t n_short = 0;

    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *message = json_object_get(json_array_get(findings, i), "message");
        n_short += strstr(json_string_value(message), "% free") != NULL;
    }
    const bool is_well = n_short == json_array_size(findings) && result.status == (n_short > 0);
    if (!is_well) {
        print_message("%s%s", result.output, result.errors);
        test_sleep_ms(1000);
    }
    json_decref(report);
    process_result_free(&result);
    return is_well;
}

/* ---- Waves ---- */

/* The new node has the name and the folder of the old one. Returns the command that gives it its place. */
static pid_t replacement_begin(size_t node)
{
    const char *directory = cluster_directory(cluster, node);

    reader.lives[node]++;
    cluster_node_kill(cluster, node);
    temp_folder_remove(directory);
    for (size_t i = segments.n; i-- > 0;) {
        if (strncmp(segments.paths[i], directory, strlen(directory)) == 0) {
            free(segments.paths[i]);
            segments.paths[i] = segments.paths[--segments.n];
        }
    }
    cluster_node_drop_flags(cluster, node, "--join=");
    cluster_node_flag(cluster, node,
                      textf("--join=%s", cluster_address(cluster, (node + 1) % NODES_N)));
    cluster_node_start(cluster, node);
    WAIT_UNTIL(ask(NODE(cluster, node), "GET /status") == 200);
    return process_start((const char *const[]){TIERKV_PATH, "-t", "120s", "-e",
                                               cluster_endpoints(cluster), "members", "replace",
                                               textf("n%zu", node), NULL},
                         textf("%s/replace.log", cluster_folder(cluster)));
}

static void replacement_end(size_t node, pid_t command)
{
    if (process_wait(command, 2 * (uint64_t)WAIT_MS_MAX) != 0) {
        fail_msg("n%zu is not replaced: %s", node,
                 whole_file_read(textf("%s/replace.log", cluster_folder(cluster)), NULL));
    }
    cluster_node_wait_ready(cluster, node);
    reader.lives[node]++;
}

/* A merge may have read the block before its damage, and then replaces it. Only then may the scrubber find
 * nothing, and another block is hit. */
static void rebuild_await(size_t node, uint64_t rebuilds, enum damage_way way)
{
    for (int tries = 0;; tries++) {
        const uint64_t scrubs = metric_of(node, "tierkv_tiers_warm_scrubs_total");
        WAIT_UNTIL(metric_of(node, "tierkv_rebuilds_total") > rebuilds ||
                   healing_metric(answer.body, "tierkv_tiers_warm_scrubs_total") >= scrubs + 2);
        /* The pass that finds the block starts another at once. Both may end before the resync begins. */
        if (metric_of(node, "tierkv_index_damaged") > 0 ||
            healing_metric(answer.body, "tierkv_rebuilds_total") > rebuilds) {
            WAIT_UNTIL(metric_of(node, "tierkv_rebuilds_total") > rebuilds);
            return;
        }
        if (!damage_index_is_gone(damage_node_of(cluster, node))) {
            fail_msg("the scrubber of n%zu has passed over a damaged block", node);
        }
        print_message("the damaged block of n%zu has gone\n", node);
        assert_in_range(tries, 0, 3);
        assert_true(damage_index(damage_node_of(cluster, node), way, &chance) > 0);
    }
}

/* A node forgets its counts with its state, so they are added up after each calm wave. */
static const char *const counters[] = {"tierkv_tiers_damages_found_total",
                                       "tierkv_tiers_repaired_values_total",
                                       "tierkv_history_damages_total"};
#define COUNTERS_N (sizeof(counters) / sizeof(counters[0]))

static uint64_t counter_sum(size_t counter)
{
    uint64_t sum = 0;

    for (size_t node = 0; node < NODES_N; node++) {
        sum += metric_of(node, counters[counter]);
    }
    return sum;
}

static void wave_run(const struct wave *wave, size_t until)
{
    const size_t first = cluster_wait_leader(cluster) +
                         (wave->begins_with_leader ? 0 : 1 + random_below(&chance, 2));
    const size_t order[NODES_N] = {first % NODES_N, (first + 1) % NODES_N, (first + 2) % NODES_N};
    const uint64_t rebuilds = metric_of(order[0], "tierkv_rebuilds_total");

    places_damage(wave, order, (n_places + until) / 2);
    if (wave->upheaval == REPLACEMENT) {
        const pid_t command = replacement_begin(order[0]);
        places_damage(wave, order, until);
        replacement_end(order[0], command);
    } else if (wave->upheaval != CALM) {
        const enum damage_way way = wave->upheaval == INDEX_FLIPPED ? DAMAGE_FLIP : DAMAGE_ZERO;
        assert_true(damage_index(damage_node_of(cluster, order[0]), way, &chance) > 0);
        count(INDEX, 1);
        places_damage(wave, order, until);
        rebuild_await(order[0], rebuilds, way);
        cluster_node_wait_ready(cluster, order[0]);
    } else {
        places_damage(wave, order, until);
    }
    load_wait(load, 10, WAIT_MS_MAX);
    expect_healed();
}

/* A pack has at least one. */
static size_t values_hit(void)
{
    return hits[WARM_VALUE] + hits[COLD_VALUE] + hits[PACK];
}

/* The nodes must have found and repaired what a calm wave has hit. They miss values that move away in time. */
static void calm_wave_run(const struct wave *wave, size_t until)
{
    const size_t values = values_hit(), history = hits[HISTORY];
    uint64_t counts[COUNTERS_N];

    for (size_t i = 0; i < COUNTERS_N; i++) {
        counts[i] = counter_sum(i);
    }
    wave_run(wave, until);
    for (size_t i = 0; i < COUNTERS_N; i++) {
        counts[i] = counter_sum(i) - counts[i];
        print_message("  %s: %" PRIu64 "\n", counters[i], counts[i]);
    }
    const size_t least = (values_hit() - values) / 2;
    assert_in_range(counts[0], least, UINT32_MAX);
    assert_in_range(counts[1], least, UINT32_MAX);
    assert_true(counts[2] > 0 || hits[HISTORY] - history < 5);
}

/* With the others down, no peer can make up for a bad copy, and memory has nothing. */
static void expect_whole_alone(size_t node)
{
    cluster_node_start(cluster, node);
    eventually(NODE(cluster, node), "GET /key/rot/0001?level=stale", 200, "");
    struct tierkv_client *client = client_open(cluster_address(cluster, node), HTTP_TIMEOUT_MS);
    for (size_t i = 0; i < RECORDS_N / PAGE_N + PAST_N; i++) {
        const enum verdict verdict = i < PAST_N ? record_read(client, TIERKV_LEVEL_STALE, i, true)
                                                : page_read(client, TIERKV_LEVEL_STALE, i - PAST_N);
        if (verdict != RIGHT) {
            fail_msg("n%zu alone fails read %zu with verdict %d: %s", node, i, verdict,
                     tierkv_client_error_text(client));
        }
    }
    tierkv_client_close(client);
    assert_int_equal(metric_of(node, "tierkv_tiers_damages_found_total"), 0);
    cluster_node_kill(cluster, node);
}

static int teardown(void **state)
{
    clients_stop();
    return cluster_teardown(state);
}

TEST_WITH(a_thousand_damaged_places_heal_and_no_client_gets_a_wrong_answer, NULL, teardown)
{
    seed = random_seed();
    random_init(&chance, seed);
    cluster = cluster_start(
        NODES_N, (const char *const[]){CLUSTER_HASTY, "--memory-bytes=256MiB", "--hot-bytes=1MiB",
                                       "--warm-bytes=2MiB", "--cold-segment-bytes=1MiB",
                                       "--history-bytes=32MiB", "--flush-interval=100ms",
                                       "--log-cache-bytes=1MiB", "--log-retained-bytes=4MiB",
                                       "--scrub-interval=700ms", "--scrub-bytes-per-second-max=0",
                                       "--disk-free-bytes-min=0", NULL});
    past_revision = records_put(PAST_N, true);
    records_put(RECORDS_N, false);
    cluster_expect_agreement(cluster);
    for (size_t node = 0; node < NODES_N; node++) {
        WAIT_UNTIL(metric_of(node, "tierkv_tiers_cold_keys") > 0);
    }
    load = load_start(&(struct load_options){.endpoints = cluster_endpoints(cluster),
                                             .n_threads = 2,
                                             .n_keys = 200,
                                             .value_bytes = 200,
                                             .timeout_ms = 5000,
                                             .pause_ms = 20,
                                             .seed = seed});
    assert_int_equal(pthread_create(&reader.thread, NULL, reader_run, NULL), 0);
    reader.runs = true;

    const size_t n_waves = environment_number("TIERKV_ROUNDS", WAVES_N);
    for (size_t i = 0; i < n_waves && i < WAVES_N; i++) {
        const uint64_t began_ms = clock_now_ms();
        (waves[i].upheaval == CALM ? calm_wave_run : wave_run)(&waves[i],
                                                               PLACES_N * (i + 1) / WAVES_N);
        print_message("wave %zu has healed after %" PRIu64 " ms\n", i, clock_now_ms() - began_ms);
        assert_int_equal(reader.verdicts[ABSENT] + reader.verdicts[WRONG], 0);
    }
    clients_stop();
    for (size_t i = 0; i < TARGETS_N; i++) {
        print_message("%4zu %s\n", hits[i], target_names[i]);
        assert_int_not_equal(hits[i], 0);
    }
    print_message(
        "%" PRIu64
        " writes, %zu right reads, %zu unanswered; %zu of %zu reads of a damaged value answered\n",
        load_acknowledged(load), reader.verdicts[RIGHT], reader.verdicts[UNANSWERED],
        n_met_answered, n_met);
    assert_int_equal(reader.verdicts[ABSENT] + reader.verdicts[WRONG], 0);
    assert_true(reader.verdicts[RIGHT] > 0 && n_met_answered > 0);
    /* On a busy machine a peer may be late, so these shares hold only over the whole run. */
    if (n_waves >= WAVES_N) {
        assert_true(reader.verdicts[RIGHT] > reader.verdicts[UNANSWERED]);
        assert_in_range(n_met_answered, n_met - n_met / 20, n_met);
    }

    load_verify(load, cluster_endpoints(cluster));
    cluster_expect_agreement(cluster);
    WAIT_UNTIL(is_healthy());
    for (size_t node = 0; node < NODES_N; node++) {
        load_verify_at(load, cluster_address(cluster, node), TIERKV_LEVEL_STALE);
    }
    cluster_kill(cluster);
    for (size_t node = 0; node < NODES_N; node++) {
        expect_whole_alone(node);
    }
    load_free(load);
    load = NULL;
    cluster_stop(cluster);
}
