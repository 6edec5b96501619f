/* Eviction policies: they choose which entry leaves a full cache of limited size.
 *
 * A policy uses no lock, no I/O and no clock. It sees an entry only through the policy_node inside
 * it. Only one thread at a time may use an instance. The hot tier has an instance per shard, under
 * the lock of that shard. Sizes have the same unit as `capacity`.
 *
 * `victim` only names an entry; the owner then removes it. If an entry must not be evicted for a
 * while, the owner takes it out with `remove`, and puts it back with `insert`.
 *
 * A policy promises:
 * - It keeps all state in its instance. Several instances run at once, in several threads.
 * - It holds a node from `insert` to `remove`. `list` is not 0 during that time, and 0 afterwards.
 * - It never changes `key_hash` or `size`, and never touches a node that it does not hold.
 * - `victim` names a node that this instance holds. It returns NULL only if there is none.
 * - Every function returns. None can fail except `create`.
 *
 * The owner promises:
 * - A held node stays at its address. After `remove` the owner may free it, or use it for any key.
 * - `hit` and `remove` get only held nodes. `insert` gets only nodes that are not held; their links
 *   and `mark` may have any value.
 * - Between `prepare` and its `insert`, it calls only `victim`, `remove`, `bytes` and `resize`. An
 *   `insert` may also come without `prepare`.
 *
 * The owner does not promise:
 * - That it removes the node that `victim` has named. It may call `victim` again, even when the
 *   policy holds no node.
 * - That the entries fill the capacity before it asks for a victim, or that they never exceed it.
 *   The owner decides when to evict. The capacity only helps to size queues, and may be 0.
 * - That it tells of a hit at once. But hits keep their order, and come before the next `prepare`,
 *   `insert`, `remove`, `victim` or `resize`.
 * - That two keys have different values of `key_hash`.
 *
 * docs/guides/own-policy.md has an example.
 *
 * The names here begin with `policy`. If your program has such names too, define
 * TIERS_POLICY_PREFIXED before the include. Then they all begin with `tiers_policy`.
 */
#ifndef TIERS_POLICY_H
#define TIERS_POLICY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef TIERS_POLICY_PREFIXED
#define policy      tiers_policy
#define policy_node tiers_policy_node
#define policy_type tiers_policy_type
#else
#define policy_find              tiers_policy_find
#define policy_at                tiers_policy_at
#define policy_auto              tiers_policy_auto
#define POLICY_LATE_HITS_DIVISOR TIERS_POLICY_LATE_HITS_DIVISOR
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* Part of each cached entry. The policy owns the links, `list` and `mark` while it holds the
 * entry. */
struct policy_node {
    struct policy_node *next;
    struct policy_node *previous;
    /* Set by the owner before insert. Lets the policy recognise a key that it has evicted. */
    uint64_t key_hash;
    uint32_t size; /* Set by the owner before insert; constant until removal */
    uint8_t list;  /* Which list of the policy has the node; 0: none */
    uint8_t mark;  /* For the policy: a reference bit or a frequency, for example */
};

struct policy;

/* The functions of one policy. None is NULL except those marked as optional. */
struct policy_type {
    const char *name;
    /* Creates an instance of the policy. Returns NULL if out of memory. */
    struct policy *(*create)(uint64_t capacity);
    /* Frees the instance. Does not touch the entries that it still holds. */
    void (*destroy)(struct policy *policy);
    /* Called when the cache has added a new entry. Depending on the policy, the entry may be
     * evicted before older ones. */
    void (*insert)(struct policy *policy, struct policy_node *node);
    /* An entry was read, or rewritten in place. */
    void (*hit)(struct policy *policy, struct policy_node *node);
    /* Called when an entry leaves. `evicted` is true if it leaves because `victim` named it. */
    void (*remove)(struct policy *policy, struct policy_node *node, bool evicted);
    /* Names the entry to evict next; NULL if there is none. May clear reference bits and move
     * entries between queues, as the policy's algorithm requires. Has no other effect on later
     * calls. */
    struct policy_node *(*victim)(struct policy *policy);
    /* Optional. An entry of this key is about to be inserted. The owner calls this before it asks
     * for victims, so that a policy that remembers evicted keys can adapt first. */
    void (*prepare)(struct policy *policy, uint64_t key_hash, uint32_t size);
    /* Optional. Whether an entry of this size may be cached. NULL: any size up to the capacity. */
    bool (*admits)(const struct policy *policy, uint32_t size);
    /* Optional. Called when the capacity has changed. */
    void (*resize)(struct policy *policy, uint64_t capacity);
    /* Optional. Returns the bytes of memory that grow with use, apart from the nodes: lists of
     * evicted keys, for example. May be NULL if the policy needs less than 256 bytes in all. The
     * result may change with every call except `hit`. */
    size_t (*bytes)(const struct policy *policy);
    /* Estimated result of `bytes` per cached entry, used to predict memory use. */
    uint32_t bytes_per_entry;
    /* If true, the cache may skip the call of `hit` for an entry that was inserted or hit very
     * recently. This saves writes to memory where hits are frequent. "Very recently": since then
     * the policy was told of fewer insertions and hits than the number of entries divided by
     * TIERS_POLICY_LATE_HITS_DIVISOR. Only the order among these newest entries becomes inexact. */
    bool tolerates_late_hits;
};

