/* A lock-free queue from many producers to one consumer.
 *
 * Producers push to a stack with one compare-and-swap. The consumer takes the whole stack and
 * reverses it. Single items are never removed, so a reused address does no harm (no ABA problem).
 *
 * No wake-up is lost. A producer that finds the stack empty writes the eventfd after its push. The
 * consumer resets the eventfd before it takes the stack. A push onto a non-empty stack needs no
 * write, because the wake-up for the first item is still pending.
 */
#include "runtime/inbox.h"

#include <assert.h>
#include <errno.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct inbox {
    alignas(64) _Atomic(struct inbox_item *) newest;
    /* Number of threads inside inbox_put_chain or inbox_wake. inbox_free() waits until it is 0. */
    atomic_uint producers;
    /* The eventfd's counter, including writes that are about to happen. If it is 0, inbox_take need
     * not read the eventfd. */
    _Atomic uint64_t signals;
    int fd;
};

struct inbox *inbox_new(void)
{
    struct inbox *inbox = aligned_alloc(alignof(struct inbox), sizeof(*inbox));
    if (inbox == NULL) {
        return NULL;
    }
    *inbox = (struct inbox){.fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
    if (inbox->fd < 0) {
        int error = errno;
        free(inbox);
        errno = error;
        return NULL;
    }
    return inbox;
}

void inbox_free(struct inbox *inbox)
{
    if (inbox == NULL) {
        return;
    }
    /* Wait for running producers. The consumer may have taken an item whose producer has yet to
     * write the eventfd. */
    while (atomic_load_explicit(&inbox->producers, memory_order_acquire) != 0) {
        sched_yield();
    }
    close(inbox->fd);
    free(inbox);
}

static void producer_enter(struct inbox *inbox)
{
    atomic_fetch_add_explicit(&inbox->producers, 1, memory_order_relaxed);
}

static void producer_leave(struct inbox *inbox)
{
    atomic_fetch_sub_explicit(&inbox->producers, 1, memory_order_release);
}

static void signal_consumer(struct inbox *inbox)
{
    atomic_fetch_add(&inbox->signals, 1);
    const int result = eventfd_write(inbox->fd, 1);
    /* EAGAIN: the counter is at its maximum, so that the descriptor is readable already. The
 * descriptor never blocks, so no signal interrupts the call. */
    assert(result == 0 || errno == EAGAIN);
}

/* Reverses a linked list, and returns its new first item. */
static struct inbox_item *reversed(struct inbox_item *item)
{
    struct inbox_item *before = NULL;
    while (item != NULL) {
        struct inbox_item *next = item->next;
        item->next = before;
        before = item;
        item = next;
    }
    return before;
}

/* Pushes the items from `first` to `last` onto the stack, after which the consumer owns them.
 * Returns true if the stack was empty. */
static bool push(struct inbox *inbox, struct inbox_item *first, struct inbox_item *last)
{
    last->next = NULL;
    struct inbox_item *newest = reversed(first);
    struct inbox_item *before = atomic_load_explicit(&inbox->newest, memory_order_relaxed);
    do {
        first->next = before;
    } while (!atomic_compare_exchange_weak(&inbox->newest, &before, newest));
    return before == NULL;
}

void inbox_put_chain(struct inbox *inbox, struct inbox_item *first, struct inbox_item *last)
{
    producer_enter(inbox);
    if (push(inbox, first, last)) {
        signal_consumer(inbox);
    }
    producer_leave(inbox);
}

bool inbox_put_quietly(struct inbox *inbox, struct inbox_item *item)
{
    return push(inbox, item, item);
}

void inbox_wake(struct inbox *inbox)
{
    producer_enter(inbox);
    signal_consumer(inbox);
    producer_leave(inbox);
}

static void signals_reset(struct inbox *inbox)
{
    eventfd_t count = 0;
    const int result = eventfd_read(inbox->fd, &count);
    assert(result == 0 || errno == EAGAIN);
    atomic_fetch_sub(&inbox->signals, count);
}

struct inbox_item *inbox_take(struct inbox *inbox)
{
    if (atomic_load(&inbox->signals) != 0) {
        signals_reset(inbox);
    }
    return reversed(atomic_exchange_explicit(&inbox->newest, NULL, memory_order_acquire));
}

bool inbox_is_empty(const struct inbox *inbox)
{
    return atomic_load(&inbox->newest) == NULL;
}

int inbox_fd(const struct inbox *inbox)
{
    return inbox->fd;
}

void inbox_list_add(struct inbox_list *list, struct inbox_item *item)
{
    item->next = NULL;
    if (list->n == 0) {
        list->first = item;
    } else {
        list->last->next = item;
    }
    list->last = item;
    list->n++;
}
