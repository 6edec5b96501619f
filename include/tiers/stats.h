/* Statistics of an engine: counters, predicted hit rates, and the placement of its data.
 * tiers/tiers.h includes this header. */
#ifndef TIERS_STATS_H
#define TIERS_STATS_H

#include "tiers/tiers.h"

#ifdef __cplusplus
/* Some functions have the same name as a struct, which makes C++ compilers warn. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#endif

#define TIERS_STATS(X)                                                                             \
    X(hot_bytes, gauge, "Memory of the hot tier, including overhead")                              \
    X(hot_keys, gauge, "Keys in the hot tier")                                                     \
    X(dirty_bytes, gauge, "Bytes of writes not yet flushed to the warm tier")                      \
    X(warm_used_bytes, gauge, "Used bytes of the warm tier's file")                                \
    X(warm_free_bytes, gauge,                                                                      \
      "Free bytes inside the warm tier's file, which are reused before the file grows")            \
    X(warm_keys, gauge, "Keys in the index, whether their value is warm or cold")                  \
    X(warm_value_bytes, gauge, "Size of the warm tier's values, uncompressed")                     \
    X(warm_stored_bytes, gauge, "Size of the warm tier's values on disk, after compression")       \
    X(warm_index_bytes, gauge, "Size of the index of keys, which always stays in the warm tier")   \
    X(warm_garbage_bytes, gauge,                                                                   \
      "Bytes of outdated entries in the warm tier, which merges will free")                        \
    X(warm_runs, gauge, "Sorted runs in the warm tier's LSM tree")                                 \
    X(warm_unmigrated_keys, gauge, "Keys still stored in an older release's format")               \
    X(warm_budget_bytes, gauge, "The current setting warm-bytes")                                  \
    X(warm_index_over_budget, gauge,                                                               \
      "1 if the index takes more than three quarters of warm-bytes")                               \
    X(cold_value_bytes, gauge, "Size of the cold tier's values, uncompressed")                     \
    X(cold_keys, gauge, "Keys whose value is in the cold tier")                                    \
    X(cold_bytes, gauge, "Size of the cold tier's files")                                          \
    X(cold_live_bytes, gauge, "Bytes in cold files not yet overwritten or deleted")                \
    X(cold_segments, gauge, "Files of the cold tier")                                              \
    X(io_uring, gauge, "1 if the cold tier uses io_uring, 0 if that is unavailable")               \
    X(hits_hot, counter, "Reads answered by the hot tier")                                         \
    X(hits_warm, counter, "Reads answered by the warm tier")                                       \
    X(hits_cold, counter, "Reads answered by the cold tier")                                       \
    X(misses, counter, "Reads of absent keys")                                                     \
    X(evictions, counter, "Values evicted from the hot tier")                                      \
    X(warm_reads_pooled, counter,                                                                  \
      "Warm reads handed to a reader thread, because they might miss the page cache")              \
    X(flushes, counter, "Flushes from memory to warm")                                             \
    X(flushed_keys, counter, "Keys written by flushes")                                            \
    X(flushed_bytes, counter, "Bytes of keys and values written by flushes")                       \
    X(demoted_keys, counter, "Values moved from warm to cold")                                     \
    X(demoted_bytes, counter, "Bytes of values moved from warm to cold")                           \
    X(promoted_warm_keys, counter, "Values moved from cold to warm")                               \
    X(promoted_hot_keys, counter, "Values that reads added to the hot tier")                       \
    X(promoted_warm_bytes, counter, "Bytes of values moved from cold to warm")                     \
    X(promotions_refused, counter,                                                                 \
      "Moves from cold to warm that were skipped, because of their I/O limit or because the "      \
      "index fills the warm tier")                                                                 \
    X(promotion_eased, counter,                                                                    \
      "Times that the threshold for moving from cold to warm was lowered")                         \
    X(promotion_tightened, counter,                                                                \
      "Times that the threshold for moving from cold to warm was raised")                          \
    X(admission_eased, counter,                                                                    \
      "Times that the threshold for entering a full hot tier was lowered")                         \
    X(admission_tightened, counter,                                                                \
      "Times that the threshold for entering a full hot tier was raised")                          \
    X(windows_few_reads, counter, "Seconds with too few reads to adjust the thresholds")           \
    X(windows_cold_share_high, counter, "Seconds with cold reads above cold-read-percent-max")     \
    X(windows_cold_share_low, counter, "Seconds with cold reads well below cold-read-percent-max") \
    X(windows_cold_share_held, counter, "Seconds with cold reads near cold-read-percent-max")      \
    X(windows_warm_hotter, counter,                                                                \
      "Seconds with too many cold reads, in which no less-used warm value could make room")        \
    X(windows_hot_calm, counter, "Seconds with a low eviction rate in the hot tier")               \
    X(windows_hot_steady, counter, "Seconds with a moderate eviction rate in the hot tier")        \
    X(windows_hot_crowded, counter, "Seconds with a high eviction rate in the hot tier")           \
    X(compacted_segments, counter, "Cold files freed by compaction")                               \
    X(compacted_bytes, counter, "Bytes that compaction copied to new cold files")                  \
    X(cold_written_bytes, counter, "Bytes written to the cold tier")                               \
    X(cold_dictionaries, counter, "Compression dictionaries trained from small values")            \
    X(scrubbed_segments, counter, "Cold files checked and found intact")                           \
    X(scrubbed_bytes, counter, "Bytes of the cold tier checked for damage")                        \
    X(scrub_damages, counter, "Cold files checked and found damaged")                              \
    X(warm_scrubs, counter, "Complete checks of the warm tier for damage")                         \
    X(warm_scrubbed_bytes, counter, "Bytes of the warm tier checked for damage")                   \
    X(hints_sent, counter, "Hints sent to other nodes")                                            \
    X(hints_received, counter, "Hints received from other nodes")                                  \
    X(hints_dropped, counter, "Hints dropped because of a full queue or an error")                 \
    X(fetched_keys, counter, "Cold values prefetched because of a hint, keep-warm or a restart")   \
    X(keep_warm_keys, gauge, "Keys under the prefixes of keep-warm")                               \
    X(keep_warm_bytes, gauge, "Warm space used by keys under keep-warm")                           \
    X(keep_warm_cold_keys, gauge, "Keys under keep-warm whose value is still cold")                \
    X(keep_warm_over_budget, gauge, "1 if the keys under keep-warm alone exceed warm-bytes")       \
    X(policy_switches, counter, "Switches of the hot tier's eviction policy")                      \
    X(samples, counter, "Accesses sampled for the predictions of GET /tiers/curve")                \
    X(samples_dropped, counter, "Samples for GET /tiers/curve dropped under load")                 \
    X(checksum_errors, counter, "Stored values that failed their checksum")                        \
    X(damaged_values, gauge, "Values currently known to be damaged or lost")                       \
    X(lost_values, gauge, "Damaged values of which no good copy was found")                        \
    X(damaged_segments, gauge, "Damaged cold files that are not yet removed")                      \
    X(damages_found, counter, "Damaged values that were found")                                    \
    X(repaired_values, counter, "Damaged values that were replaced by a good copy")                \
    X(warm_commits, counter, "Commits to the warm tier's file")                                    \
    X(warm_written_bytes, counter, "Bytes written to the warm tier's file")                        \
    X(warm_pages_flush, counter, "Warm pages written by flushes")                                  \
    X(warm_pages_promotion, counter, "Warm pages written by moves from cold to warm")              \
    X(warm_pages_demotion, counter, "Warm pages written by moves from warm to cold")               \
    X(warm_pages_minor_merge, counter, "Warm pages written by merges of the newest LSM runs")      \
    X(warm_pages_major_merge, counter, "Warm pages written by merges into the oldest LSM run")     \
    X(warm_pages_compaction, counter, "Warm pages written by compaction of cold files")            \
    X(warm_pages_other, counter,                                                                   \
      "Warm pages written by other work, such as compression and repair")                          \
    X(warm_pages_commit, counter, "Warm pages written for LMDB's own bookkeeping")

struct tiers_stats {
#define TIERS_MEMBER_(name, kind, help) uint64_t name;
    TIERS_STATS(TIERS_MEMBER_)
#undef TIERS_MEMBER_
};

/* Gets all counters and gauges. They are read one after the other while the engine works, so they
 * are not an atomic snapshot. Any thread may call this. */
