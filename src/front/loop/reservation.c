/* Reserves memory in the server's budget, and queues the reservations ("rooms") that do not fit.
 * room.h lists the limits.
 *
 * Request bodies and history reads each have a smaller budget of their own, called a share. Such a
 * room waits twice: first for its share, and then for the server's budget like any other room. A
 * room is refused if its wait times out or the server stops.
 */
#include "front/loop/reservation.h"

#include "base/clock.h"
#include "front/loop/loop.h"
#include "runtime/metrics.h"

#include <assert.h>

#define SHARE_BYTES_MIN (64u << 10)
/* How many rooms at the front of a queue are tried, so that small rooms can overtake rooms that do
 * not fit. */
#define PASSED_MAX 16

/* ---- Charging memory to the budget without waiting ---- */

static size_t eighth_of(const struct front_server *server)
{
    return budget_max(server->budget) - budget_request_max(server->budget);
}

size_t room_small_bytes(const struct front_server *server, size_t bytes)
{
    return bytes <= eighth_of(server) ? bytes : 0;
}

void room_force(struct front_server *server, size_t bytes)
{
    budget_force(server->budget, bytes);
    server->rooms.granted += room_small_bytes(server, bytes);
}

void room_give(struct front_server *server, size_t bytes)
{
    server->rooms.granted -= room_small_bytes(server, bytes);
    budget_give(server->budget, bytes);
}

/* Charges `bytes` to the server's budget without waiting, or returns false. Succeeds in three
 * cases:
 *
 * - The bytes fit into the budget.
 * - They fit into the eighth of the budget that is set aside for small rooms.
 * - The budget holds little besides open requests and their bodies. Bytes for a request body
 *   qualify for this case only if they exceed an eighth of the budget.
 */
static bool take(struct front_server *server, size_t bytes, bool is_body)
{
    struct budget *budget = server->budget;
    struct rooms_shared *shared = &server->rooms;
    const size_t most = budget_max(budget), eighth = eighth_of(server);
    const bool may_be_alone = !is_body || bytes > eighth;

    if (budget_take(budget, bytes) ||
        (shared->granted + bytes <= eighth &&
         budget_take_below(budget, bytes, shared->standing + most - bytes)) ||
        (may_be_alone &&
         budget_take_below(budget, bytes,
                           shared->standing + budget_used(shared->bodies) + eighth))) {
        shared->granted += room_small_bytes(server, bytes);
        return true;
    }
    return false;
}

bool room_take(struct front_server *server, size_t bytes)
{
    return take(server, bytes, false);
}

size_t room_bytes_max(const struct front_server *server)
{
    const size_t most = budget_request_max(server->budget);
    const size_t bodies = 2 * server->config.max_request_entity_size;

    return most > bodies ? most : bodies;
}

/* Clamps a size to the most that one request can get from `budget`. A larger room waits only for
 * this amount, and then exceeds the budget. */
static size_t clamp_to_budget(const struct budget *budget, size_t bytes)
{
    return bytes < budget_request_max(budget) ? bytes : budget_request_max(budget);
}

/* ---- Queueing the reservations that do not fit yet ---- */

static struct room *room_at(h2o_linklist_t *link)
{
    return H2O_STRUCT_FROM_MEMBER(struct room, link, link);
}

static struct room_queue *share_queue_of(const struct room *room)
{
    return &room->loop->rooms.queues[room->sender != NULL   ? ROOMS_FOR_BODIES
                                     : room->is_for_history ? ROOMS_FOR_HISTORY
                                                            : ROOMS_FOR_BUDGET];
}

static struct room_queue *queue_of(const struct room *room)
{
    return room->has_share ? &room->loop->rooms.queues[ROOMS_FOR_BUDGET] : share_queue_of(room);
}

static void wait_for_first_room(struct room_queue *queue)
{
    budget_account_settle(&queue->account);
    if (!h2o_linklist_is_empty(&queue->waiting)) {
        budget_account_wait_for(
            &queue->account,
            clamp_to_budget(queue->account.budget, room_at(queue->waiting.next)->bytes));
    }
}

