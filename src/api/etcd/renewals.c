/* Queues and runs the lease renewals of one keep-alive stream, and sends their responses in request
 * order. See renewals.h. */
#include "api/etcd/renewals.h"

#include <stdlib.h>
#include <string.h>

#define RUNNING_MAX 256
/* Limits on the memory for queued lease ids: for one stream, and for all streams of the process. A
 * stream that exceeds either limit ends with ETCD_BUSY. */
#define STREAM_BYTES_MAX (1u << 20)
#define ALL_BYTES_MAX    (8u << 20)

static _Atomic size_t all_bytes;

struct renewal {
    struct runner runner;
    struct renewals *renewals;
    h2o_linklist_t link;
    bool done; /* Finished; the response may wait for those of earlier renewals */
};

static void stream_end(struct renewals *renewals, enum etcd_error error)
{
    if (!renewals->ended) {
        renewals->ended = true;
        renewals->form->end(renewals, error);
    }
}

static void renewal_free(struct renewal *renewal)
{
    h2o_linklist_unlink(&renewal->link);
    renewal->renewals->n_running--;
    runner_close(&renewal->runner);
    request_leave(renewal->runner.request);
    free(renewal);
}

static void answers_send(struct renewals *renewals)
{
    for (h2o_linklist_t *link = renewals->running.next, *next; link != &renewals->running;
         link = next) {
        struct renewal *renewal = container_of(link, struct renewal, link);
        if (!renewal->done) {
            return;
        }
        if (!renewals->ended) {
            const struct kv_call *call = &renewal->runner.call;
            const struct etcd_header header = etcd_header_of(renewals->loop, call->revision);
            const struct etcd_lease_answer lease = etcd_lease_of(call, false);
            renewals->form->send(renewals, &header, &lease);
        }
        next = link->next;
        renewal_free(renewal);
    }
}

static void renewed(struct runner *runner)
{
    struct renewal *renewal = container_of(runner, struct renewal, runner);
    struct renewals *renewals = renewal->renewals;

    request_take(runner->request);
    if (runner->call.error != KV_OK) {
        stream_end(renewals, etcd_call_error(&runner->call));
    }
    renewal->done = true;
    answers_send(renewals);
    renewals_go_on(renewals);
}

static void renewal_refused(struct request *request, int status)
{
    struct renewal *renewal = container_of(request->runner, struct renewal, runner);

    stream_end(renewal->renewals, etcd_call_error_of_replica(status));
    renewal_free(renewal);
}

static void renewal_begin(struct renewals *renewals, int64_t id)
{
    struct renewal *renewal = calloc(1, sizeof(*renewal));
    int status = REPLICA_NO_MEMORY;
    struct request *request = NULL;

    if (renewal != NULL) {
        request = request_new_call(renewals->loop, renewal_refused, &status);
    }

    if (request == NULL) {
        free(renewal);
        stream_end(renewals, etcd_call_error_of_replica(status));
        return;
    }
    renewal->renewals = renewals;
    h2o_linklist_insert(&renewals->running, &renewal->link);
    renewals->n_running++;
    request->caller = renewals->caller;
    request->renews = true;
    runner_open(&renewal->runner, request, renewed);
    kv_lease_renew(&renewal->runner.call, (uint64_t)id);
    runner_run(&renewal->runner);
}

/* Removes the oldest lease id from the queue, and returns it. When more than half of the buffer is
 * consumed, the remaining ids move to a smaller buffer. */
static int64_t waiting_take(struct renewals *renewals)
{
    const struct text all = renewals->waiting;
    int64_t id;

    memcpy(&id, all.bytes + renewals->taken, sizeof(id));
    renewals->taken += sizeof(id);
    if (renewals->taken > all.n / 2) {
        renewals->waiting = (struct text){0};
        if (renewals->taken < all.n) {
            text_add(&renewals->waiting, all.bytes + renewals->taken, all.n - renewals->taken);
        }
        renewals->taken = 0;
        all_bytes -= all.n - renewals->waiting.n;
        free(all.bytes);
    }
    return id;
}

void renewals_go_on(struct renewals *renewals)
{
    if (renewals->going) {
        return; /* Called recursively, by a renewal that finished inside the loop below */
    }
    renewals->going = true;
    while (!renewals->ended && !renewals->waiting.failed && renewals->waiting.n > 0 &&
           renewals->n_running < RUNNING_MAX && renewals->form->has_room(renewals)) {
        renewal_begin(renewals, waiting_take(renewals));
    }
    renewals->going = false;
    if (renewals->waiting.failed) {
        stream_end(renewals, ETCD_BUSY);
    } else if (renewals->finished && renewals->waiting.n == 0 && renewals->n_running == 0) {
        stream_end(renewals, ETCD_OK);
    }
}

void renewals_look(struct renewals *renewals)
{
    if (renewals->ended) {
        return;
    }
    const enum grants_verdict verdict =
        caller_check(renewals->loop, renewals->caller, LEASE_RIGHTS,
                     (struct grants_scope){.shape = GRANTS_SCOPE_SOME});
    if (verdict != GRANTS_VERDICT_ALLOWED) {
        stream_end(renewals, etcd_call_error_of_verdict(renewals->loop, renewals->caller, verdict));
    }
}

void renewals_add(struct renewals *renewals, int64_t id)
{
    const size_t before = renewals->waiting.n;

    if (before - renewals->taken >= STREAM_BYTES_MAX ||
        (before > 0 && all_bytes >= ALL_BYTES_MAX)) {
        stream_end(renewals, ETCD_BUSY);
        return;
    }
    text_add(&renewals->waiting, (const char *)&id, sizeof(id));
    all_bytes += renewals->waiting.n - before;
    renewals_go_on(renewals);
}

void renewals_finish(struct renewals *renewals)
{
    renewals->finished = true;
    renewals_go_on(renewals);
}

void renewals_open(struct renewals *renewals, struct loop *loop, const struct caller *caller,
                   const struct renewals_form *form)
{
    *renewals = (struct renewals){.form = form, .loop = loop, .caller = caller};
    h2o_linklist_init_anchor(&renewals->running);
}

void renewals_close(struct renewals *renewals)
{
    for (h2o_linklist_t *link = renewals->running.next, *next; link != &renewals->running;
         link = next) {
        next = link->next;
        renewal_free(container_of(link, struct renewal, link));
    }
    all_bytes -= renewals->waiting.n;
    free(renewals->waiting.bytes);
}
