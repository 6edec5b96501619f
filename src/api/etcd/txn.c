/* Carries out a transaction: see txn.h.
 *
 * The state machine compares metadata, but knows no `failure` and returns no keys. So this node reads the
 * keys, chooses the path, and sends its changes with guards. If a guard refuses, nothing has happened, and
 * the work begins again. Only the request's timeout ends that.
 *
 * The first command also guards the keys that the answer shows. Of many clients that read and write the same
 * keys, only one would then succeed in each round. So later commands guard the path alone. After the commit,
 * the history tells what others have changed between the reads and the command.
 *
 * A path that writes nothing needs no command. It is read after a read index, and the history shifts all reads
 * to the revision of the latest. Without a history, a command of guards shows that they belong together.
 *
 * Rights may end meanwhile. So they are checked again before each command, and before an answer from reads. */
#include "api/etcd/txn.h"

#include "api/etcd/call.h"
#include "front/forward.h"

static enum step attempt_begin(struct call *call);
static enum step path_run(struct call *call);

/* ---- Reading ---- */

static enum step read_fetch(struct call *call, uint64_t at, enum step (*then)(struct call *call))
{
    const struct txn *txn = &call->txn;
    const struct txn_read *read = txn->reads[txn->next];

    call->fetch = (struct fetch){.span = read->span,
                                 .values = read->values,
                                 .exact = txn->confirmed && txn->n_reads > 1,
                                 .keep = read->keep,
                                 .at = at,
                                 .then = then};
    return fetch_begin(call);
}

static void read_take(struct txn_read *read, const struct fetch *fetch)
{
    read->kvs = fetch->kvs;
    read->count = fetch->count;
    read->revision = fetch->revision;
    read->exact = fetch->exact || fetch->count > 0 || !read->span.single;
    read->known = true;
}

/* Moves txn->next to a read that is still needed. False: there is none. */
static bool read_find(struct txn *txn)
{
    for (; txn->next < txn->n_reads; txn->next++) {
        const struct txn_read *read = txn->reads[txn->next];
        if (!read->known || (!read->exact && txn->confirmed && txn->n_reads > 1)) {
            return true;
        }
    }
    return false;
}

static enum step read_fetched(struct call *call);

static enum step reads_continue(struct call *call)
{
    struct txn *txn = &call->txn;

    return read_find(txn) ? read_fetch(call, txn->reads[txn->next]->at, read_fetched)
                          : path_run(call);
}

static enum step read_fetched(struct call *call)
{
    if (call->fetch.lost) {
        return etcd_call_lost(call, attempt_begin);
    }
    read_take(call->txn.reads[call->txn.next], &call->fetch);
    return reads_continue(call);
}

static enum step answer_make(struct call *call)
{
    if (call->txn.n_reads > 0 && !txn_permit(call)) {
        return STEP_DONE;
    }
    if (call->txn.lacks_key) {
        return etcd_call_fail(call, ETCD_KEY_NOT_FOUND);
    }
    return txn_answer(call) ? STEP_DONE : etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
}

/* ---- Shifting the reads to txn->before ---- */

/* Moves txn->next to a read that may be out of date. False: there is none. */
static bool stale_find(struct txn *txn)
{
    for (; txn->next < txn->n_reads; txn->next++) {
        const struct txn_read *read = txn->reads[txn->next];
        if (read->at == 0 && read->revision < txn->before && !read->guarded &&
            (read->shown || !txn->committed)) {
            return true;
        }
    }
    return false;
}

static enum step stale_continue(struct call *call);

static enum step stale_lost(struct call *call)
{
    call->txn.unaided = true;
    call->txn.contended = false;
    return call->txn.committed ? etcd_call_fail(call, ETCD_TIMEOUT) : attempt_begin(call);
}

static enum step stale_shifted(struct call *call)
{
    struct txn_read *read = call->txn.reads[call->txn.next];

    read->count = read->kvs.n;
    read->revision = call->txn.before;
    return call->shift.lost ? stale_lost(call) : stale_continue(call);
}

static enum step stale_fetched(struct call *call)
{
    read_take(call->txn.reads[call->txn.next], &call->fetch);
    return call->fetch.lost ? stale_lost(call) : stale_continue(call);
}

static enum step stale_continue(struct call *call)
{
    struct txn *txn = &call->txn;

    if (!stale_find(txn)) {
        return txn->committed ? answer_make(call) : path_run(call);
    }
    struct txn_read *read = txn->reads[txn->next];
    if (read->kvs.n < read->count) { /* Changes cannot be laid over a part of the rows */
        return read_fetch(call, txn->before, stale_fetched);
    }
    call->shift = (struct shift){.way = SHIFT_FORWARD,
                                 .span = read->span,
                                 .after = read->revision,
                                 .upto = txn->before,
                                 .kvs = &read->kvs,
                                 .values = read->values,
                                 .then = stale_shifted};
    return shift_begin(call);
}

/* ---- The command ---- */

