/* Reserves memory in the server's budget, and queues the reservations that do not fit.
 * reservation.h lists the limits.
 *
 * Request bodies and history reads each have a smaller budget of their own, called a share. Such a
 * reservation waits twice: first for its share, and then for the server's budget like any other
 * reservation. A reservation is refused if its wait times out or the server stops.
 */
#include "front/loop/reservation.h"

#include "base/clock.h"
#include "front/loop/loop.h"
#include "runtime/metrics.h"

#include <assert.h>

#define SHARE_BYTES_MIN (64u << 10)
/* How many reservations at the front of a queue are tried, so that small reservations can overtake
 * reservations that do not fit. */
#define PASSED_MAX 16

/* ---- Charging memory to the budget without waiting ---- */

static size_t eighth_of(const struct front_server *server)
{
    return budget_max(server->budget) - budget_request_max(server->budget);
}

size_t reservation_small_bytes(const struct front_server *server, size_t bytes)
{
    return bytes <= eighth_of(server) ? bytes : 0;
}

void reservation_force(struct front_server *server, size_t bytes)
{
    budget_force(server->budget, bytes);
    server->reservations.granted += reservation_small_bytes(server, bytes);
}

void reservation_give(struct front_server *server, size_t bytes)
{
    server->reservations.granted -= reservation_small_bytes(server, bytes);
    budget_give(server->budget, bytes);
}

/* Charges `bytes` to the server's budget without waiting, or returns false. Succeeds in three
 * cases:
 *
 * - The bytes fit into the budget.
 * - They fit into the eighth of the budget that is set aside for small reservations.
 * - The budget holds little besides open requests and their bodies. Bytes for a request body
 *   qualify for this case only if they exceed an eighth of the budget.
 */
static bool take(struct front_server *server, size_t bytes, bool is_body)
{
    struct budget *budget = server->budget;
    struct reservations_shared *shared = &server->reservations;
    const size_t most = budget_max(budget), eighth = eighth_of(server);
    const bool may_be_alone = !is_body || bytes > eighth;

    if (budget_take(budget, bytes) ||
        (shared->granted + bytes <= eighth &&
         budget_take_below(budget, bytes, shared->standing + most - bytes)) ||
        (may_be_alone &&
         budget_take_below(budget, bytes,
                           shared->standing + budget_used(shared->bodies) + eighth))) {
        shared->granted += reservation_small_bytes(server, bytes);
        return true;
    }
    return false;
}

bool reservation_take(struct front_server *server, size_t bytes)
{
    return take(server, bytes, false);
}

size_t reservation_bytes_max(const struct front_server *server)
{
    const size_t most = budget_request_max(server->budget);
    const size_t bodies = 2 * server->config.max_request_entity_size;

    return most > bodies ? most : bodies;
}

/* Clamps a size to the most that one request can get from `budget`. A larger reservation waits only
 * for this amount, and then exceeds the budget. */
static size_t clamp_to_budget(const struct budget *budget, size_t bytes)
{
    return bytes < budget_request_max(budget) ? bytes : budget_request_max(budget);
}

/* ---- Queueing the reservations that do not fit yet ---- */

static struct reservation *reservation_at(h2o_linklist_t *link)
{
    return container_of(link, struct reservation, link);
}

static struct reservation_queue *share_queue_of(const struct reservation *reservation)
{
    return &reservation->loop->reservations
                .queues[reservation->sender != NULL   ? RESERVATIONS_FOR_BODIES
                        : reservation->is_for_history ? RESERVATIONS_FOR_HISTORY
                                                      : RESERVATIONS_FOR_BUDGET];
}

static struct reservation_queue *queue_of(const struct reservation *reservation)
{
    return reservation->has_share ? &reservation->loop->reservations.queues[RESERVATIONS_FOR_BUDGET]
                                  : share_queue_of(reservation);
}

static void wait_for_first(struct reservation_queue *queue)
{
    budget_account_settle(&queue->account);
    if (!h2o_linklist_is_empty(&queue->waiting)) {
        budget_account_wait_for(
            &queue->account,
            clamp_to_budget(queue->account.budget, reservation_at(queue->waiting.next)->bytes));
    }
}

