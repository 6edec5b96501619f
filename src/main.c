/* tierkvd: the composition root. Reads the configuration, opens the parts from
 * the disk upwards, waits for a signal, and closes them from the network
 * downwards.
 *
 *   settings ▶ data directory ▶ tiers ▶ replica ▶ front loops ▶ DNS ▶ checker ▶ joiner
 *
 * If the state is damaged and there are other members, a rebuild takes the place of the tiers and all behind them.
 * The node then starts anew. Damage that is found later closes the node, and leads to the same start.
 *
 * A part that cannot go on (a failed fsync, a damaged log) ends the process at
 * once with status 1: what was acknowledged is in the logs of a majority, and
 * flushing once more might make things worse. The first SIGTERM or SIGINT
 * drains, a second one ends the process at once. */
#include "api/etcd/call.h"
#include "api/etcd/rpc.h"
#include "api/routes.h"
#include "base/clock.h"
#include "base/number.h"
#include "cluster/replica/rebuild.h"
#include "cluster/replica/replica.h"
#include "core/checks/checker.h"
#include "core/monitor/monitor.h"
#include "core/storage/backups.h"
#include "core/storage/storage.h"
#include "core/watch/feed.h"
#include "front/server/server.h"
#include "front/server/stand_by.h"
#include "node/addresses.h"
#include "node/boot_id.h"
#include "node/damage_note.h"
#include "node/datadir.h"
#include "node/dns_service.h"
#include "node/joining.h"
#include "node/lookout.h"
#include "node/memory.h"
#include "node/mending.h"
#include "node/node.h"
#include "node/rejoin.h"
#include "node/restore.h"
#include "node/tracing.h"
#include "runtime/access_trace/trace.h"
#include "runtime/crash.h"
#include "runtime/listeners.h"
#include "runtime/log.h"
#include "runtime/service.h"
#include "runtime/settings/config.h"
#include "runtime/signals.h"
#include "tiers/repair.h"
#include "tiers/tiers.h"

#include <errno.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EXIT_USAGE 2

/* Beside client connections: files of the log and the cold tier, peers, rings,
 * event loops, DNS, and this many runs of health checks. */
#define DESCRIPTORS_RESERVED 512
#define CHECK_RUNS_RESERVED  64

#define ERROR_TEXT_BYTES 512
#define DAMAGED_DRAIN_MS 200
#define ASK_PAUSE_MS     1000

static struct stand_by stand_by;

/* --------------------------------------------------------------------------
 * events of the parts */

/* Whether the running node has found its state damaged, and notes that. A sole member serves what it can read, so it
 * gets here only when a part has stopped. */
static bool is_to_rebuild(void *context)
{
    struct node *node = context;
    if (node->replica == NULL || !node->damage.is_found) {
        return false;
    }
    if (replica_has_wrong_data(node->replica)) {
        service_fail(node->damage.part, mending_advice(node->damage.reason, true));
    }
    damage_note_keep(&node->damage);
    return node->damage.is_kept;
}

/* A process that began with a rebuild asks until a leader answers: if the node was removed, `rejoin` takes the place
 * of the rebuild. A later removal holds until the next start, as for any node. */
static bool must_reopen(void *context)
{
    struct node *node = context;
    if (node->standing == MEMBERSHIP_UNKNOWN && clock_now_ms() - node->asked_ms >= ASK_PAUSE_MS) {
        node->standing = rejoin_ask(&node->config, &node->joining.node_client);
        node->asked_ms = clock_now_ms();
    }
    return node->standing == MEMBERSHIP_NONE || is_to_rebuild(node);
}

/* As /readyz says. */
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

/* -------------------------------------------------------------------------------------
 * starting */

/* As many connections as were asked for must fit. A number that nobody asked
 * for is lowered. */
