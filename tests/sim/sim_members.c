/* See sim_members.h. */
#include "sim/sim_members.h"

#include "sim/sim_client.h"
#include "sim/sim_counts.h"
#include "sim/sim_release.h"
#include "sim/sim_storage.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GOAL_PAUSE_MS_MAX  2000
#define ASK_PAUSE_MS_LEAST 50
#define ASK_PAUSE_MS_MAX   300
#define GIVE_UP_MS         8000
#define LEAVE_MS_MAX       2000 /* Time that a removed node still runs */
#define VOTERS_LEAST       3

enum goal {
    GOAL_NONE,
    GOAL_HANDOVER,
    GOAL_REMOVE,
    GOAL_REPLACE,
    GOAL_DISK,
    GOAL_PROMOTE,
    GOAL_DEMOTE,
    GOAL_LEAVE
};

/* One request to the cluster. It is free again after its operation has returned. */
struct request {
    struct replica_operation *operation; /* NULL if there is none */
    struct replica_change change;
    uint64_t due_ms; /* When the request may be sent again */
    bool answered;
    int status; /* The answer */
    bool sure;  /* For a join: do not trust the node's own belief */
    /* For a join: the node has got another address or version since. The answer does not count */
    bool is_old;
};

struct sim_members {
    struct sim_world *world;
    struct random random;
    struct inbox *reply;
    bool on;
    enum goal goal;
    struct sim_node *leaves, *comes;
    uint64_t goal_due_ms, give_up_ms;
    struct request goal_request;
    struct request joins[SIM_NODES_MAX];
};

struct sim_members *sim_members_new(struct sim_world *world)
{
    struct sim_members *members = calloc(1, sizeof(*members));

    assert(members != NULL);
    members->world = world;
    random_init(&members->random, random_next(&world->random));
    members->reply = inbox_new();
    assert(members->reply != NULL);
    return members;
}

/* ---- Requests ---- */

static void collect(struct sim_members *members)
{
    struct inbox_item *item = inbox_is_empty(members->reply) ? NULL : inbox_take(members->reply);

    while (item != NULL) {
        struct replica_operation *operation = (struct replica_operation *)item;
        struct request *request = operation->owner;
        item = item->next;
        request->status = operation->status;
        request->operation = NULL;
        request->answered = !request->is_old;
        request->is_old = false;
        sim_event("change answered", operation->type, (uint64_t)-operation->status, 0);
        if (operation->status == REPLICA_CONFLICT) {
            sim_count(SIM_COUNT_CHANGES_REFUSED);
        }
        replica_operation_free(operation);
    }
}

static bool ask(struct sim_members *members, struct request *request,
                enum replica_operation_type type)
{
    struct sim_node *leader = sim_world_leader(members->world);
    uint64_t now_ms = members->world->now_ms;

    request->due_ms =
        now_ms + ASK_PAUSE_MS_LEAST + random_below(&members->random, ASK_PAUSE_MS_MAX);
    if (leader == NULL || leader->paused_until_ms > now_ms) {
        return false;
    }
    request->operation = replica_change_new(type, &request->change);
    assert(request->operation != NULL);
    request->operation->reply = members->reply;
    request->operation->owner = request;
    request->answered = false;
    sim_event("change asked for", type, leader->place, 0);
    if (sim_node_submit(leader, request->operation) == 0) {
        return true;
    }
    replica_operation_free(request->operation);
    request->operation = NULL;
    return false;
}

static void join_fill(struct replica_join *join, const struct sim_node *node)
{
    *join = (struct replica_join){.incarnation = replica_incarnation(node->replica)};
    snprintf(join->version, sizeof(join->version), "%s", sim_node_version(node));
    snprintf(join->name, sizeof(join->name), "%s", node->name);
    snprintf(join->http_address, sizeof(join->http_address), "%s", node->http_address);
    snprintf(join->raft_address, sizeof(join->raft_address), "%s", node->endpoint.address);
}

bool sim_members_votes(const struct sim_world *world, const struct sim_node *node)
{
    const struct sim_node *leader = sim_world_leader(world);
    struct replica_status status = {0};

    if (leader != NULL) {
        sim_node_status(leader, &status);
    }
    for (size_t i = 0; i < status.n_members; i++) {
        if (status.members[i].raft_id == node->endpoint.id) {
            return status.members[i].role == REPLICA_MEMBER_VOTER;
        }
    }
    return false;
}

