/* See sim_txn.h. */
#include "sim/sim_txn.h"

#include "sim/sim_counts.h"
#include "sim/sim_model.h"
#include "state/command/codec.h"
#include "state/machine/state.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLIENTS      3
#define KEYS         8
#define LEASES       6    /* Ids from LEASE_FIRST on, which are used again and again */
#define LEASE_FIRST  1000 /* Others belong to sim_leases.c */
#define TTL_MS_MAX   3000
#define LAST_MS_MAX  5000 /* Of a key that ends by itself */
#define THINK_MS_MAX 60
#define AGAIN_MS_MAX 300
#define PATIENCE_MS  800
#define TEXT_BYTES   24
#define LOCK_WAIT_MS 400

struct txn_client {
    struct sim_txns *all;
    size_t number;
    enum command_type type;
    struct command_op ops[SIM_MODEL_OPS_MAX];
    char texts[SIM_MODEL_OPS_MAX][2][TEXT_BYTES]; /* Their keys and values */
    size_t n;
    uint64_t serial;                     /* Of a transaction; 0: nobody asks for the result */
    bool repeats;                        /* It has an id, and may be sent again */
    bool answered;                       /* It is sent again all the same */
    uint64_t wait_ms;                    /* For a lock */
    uint64_t committed;                  /* The last entry of all when it was first sent */
    uint64_t due_ms;                     /* When it sends a request, or gives up */
    bool busy;                           /* With a request that has no answer yet */
    struct sim_node *node;               /* The one that was asked */
    size_t believes;                     /* Place of the assumed leader */
    struct replica_operation *operation; /* NULL: it does not wait */
};

struct sim_txns {
    struct sim_world *world;
    struct random random;
    struct txn_client clients[CLIENTS];
    struct inbox *inbox;
    uint64_t serials;
    bool rest;
};

struct sim_txns *sim_txns_new(struct sim_world *world)
{
    struct sim_txns *txns = calloc(1, sizeof(*txns));
    assert(txns != NULL);
    txns->world = world;
    random_init(&txns->random, random_next(&world->random));
    txns->inbox = inbox_new();
    assert(txns->inbox != NULL);
    for (size_t i = 0; i < CLIENTS; i++) {
        txns->clients[i] = (struct txn_client){.all = txns, .number = i, .due_ms = world->now_ms};
    }
    return txns;
}

static void returned_take(struct sim_txns *txns);

void sim_txns_free(struct sim_txns *txns)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        txns->clients[i].operation = NULL;
    }
    returned_take(txns);
    inbox_free(txns->inbox);
    free(txns);
}

void sim_txns_rest(struct sim_txns *txns)
{
    txns->rest = true;
}

bool sim_txns_idle(const struct sim_txns *txns)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        if (txns->clients[i].busy) {
            return false;
        }
    }
    return true;
}

uint64_t sim_txns_due_ms(const struct sim_txns *txns)
{
    uint64_t due_ms = SIM_NEVER;
    for (size_t i = 0; i < CLIENTS; i++) {
        const struct txn_client *client = &txns->clients[i];
        due_ms = (client->busy || !txns->rest) && client->due_ms < due_ms ? client->due_ms : due_ms;
    }
    return due_ms;
}

/* ---- Requests ---- */

static uint64_t below(const struct txn_client *client, uint64_t bound)
{
    return random_below(&client->all->random, bound);
}

static struct command_op *op_add(struct txn_client *client, enum command_op_type type)
{
    assert(client->n < SIM_MODEL_OPS_MAX);
    struct command_op *op = &client->ops[client->n];
    char *key = client->texts[client->n++][0];
    *op = (struct command_op){.type = type, .key = key};
    op->key_len = (size_t)snprintf(key, TEXT_BYTES, "txn/%u", (unsigned)below(client, KEYS));
    return op;
}

static void value_set(struct txn_client *client, struct command_op *op)
{
    char *value = client->texts[op - client->ops][1];
    op->value = value;
    op->value_len = (size_t)snprintf(value, TEXT_BYTES, "%llu.%u",
                                     (unsigned long long)client->serial, (unsigned)client->n);
}

