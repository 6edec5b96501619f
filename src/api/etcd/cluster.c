/* The node's status, the list of members, and membership changes, for etcd's Cluster and
 * Maintenance services.
 *
 * A membership change may take long, so the timeout of the Raft layer (struct replica) applies
 * instead of the request's. The Raft layer keeps a pointer to the struct replica_change that
 * describes the change. That struct is stored in request->lent, whose memory stays valid even if
 * the client disconnects.
 */
#include "api/etcd/cluster.h"

#include "front/http/probe_checks.h"
#include "front/loop/defragment.h"
#include "security/tls/tls.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The requested membership change, to which call->context points. */
struct member_change {
    enum replica_operation_type type;
    uint64_t id;
};

void cluster_state(struct loop *loop, struct cluster_state *ret_state)
{
    struct tiers *tiers = loop->server->options.tiers;
    const uint64_t floor = etcd_call_floor();
    struct tiers_position position;

    replica_status(loop->server->options.replica, &ret_state->replica);
    tiers_position_applied(tiers, &position);
    const struct defragment_usage usage = defragment_usage_of(tiers);
    ret_state->header = etcd_header_of(loop, position.revision);
    ret_state->db_bytes = usage.warm_bytes + usage.cold_bytes;
    ret_state->db_bytes_in_use = usage.in_use_bytes;
    ret_state->hash = (uint32_t)(position.state_hash ^ position.state_hash >> 32);
    ret_state->version = loop->server->options.etcd_version;
    ret_state->error = ret_state->replica.leader_id == 0 ? etcd_error_text(ETCD_NO_LEADER) : NULL;
    ret_state->compacted = floor > 0 ? (int64_t)floor : -1;
    ret_state->alarm = ret_state->replica.no_space;
    const struct replica_member *self =
        replica_member_find(&ret_state->replica, ret_state->header.member_id);
    ret_state->is_learner = self != NULL && self->role != REPLICA_MEMBER_VOTER;
}

enum cluster_health cluster_health(struct loop *loop)
{
    return probe_checks_is_healthy(loop->server->options.replica) ? ETCD_HEALTH_SERVING
                                                                  : ETCD_HEALTH_NOT_SERVING;
}

const char *cluster_hash_refusal(const struct cluster_state *state, int64_t revision)
{
    if (revision <= 0 || (uint64_t)revision == state->header.revision) {
        return NULL;
    }
    if ((uint64_t)revision > state->header.revision) {
        return etcd_error_text(ETCD_FUTURE_REVISION);
    }
    return revision <= state->compacted
               ? etcd_error_text(ETCD_COMPACTED)
               : "only the present revision has a hash: ask for revision 0";
}

/* ---- The list of members ---- */

/* Writes the URL for `address` into `url`. The scheme is https if this node requires TLS. */
static struct kv_bytes url_make(const struct kv_call *call, enum tls_side side, const char *address,
                                char *url, size_t size)
{
    const struct loop *loop = container_of(call, struct runner, call)->loop;

    snprintf(url, size, "%s://%s",
             tls_mode(loop->server->options.tls, side) == TLS_REQUIRED ? "https" : "http", address);
    return (struct kv_bytes){url, strlen(url)};
}

/* Lists the members for a response. If this request has removed or promoted a member, the list is
 * adjusted to show that, because a follower may not have applied the change yet. */
void cluster_members(const struct kv_call *call, struct cluster_members *ret_members)
{
    const struct member_change *change = call->context;

    replica_status(call->replica, &ret_members->status);
    ret_members->members = ret_members->buffer;
    ret_members->n = 0;
    for (size_t i = 0; i < ret_members->status.n_members; i++) {
        const struct replica_member *from = &ret_members->status.members[i];
        const bool is_changed = change != NULL && change->id == from->raft_id;
        if (is_changed && change->type == REPLICA_REMOVE) {
            continue;
        }
        struct cluster_member *to = &ret_members->buffer[ret_members->n++];
        const bool has_rpc = from->etcd_address[0] != '\0';
        to->id = from->raft_id;
        to->name = from->name;
        to->peer_url =
            url_make(call, TLS_PEERS, from->raft_address, to->urls[0], sizeof(to->urls[0]));
        to->json_url =
            url_make(call, TLS_CLIENTS, has_rpc ? from->etcd_address : from->http_address,
                     to->urls[1], sizeof(to->urls[1]));
        to->rpc_url = has_rpc ? to->json_url : (struct kv_bytes){0};
        to->is_learner = from->role != REPLICA_MEMBER_VOTER && !is_changed;
    }
}

