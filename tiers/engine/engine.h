/* The engine's internal state, struct tiers, and the functions that its parts share. Only the
 * engine's own files and tests include this header.
 *
 * The *applier* is the one thread that changes keys. The changes of one log entry form a *group*,
 * and consecutive groups form a *generation*. The *mover* is the background thread that flushes
 * generations, and moves values between tiers. The *heat* of a key estimates how often it was read
 * recently.
 *
 * Locks, in the order in which they may be taken:
 *
 *   1. apply_mutex, held by the applier during a group, and by the mover while it closes a
 *      generation
 *   2. the mutex of the damaged values (damage.h)
 *   3. the mover's mutex
 *   4. the mutex of the kept versions (kept_versions.h)
 *   5. position_mutex, registry_mutex, the profiler's mutex, and the locks inside hot, dirty,
 *      warm and sharing
 *
 * An eviction may take the mover's mutex (mover/passing.h). So no lock from 3 on is held around a
 * call that changes the hot tier, except for that tier's switch_mutex, which comes before 3.
 *
 * The mutex `turn` (mover/standby_flusher.h), which decides which thread may flush, comes before
 * all of these, and so does the mutex of struct engine_sizing. No other lock is held while a disk is read or written, with one exception: a
 * look-up of the applier holds apply_mutex, and may have to load a page of the LMDB file unless it
 * was preloaded.
 */
#ifndef TIERS_ENGINE_ENGINE_H
#define TIERS_ENGINE_ENGINE_H

#include "base/damage_site.h"
#include "checkpoint/tight.h"
#include "cold/cold.h"
#include "engine/deletions.h"
#include "engine/observers.h"
#include "engine/sharing.h"
#include "heat/heat.h"
#include "hot/dirty.h"
#include "hot/hot.h"
#include "placement/rules.h"
#include "profiler/sampler.h"
#include "reader/residency.h"
#include "reader/vacancies.h"
#include "record/record.h"
#include "tiers/finding.h"
#include "tiers/packed.h"
#include "tiers/replaced.h"
#include "tiers/sizes.h"
#include "tiers/tiers.h"
#include "warm/warm.h"

#include <pthread.h>
#include <stdatomic.h>

struct damage;
struct fetcher;
struct fill;
struct hints;
struct keep_warm;
struct kept;
struct mover;
struct profiler;
struct read_ahead;
struct reader_pool;
struct refetch;

/* Number of threads for *preloads*, and so the limit on their concurrent reads. A preload reads the
 * index entries of keys in advance, so that the applier need not wait for the disk. */
#define ENGINE_PRELOAD_THREADS 16

/* Each reader has its own set of these counters, and so has the mover. tiers_stats adds them up. */
#define ENGINE_COUNTERS(X)                                                                         \
    X(hits_hot)                                                                                    \
    X(hits_warm)                                                                                   \
    X(hits_cold)                                                                                   \
    X(misses)                                                                                      \
    X(warm_reads_pooled)                                                                           \
    X(flushes)                                                                                     \
    X(flushed_keys)                                                                                \
    X(flushed_bytes)                                                                               \
    X(demoted_keys)                                                                                \
    X(demoted_bytes)                                                                               \
    X(promoted_warm_keys)                                                                          \
    X(promoted_hot_keys)                                                                           \
    X(promoted_warm_bytes)                                                                         \
    X(promotions_refused)                                                                          \
    X(promotion_eased)                                                                             \
    X(promotion_tightened)                                                                         \
    X(admission_eased)                                                                             \
    X(admission_tightened)                                                                         \
    X(windows_few_reads)                                                                           \
    X(windows_cold_share_high)                                                                     \
    X(windows_cold_share_low)                                                                      \
    X(windows_cold_share_held)                                                                     \
    X(windows_warm_hotter)                                                                         \
    X(windows_hot_calm)                                                                            \
    X(windows_hot_steady)                                                                          \
    X(windows_hot_crowded)                                                                         \
    X(compacted_segments)                                                                          \
    X(compacted_bytes)                                                                             \
    X(cold_written_bytes)                                                                          \
    X(cold_dictionaries)                                                                           \
    X(scrubbed_segments)                                                                           \
    X(scrubbed_bytes)                                                                              \
    X(scrub_damages)                                                                               \
    X(warm_scrubs)                                                                                 \
    X(warm_scrubbed_bytes)                                                                         \
    X(checksum_errors)

