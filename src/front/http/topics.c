/* Long polls on the service catalog. A topic stands for a set of queries, and its stamp is the last
 * revision at which their results may have changed.
 *
 * - Each waiting request is in the list of its topic's group (topic % CATALOG_GROUPS).
 * - When a group gets a new stamp, an eventfd wakes the loop, which moves the group's waiters to
 *   the list `due`.
 * - topics_turn() checks those waiters, for at most TURN_MS_MAX at a time. It ends the wait of each
 *   one that the change concerns, and puts the others back.
 */
#include "front/http/topics.h"

#include "base/clock.h"
#include "front/http/waiter.h"

#include <sys/eventfd.h>
#include <unistd.h>

#define TURN_MS_MAX 5

struct topics {
    struct catalog_listener listener;
    h2o_socket_t *socket; /* Watches the listener's eventfd; NULL if not open */
    h2o_linklist_t waiters[CATALOG_GROUPS];
    h2o_linklist_t due; /* Waiters to check, because their group may have a new stamp */
};

struct topic_waiter {
    struct waiter waiter;
    h2o_linklist_t link;
    struct topic_wait wait;
    /* Version of the users and roles against which this request's rights were last checked. */
    uint64_t version;
};

static void waiter_unlink(struct waiter *waiter)
{
    h2o_linklist_t *link = &container_of(waiter, struct topic_waiter, waiter)->link;
    if (h2o_linklist_is_linked(link)) {
        h2o_linklist_unlink(link);
        waiter->loop->n_keyless_waiters--;
    }
}

static struct grants_scope scope_of(const struct topic_waiter *own)
{
    return (struct grants_scope){.shape = GRANTS_SCOPE_SOME, .space = own->wait.space};
}

static void waiter_finish(struct topic_waiter *own, enum topic_end end)
{
    struct loop *loop = own->waiter.loop;
    waiter_unlink(&own->waiter);
    h2o_req_t *req = waiter_take(&own->waiter);
    if (caller_may(req, loop, own->wait.rights, scope_of(own))) {
        own->wait.ended(own->wait.context, req, loop, end);
    }
}

static uint64_t stamp_of(const struct topic_waiter *own)
{
    return catalog_registry_stamp(own->waiter.loop->server->options.catalog, own->wait.topic);
}

static bool has_news(struct topic_waiter *own)
{
    const uint64_t stamp = stamp_of(own);
    if (stamp <= own->wait.after) {
        return false;
    }
    own->wait.after = stamp;
    return own->wait.is_news == NULL || own->wait.is_news(own->wait.context);
}

static void waiter_ended(struct waiter *waiter, enum waiting_end end)
{
    struct topic_waiter *own = container_of(waiter, struct topic_waiter, waiter);
    if (end == WAITING_NO_LEADER) {
        waiter_finish(own, TOPIC_NO_LEADER);
    } else if (has_news(own)) {
        waiter_finish(own, TOPIC_CHANGED);
    } else {
        waiter_finish(own, TOPIC_UNCHANGED);
    }
}

static void rights_look(struct waiter *waiter, uint64_t)
{
    struct topic_waiter *own = container_of(waiter, struct topic_waiter, waiter);
    const uint64_t version = loop_grants(waiter->loop)->version;
    if (caller_has_expired(waiter->loop, caller_of(waiter->req))) {
        waiter_finish(own, TOPIC_UNCHANGED); /* This refuses the caller */
        return;
    }
    if (version == own->version) {
        return;
    }
    own->version = version;
    if (!caller_has(waiter->loop, caller_of(waiter->req), own->wait.rights, scope_of(own)) ||
        (own->wait.is_news != NULL && own->wait.is_news(own->wait.context))) {
        waiter_finish(own, TOPIC_CHANGED);
    }
}

void topic_wait(h2o_req_t *req, struct loop *loop, const struct topic_wait *wait)
{
    static const struct waiter_type type = {
        .end = waiter_ended, .look = rights_look, .disposed = waiter_unlink};
    struct topics *topics = loop->topics;

    if (!waiting_has_leader(loop)) {
        wait->ended(wait->context, req, loop, TOPIC_NO_LEADER);
        return;
    }
    struct topic_waiter *own = waiter_new(req, loop, WAITER_OWNER_BYTES(own));
    if (own == NULL) {
        return;
    }
    own->wait = *wait;
    waiter_begin_without_keys(&own->waiter, &type, wait->until_ms);
    /* Have the new waiter checked at once, because its topic may already have a new stamp. */
    h2o_linklist_insert(&topics->due, &own->link);
    loop->n_keyless_waiters++;
}

/* ---- Waking the event loop after a catalog change, and checking the waiting requests ---- */

static void on_stamped(h2o_socket_t *socket, const char *)
{
    struct topics *topics = ((struct loop *)socket->data)->topics;
    eventfd_t count;
    eventfd_read(topics->listener.fd, &count);
    for (uint64_t bits = atomic_exchange(&topics->listener.groups, 0); bits != 0;
         bits &= bits - 1) {
        h2o_linklist_insert_list(&topics->due, &topics->waiters[__builtin_ctzll(bits)]);
    }
}

bool topics_are_due(const struct loop *loop)
{
    return !h2o_linklist_is_empty(&loop->topics->due);
}

void topics_turn(struct loop *loop)
{
    struct topics *topics = loop->topics;
    const uint64_t until_ms = topics_are_due(loop) ? clock_now_ms() + TURN_MS_MAX : 0;
    while (topics_are_due(loop) && clock_now_ms() < until_ms) {
        struct topic_waiter *own = container_of(topics->due.next, struct topic_waiter, link);
        h2o_linklist_unlink(&own->link);
        h2o_linklist_insert(&topics->waiters[own->wait.topic % CATALOG_GROUPS], &own->link);
        if (has_news(own)) {
            waiter_finish(own, TOPIC_CHANGED);
        }
    }
}

int topics_open(struct loop *loop)
{
    struct topics *topics = loop->topics = calloc(1, sizeof(*topics));
    if (topics == NULL) {
        return -1;
    }
    h2o_linklist_init_anchor(&topics->due);
    for (size_t i = 0; i < CATALOG_GROUPS; i++) {
        h2o_linklist_init_anchor(&topics->waiters[i]);
    }
    if (loop->server->options.catalog == NULL) {
        return 0;
    }
    const int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fd < 0) {
        return -1;
    }
    topics->socket = loop_descriptor_watch(loop, fd, on_stamped);
    close(fd);
    if (topics->socket == NULL) {
        return -1;
    }
    topics->listener.fd = h2o_socket_get_fd(topics->socket);
    catalog_listener_add(loop->server->options.catalog, &topics->listener);
    return 0;
}

void topics_close(struct loop *loop)
{
    struct topics *topics = loop->topics;
    if (topics != NULL && topics->socket != NULL) {
        catalog_listener_remove(loop->server->options.catalog, &topics->listener);
        h2o_socket_close(topics->socket);
    }
    free(topics);
    loop->topics = NULL;
}
