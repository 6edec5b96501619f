/* Limits the memory that all requests of the process may hold, as set by buffers_bytes_max. Code
 * that needs such memory charges it to the budget first. Any thread may call, unless stated
 * otherwise.
 *
 * A request that finds no room frees its memory, and waits in a queue for the size that it wants.
 * Waiting requests hold nothing, so they cannot block each other. Other requests may overtake the
 * first one in the queue, but only if they leave room for it.
 *
 * Small requests do not wait behind large ones. They bypass the queue, and may exceed the limit by
 * a sixteenth. For the pages of keys that they read, they may borrow from a separate *reserve* of
 * another eighth.
 */
#ifndef TIERKV_RUNTIME_BUDGET_H
#define TIERKV_RUNTIME_BUDGET_H

#include <stddef.h>
#include <stdint.h>

struct budget;

/* Creates a budget with the limit `bytes_max`. Returns NULL if out of memory. */
struct budget *budget_new(size_t bytes_max);
/* Frees the budget, whose queue must be empty. `budget` may be NULL. */
void budget_free(struct budget *budget);

/* Charges `bytes` to the budget, if that leaves room for the first waiting request. Otherwise
 * charges nothing and returns false. */
bool budget_take(struct budget *budget, size_t bytes);
/* Charges `bytes`, ignoring the queue and the limit. Returns false instead if more than `used_max`
 * is already in use. */
bool budget_take_below(struct budget *budget, size_t bytes, size_t used_max);
/* Charges memory that cannot be refused, even beyond the limit. Other requests then wait longer. */
void budget_force(struct budget *budget, size_t bytes);
void budget_give(struct budget *budget, size_t bytes);

size_t budget_used(const struct budget *budget);
size_t budget_max(const struct budget *budget);
/* Returns the most memory that one request can get. The rest is left for the connections, which
 * always hold some memory. */
size_t budget_request_max(const struct budget *budget);
/* Returns the size for which the first request in the queue waits, or 0 if the queue is empty. */
size_t budget_wanted(const struct budget *budget);

/* Borrows `bytes` from the reserve, until budget_return. Use it only for memory that is certain to
 * be returned soon. Returns false if the reserve has no room now. */
bool budget_borrow(struct budget *budget, size_t bytes);
void budget_return(struct budget *budget, size_t bytes);
size_t budget_reserve_max(const struct budget *budget);

/* ---- The memory of one request ---- */

/* Each request may use this much without charging the budget, so that small requests never wait for
 * large ones. The server accounts for these bytes separately, by charging a fixed estimate for each
 * open request. */
#define BUDGET_ACCOUNT_FREE_BYTES 6144

/* Tracks the memory of one request. Zero the struct and set `budget` before use; a NULL budget
 * means no limit. Only one thread may use an account. */
struct budget_account {
    struct budget *budget;
    size_t used;    /* Bytes that the request uses */
    size_t counted; /* Bytes charged to the budget; may be more than `used` */
    /* The total bytes that the request needed when the budget last refused it memory, or 0. */
    size_t lacked;
    bool forces; /* Never refuse memory, because the request cannot be restarted */

    /* The fields below are private to budget.c. */
    struct budget_account *older, *newer;
    size_t wanted; /* Bytes for which the account waits; 0 if it is not in the queue */
    size_t least;
    /* The waiting account may bypass the queue if its request is small. budget_account_wait() sets
     * this, and budget_account_wait_for() clears it. */
    bool passes;
    /* Order of arrival in the queue. A request that has to wait again keeps its ticket, and so its
     * place. */
    uint64_t ticket;
};

/* Whether the request uses so little memory that it may bypass the queue. */
bool budget_account_is_small(const struct budget_account *account);
/* Adds `bytes` to the memory that the request uses. Returns false if the budget has no room. */
bool budget_account_take(struct budget_account *account, size_t bytes);
/* Subtracts `bytes` from the memory that the request uses. They stay charged to the budget for
 * reuse, until budget_account_settle(). */
void budget_account_give(struct budget_account *account, size_t bytes);
/* Makes sure that a later budget_account_take() of `bytes` will succeed. Returns false if the
 * budget has no room. */
bool budget_account_reserve(struct budget_account *account, size_t bytes);
/* Returns the account's unused memory to the budget, and removes the account from the queue. */
void budget_account_settle(struct budget_account *account);
/* Transfers `bytes` that the account has taken to another owner, which must later call
 * budget_give() for them. */
void budget_account_pass(struct budget_account *account, size_t bytes);

/* Puts the account into the queue after the budget has refused it memory. The account waits for up
 * to several times the size that it needed (`lacked`). Call this once the request has freed all
 * that it can. Returns false if the needed size exceeds budget_request_max(), so that waiting
 * cannot help. */
bool budget_account_wait(struct budget_account *account);
/* Puts the account at the end of the queue, to wait for exactly `bytes`. That size must not exceed
 * budget_request_max(). */
void budget_account_wait_for(struct budget_account *account, size_t bytes);
/* Tries to reserve the memory for which the account waits. On success, removes the account from the
 * queue and returns true. There is no wake-up, so the caller must poll.
 *
 * Pass `is_modest` after waiting for a while. The first account in the queue then accepts less than
 * it waits for: it takes all free memory, if that is at least an eighth more than the size that was
 * refused.
 */
bool budget_account_is_served(struct budget_account *account, bool is_modest);

#endif
