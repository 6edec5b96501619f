/* Internal declarations shared by the files that implement the watches of an event loop. The "hub"
 * (core/watch/hub.h) holds the loop's watchers, and the "feed" (core/watch/feed.h) brings it the
 * applied changes. */
#ifndef TIERKV_FRONT_WATCH_WATCHING_PRIVATE_H
#define TIERKV_FRONT_WATCH_WATCHING_PRIVATE_H

#include "front/watch/subscriber.h"
#include "front/watch/watching.h"

#define WATCHING_SLOTS 64

/* Every watcher of a loop's hub is a subscriber. */
static inline const struct subscriber *watching_subscriber_of(const struct watcher *watcher)
{
    return container_of(watcher, struct subscriber, watcher);
}

/* A pending query to the replica, sent with watching_ask(). */
struct watching_question {
    /* Completion callback. It is called once, even if the server has stopped meanwhile. If
     * `question` was allocated, the callback must free it. */
    void (*answered)(struct watching *watching, struct watching_question *question,
                     const struct replica_operation *operation);
};

struct watching {
    struct loop *loop;
    struct hub *hub;
    struct inbox *replies; /* Receives the replica's replies to queries */
    h2o_socket_t *replies_socket, *feed_socket;
    bool woken;       /* replies_socket or feed_socket is readable */
    bool has_replies; /* replies_socket is readable */
    bool subscribed;  /* This loop receives changes from the feed */
    bool asking;      /* The `begin` query is pending; the feed must not stop meanwhile */
    struct watching_question begin; /* The query for the revision at which the feed begins */
    bool stopping;
    bool is_closed;    /* watching_close() was called */
    uint64_t begin_ms; /* When to retry the `begin` query; 0 if no retry is needed */
    uint64_t idle_ms;  /* When a subscriber was last removed */
    uint64_t sweep_ms; /* When the next sample of the applied revision is stored in `swept` */
    uint64_t swept[2]; /* The last two samples of the applied revision, newest first */

    /* Used by waiting_client.c: */
    uint64_t tick; /* The last tick that the timer wheel has processed */
    unsigned spread;
    uint64_t led_until_ms; /* Until this time, waiting_has_leader() returns true without checking */
    /* When to recompute the two flags below, which cache whether this node has lost contact with
     * the leader. */
    uint64_t cut_off_look_ms;
    bool is_cut_off, is_hopeless;
    h2o_linklist_t slots[WATCHING_SLOTS];

    /* Used by subscriber.c and history_reads.c: */
    /* The batch of events from the history that is being delivered now, or NULL. */
    const struct watch_page *told;
    /* The previous version for each event of `told`; NULL if not requested. */
    const struct watch_event *previous;
    /* Memory for encoding the events in `told` as a response is already reserved. The first watch
     * that encodes them uses this reservation. */
    bool has_text_room;
    h2o_linklist_t formers; /* Pending history queries for previous versions */
    unsigned n_formers_sent;
    /* The list of struct catch_up (subscriber.c). Each entry waits until some watches have been
     * sent all changes that this node has applied. It joins this list once the replica has reported
     * the applied revision. */
    h2o_linklist_t catch_ups;
};

/* Subscribes the loop to the feed. Even on a node without a history, the feed then delivers every
 * change that is not applied yet. */
void watching_subscribe(struct watching *watching);

/* Sends `operation` to the replica; the reply goes to question->answered. Returns 0 and takes
 * ownership of the operation. On failure returns a REPLICA_ code, and the caller keeps both the
 * operation and the question. */
int watching_ask(struct watching *watching, struct replica_operation *operation,
                 struct watching_question *question);
/* Asks the replica for its applied revision, with an empty query for changes. Returns false if the
 * query could not be sent. */
bool watching_ask_revision(struct watching *watching, bool with_previous,
                           struct watching_question *question);

/* Calls the `look` callback of each waiting client whose check is due. */
void watching_clients_look(struct watching *watching, uint64_t now);
/* Ends all waiting clients, except those that must first finish some work. */
void watching_clients_end(struct watching *watching, enum waiting_end end);

/* Delivers a batch of events (`page`) to the protocol code of one watch, after hiding the earlier
 * values of secret keys. If there is no memory to encode the events, they are delivered later. */
void watching_deliver(struct subscriber *subscriber, struct watch_page *page,
                      const struct watch_event *previous);
/* Lets each entry of `catch_ups` check, in its callback `look`, whether its watches have caught up.
 * Call this after the hub has delivered changes with hub_run(). */
void watching_catch_ups_look(struct watching *watching);

/* Handles the hub's query for past changes, if it starts before the revision at which this
 * cluster's import from another store ended (subscriber.kept). Returns false, and does nothing, for
 * any other query. */
bool watching_kept_read(struct watching *watching, struct hub_reading *reading);

/* Handles a query of the hub that starts before `oldest`, the first revision of the history. The
 * watch continues only if it has provably missed nothing. */
void watching_quiet_read(struct watching *watching, struct hub_reading *reading, uint64_t oldest);

/* Answers a query of the hub by reading changes from the history. */
void watching_history_read(struct watching *watching, struct hub_reading *reading);
/* Returns whether any event of the page changes or deletes an existing key, and so has a previous
 * version. */
bool watching_former_is_needed(const struct watch_page *page);
/* Postpones a batch of events (`page`) that lacks the keys' previous versions. Queues a history
 * query, which delivers the batch again with those versions. Call this inside the hub's `deliver`
 * callback. */
void watching_former_ask(struct subscriber *subscriber, const struct watch_page *page);
/* Sends queued queries for previous versions. Call this in each loop iteration. */
void watching_formers_send(struct watching *watching);
/* Frees the remaining queries for previous versions. No subscriber may be left, and the replica
 * must have replied to all that were sent. */
void watching_formers_free(struct watching *watching);

#endif
