/* See round.h. */
#include "chaos/round.h"

#include "chaos/chronicle.h"
#include "chaos/clocks.h"
#include "chaos/disturbances.h"
#include "chaos/foreign.h"
#include "chaos/line.h"
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/service.h"
#include "chaos/workloads.h"
#include "lib/hosts.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

static const struct workload *const workloads[] = {&workload_registers, &workload_accounts,
                                                   &workload_locks,     &workload_leases,
                                                   &workload_expiries,  &workload_watches,
                                                   &workload_past,      &workload_ballast,
                                                   &workload_backups,   NULL};

/* Repeats a request of the administrator that may be repeated. */
static void administer(struct client *client, const char *method, const char *path,
                       const char *body)
{
    const struct request request = {.method = method, .path = path, .body = body};

    NODES_UNTIL(client_request(client, &request) == 200, "%s %s", method, path);
}

/* Clients are the user "app", by certificate or by token. */
static void users_add(struct client *admin)
{
    admin->node = 0;
    administer(admin, "PUT", "/roles/app",
               "{\"grants\":[{\"prefix\":\"\","
               "\"allow\":[\"read\",\"write\",\"watch\",\"lock\"]}]}");
    administer(admin, "PUT", "/users/app", "{\"roles\":[\"app\"]}");
    administer(admin, "POST", "/users/app/tokens", "{\"secret\":\"" CLIENT_TOKEN "\"}");
}

static void expect_achievements(const uint64_t writes_before[APIS_N])
{
    for (size_t api = 0; api < APIS_N; api++) {
        if (report_total(SECTION_WRITES, apis[api]->name) == writes_before[api]) {
            report_finding("clients achieved nothing", "no write by %s was acknowledged",
                           apis[api]->name);
        }
    }
}

static void disturb(uint64_t seed, struct random *random, struct client *client)
{
    uint64_t writes[APIS_N];

    for (size_t api = 0; api < APIS_N; api++) {
        writes[api] = report_total(SECTION_WRITES, apis[api]->name);
    }
    workloads_start(workloads, client, random, 0);
    disturbances_run(random_hash(seed), ROUND_MS);
    workloads_stop();
    report_note("the clients have stopped");
    expect_achievements(writes);
}

bool round_run(uint64_t seed, const char *folder, const struct round_options *options)
{
    struct random random;
    struct client client;

    random_init(&random, seed);
    if (!hosts_open(options->n_voters + 1) || !nodes_open(&random, folder, round_is_secure(seed))) {
        return false;
    }
    clocks_open(folder);
    line_open(options->round_trip_ms / 2);
    nodes_found();
    if (round_is_secure(seed) && !nodes_hang()) {
        users_add(nodes_admin());
    }
    client_open(&client, 0, random_next(&random));
    if (!nodes_hang()) {
        disturb(seed, &random, &client);
        service_expect(&client);
        workloads_end(&client);
        nodes_expect_agreement();
    }
    nodes_close();
    foreign_judge();
    backups_restore();
    foreign_judge();
    chronicle_judge();
    report_note("the round is over");
    return true;
}
