/* Counts the memory that requests hold, and queues the requests that must wait for memory; budget.h
 * has the rules. Each request has an *account*, which takes memory from the shared budget.
 *
 * The counters are atomic, so taking and returning memory needs no lock. The mutex protects only
 * the queue.
 */
#include "runtime/budget.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

/* An account takes at least this much from the budget at a time, so that few allocations touch the
 * shared counter. */
#define STEP_BYTES (16u << 10)
/* A request that was refused memory waits for this multiple of the size that it needed so far, and
 * then restarts. Its final size is unknown, and the factor keeps the number of restarts low. */
#define GROWTH 4
/* A request is *small* if it uses at most SMALL_BYTES, and at most 1/SMALL_PART of the budget. */
#define SMALL_BYTES (256u << 10)
#define SMALL_PART  64

struct budget {
    size_t bytes_max;
    _Atomic size_t used;
    _Atomic size_t borrowed;
    _Atomic size_t wanted; /* Bytes for which the first account in the queue waits, or 0 */
    pthread_mutex_t mutex;
    struct budget_account *oldest, *newest;
    uint64_t tickets;
};

struct budget *budget_new(size_t bytes_max)
{
    struct budget *budget = calloc(1, sizeof(*budget));

    if (budget != NULL) {
        budget->bytes_max = bytes_max;
        pthread_mutex_init(&budget->mutex, NULL);
    }
    return budget;
}

void budget_free(struct budget *budget)
{
    if (budget != NULL) {
        assert(budget->oldest == NULL);
        pthread_mutex_destroy(&budget->mutex);
        free(budget);
    }
}

size_t budget_used(const struct budget *budget)
{
    return atomic_load_explicit(&budget->used, memory_order_relaxed);
}

size_t budget_max(const struct budget *budget)
{
    return budget->bytes_max;
}

size_t budget_request_max(const struct budget *budget)
{
    return budget->bytes_max - budget->bytes_max / 8;
}

size_t budget_wanted(const struct budget *budget)
{
    return atomic_load_explicit(&budget->wanted, memory_order_relaxed);
}

bool budget_take_below(struct budget *budget, size_t bytes, size_t used_max)
{
    size_t used = budget_used(budget);

    do {
        if (used > used_max) {
            return false;
        }
    } while (!atomic_compare_exchange_weak_explicit(&budget->used, &used, used + bytes,
                                                    memory_order_relaxed, memory_order_relaxed));
    return true;
}

static bool take_leaving(struct budget *budget, size_t bytes, size_t left)
{
    return bytes <= budget->bytes_max && left <= budget->bytes_max - bytes &&
           budget_take_below(budget, bytes, budget->bytes_max - bytes - left);
}

bool budget_take(struct budget *budget, size_t bytes)
{
    return take_leaving(budget, bytes, budget_wanted(budget));
}

void budget_force(struct budget *budget, size_t bytes)
{
    atomic_fetch_add_explicit(&budget->used, bytes, memory_order_relaxed);
}

void budget_give(struct budget *budget, size_t bytes)
{
    const size_t before = atomic_fetch_sub_explicit(&budget->used, bytes, memory_order_relaxed);

    assert(before >= bytes);
}

size_t budget_reserve_max(const struct budget *budget)
{
    return budget->bytes_max / 8;
}

bool budget_borrow(struct budget *budget, size_t bytes)
{
    size_t borrowed = atomic_load(&budget->borrowed);

    do {
        if (bytes > budget_reserve_max(budget) - borrowed) {
            return false;
        }
    } while (!atomic_compare_exchange_weak(&budget->borrowed, &borrowed, borrowed + bytes));
    return true;
}

void budget_return(struct budget *budget, size_t bytes)
{
    const size_t before = atomic_fetch_sub(&budget->borrowed, bytes);

    assert(before >= bytes);
}

/* ---- Charging and releasing the memory of one request ---- */

static bool is_small(const struct budget *budget, size_t used)
{
    return used <= SMALL_BYTES && used <= budget->bytes_max / SMALL_PART;
}

bool budget_account_is_small(const struct budget_account *account)
{
    return is_small(account->budget, account->used);
}

/* Takes `bytes` for a request whose total use will be `used`, provided that this total is small.
 * Bypasses the queue, and may exceed the budget's limit by a sixteenth. */
static bool small_take(struct budget *budget, size_t bytes, size_t used)
{
    return is_small(budget, used) &&
           budget_take_below(budget, bytes, budget->bytes_max + budget->bytes_max / 16);
}

/* Returns how many more bytes the account must take from the budget before it can use `used` bytes
 * in total. */
static size_t shortfall(const struct budget_account *account, size_t used)
{
    const size_t covered = account->counted + BUDGET_ACCOUNT_FREE_BYTES;

    return used > covered ? used - covered : 0;
}