struct engine_counters {
#define X(name) _Atomic uint64_t name;
    ENGINE_COUNTERS(X)
#undef X
};

/* Adds to a counter. Only the thread that owns the counter may do so; any thread may read it. */
static inline void engine_count(_Atomic uint64_t *counter, uint64_t n)
{
    uint64_t before = atomic_load_explicit(counter, memory_order_relaxed);
    atomic_store_explicit(counter, before + n, memory_order_relaxed);
}

/* The options that tiers_resize changes. Any thread reads them. */
struct engine_budgets {
    _Atomic uint64_t hot_bytes, warm_bytes, flush_bytes, dirty_bytes_max;
    /* The hot tier's limit: hot_bytes, or less under a cap (tiers_hot_cap). A cap also lowers
     * flush_bytes and dirty_bytes_wanted. */
    _Atomic uint64_t hot_limit_bytes;
    /* The wanted limit on unflushed bytes. After it was lowered, dirty_bytes_max follows in steps,
     * one for each flush. */
    _Atomic uint64_t dirty_bytes_wanted;
};

/* What the caller has asked for, from which the budgets follow. */
struct engine_sizing {
    /* Guards the fields below. Only its holder changes the budgets, or resizes the hot tier. */
    pthread_mutex_t mutex;
    uint64_t flush_bytes, dirty_bytes_max; /* The options */
    uint64_t hot_cap_bytes;
};

struct tiers {
    /* The options from tiers_open, with defaults filled in. The current sizes are in `budgets`. The
     * strings are NULL, because the caller may have freed them. */
    struct tiers_options options;
    struct engine_budgets budgets;
    struct engine_sizing sizing;
    _Atomic uint64_t kept_free_bytes; /* Disk space to leave free; set by tiers_room_keep */
    _Atomic uint64_t overhead_bytes;  /* Hot-tier memory taken by heat and Bloom filters */
    /* Part of the hot tier's memory budget that the compaction of cold segments is using. */
    _Atomic uint64_t lent_bytes;
    /* Part of the hot tier's memory budget that the program has borrowed with tiers_hot_loan_set.
     */
    _Atomic uint64_t loan_bytes;
    /* Memory that `refetch` is using. It counts in overhead_bytes. */
    _Atomic uint64_t refetch_bytes;
    /* The budgets have changed. tiers_resize sets this flag, and the mover clears it. */
    atomic_bool resized;
    struct hot *hot;
    struct dirty *dirty;
    struct warm *warm;
    int cold_lock_fd; /* Holds the lock on cold_dir (cold_owner_lock), or is -1 */
    struct cold *cold;
    struct heat *heat;
    struct damage *damage;
    struct kept *kept;
    struct mover *mover;
    struct fetcher *fetcher;
    /* Moves values back from the cold tier while the warm tier has free room. `fetcher` owns it. */
    struct fill *fill;
    /* Brings the cold values in use back into memory after a start. `fetcher` owns it. */
    struct refetch *refetch;
    /* Reads ahead in cold folders. `fetcher` owns it. NULL in an engine without threads. */
    struct read_ahead *read_ahead;
    struct hints *hints;
    struct keep_warm *keep_warm;
    struct sampler *sampler;
    struct profiler *profiler;
    struct reader_pool *reader_pool;
    struct reader_pool *preload_pool;
    struct residency residency;

