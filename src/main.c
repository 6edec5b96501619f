/* The main program of tierkvd. Reads the settings, opens the node's parts in the order below, and
 * waits for a signal. Then closes the parts, from the network down to the disk.
 *
 *   settings ▶ data directory ▶ tiers ▶ Raft replica ▶ HTTP server ▶ DNS ▶ health checks
 *   ▶ joining the cluster
 *
 * A node that finds damaged data closes and opens again, within the same process. node/triage.h
 * then decides what to do about the damage.
 *
 * A part that cannot continue (after a failed fsync, or with a damaged log) ends the process at
 * once with status 1. Acknowledged writes are safe in the logs of a majority, and another flush
 * might make things worse.
 *
 * The first SIGTERM or SIGINT lets the running requests finish. A second signal ends the process at
 * once.
 */
#include "api/etcd/call.h"
#include "api/etcd/rpc.h"
#include "api/ops/bill.h"
#include "api/routes.h"
#include "base/number.h"
#include "cluster/replica/replica.h"
#include "core/checks/checker.h"
#include "core/monitor/monitor.h"
#include "core/storage/backups.h"
#include "core/storage/policy_guard.h"
#include "core/watch/feed.h"
#include "front/server/server.h"
#include "front/server/stand_by.h"
#include "node/dns_service.h"
#include "node/joining/rival_search.h"
#include "node/memory/memory.h"
#include "node/memory/memory_governor.h"
#include "node/placement.h"
#include "node/tracing.h"
#include "node/triage.h"
#include "runtime/access_trace/trace.h"
#include "runtime/crash.h"
#include "runtime/listeners.h"
#include "runtime/log.h"
#include "runtime/service.h"
#include "runtime/settings/config.h"
#include "runtime/signals.h"
#include "tiers/lmdb_version.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#define EXIT_USAGE 2

#define ERROR_TEXT_BYTES 512
#define DAMAGED_DRAIN_MS 200

/* The process's services. They run on top of the storage engine and the Raft replica; these two are
 * kept in struct node. */
static struct {
    struct triage triage;
    struct stand_by stand_by;
    struct feed *feed; /* Passes changes from the replica to the HTTP server's watches */
    struct backups *backups;
    struct monitor *monitor;
    struct front_server *http;
    struct memory_governor *governor;
    struct dns_service dns;
    struct checker *checker;
    struct rival_search *rival_search;
    struct tiers_cost_tiers tier_prices, tier_latencies;
} program;

/* ---- Callbacks that the node's parts and the main loop call ---- */

static void on_changes(void *, const struct tiers_record *const *records, size_t n,
                       uint64_t revision, const struct tiers_record *const *formers,
                       size_t n_formers)
{
    feed_put(program.feed, records, n, revision, formers, n_formers);
}

static void on_erased(void *, uint64_t revision, const void *from, size_t from_len, const void *to,
                      size_t to_len)
{
    const struct range_keys keys = {from, to, from_len, to_len};
    erased_add(feed_erased(program.feed), revision, &keys);
}

/* Does the main thread's periodic work. Returns true if the node has to close and open again. */
static bool must_reopen(void *context)
{
    const struct node *node = context;
    if (node->state == NODE_SERVING) {
        tracing_describe(node->trace, node->storage.tiers);
        front_server_tiers_measure(program.http);
    }
    return triage_turn(&program.triage);
}

/* Whether the node can serve, by the same test as the /readyz endpoint. */
static bool is_ready(void *context)
{
    const struct node *node = context;
    struct replica_status status;
    if (node->replica == NULL) {
        return false;
    }
    replica_status(node->replica, &status);
    for (enum replica_obstacle obstacle = 0; obstacle < REPLICA_OBSTACLES_N; obstacle++) {
        if (replica_is_held_up(&status, obstacle)) {
            return false;
        }
    }
    return true;
}

/* ---- Opening the node's parts ---- */

/* Chooses the numbers of event loops and connections, and divides the memory among the node's
 * parts. */
