/* See steps.h.
 *
 * Most reads are answered at once. So the steps run in a loop, and do not call each other.
 *
 * Failures: the server itself refuses an operation for which there is no room, and gives up a request that
 * waits too long. The request is then answered, and its caller closes the steps. */
#include "api/etcd/steps.h"

#include "api/etcd/permit.h"
#include "front/passwords.h"

void steps_open(struct steps *steps, struct request *request, void (*done)(struct steps *steps))
{
    etcd_call_open(&steps->call, request->loop, request->caller);
    steps->request = request;
    steps->loop = request->loop;
    steps->done = done;
    request->own = steps;
}

static void key_abandon(struct steps *steps)
{
    const struct etcd_bytes key = steps->call.abandoned;
    struct replica_operation *operation = replica_delete_new(key.at, key.n);

    steps->call.abandoned.n = 0;
    if (operation != NULL) {
        operation->forward = true;
        (void)caller_sign(steps->loop, steps->call.caller, operation); /* Else it goes unsigned */
        request_send_off(steps->loop, operation);
    }
}

void steps_close(struct steps *steps)
{
    if (steps->call.abandoned.n > 0 && steps->request->waits) {
        steps->request->vanished = NULL; /* It may outlive the steps */
        key_abandon(steps);
    }
    if (steps->reading) {
        tiers_reader_range_cancel(steps->loop->reader, &steps->call.range);
    }
    if (steps->record != NULL) {
        tiers_record_release(steps->record);
    }
    steps_watch_end(steps);
    h2o_timeout_unlink(&steps->again);
    if (h2o_linklist_is_linked(&steps->waiting)) {
        h2o_linklist_unlink(&steps->waiting);
    }
    etcd_call_close(&steps->call);
}

