/* See sim_kv.h. */
#include "sim/sim_kv.h"

#include "sim/sim_model.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLIENTS     5
#define ROUND_MS    250 /* All ask at the beginning of a round */
#define PATIENCE_MS 1500
#define WAIT_MS_MAX 400
#define PAST_MAX    40 /* Revisions */
#define OPS_MAX     4  /* Of a branch */

struct kv_client {
    struct sim_kvs *all;
    bool is_busy;
    struct sim_kv_request request;
    struct arena arena; /* For all to which the request points */
};

struct sim_kvs {
    struct sim_world *world;
    struct random random;
    struct kv_client clients[CLIENTS];
    uint64_t due_ms;
    uint64_t values;
};

/* ---- Parts of requests ---- */

static uint64_t below(const struct kv_client *client, uint64_t bound)
{
    return random_below(&client->all->random, bound);
}

static bool one_of(const struct kv_client *client, uint64_t n)
{
    return below(client, n) == 0;
}

static void *parts_new(struct kv_client *client, size_t n, size_t size)
{
    void *parts = arena_take_zeros(&client->arena, n, size);

    assert(parts != NULL);
    return parts;
}

static struct kv_bytes bytes_of(const char *text)
{
    return (struct kv_bytes){text, strlen(text)};
}

static struct kv_bytes key_choose(const struct kv_client *client)
{
    static const char *const keys[] = {"kv/a",   "kv/a/0", "kv/a/1", "kv/a/2",
                                       "kv/b/0", "kv/b/1", "kv/c",   "kv/d/0"};

    return bytes_of(keys[below(client, sizeof(keys) / sizeof(*keys))]);
}

static struct kv_bytes prefix_choose(const struct kv_client *client)
{
    static const char *const prefixes[] = {"kv/a", "kv/a/", "kv/b/", SIM_KV_PREFIX};

    return bytes_of(prefixes[below(client, sizeof(prefixes) / sizeof(*prefixes))]);
}

/* Mostly none, for a single key. */
static struct kv_bytes end_choose(const struct kv_client *client, uint64_t range_one_of)
{
    return one_of(client, range_one_of) ? key_choose(client) : (struct kv_bytes){0};
}

/* No value is made twice. */
static struct kv_bytes value_new(struct kv_client *client)
{
    char *text = parts_new(client, SIM_MODEL_TEXT_BYTES, 1);

    snprintf(text, SIM_MODEL_TEXT_BYTES, "v%llu", (unsigned long long)++client->all->values);
    return bytes_of(text);
}

static uint64_t revision_choose(const struct kv_client *client, uint64_t back_max)
{
    const uint64_t present = sim_model_revision(client->all->world->model);

    return present - below(client, present < back_max ? present : back_max);
}

/* What the key has now, as if the client had just read it. */
static struct sim_model_change version_of(const struct kv_client *client, struct kv_bytes key)
{
    const struct sim_model_change *version =
        sim_model_version(client->all->world->model, key.at, key.n, UINT64_MAX);

    return version != NULL ? *version : (struct sim_model_change){0};
}

/* Other clients keep changing the keys behind the prefix. */
static struct kv_range range_make(const struct kv_client *client)
{
    struct kv_range range = {.key = key_choose(client)};

    range.range_end = one_of(client, 2) ? (struct kv_bytes){"", 1} : end_choose(client, 2);
    range.limit = one_of(client, 2) ? (int64_t)below(client, 10) : 0;
    range.revision = one_of(client, 4) ? (int64_t)revision_choose(client, PAST_MAX) : 0;
    range.sort_order = one_of(client, 8) ? KV_SORT_DESCEND : KV_SORT_NONE;
    range.keys_only = one_of(client, 6);
    range.count_only = one_of(client, 12);
    return range;
}

/* ---- etcd's transactions ---- */

static void compare_make(struct kv_client *client, struct kv_compare *compare)
{
    compare->key = key_choose(client);
    compare->range_end = end_choose(client, 5);
    const struct sim_model_change now = version_of(client, compare->key);
    const uint64_t numbers[] = {[KV_COMPARE_VERSION] = now.meta.version,
                                [KV_COMPARE_CREATE] = now.meta.create_revision,
                                [KV_COMPARE_MOD] = now.meta.mod_revision,
                                [KV_COMPARE_LEASE] = now.claims.lease};
    compare->target = one_of(client, 3)
                          ? KV_COMPARE_VALUE
                          : (enum kv_compare_target)below(client, KV_COMPARE_LEASE + 1);
    compare->result = one_of(client, 2) ? KV_EQUAL : (enum kv_compare_result)below(client, 4);
    compare->number = (int64_t)numbers[compare->target] + (compare->result == KV_LESS);
    compare->value =
        (struct kv_bytes){arena_copy(&client->arena, now.text, now.text_len), now.text_len};
}

