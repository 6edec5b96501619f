/* A queue from many producers to one consumer, for event loops. The consumer can wait on an
 * eventfd.
 *
 * A producer hands over an object that embeds a struct inbox_item. The consumer takes all waiting
 * items at once. The eventfd is written only when the queue was empty, so that a busy queue costs
 * no system calls. No put blocks or fails, so the caller has to bound what it puts.
 */
#ifndef TIERKV_RUNTIME_INBOX_H
#define TIERKV_RUNTIME_INBOX_H

#include <stddef.h>

struct inbox;

/* The link that each queued object embeds. The inbox owns the link from the put until the take. */
struct inbox_item {
    struct inbox_item *next;
};

/* Creates an empty inbox. Returns NULL with errno if out of memory or descriptors. */
struct inbox *inbox_new(void);
/* Frees the inbox, and drops any items that are still queued. The consumer calls this when no new
 * put can begin. It waits for producers that have pushed their items but have not returned yet.
 * `inbox` may be NULL. */
void inbox_free(struct inbox *inbox);

/* Queues the items that are linked by `next` from `first` to `last`; for a single item, pass it as
 * both. Wakes the consumer at most once. Any thread may call this. */
void inbox_put_chain(struct inbox *inbox, struct inbox_item *first, struct inbox_item *last);
/* Queues an item without waking the consumer. Returns true if the queue was empty; later puts then
 * do not wake the consumer either, until it has taken this item. Any thread may call this. */
bool inbox_put_quietly(struct inbox *inbox, struct inbox_item *item);
/* Wakes the consumer without queuing an item. Any thread may call this. */
void inbox_wake(struct inbox *inbox);

/* Takes all waiting items, oldest first and linked by `next`, and resets the eventfd. Returns NULL
 * if there are none. Only the consumer may call this. */
struct inbox_item *inbox_take(struct inbox *inbox);
/* Whether no item is waiting. Does not reset the eventfd. Only the consumer may call this. */
bool inbox_is_empty(const struct inbox *inbox);
int inbox_fd(const struct inbox *inbox);

/* A first-in, first-out list of items, for one thread or under a lock. Initialize it to zeros. */
struct inbox_list {
    struct inbox_item *first, *last;
    size_t n;
};
void inbox_list_add(struct inbox_list *list, struct inbox_item *item);

#endif
