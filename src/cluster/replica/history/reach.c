/* Tracks the "reach" of each other member: how far back its history goes. sharing.h has the
 * interface.
 *
 * Members are asked only when this node needs to know, and their reports are cached for a second.
 * So a thousand requests for revisions that no member has cost each member one small message a
 * second. Requests wait for a silent member only once. After that it is polled in the background.
 */
#include "cluster/replica/replica_private.h"

#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/sharing.h"

#define FRESH_MS  1000
#define REPEAT_MS 500
#define SILENT_MS 2000

static struct history_reach *reach_find(struct history_sharing *sharing, raft_id id)
{
    for (size_t i = 0; i < sharing->n_reaches; i++) {
        if (sharing->reaches[i].id == id) {
            return &sharing->reaches[i];
        }
    }
    return NULL;
}

static bool is_source(const struct replica *replica, const struct raft_server *server)
{
    return server != NULL && server->role != RAFT_SPARE && server->id != replica->identity.raft_id;
}

static void drop_former_members(struct replica *replica)
{
    struct history_sharing *sharing = replica->sharing;
    size_t n = 0;
    for (size_t i = 0; i < sharing->n_reaches; i++) {
        if (is_source(replica, driver_server_find(&replica->driver, sharing->reaches[i].id))) {
            sharing->reaches[n++] = sharing->reaches[i];
        }
    }
    sharing->n_reaches = n;
}

static void reach_ask(struct replica *replica, const struct history_reach *reach)
{
    if (!replica->sharing->has_ended) {
        member_request_send(replica, reach->id,
                            (struct member_message){.kind = MESSAGES_REACH_WANTED});
    }
}

static void reach_await(struct replica *replica, struct history_reach *reach)
{
    reach->state = SHARING_REACH_AWAITED;
    reach->n_ticks = 0;
    reach_ask(replica, reach);
}

void history_reach_survey(struct replica *replica)
{
    struct history_sharing *sharing = replica->sharing;
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    drop_former_members(replica);
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        struct history_reach *reach = reach_find(sharing, server->id);
        if (reach == NULL && is_source(replica, server) &&
            sharing->n_reaches < REPLICA_MEMBERS_MAX) {
            reach = &sharing->reaches[sharing->n_reaches++];
            *reach = (struct history_reach){.id = server->id};
            reach_await(replica, reach);
        } else if (reach != NULL && reach->state == SHARING_REACH_KNOWN &&
                   replica_now_ms(replica) - reach->told_ms >= FRESH_MS) {
            reach_await(replica, reach);
        }
    }
}

void history_reach_doubt(struct replica *replica, raft_id id)
{
    struct history_reach *reach = reach_find(replica->sharing, id);
    if (reach != NULL) {
        reach->late_ms = replica_now_ms(replica);
    }
}

static struct history_reach own_reach(const struct replica *replica)
{
    struct history_status own = {0};
    bool is_in_trouble = false;
    if (replica->history_feed->history != NULL) {
        history_status(replica->history_feed->history, &own);
        is_in_trouble = own.oldest == 0 || own.failing || history_lookup_is_hopeless(replica) ||
                        replica->catch_up->too_far_behind;
    }
    /* After a state transfer, the status shows the gap before the history has noticed it. */
    const bool has_unseen_gap = own.wanted == 0 && replica->status.published.history_copying;
    return (struct history_reach){.id = replica->identity.raft_id,
                                  .state = SHARING_REACH_KNOWN,
                                  .oldest = is_in_trouble ? 0 : own.oldest,
                                  .wanted = has_unseen_gap ? history_moment_now(replica).revision
                                                           : own.wanted,
                                  .is_in_trouble = is_in_trouble};
}

void history_reach_tell(struct replica *replica, const struct messages_frame *frame)
{
    const struct history_reach own = own_reach(replica);
    const uint64_t words[] = {own.oldest, own.wanted, own.is_in_trouble};
    history_sharing_send(replica, messages_reply(frame, MESSAGES_REACH), words, 3, NULL, 0);
}