static void queue_join(struct reservation *reservation)
{
    struct reservation_queue *queue = queue_of(reservation);

    h2o_linklist_insert(&queue->waiting, &reservation->link);
    if (reservation->sender != NULL) {
        reservation->sender->n_bodies_waiting++;
    }
    if (queue->waiting.next == &reservation->link) {
        wait_for_first(queue);
    }
}

static void queue_leave(struct reservation *reservation)
{
    struct reservation_queue *queue = queue_of(reservation);
    const bool is_first = queue->waiting.next == &reservation->link;

    h2o_linklist_unlink(&reservation->link);
    if (reservation->sender != NULL) {
        reservation->sender->n_bodies_waiting--;
    }
    if (is_first) {
        wait_for_first(queue);
    }
}

/* Tries to charge the reservation to the budget that it needs next: its share, or the server's
 * budget. Returns true if the reservation fits, or if the budget's queue has already reserved the
 * bytes for it. */
static bool try_charge(struct reservation *reservation)
{
    struct front_server *server = reservation->loop->server;
    struct reservation_queue *queue = queue_of(reservation);
    struct budget_account *account = &queue->account;
    const bool for_share = account->budget != server->budget;
    const size_t bytes = clamp_to_budget(account->budget, reservation->bytes);

    if (queue->waiting.next != &reservation->link || !budget_account_is_served(account, false)) {
        if (for_share) {
            return budget_take(account->budget, bytes);
        }
        return take(server, reservation->bytes, reservation->sender != NULL);
    }
    account->counted = 0; /* The reservation takes over the bytes that the queue has reserved */
    if (!for_share) {
        budget_force(server->budget, reservation->bytes - bytes);
        server->reservations.granted += reservation_small_bytes(server, reservation->bytes);
    }
    return true;
}

/* Acquires the reservation's share, if it needs one, and then the server's budget. Returns true if
 * the reservation is granted. Otherwise leaves it in the queue of the budget that is full. */
static bool advance(struct reservation *reservation)
{
    while (!reservation->is_granted && try_charge(reservation)) {
        if (reservation_waits(reservation)) {
            queue_leave(reservation);
        }
        reservation->is_granted = queue_of(reservation) ==
                                  &reservation->loop->reservations.queues[RESERVATIONS_FOR_BUDGET];
        reservation->has_share = reservation->has_share || !reservation->is_granted;
    }
    if (reservation->is_granted && reservation->sender != NULL) {
        reservation->sender->granted_bytes += reservation->bytes;
    } else if (!reservation->is_granted && !reservation_waits(reservation)) {
        queue_join(reservation);
    }
    return reservation->is_granted;
}

bool reservation_ask(struct reservation *reservation, struct loop *loop, size_t bytes,
                     void (*ended)(struct reservation *reservation, bool is_granted))
{
    assert(!reservation->is_granted && !reservation_waits(reservation) && bytes > 0);
    reservation->loop = loop;
    reservation->bytes = bytes;
    reservation->ended = ended;
    if (advance(reservation)) {
        return true;
    }
    metrics_add(METRIC_MEMORY_WAITS, 1);
    reservation->until_ms = reservation->is_patient
                                ? UINT64_MAX
                                : clock_now_ms() + loop->server->options.request_timeout_ms;
    return false;
}

void reservation_leave(struct reservation *reservation)
{
    if (reservation_waits(reservation)) {
        queue_leave(reservation);
    }
    if (reservation->has_share) {
        struct budget *share = share_queue_of(reservation)->account.budget;
        budget_give(share, clamp_to_budget(share, reservation->bytes));
    }
    if (reservation->is_granted) {
        reservation_give(reservation->loop->server, reservation->bytes);
    }
    if (reservation->is_granted && reservation->sender != NULL) {
        reservation->sender->granted_bytes -= reservation->bytes;
    }
    reservation->is_granted = reservation->has_share = false;
}

/* ---- Serving the queues; setup and shutdown ---- */

static void refuse(struct reservation *reservation)
{
    metrics_add(METRIC_REFUSED_BUSY, 1);
    reservation_leave(reservation);
    reservation->ended(reservation, false);
}

/* Refuses a reservation whose wait has timed out. If its client has been reading earlier responses
 * meanwhile, the reservation instead waits again at the end of the queue. */
