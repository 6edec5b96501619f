/* Leases with a key each. No lease ends early, and each ends some time.
 *
 * A lease lasts for its TTL from the moment when the client sent the last request that granted or
 * renewed it. An answer that calls it over, and arrives before then, is wrong on any machine. */
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/workloads.h"

#include <inttypes.h>

#define LEASED_KEYS KEYS "leased/"
#define ROUNDING_US 5000 /* Nodes count in milliseconds */

struct holding {
    struct lease lease;
    char key[KEY_BYTES];
    bool has_key;
    uint64_t renewed_us;
};

static void over_judge(const struct client *client, const struct holding *holding, const char *what)
{
    const uint64_t now_us = clock_now_us();

    if (now_us + ROUNDING_US < holding->renewed_us + holding->lease.ttl_s * UINT64_C(1000000)) {
        report_finding("a lease ends early",
                       "%s of %u s was granted or renewed after %.3f s, but %s by %s through n%zu "
                       "called it over by %.3f s",
                       holding->lease.id, holding->lease.ttl_s, report_seconds(holding->renewed_us),
                       what, client->api->name, client->node, report_seconds(now_us));
    }
}

/* These three return whether the lease may still last. */

static bool attach(struct client *client, struct holding *holding)
{
    const struct change change = {.key = holding->key, .value = "1", .lease = &holding->lease};
    const enum outcome outcome = store_write(client, &change, 1, NULL);

    if (outcome == OUTCOME_REFUSED) {
        over_judge(client, holding, "a write");
    }
    holding->has_key = outcome == OUTCOME_DONE;
    return outcome != OUTCOME_REFUSED;
}

static bool renew(struct client *client, struct holding *holding)
{
    const uint64_t sent_us = clock_now_us();
    const enum outcome outcome = client->api->lease_renew(client, &holding->lease);

    if (outcome == OUTCOME_REFUSED) {
        over_judge(client, holding, "a renewal");
    } else if (outcome == OUTCOME_DONE) {
        holding->renewed_us = sent_us;
        report_count(SECTION_JUDGED, "renewals of leases", 1);
    }
    return outcome != OUTCOME_REFUSED;
}

static bool look(struct client *client, const struct holding *holding)
{
    struct reading reading;

    if (holding->has_key && store_read(client, &(struct query){.key = holding->key}, &reading) &&
        reading.n == 0) {
        over_judge(client, holding, "a read of its key");
        return false;
    }
    return true;
}

static void turn(struct client *client)
{
    struct holding holding = {.lease.ttl_s = 2 + (unsigned)client_below(client, 3),
                              .renewed_us = clock_now_us()};

    if (!client->api->lease_grant(client, &holding.lease)) {
        return;
    }
    report_count(SECTION_JUDGED, "leases", 1);
    snprintf(holding.key, KEY_BYTES, LEASED_KEYS "%" PRIu64, holding.renewed_us);
    store_choose_in_family(client);
    bool lasts = renew(client, &holding);
    store_choose_in_family(client);
    lasts = lasts && attach(client, &holding);
    /* Some are renewed for a while, some are watched while they run out, and some are revoked. */
    const bool is_renewed = !client_one_in(client, 3);
    for (uint64_t n = client_below(client, is_renewed ? 6 : 16);
         n > 0 && lasts && client_pause(client, 300); n--) {
        store_choose_in_family(client);
        lasts = is_renewed && client_one_in(client, 2) ? renew(client, &holding)
                                                       : look(client, &holding);
    }
    if (lasts && client_one_in(client, 2)) {
        client->api->lease_revoke(client, &holding.lease);
    }
}

static void end(struct client *client)
{
    const struct query query = {.key = LEASED_KEYS, .is_prefix = true};
    struct reading reading;

    NODES_UNTIL(store_read(client, &query, &reading) && reading.n == 0,
                "leases end that nobody renews");
}

const struct workload workload_leases = {.n_clients = 4, .pause_ms = 700, .turn = turn, .end = end};
