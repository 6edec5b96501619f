/* Consul's endpoints that describe the cluster and this node: /v1/status/, /v1/catalog/datacenters,
 * and self, host and members below /v1/agent/. */
#include "api/consul/status.h"

#include "api/consul/answer.h"
#include "api/consul/query.h"
#include "front/http/caller.h"
#include "front/loop/caller.h"
#include "front/loop/newcomer.h"
#include "runtime/address.h"
#include "state/catalog/catalog_txn.h"
#include "state/catalog/registry.h"

#include <inttypes.h>
#include <sys/utsname.h>

/* The version of Consul that this API imitates. Some clients check it. */
#define CONSUL_VERSION  "1.21.0"
#define CONSUL_REVISION "tierkv"
#define SESSION_TTL_MIN 1000000000 /* The shortest TTL that a session may have, in nanoseconds */
#define MEMBER_FAILED   4          /* "failed" in Serf, Consul's membership protocol */

void status_leader_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct replica_status status;
    const char *address = "";

    if (!query_check(req, loop)) {
        return;
    }
    replica_status(loop->server->options.replica, &status);
    const bool has_leader = status.leader_id != 0 && replica_shut_cause(&status) == NULL;
    for (size_t i = 0; i < status.n_members; i++) {
        if (has_leader && status.members[i].raft_id == status.leader_id) {
            address = status.members[i].raft_address;
        }
    }
    answer_value(req, loop, json_string(address));
}

void status_peers_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct replica_status status;

    if (!query_check(req, loop)) {
        return;
    }
    json_t *peers = json_array();
    replica_status(loop->server->options.replica, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        if (status.members[i].role == REPLICA_MEMBER_VOTER) {
            json_array_append_new(peers, json_string(status.members[i].raft_address));
        }
    }
    answer_value(req, loop, peers);
}

static json_t *member_json(const struct loop *loop, const char *name, uint64_t raft_id,
                           const char *raft_address)
{
    struct address address = {.port = 0};
    char id[CATALOG_UUID_BYTES];

    (void)address_parse(raft_address, &address);
    catalog_uuid(raft_id, id);
    json_t *tags = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "role", "consul", "dc",
                             loop->server->options.datacenter, "id", id, "build",
                             CONSUL_VERSION ":" CONSUL_REVISION, "vsn", "2", "segment", "");
    return json_pack("{s:s, s:s, s:i, s:o, s:i}", "Name", name, "Addr", address.host, "Port",
                     (int)address.port, "Tags", tags, "Status", 1);
}

void consul_agent_members_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct replica_status status;
    struct catalog catalog = {0};

    if (newcomer_is(loop)) {
        answer_text(req, loop, 500, "No cluster leader");
        return;
    }
    json_t *members = json_array();
    replica_status(loop->server->options.replica, &status);
    if (loop->server->options.catalog != NULL) {
        catalog_registry_read(loop->server->options.catalog, &catalog);
    }
    for (size_t i = 0; i < status.n_members; i++) {
        const struct replica_member *member = &status.members[i];
        const struct catalog_item *check =
            catalog_find(&catalog, CATALOG_CHECKS, member->name, CATALOG_MEMBER_CHECK);
        json_t *json = member_json(loop, member->name, member->raft_id, member->raft_address);
        if (check != NULL && (check->flags & CATALOG_MEMBER_DOWN) != 0) {
            json_object_set_new(json, "Status", json_integer(MEMBER_FAILED));
        }
        json_array_append_new(members, json);
    }
    catalog_free(&catalog);
    answer_value(req, loop, members);
}

/* GET /v1/agent/host. The go-micro framework calls it to find out which server address is alive. */
void consul_agent_host_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct utsname system = {0};

    (void)uname(&system);
    answer_value(req, loop,
                 json_pack("{s:{s:s, s:s, s:s}}", "Host", "hostname", system.nodename, "os",
                           "linux", "kernelArch", system.machine));
}

void consul_datacenters_endpoint(h2o_req_t *req, struct loop *loop)
{
    answer_value(req, loop, json_pack("[s]", loop->server->options.datacenter));
}

/* Returns the "Stats" object, which `consul info` prints. All its values must be strings. */
static json_t *stats_json(const struct replica_status *status)
{
    return json_pack("{s:{s:s, s:s}, s:{s:o, s:o, s:o, s:o}}", "consul", "server", "true", "leader",
                     status->leads ? "true" : "false", "raft", "term",
                     json_sprintf("%" PRIu64, status->term), "commit_index",
                     json_sprintf("%" PRIu64, status->commit_index), "applied_index",
                     json_sprintf("%" PRIu64, status->applied_index), "last_log_index",
                     json_sprintf("%" PRIu64, status->last_log_index));
}

/* Returns the "DebugConfig" object, with the settings that Nomad reads. In Consul, port -1 means
 * that the listener is disabled. */
static json_t *debug_config_json(const char *dns_listen)
{
    struct address dns;
    const bool has_dns = dns_listen != NULL && address_parse(dns_listen, &dns);
    json_t *addresses;
    if (has_dns) {
        addresses = json_pack("[s+, s+]", "tcp://", dns_listen, "udp://", dns_listen);
    } else {
        addresses = json_array();
    }

    return json_pack("{s:b, s:i, s:i, s:i, s:o}", "ConnectEnabled", 0, "GRPCPort", -1,
                     "GRPCTLSPort", -1, "DNSPort", has_dns ? (int)dns.port : -1, "DNSAddrs",
                     addresses);
}

void consul_agent_self_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct front_server_options *options = &loop->server->options;
    struct replica_status status;
    const uint64_t raft_id = replica_raft_id(options->replica);
    char id[CATALOG_UUID_BYTES];

    replica_status(options->replica, &status);
    catalog_uuid(raft_id, id);
    json_t *config =
        json_pack("{s:s, s:s, s:s, s:b, s:s, s:s, s:i}", "Datacenter", options->datacenter,
                  "NodeName", options->name, "NodeID", id, "Server", 1, "Version", CONSUL_VERSION,
                  "Revision", CONSUL_REVISION, "SessionTTLMin", SESSION_TTL_MIN);
    json_t *stats;
    if (caller_has(loop, caller_of(req), GRANTS_RIGHT_MONITOR,
                   (struct grants_scope){.shape = GRANTS_SCOPE_CLUSTER})) {
        stats = stats_json(&status);
    } else {
        stats = json_object();
    }
    answer_value(req, loop,
                 json_pack("{s:o, s:o, s:o, s:o, s:{}}", "Config", config, "DebugConfig",
                           debug_config_json(options->dns_listen), "Member",
                           member_json(loop, options->name, raft_id, status.raft_address), "Stats",
                           stats, "Meta"));
}