    pthread_mutex_t apply_mutex;
    /* Log index, revision and state hash including the changes of the log entry that is being
     * applied. Between entries it equals `applied`. */
    struct tiers_position applying;
    /* The revision at which the last generation was closed for flushing. Later changes are in the
     * active generation, which still takes writes. */
    uint64_t frozen_revision;
    struct warm_read *apply_read;
    struct warm_item apply_item;    /* Result of the last look-up through apply_read */
    struct tiers_preload *preloads; /* List of the open preloads */
    size_t n_preloaded;             /* Number of keys and ranges in all open preloads */
    uint64_t written_ms; /* When the last group ended, if the active generation has keys */
    uint64_t flush_interval_busy_ms;
    struct vacancies vacancies;
    bool apply_group;
    /* The active generation overwrites an unreadable key, or makes a key unreadable. A replay of
     * the log could not repeat that, so the generation is flushed at once. */
    bool covers_damage;
    int apply_error; /* A group failed half-way: its generation must never be flushed */
    struct observers observers;
    struct sharing sharing;

    struct deletions deletions;
    _Atomic uint64_t revision; /* Copy of applied.revision that can be read without the mutex */

    pthread_mutex_t position_mutex;
    struct tiers_position applied;
    struct tiers_position durable;

    /* Why the engine has failed, if the error code alone does not tell. */
    _Atomic enum tiers_finding cause;
    _Atomic int stopped; /* The error that stopped the engine, or 0 */
    /* The last flush failed because the warm tier's disk was full, or its LMDB file had reached the
     * size limit. */
    atomic_bool no_space;
    /* The hot tier has room, so readers may add keys to it that were read only once. */
    atomic_bool hot_has_room;
    _Atomic unsigned admit_heat_min; /* Heat that a key needs to enter a full hot tier */
    /* Minimum heat at which readers offer a cold value to the mover for promotion. */
    _Atomic unsigned promote_heat_min;
    /* The highest heat at which values move to the cold tier, as the mover last chose it.
     * tiers_placement reports it. */
    _Atomic unsigned demote_heat_max;
    atomic_bool demoting;
    /* The score from `placement_rule` that a cold value needs to displace another value from a
     * faster tier. */
    _Atomic unsigned deserving_rank;
    const struct tiers_rule *placement_rule;

    /* A checkpoint is a snapshot of the store that is streamed to a backup or another node. It
     * reads all cold segments that its snapshot lists. This mutex is held while a checkpoint takes
     * its snapshot, and while a cold segment is removed from the index. */
    pthread_mutex_t export_mutex;
    atomic_uint exports;                 /* The number of open checkpoints. */
    struct checkpoint_tight tight_packs; /* Guarded by export_mutex */

    pthread_mutex_t registry_mutex;
    struct tiers_reader *readers;
    struct engine_counters retired;  /* Summed counters of the closed readers */
    struct engine_counters counters; /* The mover's counters */
    _Atomic uint64_t cold_get_ms; /* When a client last read one key from the cold disk; 0: never */
    /* Counts of the background reads of keys that other nodes have reported as being read
     * (tiers/hints.h). These reads do not count as hits, but they affect placement. */
    _Atomic uint64_t hinted_reads, hinted_cold_reads;
};

/* Opens the engine like tiers_open. Tests may pass false for `mover_thread`: then no background
 * thread starts, the test calls mover_step to do the background work, and tiers_flush works on the
 * caller's thread. */
[[nodiscard]] int engine_open(const struct tiers_options *options, bool mover_thread,
                              struct tiers **ret_tiers, char *error_text, size_t error_text_size);

/* Checks the options, and fills in defaults. Returns 0 or TIERS_INVALID. Defined in open.c. */
[[nodiscard]] int engine_options_complete(struct tiers_options *options, char *error_text,
                                          size_t error_text_size);
/* Applies the budgets in `options`, and all sizes derived from them. The options must have passed
 * engine_options_complete. Only the hot tier's limit is left to hot_resize. Defined in open.c. */
