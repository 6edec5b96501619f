/* Serves /status as JSON, and /metrics in Prometheus's text format. */
#include "api/ops/status.h"

#include "api/ops/damage.h"
#include "api/ops/probes.h"
#include "api/ops/quotas.h"
#include "base/clock.h"
#include "base/utf8.h"
#include "core/storage/backups.h"
#include "core/storage/leftovers.h"
#include "core/watch/host_counts.h"
#include "front/http/endpoint.h"
#include "front/http/probe_checks.h"
#include "front/http/respond.h"
#include "front/loop/caller.h"
#include "front/loop/range_cache.h"
#include "runtime/log.h"
#include "runtime/metrics_system.h"
#include "security/tls/tls.h"
#include "tiers/kept.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static json_t *hex(uint64_t value)
{
    return json_sprintf("%016" PRIx64, value);
}

static json_t *tiers_json(const struct tiers_stats *stats)
{
    json_t *object = json_object();

#define X(name, kind, help) json_object_set_new(object, #name, json_integer(stats->name));
    TIERS_STATS(X)
#undef X
    return object;
}

static json_t *raft_json(const struct replica_status *status)
{
    json_t *object = json_object();

    json_object_set_new(object, "commit_index", json_integer(status->commit_index));
    json_object_set_new(object, "applied_index", json_integer(status->applied_index));
    json_object_set_new(object, "first_log_index", json_integer(status->first_log_index));
    json_object_set_new(object, "last_log_index", json_integer(status->last_log_index));
    json_object_set_new(object, "log_bytes", json_integer(status->log_bytes));
    json_object_set_new(object, "last_contact_ms", json_integer(status->last_contact_ms));
    json_object_set_new(object, "caught_up", json_boolean(status->caught_up));
    json_object_set_new(object, "too_far_behind", json_boolean(status->too_far_behind));
    json_object_set_new(object, "no_space", json_boolean(status->no_space));
    json_object_set_new(object, "followers_full", json_boolean(status->followers_full));
    return object;
}

static void readiness_add(json_t *object, const struct replica_status *status)
{
    const enum replica_obstacle obstacle = probes_obstacle_first(status, 0);

    json_object_set_new(object, "ready", json_boolean(obstacle == REPLICA_OBSTACLES_N));
    if (obstacle != REPLICA_OBSTACLES_N) {
        char cause[REPLICA_REFUSAL_BYTES];
        snprintf(cause, sizeof(cause), "%s", replica_obstacle_cause(status, obstacle));
        /* The message may contain a file path that is not UTF-8. */
        utf8_repair(cause, strlen(cause));
        json_object_set_new(
            object, "not_ready",
            json_pack("{ss ss}", "reason", replica_obstacle_name(obstacle), "message", cause));
    }
}

/* Returns the disk's size and free space as JSON, or NULL if they are unknown. */
static json_t *disk_json(enum metrics_disk disk)
{
    const struct metrics_disk_space space = metrics_disk_space(disk);

    if (space.size_bytes == 0) {
        return NULL;
    }
    return json_pack("{sI sI}", "free_bytes", (json_int_t)space.free_bytes, "size_bytes",
                     (json_int_t)space.size_bytes);
}

/* Returns the fields that say who this node is, and to which cluster it belongs. Anybody may read
 * them, because a node without credentials must recognize its cluster's successor. */
static json_t *identity_json(const struct front_server *server, const struct replica_status *status)
{
    json_t *object = json_object();

    json_object_set_new(object, "id", json_string(server->options.name));
    json_object_set_new(object, "incarnation", hex(replica_incarnation(server->options.replica)));
    json_object_set_new(object, "run", hex(status->run));
    json_object_set_new(object, "cluster_id", hex(status->cluster_id));
    json_object_set_new(object, "raft_address", json_string(status->raft_address));
    json_object_set_new(object, "leader", json_string(status->leader_http_address));
    json_object_set_new(object, "members", json_integer(status->n_members));
    readiness_add(object, status);
    if (status->origin_id != 0) {
        json_object_set_new(object, "origin_id", hex(status->origin_id));
    }
    if (status->rival.cluster_id != 0) {
        json_object_set_new(object, "other_cluster",
                            json_pack("{so ss}", "cluster_id", hex(status->rival.cluster_id),
                                      "address", status->rival.address));
    }
    return object;
}

void status_identity_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct replica_status status;

    replica_status(loop->server->options.replica, &status);
    respond_object(req, loop, identity_json(loop->server, &status), JSON_INDENT(2));
}