void history_reach_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct bytes_reader payload = bytes_reader_of(frame->payload, frame->bytes);
    struct history_reach *reach = reach_find(replica->sharing, frame->from);
    const uint64_t oldest = bytes_get(&payload, 8), wanted = bytes_get(&payload, 8);
    const bool is_in_trouble = bytes_get(&payload, 8) != 0;
    if (reach != NULL && !payload.failed) {
        *reach = (struct history_reach){.id = frame->from,
                                        .state = SHARING_REACH_KNOWN,
                                        .oldest = oldest,
                                        .wanted = wanted,
                                        .is_in_trouble = is_in_trouble,
                                        .told_ms = replica_now_ms(replica),
                                        .late_ms = reach->late_ms};
        replica->sharing->is_due = true;
    }
}

void history_reach_tick(struct replica *replica)
{
    struct history_sharing *sharing = replica->sharing;
    drop_former_members(replica);
    for (size_t i = 0; i < sharing->n_reaches; i++) {
        struct history_reach *reach = &sharing->reaches[i];
        if (reach->state == SHARING_REACH_KNOWN) {
            continue;
        }
        if (++reach->n_ticks >= SILENT_MS / REPLICA_HOUSEKEEPING_MS) {
            reach->state = SHARING_REACH_SILENT;
        }
        if (reach->n_ticks % (REPEAT_MS / REPLICA_HOUSEKEEPING_MS) == 0) {
            reach_ask(replica, reach);
        }
    }
}

/* ---- Whether the cluster still needs the history of a member ---- */

static bool has_history(const struct history_reach *reach)
{
    return reach->state == SHARING_REACH_KNOWN && reach->oldest != 0;
}

static bool is_whole(const struct history_reach *reach)
{
    return has_history(reach) && reach->wanted == 0;
}

/* Whether the member keeps a history, but it is unknown how far that reaches. */
static bool is_in_doubt(const struct history_reach *reach)
{
    return reach->state != SHARING_REACH_KNOWN || reach->is_in_trouble;
}

/* Whether `other` has the history of `leaving`. A member that still copies may lack the versions of
 * rarely changed keys, however far it reaches. If `leaving` is in doubt, any whole history counts,
 * so that a dead member can be removed. */
static bool covers(const struct history_reach *other, const struct history_reach *leaving)
{
    if (is_in_doubt(leaving)) {
        return is_whole(other);
    }
    return has_history(other) && other->oldest <= leaving->oldest &&
           (is_whole(other) || !is_whole(leaving));
}

enum history_need history_reach_need(struct replica *replica, raft_id id)
{
    struct history_sharing *sharing = replica->sharing;
    history_reach_survey(replica);
    const struct history_reach own = own_reach(replica);
    const struct history_reach *leaving = id == own.id ? &own : reach_find(sharing, id);
    if (leaving == NULL || (!has_history(leaving) && !is_in_doubt(leaving))) {
        return HISTORY_NEED_NONE;
    }
    bool is_covered = false, one_copies = false, one_is_whole = false, one_is_in_doubt = false;
    for (size_t i = 0; i <= sharing->n_reaches; i++) {
        const struct history_reach *reach = i < sharing->n_reaches ? &sharing->reaches[i] : &own;
        if (reach->state == SHARING_REACH_AWAITED &&
            (driver_peer_answers(&replica->driver, reach->id) ||
             driver_newly_elected(&replica->driver))) {
            return HISTORY_NEED_UNKNOWN;
        }
        if (reach != leaving) {
            is_covered |= covers(reach, leaving);
            one_copies |= reach->state == SHARING_REACH_KNOWN && reach->wanted != 0;
            one_is_whole |= is_whole(reach);
            one_is_in_doubt |= is_in_doubt(reach);
        }
    }
    /* Whole histories differ in length, because each member trims its own. That is no loss. */
    const bool is_needed = !is_covered && (one_copies || (one_is_in_doubt && !one_is_whole));
    return is_needed ? HISTORY_NEED_SURE : HISTORY_NEED_NONE;
}
