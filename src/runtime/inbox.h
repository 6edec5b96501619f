/* A queue from many producers to one consumer, for event loops. The consumer can wait on an
 * eventfd.
 *
 * A producer hands over an object that embeds a struct inbox_item. The consumer takes all waiting
 * items at once. The eventfd is written only when the queue was empty, so that a busy queue costs
 * no system calls. No put blocks or fails, so the caller has to bound what it puts.
 */
#ifndef TIERKV_RUNTIME_INBOX_H
#define TIERKV_RUNTIME_INBOX_H

#include <stdbool.h>

struct inbox;

/* Part of each object that travels. The inbox owns it between put and take. */
struct inbox_item {
    struct inbox_item *next;
};

/* Returns NULL if out of memory or descriptors (see errno). */
struct inbox *inbox_new(void);
/* Called by the consumer when it has finished. Drops items that are still inside. Waits until
 * producers have left whose items were already taken. No other put may begin. `inbox` may be
 * NULL. */
void inbox_free(struct inbox *inbox);

/* Any thread. Puts items that are linked by `next` from `first` to `last`; for one item both are the
 * same. Wakes the consumer at most once. */
void inbox_put_chain(struct inbox *inbox, struct inbox_item *first, struct inbox_item *last);
/* Any thread. Puts an item and wakes nobody. True: the queue was empty. Later puts then wake nobody either, until
 * the consumer has taken it. */
bool inbox_put_quietly(struct inbox *inbox, struct inbox_item *item);
/* Any thread. Wakes the consumer without an item. */
void inbox_wake(struct inbox *inbox);

/* For the consumer. Takes all waiting items, oldest first, linked by `next`. Returns NULL if there
 * are none. Resets the eventfd. */
struct inbox_item *inbox_take(struct inbox *inbox);
/* For the consumer. Does not reset the eventfd. */
bool inbox_is_empty(const struct inbox *inbox);
int inbox_fd(const struct inbox *inbox);

#endif
