/* Carries out membership changes: join, removal, replacement, change of role, and transfer of
 * leadership. Runs on the Raft loop.
 *
 * A change names only a goal. In each iteration of the loop, the leader compares the goal with the
 * committed member table and Raft's configuration, and takes the next missing step. So a repeated
 * request continues where the last one ended, even on another leader.
 *
 * The oldest change is served first. Bringing a new server up to date ("catching it up") may take
 * long. A removal does not wait for that, and a join waits only while the server makes progress.
 *
 * Failure: if leadership is lost, the change returns and its requester is sent to the new leader. A
 * change that takes too long ends as REPLICA_UNREACHABLE, and may be repeated.
 */
#include "cluster/replica/members/change.h"

#include "cluster/replica/leadership.h"
#include "cluster/replica/members/address_claims.h"
#include "cluster/replica/members/moved_members.h"
#include "cluster/replica/messages/member_rpc.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "runtime/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define CHANGE_MS_MAX 30000
/* If a server that is catching up acknowledges no entry for this long, other changes stop waiting
 * for it. */
#define PROMOTION_STALL_MS 2000
/* Time limit for a transfer of leadership, which needs a round trip and an election. */
#define TRANSFER_ELECTION_TIMEOUTS 3

uint64_t change_ms_max(const struct replica *replica, const struct replica_operation *operation)
{
    return operation->type == REPLICA_TRANSFER
               ? TRANSFER_ELECTION_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms
               : CHANGE_MS_MAX;
}

void change_explain(struct change *change, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(change->operation->change->detail, REPLICA_DETAIL_BYTES, format, arguments);
    va_end(arguments);
}

int change_propose_row(struct replica *replica, struct change *change, void *command, size_t bytes)
{
    change->row_proposed = command != NULL;
    change->logged = change->logged || change->row_proposed;
    write_own(replica, command, bytes);
    return CHANGE_WAITS;
}

int change_configuration_result(struct change *change, int rv)
{
    change->logged = change->logged || rv == 0;
    if (rv == 0 || rv == RAFT_CANTCHANGE || rv == RAFT_NOTLEADER) {
        return CHANGE_WAITS;
    }
    return rv == RAFT_NOMEM ? REPLICA_NO_MEMORY : REPLICA_CONFLICT;
}

void change_rows_changed(struct replica *replica)
{
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        replica->changes->slots[i].row_proposed = false;
    }
}

/* Returns the name of the node that the operation is about. Used to tell whether two changes
 * concern the same node. */
static const char *subject_of(const struct replica_operation *operation)
{
    return operation->type == REPLICA_JOIN ? operation->change->join.name : operation->change->name;
}

static const char *change_name(enum replica_operation_type type)
{
    switch (type) {
    case REPLICA_JOIN:
        return "join";
    case REPLICA_REMOVE:
        return "removal";
    case REPLICA_REPLACE:
        return "replacement";
    case REPLICA_PROMOTE:
        return "promotion";
    case REPLICA_DEMOTE:
        return "demotion";
    default:
        return "transfer of leadership";
    }
}

/* Returns the status to report to the requester. If the change was interrupted after a handover of
 * leadership began, or after a step of the change entered the log, the status is REPLICA_UNKNOWN.
 * The next leader may still commit that step. */
static int status_for_requester(const struct change *change, int status)
{
    bool ended =
        status == REPLICA_NO_LEADER || status == REPLICA_SHUTDOWN || status == REPLICA_NO_MEMORY;
    return ended && (change->logged || change->handover_to != 0) ? REPLICA_UNKNOWN : status;
}

static void change_finish(struct replica *replica, struct change *change, int status)
{
    struct replica_operation *operation = change->operation;
    const char *detail = operation->change->detail;
    const char *outcome = "done";
    if (status != 0) {
        outcome = replica_strerror(status);
    }
    log_info("membership change finished", LOG_TEXT("change", change_name(operation->type)),
             LOG_TEXT("name", subject_of(operation)), LOG_TEXT("result", outcome),
             LOG_TEXT("detail", detail));
    operation->change->is_begun |= change->logged;
    operation->change->leader_id = leadership_leader(replica);
    change->operation = NULL;
    member_rpc_change_return(replica, operation, status_for_requester(change, status));
}

