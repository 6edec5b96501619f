/* Turns etcd's requests for keys, compaction and leases into calls of the key-value core, and maps
 * the core's errors to etcd's. Serves both gRPC and the JSON gateway. */
#include "api/etcd/call.h"
#include "tiers/repair.h"

#include <stdatomic.h>
#include <string.h>

/* The limits of a lease's TTL in seconds, the same as in etcd. */
#define TTL_MIN 2
#define TTL_MAX INT64_C(9000000000)

/* The revision given in the last etcd Compact request. That request frees nothing, because TierKV
 * deletes old versions by itself. It only hides older revisions from etcd's clients. The Raft layer
 * sets this variable through etcd_call_compacted(). The variable can be global because a process
 * runs only one node. */
static _Atomic uint64_t compacted;

uint64_t etcd_call_floor(void)
{
    return atomic_load_explicit(&compacted, memory_order_relaxed);
}

void etcd_call_compacted(void *, uint64_t revision)
{
    atomic_store_explicit(&compacted, revision, memory_order_relaxed);
}

void etcd_call_open(struct kv_call *call)
{
    call->floor = &compacted;
}

/* ---- Errors and response headers ---- */

enum kv_step etcd_call_fail(struct kv_call *call, enum etcd_error error)
{
    return kv_fail_with(call, KV_OTHER, (int)error);
}

enum etcd_error etcd_call_error_of_replica(int status)
{
    switch (status) {
    case 0:
        return ETCD_OK;
    case REPLICA_NO_LEADER:
    case REPLICA_NOT_LEADER:
        return ETCD_NO_LEADER;
    case REPLICA_UNKNOWN:
    case REPLICA_UNREACHABLE:
        return ETCD_TIMEOUT;
    case REPLICA_TOO_LARGE:
        return ETCD_TOO_LARGE;
    case REPLICA_NO_SPACE:
        return ETCD_NO_SPACE;
    case REPLICA_SHUTDOWN:
    case REPLICA_STOPPED:
        return ETCD_STOPPED;
    case REPLICA_NO_HISTORY:
        return ETCD_COMPACTED;
    case REPLICA_COLD_DISK:
        return ETCD_COLD_DISK;
    case REPLICA_DAMAGED:
        return ETCD_DAMAGED;
    case REPLICA_NO_LEASE:
        return ETCD_LEASE_NOT_FOUND;
    case REPLICA_LEASE_EXISTS:
        return ETCD_LEASE_EXISTS;
    case REPLICA_TOO_MANY_KEYS:
        return ETCD_TOO_MANY_KEYS;
    case REPLICA_BREAKS_RULE:
        return ETCD_BREAKS_RULE;
    case REPLICA_OVER_QUOTA:
        return ETCD_OVER_QUOTA;
    case REPLICA_FORMING:
        return ETCD_FORMING;
    case REPLICA_IMPORTING:
        return ETCD_IMPORTING;
    case REPLICA_BUSY:
    case REPLICA_NO_MEMORY:
        return ETCD_BUSY;
    default:
        return ETCD_UNAVAILABLE;
    }
}

static enum etcd_error error_of_tiers(const struct kv_call *call)
{
    switch (call->cause) {
    case TIERS_BUSY:
    case TIERS_NO_MEMORY:
        return ETCD_BUSY;
    case TIERS_IO:
    case TIERS_ACCESS:
        return ETCD_COLD_DISK;
    case TIERS_CORRUPT:
        if (tiers_index_is_damaged(call->tiers)) {
            return ETCD_INDEX_DAMAGED;
        }
        return tiers_repair_waiting(call->tiers, NULL) > 0 ? ETCD_REPAIR_WAITS : ETCD_DAMAGED;
    default:
        return ETCD_UNAVAILABLE;
    }
}

enum etcd_error etcd_call_error_of_verdict(struct loop *loop, const struct caller *caller,
                                           enum grants_verdict verdict)
{
    if (verdict != GRANTS_VERDICT_UNKNOWN) {
        return verdict == GRANTS_VERDICT_ALLOWED ? ETCD_OK : ETCD_DENIED;
    }
    if (caller->identity.kind != GRANTS_IDENTITY_NONE) {
        return ETCD_INVALID_TOKEN;
    }
    const struct grants *grants = loop_grants(loop);
    return grants->enabled || grants->users.n > 0 ? ETCD_NO_IDENTITY : ETCD_NO_ADMIN_YET;
}

enum etcd_error etcd_call_error(const struct kv_call *call)
{
    static const enum etcd_error errors[] = {[KV_DENIED] = ETCD_DENIED,
                                             [KV_LEASE_DENIED] = ETCD_DENIED,
                                             [KV_COMPACTED] = ETCD_COMPACTED,
                                             [KV_FUTURE_REVISION] = ETCD_FUTURE_REVISION,
                                             [KV_ANSWER_TOO_LARGE] = ETCD_RANGE_CHANGES,
                                             [KV_NO_ROOM] = ETCD_NO_ROOM,
                                             [KV_TOO_MANY_WAITERS] = ETCD_BUSY,
                                             [KV_UNCERTAIN] = ETCD_TIMEOUT,
                                             [KV_EMPTY_KEY] = ETCD_EMPTY_KEY,
                                             [KV_KEY_NOT_FOUND] = ETCD_KEY_NOT_FOUND,
                                             [KV_VALUE_PROVIDED] = ETCD_VALUE_PROVIDED,
                                             [KV_LEASE_PROVIDED] = ETCD_LEASE_PROVIDED,
                                             [KV_DUPLICATE_KEY] = ETCD_DUPLICATE_KEY,
                                             [KV_TOO_MANY_OPS] = ETCD_TOO_MANY_OPS,
                                             [KV_TOO_LARGE] = ETCD_TOO_LARGE,
                                             [KV_KEY_TOO_LONG] = ETCD_KEY_TOO_LONG};
    const struct runner *runner = container_of(call, struct runner, call);