/* 0 without a leader. */
static size_t voters_n(const struct sim_world *world)
{
    size_t n = 0;

    for (size_t i = 0; i < world->n; i++) {
        n += sim_members_votes(world, world->nodes[i]);
    }
    return n;
}

void sim_members_free(struct sim_members *members)
{
    collect(members);
    inbox_free(members->reply);
    free(members);
}

/* ---- Joining ---- */

static bool is_registered(const struct sim_node *node)
{
    struct replica_status status;

    sim_node_status(node, &status);
    return status.registered;
}

static void join_turn(struct sim_members *members, struct sim_node *node)
{
    struct request *request = &members->joins[node->place];

    if (!node->joins) {
        request->answered = false; /* A late answer, which is no longer needed */
    }
    if (!node->running || !node->joins || node->failed || request->operation != NULL ||
        node->paused_until_ms > members->world->now_ms ||
        request->due_ms > members->world->now_ms) {
        return;
    }
    if ((request->answered && request->status == 0) || (!request->sure && is_registered(node))) {
        node->joins = request->sure = request->answered = false;
        sim_count(SIM_COUNT_JOINS);
        return;
    }
    request->change = (struct replica_change){0};
    join_fill(&request->change.join, node);
    /* The first request that adds the node decides. */
    request->change.join.observer = members->on && random_below(&members->random, 3) == 0;
    ask(members, request, REPLICA_JOIN);
}

/* ---- Goals ---- */

static struct sim_node *any_member(struct sim_members *members, bool founded)
{
    const struct sim_world *world = members->world;
    size_t from = random_below(&members->random, world->n);

    for (size_t i = 0; i < world->n; i++) {
        struct sim_node *node = world->nodes[(from + i) % world->n];
        if (node->founded == founded) {
            return node;
        }
    }
    return NULL;
}

static void rest(struct sim_members *members)
{
    members->goal = GOAL_NONE;
    members->leaves = members->comes = NULL;
    members->goal_due_ms =
        members->world->now_ms + 1 + random_below(&members->random, GOAL_PAUSE_MS_MAX);
}

static void node_down(struct sim_node *node, bool crash)
{
    if (sim_node_is_up(node) && crash) {
        sim_node_crash(node);
    } else if (sim_node_is_up(node)) {
        sim_node_stop(node);
    }
}

/* The node tells its new address or version. */
static void start_anew(struct sim_members *members, struct sim_node *node)
{
    struct request *request = &members->joins[node->place];

    node->joins = true;
    request->answered = false;
    request->is_old = request->operation != NULL;
    sim_node_start(node, false);
}

static void address_change(struct sim_members *members, struct sim_node *node)
{
    sim_event("address changes", node->place, node->addresses, 0);
    sim_count(SIM_COUNT_ADDRESSES_CHANGED);
    node_down(node, random_below(&members->random, 2) == 0);
    sim_node_move(node);
    start_anew(members, node);
    rest(members);
}

/* The node starts with this program on the data of the previous release. */
static void upgrade(struct sim_members *members, struct sim_node *node)
{
    sim_count(SIM_COUNT_UPGRADES);
    node_down(node, random_below(&members->random, 2) == 0);
    node->old = false;
    start_anew(members, node);
}

static void goal_set(struct sim_members *members, enum goal goal, struct sim_node *leaves,
                     struct sim_node *comes)
{
    members->goal = goal;
    members->leaves = leaves;
    members->comes = comes;
    members->give_up_ms = members->world->now_ms + GIVE_UP_MS;
    members->goal_request = (struct request){.due_ms = members->world->now_ms};
    if (leaves != NULL) {
        leaves->joins = false;
    }
    if (comes != NULL) {
        comes->joins = false;
    }
    sim_event("goal", goal, leaves != NULL ? leaves->place : 0, comes != NULL ? comes->place : 0);
}

/* Some changes must wait until all nodes have joined. Else a lost disk could be the last one with
 * committed entries. And if two nodes moved before a leader knew it, neither would find the
 * other. */
static bool all_joined(const struct sim_members *members)
{
    for (size_t i = 0; i < members->world->n; i++) {
        if (members->world->nodes[i]->founded && members->world->nodes[i]->joins) {
            return false;
        }
    }
    return true;
}

