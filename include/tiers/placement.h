/* Placement policies (`tiers_rule`): they decide which values deserve a place on the SSD.
 *
 * The engine keeps a short history of each key in use, also while its value is on the hard disk. A
 * policy turns that history into a rank. When the SSD is full, the values of the lowest ranks
 * leave. A cold value returns when it is read, if its rank is high enough. The engine lowers the
 * rank of a very large value, and keeps on the SSD what is in memory. If writes fill the SSD,
 * unread values leave first under any policy.
 *
 * A policy promises:
 * - Its rank depends on the history alone. Any thread may ask for it, several at once.
 * - It returns quickly, and calls no function of the engine.
 *
 * To use a policy, set tiers_options.placement_rule. docs/guides/own-policy.md has an example.
 */
#ifndef TIERS_PLACEMENT_H
#define TIERS_PLACEMENT_H

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The highest rank, and the highest value of each number in a key's history. */
#define TIERS_RANK_MAX 15

/* The history of a key, and the size of its value. The first four fields are 0 for a key that was
 * never used, or that the engine has forgotten. Later releases may add fields at the end.
 * An overwrite adds nothing to `count`.
 *
 * Time passes in ticks. A tick is the time in which a twelfth of the SSD's values could have been
 * replaced. So a policy works alike at any request rate and size. */
struct tiers_key_use {
    uint8_t count;   /* Number of reads; older reads count less */
    uint8_t recency; /* TIERS_RANK_MAX minus the ticks since the last access */
    uint8_t gap;     /* Ticks between the last access and the read before it, or TIERS_RANK_MAX */
    bool written;    /* The last access was an overwrite */
    /* Expected reads per byte of the value, as the engine has learned from all keys with a similar
     * history. The scale is logarithmic: 10 means one read in twelve ticks of a value of
     * `mean_bytes`, and each doubling adds 2. The default policy ranks by this field alone,
     * and is `exact` and `assisted`. */
    uint8_t density;
    /* True if only one read of the key is known, and that read was of one of two kinds: part of
     * listing a range of keys, or answered from memory after the key was created. */
    bool listed;
    uint8_t reserved[2];
    uint32_t stored_bytes; /* Size of the value after compression */
    uint32_t mean_bytes;   /* Mean size of the values on the SSD; 0 if unknown */
};

struct tiers_rule {
    const char *name;
    /* Returns the key's rank, 0 to TIERS_RANK_MAX. A higher result counts as TIERS_RANK_MAX. */
    unsigned (*rank)(const struct tiers_key_use *use);
    /* If true, a value on the hard disk moves to the SSD when it is read, unless its rank is 0. If
     * false, its rank must be clearly higher than that of the values that are leaving the SSD. */
    bool eager;
    /* If true, and `eager` is false, a value moves from the hard disk to the SSD even if it is only
     * one rank above the values that are leaving the SSD. Leave it false if the ranks are read
     * counts, which differ by chance. */
    bool exact;
    /* If true, the engine assists the policy as it assists the default:
     * - A cold value that is read may pass through a full memory, and is ranked when it leaves.
     * - If memory is about as large as the SSD, a value that left the SSD while it was in memory
     *   returns when it leaves memory.
     * - From a key's third read on, reads within one tick add to `count` only once.
     * - A low `recency` falls more slowly than one a tick.
     * - While values of the highest ranks must leave the SSD, its reads advance the ticks too.
     * - A value that was read only once may need one more rank to move to the SSD. */
    bool assisted;
};

/* The built-in policy of this name, or NULL. tiers_placement_rule_at lists the names. */
const struct tiers_rule *tiers_rule_find(const char *name);

/* Version of the binary interface for policies in shared libraries. It is incremented whenever
 * struct tiers_rule changes. A program loads only libraries of its own version. */
#define TIERS_RULE_INTERFACE_VERSION 2

/* The type of the symbol `tiers_rule_exported`, which a shared library defines. */
struct tiers_rule_export {
    uint32_t interface_version; /* Stays the first field in every version of this struct */
    const struct tiers_rule *rule;
};

/* Exports a policy from a shared library, for `tierbench tiers --placement ./mine.so`. Write it
 * once in the library, outside of functions and namespaces: TIERS_RULE_EXPORT(my_rule); */
#define TIERS_RULE_EXPORT(rule)                                                                    \
    TIERS_RULE_EXTERN __attribute__((visibility("default")))                                       \
    const struct tiers_rule_export tiers_rule_exported;                                            \
    const struct tiers_rule_export tiers_rule_exported = {TIERS_RULE_INTERFACE_VERSION, &(rule)}

#ifdef __cplusplus
#define TIERS_RULE_EXTERN extern "C"
}
#else
#define TIERS_RULE_EXTERN extern
#endif

#endif
