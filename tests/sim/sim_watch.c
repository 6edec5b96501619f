/* See sim_watch.h. What connects feed, hub and replica here is in front/watch/watching.c in the server. */
#include "sim/sim_watch.h"

#include "core/watch/hub.h"
#include "sim/sim_counts.h"
#include "sim/sim_model.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define WATCHERS      4
#define STAY_MS_MAX   1500 /* At one node */
#define READ_MS_MAX   30   /* Until the history answers */
#define LINGER_MS_MAX 300  /* The feed goes on for so long without watchers */
#define STALL_MS_MAX  1000 /* Of a watcher that does not read */
#define STALL_ONE_OF  16
#define PAGE_MAX      20 /* Changes in an answer of the history */

struct reading {
    struct reading *next;
    struct hub_reading *reading;
    struct range_keys keys; /* A copy, since the hub's may go */
    unsigned char from[SIM_MODEL_KEY_BYTES], to[SIM_MODEL_KEY_BYTES];
    uint64_t due_ms;
};

/* The watching side of a node while it runs. */
struct port {
    struct sim_node *node;
    struct feed *feed;
    struct hub *hub;
    struct inbox *replies;
    struct reading *readings;
    bool subscribed, asking, asks_again;
    bool feeds;       /* Watchers that are up to date get a new entry */
    uint64_t idle_ms; /* When the feed may end */
};

struct follower {
    struct watcher watcher; /* First */
    struct sim_watches *all;
    size_t number;
    struct port *port; /* NULL: it is nowhere */
    struct range_keys keys;
    uint64_t seen;    /* Everything up to this revision */
    uint64_t move_ms; /* When it goes to another node */
    uint64_t read_ms; /* It takes in no page before */
    bool reads;       /* It has not yet taken in the last page */
};

struct sim_watches {
    struct sim_world *world;
    struct random random;
    struct port ports[SIM_NODES_MAX];
    struct follower followers[WATCHERS];
    bool rest;
};

struct sim_watches *sim_watches_new(struct sim_world *world)
{
    static const char *const ranges[WATCHERS][2] = {
        {"a", ""}, {"txn/", "txn0"}, {"txn/3", "txn/4"}, {"key0000", "key0003"}};
    struct sim_watches *watches = calloc(1, sizeof(*watches));
    assert(watches != NULL);
    watches->world = world;
    random_init(&watches->random, random_next(&world->random));
    for (size_t i = 0; i < WATCHERS; i++) {
        watches->followers[i] =
            (struct follower){.all = watches,
                              .number = i,
                              .keys = {.from = (const unsigned char *)ranges[i][0],
                                       .from_len = strlen(ranges[i][0]),
                                       .to = (const unsigned char *)ranges[i][1],
                                       .to_len = strlen(ranges[i][1])}};
    }
    return watches;
}

void sim_watches_free(struct sim_watches *watches)
{
    free(watches);
}

void sim_watches_rest(struct sim_watches *watches)
{
    watches->rest = true;
}

/* ---- The judge ---- */

/* The next change of the follower's keys, from the i-th on. NULL: there is none up to that revision. */
static const struct sim_model_change *change_next(const struct follower *follower,
                                                  const struct sim_model_change *changes, size_t n,
                                                  size_t *i, uint64_t upto)
{
    for (; *i < n && changes[*i].revision <= upto; ++*i) {
        if (range_contains(&follower->keys, changes[*i].key, changes[*i].key_len)) {
            return &changes[(*i)++];
        }
    }
    return NULL;
}

/* The erasure of this version, if the node has applied it. Else NULL. */
static const struct sim_model_erasure *erasure_of(const struct sim_model_change *change,
                                                  const struct sim_node *node)
{
    struct tiers_position position;
    size_t n;
    const struct sim_model_erasure *all = sim_model_erasures(node->world->model, &n);
    if (change->erasure == 0) {
        return NULL;
    }
    tiers_position_applied(node->tiers, &position);
    return all[change->erasure - 1].index <= position.index ? &all[change->erasure - 1] : NULL;
}

