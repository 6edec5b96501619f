/* etcd's watches: any number of them on one stream of a client. Knows no protocol: whoever speaks one
 * translates requests and answers, and owns the stream.
 *
 * A client that was cut off goes on after the revision of the last header. So a header never names a
 * revision whose events are yet to come.
 *
 * A watch gets the next page of events only while the client takes what it is sent. Until then the watch
 * only remembers its position. Each watch counts for watches_max.
 *
 * A watch whose caller loses the right is canceled. If the caller's identity ends, so does the stream: the
 * client can show another one only on a new stream.
 *
 * All functions run on the loop's thread. Any of them may end the stream by `send` or `fail`, and the caller
 * does not touch it afterwards. */
#ifndef TIERKV_API_ETCD_WATCHES_H
#define TIERKV_API_ETCD_WATCHES_H

#include "api/etcd/watch_events.h"
#include "front/loop/subscriber.h"
#include "front/loop/waiting_client.h"
#include "security/login_term.h"

struct etcd_watch_create {
    struct kv_bytes key, range_end;
    int64_t start_revision, watch_id;
    bool progress_notify, prev_kv, fragment, no_puts, no_deletes;
};

struct etcd_watch_request {
    enum { WATCH_NOTHING, WATCH_CREATE, WATCH_CANCEL, WATCH_PROGRESS } type;
    struct etcd_watch_create create; /* WATCH_CANCEL has only the watch_id */
};

struct etcd_watch_answer {
    uint64_t revision; /* For the header; 0: none */
    int64_t watch_id;
    bool created, canceled, fragment;
    uint64_t compact_revision;
    const char *cancel_reason;      /* NULL: none */
    const struct page_text *events; /* NULL: none */
};

struct watches;

struct watches_form {
    const struct watch_events_form *events;
    /* Whether the client has taken enough of what was sent before. */
    bool (*has_room)(struct watches *watches);
    /* False: the stream has ended. */
    bool (*send)(struct watches *watches, const struct etcd_watch_answer *answer);
    /* Ends the stream. */
    void (*fail)(struct watches *watches, enum etcd_error error);
    bool copies; /* `send` copies the events */
};

/* Part of a larger struct. */
struct watches {
    const struct watches_form *form;
    struct loop *loop;
    const struct caller *caller;
    /* After its end open watches go on, but a new one ends the stream. Endless at first */
    struct login_term login;
    const char *client; /* Its name in the list of watchers; borrowed. Empty at first */

    /* For watches.c */
    struct watch **buckets, *bucket; /* By id; at first there is one */
    size_t n_buckets, n;
    int64_t next_id;
    h2o_linklist_t turns; /* Watches that have something to say or wait for room, in order */
    unsigned n_released, n_refused;
    struct page_text *fragments; /* The rest of an answer */
    int64_t fragments_id;
    uint64_t fragments_before, fragments_revision;
    struct catch_up *catch_up; /* For a client that asks for the progress; NULL: none does */
    bool asks_again;
    const struct watch *lagging; /* The last watch that it found behind */
};

/* Borrows the caller. */
void watches_open(struct watches *watches, struct loop *loop, const struct caller *caller,
                  const struct watches_form *form);
void watches_close(struct watches *watches);

/* The answer to WATCH_PROGRESS comes when all watches have got what had been applied, and has the id -1. It
 * waits while a watch starts beyond the next revision. */
void watches_request(struct watches *watches, const struct etcd_watch_request *request);

/* There is room again. */
void watches_go_on(struct watches *watches);
/* About once a second. */
void watches_look(struct watches *watches, uint64_t now_ms);

#endif