static int sizes_choose(struct node *node)
{
    const struct config *config = &node->config;
    const struct capacity_limits limits = {.cores = capacity_cores(""),
                                           .memory_bytes = memory_bytes_of(config),
                                           .descriptors = node_descriptors_raise()};
    char error_text[ERROR_TEXT_BYTES] = "";
    if (capacity_compute(config, &limits, &node->capacity, error_text, sizeof(error_text)) != 0) {
        return node_fail("too few file descriptors", error_text);
    }
    if (memory_check(config, node->capacity.loops, error_text, sizeof(error_text)) != 0) {
        return node_fail("too little memory", error_text);
    }
    memory_share(config, node->capacity.loops, &node->memory);
    const bool has_memory_size = config->memory_bytes != 0 || config->hot_bytes == 0;
    bill_process_set(
        &(struct bill_process){.memory_bytes = has_memory_size ? limits.memory_bytes : 0,
                               .parts = memory_parts_set(config),
                               .write_bytes_max = config_write_bytes_max(config),
                               .loops = node->capacity.loops});
    if (node->capacity.connections_max < config->connections_max) {
        log_warning("connections_max lowered to what the limit of open files allows",
                    LOG_U64("connections_max", node->capacity.connections_max),
                    LOG_U64("limit", limits.descriptors));
    }
    return 0;
}

/* Parses the settings tier_prices and tier_latencies. config_load has already validated both. */
static int parse_tier_costs(struct node *node)
{
    if (!tiers_cost_tiers_parse(node->config.tier_prices, &program.tier_prices) ||
        !tiers_cost_tiers_parse(node->config.tier_latencies, &program.tier_latencies)) {
        return node_fail("tier_prices or tier_latencies", "not three decimal numbers");
    }
    return 0;
}

static int backups_open_for(struct node *node)
{
    const struct backups_options options = {.tiers = node->storage.tiers,
                                            .version = TIERKV_VERSION,
                                            .node = replica_name(node->replica),
                                            .data_directory = node->config.data_dir,
                                            .keep_ms = (uint32_t)node->config.backup_keep};
    program.backups = backups_open(&options);
    return program.backups != NULL ? 0 : node_fail("backups not prepared", "out of memory");
}

static int http_open(struct node *node)
{
    const struct config *config = &node->config;
    char error_text[ERROR_TEXT_BYTES] = "";
    const bool serves = node->state == NODE_SERVING;
    const struct front_server_options options = {
        .listen = node->addresses.http.listen,
        .etcd_listen = serves ? node->addresses.etcd.listen : "",
        .second_listen = node->addresses.consul.listen,
        .metrics_listen = node->addresses.metrics.listen,
        .loops = node->capacity.loops,
        .connections_max = node->capacity.connections_max,
        .requests_in_flight_max = (uint32_t)config->requests_in_flight_max,
        .streams_max = (uint32_t)config->http2_streams_max,
        .watches_max = (uint32_t)config->watches_max,
        .leaderless_ms_max = 3 * config_election_timeout_ms(config),
        .max_value_bytes = config->max_value_bytes,
        .max_body_bytes = config->max_body_bytes,
        .request_timeout_ms = (uint32_t)config->request_timeout,
        .idle_timeout_ms = (uint32_t)config->idle_timeout,
        .idle_grace_ms = config_idle_grace_ms(config),
        .buffers_bytes_max = node->memory.buffers.bytes,
        .console = config->console,
        .forward = config->forward,
        .name = replica_name(node->replica),
        .datacenter = config->datacenter,
        .allowed_origins = config->http_allowed_origins,
        .allowed_hosts = config->http_allowed_hosts,
        .check_networks = config->check_networks,
        .address = node->addresses.http_told,
        .etcd_address = node->addresses.etcd_told,
        .etcd_version = config->etcd_version,
        .dns_listen = config->dns_listen,
        .api = serves ? &api_routes : &api_probes,
        .grpc_api = &etcd_rpc,
        .tls = node->protection.tls,
        .handshakes_per_second_max = (uint32_t)config->handshakes_per_second_max,
        .grants = replica_grants(node->replica),
        .rules = replica_rules(node->replica),
        .trusts_all = node->protection.trusts_all,
        .login_ttl_ms = config->login_ttl,
        .audit = node->protection.audit,
        .trace = node->trace,
        .feed = program.feed,
        .catalog = replica_catalog(node->replica),
        .replica = node->replica,
        .tiers = node->storage.tiers,
        .backups = program.backups,
        .tier_prices = program.tier_prices,
        .tier_latencies = program.tier_latencies,
    };
    if (front_server_start(&options, &program.http, error_text, sizeof(error_text)) != 0) {
        return node_fail("clients cannot be served", error_text);
    }
    addresses_release(&node->addresses);
    if (serves && *node->addresses.etcd.listen != '\0') {
        log_info("clients of etcd are served", LOG_TEXT("etcd", node->addresses.etcd.listen));
    }
    if (serves && *node->addresses.consul.listen != '\0') {
        log_info("clients of Consul are served", LOG_TEXT("consul", node->addresses.consul.listen));
    }
    if (*node->addresses.metrics.listen != '\0') {
        log_info("metrics are served", LOG_TEXT("metrics", node->addresses.metrics.listen));
    }
    return 0;
}

