/* Makes a runner, which executes one request (a "call"), wait until it may read a list of keys
 * from the cold disk. cold_queue.h orders the lists; this file is the event loop's side.
 *
 * A call frees its memory before it waits, if it can restart its reads. It keeps its ticket until
 * its result is complete, but not while the response is sent. So lists that need the cold disk
 * exhaust neither the memory budget nor the engine's slots for page reads.
 */
#include "front/loop/runner_private.h"

#include "base/clock.h"

/* The grace period before a client counts as disconnected. It is needed because an HTTP/1 client
 * that has only closed its sending side looks the same as one that has gone. */
#define HALF_CLOSED_MS 1000

void runner_cold_granted(struct cold_ticket *ticket)
{
    struct loop *loop = container_of(ticket, struct runner, cold.ticket)->loop;

    loop->runners->has_cold_grant = true;
    inbox_wake(loop->inbox);
}

void runner_cold_await(struct runner *runner, size_t seeks)
{
    struct loop *loop = runner->loop;

    runner->cold.asked_ms = clock_now_ms();
    h2o_linklist_insert(&loop->runners->cold, &runner->cold.in_loop);
    cold_ticket_ask(loop->server->cold_queue, &runner->cold.ticket, seeks);
    if (!runner->cold.ticket.is_granted && kv_call_rewind(&runner->call)) {
        runner->step = KV_STEP_AGAIN;
    }
}

void runner_cold_pace(struct runner *runner)
{
    const struct tiers_range *range = &runner->call.range;

    for (size_t i = 0; runner->may_read_cold && range->values && i < range->n; i++) {
        if (range->rows[i].tier == TIERS_TIER_COLD) {
            cold_ticket_pace(runner->loop->server->cold_queue, &runner->cold.ticket,
                             clock_now_ms() - runner->cold.page_ms);
            return;
        }
    }
}

void runner_cold_end(struct runner *runner, bool is_given_up)
{
    if (h2o_linklist_is_linked(&runner->cold.in_loop)) {
        h2o_linklist_unlink(&runner->cold.in_loop);
        cold_ticket_leave(runner->loop->server->cold_queue, &runner->cold.ticket, is_given_up);
        runner->may_read_cold = false;
    }
}

static void ticket_look(struct runner *runner, uint64_t now_ms)
{
    struct runners *runners = runner->loop->runners;

    if (!request_waits(runner->request)) {
        runner_reading_end(runner);
        runner_shared_range_leave(runner);
    } else if (!runner->cold.ticket.is_granted) {
        return;
    } else if (now_ms - runner->cold.asked_ms >= HALF_CLOSED_MS &&
               request_is_abandoned(runner->request)) {
        runner_queue(runner, &runners->deserted);
    } else if (!runner->may_read_cold) {
        runner->may_read_cold = true;
        runner_queue(runner, runner->step == KV_STEP_READ ? &runners->cold_pages : &runners->ready);
    }
}

void runners_cold_serve(struct runners *runners)
{
    const uint64_t now_ms = clock_now_ms();

    if (!atomic_exchange(&runners->has_cold_grant, false) &&
        now_ms - runners->cold_looked_ms < RUNNER_COLD_LOOK_MS) {
        return;
    }
    runners->cold_looked_ms = now_ms;
    for (h2o_linklist_t *at = runners->cold.next, *next; at != &runners->cold; at = next) {
        next = at->next;
        ticket_look(container_of(at, struct runner, cold.in_loop), now_ms);
    }
}