static void queue_join(struct room *room)
{
    struct room_queue *queue = queue_of(room);

    h2o_linklist_insert(&queue->waiting, &room->link);
    if (room->sender != NULL) {
        room->sender->n_bodies_waiting++;
    }
    if (queue->waiting.next == &room->link) {
        wait_for_first_room(queue);
    }
}

static void queue_leave(struct room *room)
{
    struct room_queue *queue = queue_of(room);
    const bool is_first = queue->waiting.next == &room->link;

    h2o_linklist_unlink(&room->link);
    if (room->sender != NULL) {
        room->sender->n_bodies_waiting--;
    }
    if (is_first) {
        wait_for_first_room(queue);
    }
}

/* Tries to charge the room to the budget that it needs next: its share, or the server's budget.
 * Returns true if the room fits, or if the budget's queue has already reserved the bytes for it. */
static bool try_charge(struct room *room)
{
    struct front_server *server = room->loop->server;
    struct room_queue *queue = queue_of(room);
    struct budget_account *account = &queue->account;
    const bool for_share = account->budget != server->budget;
    const size_t bytes = clamp_to_budget(account->budget, room->bytes);

    if (queue->waiting.next != &room->link || !budget_account_has_turn(account, false)) {
        if (for_share) {
            return budget_take(account->budget, bytes);
        }
        return take(server, room->bytes, room->sender != NULL);
    }
    account->counted = 0; /* The room takes over the bytes that the queue has reserved */
    if (!for_share) {
        budget_force(server->budget, room->bytes - bytes);
        server->rooms.granted += room_small_bytes(server, room->bytes);
    }
    return true;
}

/* Acquires the room's share, if it needs one, and then the server's budget. Returns true if the
 * room is granted. Otherwise leaves it in the queue of the budget that is full. */
static bool room_advance(struct room *room)
{
    while (!room->is_granted && try_charge(room)) {
        if (room_waits(room)) {
            queue_leave(room);
        }
        room->is_granted = queue_of(room) == &room->loop->rooms.queues[ROOMS_FOR_BUDGET];
        room->has_share = room->has_share || !room->is_granted;
    }
    if (room->is_granted && room->sender != NULL) {
        room->sender->granted_bytes += room->bytes;
    } else if (!room->is_granted && !room_waits(room)) {
        queue_join(room);
    }
    return room->is_granted;
}

bool room_ask(struct room *room, struct loop *loop, size_t bytes,
              void (*ended)(struct room *room, bool is_granted))
{
    assert(!room->is_granted && !room_waits(room) && bytes > 0);
    room->loop = loop;
    room->bytes = bytes;
    room->ended = ended;
    if (room_advance(room)) {
        return true;
    }
    metrics_add(METRIC_MEMORY_WAITS, 1);
    room->until_ms =
        room->is_patient ? UINT64_MAX : clock_now_ms() + loop->server->options.request_timeout_ms;
    return false;
}

void room_leave(struct room *room)
{
    if (room_waits(room)) {
        queue_leave(room);
    }
    if (room->has_share) {
        struct budget *share = share_queue_of(room)->account.budget;
        budget_give(share, clamp_to_budget(share, room->bytes));
    }
    if (room->is_granted) {
        room_give(room->loop->server, room->bytes);
    }
    if (room->is_granted && room->sender != NULL) {
        room->sender->granted_bytes -= room->bytes;
    }
    room->is_granted = room->has_share = false;
}

/* ---- Serving the queues; setup and shutdown ---- */

static void room_refuse(struct room *room)
{
    metrics_add(METRIC_REFUSED_BUSY, 1);
    room_leave(room);
    room->ended(room, false);
}

/* Refuses a room whose wait has timed out. If its client has been reading earlier responses
 * meanwhile, the room instead waits again at the end of the queue. */
static void room_expire(struct room *room, uint64_t now_ms)
{
    const uint32_t timeout_ms = room->loop->server->options.request_timeout_ms;

    if (room->reader == NULL || room->reader->reading_ms + timeout_ms <= room->until_ms) {
        room_refuse(room);
        return;
    }
    queue_leave(room);
    room->until_ms = now_ms + timeout_ms;
    queue_join(room);
}