static void put_make(struct kv_client *client, struct kv_put *put)
{
    const uint64_t kind = below(client, 16);

    put->key = key_choose(client);
    put->prev_kv = one_of(client, 2);
    put->ignore_value = kind == 0;
    put->ignore_lease = kind == 1;
    put->value = put->ignore_value ? (struct kv_bytes){0} : value_new(client);
    put->lease = kind == 2 ? (int64_t)sim_model_lease(client->all->world->model, kind) : 0;
}

static void branch_make(struct kv_client *client, struct kv_branch *branch, bool is_inner);

static void ops_make(struct kv_client *client, struct kv_ops *ops, bool is_inner)
{
    ops->n = is_inner ? below(client, 2) : 1 + below(client, OPS_MAX - 1);
    ops->ops = parts_new(client, ops->n, sizeof(*ops->ops));
    for (struct kv_op *op = ops->ops; op < ops->ops + ops->n; op++) {
        const uint64_t kind = below(client, is_inner ? 11 : 12);
        op->type = kind < 5 ? KV_PUT : kind < 9 ? KV_RANGE : kind < 11 ? KV_DELETE : KV_BRANCH;
        if (op->type == KV_PUT) {
            put_make(client, &op->put);
        } else if (op->type == KV_RANGE) {
            op->range = range_make(client);
        } else if (op->type == KV_DELETE) {
            op->delete_range = (struct kv_delete){.key = key_choose(client)};
            op->delete_range.range_end = end_choose(client, 4);
            op->delete_range.prev_kv = one_of(client, 2);
        } else {
            branch_make(client, &op->txn, true);
        }
    }
}

static void branch_make(struct kv_client *client, struct kv_branch *branch, bool is_inner)
{
    *branch = (struct kv_branch){.n_compares = below(client, 3)};
    branch->compares = parts_new(client, branch->n_compares, sizeof(*branch->compares));
    for (size_t i = 0; i < branch->n_compares; i++) {
        compare_make(client, &branch->compares[i]);
    }
    ops_make(client, &branch->success, is_inner);
    ops_make(client, &branch->failure, is_inner);
}

/* ---- Consul's transactions. The model has no sessions ---- */

static void consul_make(struct kv_client *client, struct txn_ops *body)
{
    static const enum txn_verb verbs[] = {
        TXN_SET,    TXN_SET,          TXN_SET,        TXN_SET,         TXN_CAS,
        TXN_GET,    TXN_GET_OR_EMPTY, TXN_GET_TREE,   TXN_CHECK_INDEX, TXN_CHECK_NOT_EXISTS,
        TXN_DELETE, TXN_DELETE_CAS,   TXN_DELETE_TREE};

    body->n = 1 + below(client, OPS_MAX);
    body->ops = parts_new(client, body->n, sizeof(*body->ops));
    for (struct txn_op *op = body->ops; op < body->ops + body->n; op++) {
        const enum txn_verb verb = verbs[below(client, sizeof(verbs) / sizeof(*verbs))];
        const struct kv_bytes key =
            txn_verb_takes_prefix(verb) ? prefix_choose(client) : key_choose(client);
        const struct kv_bytes value = value_new(client);
        *op = (struct txn_op){.verb = verb,
                              .key = key.at,
                              .key_len = key.n,
                              .value = value.at,
                              .value_len = value.n,
                              .flags = below(client, 3),
                              .index = version_of(client, key).meta.mod_revision};
    }
}

/* ---- Reads ---- */

