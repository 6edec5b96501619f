/* The registry of this node's watchers. watcher_registry.h defines "seat" and "vacant".
 *
 * The seats are in a hash table with one mutex for each bucket ("row"). So neither other event
 * loops nor a traversal block a watcher for long. No thread holds two of these mutexes at once.
 */
#include "core/watch/watcher_registry.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <xxhash.h>

#define ROWS 256
/* How long a lost host is kept: its files have the candidate until it starts again. */
#define LOST_MS (24 * 3600 * 1000)

struct seat {
    TAILQ_ENTRY(seat) link;
    _Atomic uint64_t revision;
    uint64_t left_ms;
    atomic_bool is_woken;
    /* The status report of `tierkv sync`, `render` or `exec`; NULL for other clients. */
    struct watcher_delivery_report *delivery;
    /* Id of the client process that sent the report in `delivery`; 0 if `delivery` is NULL. */
    uint64_t process;
    /* This long poll is still open, but the client process that sent it has started a newer poll or
     * has exited. */
    bool is_replaced;
    bool is_lost; /* Its time as a vacant seat is over, but its last report has a candidate. */
    const struct range_set *parts; /* As in struct watcher_description */
    /* Hash of all fields below, and of the report's host and command. Seats with equal hashes count
     * as the same watcher. */
    uint64_t hash;
    struct source source;
    uint32_t bytes, from_len, to_len;
    uint8_t api;
    bool polls;
    /* The range's two bounds, then the NUL-terminated client name and user name. */
    unsigned char texts[];
};

TAILQ_HEAD(seats, seat);

struct row {
    pthread_mutex_t mutex;
    struct seats taken, vacant; /* Active watches and ended polls, each newest first */
};

struct watcher_registry {
    _Atomic size_t vacant_bytes;
    /* Ids of client processes that have recently reported their exit, indexed by id % ROWS. */
    _Atomic uint64_t dismissed[ROWS];
    struct row rows[ROWS];
};

struct watcher_registry *watcher_registry_new(void)
{
    struct watcher_registry *registry = calloc(1, sizeof(*registry));
    for (size_t i = 0; registry != NULL && i < ROWS; i++) {
        pthread_mutex_init(&registry->rows[i].mutex, NULL);
        TAILQ_INIT(&registry->rows[i].taken);
        TAILQ_INIT(&registry->rows[i].vacant);
    }
    return registry;
}

void watcher_registry_free(struct watcher_registry *registry)
{
    if (registry == NULL) {
        return;
    }
    watcher_registry_sweep(registry, UINT64_MAX);
    for (size_t i = 0; i < ROWS; i++) {
        pthread_mutex_destroy(&registry->rows[i].mutex);
    }
    free(registry);
}

/* Returns the length of the client's name, truncated to the limit at a UTF-8 character boundary. */
static size_t client_length(const char *client)
{
    size_t n = strnlen(client, WATCHER_REGISTRY_CLIENT_BYTES_MAX);
    while (n > 0 && ((unsigned char)client[n] & 0xc0) == 0x80) {
        n--;
    }
    return n;
}

static unsigned char *append(unsigned char *at, const void *bytes, size_t n)
{
    if (n == 0) {
        return at;
    }
    return mempcpy(at, bytes, n);
}

/* Returns a non-zero id for the client process that sent the status report `delivery`. The network
 * address is not part of the id, because the polls of one process may pass through different
 * proxies. */
static uint64_t process_of(const char *user, const struct watcher_delivery_report *delivery)
{
    const uint64_t hash = XXH3_64bits_withSeed(user, strlen(user), delivery->run);
    return XXH3_64bits_withSeed(delivery->host, strlen(delivery->host), hash) | UINT64_C(1) << 63;
}