/* A range of a few keys. */
static void range_set(struct txn_client *client, struct command_op *op)
{
    char *end = client->texts[op - client->ops][1];
    op->value = end;
    op->value_len = (size_t)snprintf(end, TEXT_BYTES, "txn/%u", (unsigned)below(client, KEYS));
}

/* Mostly one that lasts. */
static uint64_t lease_choose(const struct txn_client *client)
{
    uint64_t lease = sim_model_lease(client->all->world->model, below(client, 64));
    return lease != 0 && below(client, 8) > 0 ? lease : LEASE_FIRST + below(client, LEASES);
}

static void guard_add(struct txn_client *client)
{
    const struct sim_model *model = client->all->world->model;
    struct command_op *op = op_add(client, COMMAND_OP_GUARD);
    if (below(client, 5) == 0) {
        op->type = COMMAND_OP_GUARD_RANGE;
        range_set(client, op);
        op->flags = below(client, 2) == 0 ? COMMAND_ANY_NUMBER : below(client, KEYS);
        op->expires_ms = sim_model_revision(model) - below(client, 2);
        return;
    }
    struct sim_model_key key = sim_model_find(model, op->key, op->key_len);
    enum command_field field = (enum command_field)below(client, COMMAND_LOCK_TOKEN + 1);
    enum command_comparison comparison =
        below(client, 4) > 0 ? COMMAND_EQUAL : (enum command_comparison)below(client, 4);
    op->options = COMMAND_GUARD(field, comparison);
    op->flags = sim_model_field(&key, field);
}

static void change_add(struct txn_client *client)
{
    struct command_op *op = op_add(client, COMMAND_OP_PUT);
    uint64_t kind = below(client, 16);
    if (kind < 3) {
        op->type = COMMAND_OP_DELETE;
    } else if (kind < 4) {
        op->type = COMMAND_OP_DELETE_RANGE;
        range_set(client, op);
    } else if (kind < 9) {
        op->type = kind < 7 ? COMMAND_OP_LOCK : COMMAND_OP_UNLOCK;
        op->lease = lease_choose(client);
        op->options = kind == 4 ? COMMAND_LOCK_ENDS : 0;
        value_set(client, op);
    } else {
        value_set(client, op);
        op->lease = kind == 9 ? lease_choose(client) : 0;
        op->options = kind == 10 ? COMMAND_KEEP_LEASE | COMMAND_KEEP_FLAGS : 0;
        op->flags = op->options == 0 ? below(client, 3) : 0;
        op->expires_ms = kind == 11 ? sim_wall_clock_ms(client->all->world->nodes[0]) +
                                          below(client, LAST_MS_MAX)
                                    : 0;
    }
}

/* Waits for a lock, alone. Requests with an id do not wait: see api/native/lock.c. */
static void lock_make(struct txn_client *client)
{
    client->wait_ms = 1 + below(client, LOCK_WAIT_MS);
    struct command_op *op = op_add(client, COMMAND_OP_LOCK);
    op->lease = lease_choose(client);
    value_set(client, op);
}

static void txn_make(struct txn_client *client)
{
    client->serial = ++client->all->serials;
    client->repeats = below(client, 2) == 0;
    if (client->repeats) {
        struct command_op *id = op_add(client, COMMAND_OP_REQUEST);
        id->key_len = (size_t)snprintf(client->texts[0][0], TEXT_BYTES, "%-16llu",
                                       (unsigned long long)client->serial);
    }
    struct command_op *author = op_add(client, COMMAND_OP_AUTHOR);
    author->key_len = (size_t)snprintf(client->texts[client->n - 1][0], TEXT_BYTES, "t%llu",
                                       (unsigned long long)client->serial);
    if (!client->repeats && below(client, 4) == 0) {
        lock_make(client);
        return;
    }
    for (uint64_t guards = below(client, 3); guards > 0; guards--) {
        guard_add(client);
    }
    for (uint64_t changes = 1 + below(client, 4); changes > 0; changes--) {
        change_add(client);
    }
}