struct etcd_header steps_header(struct loop *loop, uint64_t revision)
{
    /* Copying the replica's status for each answer would cost more than the rest. */
    static _Thread_local struct {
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

/* ---- Reads ---- */

static void got(struct request *request, int status, const struct tiers_record *record)
{
    struct steps *steps = request->own;

    steps->call.status = status;
    steps->call.record = steps->record = status == 0 ? record : NULL;
    steps->replied = true;
    if (!steps->going) {
        steps_run(steps);
    }
}

/* True: it is answered already. */
static bool get(struct steps *steps)
{
    struct request *request = steps->request;

    request->key = steps->call.key.at;
    request->key_len = steps->call.key.n;
    request->read_replied = got;
    steps->replied = false;
    request_read(request);
    return steps->replied;
}

/* Of this loop. */
static h2o_linklist_t *waiting_steps(void)
{
    static _Thread_local h2o_linklist_t waiting;

    if (waiting.next == NULL) {
        h2o_linklist_init_anchor(&waiting);
    }
    return &waiting;
}

static void read_again(h2o_timeout_entry_t *entry);

static void range_done(struct tiers_range *range, int status)
{
    struct steps *steps = range->owner;
    h2o_linklist_t *waiting = waiting_steps();

    steps->reading = false;
    if (steps->request->waits) { /* Else its time was over */
        steps->call.status = status;
        steps_run(steps); /* They may be gone after that */
    }
    if (!h2o_linklist_is_empty(waiting)) {
        struct steps *next = H2O_STRUCT_FROM_MEMBER(struct steps, waiting, waiting->next);
        h2o_timeout_unlink(&next->again);
        read_again(&next->again);
    }
}

void steps_pause(struct steps *steps, h2o_timeout_cb then)
{
    steps->again.cb = then;
    h2o_timeout_link(steps->loop->context.loop, &steps->loop->context.zero_timeout, &steps->again);
}

static void again_soon(struct steps *steps, h2o_timeout_cb then)
{
    steps->again.cb = then;
    h2o_timeout_link(steps->loop->context.loop, &steps->loop->context.hundred_ms_timeout,
                     &steps->again);
}

/* A loop reads few ranges at a time. The others wait until one is done. It may be another API's, so that they
 * also try again after some time. */
static bool range_read(struct steps *steps)
{
    struct tiers_range *range = &steps->call.range;

    range->done = range_done;
    range->owner = steps;
    steps->call.status = tiers_reader_range(steps->loop->reader, range);
    steps->reading = steps->call.status == 0;
    if (steps->call.status == TIERS_BUSY) {
        h2o_linklist_insert(waiting_steps(), &steps->waiting);
        again_soon(steps, read_again);
        return false;
    }
    return !steps->reading;
}

static void read_again(h2o_timeout_entry_t *entry)
{
    struct steps *steps = H2O_STRUCT_FROM_MEMBER(struct steps, again, entry);

    h2o_linklist_unlink(&steps->waiting);
    if (steps->request->waits && range_read(steps)) {
        steps_run(steps);
    }
}

/* ---- Operations ---- */

static void replied(struct request *request, const struct replica_operation *operation)
{
    struct steps *steps = request->own;

    steps->call.status = operation->status;
    steps->call.reply = operation;
    steps_run(steps);
}

/* True: it has failed at once. */
static bool submit(struct steps *steps)
{
    struct replica_operation *operation = steps->call.operation;

    if (operation == NULL) {
        steps->call.status = REPLICA_TOO_LARGE; /* Or there is no memory for it */
        return true;
    }
    operation->forward = true; /* etcd's clients do not follow redirects */
    if (!steps->call.txn.committed) {
        request_submit(steps->request, operation, replied);
        return false;
    }
    /* The server's own refusal would tell the client that nothing was changed. */
    steps->call.status = request_try_submit(steps->request, operation, replied);
    return steps->call.status != 0;
}

static void wait_over(h2o_timeout_entry_t *entry)
{
    struct steps *steps = H2O_STRUCT_FROM_MEMBER(struct steps, again, entry);

    if (steps->request->waits) {
        steps_run(steps);
    }
}

/* ---- Passwords ---- */

static void password_replied(struct request *request, const struct password_answer *answer)
{
    struct steps *steps = request->own;

    steps->call.password = answer;
    steps_run(steps);
}

static void password_ask(struct steps *steps, enum step step)
{
    const struct etcd_auth *auth = steps->call.auth;
    const h2o_iovec_t password = h2o_iovec_init(auth->password.at, auth->password.n);

    if (step == STEP_PASSWORD_HASH) {
        password_begin_hash(steps->request, password, password_replied);
    } else {
        password_begin_check(steps->request, h2o_iovec_init(auth->name.at, auth->name.n), password,
                             password_replied);
    }
}

/* ---- The loop ---- */

static void client_vanished(struct request *request)
{
    struct steps *steps = request->own;

    if (steps->call.abandoned.n > 0) {
        key_abandon(steps);
    }
}

static enum step step_next(struct steps *steps)
{
    struct call *call = &steps->call;
    enum step step = call->resume(call);

    if (steps->record != NULL) {
        tiers_record_release(steps->record);
        steps->record = NULL;
    }
    if (call->abandoned.n > 0 && permit_is_refusal(call->error)) {
        key_abandon(steps); /* Or it would get the lock without the right */
    }
    steps->request->vanished = call->abandoned.n > 0 ? client_vanished : NULL;
    if (step != STEP_DONE || call->error != ETCD_OK || call->then == NULL) {
        return step;
    }
    call->resume = call->then;
    call->then = NULL;
    call->txn.committed = false;
    return STEP_AGAIN;
}

void steps_run(struct steps *steps)
{
    bool goes_on = true;

    while (goes_on) {
        steps->going = true;
        const enum step step = step_next(steps);
        switch (step) {
        case STEP_AGAIN:
            break;
        case STEP_CONFIRM:
            request_submit_consistent(steps->request, replied);
            goes_on = false;
            break;
        case STEP_GET:
            goes_on = get(steps);
            break;
        case STEP_READ:
            goes_on = range_read(steps);
            break;
        case STEP_SUBMIT:
            steps->going = false;
            if (!submit(steps)) {
                return; /* The request may have been refused, and be gone */
            }
            break;
        case STEP_WAIT:
            again_soon(steps, wait_over);
            goes_on = false;
            break;
        case STEP_WATCH:
            steps->call.status = steps_watch_begin(steps);
            goes_on = steps->call.status != 0;
            break;
        case STEP_PASSWORD_CHECK:
        case STEP_PASSWORD_HASH:
            steps->going = false;
            password_ask(steps, step);
            return; /* The request may have been answered, and be gone */
        case STEP_DONE:
            steps->going = false;
            steps->done(steps);
            return;
        }
    }
    steps->going = false;
}
