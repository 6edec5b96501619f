/* Reads of the past: keys and lists at earlier revisions, and the versions of keys. Most are stale
 * reads, so that each node tells its own history. The chronicle judges them. */
#include "chaos/api_native.h"
#include "chaos/workloads.h"

#define RECENT_REVISIONS 300
#define CLAIM_READS      8

/* Where the node says that the history begins. 0: it does not say. */
static uint64_t oldest_claimed(struct client *client, const char *key)
{
    char path[KEY_BYTES + 64];

    snprintf(path, sizeof(path), "/history/%s?limit=1&level=stale", key);
    return client_request(client, &(struct request){.path = path, .stays = true}) == 200
               ? (uint64_t)json_integer_value(json_object_get(client_json(client), "oldest"))
               : 0;
}

/* Reads the key where the history begins, and at some later revisions. */
static void claim_try(struct client *client, const char *key, uint64_t newest)
{
    const uint64_t oldest = oldest_claimed(client, key);
    struct query query = {.key = key, .is_stale = true, .revision = oldest};
    struct reading reading;

    client->api = &api_native;
    for (int i = 0;
         oldest != 0 && oldest <= newest && i < CLAIM_READS && store_read(client, &query, &reading);
         i++) {
        query.revision = oldest + client_below(client, newest - oldest + 1);
    }
}

static void turn(struct client *client)
{
    const uint64_t newest = chronicle_newest();
    const bool is_recent = newest > RECENT_REVISIONS && !client_one_in(client, 4);
    char key[KEY_BYTES];
    const struct query query = {
        .key = key,
        .is_prefix = client_one_in(client, 2),
        .is_stale = !client_one_in(client, 4),
        .revision = newest - client_below(client, is_recent ? RECENT_REVISIONS : newest + 1)};
    struct reading reading;

    chronicle_some_key(&client->random, key);
    if (client_one_in(client, 4)) {
        claim_try(client, key, newest);
        return;
    }
    if (client->api->family == FAMILY_CONSUL || query.revision == 0 || client_one_in(client, 3)) {
        api_native_versions(client, key, query.is_stale);
        return;
    }
    if (query.is_prefix) {
        snprintf(key, sizeof(key), ACCOUNTS_KEYS);
    }
    if (store_read(client, &query, &reading) && query.is_prefix) {
        accounts_judge(&reading, true);
    }
}

const struct workload workload_past = {.n_clients = 2, .pause_ms = 100, .turn = turn};