#define TIERS_POLICY_LATE_HITS_DIVISOR 8

/* The built-in or registered policy of this name, or NULL. */
const struct policy_type *tiers_policy_find(const char *name);

/* The built-in policy with number `i`, or NULL past the end. For help texts and comparisons. */
const struct policy_type *tiers_policy_at(size_t i);

/* Like tiers_policy_at, for the built-in policies that serve only for comparisons: fifo, lfu and
 * lirs. tiers_policy_find knows them. The engine predicts no hit rates for them and never chooses
 * them automatically, and tiers_policy_auto does not run them. */
const struct policy_type *tiers_policy_extra_at(size_t i);

/* A policy that combines several built-in policies. It runs the policies of tiers_policy_at side by
 * side as simulated caches, and keeps the entries that the best of them would keep. It takes about
 * 500 bytes per entry, so it serves only as a reference in simulations: tiers_policy_find and
 * tiers_policy_at do not return it. Setting tiers_options.policy to "auto" selects a different
 * algorithm. */
extern const struct policy_type tiers_policy_auto;

/* ---- Tunable parameters of a policy ---- */

#define TIERS_POLICY_PARAMETERS_MAX 8

/* A number that changes how a policy works. tierbench takes it as in `s3fifo:small=0.2`. */
struct tiers_policy_parameter {
    const char *name; /* Letters, digits and _ */
    double usual;     /* The default value, which policy_type.create uses */
    double least;
    double most;
    bool whole;       /* The value must be an integer */
    const char *help; /* A short description, or NULL */
};

struct tiers_policy_tuning {
    /* As policy_type.create. `values` has a valid value for each parameter, in their order. */
    struct policy *(*create)(uint64_t capacity, const double *values);
    /* The first parameter without a name ends the list. */
    struct tiers_policy_parameter parameters[TIERS_POLICY_PARAMETERS_MAX];
};

/* The parameters of a built-in policy, or NULL if it has none. */
const struct tiers_policy_tuning *tiers_policy_tuning_of(const struct policy_type *type);

/* ---- Policies of your own ---- */

#define TIERS_POLICY_REGISTERED_MAX 16

/* Makes a policy known to tiers_policy_find, so that tiers_options.policy can name it. `type` and
 * its name must stay valid and unchanged until the process ends. No other thread may use the
 * library during the call. The engine trusts the policy: it does not check the contract.
 *
 * tiers_policy_at, tiers_curve and the option "auto" use only the built-in policies. For a
 * registered policy, tiers_cost_measure uses the curve of "lru". A registered policy may reuse a
 * name from tiers_policy_extra_at; tiers_policy_find then returns the registered policy.
 *
 * Returns true on success, or if the same `type` is known already. Returns false if the name or a
 * required function is missing, the name is taken or is "auto", or TIERS_POLICY_REGISTERED_MAX
 * policies are registered.
 */
bool tiers_policy_register(const struct policy_type *type);

/* Version of the binary interface for policies in shared libraries. It is incremented whenever a
 * library that was built with an older header would no longer work. */
#define TIERS_POLICY_INTERFACE_VERSION 1

/* The type of the symbol `tiers_policy_exported`, which a shared library defines. */
struct tiers_policy_export {
    uint32_t interface_version; /* Stays the first field in every version of this struct */
    const struct policy_type *type;
};

/* Exports a policy from a shared library, for `tierbench --policy ./mine.so`. Write it once in the
 * library, outside of functions and namespaces: TIERS_POLICY_EXPORT(my_policy_type); */
#define TIERS_POLICY_EXPORT(type)                                                                  \
    TIERS_POLICY_EXTERN __attribute__((visibility("default")))                                     \
    const struct tiers_policy_export tiers_policy_exported;                                        \
    const struct tiers_policy_export tiers_policy_exported = {TIERS_POLICY_INTERFACE_VERSION,      \
                                                              &(type)}

/* Exports the parameters of the library's policy, for `tierbench --policy ./mine.so:key=value`. The
 * argument is a struct tiers_policy_tuning. */
#define TIERS_POLICY_EXPORT_TUNING(tuning)                                                         \
    TIERS_POLICY_EXTERN __attribute__((visibility("default")))                                     \
    const struct tiers_policy_tuning *const tiers_policy_tuning_exported;                          \
    const struct tiers_policy_tuning *const tiers_policy_tuning_exported = &(tuning)

#ifdef __cplusplus
#define TIERS_POLICY_EXTERN extern "C"
#else
#define TIERS_POLICY_EXTERN extern
#endif

#ifdef __cplusplus
}
#endif

#ifdef TIERS_POLICY_PREFIXED
#undef policy
#undef policy_node
#undef policy_type
#endif

#endif
