/* Wraps a user's eviction policy in a guard, which checks each call against the contract of
 * tiers/policy.h. A node is the policy's record of one cached entry. Only the node that a call
 * takes or returns is checked. Damage to another node is found when that node is chosen for
 * eviction or is removed. The thread rules are the same as for any policy. */
#include "tierbench/plugin/guard.h"

#include "tierbench/plugin/node_set.h"
#include "tierbench/plugin/plugin.h"
#include "tierbench/plugin/watch.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define CACHE_LINE_BYTES 64
/* The largest plausible result of a policy's bytes(). No machine has more memory, so a larger
 * result points to an underflow. */
#define BYTES_MAX (UINT64_C(1) << 48)

#define FUNCTIONS(X)                                                                               \
    X(create)                                                                                      \
    X(destroy) X(insert) X(hit) X(remove) X(victim) X(prepare) X(admits) X(resize) X(bytes)

struct guard {
    struct policy_type inner;
    struct policy_type outer;
#define X(function) struct watch_site function;
    FUNCTIONS(X)
#undef X
    char name[PLUGIN_NAME_BYTES_MAX];
    char subject[PATH_MAX + 128];
};

/* An instance of a guarded policy. It is aligned so that instances of different threads share no
 * cache line. */
struct policy {
    alignas(CACHE_LINE_BYTES) const struct guard *guard;
    struct policy *inner;
    struct node_set held;
};

static struct guard guards[GUARDS_MAX];
static size_t n_guards;

/* ---- Checking that the user's policy obeys the rules of tiers/policy.h ---- */

static void check_unchanged(const struct watch_site *site, const struct policy_node *node,
                            uint64_t key_hash, uint32_t size)
{
    if (node->key_hash != key_hash || node->size != size) {
        watch_fail(site, "changed node->%s; a policy must only read it",
                   node->size != size ? "size" : "key_hash");
    }
}

static void check_listed(const struct watch_site *site, const struct policy_node *node)
{
    if (node->list == 0) {
        watch_fail(site, "left node->list at 0; it must not be 0 while the policy holds the entry");
    }
}

static void check_intact(const struct watch_site *site, enum node_set_state state)
{
    if (state == NODE_SET_CHANGED) {
        watch_fail(site, "met an entry whose size or key_hash has changed since insert; a policy "
                         "must only read them");
    }
}

/* ---- Wrappers that forward each call to the user's policy and check the result ---- */

static struct policy *guard_create(const struct guard *guard, uint64_t capacity)
{
    struct policy *policy = aligned_alloc(alignof(struct policy), sizeof(*policy));

    if (policy == NULL || !node_set_open(&policy->held)) {
        free(policy);
        return NULL;
    }
    policy->guard = guard;
    watch_suspect(guard->subject);
    watch_enter(&guard->create);
    policy->inner = guard->inner.create(capacity);
    watch_leave();
    if (policy->inner == NULL) {
        watch_fail(&guard->create,
                   "returned NULL for a capacity of %" PRIu64
                   "; it must return an instance unless memory has run out",
                   capacity);
    }
    return policy;
}

static void guard_destroy(struct policy *policy)
{
    watch_enter(&policy->guard->destroy);
    policy->guard->inner.destroy(policy->inner);
    watch_leave();
    node_set_close(&policy->held);
    free(policy);
}

static void guard_insert(struct policy *policy, struct policy_node *node)
{
    const struct guard *guard = policy->guard;
    uint64_t key_hash = node->key_hash;
    uint32_t size = node->size;
    int error = node_set_add(&policy->held, node);

    assert(error != -EEXIST);
    if (error != 0) {
        watch_fail(&guard->insert, "cannot be checked: tierbench is out of memory");
    }
    watch_enter(&guard->insert);
    guard->inner.insert(policy->inner, node);
    watch_leave();
    check_unchanged(&guard->insert, node, key_hash, size);
    check_listed(&guard->insert, node);
}

static void guard_hit(struct policy *policy, struct policy_node *node)
{
    const struct guard *guard = policy->guard;
    uint64_t key_hash = node->key_hash;
    uint32_t size = node->size;

    watch_enter(&guard->hit);
    guard->inner.hit(policy->inner, node);
    watch_leave();
    check_unchanged(&guard->hit, node, key_hash, size);
    check_listed(&guard->hit, node);
}