void tiers_stats(struct tiers *tiers, struct tiers_stats *ret_stats);

/* Returns the bytes that `tier` occupies on its disk, but will reuse or give back. To judge whether
 * a disk has room for more writes, add them to its free space. Does not access a disk; any thread
 * may call it.
 *
 *   warm   free pages of the LMDB file that have not gone back to the file system; 0 while a
 *          checkpoint is open, unless tiers_room_keep has set a reserve
 *   cold   deleted segments that are still being read, or not yet given back
 *   hot    0
 */
uint64_t tiers_reusable_bytes(struct tiers *tiers, enum tiers_tier tier);

/* Predicted hit rates of the hot tier, for other sizes and other eviction policies. The engine
 * replays the accesses of a sample of the keys against small simulated caches. Old accesses fade,
 * so that the prediction follows the load of the last minute or so. */

#define TIERS_CURVE_POINTS       8
#define TIERS_CURVE_POLICIES_MAX 16

struct tiers_curve_point {
    uint64_t hot_bytes;
    double sample_rate; /* Share of the keys that is sampled for this size */
    /* Number of reads on which the prediction is based, where old reads count less. 0 means that
     * nothing is known yet. */
    double reads;
};

struct tiers_curve_policy {
    const char *name; /* A constant string */
    double hit_rate[TIERS_CURVE_POINTS];
};