static void expire(struct reservation *reservation, uint64_t now_ms)
{
    const uint32_t timeout_ms = reservation->loop->server->options.request_timeout_ms;

    if (reservation->reader == NULL ||
        reservation->reader->reading_ms + timeout_ms <= reservation->until_ms) {
        refuse(reservation);
        return;
    }
    queue_leave(reservation);
    reservation->until_ms = now_ms + timeout_ms;
    queue_join(reservation);
}

/* Grants or expires at most one reservation of the queue, and returns whether it did. It stops
 * after one because the reservation's callback may remove other reservations from the queue. */
static bool queue_serve_one(struct reservation_queue *queue, uint64_t now_ms)
{
    h2o_linklist_t *link = queue->waiting.next, *next;

    for (size_t i = 0; link != &queue->waiting && i < PASSED_MAX; i++, link = next) {
        struct reservation *reservation = reservation_at(link);
        next = link->next;
        if (advance(reservation)) {
            reservation->ended(reservation, true);
            return true;
        }
        if (now_ms >= reservation->until_ms) {
            expire(reservation, now_ms);
            return true;
        }
    }
    return false;
}

/* Returns the first reservation that has a timeout if that timeout has passed, and otherwise NULL.
 * queue_serve_one() can miss such a reservation behind many reservations without a timeout. */
static struct reservation *overdue_find(struct reservation_queue *queue, uint64_t now_ms)
{
    h2o_linklist_t *link = queue->waiting.next;

    while (link != &queue->waiting && reservation_at(link)->is_patient) {
        link = link->next;
    }
    return link != &queue->waiting && now_ms >= reservation_at(link)->until_ms
               ? reservation_at(link)
               : NULL;
}

bool reservations_wait(const struct loop *loop)
{
    for (size_t i = 0; i < RESERVATIONS_QUEUES; i++) {
        if (loop->reservations.queues[i].account.wanted != 0) {
            return true;
        }
    }
    return false;
}

void reservations_turn(struct loop *loop)
{
    struct reservation_queue *queues = loop->reservations.queues;
    const uint64_t now_ms = clock_now_ms();
    struct reservation *overdue;

    for (size_t i = 0; i < RESERVATIONS_QUEUES; i++) {
        while (queue_serve_one(&queues[i], now_ms)) {
        }
    }
    while ((overdue = overdue_find(&queues[RESERVATIONS_FOR_BUDGET], now_ms)) != NULL) {
        expire(overdue, now_ms);
    }
    /* The callbacks above may have written responses. Run libh2o's pending write callbacks now, so
     * that libh2o learns of these writes before it chooses which sockets to poll. */
    h2o_timeout__do_post_callback(loop->context.loop);
}

void reservations_end(struct loop *loop)
{
    for (size_t i = 0; reservations_wait(loop); i = (i + 1) % RESERVATIONS_QUEUES) {
        h2o_linklist_t *waiting = &loop->reservations.queues[i].waiting;
        if (!h2o_linklist_is_empty(waiting)) {
            refuse(reservation_at(waiting->next));
        }
    }
    h2o_timeout__do_post_callback(loop->context.loop);
}

void reservations_open(struct loop *loop)
{
    const struct front_server *server = loop->server;
    struct budget *const budgets[RESERVATIONS_QUEUES] = {
        [RESERVATIONS_FOR_BUDGET] = server->budget,
        [RESERVATIONS_FOR_BODIES] = server->reservations.bodies,
        [RESERVATIONS_FOR_HISTORY] = server->reservations.history};

    for (size_t i = 0; i < RESERVATIONS_QUEUES; i++) {
        loop->reservations.queues[i].account = (struct budget_account){.budget = budgets[i]};
        h2o_linklist_init_anchor(&loop->reservations.queues[i].waiting);
    }
}

static struct budget *share_new(size_t bytes)
{
    return budget_new(bytes > SHARE_BYTES_MIN ? bytes : SHARE_BYTES_MIN);
}

bool reservations_shared_open(struct front_server *server)
{
    const size_t most = server->options.buffers_bytes_max;

    server->budget = budget_new(most);
    server->reservations.bodies = share_new(most / 4);
    server->reservations.history = share_new(most / 8);
    return server->budget != NULL && server->reservations.bodies != NULL &&
           server->reservations.history != NULL;
}

void reservations_shared_close(struct front_server *server)
{
    budget_free(server->reservations.history);
    budget_free(server->reservations.bodies);
    budget_free(server->budget);
}