void engine_budgets_set(struct tiers *tiers, const struct tiers_options *options);
/* Derives the limits of the hot tier and of unflushed bytes from hot_bytes and tiers->sizing. Leaves
 * the hot tier to hot_resize, too. Defined in open.c. */
void engine_limits_set(struct tiers *tiers);

/* Deducts the memory of the heat, of the warm tier's Bloom filters, and lent_bytes from the hot
 * tier's budget. Any thread may call this. Defined in open.c. */
void engine_memory_reserve(struct tiers *tiers);
/* Returns the most memory that the hot tier can lend: the limit for lent_bytes. Defined in open.c.
 */
uint64_t engine_memory_spare(struct tiers *tiers);

/* Returns the part of the warm tier's budget that the index may take. Values always get the rest,
 * however large the index is. */
static inline uint64_t engine_index_room(uint64_t budget_bytes)
{
    return budget_bytes / 4 * 3;
}

/* Lowers dirty_bytes_max towards dirty_bytes_wanted; call it after a flush, on any thread. */
void engine_dirty_limit_lower(struct tiers *tiers);

uint64_t engine_now_ms(const struct tiers *tiers);

/* Formats an event, and passes it to the on_event callback. Call this only on the mover's thread,
 * or inside tiers_open and tiers_close: callbacks must run nowhere else. */
