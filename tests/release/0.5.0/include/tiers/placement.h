/* Placement rules: they decide which values deserve a place on the SSD.
 *
 * The engine keeps a short history of each key in use, also while its value is on the hard disk. A rule
 * turns that history into a rank. When the SSD is full, the values of the lowest ranks leave. A cold
 * value returns when it is read, if its rank is high enough. The engine lowers the rank of a very large
 * value, and keeps on the SSD what is in memory.
 *
 * A rule promises:
 * - Its rank depends on the history alone. Any thread may ask for it, several at once.
 * - It returns quickly, and calls no function of the engine.
 *
 * To use a rule, set tiers_options.placement_rule. docs/guides/own-policy.md has an example.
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

/* The history of a key. Reads and overwrites are its accesses. All but `density` is 0 for a key that was
 * never used, or that the engine has forgotten. Later releases may add fields at the end.
 *
 * Time passes in ticks. A tick is the time in which a twelfth of the SSD's values could have been
 * replaced. So a rule works alike at any request rate and size. */
struct tiers_key_use {
    uint8_t count;   /* Accesses, older ones counting less */
    uint8_t recency; /* TIERS_RANK_MAX, less the ticks since the last access */
    uint8_t gap;     /* Ticks between the last two accesses; TIERS_RANK_MAX after the first one */
    bool written;    /* The last access was an overwrite */
    /* The reads to expect of such a key, as the engine has learned from all keys with a like history. 10 is
     * one read in twelve ticks, and each doubling adds 2. The default rule ranks by this alone. */
    uint8_t density;
};

struct tiers_rule {
    const char *name;
    /* 0 to TIERS_RANK_MAX. A higher result counts as TIERS_RANK_MAX. */
    unsigned (*rank)(const struct tiers_key_use *use);
    /* True: a cold read promotes its value, unless the rank is 0. False: the value must clearly outrank
     * those that leave. */
    bool eager;
    /* Without `eager`: one rank more is enough. False suits counts, which differ by chance. */
    bool exact;
};

/* The built-in rule of this name, or NULL. tiers_placement_rule_at lists the names. */
const struct tiers_rule *tiers_rule_find(const char *name);

/* Grows whenever a library that was built with an older header would no longer work. */
#define TIERS_RULE_INTERFACE_VERSION 1

/* What a shared library offers under the symbol `tiers_rule_exported`. */
struct tiers_rule_export {
    uint32_t interface_version; /* The first member in every version */
    const struct tiers_rule *rule;
};

/* Exports a rule from a shared library, for `tierbench tiers --placement ./mine.so`. Write it once in
 * the library, outside of functions and namespaces: TIERS_RULE_EXPORT(my_rule); */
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
