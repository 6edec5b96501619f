/* Gets the changes of a range of keys, for somebody who waits for them on a front loop. It stands between
 * them and the loop's hub (watch/hub.h, which says what comes when), and asks the history for the versions
 * that keys had before. All functions run on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_SUBSCRIBER_H
#define TIERKV_FRONT_LOOP_SUBSCRIBER_H

#include "core/watch/audience.h"
#include "core/watch/hub.h"
#include "front/loop/caller.h"

/* Reasons of a failure, beside HUB_COMPACTED: the caller no longer has its identity, or its right. */
#define SUBSCRIBER_UNKNOWN 2
#define SUBSCRIBER_DENIED  3

struct subscriber;

struct subscriber_type {
    /* There is at least one event. `previous`: if they are wanted, the version before each event. Its
     * revision is 0 if there was none. NULL: all are like that, or the node keeps no history. */
    void (*deliver)(struct subscriber *subscriber, struct watch_page *page,
                    const struct watch_event *previous);
    /* Nothing more comes. The reason is one of those above, or a REPLICA_ code. `oldest` may be 0: not known. */
    void (*failed)(struct subscriber *subscriber, int reason, uint64_t oldest);
};

/* Part of a larger struct. Begins as zeros. */
struct subscriber {
    struct watcher watcher; /* First */
    const struct subscriber_type *type;
    struct loop *loop;
    bool wants_previous; /* Set these eight before subscriber_add() */
    bool omits_values;
    bool crosses_gaps; /* Its position may be older than the history: see kv/gap.h */
    /* What it makes of a page. A large page waits until that has room in the memory budget */
    enum { SUBSCRIBER_NO_TEXT, SUBSCRIBER_SHARED_TEXT, SUBSCRIBER_OWN_TEXT } text;
    /* It gets changes only while the caller has one of these rights on all its keys. The caller is borrowed;
     * NULL: the owner sees to that */
    const struct caller *caller;
    unsigned rights;
    uint64_t until_ms; /* When the caller's login ends, in Unix time; 0: never */
    /* Only for one key, whose position is from the source of an import: replica_kept_revision(). Else 0. It goes on
     * from there if the key has not changed in between */
    uint64_t kept;

    /* For subscriber.c */
    bool plain; /* The next page comes without earlier versions: the history has none */
    uint64_t allowed_version; /* Of the grants that allow it, plus 1 */
    uint64_t began;           /* What this node had applied then: see secret_replay.h */
    h2o_linklist_t former;
    struct seat *seat; /* NULL: it is not listed */
    struct room room;  /* For the text of its next page */
    bool has_room;     /* It has waited for that */
};

/* It gets the changes after that revision; UINT64_MAX: from now on. The keys are copied. It is not ready.
 * False: out of memory. */
bool subscriber_add(struct subscriber *subscriber, struct loop *loop,
                    const struct subscriber_type *type, const struct range_keys *keys,
                    uint64_t after);
/* After subscriber_add(), for one that has a caller: lists it among the node's watchers. Copies the name, and the
 * report, which may be NULL. */
void subscriber_list(struct subscriber *subscriber, const char *client, enum audience_api api,
                     bool polls, const struct delivery_report *delivery);
void subscriber_remove(struct subscriber *subscriber);
/* The scope on which a subscriber of these keys needs its right. It points to their bounds. */
struct scope subscriber_scope(const struct range_keys *keys);
/* 0, SUBSCRIBER_UNKNOWN or SUBSCRIBER_DENIED. This is asked before each page. The owner asks now and then,
 * so that a quiet watch ends, too. */
int subscriber_check(struct subscriber *subscriber);
/* It takes the next page. Calling this again before the page has come changes nothing. */
void subscriber_ready(struct subscriber *subscriber);
/* Inside `deliver`: it cannot take this page. The page comes again after subscriber_ready(). */
void subscriber_refuse(struct subscriber *subscriber, const struct watch_page *page);
/* The revision up to which it has seen everything. */
uint64_t subscriber_revision(const struct subscriber *subscriber);
/* Whether it has seen everything up to that revision, which a catch_up has told. */
bool subscriber_has_seen(const struct subscriber *subscriber, uint64_t revision);
/* Whether this node has lacked its revision for some seconds. Then the node lags behind the one that the client
 * asked before. Or the revision is from another cluster, or from before the state was restored. *since_ms is 0
 * while the node has the revision. Otherwise the time of a wait is not over: an empty answer would send the
 * client back again and again. */
bool subscriber_is_ahead(const struct subscriber *subscriber, uint64_t now_ms, uint64_t *since_ms);
/* Whether a wait until then is over. It first gets what has changed before. */
bool subscriber_is_over(const struct subscriber *subscriber, uint64_t until_ms, uint64_t now_ms);
/* What this node has applied. */
uint64_t subscriber_applied(const struct loop *loop);

/* Tells somebody with any number of subscribers when they have seen all that this node had applied when it
 * was asked. `look` is called in each turn until it returns true. Revision 0: the replica is too busy to
 * tell. NULL: it is so at once, or there is no memory. */
struct catch_up *catch_up_new(struct loop *loop, bool (*look)(void *owner, uint64_t revision),
                              void *owner);
/* The owner no longer waits. Not after `look` has returned true. */
void catch_up_cancel(struct catch_up *catch_up);

#endif