/* Returns the name of the node that the change adds or gives a vote to, or NULL. */
static const char *joiner_of(const struct replica_operation *operation)
{
    switch (operation->type) {
    case REPLICA_JOIN:
    case REPLICA_REPLACE:
        return operation->change->join.name;
    case REPLICA_PROMOTE:
        return operation->change->name;
    default:
        return NULL;
    }
}

/* Whether a later replacement request names a different new node than the earlier one. A request
 * without an incarnation (the id of the node's data directory) does not count, because it is
 * refused anyway. */
static bool corrects(const struct replica_join *later, const struct replica_join *earlier)
{
    return later->incarnation != 0 && (later->incarnation != earlier->incarnation ||
                                       strcmp(later->raft_address, earlier->raft_address) != 0 ||
                                       strcmp(later->http_address, earlier->http_address) != 0);
}

/* Whether the change is a join under a member's name, but with a different data directory. Such a
 * join will be refused. It only waits to learn whether the member is alive, which decides the error
 * message. */
static bool awaits_refusal(const struct change *change)
{
    return change->operation->type == REPLICA_JOIN && change->asked_nonce != 0 && !change->logged;
}

/* Whether `removal` cancels `change`, because `change` joins the node that is to be removed.
 * Otherwise the two would undo each other's work for ever. There are two exceptions:
 *
 * - A repeated replacement cancels the earlier request only if it names a different new node.
 * - A node's request for its own removal cancels no join that can succeed, because the request may
 *   come from another node with the same name.
 */
static bool ends_join(const struct replica_operation *removal, const struct change *change)
{
    const struct replica_operation *join = change->operation;
    if ((removal->type != REPLICA_REMOVE && removal->type != REPLICA_REPLACE) ||
        (removal->change->is_own && !awaits_refusal(change)) || joiner_of(join) == NULL ||
        strcmp(joiner_of(join), removal->change->name) != 0) {
        return false;
    }
    return join->type != removal->type || strcmp(subject_of(join), subject_of(removal)) != 0 ||
           corrects(&removal->change->join, &join->change->join);
}

/* Fails all joins that `removal` cancels. If such a join has proposed a row for the member table,
 * the removal waits until the row is applied, and then removes it. */
static void joins_end(struct replica *replica, struct change *removal)
{
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        struct change *join = &replica->changes->slots[i];
        if (join == removal || join->operation == NULL || !ends_join(removal->operation, join)) {
            continue;
        }
        removal->join_ended = true;
        removal->row_proposed = removal->row_proposed || join->row_proposed;
        const char *name = removal->operation->change->name;
        if (join->operation->type == removal->operation->type &&
            strcmp(subject_of(join->operation), name) == 0) {
            change_explain(join, "a later replacement of %s names another incarnation or address",
                           name);
        } else {
            change_explain(join, "the member %s is being removed", name);
        }
        change_finish(replica, join, REPLICA_CONFLICT);
    }
}

/* Whether a change of another type is under way for the same node, and `operation` does not cancel
 * it. */
static bool contradicts_another(const struct replica *replica,
                                const struct replica_operation *operation)
{
    if (operation->type == REPLICA_TRANSFER) {
        return false;
    }
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        const struct replica_operation *other = replica->changes->slots[i].operation;
        if (other != NULL && other->type != REPLICA_TRANSFER && other->type != operation->type &&
            strcmp(subject_of(other), subject_of(operation)) == 0 &&
            !ends_join(operation, &replica->changes->slots[i])) {
            return true;
        }
    }
    return false;
}

static void read_ignore(void *, int, raft_index)
{
}