static bool is_event(const struct sim_model_change *change, const struct watch_event *event)
{
    /* An event from the history has the model's hash in place of the value. */
    uint64_t value = event->created != 0 ? XXH3_64bits(event->value, event->value_len) | 1 : 0;
    if (event->created == 0 && !event->deleted) {
        memcpy(&value, event->value, sizeof(value));
    }
    return change->revision == event->revision && change->deleted == event->deleted &&
           change->value == value && change->key_len == event->key_len &&
           memcmp(change->key, event->key, event->key_len) == 0;
}

/* The follower has now seen these events, and everything up to that revision. */
static void seen_check(struct follower *follower, const struct watch_event *events, size_t n_events,
                       uint64_t revision)
{
    const struct sim_model *model = follower->all->world->model;
    size_t n, at = 0;
    const struct sim_model_change *changes = sim_model_changes(model, follower->seen, &n);
    if (revision > sim_model_revision(model)) {
        sim_fail("watcher %zu at %s is told that it has seen revision %llu, which does not exist",
                 follower->number, follower->port->node->name, (unsigned long long)revision);
    }
    for (size_t i = 0;; i++) {
        const struct sim_model_change *change = change_next(follower, changes, n, &at, revision);
        if (change == NULL && i == n_events) {
            break;
        }
        if (change == NULL || i == n_events || !is_event(change, &events[i])) {
            sim_fail("watcher %zu at %s had seen everything up to revision %llu. Up to %llu, its "
                     "change %zu has revision %llu, but it got %llu",
                     follower->number, follower->port->node->name,
                     (unsigned long long)follower->seen, (unsigned long long)revision, i + 1,
                     (unsigned long long)(change != NULL ? change->revision : 0),
                     (unsigned long long)(i < n_events ? events[i].revision : 0));
        }
        if (!follower->port->feeds && erasure_of(change, follower->port->node) != NULL) {
            sim_fail("watcher %zu at %s gets the version of revision %llu, which is erased",
                     follower->number, follower->port->node->name,
                     (unsigned long long)change->revision);
        }
    }
    follower->seen = revision > follower->seen ? revision : follower->seen;
}

bool sim_watches_idle(const struct sim_watches *watches)
{
    for (size_t i = 0; i < WATCHERS; i++) {
        const struct follower *follower = &watches->followers[i];
        size_t n, at = 0;
        const struct sim_model_change *changes =
            sim_model_changes(watches->world->model, follower->seen, &n);
        if (change_next(follower, changes, n, &at, UINT64_MAX) != NULL) {
            return false;
        }
    }
    return true;
}

/* ---- Followers ---- */

static void delivered(struct watcher *watcher, struct watch_page *page)
{
    struct follower *follower = (struct follower *)watcher;
    sim_event("watched", follower->number, page->revision, page->n);
    sim_count(SIM_COUNT_WATCHED);
    seen_check(follower, page->events, page->n, page->revision);
    follower->reads = true;
    /* So it falls behind an erasure while the hub still has the versions. */
    if (sim_story_has(sim_world->story, SIM_PART_ERASURES) && !follower->all->rest &&
        random_below(&follower->all->random, STALL_ONE_OF) == 0) {
        follower->read_ms = sim_world->now_ms + random_below(&follower->all->random, STALL_MS_MAX);
        follower->move_ms += STALL_MS_MAX;
    }
}

static void read_failed(struct watcher *watcher, int reason, uint64_t oldest)
{
    struct follower *follower = (struct follower *)watcher;
    if (reason != HUB_COMPACTED) {
        sim_fail("a watcher gets nothing more: reason %d", reason);
    }
    sim_count(SIM_COUNT_WATCHES_ERASED);
    follower->seen = oldest - 1;
    watcher_restart(follower->port->hub, watcher, follower->seen);
}

static void follower_leave(struct follower *follower)
{
    bool current;
    uint64_t position = watcher_position(follower->port->hub, &follower->watcher, &current);
    if (current && random_below(&follower->all->random, 2) == 0) { /* The server has told it */
        seen_check(follower, NULL, 0, position);
    }
    watcher_remove(follower->port->hub, &follower->watcher);
    follower->port->idle_ms =
        follower->all->world->now_ms + random_below(&follower->all->random, LINGER_MS_MAX);
    follower->port = NULL;
}