struct tiers_curve {
    struct tiers_curve_point points[TIERS_CURVE_POINTS]; /* By ascending hot_bytes */
    size_t point_now; /* Index of the point for the engine's current hot_bytes */
    size_t n_policies;
    struct tiers_curve_policy policies[TIERS_CURVE_POLICIES_MAX];
    uint64_t keys_tracked; /* Total number of keys in all simulated caches */
    uint64_t samples; /* Sampled accesses that were replayed against the simulated caches so far */
    /* Sampled accesses that were dropped, because they came faster than they could be replayed. */
    uint64_t samples_dropped;
};

/* Gets the predicted hit rates. Reads of absent keys do not count. Any thread may call this. */
void tiers_curve(struct tiers *tiers, struct tiers_curve *ret_curve);

/* Where the data lies, which tiers answer the reads, and what the engine last decided about it.
 * "Heat" is an estimate of how often a key was used recently, from 0 to 15. Between the warm and
 * the cold tier it is the key's rank under the placement policy. There, large values count as less
 * hot, because moving them costs more. */

#define TIERS_PLACEMENT_WINDOWS 3

struct tiers_placement_tier {
    uint64_t bytes;
    uint64_t budget_bytes; /* 0: limited by the disk only */
    /* User keys with their value in this tier. Flushed keys of the hot tier also count in a lower
     * tier. */
    uint64_t keys;
};

struct tiers_placement_hits {
    uint64_t span_ms; /* Length of the period that these counts cover */
    uint64_t hot;
    uint64_t warm;
    uint64_t cold;
    uint64_t absent; /* Reads of absent keys */
};

struct tiers_placement_policy {
    /* The hot tier's current eviction policy. All strings in this struct are constants. */
    const char *name;
    bool automatic;
    const char *reason; /* Why the last decision chose this policy */
    /* The eviction policy with the highest predicted hit rate, when the engine last compared the
     * policies. */
    const char *best;
    double gain; /* How much higher the hit rate of `best` was predicted to be, from 0 to 1 */
    uint64_t in_use_ms; /* Time since the engine was opened, or last switched the policy */
    uint64_t switches;
};

/* The last decision about which keys may move to a faster tier. The engine decides once a second.
 */
struct tiers_placement_control {
    /* Target for the cold reads, in thousandths of all reads; from tiers_options. */
    uint32_t cold_read_permille_max;
    /* Why tiers_placement.promote_heat_min has its current value; a constant string. */
    const char *reason;
    const char *admit_reason; /* Why admit_heat_min has its current value; a constant string */
    uint64_t changed_ms;      /* Time since promote_heat_min or admit_heat_min last changed */
    unsigned admit_heat_min;  /* Heat that a key needs to enter a full hot tier */
    uint64_t promote_us_max;  /* Disk time that moves from cold to warm may take in a second */
};

/* Returns the name of placement policy number `i` as a constant string, or NULL if `i` is past the
 * end. Any thread may call this. */
const char *tiers_placement_rule_at(size_t i);

/* The placement policy, which decides what values stay in the warm tier. The strings are constants.
 */
struct tiers_placement_rule {
    const char *name;
    bool automatic;
    const char *reason; /* Why this policy is in use */
};

struct tiers_placement {
    struct tiers_placement_tier hot;
    struct tiers_placement_tier warm;
    struct tiers_placement_tier cold;
    struct tiers_placement_hits total; /* Reads since the engine was opened */
    /* Reads of the last 10 seconds, minute and five minutes. A window is shorter if the engine has
     * not run that long. */
    struct tiers_placement_hits windows[TIERS_PLACEMENT_WINDOWS];
    struct tiers_placement_policy policy;
    struct tiers_placement_control control;
    unsigned promote_heat_min; /* Heat that a cold value needs to return to the warm tier */
    /* While the warm tier exceeds its target size, values with at most this heat move to the cold
     * tier */
    unsigned demote_heat_max;
    bool demoting;     /* Values are leaving the warm tier because it exceeds its target */
    bool hot_has_room; /* The hot tier still accepts keys that were read only once */
    struct tiers_placement_rule rule;
};

/* Gets the current placement of the data, and the decisions about it. Any thread may call this. */
void tiers_placement(struct tiers *tiers, struct tiers_placement *ret_placement);

/* The most memory that this process can ever have. *ret_container_bytes is the limit of its control
 * groups, or UINT64_MAX if they set none. *ret_machine_bytes is the memory of the machine. Any
 * thread; needs no engine. */
void tiers_memory_limits(uint64_t *ret_container_bytes, uint64_t *ret_machine_bytes);

#ifdef __cplusplus
}
#pragma GCC diagnostic pop
#endif

#endif