void change_take(struct replica *replica, struct replica_operation *operation)
{
    if (!driver_is_leader(&replica->driver)) {
        member_rpc_change_return(replica, operation, replica_not_leader_status(replica));
        return;
    }
    struct changes *changes = replica->changes;
    struct change *change = NULL;
    for (size_t i = 0; i < CHANGES_MAX && change == NULL; i++) {
        if (changes->slots[i].operation == NULL) {
            change = &changes->slots[i];
        }
    }
    if (change == NULL) {
        member_rpc_change_return(replica, operation, REPLICA_BUSY);
        return;
    }
    if (contradicts_another(replica, operation)) {
        snprintf(operation->change->detail, REPLICA_DETAIL_BYTES,
                 "another change of the same member is under way");
        member_rpc_change_return(replica, operation, REPLICA_CONFLICT);
        return;
    }
    *change = (struct change){
        .operation = operation,
        .turn = ++changes->turns,
        .observes = joiner_of(operation) != NULL && operation->change->join.observer,
        .began_ms = replica_now_ms(replica),
        .deadline_ms = replica_now_ms(replica) + change_ms_max(replica, operation),
        .nonce = replica->driver.nonce + 1};
    driver_read(&replica->driver, read_ignore, NULL);
    joins_end(replica, change);
    change_advance(replica);
}

/* ---- Checking whether a member is alive ---- */

static bool is_voter(const struct driver *driver, raft_id id)
{
    const struct raft_server *server = driver_server_find(driver, id);
    return server != NULL && server->role == RAFT_VOTER;
}

/* Finds out whether the member `id` is alive. A voter is probed with the numbered messages by which
 * the leader confirms its leadership for consistent reads. Answers from before the change do not
 * count: the member may have died since, and the request may come from the node that replaces it.
 */
int change_ask_alive(struct replica *replica, struct change *change, raft_id id, bool *ret_alive)
{
    struct driver *driver = &replica->driver;
    const struct driver_peer *peer = driver_peer(driver, id);
    const struct raft_server *server = driver_server_find(driver, id);
    bool observes = server != NULL && server->role == RAFT_STANDBY;
    *ret_alive = id == driver->raft.id || (observes && driver_peer_answers(driver, id));
    if (*ret_alive || !is_voter(driver, id) || change->found_dead) {
        return 0;
    }
    uint64_t now = replica_now_ms(replica);
    if (change->asked_nonce == 0) {
        change->asked_nonce = driver->nonce + 1;
        change->asked_ms = now;
    }
    if (peer != NULL && peer->nonce_acked >= change->asked_nonce) {
        *ret_alive = true;
        return 0;
    }
    if (now - change->asked_ms >= driver->raft.election_timeout) {
        change->found_dead = true;
        return 0;
    }
    /* Repeat the probe at each heartbeat interval, because it or its answer may get lost. */
    if (change->asked_again_ms == 0 ||
        now - change->asked_again_ms >= driver->raft.heartbeat_timeout) {
        change->asked_again_ms = now;
        driver_round_ask_all(driver);
    }
    return CHANGE_WAITS;
}

/* Checks that the member `row` may be replaced. Unless the request is forced, the member must be
 * dead, or the new node must claim its peer address; join.c then waits until the member stops.
 * Returns 0, CHANGE_WAITS or REPLICA_CONFLICT. */
static int may_be_replaced(struct replica *replica, struct change *change,
                           const struct command_member *row)
{
    const struct replica_change *request = change->operation->change;
    const struct raft_server *holder = address_claims_holder(replica, request->join.raft_address);
    bool leaves_by_itself = strcmp(request->join.name, request->name) != 0 && holder != NULL &&
                            holder->id == row->raft_id;
    if (request->force || leaves_by_itself) {
        return 0;
    }
    bool alive;
    int result = change_ask_alive(replica, change, row->raft_id, &alive);
    if (result != 0 || !alive) {
        return result;
    }
    change_explain(change,
                   "%s is alive at %s: choose another name for the new node, or use force=true to "
                   "replace %s anyway",
                   row->name, row->http_address, row->name);
    return REPLICA_CONFLICT;
}

/* Takes the next step of a replacement. The new node joins before the old one is removed, so that
 * the cluster never gets smaller. But a node that returns under its own name is removed first: it
 * has lost its log, and must not count as the old voter. */