/* Returns the object "history" of /status, or NULL if this node keeps no history. */
static json_t *history_json(const struct replica_status *status)
{
    if (status->history_oldest == 0 && !status->history_copying) {
        return NULL;
    }
    return json_pack("{sI sI sI sb sI}", "oldest", (json_int_t)status->history_oldest, "oldest_ms",
                     (json_int_t)status->history_oldest_ms, "bytes",
                     (json_int_t)status->history_bytes, "copying", status->history_copying,
                     "copied_bytes", (json_int_t)status->history_copied_bytes);
}

static void import_add(json_t *object, const struct replica_status *status)
{
    const char *state = status->import.is_running   ? "running"
                        : status->import.is_aborted ? "aborted"
                                                    : "done";
    if (status->import.source[0] != '\0') {
        json_object_set_new(object, "import",
                            json_pack("{ss ss sI sI}", "state", state, "source",
                                      status->import.source, "began_ms",
                                      (json_int_t)status->import.began_ms, "revision",
                                      (json_int_t)status->import.ended));
    }
}

static void copy_add(void *object, const struct replica_copy *copy)
{
    if (json_object_get(object, "copies") == NULL) {
        json_object_set_new(object, "copies", json_array());
    }
    json_array_append_new(json_object_get(object, "copies"),
                          json_pack("{ss sI sI sI}", "source", copy->name, "revision",
                                    (json_int_t)copy->revision, "other_revision",
                                    (json_int_t)copy->other_revision, "time_ms",
                                    (json_int_t)copy->time_ms));
}

static json_t *status_json(const struct report *report)
{
    struct front_server *server = report->loop->server;
    struct tiers_stats stats;
    struct replica_status status;
    struct tiers_position applied, durable;

    replica_status(server->options.replica, &status);
    tiers_stats(server->options.tiers, &stats);
    tiers_position_applied(server->options.tiers, &applied);
    tiers_position_durable(server->options.tiers, &durable);
    json_t *object = identity_json(server, &status);
    json_object_set_new(object, "version", json_string(TIERKV_VERSION));
    json_object_set_new(object, "cluster_version", json_integer(status.cluster_version));
    json_object_set_new(object, "empty", json_boolean(status.empty));
    json_object_set_new(object, "founder", json_string(status.founder));
    json_object_set_new(object, "joins_as_observer", json_boolean(status.joins_as_observer));
    json_object_set_new(object, "awaits_restore", json_boolean(status.awaits_restore));
    json_object_set_new(object, "role", json_string(replica_role_name(status.role)));
    json_object_set_new(object, "term", json_integer(status.term));
    json_object_set_new(object, "uptime_ms", json_integer(clock_now_ms() - server->started_ms));
    json_object_set_new(object, "revision", json_integer(applied.revision));
    json_object_set_new(object, "applied_index", json_integer(applied.index));
    json_object_set_new(object, "state_hash", hex(applied.state_hash));
    json_object_set_new(object, "durable_index", json_integer(durable.index));
    json_object_set_new(object, "clock_skew_ms", json_integer(status.clock_skew_ms));
    json_object_set_new(object, "state_differs", json_boolean(status.state_differs));
    import_add(object, &status);
    /* jansson adds no field for NULL, which means that there are no leftovers. */
    json_object_set_new(object, "leftovers", leftovers_json());
    replica_copies(server->options.replica, copy_add, object);
    json_object_set_new(object, "erasures", json_integer(status.erasures));
    json_object_set_new(object, "erasures_pending", json_integer(status.erasures_pending));
    json_object_set_new(object, "watchers", json_integer(atomic_load(&server->waiters)));
    json_object_set_new(object, "disks",
                        json_pack("{so* so*}", "data", disk_json(METRICS_DISK_DATA), "cold",
                                  disk_json(METRICS_DISK_COLD)));
    const int64_t expiry_s = tls_expiry_s(server->options.tls);
    if (expiry_s != INT64_MAX) {
        json_object_set_new(object, "certificate_expires_ms", json_integer(expiry_s * 1000));
    }
    json_object_set_new(object, "auth_enabled", json_boolean(loop_grants(report->loop)->enabled));
    json_object_set_new(object, "quotas", quotas_json(server->options.replica));
    json_object_set_new(object, "history", history_json(&status));
    json_object_set_new(object, "raft", raft_json(&status));
    json_object_set_new(object, "damage", damage_json(report, &status, &stats));
    json_object_set_new(object, "tiers", tiers_json(&stats));
    return object;
}

/* ---- Metrics ---- */

