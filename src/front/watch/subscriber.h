/* A subscriber receives the changes of a key range on behalf of one client, in batches called
 * pages. It wraps a watcher of the hub, which distributes changes within one event loop;
 * core/watch/hub.h describes the delivery guarantees. The subscriber adds permission checks, and
 * reads previous versions from the history. Its "owner" is the protocol code that embeds it. All
 * functions run on the loop's thread. */
#ifndef TIERKV_FRONT_WATCH_SUBSCRIBER_H
#define TIERKV_FRONT_WATCH_SUBSCRIBER_H

#include "core/watch/hub.h"
#include "core/watch/watcher_registry.h"
#include "front/loop/caller.h"

/* Reasons for the callback `failed`, in addition to HUB_COMPACTED (the needed changes are no longer
 * stored). SUBSCRIBER_UNKNOWN: the client's credentials are no longer valid. SUBSCRIBER_DENIED: the
 * client has lost the right to watch. */
#define SUBSCRIBER_UNKNOWN 2
#define SUBSCRIBER_DENIED  3

struct subscriber;

struct subscriber_type {
    /* Delivers a page with at least one event. With `wants_previous`, `previous` has the key's
     * version before each event; its revision is 0 if the key did not exist. `previous` may be NULL
     * if none of the keys existed, or if the node keeps no history. */
    void (*deliver)(struct subscriber *subscriber, struct watch_page *page,
                    const struct watch_event *previous);
    /* Reports that no more pages will come. `reason` is HUB_COMPACTED, SUBSCRIBER_UNKNOWN,
     * SUBSCRIBER_DENIED or a REPLICA_ code. `oldest` is the first available revision, or 0 if
     * unknown. */
    void (*failed)(struct subscriber *subscriber, int reason, uint64_t oldest);
};

/* The owner embeds this struct and initializes it with zeros. It sets the fields from
 * `wants_previous` to `kept` before subscriber_add(). */
struct subscriber {
    struct watcher watcher;
    const struct subscriber_type *type;
    struct loop *loop;
    bool wants_previous; /* Deliver the key's previous version with each event */
    bool omits_values;
    /* If not NULL, only these parts of the range are watched. They are borrowed until
     * subscriber_remove(). Several parts exclude `wants_previous`, `crosses_gaps` and `kept`. */
    const struct range_set *parts;
    /* The watch may start at a revision older than the history, if it has provably missed no change
     * (core/kv/watch_gap.h). */
    bool crosses_gaps;
    /* How the owner encodes a page: not at all, once for all subscribers, or separately. A large
     * page waits until the memory budget has room for its encoding. */
    enum { SUBSCRIBER_NO_TEXT, SUBSCRIBER_SHARED_TEXT, SUBSCRIBER_OWN_TEXT } text;
    /* The subscriber gets changes only while the session token of `caller` has not expired, and
     * `caller` has one of `rights` on all watched keys. `caller` is borrowed. If `rights` is 0, the
     * owner checks the rights itself. */
    const struct caller *caller;
    unsigned rights;
    /* Normally 0. Used if this cluster's data was imported from another store, and a watch of a
     * single key starts at a revision of that store. The owner then sets this field to the revision
     * at which the import ended (replica_kept_revision()). If the key did not change between the
     * watch's start and the end of the import, the watch continues from `kept`. */
    uint64_t kept;

    /* Private to subscriber.c: */
    bool plain; /* Deliver the next page without previous versions, because the history has none */
    /* 1 + the version of users and roles at the last successful permission check. */
    uint64_t allowed_version;
    /* The revision that this node had applied at subscriber_add(). secret_replay.h hides replaced
     * secret values only in the events up to this revision. */
    uint64_t began;
    h2o_linklist_t former;
    struct seat *seat;              /* The entry in the node's list of watchers, or NULL */
    struct reservation reservation; /* The memory reservation for encoding the next page */
    bool has_room;                  /* Memory for the next page was granted after a wait */
};

/* Subscribes to the changes of `keys` after the revision `after`; UINT64_MAX means from now on.
 * Copies the keys. No page is delivered before subscriber_ready(). Returns false if out of memory.
 */
bool subscriber_add(struct subscriber *subscriber, struct loop *loop,
                    const struct subscriber_type *type, const struct range_keys *keys,
                    uint64_t after);
/* Adds the subscriber to the node's list of watchers. Call this after subscriber_add().
 * `client` is the client's name, and `delivery` is its status report or NULL. Both are
 * copied. */
void subscriber_list(struct subscriber *subscriber, const char *client,
                     enum watcher_registry_api api, bool polls,
                     const struct watcher_delivery_report *delivery);
void subscriber_remove(struct subscriber *subscriber);
/* Returns the scope on which a caller needs the right to watch `keys`. The result points to the
 * bounds in `keys`. */
struct grants_scope subscriber_scope(const struct range_keys *keys);
/* Checks that the caller may still watch. Returns 0, SUBSCRIBER_UNKNOWN or SUBSCRIBER_DENIED. The
 * check runs automatically before each page. The owner must also call it periodically, so that a
 * watch without events ends too. */
int subscriber_check(struct subscriber *subscriber);
/* Marks the subscriber as ready for its next page. Further calls before that page have no effect.
 */
void subscriber_ready(struct subscriber *subscriber);
/* Rejects a page from inside the `deliver` callback. The page is delivered again after
 * subscriber_ready(). */
void subscriber_refuse(struct subscriber *subscriber, const struct watch_page *page);
/* Returns the revision up to which the subscriber has seen all changes. */
uint64_t subscriber_revision(const struct subscriber *subscriber);
/* Returns whether the subscriber has seen all changes up to `revision`, which must come from the
 * callback of subscriber_catch_up_new(). */
bool subscriber_has_seen(const struct subscriber *subscriber, uint64_t revision);
/* Returns whether the subscriber's revision has been ahead of this node's for several seconds.
 * Either this node lags behind the node that the client used before, or the revision is from
 * another cluster or from before a restore.
 *
 * The function keeps the start of this condition in *since_ms, or 0 while the node has the
 * revision. While *since_ms is not 0, the owner must not let the wait time out: after an empty
 * response the client would retry forever.
 */
bool subscriber_is_ahead(const struct subscriber *subscriber, uint64_t now_ms, uint64_t *since_ms);
/* Returns whether a wait with the deadline `until_ms` should end. A subscriber that has not yet
 * seen all earlier changes gets up to request_timeout more. */
bool subscriber_is_over(const struct subscriber *subscriber, uint64_t until_ms, uint64_t now_ms);
/* Returns the revision that this node has applied. */
uint64_t subscriber_applied(const struct loop *loop);

/* Lets the owner of any number of subscribers wait until they have seen everything that this node
 * has applied by now. Asks the replica for that revision, and then calls `look` with it in each
 * loop iteration until `look` returns true. The revision is 0 if the replica was too busy to report
 * it. Returns NULL if the replica refuses the query at once, or if out of memory. */
struct catch_up *subscriber_catch_up_new(struct loop *loop,
                                         bool (*look)(void *owner, uint64_t revision), void *owner);
/* Cancels the wait. Do not call this after `look` has returned true, because the catch_up is then
 * already freed. */
void subscriber_catch_up_cancel(struct catch_up *catch_up);

#endif
