/* See trial.h. */
#include "chaos/trial.h"

#include "chaos/workloads.h"
#include "lib/hosts.h"
#include "lib/wait.h"

#define ON_HOSTS_TIMEOUT_MS 1000 /* Most nodes are silent for a client whose host is cut off */

static const struct workload *const workloads[] = {&workload_registers, &workload_accounts,
                                                   &workload_locks, &workload_followers, NULL};
static struct cluster *tried;
static struct client own;

void trial_begin(struct cluster *cluster, size_t n_nodes, uint64_t seed, bool on_hosts)
{
    struct random random;

    random_init(&random, seed);
    report_open();
    report_begin_round(cluster_folder(cluster));
    store_forget();
    client_prepare(NULL);
    client_try(cluster, n_nodes, on_hosts ? ON_HOSTS_TIMEOUT_MS : CLIENT_TIMEOUT_MS);
    client_hurry_all(UINT32_MAX);
    client_open(&own, 0, random_next(&random));
    tried = cluster;
    workloads_start(workloads, &own, &random, on_hosts ? n_nodes : 0);
}

void trial_wait(uint64_t n)
{
    const uint64_t writes = report_total(SECTION_WRITES, NULL) + n;
    const uint64_t transfers = report_total(SECTION_JUDGED, "transfers") + n / 5;

    WAIT_UNTIL(report_total(SECTION_WRITES, NULL) >= writes &&
               report_total(SECTION_JUDGED, "transfers") >= transfers);
}

void trial_wait_breach(void)
{
    WAIT_UNTIL(registers_seek_breach());
}

uint64_t trial_put(void)
{
    const struct change change = {.key = KEYS "put", .value = "1"};
    uint64_t revision = 0;

    store_choose(&own);
    WAIT_UNTIL(store_write(&own, &change, 1, &revision) == OUTCOME_DONE);
    return revision;
}

void trial_kill(size_t node)
{
    cluster_node_kill(tried, node);
    client_node_ended(node);
}

void trial_watch(size_t node, uint64_t after)
{
    own.node = node;
    followers_catch_up(&own, after);
}

static void trial_close(void)
{
    client_close(&own);
    tried = NULL;
}

uint64_t trial_end(void)
{
    workloads_stop();
    workloads_end(&own);
    chronicle_judge();
    trial_close();
    report_print();
    return report_total(SECTION_FINDINGS, NULL) + report_total(SECTION_JUDGED, REGISTERS_UNDECIDED);
}

int trial_teardown(void **state)
{
    if (hosts_count() > 0) {
        hosts_heal();
    }
    if (tried != NULL) {
        workloads_stop();
        trial_close();
    }
    cluster_use_program(NULL);
    return cluster_teardown(state);
}