static int monitor_open(struct node *node)
{
    program.monitor =
        monitor_start(node->replica, replica_grants(node->replica), node->storage.tiers);
    if (program.monitor == NULL) {
        return node_fail("monitor not started", "out of memory or threads");
    }
    return 0;
}

static struct memory_governor_clients clients_measure(void *http)
{
    return (struct memory_governor_clients){.buffers_bytes = front_server_buffers_bytes(http),
                                            .socket_bytes = front_server_socket_bytes(http)};
}

static void sockets_limit(void *http, uint64_t bytes)
{
    front_server_sockets_limit(http, bytes);
}

static int governor_open(struct node *node)
{
    const struct memory_governor_options options = {
        .plan = memory_plan_of(&node->config, node->capacity.loops, &node->memory),
        .tiers = node->storage.tiers,
        .clients_measure = clients_measure,
        .sockets_limit = sockets_limit,
        .context = program.http};
    program.governor = memory_governor_start(&options);
    if (program.governor == NULL) {
        return node_fail("memory governor not started", "out of memory or threads");
    }
    return 0;
}

static int dns_open(struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    if (dns_service_open(&program.dns, node->config.dns_listen, node->config.datacenter,
                         node->replica, node->protection.trusts_all, error_text,
                         sizeof(error_text)) != 0) {
        return node_fail("DNS queries cannot be served", error_text);
    }
    return 0;
}

static int checker_open(struct node *node)
{
    program.checker =
        checker_start(node->replica, node->config.check_networks, node->capacity.check_runs_max,
                      config_election_timeout_ms(&node->config));
    if (program.checker == NULL) {
        return node_fail("health checks not started", "out of memory or descriptors");
    }
    return 0;
}

static int joining_open(struct node *node)
{
    const char *reason;
    if (joining_start(&node->joining, node->replica, node->addresses.http_told,
                      node->addresses.raft_told, node->addresses.etcd_told, &reason) != 0) {
        return node_fail("joining not started", reason);
    }
    return 0;
}

static int rival_search_open(struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    const struct rival_search_options options = {.replica = node->replica,
                                                 .node_client = &node->joining.node_client,
                                                 .config = &node->config,
                                                 .http_address = node->addresses.http_told,
                                                 .restored_cluster_id = node->restored_cluster_id};
    if (rival_search_start(&options, &program.rival_search, error_text, sizeof(error_text)) != 0) {
        return node_fail("rival search not started", error_text);
    }
    return 0;
}

static int stand_by_open(struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    program.stand_by = (struct stand_by){.describe = triage_describe, .context = &program.triage};
    if (stand_by_start(&program.stand_by, node->addresses.http.listen,
                       node->addresses.metrics.listen, node->protection.tls, error_text,
                       sizeof(error_text)) != 0) {
        return node_fail("clients cannot be served", error_text);
    }
    return 0;
}

/* Starts the services that the node's state allows. A node serves no keys while it checks or
 * rebuilds its data, or is isolated because its data is wrong. */