/* A member must not lose its vote if few would be left: their disks may be lost next. */
static void role_change(struct sim_members *members, struct sim_node *member)
{
    if (!sim_members_votes(members->world, member)) {
        goal_set(members, GOAL_PROMOTE, member, NULL);
    } else if (voters_n(members->world) > VOTERS_LEAST) {
        goal_set(members, GOAL_DEMOTE, member, NULL);
    } else {
        rest(members);
    }
}

void sim_members_replace_disk(struct sim_members *members, struct sim_node *member)
{
    assert(members->goal == GOAL_NONE);
    node_down(member, true);
    sim_node_replace_disk(member, false);
    sim_node_start(member, false);
    goal_set(members, GOAL_DISK, member, member);
}

static void goal_choose(struct sim_members *members)
{
    struct sim_node *member = any_member(members, true);
    struct sim_node *outside = any_member(members, false);
    uint64_t kind = random_below(&members->random, 14);

    if (members->joins[member->place].operation != NULL) {
        rest(members); /* The pending join would undo the change */
        return;
    }
    if (kind < 4 || sim_storage_victim(members->world->storage) != NULL) {
        goal_set(members, GOAL_HANDOVER, NULL, NULL);
    } else if (kind < 5 && all_joined(members)) {
        address_change(members, member);
    } else if (kind < 7 && voters_n(members->world) > VOTERS_LEAST) {
        goal_set(members, GOAL_REMOVE, member, NULL);
    } else if (kind < 9 && outside != NULL) {
        sim_node_start(outside, false); /* The node itself asks to join */
        rest(members);
    } else if (kind < 11 && outside != NULL) {
        sim_node_start(outside, false);
        goal_set(members, GOAL_REPLACE, member, outside);
    } else if (kind > 11 && sim_release_due(members->world, UINT64_MAX) == NULL) {
        role_change(members, member); /* Release 0.1 has no observers */
    } else if (kind == 11 && all_joined(members) && voters_n(members->world) >= VOTERS_LEAST) {
        sim_members_replace_disk(members, member);
    } else {
        rest(members);
    }
}

static void goal_ask(struct sim_members *members)
{
    struct request *request = &members->goal_request;
    struct replica_change *change = &request->change;

    if (members->comes != NULL && !members->comes->running) {
        return;
    }
    *change = (struct replica_change){0};
    if (members->leaves != NULL) {
        snprintf(change->name, sizeof(change->name), "%s", members->leaves->name);
    }
    if (members->comes != NULL) {
        join_fill(&change->join, members->comes);
    }
    change->force = members->goal == GOAL_REPLACE && members->leaves->running;
    if (members->goal == GOAL_HANDOVER && random_below(&members->random, 2) == 0) {
        snprintf(change->name, sizeof(change->name), "%s", any_member(members, true)->name);
    }
    static const enum replica_operation_type types[] = {
        [GOAL_HANDOVER] = REPLICA_TRANSFER, [GOAL_REMOVE] = REPLICA_REMOVE,
        [GOAL_REPLACE] = REPLICA_REPLACE,   [GOAL_DISK] = REPLICA_REPLACE,
        [GOAL_PROMOTE] = REPLICA_PROMOTE,   [GOAL_DEMOTE] = REPLICA_DEMOTE};
    ask(members, request, types[members->goal]);
}

/* A removed node runs on for a while, and does not know about the removal. */
static void leave_begin(struct sim_members *members)
{
    members->goal = GOAL_LEAVE;
    members->goal_due_ms =
        members->world->now_ms + 1 + random_below(&members->random, LEAVE_MS_MAX);
}

static void goal_reached(struct sim_members *members)
{
    sim_event("goal reached", members->goal, 0, 0);
    switch (members->goal) {
    case GOAL_HANDOVER:
        sim_count(SIM_COUNT_HANDOVERS);
        rest(members);
        break;
    case GOAL_REMOVE:
        sim_count(SIM_COUNT_REMOVALS);
        leave_begin(members);
        break;
    case GOAL_PROMOTE:
    case GOAL_DEMOTE:
        sim_count(members->goal == GOAL_PROMOTE ? SIM_COUNT_PROMOTED : SIM_COUNT_OBSERVED);
        members->leaves->joins = true;
        rest(members);
        break;
    case GOAL_REPLACE:
        sim_count(SIM_COUNT_REPLACEMENTS);
        members->comes->joins = true;
        leave_begin(members);
        break;
    default:
        sim_count(SIM_COUNT_DISKS_REPLACED);
        members->comes->joins = true;
        rest(members);
    }
}

