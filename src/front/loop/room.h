/* Room in the memory budget (runtime/budget.h) for what the front end is about to hold: a body, an answer, a page of
 * events. Without room the owner waits, and holds nothing meanwhile. Runs on the loop's thread.
 *
 * - Bodies together get a quarter of the budget, so that their requests can always go on.
 * - Reads of the history get an eighth. One thread serves them, so that more of them would only wait there.
 * - An eighth of the budget is open to small things, even while a large request waits for all the rest.
 * - There is always room for one thing, if the budget holds little but open requests and bodies. */
#ifndef TIERKV_FRONT_LOOP_ROOM_H
#define TIERKV_FRONT_LOOP_ROOM_H

#include "runtime/budget.h"

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <stdatomic.h>

struct connection;
struct http_server;
struct loop;

/* Part of a larger struct. Begins as zeros. */
struct room {
    /* Set these four before room_ask() */
    struct connection *sender; /* The room is for a body from this connection; else NULL */
    /* The room is for an answer to this connection, or NULL. It waits on while the client reads earlier answers */
    const struct connection *reader;
    bool is_for_history;
    bool is_patient; /* request_timeout does not end the waiting */

    /* For room.c */
    bool is_granted, has_share; /* Of the budget; of the share of its kind */
    struct loop *loop;
    size_t bytes;
    uint64_t until_ms;
    h2o_linklist_t link;
    void (*ended)(struct room *room, bool is_granted);
};

/* True: the bytes are counted until room_leave(). False: it waits, and `ended` comes in a later turn. The room is
 * not granted if the time is over or the server stops. */
bool room_ask(struct room *room, struct loop *loop, size_t bytes,
              void (*ended)(struct room *room, bool is_granted));
/* Ends the waiting, or gives the bytes back. The room may then be asked again. */
void room_leave(struct room *room);

static inline bool room_waits(const struct room *room)
{
    return room->link.next != NULL;
}

/* As room_ask(), but without waiting, for owners that remember the size themselves. */
bool room_take(struct http_server *server, size_t bytes);
void room_force(struct http_server *server, size_t bytes);
void room_give(struct http_server *server, size_t bytes);

/* What a room of this size adds to `granted`: nothing, if it is large. */
size_t room_small_bytes(const struct http_server *server, size_t bytes);
/* The most that anybody should ask for. Two bodies of the largest size always fit. */
size_t room_bytes_max(const struct http_server *server);

/* ---- For the server and its loops ---- */

/* Any thread. */
struct rooms_shared {
    struct budget *bodies, *history; /* Their shares. They count in the server's budget, too */
    _Atomic size_t granted;          /* To small things */
    _Atomic size_t standing; /* In the budget, but waiting does not free it: open requests */
};

/* Only the first room of a loop's queue waits in the budget's queue. */
struct room_queue {
    h2o_linklist_t waiting;
    struct account account;
};

enum { ROOMS_FOR_BUDGET, ROOMS_FOR_BODIES, ROOMS_FOR_HISTORY, ROOMS_QUEUES };

struct rooms {
    struct room_queue queues[ROOMS_QUEUES];
};

/* Makes the server's budget, of buffers_bytes_max. False: out of memory. */
bool rooms_shared_open(struct http_server *server);
void rooms_shared_close(struct http_server *server);
void rooms_open(struct loop *loop);
bool rooms_wait(const struct loop *loop);
/* Nobody is woken when memory comes free. So while rooms wait, the loop calls this every few milliseconds. */
void rooms_turn(struct loop *loop);
/* Ends all waiting. */
void rooms_end(struct loop *loop);

#endif