static struct seat *seat_new(const struct watcher_description *description)
{
    const struct range_keys *keys = &description->keys;
    const size_t client_len = client_length(description->client),
                 user_len = strlen(description->user);
    const size_t bytes =
        sizeof(struct seat) + keys->from_len + keys->to_len + client_len + user_len + 2;
    struct seat *seat = calloc(1, bytes);
    if (seat == NULL) {
        return NULL;
    }
    seat->parts = description->parts;
    seat->source = description->source;
    seat->bytes = (uint32_t)bytes;
    seat->from_len = (uint32_t)keys->from_len;
    seat->to_len = (uint32_t)keys->to_len;
    seat->api = (uint8_t)description->api;
    seat->polls = description->polls;
    unsigned char *at = append(seat->texts, keys->from, keys->from_len);
    at = append(at, keys->to, keys->to_len);
    at = append(at, description->client, client_len);
    append(at + 1, description->user, user_len);
    const size_t skipped = offsetof(struct seat, source);
    seat->hash = XXH3_64bits((char *)seat + skipped, bytes - skipped);
    const struct watcher_delivery_report *delivery = description->delivery;
    if (delivery == NULL) {
        return seat;
    }
    if ((seat->delivery = malloc(sizeof(*delivery))) == NULL) {
        free(seat);
        return NULL;
    }
    *seat->delivery = *delivery;
    seat->process = process_of(description->user, delivery);
    seat->bytes += (uint32_t)sizeof(*delivery);
    seat->hash = XXH3_64bits_withSeed(delivery->host, strlen(delivery->host), seat->hash);
    seat->hash = XXH3_64bits_withSeed(delivery->command, strlen(delivery->command), seat->hash);
    return seat;
}

static void seat_free(struct seat *seat)
{
    free(seat->delivery);
    free(seat);
}

static bool is_last(const struct seat *seat)
{
    return seat->delivery != NULL && seat->delivery->is_last;
}

/* Returns the newest seat of the same watcher in `seats`, or NULL. With `of_run`, the seat must
 * also belong to the same process. */
static struct seat *former_find(const struct seats *seats, const struct seat *seat, bool of_run)
{
    struct seat *former = TAILQ_FIRST(seats);
    while (former != NULL && (former->hash != seat->hash || is_last(former) ||
                              (of_run && (former->delivery == NULL ||
                                          former->delivery->run != seat->delivery->run)))) {
        former = TAILQ_NEXT(former, link);
    }
    return former;
}

static void vacant_free(struct watcher_registry *registry, struct row *row, struct seat *seat)
{
    TAILQ_REMOVE(&row->vacant, seat, link);
    atomic_fetch_sub(&registry->vacant_bytes, seat->bytes);
    seat_free(seat);
}

struct seat *watcher_registry_enter(struct watcher_registry *registry,
                                    const struct watcher_description *description,
                                    uint64_t revision)
{
    struct seat *seat = seat_new(description);
    if (seat == NULL) {
        return NULL;
    }
    watcher_seat_sent(seat, revision);
    struct row *row = &registry->rows[seat->hash % ROWS];
    pthread_mutex_lock(&row->mutex);
    const bool has_run = seat->polls && seat->delivery != NULL && seat->delivery->run != 0;
    seat->is_replaced = has_run && registry->dismissed[seat->process % ROWS] == seat->process;
    struct seat *former = has_run ? former_find(&row->vacant, seat, true) : NULL;
    struct seat *open = has_run && former == NULL ? former_find(&row->taken, seat, true) : NULL;
    const struct seat *known = open != NULL ? open : former;
    if (known != NULL && known->delivery->serial > seat->delivery->serial) {
        /* This poll arrived late: the registry already has a newer status report from the same
         * client process. Keep that report. */
        *seat->delivery = *known->delivery;
    }
    if (open != NULL) {
        open->is_replaced = true;
    } else if (former == NULL && seat->polls && !seat->is_replaced) {
        former = former_find(&row->vacant, seat, false);
    }
    if (former != NULL) {
        vacant_free(registry, row, former);
    }
    TAILQ_INSERT_HEAD(&row->taken, seat, link);
    pthread_mutex_unlock(&row->mutex);
    return seat;
}

void watcher_seat_sent(struct seat *seat, uint64_t revision)
{
    if (seat != NULL) {
        atomic_store_explicit(&seat->revision, revision, memory_order_relaxed);
    }
}

void watcher_seat_wake(struct seat *seat)
{
    if (seat != NULL) {
        atomic_store_explicit(&seat->is_woken, true, memory_order_relaxed);
    }
}

static void row_sweep(struct watcher_registry *registry, struct row *row, uint64_t now_ms)
{
    struct seat *oldest = TAILQ_LAST(&row->vacant, seats);
    while (oldest != NULL &&
           (now_ms >= oldest->left_ms + WATCHER_REGISTRY_VACANT_MS ||
            atomic_load(&registry->vacant_bytes) > WATCHER_REGISTRY_VACANT_BYTES_MAX)) {
        struct seat *next = TAILQ_PREV(oldest, seats, link);
        oldest->is_lost = oldest->delivery != NULL && *oldest->delivery->candidate != '\0' &&
                          !is_last(oldest) && now_ms < oldest->left_ms + LOST_MS &&
                          atomic_load(&registry->vacant_bytes) <= WATCHER_REGISTRY_VACANT_BYTES_MAX;
        if (!oldest->is_lost) {
            vacant_free(registry, row, oldest);
        }
        oldest = next;
    }
}