static int replace_step(struct replica *replica, struct change *change)
{
    const struct replica_change *request = change->operation->change;
    uint64_t new_id = identity_raft_id(request->join.name);
    uint64_t old_id = identity_raft_id(request->name);
    const struct command_member *row = state_member_find(replica->state, old_id);
    const struct raft_server *old = driver_server_find(&replica->driver, old_id);
    change->observes = change->observes || (old != NULL && old->role == RAFT_STANDBY);
    if (new_id == old_id) {
        if (request->join.incarnation == 0) {
            change_explain(change, "a node that replaces itself must give its incarnation, which "
                                   "GET /status shows on it; or give the node another name");
            return REPLICA_CONFLICT;
        }
        if (row != NULL && row->incarnation != request->join.incarnation) {
            int result = may_be_replaced(replica, change, row);
            if (result != 0) {
                return result;
            }
            result = change_removal_step(replica, change, request->name);
            if (result != 0) {
                return result;
            }
        }
        return change_join_step(replica, change);
    }
    if (row == NULL && old == NULL && driver_server_find(&replica->driver, new_id) == NULL) {
        change_explain(change, "there is no member %s to be replaced", request->name);
        return REPLICA_NO_MEMBER;
    }
    if (row != NULL) {
        int result = may_be_replaced(replica, change, row);
        if (result != 0) {
            return result;
        }
    }
    int result = change_join_step(replica, change);
    if (result != 0) {
        return result;
    }
    result = change_removal_step(replica, change, request->name);
    /* A missing member counts as success: an earlier request has already removed it. */
    return result == REPLICA_NO_MEMBER ? 0 : result;
}

static int change_step(struct replica *replica, struct change *change)
{
    const struct replica_operation *operation = change->operation;
    /* Do not remove a member to make room for a node whose release is too old to join. */
    const bool clears_place =
        operation->type == REPLICA_REPLACE ||
        (operation->change->is_own && operation->change->join.incarnation == 0);
    if (clears_place && change_join_is_too_old(replica, change)) {
        return REPLICA_CONFLICT;
    }
    switch (operation->type) {
    case REPLICA_JOIN:
        return change_join_step(replica, change);
    case REPLICA_REMOVE:
        if (operation->change->is_own) {
            return change_leave_step(replica, change);
        }
        return change_removal_step(replica, change, operation->change->name);
    case REPLICA_REPLACE:
        return replace_step(replica, change);
    case REPLICA_PROMOTE:
        return change_promotion_step(replica, change, operation->change->name);
    case REPLICA_DEMOTE:
        return change_demotion_step(replica, change, operation->change->name);
    default:
        return change_handover_step(replica, change, operation->change->name);
    }
}

/* Takes the next step of a change on the leader. The results "nothing to do" and "no such member"
 * wait until a majority has confirmed this leader, because a newer leader may have changed the
 * members. */
static int step_as_leader(struct replica *replica, struct change *change)
{
    const int result = change_step(replica, change);
    const bool is_in_doubt = (result == 0 || result == REPLICA_NO_MEMBER) && !change->logged &&
                             !driver_round_is_confirmed(&replica->driver, change->nonce);
    return is_in_doubt ? CHANGE_WAITS : result;
}

/* Takes the next step of a change after this node has lost leadership. The requester is sent to the
 * new leader once that is known. Only a transfer continues, because the loss of leadership is its
 * goal. */
static int step_as_former_leader(struct replica *replica, struct change *change)
{
    if (change->operation->type == REPLICA_TRANSFER) {
        return change_handover_step(replica, change, change->operation->change->name);
    }
    int status = replica_not_leader_status(replica);
    if (status != REPLICA_NO_LEADER) {
        return status;
    }
    return replica_now_ms(replica) < change->deadline_ms ? CHANGE_WAITS : status;
}

/* ---- Bringing a future voter up to date ---- */

/* Tracks the progress of the server that is catching up. Once no server is, restores libraft's time
 * limit for a catch-up round, if change_promotion_give_up() has set it to 0. */