bool budget_account_reserve(struct budget_account *account, size_t bytes)
{
    const size_t used = bytes < SIZE_MAX / 2 ? account->used + bytes : SIZE_MAX / 2;
    size_t more = account->budget != NULL ? shortfall(account, used) : 0;

    if (more == 0) {
        return true;
    }
    more = more > STEP_BYTES ? more : STEP_BYTES;
    if (account->forces) {
        budget_force(account->budget, more);
    } else if (used > budget_request_max(account->budget) ||
               !(budget_take(account->budget, more) || small_take(account->budget, more, used))) {
        account->lacked = used;
        return false;
    }
    account->counted += more;
    return true;
}

bool budget_account_take(struct budget_account *account, size_t bytes)
{
    if (!budget_account_reserve(account, bytes)) {
        return false;
    }
    account->used += bytes;
    return true;
}

void budget_account_give(struct budget_account *account, size_t bytes)
{
    assert(account->used >= bytes);
    account->used -= bytes;
}

void budget_account_pass(struct budget_account *account, size_t bytes)
{
    const size_t counted = bytes < account->counted ? bytes : account->counted;

    budget_account_give(account, bytes);
    account->counted -= counted;
    if (account->budget != NULL && counted < bytes) {
        budget_force(account->budget, bytes - counted);
    }
}

/* ---- The queue of accounts that wait for memory ---- */

static void first_publish(struct budget *budget)
{
    atomic_store_explicit(&budget->wanted, budget->oldest != NULL ? budget->oldest->wanted : 0,
                          memory_order_relaxed);
}

static void queue_join(struct budget_account *account, size_t wanted)
{
    struct budget *budget = account->budget;

    pthread_mutex_lock(&budget->mutex);
    account->wanted = wanted;
    if (account->ticket == 0) {
        account->ticket = ++budget->tickets;
    }
    account->older = budget->newest;
    account->newer = NULL;
    while (account->older != NULL && account->older->ticket > account->ticket) {
        account->newer = account->older;
        account->older = account->older->older;
    }
    *(account->older != NULL ? &account->older->newer : &budget->oldest) = account;
    *(account->newer != NULL ? &account->newer->older : &budget->newest) = account;
    first_publish(budget);
    pthread_mutex_unlock(&budget->mutex);
}

/* Removes the account from the queue. The caller must hold the mutex. */
static void queue_leave(struct budget_account *account)
{
    struct budget *budget = account->budget;

    *(account->older != NULL ? &account->older->newer : &budget->oldest) = account->newer;
    *(account->newer != NULL ? &account->newer->older : &budget->newest) = account->older;
    account->wanted = 0;
    first_publish(budget);
}

void budget_account_settle(struct budget_account *account)
{
    const size_t needed =
        account->used > BUDGET_ACCOUNT_FREE_BYTES ? account->used - BUDGET_ACCOUNT_FREE_BYTES : 0;

    if (account->wanted != 0) {
        pthread_mutex_lock(&account->budget->mutex);
        queue_leave(account);
        pthread_mutex_unlock(&account->budget->mutex);
    }
    if (account->counted > needed) {
        budget_give(account->budget, account->counted - needed);
        account->counted = needed;
    }
}

bool budget_account_wait(struct budget_account *account)
{
    struct budget *budget = account->budget;
    const size_t most = budget_request_max(budget), lacked = account->lacked;

    assert(lacked > account->used && account->wanted == 0);
    account->lacked = 0;
    budget_account_settle(account);
    if (lacked > most) {
        return false;
    }
    /* Cap the amount to wait for at half of the per-request maximum, unless the request is already
     * known to need more. Half of the maximum becomes free sooner than all of it, and is often
     * enough. */
    const size_t limit = lacked < most / 2 ? most / 2 : most;
    account->least = lacked + lacked / 8;
    account->passes = true;
    queue_join(account, (lacked < limit / GROWTH ? GROWTH * lacked : limit) - account->counted);
    return true;
}

void budget_account_wait_for(struct budget_account *account, size_t bytes)
{
    assert(account->wanted == 0 && bytes > 0 && bytes <= budget_request_max(account->budget));
    account->least = bytes;
    account->passes = false;
    account->ticket = 0;
    queue_join(account, bytes);
}

bool budget_account_is_served(struct budget_account *account, bool is_modest)
{
    struct budget *budget = account->budget;
    size_t bytes = account->wanted;

    assert(bytes != 0);
    pthread_mutex_lock(&budget->mutex);
    const bool is_first = account == budget->oldest;
    const size_t used = budget_used(budget);
    if (is_first && is_modest && used + bytes > budget->bytes_max &&
        used + account->least <= budget->bytes_max) {
        bytes = budget->bytes_max - used;
    }
    const bool has_turn = take_leaving(budget, bytes, is_first ? 0 : budget->oldest->wanted) ||
                          (account->passes && small_take(budget, bytes, account->least));
    if (has_turn) {
        account->counted += bytes;
        queue_leave(account);
    }
    pthread_mutex_unlock(&budget->mutex);
    return has_turn;
}