static void lease_make(struct txn_client *client, bool ends)
{
    struct command_op *op = op_add(client, ends ? COMMAND_OP_DELETE : COMMAND_OP_PUT);
    client->type = ends ? COMMAND_LEASE_END : COMMAND_LEASE_SET;
    command_id_encode(LEASE_FIRST + below(client, LEASES), (unsigned char *)client->texts[0][0]);
    op->key_len = COMMAND_ID_BYTES;
    op->flags = ends ? 0 : 1 + below(client, TTL_MS_MAX);
    op->expires_ms = ends ? 0 : below(client, 2);
}

static void request_make(struct txn_client *client)
{
    uint64_t kind = below(client, 20);
    client->n = 0;
    client->serial = client->wait_ms = 0;
    client->repeats = client->answered = false;
    client->committed = sim_checks_committed(client->all->world->checks);
    client->type = COMMAND_TXN;
    if (kind < 3) {
        lease_make(client, kind == 0);
    } else if (kind < 5) {
        client->type = COMMAND_WRITE;
        for (uint64_t n = 1 + below(client, 3); n > 0; n--) {
            struct command_op *op = op_add(client, kind == 3 ? COMMAND_OP_DELETE : COMMAND_OP_PUT);
            if (op->type == COMMAND_OP_PUT) {
                value_set(client, op);
            }
        }
    } else {
        txn_make(client);
    }
}

/* ---- Answers ---- */

static void request_end(struct txn_client *client)
{
    client->busy = client->answered && client->repeats && below(client, 8) == 0;
    client->operation = NULL;
    client->due_ms = client->all->world->now_ms + 1 + below(client, THINK_MS_MAX);
}

static void request_again(struct txn_client *client)
{
    client->operation = NULL;
    client->due_ms = client->all->world->now_ms + 1 + below(client, AGAIN_MS_MAX);
}

static void node_choose(struct txn_client *client)
{
    const struct sim_node *leader = sim_world_leader(client->all->world);
    client->believes = leader != NULL && below(client, 4) > 0
                           ? leader->place
                           : below(client, client->all->world->n);
}

/* There is no answer. The request may have taken effect, or may yet do so. */
static void request_lost(struct txn_client *client)
{
    sim_event("txn lost", client->number, client->serial, 0);
    node_choose(client);
    if (client->repeats) {
        sim_count(SIM_COUNT_TXNS_REPEATED);
        request_again(client);
    } else {
        request_end(client);
    }
}

/* This time the request has no effect. */
static void request_refused(struct txn_client *client, int status)
{
    sim_event("txn refused", client->number, client->serial, (uint64_t)-status);
    node_choose(client);
    if (client->repeats) {
        request_again(client);
        return;
    }
    if (client->serial != 0 &&
        sim_model_result(client->all->world->model, client->serial)->index != 0 &&
        client->wait_ms == 0) {
        sim_fail("transaction %llu was refused with status %d, but has taken effect",
                 (unsigned long long)client->serial, status);
    }
    request_end(client);
}

static int status_expected(const struct sim_model_result *result)
{
    return result->status == STATE_REFUSED    ? REPLICA_REFUSED
           : result->status == STATE_NO_LEASE ? REPLICA_NO_LEASE
                                              : result->status;
}

/* `added`: a node that passed the transaction on has put so many operations before it. */
static bool counts_equal(const struct sim_model_result *result, size_t added,
                         const struct replica_operation *operation)
{
    return result->n_counts == 0 ? operation->counts == NULL
                                 : operation->counts != NULL &&
                                       memcmp(result->counts + added, operation->counts,
                                              (result->n_counts - added) * sizeof(uint32_t)) == 0;
}