static void read_begin(struct kv_client *client, struct kv_call *call)
{
    struct sim_kv_request *request = &client->request;
    struct kv_range *range = &request->range;
    const bool waits = one_of(client, 3);

    if (one_of(client, 4)) {
        call->freshness = (struct kv_freshness){.level = KV_STALE, .confirms_future = true};
        request->least = kv_applied(call);
    }
    *range = range_make(client);
    range->revision = waits ? 0 : range->revision;
    if (one_of(client, 4)) {
        request->kind = SIM_KV_GET;
        *range = (struct kv_range){.key = range->key, .revision = range->revision};
        kv_get(call, range->key, (uint64_t)range->revision);
    } else {
        request->kind = SIM_KV_RANGE;
        request->list = (struct kv_list){.bytes_max = SIZE_MAX, .counts = true};
        request->list.encode = one_of(client, 2) ? sim_kv_row_write : NULL;
        if (waits || one_of(client, 3)) { /* As Consul's clients list */
            *range = (struct kv_range){.key = prefix_choose(client),
                                       .is_prefix = true,
                                       .limit = range->limit,
                                       .revision = range->revision};
            request->list.separator = bytes_of(one_of(client, 2) ? "/" : "");
            request->list.counts = false;
        }
        kv_range(call, range, &request->list);
    }
    if (waits) {
        request->wait.after = revision_choose(client, PAST_MAX / 4);
        request->wait.until_ms = client->all->world->now_ms + below(client, WAIT_MS_MAX);
        request->wait.reads_at_end = true;
        kv_wait(call, &request->wait);
    }
}

/* ---- Turns ---- */

static void answered(void *owner, const struct sim_call *run)
{
    struct kv_client *client = owner;

    sim_event("kv done", client->request.kind, run->call.error, run->call.revision);
    sim_kv_check(&client->request, run);
    arena_clear(&client->arena);
    client->is_busy = false;
}

static void request_begin(struct kv_client *client)
{
    static const struct kv_branch_options options = {.txn = {.bytes_max = SIZE_MAX},
                                                     .refuses_duplicates = true};
    const struct sim_world *world = client->all->world;
    struct sim_kv_request *request = &client->request;
    struct sim_node *node = world->nodes[below(client, world->n)];
    const uint64_t kind = below(client, 10);

    for (size_t i = 0; i < world->n && !node->running; i++) {
        node = world->nodes[(node->place + 1) % world->n];
    }
    if (!node->running || node->failed || sim_model_revision(world->model) == 0) {
        return;
    }
    struct kv_call *call = sim_call_open(node, PATIENCE_MS, answered, client);
    client->is_busy = true;
    *request = (struct sim_kv_request){.least = sim_model_revision(world->model)};
    if (kind < 4) {
        request->kind = SIM_KV_BRANCH;
        branch_make(client, &request->branch, false);
        kv_branch(call, &request->branch, &options);
    } else if (kind < 6) {
        request->kind = SIM_KV_CONSUL;
        consul_make(client, &request->consul.body);
        txn_plan_begin(call, &request->consul);
    } else {
        read_begin(client, call);
    }
}

void sim_kvs_turn(struct sim_kvs *kvs)
{
    if (kvs->due_ms > kvs->world->now_ms) {
        return;
    }
    kvs->due_ms = kvs->world->now_ms + ROUND_MS;
    for (size_t i = 0; i < CLIENTS; i++) {
        if (!kvs->clients[i].is_busy) {
            request_begin(&kvs->clients[i]);
        }
    }
}

uint64_t sim_kvs_due_ms(const struct sim_kvs *kvs)
{
    return kvs->due_ms;
}

void sim_kvs_rest(struct sim_kvs *kvs)
{
    kvs->due_ms = SIM_NEVER;
}

bool sim_kvs_idle(const struct sim_kvs *kvs)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        if (kvs->clients[i].is_busy) {
            return false;
        }
    }
    return true;
}

struct sim_kvs *sim_kvs_new(struct sim_world *world)
{
    struct sim_kvs *kvs = calloc(1, sizeof(*kvs));

    assert(kvs != NULL);
    kvs->world = world;
    /* They would find many defects outside the core before the checks that those are planted for. */
    if (world->story->defect != SIM_DEFECT_NONE &&
        world->story->defect < SIM_DEFECT_PAGES_NOT_REBASED) {
        kvs->due_ms = SIM_NEVER;
    }
    random_init(&kvs->random, random_next(&world->random));
    for (size_t i = 0; i < CLIENTS; i++) {
        kvs->clients[i].all = kvs;
    }
    return kvs;
}

void sim_kvs_free(struct sim_kvs *kvs)
{
    free(kvs);
}