void watcher_registry_leave(struct watcher_registry *registry, struct seat *seat, uint64_t now_ms)
{
    if (seat == NULL) {
        return;
    }
    struct row *row = &registry->rows[seat->hash % ROWS];
    pthread_mutex_lock(&row->mutex);
    TAILQ_REMOVE(&row->taken, seat, link);
    if (seat->polls && seat->parts == NULL && now_ms != 0 &&
        (!seat->is_replaced || is_last(seat))) {
        seat->left_ms = now_ms;
        TAILQ_INSERT_HEAD(&row->vacant, seat, link);
        atomic_fetch_add(&registry->vacant_bytes, seat->bytes);
        row_sweep(registry, row, now_ms);
    } else {
        seat_free(seat);
    }
    pthread_mutex_unlock(&row->mutex);
}

void watcher_registry_dismiss(struct watcher_registry *registry, const char *user,
                              const struct watcher_delivery_report *delivery)
{
    const uint64_t process = process_of(user, delivery);
    registry->dismissed[process % ROWS] = process;
    for (struct row *row = registry->rows; row < registry->rows + ROWS; row++) {
        pthread_mutex_lock(&row->mutex);
        for (struct seat *seat = TAILQ_FIRST(&row->taken); seat != NULL;
             seat = TAILQ_NEXT(seat, link)) {
            seat->is_replaced |= seat->process == process;
        }
        for (struct seat *seat = TAILQ_FIRST(&row->vacant), *next; seat != NULL; seat = next) {
            next = TAILQ_NEXT(seat, link);
            if (seat->process == process && !is_last(seat)) {
                vacant_free(registry, row, seat);
            }
        }
        pthread_mutex_unlock(&row->mutex);
    }
}

void watcher_registry_sweep(struct watcher_registry *registry, uint64_t now_ms)
{
    for (size_t i = 0; i < ROWS && atomic_load(&registry->vacant_bytes) > 0; i++) {
        pthread_mutex_lock(&registry->rows[i].mutex);
        row_sweep(registry, &registry->rows[i], now_ms);
        pthread_mutex_unlock(&registry->rows[i].mutex);
    }
}

static void seats_visit(const struct seats *seats, const struct range_keys *keys, bool have_left,
                        void (*visit)(void *, const struct watcher_description *, uint64_t),
                        void *context)
{
    for (struct seat *seat = TAILQ_FIRST(seats); seat != NULL; seat = TAILQ_NEXT(seat, link)) {
        const struct range_keys own = {seat->texts, seat->texts + seat->from_len, seat->from_len,
                                       seat->to_len};
        const struct range_set whole = {.span = own, .parts = &own, .n = 1};
        if ((is_last(seat) || seat->is_lost ? have_left : !have_left && !seat->is_replaced) &&
            range_set_overlaps(seat->parts != NULL ? seat->parts : &whole, keys)) {
            const char *client = (const char *)own.to + own.to_len;
            const struct watcher_description description = {
                client,         client + strlen(client) + 1,
                seat->source,   seat->api,
                seat->polls,    own,
                seat->delivery, seat->left_ms,
                seat->is_woken, seat->parts};
            visit(context, &description,
                  atomic_load_explicit(&seat->revision, memory_order_relaxed));
        }
    }
}

static void
rows_visit(struct watcher_registry *registry, const struct range_keys *keys, bool have_left,
           void (*visit)(void *context, const struct watcher_description *, uint64_t revision),
           void *context)
{
    for (struct row *row = registry->rows; row < registry->rows + ROWS; row++) {
        pthread_mutex_lock(&row->mutex);
        if (!have_left) {
            seats_visit(&row->taken, keys, false, visit, context);
        }
        seats_visit(&row->vacant, keys, have_left, visit, context);
        pthread_mutex_unlock(&row->mutex);
    }
}

void watcher_registry_visit(struct watcher_registry *registry, const struct range_keys *keys,
                            void (*visit)(void *context, const struct watcher_description *,
                                          uint64_t revision),
                            void *context)
{
    rows_visit(registry, keys, false, visit, context);
}

void watcher_registry_visit_left(struct watcher_registry *registry, const struct range_keys *keys,
                                 void (*visit)(void *context, const struct watcher_description *,
                                               uint64_t revision),
                                 void *context)
{
    rows_visit(registry, keys, true, visit, context);
}
