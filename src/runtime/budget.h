/* The memory that requests may hold, for the whole process: buffers_bytes_max. Whoever needs memory
 * counts it here first. Any thread, unless a function says otherwise.
 *
 * A request that finds no room frees what it holds, and waits in a queue with the size that it wants.
 * Waiting requests hold nothing, so they cannot block each other. Others may pass the first of them,
 * but only if they leave room for it.
 *
 * Small requests do not wait behind large ones. They pass the queue, and may exceed the limit by a sixteenth. Their
 * pages may use a reserve of another eighth. */
#ifndef TIERKV_RUNTIME_BUDGET_H
#define TIERKV_RUNTIME_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct budget;

/* NULL: out of memory. */
struct budget *budget_new(size_t bytes_max);
/* Nobody waits. `budget` may be NULL. */
void budget_free(struct budget *budget);

/* False: there is no room, and nothing was counted. */
bool budget_take(struct budget *budget, size_t bytes);
/* Passes the queue and the limit, as long as no more than `used_max` is counted yet. */
bool budget_take_below(struct budget *budget, size_t bytes, size_t used_max);
/* Counts memory that cannot be refused, even beyond the limit. Others then wait longer. */
void budget_force(struct budget *budget, size_t bytes);
void budget_give(struct budget *budget, size_t bytes);

size_t budget_used(const struct budget *budget);
size_t budget_max(const struct budget *budget);
/* The most that one request can get. The rest is for the connections, which never hold nothing. */
size_t budget_request_max(const struct budget *budget);
/* The size that the first request in the queue waits for. 0: nobody waits. */
size_t budget_wanted(const struct budget *budget);

/* The reserve: for memory that comes back by itself, and soon. False: it has no room now. */
bool budget_borrow(struct budget *budget, size_t bytes);
void budget_return(struct budget *budget, size_t bytes);
size_t budget_reserve_max(const struct budget *budget);

/* ---- The memory of one request ---- */

/* A request takes so much without asking, so that small ones never wait for large ones. It is part of the
 * estimate for each open request. */
#define ACCOUNT_FREE_BYTES 6144

/* Begins as zeros, but for `budget`; NULL: nothing is counted. One thread. */
struct account {
    struct budget *budget;
    size_t used;    /* By the request */
    size_t counted; /* In the budget. It may be more than the request uses */
    size_t lacked;  /* `used` as it would have been after the last refusal; 0: there was none */
    bool forces;    /* The request cannot begin again, so that nothing is refused */

    /* For budget.c */
    struct account *older, *newer;
    size_t wanted; /* Not 0: it waits */
    size_t least;
    bool passes;     /* It is one request, which passes the queue if it is small */
    uint64_t ticket; /* It keeps its place if it has to wait again */
};

/* Whether the request uses so little that it passes the queue. */
bool account_is_small(const struct account *account);
/* False: there is no room. */
bool account_take(struct account *account, size_t bytes);
/* The memory stays counted for later takes, until account_settle(). */
void account_give(struct account *account, size_t bytes);
/* Makes sure that so many bytes more can be taken later. False: as account_take(). */
bool account_reserve(struct account *account, size_t bytes);
/* Returns to the budget what the request does not use, and leaves the queue. */
void account_settle(struct account *account);
/* Hands taken bytes to another owner, which calls budget_give() for them. */
void account_pass(struct account *account, size_t bytes);

/* After a refusal, and after the request has freed what it can: joins the queue for several times the
 * size that it lacked. False: that size exceeds budget_request_max(), so waiting cannot help. */
bool account_wait(struct account *account);
/* The same for an owner that knows its size, at most budget_request_max(). It joins at the end. */
void account_wait_for(struct account *account, size_t bytes);
/* Whether its turn has come, and the memory is reserved. Nobody is woken: ask again soon.
 * `is_modest`: it has waited for a while, and takes little more than it lacked if that is all there is. */
bool account_has_turn(struct account *account, bool is_modest);

#endif
