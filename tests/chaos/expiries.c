/* Keys with a time to live. None ends early, and each ends some time, whatever the nodes' clocks say.
 *
 * A key lasts for its TTL from the moment when the client sent the write. The first client's keys
 * outlast the round, so that it keeps looking at all of them. */
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/workloads.h"

#include <inttypes.h>

#define BRIEF_KEYS    KEYS "brief/"
#define LASTING_KEYS  KEYS "lasting/"
#define LASTING_TTL_S 1800 /* More than a round, and less than a step of a clock */
#define LASTING_MAX   64
/* A new leader may take the time from its wall clock if that nearly agrees. */
#define MARGIN_US 100000

struct expiry {
    char key[KEY_BYTES];
    unsigned ttl_s;
    uint64_t sent_us;
};

/* Of the first client; and of the main thread, once that has stopped. */
static struct expiry lasting[LASTING_MAX];
static size_t n_lasting;

static bool write_key(struct client *client, struct expiry *ret_expiry)
{
    const bool is_lasting = client->number == 0;

    ret_expiry->ttl_s = is_lasting ? LASTING_TTL_S : 2 + (unsigned)client_below(client, 3);
    ret_expiry->sent_us = clock_now_us();
    snprintf(ret_expiry->key, KEY_BYTES, "%s%zu/%" PRIu64, is_lasting ? LASTING_KEYS : BRIEF_KEYS,
             client->number, ret_expiry->sent_us);
    const struct change change = {.key = ret_expiry->key, .value = "1", .ttl_s = ret_expiry->ttl_s};
    client->api = &api_native;
    if (store_write(client, &change, 1, NULL) != OUTCOME_DONE) {
        return false;
    }
    report_count(SECTION_JUDGED, "keys with a ttl", 1);
    return true;
}

/* Returns whether the key may still be there. */
static bool look(struct client *client, const struct expiry *expiry)
{
    struct reading reading;

    if (!store_read(client, &(struct query){.key = expiry->key}, &reading) || reading.n > 0) {
        return true;
    }
    const uint64_t now_us = clock_now_us();
    if (now_us + MARGIN_US < expiry->sent_us + expiry->ttl_s * UINT64_C(1000000)) {
        report_finding("a key with a ttl ends early",
                       "%s was written for %u s after %.3f s, but a read by %s through n%zu "
                       "missed it by %.3f s",
                       expiry->key, expiry->ttl_s, report_seconds(expiry->sent_us),
                       client->api->name, client->node, report_seconds(now_us));
    }
    return false;
}

static void turn(struct client *client)
{
    struct expiry brief;

    if (client->number == 0) {
        if (n_lasting < LASTING_MAX && client_one_in(client, 2)) {
            n_lasting += write_key(client, &lasting[n_lasting]);
        } else if (n_lasting > 0) {
            look(client, &lasting[client_below(client, n_lasting)]);
        }
        return;
    }
    bool lasts = write_key(client, &brief);
    for (uint64_t n = client_below(client, 16); n > 0 && lasts && client_pause(client, 300); n--) {
        store_choose(client);
        lasts = look(client, &brief);
    }
}

static void end(struct client *client)
{
    const struct query query = {.key = BRIEF_KEYS, .is_prefix = true};
    struct reading reading;

    NODES_UNTIL(store_read(client, &query, &reading) && reading.n == 0, "keys with a ttl end");
    for (size_t i = 0; i < n_lasting && !nodes_hang(); i++) {
        look(client, &lasting[i]);
    }
}

const struct workload workload_expiries = {
    .n_clients = 3, .pause_ms = 500, .turn = turn, .end = end};