static void guard_remove(struct policy *policy, struct policy_node *node, bool evicted)
{
    const struct guard *guard = policy->guard;
    uint64_t key_hash = node->key_hash;
    uint32_t size = node->size;
    enum node_set_state state = node_set_remove(&policy->held, node);

    assert(state != NODE_SET_ABSENT);
    check_intact(&guard->remove, state);
    watch_enter(&guard->remove);
    guard->inner.remove(policy->inner, node, evicted);
    watch_leave();
    check_unchanged(&guard->remove, node, key_hash, size);
    if (node->list != 0) {
        watch_fail(&guard->remove, "left node->list at %u; it must be 0 after remove", node->list);
    }
}

static struct policy_node *guard_victim(struct policy *policy)
{
    const struct guard *guard = policy->guard;

    watch_enter(&guard->victim);
    struct policy_node *node = guard->inner.victim(policy->inner);
    watch_leave();
    if (node == NULL) {
        if (policy->held.n > 0) {
            watch_fail(&guard->victim,
                       "returned NULL, but must name an entry while the policy holds any; it "
                       "holds %zu",
                       policy->held.n);
        }
        return NULL;
    }
    enum node_set_state state = node_set_find(&policy->held, node);
    if (state == NODE_SET_ABSENT) {
        watch_fail(&guard->victim, "returned a node that this instance does not hold: one that was "
                                   "removed, one of another instance, or no entry at all. Does the "
                                   "policy keep its state in global variables?");
    }
    check_intact(&guard->victim, state);
    check_listed(&guard->victim, node);
    return node;
}

static void guard_prepare(struct policy *policy, uint64_t key_hash, uint32_t size)
{
    watch_enter(&policy->guard->prepare);
    policy->guard->inner.prepare(policy->inner, key_hash, size);
    watch_leave();
}

static bool guard_admits(const struct policy *policy, uint32_t size)
{
    watch_enter(&policy->guard->admits);
    bool admits = policy->guard->inner.admits(policy->inner, size);
    watch_leave();
    return admits;
}

static void guard_resize(struct policy *policy, uint64_t capacity)
{
    watch_enter(&policy->guard->resize);
    policy->guard->inner.resize(policy->inner, capacity);
    watch_leave();
}

/* Returns the memory use that the user's policy reports. The guard's own memory is not added, so
 * that the policy is not at a disadvantage against built-in policies, which have no guard. */
static size_t guard_bytes(const struct policy *policy)
{
    watch_enter(&policy->guard->bytes);
    size_t bytes = policy->guard->inner.bytes(policy->inner);
    watch_leave();
    if (bytes > BYTES_MAX) {
        watch_fail(&policy->guard->bytes, "returned %zu; it must return the memory in use", bytes);
    }
    return bytes;
}

/* ---- Making a guard ---- */

#define X(i)                                                                                       \
    static struct policy *guard_create_##i(uint64_t capacity)                                      \
    {                                                                                              \
        return guard_create(&guards[i], capacity);                                                 \
    }
GUARD_NUMBERS(X)
#undef X

static struct policy *(*const creates[])(uint64_t capacity) = {
#define X(i) guard_create_##i,
    GUARD_NUMBERS(X)
#undef X
};
static_assert(sizeof(creates) / sizeof(creates[0]) == GUARDS_MAX, "one for each guard");

const struct policy_type *guard_new(const struct policy_type *type, const char *path)
{
    assert(n_guards < GUARDS_MAX);
    struct guard *guard = &guards[n_guards];

    snprintf(guard->name, sizeof(guard->name), "%s", type->name);
    snprintf(guard->subject, sizeof(guard->subject), "%s: policy %s", path, type->name);
#define X(function) guard->function = (struct watch_site){guard->subject, #function};
    FUNCTIONS(X)
#undef X
    guard->inner = *type;
    guard->outer = (struct policy_type){
        .name = guard->name,
        .create = creates[n_guards],
        .destroy = guard_destroy,
        .insert = guard_insert,
        .hit = guard_hit,
        .remove = guard_remove,
        .victim = guard_victim,
        .prepare = type->prepare != NULL ? guard_prepare : NULL,
        .admits = type->admits != NULL ? guard_admits : NULL,
        .resize = type->resize != NULL ? guard_resize : NULL,
        .bytes = type->bytes != NULL ? guard_bytes : NULL,
        .bytes_per_entry = type->bytes_per_entry,
        .tolerates_late_hits = type->tolerates_late_hits,
    };
    n_guards++;
    return &guard->outer;
}