static int descriptors_open(struct node *node)
{
    const struct config *config = &node->config;
    const uint64_t limit = descriptors_raise();
    node->connections_max = (uint32_t)config->connections_max;
    if (limit >= config->connections_max + DESCRIPTORS_RESERVED) {
        return 0;
    }
    const bool is_default = config->sources[CONFIG_SETTING_connections_max] == CONFIG_FROM_DEFAULT;
    const uint64_t needed =
        is_default ? 2 * DESCRIPTORS_RESERVED : config->connections_max + DESCRIPTORS_RESERVED;
    if (limit < needed) {
        char reason[ERROR_TEXT_BYTES];
        snprintf(reason, sizeof(reason),
                 "the limit of open files is %llu, but %s needs at least %llu; raise it with "
                 "ulimit -n, or with LimitNOFILE= of systemd",
                 (unsigned long long)limit, is_default ? "a node" : "connections_max",
                 (unsigned long long)needed);
        return node_fail("too few file descriptors", reason);
    }
    node->connections_max = (uint32_t)(limit - DESCRIPTORS_RESERVED);
    log_warning("connections_max lowered to what the limit of open files allows",
                LOG_U64("connections_max", node->connections_max), LOG_U64("limit", limit));
    return 0;
}

/* The settings that are lists of numbers. The configuration has checked them. */
static int figures_read(struct node *node)
{
    if (!tiers_cost_tiers_parse(node->config.tier_prices, &node->tier_prices) ||
        !tiers_cost_tiers_parse(node->config.tier_latencies, &node->tier_latencies)) {
        return node_fail("tier_prices or tier_latencies", "not three decimal numbers");
    }
    return 0;
}

static bool may_rebuild(struct node *node);

/* For a step of the start that has met damage. */
static int fail_damaged(struct node *node, const char *what, const char *reason)
{
    node_on_damaged(node, what, reason);
    return START_DAMAGED;
}

static int tiers_open_by_settings(struct node *node)
{
    const struct storage_place place = {.warm_path = node->datadir.warm_path,
                                        .cold_path = node->datadir.cold_path,
                                        .hot_bytes = node->memory.hot.bytes,
                                        .dirty_bytes_max = node_dirty_bytes_max(node),
                                        .cold_chore = node_directory_sign_later,
                                        .on_damaged = node_on_damaged,
                                        .context = node};
    char error_text[ERROR_TEXT_BYTES] = "";
    const int result =
        storage_open(&node->storage, &node->config, &place, error_text, sizeof(error_text));
    if (result != 0) {
        return result == STORAGE_DAMAGED ? fail_damaged(node, "tiers not opened", error_text)
                                         : node_fail("tiers not opened", error_text);
    }
    if (tiers_index_is_damaged(node->storage.tiers) && may_rebuild(node)) {
        return fail_damaged(node, "tiers not opened",
                            "a block or an item of data.mdb fails its check");
    }
    if (datadir_adopt(&node->datadir, error_text, sizeof(error_text)) != 0) {
        log_warning("directories not marked as this node's", LOG_TEXT("reason", error_text));
    }
    if (node->config.history_remove && node->config.history_bytes == 0 &&
        datadir_history_remove(&node->datadir, error_text, sizeof(error_text)) != 0) {
        log_warning("history not removed", LOG_TEXT("reason", error_text));
    }
    return 0;
}

/* -------------------------------------------------------------------------------------
 * a state from another node */

static void on_changes(void *context, const struct tiers_record *const *records, size_t n,
                       uint64_t revision, const struct tiers_record *const *formers,
                       size_t n_formers)
{
    feed_put(((struct node *)context)->feed, records, n, revision, formers, n_formers);
}

static void on_erased(void *context, uint64_t revision, const void *from, size_t from_len,
                      const void *to, size_t to_len)
{
    const struct range_keys keys = {from, to, from_len, to_len};
    erased_add(feed_erased(((struct node *)context)->feed), revision, &keys);
}

static bool may_rebuild(struct node *node)
{
    const struct replica_options options = node_replica_options(node);
    return rebuild_is_possible(&options);
}