    switch (call->error) {
    case KV_REPLICA:
    case KV_REFUSED:
        return etcd_call_error_of_replica(call->cause);
    case KV_TIERS:
        return error_of_tiers(call);
    case KV_OTHER:
        return (enum etcd_error)call->cause;
    case KV_UNKNOWN_CALLER:
        return etcd_call_error_of_verdict(runner->loop, runner->request->caller,
                                          GRANTS_VERDICT_UNKNOWN);
    default:
        return errors[call->error];
    }
}

bool etcd_call_refusal(const struct kv_call *call, char ret_text[static ETCD_REFUSAL_BYTES])
{
    const struct runner *runner = container_of(call, struct runner, call);
    const struct rule_refusal *refusal =
        call->error == KV_REPLICA ? refusal_of(runner->request, call->cause) : NULL;

    if (refusal != NULL) {
        refusal_describe(refusal, stpcpy(ret_text, "etcdserver: "));
    }
    return refusal != NULL;
}

struct etcd_header etcd_header_of(struct loop *loop, uint64_t revision)
{
    /* Each thread caches the response header, because copying the Raft layer's status for every
     * response would cost more than the rest of the response. */
    static thread_local struct {
        const struct replica *replica;
        uint64_t version;
        struct etcd_header header;
    } known;
    const struct replica *replica = loop->server->options.replica;
    uint64_t version = replica_status_version(replica);

    if (known.replica != replica || known.version != version || known.header.cluster_id == 0) {
        struct replica_status status;
        replica_status(replica, &status);
        known.replica = replica;
        known.version = status.version;
        known.header = (struct etcd_header){.cluster_id = status.cluster_id,
                                            .member_id = replica_raft_id(replica),
                                            .raft_term = status.term};
    }
    struct etcd_header header = known.header;
    header.revision = revision;
    return header;
}

/* ---- Compaction ---- */

static enum kv_step compact_replied(struct kv_call *call)
{
    if (call->status != 0) {
        return kv_fail_with(call, call->status == REPLICA_REFUSED ? KV_COMPACTED : KV_REPLICA,
                            call->status);
    }
    call->revision = call->reply->revision;
    return KV_STEP_DONE;
}

static enum kv_step compact_confirmed(struct kv_call *call)
{
    if (call->revision > kv_applied(call)) {
        return kv_fail(call, KV_FUTURE_REVISION);
    }
    if (call->revision <= kv_floor(call)) {
        return kv_fail(call, KV_COMPACTED);
    }
    return kv_submit(call, replica_compact_new(call->revision), compact_replied);
}

static enum kv_step compact_begin(struct kv_call *call)
{
    return kv_confirm(call, compact_confirmed);
}

void etcd_call_compact(struct kv_call *call, int64_t revision)
{
    call->revision = revision > 0 ? (uint64_t)revision : 0;
    call->resume = compact_begin;
}

/* ---- Leases ---- */

static enum kv_step ttl_refuse(struct kv_call *call)
{
    return etcd_call_fail(call, ETCD_LEASE_TTL_TOO_LARGE);
}

/* Prepares the call for LeaseGrant. Raises a short TTL to one and a half election timeouts, so that
 * the lease survives an election. */
void etcd_call_lease_grant(struct kv_call *call, int64_t ttl, int64_t id)
{
    const int64_t election =
        (runner_of(call)->loop->server->options.leaderless_ms_max / 2 + 999) / 1000;
    const int64_t least = election > TTL_MIN ? election : TTL_MIN;

    if (ttl > TTL_MAX) {
        call->resume = ttl_refuse;
    } else {
        kv_lease_grant(call,
                       &(struct kv_grant){.id = (uint64_t)id,
                                          .ttl_ms = (uint64_t)(ttl > least ? ttl : least) * 1000});
    }
}

/* Builds the response to a lease request. The renewal of an expired lease gets TTL 0, by which
 * clients learn that the lease has ended. */
struct etcd_lease_answer etcd_lease_of(const struct kv_call *call, bool is_look)
{
    const struct kv_lease *lease = &call->lease;
    const int64_t ttl = (int64_t)(lease->ttl_ms / 1000);

    return (struct etcd_lease_answer){.id = lease->id,
                                      .ttl = !is_look        ? ttl
                                             : lease->exists ? (int64_t)(lease->left_ms / 1000)
                                                             : -1,
                                      .granted_ttl = is_look ? ttl : 0,
                                      .keys = lease->keys,
                                      .n_keys = lease->n_keys};
}
