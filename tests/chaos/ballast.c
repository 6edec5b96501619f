/* Large values that overflow the tiny tiers and the history, and reads of them from the cold tier.
 * Their writes also show the disturbances that the cluster goes on. */
#include "chaos/nodes.h"
#include "chaos/workloads.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define KEYS_N          64
#define VALUE_BYTES_MAX (2 * BALLAST_BYTES / KEYS_N)
#define SAMPLE_N        8
#define HURRIED_MS      10

static _Atomic uint64_t written_bytes, goal_bytes, n_writes;

uint64_t ballast_written(void)
{
    return written_bytes;
}

void ballast_hurry_until(uint64_t bytes)
{
    goal_bytes = bytes;
}

void ballast_expect_readable(struct client *client)
{
    char key[KEY_BYTES];
    struct reading reading;

    client->api = &api_native;
    for (size_t i = 0; i < KEYS_N; i += KEYS_N / SAMPLE_N) {
        snprintf(key, sizeof(key), BALLAST_KEYS "%02zu", i);
        NODES_UNTIL(store_read(client, &(struct query){.key = key}, &reading),
                    "a value can be read that two healthy nodes have");
    }
}

void ballast_read_stale(struct client *client)
{
    char key[KEY_BYTES];
    struct reading reading;

    client->api = &api_native;
    for (size_t i = 0; i < KEYS_N; i++) {
        snprintf(key, sizeof(key), BALLAST_KEYS "%02zu", i);
        NODES_UNTIL(store_read(client, &(struct query){.key = key, .is_stale = true}, &reading),
                    "a node reads its own values");
    }
}

static bool write_one(struct client *client)
{
    const size_t size = 2 + client_below(client, VALUE_BYTES_MAX);
    char key[KEY_BYTES], *value = malloc(size);

    assert_non_null(value);
    random_text(random_next(&client->random), value, size);
    snprintf(key, sizeof(key), BALLAST_KEYS "%02" PRIu64, n_writes++ % KEYS_N);
    /* The test's requests for etcd are small. */
    client->api = client_one_in(client, 4) ? &api_consul : &api_native;
    const bool is_done =
        store_write(client, &(struct change){.key = key, .value = value}, 1, NULL) == OUTCOME_DONE;
    written_bytes += is_done ? size : 0;
    free(value);
    return is_done;
}

static void turn(struct client *client)
{
    char key[KEY_BYTES];
    struct reading reading;

    if (written_bytes >= goal_bytes && client_one_in(client, 2)) {
        snprintf(key, sizeof(key), BALLAST_KEYS "%02" PRIu64, client_below(client, KEYS_N));
        store_read(client, &(struct query){.key = key, .is_stale = client_one_in(client, 2)},
                   &reading);
        return;
    }
    /* A client in a hurry stays with a node that works. */
    while (write_one(client) && written_bytes < goal_bytes && client_pause(client, HURRIED_MS)) {
    }
}

const struct workload workload_ballast = {.n_clients = 3, .pause_ms = 300, .turn = turn};
