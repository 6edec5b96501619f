/* Shared by the files of the reader: reader.c has the public functions, lookup.c the look-ups on
 * the reader's own thread, operation.c the slower ones, range.c ordered listings, touch.c
 * peeks and touches. Everything here belongs to the reader's thread,
 * except what a running job uses. */
#ifndef TIERS_READER_PRIVATE_H
#define TIERS_READER_PRIVATE_H

#include "engine.h"
#include "reader/pool.h"
#include "reader/range.h"
#include "tiers/observer.h"

struct query {
    enum tiers_space space;
    const void *key;
    size_t key_len;
    uint64_t hash;
    uint64_t ticket; /* From the miss in hot: see hot_admit */
    bool skips_hot;  /* Only for a quiet reader */
    bool awaits_repair;
    /* Only within a touch, whose look-ups share a snapshot. Its value may be of another version */
    const struct tiers_access *access;
};

/* What an operation waits for: a look-up in the warm tier, cold_segment_prepare, the cold disk, or a repair. */
enum stage { STAGE_WARM, STAGE_PREPARE, STAGE_COLD, STAGE_REPAIR };

/* A read in progress. The reader owns the memory. `read` is NULL after a cancel. While a thread of
 * the pool runs the job, only that thread uses `status`, `record` and `item`. */
struct operation {
    struct reader_job job;  /* First, so that a pointer to it also points to the operation */
    struct operation *next; /* In the list of free, completed or parked operations */
    struct tiers_reader *reader;
    struct tiers_read *read;
    struct query query; /* Its key points to `key` below */
    struct warm_item item;
    enum stage stage;
    size_t *n_taken; /* The reader's n_warm or n_cold, in which it counts; NULL: in neither */
    bool may_wait;   /* The caller blocks anyway, so the look-up may wait for a disk */
    bool quiet;      /* The reader was when it began */
    unsigned attempts;
    int status;
    struct tiers_record *record;
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
};

/* The reader counts the heat of this many hits together. By then the prefetched counters have
 * arrived from memory. The number is low because other threads do not see the heat before. */
#define READER_HEAT_HITS 4

struct tiers_reader {
    struct tiers *tiers;
    struct tiers_reader *next; /* In the list of all readers of the engine */
    struct tiers_reader *previous;
    struct warm_read *warm_read;
    struct cold_reader *cold_reader;
    int event_fd;
    bool quiet;          /* Counts no accesses and moves no values: for tiers_each and peeks */
    bool awaits_repairs; /* Others read it under registry_mutex */
    bool unlisted;       /* See reader_open_unlisted */
    uint64_t sample;     /* Pseudo-random number that selects the hits in hot that count as heat */
    unsigned sample_in;  /* Hits until the next selected one; 1: the next hit */
    unsigned n_heat_hits;
    uint64_t heat_hits[READER_HEAT_HITS]; /* Key hashes of selected hits that are not counted yet */
    unsigned residency_turn;
    enum tiers_tier tier; /* The tier that answered last, or had no room */
    struct {
        tiers_observer *tell; /* NULL: there is none */
        void *context;
        uint64_t random;
    } observer;
    struct reader_inbox inbox;
    struct operation *operations;
    struct operation *free;
    size_t n_used; /* Operations beyond this number were never touched */
    /* Operations that wait for the SSD, and for the cold disk. Each has read_depth_max of them */
    size_t n_warm, n_cold;
    struct operation *completed; /* Oldest first */
    struct operation **completed_tail;
    struct operation *parked; /* Those that wait for a repair. They count in n_cold */
    struct reader_ranges ranges;
    struct tiers_read touch; /* Of all reads that tiers_reader_touch begins */
    struct warm_residency residency;
    /* On cache lines of their own: this thread writes them at each read, others seldom read
     * them. */
    _Alignas(64) struct engine_counters counters;
};

static inline unsigned reader_random_next(uint64_t *state)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(*state >> 32);
}

static inline bool reader_observer_draw(struct tiers_reader *reader, unsigned one_in)
{
    return reader->observer.tell != NULL &&
           reader_random_next(&reader->observer.random) % one_in == 0;
}