static void promotion_watch(struct replica *replica)
{
    struct change_promotion *promotion = &replica->changes->promotion;
    struct driver *driver = &replica->driver;
    raft_id id = driver->promoting;
    if (id == 0 && promotion->round_ms_max != 0) {
        raft_set_max_catch_up_round_duration(&driver->raft, promotion->round_ms_max);
    }
    if (id == 0) {
        *promotion = (struct change_promotion){0};
        return;
    }
    raft_index match = 0;
    if (raft_match_index(&driver->raft, id, &match) != 0 ||
        (id == promotion->id && match == promotion->match)) {
        return;
    }
    promotion->id = id;
    promotion->match = match;
    promotion->advanced_ms = replica_now_ms(replica);
}

bool change_promotion_stalls(const struct replica *replica)
{
    const struct change_promotion *promotion = &replica->changes->promotion;
    return promotion->id != 0 && promotion->id == replica->driver.promoting &&
           replica_now_ms(replica) - promotion->advanced_ms >= PROMOTION_STALL_MS;
}

void change_promotion_give_up(struct replica *replica)
{
    struct changes *changes = replica->changes;
    struct change_promotion *promotion = &changes->promotion;
    if (promotion->round_ms_max != 0) {
        return;
    }
    struct raft *raft = &replica->driver.raft;
    /* libraft aborts a catch-up only if a round takes longer than its limit, so set the limit to 0.
     */
    promotion->round_ms_max = raft->max_catch_up_round_duration;
    raft_set_max_catch_up_round_duration(raft, 0);
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        struct change *change = &changes->slots[i];
        if (change->operation != NULL && joiner_of(change->operation) != NULL &&
            identity_raft_id(joiner_of(change->operation)) == replica->driver.promoting) {
            change->turn = ++changes->turns;
        }
    }
}

/* ---- Serving the changes in order ---- */

/* Returns the change that comes next after position `turn` in the serving order, or NULL if there
 * is none. */
static struct change *next_change(struct replica *replica, uint64_t turn)
{
    struct change *next = NULL;
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        struct change *change = &replica->changes->slots[i];
        if (change->operation != NULL && change->turn > turn &&
            (next == NULL || change->turn < next->turn)) {
            next = change;
        }
    }
    return next;
}

void change_advance(struct replica *replica)
{
    moved_take(replica);
    promotion_watch(replica);
    struct change *change;
    uint64_t turn = 0;
    while ((change = next_change(replica, turn)) != NULL) {
        turn = change->turn;
        int result = CHANGE_WAITS;
        if (!driver_is_leader(&replica->driver)) {
            result = step_as_former_leader(replica, change);
        } else if (leadership_is_established(replica) ||
                   change->operation->type == REPLICA_TRANSFER) {
            result = step_as_leader(replica, change);
        }
        if (change->operation == NULL) {
            continue; /* The Raft driver has failed, and that has ended all changes */
        }
        if (result == CHANGE_WAITS && replica_now_ms(replica) >= change->deadline_ms) {
            result = REPLICA_UNREACHABLE;
        }
        if (result != CHANGE_WAITS) {
            change_finish(replica, change, result);
        }
    }
}

void change_suspend(struct replica *replica)
{
    uint64_t deadline_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        struct change *change = &replica->changes->slots[i];
        /* Forget that a change of the member table was proposed, so that it is proposed again if
         * this node leads again. */
        change->row_proposed = false;
        if (change->operation != NULL && change->operation->type != REPLICA_TRANSFER &&
            change->deadline_ms > deadline_ms) {
            change->deadline_ms = deadline_ms;
        }
    }
}

void change_abandon(struct replica *replica, int status)
{
    struct changes *changes = replica->changes;
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        if (changes->slots[i].operation != NULL) {
            change_finish(replica, &changes->slots[i], status);
        }
    }
}

bool change_is_under_way(const struct replica *replica)
{
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        if (replica->changes->slots[i].operation != NULL) {
            return true;
        }
    }
    return false;
}
