/* The eviction policy of one hot shard: an instance that has the clean entries of the shard. During
 * a switch, a second instance has the entries that were not handed over yet. The caller holds the
 * shard's lock. */
#ifndef TIERS_HOT_POLICY_H
#define TIERS_HOT_POLICY_H

#include "hot/table.h"
#include "tiers/policy.h"

struct hot_policy_instance {
    const struct policy_type *type; /* NULL: there is no instance */
    struct policy *policy;
};

/* The policy is told of this many hits together, so that few look-ups have to do it. */
#define HOT_POLICY_HITS_MAX 32
_Static_assert(HOT_POLICY_HITS_MAX <= UINT8_MAX, "they are counted in a byte");

struct hot_policy {
    struct hot_policy_instance now;
    struct hot_policy_instance before; /* Only during a switch */
    uint32_t time;      /* Counts the insertions and hits that the policy was told of */
    uint32_t late;      /* Hits on entries younger than this need not be told */
    uint8_t generation; /* Entries with another number are in `before` */
    uint8_t n_hits;     /* Hits in `hits`, not told yet, in their order */
    size_t n;           /* Entries in both instances */
    struct hot_entry *hits[HOT_POLICY_HITS_MAX];
    struct heat *heat; /* See hot_options */
    size_t n_read;     /* Entries of the shard with `was_read`, also dirty ones */
};

/* Returns 0 or TIERS_NO_MEMORY. */
int hot_policy_open(struct hot_policy *policy, const struct policy_type *type, uint64_t capacity);
/* Forgets the entries that are still inside. */
void hot_policy_close(struct hot_policy *policy);

/* Whether a record of this size may be cached. */
bool hot_policy_admits(const struct hot_policy *policy, uint32_t size);
/* Announces an entry that is about to enter. Call it before asking for victims to make room. */
void hot_policy_prepare(struct hot_policy *policy, const struct hot_entry *entry);
void hot_policy_enter(struct hot_policy *policy, struct hot_entry *entry);
void hot_policy_leave(struct hot_policy *policy, struct hot_entry *entry, bool evicted);
/* The next entry to evict; NULL: there is none. */
struct hot_entry *hot_policy_victim(struct hot_policy *policy);
/* Memory of the policy, without the entries. */
size_t hot_policy_bytes(const struct hot_policy *policy);
void hot_policy_resize(struct hot_policy *policy, uint64_t capacity);

/* Begins a switch; hot_policy_move then hands the entries over. No other switch may be in progress.
 * Returns 0, or TIERS_NO_MEMORY with nothing changed. */
int hot_policy_begin(struct hot_policy *policy, const struct policy_type *type, uint64_t capacity);
/* Undoes hot_policy_begin: the old instance is in use again. hot_policy_move then hands it the
 * entries that have entered since. */
void hot_policy_revert(struct hot_policy *policy);
/* Hands over up to `n_max` entries. Those that would be evicted first go first, so that their order
 * is kept. True: there are more. */
bool hot_policy_move(struct hot_policy *policy, size_t n_max);

/* For a hit on an entry without `was_read`. */
void hot_policy_first_hit(struct hot_policy *policy, struct hot_entry *entry);

/* Only for hot_policy_hit. */
void hot_policy_tell_hits(struct hot_policy *policy);

/* Notes a hit. The policy is told of several hits together, always before it is told of anything
 * else or asked for a victim. Noting a hit needs no field of the entry, which may still be on its
 * way from memory. So the processor can begin the next look-up meanwhile. */
static inline void hot_policy_hit(struct hot_policy *policy, struct hot_entry *entry)
{
    policy->hits[policy->n_hits++] = entry;
    if (__builtin_expect(policy->n_hits == HOT_POLICY_HITS_MAX, false)) {
        hot_policy_tell_hits(policy);
    }
}

#endif