static int rebuild_open(struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    log_error("the state is damaged: this node gets a new one from another member",
              LOG_TEXT("reason", node->damage.reason));
    (void)storage_close(&node->storage);
    const struct replica_options options = node_replica_options(node);
    /* Opening would make a new index in the place of a missing one, and repeat a crash (runtime/crash.c). */
    const bool may_open =
        !storage_lacks_index(node->datadir.warm_path, error_text, sizeof(error_text)) &&
        strstr(node->damage.reason, "crashed while it read the index") == NULL;
    node->rebuild =
        rebuild_start(&options, may_open ? node->datadir.warm_path : NULL, node->datadir.cold_path);
    if (node->rebuild == NULL) {
        return node_fail("rebuild not started", "out of memory or threads");
    }
    return stand_by_start(&stand_by, node->rebuild, node->addresses.http.listen,
                          node->addresses.metrics.listen, node->protection.tls, error_text,
                          sizeof(error_text)) == 0
               ? 0
               : node_fail("clients cannot be served", error_text);
}

static int replica_open(struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    node->feed = feed_new(node_http_loops(node));
    if (node->feed == NULL) {
        return node_fail("raft not started", "out of memory or descriptors");
    }
    struct replica_options options = node_replica_options(node);
    options.on_changes = on_changes;
    options.on_compacted = etcd_call_compacted;
    options.on_erased = on_erased;
    if (replica_start(&options, &node->replica, error_text, sizeof(error_text)) != 0) {
        return rebuild_is_needed(&options) || node->damage.is_found
                   ? fail_damaged(node, "raft not started", error_text)
                   : node_fail("raft not started", error_text);
    }
    node->signs_later = !node_directory_sign(node);
    listeners_close(&node->addresses.raft.reserved);
    storage_lead_to(&node->storage, node->replica);
    joining_await_objection(&node->joining, node->replica);
    return 0;
}

static int backups_open_for(struct node *node)
{
    const struct backups_options options = {.tiers = node->storage.tiers,
                                            .version = TIERKV_VERSION,
                                            .node = replica_name(node->replica),
                                            .keep_ms = (uint32_t)node->config.backup_keep};
    return backups_open(&options, &node->backups) == 0
               ? 0
               : node_fail("backups not prepared", "out of memory");
}

