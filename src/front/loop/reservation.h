/* A reservation holds bytes of the memory budget (runtime/budget.h) for a request body, a response
 * or a page of watch events. If the budget is full, the owner waits without holding the memory.
 * Runs on the loop's thread.
 *
 * - Request bodies together get at most a quarter of the budget, so that memory remains to process
 *   them.
 * - History reads get at most an eighth. A single thread serves them, so further reads would only
 *   wait there.
 * - An eighth of the budget stays available to small reservations, even while a large request waits
 *   for all the rest.
 * - If the budget holds little besides open requests and bodies, one reservation of any size is
 *   granted.
 */
#ifndef TIERKV_FRONT_LOOP_RESERVATION_H
#define TIERKV_FRONT_LOOP_RESERVATION_H

#include "runtime/budget.h"

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <stdatomic.h>

struct loop_connection;
struct front_server;
struct loop;

/* One reservation. The owner embeds this struct and initializes it with zeros. */
struct reservation {
    /* The owner sets the next four fields before reservation_ask(). */
    struct loop_connection *sender; /* The sender of the request body; NULL if not for a body */
    /* For a response, the connection that will receive it; or NULL. The wait does not time out
     * while the client is reading earlier responses. */
    const struct loop_connection *reader;
    bool is_for_history;
    bool is_patient; /* Wait without a timeout */

    /* Private to reservation.c: */
    /* is_granted: the bytes are charged to the server's budget. has_share: they are charged to the
     * smaller budget for request bodies or for history reads. */
    bool is_granted, has_share;
    struct loop *loop;
    size_t bytes;
    uint64_t until_ms;
    h2o_linklist_t link;
    void (*ended)(struct reservation *reservation, bool is_granted);
};

/* Reserves `bytes` until reservation_leave(). Returns true if they are granted at once. Otherwise the reservation
 * waits, and `ended` is called in a later loop iteration. `is_granted` is false there after a
 * timeout or at shutdown. */
bool reservation_ask(struct reservation *reservation, struct loop *loop, size_t bytes,
                     void (*ended)(struct reservation *reservation, bool is_granted));
/* Cancels the wait, or releases the reserved bytes. The struct can then be used again. */
void reservation_leave(struct reservation *reservation);

static inline bool reservation_waits(const struct reservation *reservation)
{
    return reservation->link.next != NULL;
}

/* Reserve and release memory without a struct reservation and without waiting; the caller remembers the
 * size. If the budget is full, reservation_take() returns false, and reservation_force() exceeds it. */
bool reservation_take(struct front_server *server, size_t bytes);
void reservation_force(struct front_server *server, size_t bytes);
void reservation_give(struct front_server *server, size_t bytes);

/* Returns `bytes` if a reservation of this size counts as small (at most an eighth of the budget),
 * and otherwise 0. The result is what the reservation adds to reservations_shared.granted. */
size_t reservation_small_bytes(const struct front_server *server, size_t bytes);
/* Returns the largest size that a caller should reserve. It is at least twice the largest request
 * body. */
size_t reservation_bytes_max(const struct front_server *server);

/* ---- Creating the budgets, and serving the waiting reservations ---- */

/* The state that all loops share. Any thread may use it. */
struct reservations_shared {
    /* The limits for request bodies and history reads. Their bytes are also charged to the server's
     * budget. */
    struct budget *bodies, *history;
    /* Total size of the granted reservations that are small: at most an eighth of the budget each.
     */
    _Atomic size_t granted;
    /* Bytes charged for open requests. A reservation cannot expect this memory to be freed while it waits.
     */
    _Atomic size_t standing;
};

/* The reservations of one event loop that wait for one budget. The budget has a queue of its own,
 * shared by all threads. Only the first reservation of this list also waits in the budget's queue,
 * where `account` represents it. */
struct reservation_queue {
    h2o_linklist_t waiting;
    struct budget_account account;
};

enum {
    RESERVATIONS_FOR_BUDGET,
    RESERVATIONS_FOR_BODIES,
    RESERVATIONS_FOR_HISTORY,
    RESERVATIONS_QUEUES
};

struct reservations {
    struct reservation_queue queues[RESERVATIONS_QUEUES];
};

/* Creates the server's budgets from buffers_bytes_max. Returns false if out of memory. */
bool reservations_shared_open(struct front_server *server);
void reservations_shared_close(struct front_server *server);
void reservations_open(struct loop *loop);
bool reservations_wait(const struct loop *loop);
/* Grants the waiting reservations that now fit, and handles timeouts. Freeing memory wakes no thread, so
 * the loop must call this every few milliseconds while reservations wait. */
void reservations_turn(struct loop *loop);
/* Refuses all waiting reservations. */
void reservations_end(struct loop *loop);

#endif