static enum kv_step listed(struct kv_call *)
{
    return KV_STEP_DONE;
}

static enum kv_step list(struct kv_call *call)
{
    return kv_fresh(call, listed);
}

void cluster_list(struct kv_call *call, bool linearizable)
{
    call->freshness.level = linearizable ? KV_CONFIRMED : KV_STALE;
    call->resume = list;
}

/* ---- Removing or promoting a member, and transferring the leadership ---- */

static enum kv_step changed(struct kv_call *call)
{
    const enum replica_operation_type type = ((const struct member_change *)call->context)->type;

    switch (call->status) {
    case 0:
        return KV_STEP_DONE;
    case REPLICA_NOT_LEADER: /* The leader runs a release that accepts no forwarded changes */
        return etcd_call_fail(call, ETCD_NOT_LEADER);
    case REPLICA_NO_MEMBER:
        return etcd_call_fail(call, ETCD_NO_MEMBER);
    case REPLICA_REFUSED:
        return etcd_call_fail(call, ETCD_HISTORY_NEEDED);
    case REPLICA_CONFLICT:
        return etcd_call_fail(call, type == REPLICA_REMOVE    ? ETCD_TOO_FEW_MEMBERS
                                    : type == REPLICA_PROMOTE ? ETCD_LEARNER_BEHIND
                                                              : ETCD_BAD_TRANSFEREE);
    default:
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
}

/* Checks the preconditions of a membership change, and returns the error that etcd would. */
static enum etcd_error change_check(const struct replica_status *status,
                                    const struct replica_member *member,
                                    enum replica_operation_type type)
{
    bool is_voter = member != NULL && member->role == REPLICA_MEMBER_VOTER;

    if (status->role != REPLICA_LEADER && status->leader_id == 0) {
        return ETCD_NO_LEADER;
    }
    if (type == REPLICA_TRANSFER) {
        return is_voter ? ETCD_OK : ETCD_BAD_TRANSFEREE;
    }
    if (member == NULL) {
        return ETCD_NO_MEMBER;
    }
    return type == REPLICA_PROMOTE && is_voter ? ETCD_NO_LEARNER : ETCD_OK;
}

static enum kv_step change_begin(struct kv_call *call)
{
    struct request *request = runner_of(call)->request;
    const struct member_change *change = call->context;
    struct replica_status status;

    replica_status(call->replica, &status);
    const struct replica_member *member = replica_member_find(&status, change->id);
    const enum etcd_error error = change_check(&status, member, change->type);
    if ((error != ETCD_OK || status.role != REPLICA_LEADER) && error != ETCD_NO_LEADER &&
        !call->is_confirmed) {
        /* This node's member list may be outdated. Catch up with the leader, and check again. */
        return kv_confirm(call, change_begin);
    }
    if (error != ETCD_OK) {
        return etcd_call_fail(call, error);
    }
    struct replica_change *lent = request->lent = calloc(1, sizeof(*lent));
    if (lent == NULL) {
        return etcd_call_fail(call, ETCD_BUSY);
    }
    memcpy(lent->name, member->name, sizeof(member->name));
    lent->forward = true;
    request->no_timeout = true;
    return kv_submit(call, replica_change_new(change->type, lent), changed);
}

void cluster_change(struct kv_call *call, enum replica_operation_type type, int64_t id)
{
    const struct member_change change = {type, (uint64_t)id};

    call->context = arena_copy(&call->arena, &change, sizeof(change));
    call->resume = call->context != NULL ? change_begin : kv_fail_memory;
}
