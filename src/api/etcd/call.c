/* See call.h. */
#include "api/etcd/call.h"

#include "api/etcd/permit.h"
#include "api/etcd/select.h"
#include "front/forward.h"

#include <stdatomic.h>

/* With a tenth of a second between them. */
#define WAITS_MAX 30
/* Without a history, a read of several pages needs a moment in which nobody writes. */
#define LOSSES_MAX 8
/* Of what a request reads. */
#define WORK_BYTES_MAX (32u << 20)

/* TierKV drops its history by itself. So a compaction only says what etcd's clients are not told any more. The
 * replica sets it, for the only node of this process. */
static _Atomic uint64_t compacted;

void etcd_call_open(struct call *call, struct loop *loop, const struct caller *caller)
{
    const struct http_server_options *options = &loop->server->options;

    *call = (struct call){.arena = {.bytes_max = SIZE_MAX},
                          .work = {.bytes_max = WORK_BYTES_MAX},
                          .tiers = options->tiers,
                          .replica = options->replica,
                          .loop = loop,
                          .caller = caller,
                          .value_bytes_max = options->max_value_bytes,
                          .ttl_ms_min = options->leaderless_ms_max / 2}; /* 1.5 election timeouts */
}

void etcd_call_close(struct call *call)
{
    arena_clear(&call->arena);
    arena_clear(&call->work);
}

enum step etcd_call_fail(struct call *call, enum etcd_error error)
{
    /* Any other error would tell the client that nothing was changed. */
    call->error = call->txn.committed ? ETCD_TIMEOUT : error;
    return STEP_DONE;
}

enum step etcd_call_again(struct call *call, enum step (*resume)(struct call *call))
{
    call->resume = resume;
    return call->waits++ < WAITS_MAX ? STEP_WAIT : etcd_call_fail(call, ETCD_UNAVAILABLE);
}

enum step etcd_call_lost(struct call *call, enum step (*again)(struct call *call))
{
    if (call->fetch.at != 0) {
        return etcd_call_fail(call, ETCD_COMPACTED);
    }
    call->resume = again;
    return ++call->losses < LOSSES_MAX ? STEP_AGAIN : etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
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
    case REPLICA_NO_LEASE:
        return ETCD_LEASE_NOT_FOUND;
    case REPLICA_LEASE_EXISTS:
        return ETCD_LEASE_EXISTS;
    case REPLICA_TOO_MANY_KEYS:
        return ETCD_TOO_MANY_KEYS;
    case REPLICA_BUSY:
    case REPLICA_NO_MEMORY:
        return ETCD_BUSY;
    default:
        return ETCD_UNAVAILABLE;
    }
}

enum etcd_error etcd_call_error_of_tiers(int status)
{
    switch (status) {
    case TIERS_BUSY:
    case TIERS_NO_MEMORY:
        return ETCD_BUSY;
    case TIERS_IO:
    case TIERS_ACCESS:
        return ETCD_COLD_DISK;
    case TIERS_CORRUPT:
        return ETCD_DAMAGED;
    default:
        return ETCD_UNAVAILABLE;
    }
}

uint64_t etcd_call_applied(const struct call *call)
{
    struct tiers_position position;

    tiers_position_applied(call->tiers, &position);
    return position.revision;
}

uint64_t etcd_call_floor(void)
{
    return atomic_load_explicit(&compacted, memory_order_relaxed);
}

void etcd_call_compacted(void *context, uint64_t revision)
{
    (void)context;
    atomic_store_explicit(&compacted, revision, memory_order_relaxed);
}

/* ---- Ranges ---- */

static enum step range_read(struct call *call);

/* The right may have ended during the read. */
static enum step range_fetched(struct call *call)
{
    if (!permit_span(call, RIGHT_READ, &call->span)) {
        return STEP_DONE;
    }
    if (call->fetch.lost) {
        return etcd_call_lost(call, range_read);
    }
    struct etcd_op_answer *answer = arena_take_zeros(&call->work, 1, sizeof(*answer));
    if (answer == NULL) {
        return etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
    }
    answer->revision = call->revision = call->fetch.present;
    select_keys(call->range_request, call->fetch.kvs, call->fetch.count, answer);
    call->answers = answer;
    call->n_answers = 1;
    return STEP_DONE;
}

static enum step range_read(struct call *call)
{
    const struct etcd_range *request = call->range_request;

    arena_clear(&call->work);
    call->fetch = (struct fetch){.span = call->span,
                                 .values = select_values(request),
                                 .keep = select_keep(request),
                                 .at = request->revision > 0 ? (uint64_t)request->revision : 0,
                                 .then = range_fetched};
    return fetch_begin(call);
}

static enum step range_confirmed(struct call *call)
{
    return call->status == 0 ? range_read(call)
                             : etcd_call_fail(call, etcd_call_error_of_replica(call->status));
}

static enum step range_begin(struct call *call)
{
    const struct etcd_range *request = call->range_request;

    if (request->key.n == 0) {
        return etcd_call_fail(call, ETCD_EMPTY_KEY);
    }
    if (!span_make(&call->arena, request->key, request->range_end, &call->span)) {
        return etcd_call_fail(call, ETCD_BUSY);
    }
    if (!permit_span(call, RIGHT_READ, &call->span)) {
        return STEP_DONE;
    }
    if (request->serializable && !forward_lacks_state(call->loop)) {
        return range_read(call);
    }
    call->resume = range_confirmed;
    return STEP_CONFIRM;
}

void etcd_call_range(struct call *call, const struct etcd_range *request)
{
    call->range_request = request;
    call->resume = range_begin;
}

/* ---- Compaction ---- */

static enum step compact_begin(struct call *call);

static enum step compact_replied(struct call *call)
{
    if (call->status == REPLICA_TOO_EARLY) {
        return etcd_call_again(call, compact_begin);
    }
    if (call->status != 0) {
        return etcd_call_fail(call, call->status == REPLICA_REFUSED
                                        ? ETCD_COMPACTED
                                        : etcd_call_error_of_replica(call->status));
    }
    call->revision = call->reply->revision;
    return STEP_DONE;
}

static enum step compact_confirmed(struct call *call)
{
    uint64_t revision = call->compact_revision;

    if (call->status != 0) {
        return etcd_call_fail(call, etcd_call_error_of_replica(call->status));
    }
    if (revision > etcd_call_applied(call)) {
        return etcd_call_fail(call, ETCD_FUTURE_REVISION);
    }
    if (revision <= etcd_call_floor()) {
        return etcd_call_fail(call, ETCD_COMPACTED);
    }
    call->operation = replica_compact_new(revision);
    call->resume = compact_replied;
    return STEP_SUBMIT;
}

static enum step compact_begin(struct call *call)
{
    call->resume = compact_confirmed;
    return STEP_CONFIRM;
}

void etcd_call_compact(struct call *call, int64_t revision)
{
    call->compact_revision = revision > 0 ? (uint64_t)revision : 0;
    call->resume = compact_begin;
}