static bool has_history(const struct call *call)
{
    struct replica_status status;

    replica_status(call->replica, &status);
    return status.history_oldest != 0 && !status.history_failing &&
           status.cold_disk.state != REPLICA_COLD_HANGS;
}

static enum step command_committed(struct call *call)
{
    struct txn *txn = &call->txn;
    const uint32_t *counts = call->reply->counts;
    bool changed = false;

    for (size_t i = 0; i < txn->n_command; i++) {
        changed =
            changed || txn->command[i].type == COMMAND_OP_PUT || (counts != NULL && counts[i] > 0);
    }
    call->revision = call->reply->revision;
    txn->before = call->revision - changed;
    if (!txn->writes) {
        return answer_make(call);
    }
    txn->committed = true;
    if (counts != NULL) {
        txn->counts = arena_copy(&call->arena, counts, txn->n_command * sizeof(*counts));
        if (txn->counts == NULL) {
            return etcd_call_fail(call, ETCD_TIMEOUT);
        }
    }
    txn->next = 0;
    return stale_continue(call);
}

static enum step command_replied(struct call *call)
{
    struct txn *txn = &call->txn;

    switch (call->status) {
    case 0:
        return command_committed(call);
    case REPLICA_TOO_EARLY:
        return etcd_call_again(call, attempt_begin);
    case REPLICA_REFUSED:
        /* This node has applied the refused command, which is as good as a read index. */
        txn->confirmed = true;
        txn->contended = !txn->unaided && has_history(call);
        return attempt_begin(call);
    default:
        return etcd_call_fail(call, etcd_call_error_of_replica(call->status));
    }
}

static enum step command_send(struct call *call)
{
    if (!txn_permit(call)) {
        return STEP_DONE;
    }
    const struct txn *txn = &call->txn;
    enum etcd_error error = txn_command_make(call);

    if (error != ETCD_OK) {
        return etcd_call_fail(call, error);
    }
    if (txn->n_command == 0) { /* The path depends on nothing that can change */
        return answer_make(call);
    }
    call->operation = replica_command_new(COMMAND_TXN, txn->command, txn->n_command);
    call->resume = command_replied;
    return STEP_SUBMIT;
}

/* ---- An attempt ---- */

static enum step attempt_confirmed(struct call *call)
{
    call->txn.confirmed = true;
    return call->status == 0 ? attempt_begin(call)
                             : etcd_call_fail(call, etcd_call_error_of_replica(call->status));
}

static uint64_t latest_read(const struct call *call)
{
    uint64_t latest = 0;

    for (size_t i = 0; i < call->txn.n_reads; i++) {
        const struct txn_read *read = call->txn.reads[i];
        latest = read->at == 0 && read->revision > latest ? read->revision : latest;
    }
    return latest != 0 ? latest : etcd_call_applied(call);
}

/* Runs again after each change of the reads, since they may lead to another path. That ends, because the reads
 * of all paths are kept. */
static enum step path_run(struct call *call)
{
    struct txn *txn = &call->txn;

    if (!txn_path_choose(call)) {
        return etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
    }
    txn->next = 0;
    bool reads_past = false;
    for (size_t i = 0; i < txn->n_reads; i++) {
        reads_past = reads_past || txn->reads[i]->at != 0;
    }
    /* After a read index this node has every revision that the client can name. */
    if (!txn->confirmed && (!txn->writes || reads_past)) {
        call->resume = attempt_confirmed;
        return STEP_CONFIRM;
    }
    if (read_find(txn)) {
        return reads_continue(call);
    }
    if (txn->writes) {
        return command_send(call);
    }
    call->revision = txn->before = latest_read(call);
    txn->next = 0;
    if (!stale_find(txn)) {
        return answer_make(call);
    }
    return txn->unaided ? command_send(call) : stale_continue(call);
}

static enum step attempt_begin(struct call *call)
{
    call->txn.next = 0;
    return txn_path_open(call) ? reads_continue(call) : etcd_call_fail(call, ETCD_BUSY);
}

/* Whether there are ranges alone, which all accept this node's state. */
static bool is_serializable(const struct txn *txn)
{
    for (const struct txn_op *op = txn->ops + 1; op < txn->end; op++) {
        if (op->request->type != ETCD_RANGE || !op->request->range.serializable) {
            return false;
        }
    }
    return txn->end > txn->ops + 1;
}

static enum step leases_permit(struct call *call)
{
    return txn_leases_permit(call, leases_permit, attempt_begin);
}

static enum step txn_begin(struct call *call)
{
    call->txn = (struct txn){.request = {.type = ETCD_TXN, .txn = *call->txn_request}};
    enum etcd_error error = txn_check(call);
    if (error != ETCD_OK) {
        return etcd_call_fail(call, error);
    }
    call->txn.confirmed = is_serializable(&call->txn) && !forward_lacks_state(call->loop);
    return txn_permit(call) ? leases_permit(call) : STEP_DONE;
}

void etcd_call_txn(struct call *call, const struct etcd_txn *request)
{
    call->txn_request = request;
    call->resume = txn_begin;
}