/* Grants or expires at most one room of the queue, and returns whether it did. It stops after one
 * because the room's callback may remove other rooms from the queue. */
static bool queue_serve_one(struct room_queue *queue, uint64_t now_ms)
{
    h2o_linklist_t *link = queue->waiting.next, *next;

    for (size_t i = 0; link != &queue->waiting && i < PASSED_MAX; i++, link = next) {
        struct room *room = room_at(link);
        next = link->next;
        if (room_advance(room)) {
            room->ended(room, true);
            return true;
        }
        if (now_ms >= room->until_ms) {
            room_expire(room, now_ms);
            return true;
        }
    }
    return false;
}

/* Returns the first room that has a timeout if that timeout has passed, and otherwise NULL.
 * queue_serve_one() can miss such a room behind many rooms without a timeout. */
static struct room *overdue_find(struct room_queue *queue, uint64_t now_ms)
{
    h2o_linklist_t *link = queue->waiting.next;

    while (link != &queue->waiting && room_at(link)->is_patient) {
        link = link->next;
    }
    return link != &queue->waiting && now_ms >= room_at(link)->until_ms ? room_at(link) : NULL;
}

bool rooms_wait(const struct loop *loop)
{
    for (size_t i = 0; i < ROOMS_QUEUES; i++) {
        if (loop->rooms.queues[i].account.wanted != 0) {
            return true;
        }
    }
    return false;
}

void rooms_turn(struct loop *loop)
{
    struct room_queue *queues = loop->rooms.queues;
    const uint64_t now_ms = clock_now_ms();
    struct room *overdue;

    for (size_t i = 0; i < ROOMS_QUEUES; i++) {
        while (queue_serve_one(&queues[i], now_ms)) {
        }
    }
    while ((overdue = overdue_find(&queues[ROOMS_FOR_BUDGET], now_ms)) != NULL) {
        room_expire(overdue, now_ms);
    }
    /* The callbacks above may have written responses. Run libh2o's pending write callbacks now, so
     * that libh2o learns of these writes before it chooses which sockets to poll. */
    h2o_timeout__do_post_callback(loop->context.loop);
}

void rooms_end(struct loop *loop)
{
    for (size_t i = 0; rooms_wait(loop); i = (i + 1) % ROOMS_QUEUES) {
        h2o_linklist_t *waiting = &loop->rooms.queues[i].waiting;
        if (!h2o_linklist_is_empty(waiting)) {
            room_refuse(room_at(waiting->next));
        }
    }
    h2o_timeout__do_post_callback(loop->context.loop);
}

void rooms_open(struct loop *loop)
{
    const struct front_server *server = loop->server;
    struct budget *const budgets[ROOMS_QUEUES] = {[ROOMS_FOR_BUDGET] = server->budget,
                                                  [ROOMS_FOR_BODIES] = server->rooms.bodies,
                                                  [ROOMS_FOR_HISTORY] = server->rooms.history};

    for (size_t i = 0; i < ROOMS_QUEUES; i++) {
        loop->rooms.queues[i].account = (struct budget_account){.budget = budgets[i]};
        h2o_linklist_init_anchor(&loop->rooms.queues[i].waiting);
    }
}

static struct budget *share_new(size_t bytes)
{
    return budget_new(bytes > SHARE_BYTES_MIN ? bytes : SHARE_BYTES_MIN);
}

bool rooms_shared_open(struct front_server *server)
{
    const size_t most = server->options.buffers_bytes_max;

    server->budget = budget_new(most);
    server->rooms.bodies = share_new(most / 4);
    server->rooms.history = share_new(most / 8);
    return server->budget != NULL && server->rooms.bodies != NULL && server->rooms.history != NULL;
}

void rooms_shared_close(struct front_server *server)
{
    budget_free(server->rooms.history);
    budget_free(server->rooms.bodies);
    budget_free(server->budget);
}
