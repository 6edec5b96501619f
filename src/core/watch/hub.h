/* The watchers of one front loop: who waits for which keys, and what each has seen. Knows neither
 * HTTP nor Raft. One thread.
 *
 * A watcher gets pages of events. Each revision comes once, in order, and whole. It takes the next
 * page when its owner calls watcher_ready(). Meanwhile nothing is queued for it: it only remembers
 * its position, the revision up to which it has seen everything.
 *
 * The hub keeps the latest changes, up to a limit. A watcher behind its position reads them there, or
 * asks for the history if they are gone. Then it joins those that follow the feed.
 *
 * Why no revision is missed or repeated. All revisions here count the same store.
 *
 * - `recent` holds every change after recent.begin, up to hub->position. Each entry of the feed says
 *   after which revision it is complete. If that is beyond hub->position, there is a gap: `recent`
 *   begins anew at the gap's end, and every watcher is behind at the position that it had.
 * - The feed runs only while somebody watches. So the hub first asks where it began: `begin`. The
 *   Raft loop answers with the revision A that it has applied, after it has begun to feed. So every
 *   change after A comes through the feed, and `recent` can begin there.
 * - A watcher that is behind at P gets changes after P only: from `recent` if recent.begin <= P, else
 *   from the history, which answers with the revision Q up to which it is complete. The watcher then
 *   is at Q. It follows the feed only once its position is at least hub->position.
 * - A watcher may also be ahead: its client saw a later revision on another node, or the history was
 *   quicker than the feed. It then gets only what comes after its position.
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
    bool deleted; /* Then only the key and the revision count */
    uint64_t revision;
    uint64_t created, version; /* 0: the history does not tell */
    uint64_t flags, expires_ms;
    const struct tiers_claims *claims; /* NULL: none */
};

/* Valid during the call that gets it. */
struct watch_page {
    const struct watch_event *events; /* In the order in which they were made */
    /* The version before each event; revision 0: there was none. NULL: only the history has them all */
    const struct watch_event *previous;
    size_t n;
    uint64_t revision; /* The watcher has then seen everything up to here */
    /* Several watchers may get the same page. For what the first one makes of it, and who frees
     * that. */
    void *made;
    void (*made_free)(void *made);
};

/* Why a watcher ended. Others come from the owner, through hub_read_failed(). */
#define HUB_COMPACTED 1

struct watcher_type {
    /* There is at least one event. The owner may remove watchers and add others. */
    void (*deliver)(struct watcher *watcher, struct watch_page *page);
    /* Earlier changes cannot be read: nothing more comes. The owner removes the watcher. HUB_COMPACTED:
     * `oldest` is the first revision that can still be told. */
    void (*failed)(struct watcher *watcher, int reason, uint64_t oldest);
};

/* A place in a ring of watchers. */
struct watcher_link {
    struct watcher_link *older, *newer;
};

/* Part of a larger struct. The members are the hub's. */
struct watcher {
    const struct watcher_type *type;
    struct subject *subject;     /* Its keys */
    struct watcher_link fellows; /* Those of the same subject */
    struct watcher_link queue;   /* Of the hub; newer NULL: it is in none */
    struct hub_reading *reading; /* Of the history, in progress */
    uint64_t position;           /* It has seen everything up to here */
    bool behind;                 /* false: it has also seen everything up to hub->position */
    bool ready;                  /* It takes a page */
};

/* A question to the history. */
struct hub_reading {
    struct hub *hub;
    struct watcher *watcher; /* NULL: it was removed */
    const struct range_keys *keys;
    uint64_t after;
};

struct hub_options {
    /* Asks that the feed begins, and then for hub_begun(). */
    void (*begin)(void *context);
    /* Asks for the changes of these keys after that revision, by hub_read_done() or
     * hub_read_failed(). Copies the keys. */
    void (*read)(void *context, struct hub_reading *reading);
    void *context;
    /* Whether a large page may take so much memory until the end of hub_run(). If not, its watchers wait. NULL: it
     * always may. */
    bool (*admit)(void *context, size_t bytes);
    struct interest *interest; /* Gets the ranges that are watched. May be NULL */
    struct erased *erased;     /* Changes that it touches come from the history. May be NULL */
};

struct hub *hub_new(const struct hub_options *options); /* NULL: out of memory */
/* Without watchers, once all readings were answered. */
void hub_free(struct hub *hub);

/* Adds a watcher that has seen everything up to `after`. The keys are copied. It is not ready. false:
 * out of memory. */
bool watcher_add(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
                 const struct range_keys *keys, uint64_t after);
void watcher_remove(struct hub *hub, struct watcher *watcher);
const struct range_keys *watcher_keys(const struct watcher *watcher);
/* It takes another page. Comes back at once; hub_run() delivers. */
void watcher_ready(struct hub *hub, struct watcher *watcher);
/* It takes no page until watcher_ready(). */
void watcher_pause(struct watcher *watcher);
/* After `failed`: it goes on from that revision, and is ready. */
void watcher_restart(struct hub *hub, struct watcher *watcher, uint64_t after);
/* The revision up to which it has seen everything. *ret_current: no change is known that it has not
 * seen. */
uint64_t watcher_position(const struct hub *hub, const struct watcher *watcher, bool *ret_current);

/* The feed runs, and has everything after this revision. Call it when all changes were put that had
 * come before. */
void hub_begun(struct hub *hub, uint64_t revision);
/* The feed may end. Nobody watches. */
void hub_end(struct hub *hub);
/* Takes over the reference, and delivers the changes. */
void hub_put(struct hub *hub, struct changes *changes);
/* Changes up to this revision were dropped. */
void hub_lose(struct hub *hub, uint64_t revision);
/* Delivers to watchers that are ready. Not inside a callback of the hub. */
void hub_run(struct hub *hub);
/* Whether hub_run() has something to do. */
bool hub_is_due(const struct hub *hub);
size_t hub_watchers(const struct hub *hub);

/* Answers: the page has what comes after reading->after, up to page->revision. Frees the reading. */
void hub_read_done(struct hub_reading *reading, struct watch_page *page);
void hub_read_failed(struct hub_reading *reading, int reason, uint64_t oldest);

#endif