static void render_tiers(struct text *text, struct tiers *tiers)
{
    struct tiers_stats stats;
    char name[80];

    tiers_stats(tiers, &stats);
#define X(field, kind, help)                                                                       \
    snprintf(name, sizeof(name), "tierkv_tiers_" #field "%s", #kind[0] == 'c' ? "_total" : "");    \
    metrics_render_one(text, name, #kind, help, (double)stats.field);
    TIERS_STATS(X)
#undef X
    struct tiers_kept_status kept;
    tiers_kept_count(tiers, &kept);
    metrics_render_one(text, "tierkv_history_kept_versions", "gauge",
                       "Overwritten versions that wait to be written to the history",
                       (double)kept.n);
}

static void render_obstacles(struct text *text, const struct replica_status *status)
{
    for (enum replica_obstacle obstacle = 0; obstacle < REPLICA_OBSTACLES_N; obstacle++) {
        char name[80];
        snprintf(name, sizeof(name), "tierkv_not_ready{reason=\"%s\"}",
                 replica_obstacle_name(obstacle));
        metrics_render_one(text, name, "gauge", "1 if /readyz fails for this reason",
                           replica_is_held_up(status, obstacle));
    }
}

static void render_agreement(struct text *text, const struct replica_status *status)
{
    metrics_render_one(
        text, "tierkv_clock_skew_seconds", "gauge",
        "This node's clock is at least this far ahead of most members; negative if behind",
        (double)status->clock_skew_ms / 1000);
    metrics_render_one(text, "tierkv_state_differs", "gauge",
                       "1 if the hash of this node's data differs from the majority's",
                       status->state_differs);
    metrics_render_one(text, "tierkv_two_clusters", "gauge",
                       "1 if this cluster has split into two running clusters",
                       status->rival.cluster_id != 0);
}

static void render_raft(struct text *text, const struct replica_status *status)
{
    metrics_render_one(text, "tierkv_raft_term", "gauge", "Current term", (double)status->term);
    metrics_render_one(text, "tierkv_raft_leader", "gauge", "1 if this node is the leader",
                       status->role == REPLICA_LEADER);
    metrics_render_one(text, "tierkv_raft_observer", "gauge", "1 if this node is an observer",
                       status->role == REPLICA_OBSERVER);
    metrics_render_one(text, "tierkv_raft_commit_index", "gauge",
                       "Index of the last committed log entry", (double)status->commit_index);
    metrics_render_one(text, "tierkv_raft_applied_index", "gauge",
                       "Index of the last applied log entry", (double)status->applied_index);
    metrics_render_one(text, "tierkv_raft_log_bytes", "gauge", "Memory of the Raft log",
                       (double)status->log_bytes);
    metrics_render_one(text, "tierkv_raft_last_contact_seconds", "gauge",
                       "Time since the last message from the leader",
                       (double)status->last_contact_ms / 1000);
    metrics_render_one(text, "tierkv_raft_operations_waiting", "gauge",
                       "Writes, consistent reads and member changes in progress",
                       (double)status->proposals_waiting);
    metrics_render_one(text, "tierkv_raft_commands_total", "counter",
                       "Writes that this node proposed as the leader",
                       (double)status->entries_appended);
    metrics_render_one(text, "tierkv_raft_entries_total", "counter",
                       "Log entries that this node proposed as the leader",
                       (double)status->batches_appended);
    metrics_render_one(text, "tierkv_raft_proposed_bytes_total", "counter",
                       "Bytes of proposed log entries before compression",
                       (double)status->proposed_bytes);
    metrics_render_one(text, "tierkv_raft_proposed_log_bytes_total", "counter",
                       "Bytes of proposed log entries after compression",
                       (double)status->proposed_log_bytes);
    metrics_render_one(text, "tierkv_raft_read_rounds_total", "counter",
                       "Times that the leader asked a quorum to confirm reads",
                       (double)status->read_rounds);
    metrics_render_one(text, "tierkv_raft_elections_total", "counter",
                       "Elections that this node won", (double)status->elections);
    metrics_render_one(text, "tierkv_peer_checksum_errors_total", "counter",
                       "Connections with peers that ended because damaged bytes arrived",
                       (double)status->damaged_connections);
}

static void render_budget(struct text *text, const struct front_server *server)
{
    const struct budget *budget = server->budget;
    const size_t used = budget_used(budget), cached = range_cache_budget_bytes(server->range_cache);

    metrics_render_one(text, "tierkv_range_cache_bytes", "gauge",
                       "Memory of cached lists and ranges",
                       (double)range_cache_bytes(server->range_cache));
    metrics_render_one(text, "tierkv_buffers_bytes", "gauge", "Memory that requests hold",
                       used > cached ? (double)(used - cached) : 0);
    metrics_render_one(text, "tierkv_buffers_limit_bytes", "gauge", "The setting buffers_bytes_max",
                       (double)budget_max(budget));
    metrics_render_one(text, "tierkv_buffers_wanted_bytes", "gauge",
                       "Memory that the next request in the queue for buffers needs",
                       (double)budget_wanted(budget));
}

static void render_history(struct text *text, const struct replica_status *status)
{
    metrics_render_one(text, "tierkv_history_bytes", "gauge",
                       "Bytes of earlier versions on the cold disk; 0 if none are kept",
                       (double)status->history_bytes);
    metrics_render_one(text, "tierkv_history_oldest_revision", "gauge",
                       "The history has all changes from this revision on",
                       (double)status->history_oldest);
    metrics_render_one(text, "tierkv_history_copying", "gauge",
                       "1 until this node has copied the older history from other members",
                       status->history_copying);
    metrics_render_one(text, "tierkv_history_received_bytes_total", "counter",
                       "Bytes of history received from other members",
                       (double)status->history_received_bytes);
    metrics_render_one(text, "tierkv_history_failing", "gauge",
                       "1 if the history cannot be written; the log says why",
                       status->history_failing);
    metrics_render_one(text, "tierkv_erasures_pending", "gauge",
                       "Runs of tierkv erase whose data may still be on this node's disks",
                       (double)status->erasures_pending);
}

static void render_identity(struct text *text, const char *member,
                            const struct replica_status *status)
{
    char name[160];

    metrics_render_one(text, "tierkv_build_info{version=\"" TIERKV_VERSION "\"}", "gauge",
                       "Version of the server", 1);
    snprintf(name, sizeof(name), "tierkv_member_info{member=\"%s\",cluster_id=\"%016" PRIx64 "\"}",
             member, status->cluster_id);
    metrics_render_one(text, name, "gauge", "Name of this node, and its cluster", 1);
}

/* Writes one member's sample of the gauge `family`. Writes nothing for the leader itself, and for
 * members that are still joining. */
static void render_peer(struct text *text, const struct replica_status *status,
                        const struct replica_member *member, const char *family, const char *help,
                        uint64_t value)
{
    char name[160];

    if (member->raft_id != status->leader_id && member->role != REPLICA_MEMBER_SPARE &&
        *member->name != '\0') {
        snprintf(name, sizeof(name), "%s{member=\"%s\",role=\"%s\"}", family, member->name,
                 member->role == REPLICA_MEMBER_VOTER ? "voter" : "observer");
        metrics_render_one(text, name, "gauge", help, (double)value);
    }
}

static void render_members(struct text *text, const struct replica_status *status)
{
    const struct replica_member *end = status->members + status->n_members;

    metrics_render_one(text, "tierkv_raft_voters", "gauge", "Members with a vote",
                       (double)status->n_voters);
    if (status->role != REPLICA_LEADER) {
        return;
    }
    metrics_render_one(text, "tierkv_raft_voters_answering", "gauge",
                       "Voters that answer this leader, itself included",
                       (double)status->n_voters_answering);
    for (const struct replica_member *member = status->members; member < end; member++) {
        render_peer(text, status, member, "tierkv_peer_up",
                    "1 if the peer has answered this leader within an election timeout",
                    member->answers);
    }
    for (const struct replica_member *member = status->members; member < end; member++) {
        render_peer(text, status, member, "tierkv_peer_lag_entries",
                    "Committed log entries that the peer has not confirmed to this leader",
                    replica_member_lag(member, status->commit_index));
    }
}

static void render_hosts(struct text *text, struct watcher_registry *registry)
{
    static const char *const names[] = {[HOST_COUNTS_FAILING] = "tierkv_hosts{state=\"failing\"}",
                                        [HOST_COUNTS_BEHIND] = "tierkv_hosts{state=\"behind\"}",
                                        [HOST_COUNTS_SILENT] = "tierkv_hosts{state=\"silent\"}",
                                        [HOST_COUNTS_OK] = "tierkv_hosts{state=\"ok\"}"};
    size_t counts[HOST_COUNTS_STATES];
    const bool is_known = host_counts_take(registry, clock_now_ms(), counts);

    for (size_t i = 0; is_known && i < HOST_COUNTS_STATES; i++) {
        metrics_render_one(text, names[i], "gauge",
                           "Processes of tierkv sync, render and exec that watch this node",
                           (double)counts[i]);
    }
}

static void render_backups(struct text *text, const struct backups *backups)
{
    if (backups != NULL) {
        metrics_render_one(text, "tierkv_backup_timestamp_seconds", "gauge",
                           "Unix time at which this node last sent a complete backup; 0 if never",
                           (double)backups_last_s(backups));
    }
}

/* Writes all metrics. Anybody may read them on the metrics port (the setting metrics_listen), so no
 * sample may name a key, a service or a user. The names of quota rules do appear as labels. */
static void render_all(struct text *text, struct front_server *server)
{
    struct replica_status status;

    replica_status(server->options.replica, &status);
    metrics_render(text);
    render_tiers(text, server->options.tiers);
    render_raft(text, &status);
    render_identity(text, server->options.name, &status);
    render_members(text, &status);
    render_obstacles(text, &status);
    render_agreement(text, &status);
    render_history(text, &status);
    render_backups(text, server->options.backups);
    damage_render(text, server->options.tiers, &status);
    quotas_render(text, server->options.replica);
    tls_metrics_render(server->options.tls, text);
    metrics_render_one(text, "tierkv_watch_waiting", "gauge", "Requests that wait for changes",
                       (double)atomic_load(&server->waiters));
    render_hosts(text, server->watcher_registry);
    render_budget(text, server);
    metrics_system_render(text);
    metrics_render_one(text, "tierkv_log_lines_dropped_total", "counter",
                       "Log lines dropped because the log's output was blocked",
                       (double)log_dropped());
}

json_t *status_with_metrics(struct loop *loop, const struct caller *caller)
{
    json_t *object = status_json(&(struct report){.loop = loop, .caller = caller});
    struct text text = {0};

    render_all(&text, loop->server);
    json_object_set_new(object, "metrics", json_stringn(text.bytes, text.n));
    free(text.bytes);
    return object;
}

void status_report(struct report *report)
{
    static const struct parameter known[] = {{"metrics", PARAMETER_FLAG, 0, 0, 0, NULL}};
    static const struct parameter_list parameters = {"metrics and node", known, 1};
    bool wants_metrics = false;

    if (!report_query_read(report, &parameters, &wants_metrics, sizeof(wants_metrics), NULL)) {
        return;
    }
    json_t *object =
        wants_metrics ? status_with_metrics(report->loop, report->caller) : status_json(report);
    report_object(report, object, JSON_INDENT(2));
}

/* Checks the query of /metrics. Scrapers that were set up for etcd or Consul may name the format. */
static bool metrics_query_check(const char *query, size_t n, char error_text[URI_ERROR_BYTES])
{
    if (h2o_memis(query, n, H2O_STRLIT("format=prometheus"))) {
        return true;
    }
    if (text_begins(query, n, "format=")) {
        snprintf(error_text, URI_ERROR_BYTES, "the only query with a format is format=prometheus");
        return false;
    }
    return parameters_parse_none("format", query, n, error_text);
}

void status_metrics_endpoint(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t query = parts_query(req);
    char error_text[URI_ERROR_BYTES];
    struct text *text = endpoint_text_new(req);

    if (!metrics_query_check(query.base, query.len, error_text)) {
        respond_error(req, loop, 400, "invalid_query", error_text, RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    render_all(text, loop->server);
    endpoint_send(req, loop, 200, METRICS_CONTENT_TYPE, text->bytes, text->n);
}

/* ---- The separate metrics port (the setting metrics_listen) ---- */

int status_open_page(struct front_server *server, const char *path, const char *query,
                     struct text *body)
{
    if (strcmp(path, "/metrics") == 0) {
        char error_text[URI_ERROR_BYTES];
        if (!metrics_query_check(query, strlen(query), error_text)) {
            text_add_string(body, error_text);
            text_add_string(body, "\n");
            return 400;
        }
        render_all(body, server);
        return 200;
    }
    if (strcmp(path, "/livez") == 0) {
        return probe_livez_page(query, body);
    }
    if (strcmp(path, "/readyz") == 0) {
        return probe_readyz_page(server, query, body);
    }
    if (strcmp(path, "/health") == 0) {
        const char *text;
        const int status =
            probe_checks_health(server->options.replica, query, strlen(query), &text);
        text_add_string(body, text);
        return status;
    }
    if (probe_checks_is_single(path, strlen(path))) {
        return probe_checks_run(server->options.replica, path, strlen(path), body);
    }
    text_add_string(body, "metrics_listen serves only /metrics, /health, /livez and /readyz\n");
    return 404;
}