static int http_open(struct node *node)
{
    const struct config *config = &node->config;
    char error_text[ERROR_TEXT_BYTES] = "";
    const bool serves = !replica_has_wrong_data(node->replica);
    const struct http_server_options options = {
        .listen = node->addresses.http.listen,
        .etcd_listen = serves ? node->addresses.etcd.listen : "",
        .second_listen = node->addresses.consul.listen,
        .metrics_listen = node->addresses.metrics.listen,
        .loops = node_http_loops(node),
        .connections_max = node->connections_max,
        .requests_in_flight_max = (uint32_t)config->requests_in_flight_max,
        .streams_max = (uint32_t)config->http2_streams_max,
        .watches_max = (uint32_t)config->watches_max,
        .leaderless_ms_max = 3 * (uint32_t)config->election_timeout,
        .max_value_bytes = config->max_value_bytes,
        .max_body_bytes = config->max_body_bytes,
        .request_timeout_ms = (uint32_t)config->request_timeout,
        .idle_timeout_ms = (uint32_t)config->idle_timeout,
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
        .feed = node->feed,
        .naming = replica_naming(node->replica),
        .replica = node->replica,
        .tiers = node->storage.tiers,
        .backups = node->backups,
        .tier_prices = node->tier_prices,
        .tier_latencies = node->tier_latencies,
    };
    if (http_server_start(&options, &node->http, error_text, sizeof(error_text)) != 0) {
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
    node->monitor = monitor_start(node->replica, node->storage.tiers);
    return node->monitor != NULL ? 0 : node_fail("monitor not started", "out of memory or threads");
}

static int dns_open(struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    return dns_service_open(&node->dns, node->config.dns_listen, node->config.datacenter,
                            node->replica, node->protection.trusts_all, error_text,
                            sizeof(error_text)) == 0
               ? 0
               : node_fail("DNS queries cannot be served", error_text);
}

/* Health checks also get the descriptors that clients cannot use. */
static int checker_open(struct node *node)
{
    const uint64_t spare = descriptors_raise() - node->connections_max - DESCRIPTORS_RESERVED;
    node->checker = checker_start(node->replica, node->config.check_networks,
                                  CHECK_RUNS_RESERVED + spare / CHECKER_RUN_DESCRIPTORS,
                                  node->config.election_timeout);
    return node->checker != NULL
               ? 0
               : node_fail("health checks not started", "out of memory or descriptors");
}

static int joining_open(struct node *node)
{
    const char *reason;
    if (joining_start(&node->joining, node->replica, node->addresses.http_told,
                      node->addresses.raft_told, node->addresses.etcd_told, &reason) != 0) {
        return node_fail("joining not started", reason);
    }
    node->lookout = lookout_start(node->replica, &node->joining.node_client, &node->config);
    return node->lookout != NULL ? 0 : node_fail("lookout not started", "out of memory");
}

static int node_state_open(struct node *node)
{
    const int result = tiers_open_by_settings(node);
    return result == 0 ? replica_open(node) : result;
}

static int state_open_for_mending(void *context, struct tiers **ret_tiers,
                                  struct replica **ret_replica)
{
    struct node *node = context;
    const int result = node_state_open(node);
    *ret_tiers = node->storage.tiers;
    *ret_replica = node->replica;
    return result;
}

/* Before any client is served. */
static void node_state_close(void *context)
{
    struct node *node = context;
    if (node->replica != NULL) {
        storage_lead_to(&node->storage, NULL);
        replica_stop(node->replica);
    }
    feed_free(node->feed);
    (void)storage_close(&node->storage);
    node->replica = NULL;
    node->feed = NULL;
}

static struct mending mending_of(struct node *node)
{
    return (struct mending){.config = &node->config,
                            .datadir = &node->datadir,
                            .damage = &node->damage,
                            .state_open = state_open_for_mending,
                            .state_close = node_state_close,
                            .context = node};
}

/* Acts on known damage and on the setting `salvage`. A member of a cluster must keep the state of the others. */
static int state_prepare(struct node *node)
{
    const struct mending mending = mending_of(node);
    const char *salvage = node->config.salvage;
    const bool is_noted = damage_note_open(&node->damage, &node->datadir);
    if ((is_noted || storage_lacks_index(node->datadir.warm_path, node->damage.reason,
                                         sizeof(node->damage.reason))) &&
        may_rebuild(node)) {
        return START_DAMAGED;
    }
    if (node->damage.is_kept) {
        return START_DAMAGED; /* It has stopped this process's engine, and would do so again */
    }
    if ((is_noted || strcmp(salvage, "on") == 0) && !may_rebuild(node) &&
        mending_reindex(&mending) < 0) {
        return -1;
    }
    if (strcmp(salvage, "off") == 0) {
        return 0;
    }
    if (may_rebuild(node)) {
        log_warning("salvage is ignored: this node heals from other members");
        return 0;
    }
    return mending_salvage(&mending, &node->follows_salvage);
}

static int state_open_once(struct node *node)
{
    const int result = state_prepare(node);
    return result == 0 ? node_state_open(node) : result;
}

static int state_open_mended(struct node *node)
{
    const struct mending mending = mending_of(node);
    log_error("the state is damaged: this node checks its index",
              LOG_TEXT("reason", node->damage.reason));
    node_state_close(node);
    const int mended = mending_reindex(&mending);
    const int result = mended == 0 ? state_open_once(node) : START_DAMAGED;
    return result == START_DAMAGED
               ? node_fail(node->damage.part, mending_advice(node->damage.reason, mended >= 0))
               : result;
}

/* 0, -1 or START_STOPPED. */
static int node_open(struct node *node)
{
    memory_share(&node->config, node_http_loops(node), &node->memory);
    if (figures_read(node) != 0 || descriptors_open(node) != 0 || node_directory_open(node) != 0 ||
        node_ports_open(node) != 0 || node_trace_open(node) != 0) {
        return -1;
    }
    int result = state_open_once(node);
    if (result == START_DAMAGED && may_rebuild(node)) {
        return rebuild_open(node);
    }
    if (result == START_DAMAGED) {
        result = state_open_mended(node);
    }
    node->standing = MEMBERSHIP_MEMBER;
    node->follows_salvage = false;
    if (result != 0) {
        return result;
    }
    if (backups_open_for(node) != 0 || monitor_open(node) != 0 || http_open(node) != 0) {
        return -1;
    }
    if (replica_has_wrong_data(node->replica)) {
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

/* -------------------------------------------------------------------------------------
 * stopping */

/* Closes what is open, from the network downwards. -1: the last flush failed.
 */
static int node_close(struct node *node, bool is_final)
{
    int result = 0;
    stand_by_stop(&stand_by);
    node->rebuilds += rebuild_stop(node->rebuild);
    node->rebuild = NULL;
    checker_stop(node->checker);
    /* First, while clients can still be told the new leader. */
    if (node->replica != NULL && node->http != NULL) {
        replica_hand_over(node->replica);
    }
    /* Requests that wait for a damaged state are better off at another member. */
    const uint64_t drain_ms = node->damage.is_found
                                  ? number_least(node->config.drain_timeout, DAMAGED_DRAIN_MS)
                                  : node->config.drain_timeout;
    storage_closing(&node->storage, node->config.drain_timeout);
    if (node->http != NULL) {
        http_server_stop(node->http, (uint32_t)drain_ms);
    }
    monitor_stop(node->monitor);
    dns_service_close(&node->dns);
    joining_stop(&node->joining, is_final);
    lookout_stop(node->lookout);
    node->lookout = NULL;
    const bool has_run = node->replica != NULL;
    if (has_run) {
        storage_lead_to(&node->storage, NULL);
        replica_stop(node->replica);
    }
    checker_free(node->checker);
    http_server_free(node->http);
    backups_close(node->backups);
    feed_free(node->feed);
    int error = storage_close(&node->storage);
    if (node->damage.is_found && has_run) {
        damage_note_keep(&node->damage); /* The log has all that was not flushed */
    } else if (error != 0) {
        result = node_fail("last flush failed", tiers_strerror(error));
    }
    protection_close(&node->protection);
    if (node->datadir_opened) {
        datadir_close(&node->datadir);
    }
    addresses_release(&node->addresses);
    node->checker = NULL;
    node->monitor = NULL;
    node->http = NULL;
    node->feed = NULL;
    node->backups = NULL;
    node->replica = NULL;
    node->datadir_opened = false;
    node->signs_later = false;
    return result;
}

/* Runs the node, as often as it has to start anew. -1: it could not start, or its last flush
 * failed. */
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
        const int opened = node_open(node);
        if (opened < 0) {
            node_close(node, false);
            return -1;
        }
        bool again = opened != START_STOPPED && service_run(&service);
        int result = node_close(node, !again);
        if (!again || result != 0) {
            return result;
        }
    }
}

int main(int argc, char **argv)
{
    static struct node node = {.storage.mutex = PTHREAD_MUTEX_INITIALIZER};
    enum config_action action;
    char error_text[ERROR_TEXT_BYTES] = "";
    if (config_load(&node.config, argc, argv, &action, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "%stierkvd: %s\n", service_logs_to_journal() ? "<3>" : "", error_text);
        config_close(&node.config);
        return EXIT_USAGE;
    }
    if (action != CONFIG_RUN) {
        if (action == CONFIG_HELP || action == CONFIG_HELP_ALL) {
            config_help(stdout, action == CONFIG_HELP_ALL);
        } else if (action == CONFIG_VERSION) {
            puts("tierkvd " TIERKV_VERSION);
        } else {
            config_print(&node.config, stdout);
        }
        config_close(&node.config);
        return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    service_log_open(&node.config);
    crash_open(TIERKV_VERSION);
    signals_open();
    log_start();
    int result = node_run(&node, argc, argv);
    access_trace_close(node.trace);
    if (result == 0) {
        log_info("stopped");
    }
    pthread_mutex_destroy(&node.storage.mutex);
    config_close(&node.config);
    log_flush();
    return result == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