/* Shows one in `one_in` hits to the observer. */
static inline void reader_observe(struct tiers_reader *reader, unsigned one_in,
                                  enum tiers_space space, const void *key, size_t key_len,
                                  enum tiers_tier tier)
{
    if (reader_observer_draw(reader, one_in) && space == TIERS_SPACE_USER) {
        tiers_reader_observer_tell(reader, &(struct tiers_observed){key, key_len, tier, 1});
    }
}

/* For those who await repairs, a sector that a working cold disk cannot read is damage, too. */
static inline bool reader_is_damage(const struct tiers_reader *reader, int status,
                                    bool awaits_repair)
{
    return status == TIERS_CORRUPT ||
           (status == TIERS_IO && awaits_repair &&
            !atomic_load(&cold_health_of(reader->tiers->cold)->suspended));
}

/* ---- reader/lookup.c ---- */

/* Looks the key up in hot, then in warm.
 *
 *   0               *ret_record holds a reference
 *   TIERS_PENDING   the query's ticket is set. *ret_stage says what is missing:
 *                   STAGE_COLD: the value, whose place is in *ret_item
 *                   STAGE_WARM: the whole warm look-up, which would have waited for a disk
 *                   STAGE_REPAIR: a good copy of the value of *ret_item
 *
 * With `may_wait` the look-up waits for the disk itself, and STAGE_WARM does not occur. */
int reader_lookup(struct tiers_reader *reader, struct query *query, bool may_wait,
                  const struct tiers_record **ret_record, struct warm_item *ret_item,
                  enum stage *ret_stage);

/* Counts the heat of the hits in heat_hits. */
void reader_heat_tell(struct tiers_reader *reader);

/* As tiers_reader_get, but a look-up may wait for a disk. */
int reader_get_waiting(struct tiers_reader *reader, enum tiers_space space, const void *key,
                       size_t key_len, struct tiers_read *read,
                       const struct tiers_record **ret_record);

/* Looks the key up in a snapshot of the warm tier. Any thread; counts nothing. 0: *ret_record is
 * set. TIERS_PENDING: the value is cold, and *ret_item has its place. TIERS_CORRUPT: the value of *ret_item is
 * damaged, or the index is, and *ret_item has zeros. */
int reader_warm_get(struct warm_read *snapshot, const struct query *query, bool prefetch,
                    struct tiers_record **ret_record, struct warm_item *ret_item);

/* In the reader's snapshot. Whether the look-up can go ahead without waiting for a disk, most likely. */
bool reader_warm_at_hand(struct tiers_reader *reader, const struct query *query);

/* Reports the damage that a look-up has met. 0: *ret_record is a good copy. TIERS_PENDING, only if the query awaits
 * repairs: see damage_await. TIERS_BUSY, TIERS_CORRUPT. */
int reader_damage_meet(struct tiers_reader *reader, const struct query *query,
                       const struct warm_item *item, const struct tiers_record **ret_record);

/* Handles an answer of the warm tier: counts it, and offers the record to hot. */
void reader_warm_answered(struct tiers_reader *reader, const struct query *query, int status,
                          const struct tiers_record *record);
/* The same for a value of the cold tier. Also offers it to the mover, if it is read often. */
void reader_cold_answered(struct tiers_reader *reader, const struct query *query,
                          const struct tiers_record *record, const struct cold_location *location);

/* Makes the record of a value from the warm or cold tier. Compares its digest with the one that the
 * index has kept since the write. A difference means damage: TIERS_CORRUPT. Any thread. */
int reader_record_make(const struct query *query, const struct warm_item *item, const void *value,
                       size_t value_len, struct tiers_record **ret_record);

/* ---- reader/operation.c ---- */

int reader_operations_make(struct tiers_reader *reader);
/* Waits for all operations in progress, without answering them. */
void reader_operations_close(struct tiers_reader *reader);

/* Continues after reader_lookup has returned TIERS_PENDING: takes a free operation and starts it.
 * Results as for tiers_reader_get. */
int reader_operation_begin(struct tiers_reader *reader, const struct query *query, enum stage stage,
                           const struct warm_item *item, bool may_wait, struct tiers_read *read,
                           const struct tiers_record **ret_record);

/* Answers completed operations. Starts the next step of those that need one. */
void reader_operations_complete(struct tiers_reader *reader);
/* The same, but first waits for the cold disk. For callers that block. */
void reader_operations_wait(struct tiers_reader *reader);

#endif
