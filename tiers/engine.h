/* Shared by the files of the engine: open.c, engine.c, preload.c, visit.c, reader/, mover/, profiler/ and
 * checkpoint/. Nobody else includes it, except tests.
 *
 * Locks, in the order in which they may be taken:
 *
 *   1. apply_mutex      held by the applier during a group, and by the mover while it freezes one
 *   2. the mutex of the damaged values (damage.h)
 *   3. the mover's mutex
 *   4. the mutex of the kept versions (keeping.h)
 *   5. position_mutex, registry_mutex, the profiler's mutex, and the locks inside hot, dirty
 *      and warm
 *
 * An eviction may take the mover's mutex (mover/passing.h). So no lock from 3 on is held around a call
 * that changes the hot tier, except for that tier's switch_mutex, which comes before 3.
 *
 * The turn of the mover and its deputy (mover/deputy.h) comes before all of these. No other lock is
 * held while a disk is read or written, with one exception: a look-up of the applier
 * holds apply_mutex, and may have to load a page of the LMDB file unless it was preloaded.
 */
#ifndef TIERS_ENGINE_H
#define TIERS_ENGINE_H

#include "cold/cold.h"
#include "heat/heat.h"
#include "hot/dirty.h"
#include "hot/hot.h"
#include "placement/rules.h"
#include "profiler/sampler.h"
#include "reader/residency.h"
#include "reader/vacancies.h"
#include "record/record.h"
#include "tiers/finding.h"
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
struct reader_pool;

/* Reads of the index that preloads have under way at a time. */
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

/* Adds to a counter. Only its owner may do so; any thread may read it. */
static inline void engine_count(_Atomic uint64_t *counter, uint64_t n)
{
    uint64_t before = atomic_load_explicit(counter, memory_order_relaxed);
    atomic_store_explicit(counter, before + n, memory_order_relaxed);
}

/* The options that tiers_resize changes. Any thread reads them. */
struct engine_budgets {
    _Atomic uint64_t hot_bytes, warm_bytes, flush_bytes, dirty_bytes_max;
    _Atomic uint64_t dirty_bytes_wanted; /* dirty_bytes_max falls to this, flush by flush */
};

struct tiers {
    /* As at opening, with defaults filled in: for sizes see `budgets`. Its strings are NULL: the caller
     * may have freed them */
    struct tiers_options options;
    struct engine_budgets budgets;
    _Atomic uint64_t kept_free_bytes; /* See tiers_room_keep */
    _Atomic uint64_t overhead_bytes;  /* Of the hot tier, for heat and filters */
    _Atomic uint64_t lent_bytes;      /* Of the hot tier, to compaction */
    _Atomic uint64_t loan_bytes;      /* See tiers_hot_loan_set */
    atomic_bool resized;              /* Set by tiers_resize, and cleared by the mover */
    atomic_bool may_have_runs;        /* They begin with compression */
    struct hot *hot;
    struct dirty *dirty;
    struct warm *warm;
    int cold_lock_fd; /* See owner_lock */
    struct cold *cold;
    struct heat *heat;
    struct damage *damage;
    struct kept *kept;
    struct mover *mover;
    struct fetcher *fetcher;
    struct fill *fill; /* The fetcher owns it */
    struct hints *hints;
    struct keep_warm *keep_warm;
    struct sampler *sampler;
    struct profiler *profiler;
    struct reader_pool *reader_pool;
    struct reader_pool *preload_pool;
    struct residency residency;

