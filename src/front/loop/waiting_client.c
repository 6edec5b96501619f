/* Periodically checks the clients that wait for changes, and detects that this node has lost
 * contact with the leader. The clients are kept in a timer wheel, each in the slot of its next
 * check. */
#include "front/loop/waiting_client.h"

#include "base/clock.h"
#include "front/loop/buffers.h"
#include "front/watch/watching_private.h"
#include "runtime/metrics.h"

#define LOOK_MS         1000
#define SLOT_MS         25
#define LEADER_CHECK_MS 50
/* This node may lag behind the leader for at least this long before it ends its watches, even if
 * the election timeout is short. A busy node can lag for longer than such a timeout. */
#define LAG_MS_LEAST 3000
/* The shortest time without contact to a leader before this node counts as cut off from the
 * cluster. On a busy machine, an election takes longer than a short election timeout. */
#define CUT_OFF_MS_LEAST 2000

static void client_link(struct watching *watching, struct waiting_client *client, uint64_t at_ms)
{
    uint64_t tick = (at_ms < client->until_ms ? at_ms : client->until_ms) / SLOT_MS + 1;

    tick = tick > watching->tick ? tick : watching->tick + 1;
    h2o_linklist_insert(&watching->slots[tick % WATCHING_SLOTS], &client->link);
}

void waiting_client_begin(struct loop *loop, struct waiting_client *client,
                          const struct waiting_client_type *type, uint64_t until_ms)
{
    struct watching *watching = loop->watching;

    watching->spread = (watching->spread + 61) % (LOOK_MS / 2);
    client->type = type;
    client->until_ms = until_ms;
    client_link(watching, client, clock_now_ms() + LOOK_MS / 2 + watching->spread);
}

void waiting_client_end(struct waiting_client *client)
{
    if (h2o_linklist_is_linked(&client->link)) {
        h2o_linklist_unlink(&client->link);
    }
}

bool waiting_has_room(const struct loop *loop)
{
    if (atomic_load_explicit(&loop->server->waiters, memory_order_relaxed) <
            loop->server->options.watches_max &&
        !buffers_are_crowded(loop->server)) {
        return true;
    }
    metrics_add(METRIC_WATCHES_REFUSED, 1);
    return false;
}

uint64_t waiting_lag_ms_max(const struct loop *loop)
{
    const uint64_t ms = loop->server->options.leaderless_ms_max;

    return ms > LAG_MS_LEAST ? ms : LAG_MS_LEAST;
}

bool waiting_has_leader(const struct loop *loop)
{
    struct watching *watching = loop->watching;
    const uint64_t now = clock_now_ms();
    struct replica_status status;

    if (now >= watching->led_until_ms) {
        replica_status(loop->server->options.replica, &status);
        if (replica_shut_cause(&status) != NULL ||
            status.adrift_ms >= (status.leader_id != 0 ? waiting_lag_ms_max(loop)
                                                       : loop->server->options.leaderless_ms_max)) {
            return false;
        }
        watching->led_until_ms = now + LEADER_CHECK_MS;
    }
    return true;
}

/* Refreshes two cached flags if they have expired. is_cut_off: this node's state has been stale for
 * too long, because it has lost contact with the leader, or its disk or Raft loop hangs.
 * A shut node is cut off and hopeless at once.
 * is_hopeless: it is cut off, and has also been leaderless or lagging for so long that watches must
 * end. A true is_cut_off is cached for only a millisecond, so that a node serves again as soon as
 * it has contact. */
static const struct watching *refresh_cut_off(const struct loop *loop, uint64_t now_ms)
{
    struct watching *watching = loop->watching;
    struct replica_status status;

    if (now_ms >= watching->cut_off_look_ms) {
        replica_status(loop->server->options.replica, &status);
        const uint64_t age_ms = status.caught_up ? status.state_age_ms : status.adrift_ms;
        /* The time after which this node counts as cut off. It is a third shorter if a leader
         * exists but does not receive this node's messages, because there is then no election to
         * wait for. */
        const uint64_t patience_ms =
            (uint64_t)loop->server->options.leaderless_ms_max * (status.unheard ? 2 : 3) / 3;
        watching->is_cut_off =
            replica_shut_cause(&status) != NULL ||
            (age_ms >= patience_ms && age_ms >= CUT_OFF_MS_LEAST &&
             (status.leader_id == 0 || status.unheard || status.disk_hangs || status.raft_silent));
        watching->is_hopeless = watching->is_cut_off && !waiting_has_leader(loop);
        watching->cut_off_look_ms = now_ms + (watching->is_cut_off ? 1 : LEADER_CHECK_MS);
    }
    return watching;
}

bool waiting_is_cut_off(const struct loop *loop, uint64_t now_ms)
{
    return refresh_cut_off(loop, now_ms)->is_cut_off;
}

bool waiting_is_hopeless(const struct loop *loop, uint64_t now_ms)
{
    return refresh_cut_off(loop, now_ms)->is_hopeless;
}

int waiting_admit(const struct loop *loop)
{
    if (!waiting_has_leader(loop)) {
        return REPLICA_NO_LEADER;
    }
    if (replica_is_importing(loop->server->options.replica)) {
        return REPLICA_IMPORTING;
    }
    return waiting_has_room(loop) ? 0 : REPLICA_BUSY;
}

void waiting_count(struct loop *loop, int change)
{
    atomic_fetch_add_explicit(&loop->server->waiters, (uint32_t)change, memory_order_relaxed);
    if (change > 0) {
        metrics_add(METRIC_WATCHES, 1);
    }
}

/* ---- Running the checks that are due in the timer wheel ---- */

/* Removes and returns the first client of the list, or NULL if the list is empty. Clients are taken
 * one at a time, because the callback of one may end others. */
static struct waiting_client *due_next(h2o_linklist_t *due)
{
    if (h2o_linklist_is_empty(due)) {
        return NULL;
    }
    struct waiting_client *client = container_of(due->next, struct waiting_client, link);
    h2o_linklist_unlink(&client->link);
    return client;
}

void watching_clients_look(struct watching *watching, uint64_t now)
{
    uint64_t tick = now / SLOT_MS;
    uint64_t first =
        tick - watching->tick > WATCHING_SLOTS ? tick - WATCHING_SLOTS : watching->tick;
    h2o_linklist_t due = {&due, &due};

    while (first < tick) {
        watching->tick = ++first;
        h2o_linklist_insert_list(&due, &watching->slots[first % WATCHING_SLOTS]);
        for (struct waiting_client *client; (client = due_next(&due)) != NULL;) {
            client_link(watching, client, now + LOOK_MS);
            client->type->look(client, now);
        }
    }
}

void watching_clients_end(struct watching *watching, enum waiting_end end)
{
    h2o_linklist_t due = {&due, &due};

    for (size_t slot = 0; slot < WATCHING_SLOTS; slot++) {
        h2o_linklist_insert_list(&due, &watching->slots[slot]);
        for (struct waiting_client *client; (client = due_next(&due)) != NULL;) {
            if (!client->type->end(client, end)) {
                client_link(watching, client, clock_now_ms());
            }
        }
    }
}
