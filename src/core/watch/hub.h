/* A hub holds the watchers of one event loop: which keys each one watches, and what it has seen.
 * The hub knows nothing of HTTP or Raft. Only the loop's thread may use it.
 *
 * A watcher receives pages of events. Each revision is delivered once, in order, and is never
 * split. The next page is delivered only after the watcher's owner calls watcher_ready(). Until
 * then nothing is queued for the watcher. It only remembers its "position": the revision up to
 * which it has seen everything.
 *
 * New changes arrive through the feed (feed.h). The hub keeps the latest ones in `recent`, up to a
 * limit. A watcher that is behind the hub reads from there, or from the history if they are gone.
 * Once it has caught up, it follows the feed.
 *
 * No revision is missed or repeated, provided that all revisions are from the same store:
 *
 * - `recent` holds every change after recent.begin, up to hub->position. Each entry of the feed
 *   names the revision that precedes it. If that is beyond hub->position, there is a gap. `recent`
 *   then restarts at the end of the gap, and every watcher is marked as behind at its old position.
 * - The feed runs only while somebody watches, so the hub first requests it with the `begin`
 *   callback. The Raft thread starts feeding, and then replies with its applied revision A. So
 *   every change after A comes through the feed, and `recent` can start at A.
 * - A watcher that is behind at position P gets only changes after P. They come from `recent` if
 *   recent.begin <= P, and otherwise from the history. The history also reports the revision Q up
 *   to which its reply is complete, which becomes the watcher's position. The watcher follows the
 *   feed only once its position is at least hub->position.
 * - A watcher may also be ahead, because its client saw a later revision on another node, or
 *   because the history was faster than the feed. It then gets only changes after its position.
 */
#ifndef TIERKV_CORE_WATCH_HUB_H
#define TIERKV_CORE_WATCH_HUB_H

#include "core/watch/feed.h"
#include "core/watch/ranges.h"

struct hub;
struct watcher;

struct watch_event {
    const void *key, *value;
    size_t key_len, value_len;
    bool deleted; /* If set, only the key and `revision` are valid */
    uint64_t revision;
    /* The revision that created the key, and the key's version number. Both are 0 if the history
     * does not know them. */
    uint64_t created, version;
    uint64_t flags, expires_ms;
    const struct tiers_claims *claims; /* The key's lease and lock; NULL if it has neither */
};

/* A batch of events. It is valid only during the callback that receives it. */
struct watch_page {
    const struct watch_event *events; /* In the order in which the changes were made */
    /* The key's version before each event; its `revision` is 0 if the key did not exist. NULL if
     * some of these versions are only in the history. */
    const struct watch_event *previous;
    size_t n;
    uint64_t revision; /* The watcher's position after this page */
    /* Several watchers may receive the same page. The first can cache its encoding of the page in
     * `made`, which is later freed with `made_free`. */
    void *made;
    void (*made_free)(void *made);
};

/* A `reason` for the callback `failed`: the watcher needs changes that are so old that the history
 * no longer has them. The hub's owner may pass further reasons of its own to hub_read_failed(). */
#define HUB_COMPACTED 1

struct watcher_type {
    /* Delivers a page with at least one event. The callback may add and remove watchers. */
    void (*deliver)(struct watcher *watcher, struct watch_page *page);
    /* Reports that the watcher's next changes cannot be read, so no more pages follow. The owner
     * must remove or restart the watcher. With HUB_COMPACTED, `oldest` is the first revision that
     * is still available. */
    void (*failed)(struct watcher *watcher, int reason, uint64_t oldest);
};

/* A node of a circular, doubly linked list of watchers. */
struct watcher_link {
    struct watcher_link *older, *newer;
};

/* One watcher. Its owner embeds the struct, but the fields are private to the hub. */
struct watcher {
    const struct watcher_type *type;
    struct subject *subject;     /* The watched keys */
    struct watcher_link fellows; /* Link in the list of watchers of the same subject */
    struct watcher_link queue;   /* Link in a queue of the hub; `newer` is NULL if not queued */
    struct hub_reading *reading; /* The history query in progress, or NULL */
    uint64_t position;           /* The watcher has seen everything up to this revision */
    bool behind; /* May lack changes up to hub->position; false if it has seen them all */
    bool ready;  /* The watcher can accept a page */
};

