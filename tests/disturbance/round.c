/* See round.h. */
#include "disturbance/round.h"

#include "disturbance/chronicle.h"
#include "disturbance/disturbances.h"
#include "disturbance/nodes.h"
#include "disturbance/report.h"
#include "disturbance/workloads.h"
#include "lib/hosts.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

#define THREADS_MAX 64

static const struct workload *const workloads[] = {
    &workload_registers, &workload_accounts, &workload_locks,   &workload_leases,
    &workload_watches,   &workload_past,     &workload_ballast, &workload_backups};
#define WORKLOADS_N (sizeof(workloads) / sizeof(workloads[0]))

struct thread {
    pthread_t id;
    const struct workload *workload;
    struct client client;
};

static struct thread threads[THREADS_MAX];
static size_t n_threads;

static void *thread_run(void *argument)
{
    struct thread *thread = argument;

    while (client_pause(&thread->client, thread->workload->pause_ms)) {
        store_choose(&thread->client);
        thread->workload->turn(&thread->client);
    }
    client_close(&thread->client);
    return NULL;
}

static void threads_start(struct random *random)
{
    for (size_t i = 0; i < WORKLOADS_N; i++) {
        for (size_t number = 0; number < workloads[i]->n_clients; number++) {
            assert_true(n_threads < THREADS_MAX);
            struct thread *thread = &threads[n_threads++];
            thread->workload = workloads[i];
            client_open(&thread->client, number, random_next(random));
            assert_int_equal(pthread_create(&thread->id, NULL, thread_run, thread), 0);
        }
    }
}

static void threads_stop(void)
{
    client_stop_all();
    for (size_t i = 0; i < n_threads; i++) {
        pthread_join(threads[i].id, NULL);
    }
}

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

/* Every node takes a write in every API, and its watches tell of it. */
static void expect_service(struct client *client)
{
    for (size_t node = 0; node < NODES_N; node++) {
        for (size_t api = 0; api < APIS_N; api++) {
            char key[KEY_BYTES];
            snprintf(key, sizeof(key), KEYS "end/%zu/%zu", node, api);
            const struct change change = {.key = key, .value = "1"};
            const uint64_t before = chronicle_newest();
            struct watch watch = {.key = key, .after = before, .duration_ms = 100};
            client->node = node;
            client->api = apis[api];
            NODES_UNTIL(store_write(client, &change, 1, NULL) == OUTCOME_DONE,
                        "n%zu takes a write by %s", node, apis[api]->name);
            NODES_UNTIL(watch_hears(client, &watch), "a watch of n%zu by %s tells of a write", node,
                        apis[api]->name);
        }
    }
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
    for (size_t i = 0; i < WORKLOADS_N; i++) {
        if (workloads[i]->begin != NULL) {
            workloads[i]->begin(client);
        }
    }
    threads_start(random);
    disturbances_run(random_hash(seed), ROUND_MS);
    threads_stop();
    report_note("the clients have stopped");
    expect_achievements(writes);
}

bool round_run(uint64_t seed, const char *folder)
{
    struct random random;
    struct client client;

    random_init(&random, seed);
    if (!hosts_open(NODES_N) || !nodes_open(&random, folder, round_is_secure(seed))) {
        return false;
    }
    nodes_found();
    if (round_is_secure(seed) && !nodes_hang()) {
        users_add(nodes_admin());
    }
    client_open(&client, 0, random_next(&random));
    if (!nodes_hang()) {
        disturb(seed, &random, &client);
        expect_service(&client);
        for (size_t i = 0; i < WORKLOADS_N; i++) {
            if (workloads[i]->end != NULL) {
                workloads[i]->end(&client);
            }
        }
        nodes_expect_agreement();
    }
    nodes_close();
    backups_restore();
    chronicle_judge();
    report_note("the round is over");
    return true;
}
