/* Reads of the past: keys and lists at earlier revisions, and the versions of keys. Most are stale
 * reads, so that each node tells its own history. The chronicle judges them. */
#include "chaos/api_native.h"
#include "chaos/workloads.h"

#define RECENT_REVISIONS 300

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
