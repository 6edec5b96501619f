/* Serializes read-modify-write calls on the same key across all event loops, so that they do not
 * force each other to retry. A "ticket" is a call's place in the queue for its key.
 *
 * A call may be touched only by its own loop. So when a ticket reaches the front of the queue, it
 * is put on a list of that loop. The loop starts the call, and ends the ticket if the request is
 * abandoned.
 */
#include "front/loop/key_queue.h"

#include "front/loop/runner_private.h"

#include <xxhash.h>

#define LINES 256

/* Guards the `in_line` and `in_loop` links of all tickets. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* Returns the queue for a key's hash, which holds tickets in the order of arrival. Different keys
 * may share a queue, but do not wait for each other. */
static h2o_linklist_t *line_of(uint64_t hash)
{
    static h2o_linklist_t lines[LINES];
    h2o_linklist_t *line = &lines[hash % LINES];

    if (line->next == NULL) {
        h2o_linklist_init_anchor(line);
    }
    return line;
}

/* Grants the ticket of the oldest call with this key hash, and wakes its loop. The caller holds the
 * mutex. */
static void ticket_grant(uint64_t hash)
{
    const h2o_linklist_t *line = line_of(hash);

    for (h2o_linklist_t *at = line->next; at != line; at = at->next) {
        struct key_ticket *ticket = container_of(at, struct key_ticket, in_line);
        if (ticket->hash != hash) {
            continue;
        }
        if (!h2o_linklist_is_linked(&ticket->in_loop)) {
            h2o_linklist_insert(&ticket->runner->loop->runners->key_tickets, &ticket->in_loop);
            inbox_wake(ticket->runner->loop->inbox);
        }
        return;
    }
}

static void ticket_leave(struct key_ticket *ticket)
{
    ticket->runner->loop->runners->n_key_tickets--;
    h2o_linklist_unlink(&ticket->in_line);
    if (h2o_linklist_is_linked(&ticket->in_loop)) {
        ticket_grant(ticket->hash);
        h2o_linklist_unlink(&ticket->in_loop);
    }
}

void key_ticket_await(struct key_ticket *ticket, struct runner *runner, struct kv_bytes key)
{
    const uint64_t seed = (uintptr_t)runner->loop->server;

    *ticket =
        (struct key_ticket){.runner = runner, .hash = XXH3_64bits_withSeed(key.at, key.n, seed)};
    runner->loop->runners->n_key_tickets++;
    pthread_mutex_lock(&mutex);
    h2o_linklist_insert(line_of(ticket->hash), &ticket->in_line);
    ticket_grant(ticket->hash);
    pthread_mutex_unlock(&mutex);
}

void key_ticket_end(struct key_ticket *ticket)
{
    pthread_mutex_lock(&mutex);
    if (h2o_linklist_is_linked(&ticket->in_line)) {
        ticket_leave(ticket);
    }
    pthread_mutex_unlock(&mutex);
}

void runner_key_tickets_serve(struct runners *runners)
{
    pthread_mutex_lock(&mutex);
    for (h2o_linklist_t *at = runners->key_tickets.next; at != &runners->key_tickets;) {
        struct key_ticket *ticket = container_of(at, struct key_ticket, in_loop);
        at = at->next;
        if (!request_waits(ticket->runner->request)) {
            ticket_leave(ticket);
        } else if (!ticket->has_begun) {
            ticket->has_begun = true;
            runner_queue(ticket->runner, &runners->ready);
        }
    }
    pthread_mutex_unlock(&mutex);
}