static void follower_turn(struct follower *follower)
{
    static const struct watcher_type type = {.deliver = delivered, .failed = read_failed};
    struct sim_watches *all = follower->all;
    uint64_t now = all->world->now_ms;
    if (follower->port != NULL && now >= follower->move_ms && !all->rest) {
        follower_leave(follower);
    }
    if (follower->port != NULL) {
        if (follower->reads && now >= follower->read_ms && random_below(&all->random, 3) == 0) {
            follower->reads = false;
            watcher_ready(follower->port->hub, &follower->watcher);
        }
        return;
    }
    struct port *port = &all->ports[random_below(&all->random, all->world->n)];
    if (port->node == NULL || !port->node->running || port->node->failed) {
        return;
    }
    follower->port = port;
    follower->reads = true;
    follower->move_ms = now + random_below(&all->random, STAY_MS_MAX);
    bool added = watcher_add(port->hub, &follower->watcher, &type, &follower->keys, follower->seen);
    assert(added);
    (void)added;
    sim_event("watches", follower->number, port->node->place, follower->seen);
}

/* ---- What a node's server does ---- */

static bool is_planted(enum sim_defect defect)
{
    return sim_world->story->defect == defect;
}

/* An operation for what comes after the last revision tells which one is applied. */
static void begin_ask(struct port *port)
{
    struct replica_operation *operation = replica_changes_new(NULL, 0, NULL, 0, UINT64_MAX, 0);
    assert(operation != NULL);
    operation->reply = port->replies;
    port->asking = sim_node_submit(port->node, operation) == 0;
    port->asks_again = !port->asking;
    if (!port->asking) {
        replica_operation_free(operation);
    }
}

static void hub_begins(void *context)
{
    struct port *port = context;
    if (!port->subscribed) {
        port->subscribed = true;
        feed_begin(port->feed);
        replica_watch(port->node->replica, true);
    }
    begin_ask(port);
}

static void hub_reads(void *context, struct hub_reading *reading)
{
    struct port *port = context;
    struct sim_watches *watches = port->node->world->watches;
    struct reading *new = malloc(sizeof(*new));
    assert(new != NULL);
    *new = (struct reading){.next = port->readings,
                            .reading = reading,
                            .keys = *reading->keys,
                            .due_ms = watches->world->now_ms +
                                      random_below(&watches->random, READ_MS_MAX)};
    new->keys.from = memcpy(new->from, new->keys.from, new->keys.from_len);
    new->keys.to = memcpy(new->to, new->keys.to, new->keys.to_len);
    port->readings = new;
    sim_count(SIM_COUNT_WATCH_READINGS);
}

/* Answers as the history does: whole revisions, up to what this node has applied. The answer ends before
 * an erased version, and fails if that comes first. */
static void reading_answer(const struct port *port, const struct range_keys *keys,
                           struct hub_reading *reading)
{
    const struct sim_world *world = port->node->world;
    struct watch_event events[PAGE_MAX + 1024];
    struct watch_page page = {.events = events};
    struct tiers_position position;
    size_t n;
    const struct sim_model_change *changes = sim_model_changes(world->model, reading->after, &n);
    tiers_position_applied(port->node->tiers, &position);
    page.revision = position.revision > reading->after ? position.revision : reading->after;
    for (size_t i = 0; i < n && changes[i].revision <= position.revision; i++) {
        const bool is_watched = range_contains(keys, changes[i].key, changes[i].key_len);
        const struct sim_model_erasure *erasure =
            is_watched ? erasure_of(&changes[i], port->node) : NULL;
        if (erasure != NULL && page.n == 0) {
            hub_read_failed(reading, HUB_COMPACTED, erasure->revision + 1);
            return;
        }
        if ((page.n >= PAGE_MAX || erasure != NULL) &&
            changes[i].revision != changes[i - 1].revision) {
            page.revision = changes[i - 1].revision;
            break;
        }
        if (is_watched) {
            assert(page.n < sizeof(events) / sizeof(*events));
            events[page.n++] = (struct watch_event){.key = changes[i].key,
                                                    .key_len = changes[i].key_len,
                                                    .value = &changes[i].value,
                                                    .value_len = sizeof(changes[i].value),
                                                    .deleted = changes[i].deleted,
                                                    .revision = changes[i].revision};
        }
    }
    /* Where the feed takes over from the history */
    page.revision += is_planted(SIM_DEFECT_WATCH_MISSES);
    page.revision -= page.n > 0 && is_planted(SIM_DEFECT_WATCH_REPEATS);
    hub_read_done(reading, &page);
}