void engine_event(const struct tiers *tiers, enum tiers_event_level level, const char *event,
                  const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Stops the engine for good: it returns TIERS_STOPPED from now on. Only the first call is reported.
 * Mover thread. */
void engine_fail(struct tiers *tiers, int error, const char *what);
/* Returns and clears this thread's record of which integrity check has failed, as text to append to
 * a log line. The text is empty unless `error` is TIERS_CORRUPT. */
struct damage_site engine_damage_site(int error);
/* Classifies the error that has stopped the engine, or has made tiers_open fail. */
enum tiers_finding engine_finding_of(const struct tiers *tiers, int error);

/* Records that everything up to `position` is durable, and calls on_durable. Runs on the mover's
 * thread. */
void engine_durable(struct tiers *tiers, const struct tiers_position *position);

/* Closes the generation that is taking writes, so that it can be flushed. A generation with records
 * is closed only if it is old enough, or if `force` is set. Runs on the mover's thread. */
[[nodiscard]] int engine_freeze(struct tiers *tiers, bool force);

/* Tells the profiler of an access to a key. `charge` is the memory size of the key's record. Any
 * thread may call this. */
static inline void engine_sample(const struct tiers *tiers, uint64_t key_hash, uint32_t charge,
                                 enum sample_kind kind)
{
    if (sampler_wants(tiers->sampler, key_hash)) {
        sampler_push(tiers->sampler, key_hash, charge + HOT_KEY_OVERHEAD_BYTES, kind);
    }
}

/* Whether keys of this heat are read too seldom to push others out of the hot tier. Any thread. */
static inline bool engine_seldom(const struct tiers *tiers, unsigned heat)
{
    return heat < atomic_load_explicit(&tiers->admit_heat_min, memory_order_relaxed);
}

/* Returns true if `key_len` is within the length limit for keys and range bounds. Any thread may
 * call this. */
static inline bool engine_key_fits(size_t key_len)
{
    return key_len <= TIERS_LONG_KEY_BYTES_MAX;
}

static inline bool engine_key_valid(enum tiers_space space, const void *key, size_t key_len)
{
    return (space == TIERS_SPACE_USER || space == TIERS_SPACE_SYSTEM) && key != NULL &&
           key_len >= 1 && engine_key_fits(key_len);
}

/* The present version of a key. If it does not exist, the other fields are zero. */
struct engine_current {
    bool exists;
    /* The key is marked as unreadable (tiers_hide), because its true state is unknown after disk
     * damage. */
    bool is_hidden;
    uint32_t value_len;
    uint64_t digest;
    struct tiers_meta meta;
    struct tiers_claims claims; /* The key's lease and lock; zeros if it has neither */
    /* What the look-up learned about the key's existing index entry. The key's next record carries
     * this, so that the flush need not look the entry up again. Set only by a look-up in the warm
     * tier, even if the key is absent. */
    struct record_former former;
    /* The fields of that entry's item that `former` has no room for. */
    struct cold_location location;
    uint8_t dictionary;
    /* The version's record if the hot tier or a preload has it, else NULL. Saves a second look-up.
     */
    const struct tiers_record *record;
    /* The version with its compressed value, if a preload has that instead of a record. The preload
     * owns it. */
    const struct tiers_packed *packed;
    /* The key's index entry if the applier itself has looked it up, else NULL. Valid until the
     * applier's next look-up. */
    const struct warm_item *item;
};

static inline struct engine_current engine_current_of(const struct warm_item *item)
{
    return (struct engine_current){.exists = true,
                                   .value_len = item->value_len,
                                   .digest = item->digest,
                                   .meta = item->meta,
                                   .claims = item->claims,
                                   .location = item->location,
                                   .dictionary = item->dictionary};
}

/* Makes a record from an index entry, for an observer of replaced versions. Returns NULL unless the
 * value is short, intact and in the warm tier. The caller releases the record. */
const struct tiers_record *engine_short_record(struct warm_read *read, const void *key,
                                               size_t key_len, const struct warm_item *item);
/* Like engine_short_record, but leaves the value compressed. Returns NULL unless the value is
 * in the warm tier as a short frame, and small enough for a dictionary. */
const struct tiers_packed *engine_short_packed(struct warm_read *read,
                                               const struct warm_item *item);

/* Looks up a key's current version in the hot tier. Returns its record or tombstone, which the
 * caller releases, or NULL if the hot tier lacks the key. */
const struct tiers_record *engine_current_held(struct tiers *tiers, uint64_t hash,
                                               enum tiers_space space, const void *key,
                                               size_t key_len, struct engine_current *ret_current);
/* Looks up a key's current version in the hot tier. Returns false if the hot tier does not know the
 * key. Only the applier may call this. */
bool engine_current_hot(struct tiers *tiers, uint64_t hash, enum tiers_space space, const void *key,
                        size_t key_len, struct engine_current *ret_current);
/* Looks up a key's current version in the open preloads. Returns false if no preload knows the key.
 * Only the applier may call this. Defined in preload.c. */
bool engine_preloaded(const struct tiers *tiers, uint64_t hash, enum tiers_space space,
                      const void *key, size_t key_len, struct engine_current *ret_current);
/* Tells the preloads that the record's key was written, so that their data about it is stale. */
void engine_preloaded_written(struct tiers *tiers, uint64_t hash,
                              const struct tiers_record *record);

/* Returns true if the engine can take more changes now. Unlike tiers_apply_ready, a false result
 * does not arrange a later call of the on_ready callback. */
bool engine_ready(struct tiers *tiers);

/* Opens a reader that counts no accesses and moves no values. Defined in reader.c. */
[[nodiscard]] int engine_reader_open_quiet(struct tiers *tiers, struct tiers_reader **ret_reader);
/* Opens a reader whose reads move values between tiers, but neither count as hits nor are reported
 * to other nodes (tiers/hints.h). Defined in reader.c. */
[[nodiscard]] int engine_reader_open_unlisted(struct tiers *tiers,
                                              struct tiers_reader **ret_reader);

/* Wakes the readers that await repairs. Any thread may call this. Defined in reader.c. */
void engine_readers_repair_tell(struct tiers *tiers);

/* Returns true if the heat statistics are worth saving or sending. Their size depends on the
 * budgets, not on the data. So they can be many times larger than a small store, which needs no
 * placement anyway. Any thread may call this. */
bool engine_heat_is_worth_copying(struct tiers *tiers);

/* Adds up the counters of all readers, open and closed, and of the mover. Any thread. */
void engine_counters_sum(struct tiers *tiers, struct tiers_stats *stats);

#endif