/* One range of a subject. It is private to the hub; owners need only its size, to count memory. */
struct hub_part {
    struct range range;
    struct subject *subject;
};

/* A history query for the changes that one watcher has missed. */
struct hub_reading {
    struct hub *hub;
    struct watcher *watcher;       /* NULL if the watcher has been removed meanwhile */
    const struct range_keys *keys; /* The span of watcher_keys() */
    uint64_t after;
};

struct hub_options {
    /* Asks the hub's owner to start the feed, and then to call hub_begun(). */
    void (*begin)(void *context);
    /* Asks the hub's owner to read the changes of reading->keys after reading->after from the
     * history. The owner must copy the keys, and reply with hub_read_done() or hub_read_failed().
     */
    void (*read)(void *context, struct hub_reading *reading);
    void *context;
    /* Returns whether a large page may use `bytes` of memory until hub_run() ends. If not, its
     * watchers wait. If this callback is NULL, there is no limit. */
    bool (*admit)(void *context, size_t bytes);
    struct interest *interest; /* The hub records its watched ranges here; may be NULL */
    /* The key ranges whose earlier versions were recently erased. `recent` may still hold those
     * versions, so the affected changes are read from the history. May be NULL. */
    struct erased *erased;
};

struct hub *hub_new(const struct hub_options *options); /* Returns NULL if out of memory */
/* Frees the hub. It must have no watchers and no unanswered history queries. */
void hub_free(struct hub *hub);

/* Adds a watcher that has seen everything up to `after`. Copies the keys. The watcher gets no page
 * before watcher_ready(). Returns false if out of memory. */
bool watcher_add(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
                 const struct range_keys *keys, uint64_t after);
/* Like watcher_add(), for any number of ranges. If there are several, they are borrowed until
 * watcher_remove(). */
bool watcher_add_set(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
                     const struct range_set *keys, uint64_t after);
void watcher_remove(struct hub *hub, struct watcher *watcher);
const struct range_set *watcher_keys(const struct watcher *watcher);
/* Marks the watcher as ready for its next page. Returns at once; hub_run() delivers the page. */
void watcher_ready(struct hub *hub, struct watcher *watcher);
/* Stops deliveries to the watcher until watcher_ready() is called. */
void watcher_pause(struct watcher *watcher);
/* Resumes a watcher after its `failed` callback. It continues after the revision `after`, and is
 * marked as ready. */
void watcher_restart(struct hub *hub, struct watcher *watcher, uint64_t after);
/* Returns the revision up to which the watcher has seen everything. Sets *ret_current to whether it
 * has seen all changes that the hub knows. */
uint64_t watcher_position(const struct hub *hub, const struct watcher *watcher, bool *ret_current);

/* Reports that the feed has started, and carries all changes after `revision`. First pass all
 * entries that have already arrived to hub_put(). */
void hub_begun(struct hub *hub, uint64_t revision);
/* Resets the hub so that the feed can be stopped. There must be no watchers. */
void hub_end(struct hub *hub);
/* Adds an entry from the feed, and takes over the reference to it. The next hub_run() delivers its
 * changes. */
void hub_put(struct hub *hub, struct feed_changes *changes);
/* Reports that the feed has dropped changes up to `revision`. */
void hub_lose(struct hub *hub, uint64_t revision);
/* Delivers pages to the watchers that are ready. Must not be called from a callback of the hub. */
void hub_run(struct hub *hub);
/* Whether hub_run() has something to do. */
bool hub_is_due(const struct hub *hub);
size_t hub_watchers(const struct hub *hub);

/* These two functions complete a history query, and free `reading`. `page` must have all changes
 * of watcher_keys() after reading->after, up to page->revision, and no others. */
void hub_read_done(struct hub_reading *reading, struct watch_page *page);
void hub_read_failed(struct hub_reading *reading, int reason, uint64_t oldest);

#endif