    pthread_mutex_t apply_mutex;
    struct tiers_position applying; /* Position of the open group; else the same as `applied` */
    uint64_t frozen_revision;       /* Later changes are in the active generation */
    struct warm_read *apply_read;
    struct warm_item apply_item;    /* The last one that it has found */
    struct tiers_preload *preloads; /* The open ones */
    size_t n_preloaded;             /* Keys and ranges in all of them */
    uint64_t written_ms; /* When the last group ended, if the active generation has keys */
    uint64_t flush_interval_busy_ms;
    struct vacancies vacancies;
    bool apply_group;
    bool
        covers_damage; /* The active generation does. A replay could not repeat that, so it is due at once */
    int apply_error; /* A group failed half-way: its generation must never be flushed */
    /* See tiers_apply_observe. NULL: nobody observes */
    void (*changed)(void *context, const struct tiers_record *record);
    void *changed_context;
    void (*former)(void *context,
                   const struct tiers_record *record); /* The same for former versions */
    void *former_context;
    bool wants_formers;                     /* See tiers_apply_want_formers */
    const struct engine_current *replacing; /* See tiers_apply_former */
    tiers_resized sized;
    void *sized_context;
    void (*key_changed)(void *context, const void *key, size_t key_len); /* tiers_observe_keys */
    void *key_changed_context;
    struct { /* See tiers_apply_observe_replaced */
        uint64_t revision_max;
        tiers_replaced call;
        void *context;
    } replaced;

    _Atomic uint64_t deletion; /* See tiers_revision_deleted */
    _Atomic uint64_t revision; /* Of `applied`, for readers without the mutex */

    pthread_mutex_t position_mutex;
    struct tiers_position applied;
    struct tiers_position durable;

    _Atomic enum tiers_finding cause;  /* Of a failure whose error does not tell it */
    _Atomic int stopped;               /* The error that stopped the engine, or 0 */
    atomic_bool no_space;              /* The last flush found the warm tier's disk or map full */
    atomic_bool hot_has_room;          /* Readers may admit keys that were read only once */
    _Atomic unsigned admit_heat_min;   /* Heat that a key needs to enter a full hot tier */
    _Atomic unsigned promote_heat_min; /* Heat from which readers offer cold values to the mover */
    _Atomic unsigned demote_heat_max;  /* For tiers_placement, as of the last decision */
    atomic_bool demoting;
    _Atomic unsigned deserving_rank; /* Rank that a cold value needs to push out any other */
    const struct tiers_rule *placement_rule;

    /* Held while the row of a cold segment is deleted, and while a checkpoint takes its snapshot. An open
     * checkpoint still reads all segments that its snapshot names. */
    pthread_mutex_t export_mutex;
    atomic_uint exports; /* Open checkpoints */

    pthread_mutex_t registry_mutex;
    struct tiers_reader *readers;
    struct engine_counters retired;  /* Sums of closed readers */
    struct engine_counters counters; /* The mover's */
    _Atomic uint64_t cold_get_ms; /* When a client last read one key from the cold disk; 0: never */
    /* The fetcher's reads for shared heat. They are no hits, but placement counts them */
    _Atomic uint64_t hinted_reads, hinted_cold_reads;
};

/* As tiers_open. Without a mover thread, a test calls mover_step to make background work happen,
 * and tiers_flush works on the caller's thread. */
int engine_open(const struct tiers_options *options, bool mover_thread, struct tiers **ret_tiers,
                char *error_text, size_t error_text_size);

/* In open.c. Checks the options and fills in defaults. 0 or TIERS_INVALID. */
int engine_options_complete(struct tiers_options *options, char *error_text,
                            size_t error_text_size);
/* In open.c. Puts the budgets of complete options into force, with all sizes that follow from them.
 * Only the limit of the hot tier is left to hot_resize. */
void engine_budgets_set(struct tiers *tiers, const struct tiers_options *options);

/* In open.c. Takes the memory of the heat, the warm tier's filters and lent_bytes from the hot tier. Any thread. */
void engine_memory_reserve(struct tiers *tiers);
/* In open.c. The most that lent_bytes may be. */
uint64_t engine_memory_spare(struct tiers *tiers);

/* What the index may take of the warm tier's budget. The rest is for values, however large the index is. */
static inline uint64_t engine_index_room(uint64_t budget_bytes)
{
    return budget_bytes / 4 * 3;
}

/* In resize.c. After a flush. Any thread. */
void engine_dirty_limit_lower(struct tiers *tiers);

uint64_t engine_now_ms(const struct tiers *tiers);

