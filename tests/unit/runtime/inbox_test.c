#include "lib/test.h"

#include "runtime/inbox.h"

#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>

static bool readable(const struct inbox *inbox, int timeout_ms)
{
    struct pollfd poll_fd = {.fd = inbox_fd(inbox), .events = POLLIN};
    return poll(&poll_fd, 1, timeout_ms) == 1;
}

TEST(items_come_out_in_the_order_of_their_puts)
{
    struct inbox *inbox = inbox_new();
    assert_non_null(inbox);
    struct inbox_item items[6];
    inbox_put_chain(inbox, &items[0], &items[0]);
    inbox_put_chain(inbox, &items[1], &items[1]);
    for (size_t i = 2; i < 4; i++) {
        items[i].next = &items[i + 1];
    }
    inbox_put_chain(inbox, &items[2], &items[4]);
    inbox_put_chain(inbox, &items[5], &items[5]);
    struct inbox_item *item = inbox_take(inbox);
    for (size_t i = 0; i < 6; i++, item = item->next) {
        assert_ptr_equal(item, &items[i]);
    }
    assert_null(item);
    assert_null(inbox_take(inbox));
    inbox_free(inbox);
}

TEST(the_descriptor_is_readable_exactly_while_something_waits)
{
    struct inbox *inbox = inbox_new();
    struct inbox_item item;
    assert_false(readable(inbox, 0));
    inbox_put_chain(inbox, &item, &item);
    assert_true(readable(inbox, 0));
    assert_non_null(inbox_take(inbox));
    assert_false(readable(inbox, 0));
    inbox_wake(inbox);
    assert_true(readable(inbox, 0));
    assert_null(inbox_take(inbox));
    assert_false(readable(inbox, 0));
    inbox_free(inbox);
}

#define PRODUCERS       4
#define ITEMS_EACH      20000
#define WAKE_MS_AT_MOST 30000

struct numbered_item {
    struct inbox_item item; /* First */
    unsigned producer, number;
};

struct producer {
    struct inbox *inbox;
    unsigned id;
    struct numbered_item *items;
    pthread_t thread;
};

static void *produce(void *argument)
{
    struct producer *producer = argument;
    for (unsigned i = 0; i < ITEMS_EACH; i++) {
        struct numbered_item *item = &producer->items[i];
        item->producer = producer->id;
        item->number = i;
        inbox_put_chain(producer->inbox, &item->item, &item->item);
    }
    return NULL;
}

TEST(nothing_is_lost_or_reordered_between_many_producers)
{
    struct inbox *inbox = inbox_new();
    struct producer producers[PRODUCERS];
    for (unsigned i = 0; i < PRODUCERS; i++) {
        producers[i] = (struct producer){.inbox = inbox, .id = i};
        producers[i].items = calloc(ITEMS_EACH, sizeof(struct numbered_item));
        assert_non_null(producers[i].items);
        assert_int_equal(pthread_create(&producers[i].thread, NULL, produce, &producers[i]), 0);
    }
    unsigned next[PRODUCERS] = {0};
    for (size_t total = 0; total < (size_t)PRODUCERS * ITEMS_EACH;) {
        /* A lost wake-up would leave this waiting although items are inside. */
        assert_true(readable(inbox, WAKE_MS_AT_MOST));
        for (struct inbox_item *item = inbox_take(inbox); item != NULL; item = item->next) {
            const struct numbered_item *numbered = (const struct numbered_item *)item;
            assert_int_equal(numbered->number, next[numbered->producer]++);
            total++;
        }
    }
    for (unsigned i = 0; i < PRODUCERS; i++) {
        pthread_join(producers[i].thread, NULL);
        free(producers[i].items);
    }
    assert_null(inbox_take(inbox));
    inbox_free(inbox);
}

#define HANDOVERS 2000

struct handover {
    _Atomic(struct inbox *) inbox;
    struct inbox_item item;
};

static void *hand_over(void *argument)
{
    struct handover *handover = argument;
    for (unsigned i = 0; i < HANDOVERS; i++) {
        struct inbox *inbox;
        while ((inbox = atomic_exchange(&handover->inbox, NULL)) == NULL) {
            sched_yield();
        }
        inbox_put_chain(inbox, &handover->item, &handover->item);
    }
    return NULL;
}

TEST(an_inbox_may_be_freed_as_soon_as_its_last_item_has_arrived)
{
    struct handover handover = {.inbox = NULL};
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, hand_over, &handover), 0);
    for (unsigned i = 0; i < HANDOVERS; i++) {
        struct inbox *inbox = inbox_new();
        assert_non_null(inbox);
        atomic_store(&handover.inbox, inbox);
        while (inbox_take(inbox) == NULL) {
            sched_yield();
        }
        inbox_free(inbox);
    }
    pthread_join(thread, NULL);
}