static void answer_check(struct txn_client *client, const struct replica_operation *operation)
{
    const struct sim_model_result *result =
        sim_model_result(client->all->world->model, client->serial);
    if (client->wait_ms > 0 && operation->status != 0) {
        return; /* It has waited in vain: the answer comes from the leader alone */
    }
    if (result->index <= client->committed || result->index > operation->index) {
        sim_fail("transaction %llu was sent after index %llu and answered at %llu, but took effect "
                 "at %llu",
                 (unsigned long long)client->serial, (unsigned long long)client->committed,
                 (unsigned long long)operation->index, (unsigned long long)result->index);
    }
    uint32_t added = result->has_id && !client->repeats;
    uint32_t refused_at = result->refused_at - (result->refused_at > 0 ? added : 0);
    if (operation->status == 0 && client->repeats) {
        refused_at = operation->marks & (COMMAND_KEPT | COMMAND_CHANGED | COMMAND_REPEATED);
    }
    if (operation->status != status_expected(result) || operation->revision != result->revision ||
        operation->refused_at != refused_at || operation->present != result->present ||
        !counts_equal(result, added, operation)) {
        sim_fail("transaction %llu was answered with status %d, revision %llu, operation %u, "
                 "present %llu, and not %d, %llu, %u, %llu",
                 (unsigned long long)client->serial, operation->status,
                 (unsigned long long)operation->revision, operation->refused_at,
                 (unsigned long long)operation->present, status_expected(result),
                 (unsigned long long)result->revision, refused_at,
                 (unsigned long long)result->present);
    }
}

static void operation_returned(struct txn_client *client, const struct replica_operation *operation)
{
    int status = operation->status;
    if (client->node->crashing || !client->node->running || status == REPLICA_UNKNOWN ||
        status == REPLICA_STOPPED) {
        request_lost(client);
    } else if (status == 0 || status == REPLICA_REFUSED || status == REPLICA_NO_LEASE) {
        sim_event("txn done", client->number, client->serial, operation->revision);
        sim_count(status == 0 ? SIM_COUNT_TXNS : SIM_COUNT_TXNS_REFUSED);
        if (client->serial != 0) {
            answer_check(client, operation);
        }
        client->answered = true;
        request_end(client);
    } else if (status == REPLICA_LEASE_EXISTS) {
        request_end(client);
    } else {
        request_refused(client, status);
    }
}

static void returned_take(struct sim_txns *txns)
{
    struct inbox_item *item = inbox_is_empty(txns->inbox) ? NULL : inbox_take(txns->inbox);
    while (item != NULL) {
        struct replica_operation *operation = (struct replica_operation *)item;
        struct txn_client *client = operation->owner;
        item = item->next;
        if (client->operation == operation) {
            operation_returned(client, operation);
        }
        replica_operation_free(operation);
    }
}

/* ---- Turns ---- */

static void request_send(struct txn_client *client)
{
    struct sim_world *world = client->all->world;
    client->node = world->nodes[client->believes];
    sim_event("txn", client->number, client->serial, client->believes);
    if (!client->node->running || client->node->failed) {
        request_refused(client, REPLICA_NO_LEADER);
        return;
    }
    sim_node_current = client->node; /* The command gets the time of its clock */
    struct replica_operation *operation = replica_command_new(client->type, client->ops, client->n);
    sim_node_current = NULL;
    assert(operation != NULL);
    operation->wait_ms = client->wait_ms;
    operation->forward = below(client, 2) == 0;
    operation->reply = client->all->inbox;
    operation->owner = client;
    client->operation = operation;
    client->due_ms = world->now_ms + PATIENCE_MS + client->wait_ms;
    int status = sim_node_submit(client->node, operation);
    if (status != 0) {
        replica_operation_free(operation);
        request_refused(client, status);
    }
}

void sim_txns_turn(struct sim_txns *txns)
{
    returned_take(txns);
    for (size_t i = 0; i < CLIENTS; i++) {
        struct txn_client *client = &txns->clients[i];
        if (client->due_ms > txns->world->now_ms || (txns->rest && !client->busy)) {
            continue;
        }
        if (client->operation != NULL) {
            request_lost(client);
            continue;
        }
        if (!client->busy) {
            request_make(client);
            client->busy = true;
        }
        request_send(client);
    }
}