/* Only for the mover thread, tiers_open and tiers_close: callbacks run on no other thread. */
void engine_event(const struct tiers *tiers, enum tiers_event_level level, const char *event,
                  const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Stops the engine for good: it returns TIERS_STOPPED from now on. Only the first call is reported.
 * Mover thread. */
void engine_fail(struct tiers *tiers, int error, const char *what);
/* For the error that has stopped the engine, or its opening. */
enum tiers_finding engine_finding_of(const struct tiers *tiers, int error);

/* Everything up to `position` is durable now. Mover thread. */
void engine_durable(struct tiers *tiers, const struct tiers_position *position);

/* Closes the active generation if it is old enough; with `force`, at any age. Mover thread. */
int engine_freeze(struct tiers *tiers, bool force);

/* Tells the profiler of an access to a key. `charge` is that of its record. Any thread. */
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

/* Whether a key or a bound may be so long. Any thread. */
static inline bool engine_key_fits(const struct tiers *tiers, size_t key_len)
{
    return key_len <= TIERS_KEY_BYTES_MAX ||
           (tiers->options.long_keys && key_len <= TIERS_LONG_KEY_BYTES_MAX);
}

static inline bool engine_key_valid(const struct tiers *tiers, enum tiers_space space,
                                    const void *key, size_t key_len)
{
    return (space == TIERS_SPACE_USER || space == TIERS_SPACE_SYSTEM) && key != NULL &&
           key_len >= 1 && engine_key_fits(tiers, key_len);
}

/* The present version of a key. If it does not exist, the other fields are zero. */
struct engine_current {
    bool exists;
    bool is_hidden; /* By tiers_hide */
    uint32_t value_len;
    uint64_t digest;
    struct tiers_meta meta;
    struct tiers_claims claims;  /* Zeros: none */
    struct record_former former; /* Only from the warm tier, also for an absent key */
    /* If the hot tier or a preload has it; else NULL. It spares others a second look-up */
    const struct tiers_record *record;
    /* Only from the applier's own look-up, until its next one; else NULL */
    const struct warm_item *item;
};

static inline struct engine_current engine_current_of(const struct warm_item *item)
{
    return (struct engine_current){.exists = true,
                                   .value_len = item->value_len,
                                   .digest = item->digest,
                                   .meta = item->meta,
                                   .claims = item->claims};
}

/* For an observer of replaced versions: the record of an item with a short, sound inline value. Else NULL. */
const struct tiers_record *engine_short_record(struct warm_read *read, const void *key,
                                               size_t key_len, const struct warm_item *item);

/* For the applier. False: the hot tier does not know the key. */
bool engine_current_hot(struct tiers *tiers, uint64_t hash, enum tiers_space space, const void *key,
                        size_t key_len, struct engine_current *ret_current);
/* In preload.c, for the applier. False: no preload knows the key. */
bool engine_preloaded(const struct tiers *tiers, uint64_t hash, enum tiers_space space,
                      const void *key, size_t key_len, struct engine_current *ret_current);
/* The record's key was written: what preloads know of it is stale. */
void engine_preloaded_written(struct tiers *tiers, uint64_t hash,
                              const struct tiers_record *record);

/* As tiers_apply_ready, but does not ask for on_ready. */
bool engine_ready(struct tiers *tiers);

/* In reader.c. Opens a reader that counts no accesses and moves no values. */
int reader_open_quiet(struct tiers *tiers, struct tiers_reader **ret_reader);
/* In reader.c. Opens a reader whose reads move values, but count as no hits and share no heat. */
int reader_open_unlisted(struct tiers *tiers, struct tiers_reader **ret_reader);

/* In reader.c. Wakes the readers that await repairs. Any thread. */
void readers_repair_tell(struct tiers *tiers);

/* Whether to save or send the heat. Its size follows the budgets, so it can be many times that of a
 * small store, which has nothing to place. Any thread. */
bool engine_heat_is_worth_copying(struct tiers *tiers);

/* Adds up the counters of all readers, open and closed, and of the mover. Any thread. */
void engine_counters_sum(struct tiers *tiers, struct tiers_stats *stats);

#endif
