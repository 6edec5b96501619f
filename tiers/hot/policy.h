/* The eviction policy of one shard of the hot tier. One instance of a policy (such as LRU) tracks
 * the shard's clean entries: those that are on disk, and so may be evicted. During a *switch* to
 * another policy, the old instance keeps the entries that have not yet moved to the new instance.
 * The caller holds the shard's lock. */
#ifndef TIERS_HOT_POLICY_H
#define TIERS_HOT_POLICY_H

#include "hot/table.h"
#include "tiers/policy.h"

struct hot_policy_instance {
    const struct policy_type *type; /* NULL: there is no instance */
    struct policy *policy;
};

/* Hits are buffered, and reported to the policy in batches of this size. So most look-ups do not
 * call the policy. */
#define HOT_POLICY_HITS_MAX 32
static_assert(HOT_POLICY_HITS_MAX <= UINT8_MAX, "they are counted in a byte");

struct hot_policy {
    struct hot_policy_instance now;
    struct hot_policy_instance before; /* The old instance; exists only during a switch */
    /* A logical clock: counts the insertions and hits that were reported to the policy. */
    uint32_t time;
    /* A hit is not reported if the entry was used less than this many ticks of `time` ago. */
    uint32_t late;
    uint8_t generation; /* Entries with this number are in `now`, the others in `before` */
    uint8_t n_hits;     /* The number of unreported hits in `hits`, which has the oldest first */
    size_t n;           /* Entries in both instances */
    struct hot_entry *hits[HOT_POLICY_HITS_MAX];
    struct heat *heat; /* The estimator of how often each key is read, or NULL */
    size_t n_read;     /* How many entries of the shard, clean or dirty, have `was_read` set */
};

/* Initialises `policy` with a new instance of `type`. Returns 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int hot_policy_open(struct hot_policy *policy, const struct policy_type *type,
                                  uint64_t capacity);
/* Frees the policy's instances. Does not touch the entries that are still in them. */
void hot_policy_close(struct hot_policy *policy);

/* Whether a record of this size may be cached. */
bool hot_policy_admits(const struct hot_policy *policy, uint32_t size);
/* Tells the policy that hot_policy_enter will follow for `entry`. Call it before evicting other
 * entries to make room. */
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
[[nodiscard]] int hot_policy_begin(struct hot_policy *policy, const struct policy_type *type,
                                   uint64_t capacity);
/* Undoes hot_policy_begin: the old instance is in use again. hot_policy_move then hands it the
 * entries that have entered since. */
void hot_policy_revert(struct hot_policy *policy);
/* Moves up to `n_max` entries from `before` to `now`. They move in eviction order, so that this
 * order is kept. Returns false when the switch is complete. */
bool hot_policy_move(struct hot_policy *policy, size_t n_max);

/* Notes the first read of an entry: sets its `was_read`, which must be false, and updates the
 * access statistics. */
void hot_policy_first_hit(struct hot_policy *policy, struct hot_entry *entry);

/* Reports the buffered hits to the policy. Declared here only because the inline hot_policy_hit
 * calls it. */
void hot_policy_tell_hits(struct hot_policy *policy);

/* Buffers a hit. Buffered hits are reported together, and always before the policy is told anything
 * else or asked for a victim. Buffering reads no field of the entry, which may not be in the
 * processor's cache yet. So the processor can begin the next look-up meanwhile. */
static inline void hot_policy_hit(struct hot_policy *policy, struct hot_entry *entry)
{
    policy->hits[policy->n_hits++] = entry;
    if (__builtin_expect(policy->n_hits == HOT_POLICY_HITS_MAX, false)) {
        hot_policy_tell_hits(policy);
    }
}

#endif