static int services_open(struct node *node)
{
    if (node->state == NODE_CHECKING || node->state == NODE_REBUILDING) {
        return stand_by_open(node);
    }
    tracing_describe(node->trace, node->storage.tiers);
    if (node->state == NODE_SERVING && rival_search_open(node) != 0) {
        return -1;
    }
    if (backups_open_for(node) != 0 || monitor_open(node) != 0 || http_open(node) != 0 ||
        governor_open(node) != 0) {
        return -1;
    }
    if (node->state == NODE_ISOLATED) {
        return 0;
    }
    if (dns_open(node) != 0 || checker_open(node) != 0 || joining_open(node) != 0) {
        return -1;
    }
    log_info("ready", LOG_TEXT("http", node->addresses.http.listen),
             LOG_TEXT("http_address", node->addresses.http_told),
             LOG_TEXT("raft", node->addresses.raft.listen),
             LOG_TEXT("raft_address", node->addresses.raft_told),
             LOG_TEXT("node", replica_name(node->replica)),
             LOG_HEX("raft_id", replica_raft_id(node->replica)),
             LOG_TEXT("data_dir", node->config.data_dir), LOG_TEXT("version", TIERKV_VERSION));
    return 0;
}

static enum triage_result node_open(struct node *node)
{
    static const struct replica_options watches = {
        .on_changes = on_changes, .on_compacted = etcd_call_compacted, .on_erased = on_erased};
    node_enter(node, NODE_OPENING);
    if (parse_tier_costs(node) != 0 || sizes_choose(node) != 0) {
        return TRIAGE_FAILED;
    }
    program.feed = feed_new(node->capacity.loops);
    if (program.feed == NULL) {
        return node_fail("raft not started", "out of memory or descriptors");
    }
    const enum triage_result result = triage_open(&program.triage, &watches);
    if (result != TRIAGE_OPEN) {
        return result;
    }
    if (services_open(node) != 0) {
        return TRIAGE_FAILED;
    }
    return TRIAGE_OPEN;
}

/* ---- Closing the node's parts ---- */

/* Closes all open parts, from the network down to the disk. Returns -1 if the last flush failed. */
static int node_close(struct node *node, bool is_final)
{
    int result = 0;
    const bool has_run = node->replica != NULL;
    node_enter(node, NODE_CLOSING);
    stand_by_stop(&program.stand_by);
    triage_close(&program.triage);
    checker_stop(program.checker);
    /* Transfer leadership before the HTTP server stops, so that it can still tell clients the new
     * leader. */
    if (node->replica != NULL && program.http != NULL) {
        replica_hand_over(node->replica);
    }
    /* If the state is damaged, wait only briefly for running requests. Their clients do better to
     * retry at another member. */
    const uint64_t drain_ms = node->damage.finding != DAMAGE_FINDING_NOTHING
                                  ? number_min(node->config.drain_timeout, DAMAGED_DRAIN_MS)
                                  : node->config.drain_timeout;
    storage_closing(&node->storage, node->config.drain_timeout);
    if (program.http != NULL) {
        front_server_stop(program.http, (uint32_t)drain_ms);
    }
    memory_governor_stop(program.governor);
    monitor_stop(program.monitor);
    dns_service_close(&program.dns);
    joining_stop(&node->joining, is_final);
    rival_search_stop(program.rival_search);
    program.rival_search = NULL;
    node_replica_close(node);
    checker_free(program.checker);
    front_server_free(program.http);
    backups_close(program.backups);
    feed_free(program.feed);
    int error = storage_close(&node->storage);
    if (node->damage.finding != DAMAGE_FINDING_NOTHING && has_run) {
        /* Record the damage for the next start. A failed last flush is no error here, because the
         * Raft log has all unflushed changes. */
        damage_note_keep(&node->damage);
    } else if (error != 0) {
        result = node_fail("last flush failed", tiers_strerror(error));
    }
    node_place_close(node);
    program.checker = NULL;
    program.governor = NULL;
    program.monitor = NULL;
    program.http = NULL;
    program.feed = NULL;
    program.backups = NULL;
    node_enter(node, NODE_CLOSED);
    return result;
}

/* Opens, runs and closes the node, and repeats that whenever the node has to restart. Returns -1 if
 * the node could not start, or if its last flush failed. */