static void readings_turn(struct port *port)
{
    struct reading **link = &port->readings;
    while (*link != NULL) {
        struct reading *reading = *link;
        if (reading->due_ms > port->node->world->now_ms) {
            link = &reading->next;
            continue;
        }
        *link = reading->next;
        reading_answer(port, &reading->keys, reading->reading);
        free(reading);
    }
}

/* What the feed brought before a reply must reach the hub first. */
static void replies_take(struct port *port)
{
    struct inbox_item *item = inbox_is_empty(port->replies) ? NULL : inbox_take(port->replies);
    struct feed_changes *changes;
    uint64_t lost;
    port->feeds = true;
    while ((changes = feed_take(port->feed, 0, &lost)) != NULL) {
        hub_put(port->hub, changes);
    }
    port->feeds = false;
    hub_lose(port->hub, lost);
    while (item != NULL) {
        struct replica_operation *operation = (struct replica_operation *)item;
        item = item->next;
        port->asking = false;
        port->asks_again = operation->status != 0;
        if (operation->status == 0) {
            hub_begun(port->hub, operation->changes->upto);
        }
        replica_operation_free(operation);
    }
}

static void feed_end(struct port *port)
{
    hub_end(port->hub);
    port->subscribed = port->asks_again = false;
    replica_watch(port->node->replica, false);
}

static void port_turn(struct port *port)
{
    replies_take(port);
    readings_turn(port);
    if (port->asks_again) {
        begin_ask(port);
    }
    hub_run(port->hub);
    if (port->subscribed && !port->asking && hub_watchers(port->hub) == 0 &&
        port->node->world->now_ms >= port->idle_ms) {
        feed_end(port);
    }
}

void sim_watches_turn(struct sim_watches *watches)
{
    for (size_t i = 0; i < WATCHERS; i++) {
        follower_turn(&watches->followers[i]);
    }
    for (size_t i = 0; i < watches->world->n; i++) {
        const struct sim_node *node = watches->ports[i].node;
        bool paused = node != NULL && node->paused_until_ms > watches->world->now_ms &&
                      !node->only_raft_hangs;
        if (node != NULL && node->running && !node->failed && !paused &&
            random_below(&watches->random, 3) == 0) {
            port_turn(&watches->ports[i]);
        }
    }
}

struct hub *sim_watches_hub(struct sim_watches *watches, const struct sim_node *node)
{
    return watches->ports[node->place].hub;
}

void sim_watches_changes(void *context, const struct tiers_record *const *records, size_t n,
                         uint64_t revision, const struct tiers_record *const *formers,
                         size_t n_formers)
{
    const struct sim_node *node = context;
    feed_put(node->world->watches->ports[node->place].feed, records, n, revision, formers,
             n_formers);
}

void sim_watches_erased(void *context, uint64_t revision, const void *from, size_t from_len,
                        const void *to, size_t to_len)
{
    const struct sim_node *node = context;
    erased_add(feed_erased(node->world->watches->ports[node->place].feed), revision,
               &(struct range_keys){from, to, from_len, to_len});
}

void sim_watches_open(struct sim_watches *watches, const struct sim_node *node)
{
    struct port *port = &watches->ports[node->place];
    struct feed *feed = feed_new(1);
    assert(feed != NULL);
    const struct hub_options options = {
        .begin = hub_begins, .read = hub_reads, .context = port, .erased = feed_erased(feed)};
    *port = (struct port){.node = watches->world->nodes[node->place],
                          .feed = feed,
                          .hub = hub_new(&options),
                          .replies = inbox_new()};
    assert(port->hub != NULL && port->replies != NULL);
}

void sim_watches_close(struct sim_watches *watches, const struct sim_node *node)
{
    struct port *port = &watches->ports[node->place];
    for (size_t i = 0; i < WATCHERS; i++) {
        struct follower *follower = &watches->followers[i];
        if (follower->port == port) {
            watcher_remove(port->hub, &follower->watcher);
            follower->port = NULL;
        }
    }
    while (port->readings != NULL) {
        struct reading *reading = port->readings;
        port->readings = reading->next;
        hub_read_failed(reading->reading, 0, 0);
        free(reading);
    }
    replies_take(port);
    hub_free(port->hub);
    feed_free(port->feed);
    inbox_free(port->replies);
    *port = (struct port){0};
}