/* The node may or may not have been removed, so that it must ask to join. */
static void join_surely(struct sim_members *members, struct sim_node *node)
{
    if (node == NULL) {
        return;
    }
    node->joins = true;
    members->joins[node->place].sure = true;
}

static void goal_give_up(struct sim_members *members)
{
    sim_event("goal given up", members->goal, 0, 0);
    join_surely(members, members->leaves);
    join_surely(members, members->comes);
    rest(members);
}

static void goal_turn(struct sim_members *members)
{
    struct request *request = &members->goal_request;
    uint64_t now_ms = members->world->now_ms;
    /* If a removal is repeated, the member may already be gone. That counts as success, too. */
    bool reached = request->answered &&
                   (request->status == 0 ||
                    (request->status == REPLICA_NO_MEMBER && members->goal == GOAL_REMOVE));
    /* The member to replace had never joined, or the goal took too long. */
    bool hopeless = (request->answered && request->status == REPLICA_NO_MEMBER) ||
                    (members->goal != GOAL_DISK && members->on && now_ms >= members->give_up_ms);

    if (request->operation != NULL || request->due_ms > now_ms) {
        return;
    }
    if (reached) {
        goal_reached(members);
    } else if (members->goal == GOAL_HANDOVER && request->answered) {
        rest(members);
    } else if (hopeless) {
        goal_give_up(members);
    } else if (request->answered && request->status == REPLICA_CONFLICT &&
               members->goal == GOAL_DISK && members->comes->old) {
        /* An interrupted replacement has removed it, and the others have raised the cluster's version. */
        upgrade(members, members->comes);
        members->comes->joins = request->answered = false;
    } else {
        goal_ask(members);
    }
}

static void leave_end(struct sim_members *members)
{
    node_down(members->leaves, random_below(&members->random, 2) == 0);
    sim_node_replace_disk(members->leaves, true);
    members->leaves->founded = members->leaves->old = false;
    rest(members);
}

void sim_members_turn(struct sim_members *members)
{
    struct sim_world *world = members->world;

    collect(members);
    for (size_t i = 0; i < world->n; i++) {
        join_turn(members, world->nodes[i]);
    }
    if (members->goal == GOAL_NONE && sim_release_due(world, world->now_ms) != NULL) {
        upgrade(members, sim_release_due(world, world->now_ms));
    } else if (members->goal == GOAL_NONE && members->on && world->now_ms >= members->goal_due_ms) {
        goal_choose(members);
    } else if (members->goal == GOAL_LEAVE && world->now_ms >= members->goal_due_ms) {
        leave_end(members);
    } else if (members->goal != GOAL_NONE && members->goal != GOAL_LEAVE) {
        goal_turn(members);
    }
}

uint64_t sim_members_due_ms(const struct sim_members *members)
{
    const struct sim_world *world = members->world;
    uint64_t due_ms = SIM_NEVER;

    for (size_t i = 0; i < world->n; i++) {
        const struct request *request = &members->joins[i];
        if (world->nodes[i]->running && world->nodes[i]->joins && request->operation == NULL &&
            request->due_ms < due_ms) {
            due_ms = request->due_ms;
        }
    }
    if ((members->goal == GOAL_NONE && members->on) || members->goal == GOAL_LEAVE) {
        due_ms = members->goal_due_ms < due_ms ? members->goal_due_ms : due_ms;
    } else if (members->goal != GOAL_NONE && members->goal_request.operation == NULL &&
               members->goal_request.due_ms < due_ms) {
        due_ms = members->goal_request.due_ms;
    }
    return due_ms;
}

void sim_members_change(struct sim_members *members, bool on)
{
    members->on = on;
}

bool sim_members_idle(const struct sim_members *members)
{
    return members->goal == GOAL_NONE && all_joined(members) &&
           sim_release_due(members->world, members->world->now_ms) == NULL;
}

bool sim_members_lost_disk(const struct sim_members *members, const struct sim_node *node)
{
    return members->goal == GOAL_DISK && members->leaves == node;
}