static int node_run(struct node *node, int argc, char **argv)
{
    const struct service service = {.config = &node->config,
                                    .argc = argc,
                                    .argv = argv,
                                    .is_ready = is_ready,
                                    .must_reopen = must_reopen,
                                    .apply = node_resize,
                                    .context = node};
    for (;;) {
        const enum triage_result opened = node_open(node);
        if (opened == TRIAGE_FAILED) {
            node_close(node, false);
            return -1;
        }
        bool again = opened == TRIAGE_AGAIN;
        if (opened == TRIAGE_OPEN) {
            again = service_run(&service);
        }
        int result = node_close(node, !again);
        if (!again || result != 0) {
            return result;
        }
    }
}

/* Turns transparent huge pages off for the process, also on a host that gives them unasked. They
 * would make memory resident that nobody has touched, such as most of each connection's buffer. */
static void huge_pages_refuse(void)
{
    (void)prctl(PR_SET_THP_DISABLE, 1ul, 0ul, 0ul, 0ul);
}

/* An entry in .preinit_array runs even before the constructors of libraries, which already allocate
 * memory. */
__attribute__((section(".preinit_array"),
               used)) static void (*const first_step)(void) = huge_pages_refuse;

/* Reads and validates the settings, and loads the placement policy, which may be a shared library.
 * Changes no file. */
static int settings_load(struct node *node, int argc, char **argv, enum config_action *ret_action,
                         char *error_text, size_t error_text_size)
{
    if (config_load(&node->config, argc, argv, ret_action, error_text, error_text_size) != 0) {
        return -1;
    }
    if (*ret_action != CONFIG_RUN && *ret_action != CONFIG_PRINT) {
        return 0;
    }
    return placement_load(node->config.placement, &node->placement, error_text, error_text_size);
}

/* Refuses an unknown LMDB. The engine would do so too, but a start may remove or replace files
 * before it opens the engine. Returns 0 or -1. */
static int lmdb_check(void)
{
    char reason[ERROR_TEXT_BYTES];
    if (tiers_lmdb_version_check(reason, sizeof(reason)) != 0) {
        return node_fail("unknown version of LMDB", reason);
    }
    return 0;
}

/* Puts a placement policy from a library under guard. No library can have the name of a built-in
 * policy. Returns 0 or -1. */
static int placement_guard(struct node *node)
{
    if (node->placement == NULL || tiers_rule_find(node->placement->name) != NULL) {
        return 0;
    }
    node->placement = policy_guard_start(node->placement, node->config.placement);
    if (node->placement == NULL) {
        return node_fail("cannot guard the placement policy", strerror(errno));
    }
    return 0;
}

/* Prints the help, the version or the effective settings, as `action` asks. */
static void print_information(struct config *config, enum config_action action)
{
    if (action == CONFIG_HELP || action == CONFIG_HELP_ALL) {
        config_help(stdout, action == CONFIG_HELP_ALL);
    } else if (action == CONFIG_VERSION) {
        puts("tierkvd " TIERKV_VERSION);
    } else {
        const struct warm_volume volume = warm_volume_measure(config);
        config->warm_bytes = warm_size_choose(config, &volume);
        config_print(config, stdout);
    }
}

int main(int argc, char **argv)
{
    static struct node node = NODE_INITIALIZER;
    enum config_action action;
    char error_text[ERROR_TEXT_BYTES] = "";
    if (settings_load(&node, argc, argv, &action, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "%stierkvd: %s\n", service_logs_to_journal() ? "<3>" : "", error_text);
        config_close(&node.config);
        return EXIT_USAGE;
    }
    if (action != CONFIG_RUN) {
        print_information(&node.config, action);
        config_close(&node.config);
        return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    service_log_open(&node.config);
    crash_open(TIERKV_VERSION);
    signals_open();
    log_start();
    program.triage.node = &node;
    int result = lmdb_check();
    if (result == 0) {
        result = placement_guard(&node);
    }
    if (result == 0) {
        result = addresses_look_up(&node.config);
    }
    if (result == 0) {
        result = node_run(&node, argc, argv);
    } else if (result > 0) {
        result = 0; /* A stop signal during the name lookup is a clean exit */
    }
    policy_guard_stop();
    access_trace_close(node.trace);
    if (result == 0) {
        log_info("stopped");
    }
    config_close(&node.config);
    log_flush();
    return result == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
