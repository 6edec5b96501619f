/* See cluster.h.
 *
 * A change may take long, and the replica has a timeout of its own for it. The request keeps what the replica
 * borrows, since the client may go away before. */
#include "api/etcd/cluster.h"

#include "front/forward.h"

#include <stdlib.h>
#include <string.h>

void cluster_state(struct loop *loop, struct cluster_state *ret_state)
{
    struct tiers *tiers = loop->server->options.tiers;
    struct tiers_position position;
    struct tiers_stats stats;

    replica_status(loop->server->options.replica, &ret_state->replica);
    tiers_position_applied(tiers, &position);
    tiers_stats(tiers, &stats);
    ret_state->header = steps_header(loop, position.revision);
    ret_state->db_bytes = stats.warm_used_bytes + stats.warm_free_bytes + stats.cold_bytes;
    ret_state->db_bytes_in_use = stats.warm_used_bytes + stats.cold_live_bytes;
    ret_state->hash = (uint32_t)(position.state_hash ^ position.state_hash >> 32);
}

const char *cluster_hash_refusal(const struct cluster_state *state, int64_t revision)
{
    if (revision <= 0 || (uint64_t)revision == state->header.revision) {
        return NULL;
    }
    if ((uint64_t)revision > state->header.revision) {
        return etcd_error_text(ETCD_FUTURE_REVISION);
    }
    return revision <= cluster_compacted()
               ? etcd_error_text(ETCD_COMPACTED)
               : "only the present revision has a hash: ask for revision 0";
}

int64_t cluster_compacted(void)
{
    const uint64_t floor = etcd_call_floor();

    return floor > 0 ? (int64_t)floor : -1;
}

static struct steps *steps_of(const struct call *call)
{
    return H2O_STRUCT_FROM_MEMBER(struct steps, call, (uintptr_t)call);
}

void cluster_members(const struct call *call, struct replica_status *ret_status)
{
    replica_status(call->replica, ret_status);
}

const char *cluster_scheme(const struct call *call, enum tls_side side)
{
    return tls_mode(call->loop->server->options.tls, side) == TLS_REQUIRED ? "https://" : "http://";
}

static const struct replica_member *member_of(const struct replica_status *status, uint64_t id)
{
    for (size_t i = 0; i < status->n_members; i++) {
        if (status->members[i].raft_id == id) {
            return &status->members[i];
        }
    }
    return NULL;
}

bool cluster_is_learner(const struct cluster_state *state)
{
    const struct replica_member *member = member_of(&state->replica, state->header.member_id);

    return member != NULL && member->role != REPLICA_MEMBER_VOTER;
}

/* ---- The list ---- */

static enum step listed(struct call *call)
{
    return call->status == 0 ? STEP_DONE
                             : etcd_call_fail(call, etcd_call_error_of_replica(call->status));
}

static enum step list(struct call *call)
{
    call->resume = listed;
    return STEP_CONFIRM;
}

void cluster_list(struct call *call, bool linearizable)
{
    call->resume = linearizable || forward_lacks_state(call->loop) ? list : listed;
}

/* ---- Changes ---- */

static enum step changed(struct call *call)
{
    enum replica_operation_type type = call->reply->type;

    switch (call->status) {
    case 0:
        return STEP_DONE;
    case REPLICA_NOT_LEADER:
        return etcd_call_fail(call, ETCD_NOT_LEADER);
    case REPLICA_NO_MEMBER:
        return etcd_call_fail(call, ETCD_NO_MEMBER);
    case REPLICA_CONFLICT:
        return etcd_call_fail(call, type == REPLICA_REMOVE    ? ETCD_TOO_FEW_MEMBERS
                                    : type == REPLICA_PROMOTE ? ETCD_LEARNER_BEHIND
                                                              : ETCD_BAD_TRANSFEREE);
    default:
        return etcd_call_fail(call, etcd_call_error_of_replica(call->status));
    }
}

/* What etcd refuses before it begins. */
static enum etcd_error change_check(const struct replica_status *status,
                                    const struct replica_member *member,
                                    enum replica_operation_type type)
{
    bool is_voter = member != NULL && member->role == REPLICA_MEMBER_VOTER;

    if (status->role != REPLICA_LEADER) {
        return status->leader_id == 0 ? ETCD_NO_LEADER : ETCD_NOT_LEADER;
    }
    if (type == REPLICA_TRANSFER) {
        return is_voter ? ETCD_OK : ETCD_BAD_TRANSFEREE;
    }
    if (member == NULL) {
        return ETCD_NO_MEMBER;
    }
    return type == REPLICA_PROMOTE && is_voter ? ETCD_NO_LEARNER : ETCD_OK;
}

static enum step change_begin(struct call *call);

static enum step change_confirmed(struct call *call)
{
    call->member_change.is_confirmed = true;
    return call->status == 0 ? change_begin(call)
                             : etcd_call_fail(call, etcd_call_error_of_replica(call->status));
}

static enum step change_begin(struct call *call)
{
    struct request *request = steps_of(call)->request;
    struct replica_status status;

    cluster_members(call, &status);
    const struct replica_member *member = member_of(&status, call->member_change.id);
    const enum etcd_error error = change_check(&status, member, call->member_change.type);
    if (error != ETCD_OK && status.role == REPLICA_LEADER && !call->member_change.is_confirmed) {
        call->resume = change_confirmed; /* Another leader may have changed the members */
        return STEP_CONFIRM;
    }
    if (error != ETCD_OK) {
        return etcd_call_fail(call, error);
    }
    request->change = calloc(1, sizeof(*request->change));
    if (request->change == NULL) {
        return etcd_call_fail(call, ETCD_BUSY);
    }
    memcpy(request->change->name, member->name, sizeof(member->name));
    request->no_timeout = true;
    call->operation = replica_change_new(call->member_change.type, request->change);
    call->resume = changed;
    return STEP_SUBMIT;
}

void cluster_change(struct call *call, enum replica_operation_type type, int64_t id)
{
    call->member_change.type = type;
    call->member_change.id = (uint64_t)id;
    call->resume = change_begin;
}
