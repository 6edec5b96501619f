/* What the files need of each other that look after clients who wait for changes: watching.c,
 * waiting_client.c, subscriber.c and history_reads.c. */
#ifndef TIERKV_FRONT_LOOP_WATCHING_PRIVATE_H
#define TIERKV_FRONT_LOOP_WATCHING_PRIVATE_H

#include "front/loop/watching.h"

#define WATCHING_SLOTS 64

/* Of one of these files to the replica. */
struct question {
    /* Called once, also if the server has stopped meanwhile. Frees the question. */
    void (*answered)(struct watching *watching, struct question *question,
                     const struct replica_operation *operation);
};

struct watching {
    struct loop *loop;
    struct hub *hub;
    struct inbox *replies; /* Of the replica */
    h2o_socket_t *replies_socket, *feed_socket;
    bool woken;            /* Either of them is readable */
    bool has_replies;      /* The first one is */
    bool subscribed;       /* See server_watch() */
    bool asking;           /* Where the feed begins. Then it must not end */
    struct question begin; /* That question */
    bool stopping;
    bool is_closed;    /* The loop runs no more */
    uint64_t begin_ms; /* When to ask again where the feed begins; 0: no need */
    uint64_t idle_ms;  /* Since when nobody waits */
    uint64_t sweep_ms; /* When the next sweep is due */
    uint64_t swept[2]; /* The applied revision at the last sweep, and at the one before */

    /* waiting_client.c */
    uint64_t tick; /* The last one that the wheel has done */
    unsigned spread;
    uint64_t led_until_ms;    /* Until then waiting_has_leader() holds without another look */
    uint64_t cut_off_look_ms; /* Until then the next two hold */
    bool is_cut_off, is_hopeless;
    struct waiting_client *slots[WATCHING_SLOTS];

    /* subscriber.c and history_reads.c */
    const struct watch_page *told; /* The page that the history has told, while it is delivered */
    const struct watch_event
        *previous;          /* The versions before its events; NULL: they were not asked */
    bool has_text_room;     /* Its reading has room for the first text that is made of it */
    h2o_linklist_t formers; /* Questions for such versions */
    unsigned n_formers_sent;
    h2o_linklist_t catch_ups; /* Those that the replica has answered */
};

/* Makes the feed run. On a node without a history it has every change that is not applied yet. */
void watching_subscribe(struct watching *watching);

/* Takes over the operation, which may be NULL. Returns 0, or a REPLICA_ code: the question stays with the
 * caller. */
int watching_ask(struct watching *watching, struct replica_operation *operation,
                 struct question *question);

/* waiting_client.c: looks at the clients whose time has come. */
void waiting_clients_look(struct watching *watching, uint64_t now);
/* Ends all that have nothing to finish. */
void waiting_clients_end(struct watching *watching, enum waiter_end end);

/* subscriber.c. Not every watcher is a subscriber. */
bool watcher_wants_previous(const struct watcher *watcher);
/* Gives the page to the owner, unless its text has to wait for room. */
void subscriber_deliver(struct subscriber *subscriber, struct watch_page *page,
                        const struct watch_event *previous);
/* Tells those who have caught up. After the hub has delivered what it has. */
void catch_ups_look(struct watching *watching);

/* kept_watch.c: takes the reading if its watcher is before subscriber.kept. */
bool kept_watch_read(struct watching *watching, struct hub_reading *reading);
/* subscriber.c: 0 for other watchers. */
uint64_t watcher_kept(const struct watcher *watcher);

/* quiet_watch.c: takes a reading from before `oldest`, where the history begins. */
void quiet_watch_read(struct watching *watching, struct hub_reading *reading, uint64_t oldest);
/* subscriber.c: false for other watchers. */
bool watcher_crosses_gaps(const struct watcher *watcher);

/* history_reads.c: reads changes for the hub. */
void history_read(struct watching *watching, struct hub_reading *reading);
/* Whether a key was not made by its event, so that it had a version before. */
bool former_is_needed(const struct watch_page *page);
/* Inside `deliver` of the hub: the page comes again, with the versions before. */
void former_ask(struct subscriber *subscriber, const struct watch_page *page);
/* In each turn. */
void formers_send(struct watching *watching);
/* Nobody subscribes any more, and the replica has answered. */
void formers_free(struct watching *watching);

#endif
