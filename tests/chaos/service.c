/* See service.h. */
#include "chaos/service.h"

#include "chaos/nodes.h"
#include "chaos/workloads.h"

static void api_expect(struct client *client, const char *key)
{
    const struct change change = {.key = key, .value = "1"};
    struct watch watch = {.key = key, .after = chronicle_newest(), .duration_ms = 100};

    NODES_UNTIL(store_write(client, &change, 1, NULL) == OUTCOME_DONE, "n%zu takes a write by %s",
                client->node, client->api->name);
    NODES_UNTIL(watch_hears(client, &watch), "a watch of n%zu by %s tells of a write", client->node,
                client->api->name);
}

void service_expect(struct client *client)
{
    const struct request redirected = {.method = "PUT",
                                       .path = "/key/redirected",
                                       .body = "1",
                                       .headers = {"tierkv-forward: false"}};
    static unsigned n_keys;
    char key[KEY_BYTES];

    for (size_t node = 0; node < hosts_count(); node++) {
        client->node = node;
        NODES_UNTIL(client_request(client, &redirected) == 200,
                    "a redirect of n%zu leads to the leader", node);
        for (size_t api = 0; api < APIS_N; api++) {
            snprintf(key, sizeof(key), KEYS "served/%u", n_keys++);
            client->api = apis[api];
            api_expect(client, key);
        }
    }
}
