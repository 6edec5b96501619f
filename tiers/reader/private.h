/* The internal types and functions of the reader. Its files are:
 *
 *   reader.c      opening, closing and other public functions
 *   lookup.c      look-ups on the reader's own thread
 *   operation.c   reads that wait for a disk
 *   record.c      the check of a value against the index
 *   range.c       ordered lists
 *   touch.c       peeks, which read a key without counting an access, and touches, which
 *                 count an access without returning the value
 *
 * Only the reader's thread may use this state, except for the parts that a job in the thread pool
 * works on.
 */
#ifndef TIERS_READER_PRIVATE_H
#define TIERS_READER_PRIVATE_H

#include "engine/engine.h"
#include "reader/pool.h"
#include "reader/range.h"
#include "tiers/observer.h"

struct reader_query {
    enum tiers_space space;
    const void *key;
    size_t key_len;
    uint64_t hash;
    /* The write counter that hot_get returned on a miss. hot_admit compares it, to refuse a value
     * that may have been overwritten since. */
    uint64_t ticket;
    bool skips_hot; /* Do not look in the hot tier. Allowed only while tiers_reader.quiet is set */
    bool awaits_repair;
    bool describes; /* The result may be a description (tiers/description.h) */
    /* Set only for a touch: the access that is being counted. Otherwise NULL. All look-ups of one
     * tiers_reader_touch call share a snapshot of the warm tier. access->value may belong to
     * another version of the key. */
    const struct tiers_access *access;
};

/* What a read in progress waits for: a look-up in the warm tier, a pool thread that makes a file of
 * the cold tier ready for reading, the read from that file, or the repair of a damaged value. */
enum reader_stage {
    READER_STAGE_WARM,
    READER_STAGE_PREPARE,
    READER_STAGE_COLD,
    READER_STAGE_REPAIR
};

/* A read in progress. The reader owns the memory. `read` is NULL after a cancel. While a thread of
 * the pool runs the job, only that thread uses `status`, `record` and `item`. */
struct reader_operation {
    struct reader_job job;
    struct reader_operation *next; /* In the list of free, completed or parked operations */
    struct tiers_reader *reader;
    struct tiers_read *read;
    struct reader_query query; /* query.key points to the array `key` below */
    struct warm_item item;
    enum reader_stage stage;
    /* The reader's counter that includes this operation (n_warm or n_cold), or NULL. */
    size_t *n_taken;
    bool may_wait; /* The caller blocks anyway, so the look-up may wait for a disk */
    bool quiet;    /* The value of reader->quiet when the operation began */
    unsigned attempts;
    int status;
    struct tiers_record *record;
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
};

/* The reader buffers this many sampled hits before it adds them to the shared access statistics
 * (the heat). By then the prefetched counters are in the processor's cache. The number is low
 * because other threads do not see buffered hits. */
#define READER_HEAT_HITS 4

struct tiers_reader {
    struct tiers *tiers;
    struct tiers_reader *next; /* In the list of all readers of the engine */
    struct tiers_reader *previous;
    struct warm_read *warm_read;
    struct cold_reader *cold_reader;
    int event_fd;
    /* Reads are not counted in the access statistics, and move no values between tiers. Used by
     * peeks, for example. */
    bool quiet;
    bool describes; /* Reads that begin now may result in a description */
    /* A read of a damaged value waits for its repair. Other threads read this flag under
     * registry_mutex. */
    bool awaits_repairs;
    /* This reader serves no client, but fetches values in the background. Its reads move values
     * between tiers, but are left out of the hit statistics. */
    bool unlisted;
    /* State of the random number generator that selects which hits in the hot tier are counted in
     * the access statistics. */
    uint64_t sample;
    /* Hits in the hot tier until the next one is counted in the access statistics; 1 means the very
     * next hit. */
    unsigned sample_in;
    unsigned n_heat_hits;
    uint64_t heat_hits[READER_HEAT_HITS]; /* Key hashes of selected hits that are not counted yet */
    unsigned residency_turn;
    enum tiers_tier tier; /* The tier that answered the last read, or refused it with TIERS_BUSY */
    struct {
        tiers_observer *tell;        /* The callback for sampled reads, or NULL */
        tiers_observer *tell_absent; /* The same for reads of absent keys */
        void *context;
        uint64_t random;
    } observer;
    struct reader_inbox inbox;
    struct reader_operation *operations;
    struct reader_operation *free;
    size_t n_used; /* Elements of `operations` from this index on have never been used */
    /* Operations that wait for the SSD, and for the cold disk. Each number is at most
     * read_depth_max */
    size_t n_warm, n_cold;
    /* Operations whose disk read or other wait has ended, and whose result is not yet handled.
     * Oldest first. */
    struct reader_operation *completed;
    struct reader_operation **completed_tail;
    struct reader_operation *parked; /* Operations that wait for a repair. They count in n_cold */
    struct reader_ranges ranges;
    struct tiers_read touch; /* The handle that all reads started by tiers_reader_touch share */
    struct warm_residency residency;
    /* The counters have their own cache lines, because this thread writes them at each read. Other
     * threads seldom read them. */
    alignas(64) struct engine_counters counters;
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

/* Reports a read of a user key to the observer callback, with a probability of 1/`one_in`. */
static inline void reader_observe(struct tiers_reader *reader, unsigned one_in,
                                  enum tiers_space space, const void *key, size_t key_len,
                                  enum tiers_tier tier)
{
    if (reader_observer_draw(reader, one_in) && space == TIERS_SPACE_USER) {
        tiers_reader_observer_tell(reader, &(struct tiers_observed){key, key_len, tier, 1});
    }
}

/* Whether `status` means that a value is damaged. For a read that can wait for a repair, an I/O
 * error counts too, unless the whole cold disk is suspended. */
static inline bool reader_is_damage(const struct tiers_reader *reader, int status,
                                    bool awaits_repair)
{
    return status == TIERS_CORRUPT ||
           (status == TIERS_IO && awaits_repair &&
            !atomic_load(&cold_health_of(reader->tiers->cold)->suspended));
}

/* ---- Look-ups on the reader's own thread (reader/lookup.c) ---- */

/* Looks the key up in the hot tier, and then in the warm tier. Returns:
 *
 *   0               *ret_record holds a reference
 *   TIERS_PENDING   the query's ticket is set. *ret_stage says what is missing:
 *                   READER_STAGE_COLD: the value, whose place is in *ret_item
 *                   READER_STAGE_WARM: the whole warm look-up, which would have waited for a disk
 *                   READER_STAGE_REPAIR: a good copy of the value of *ret_item
 *
 * With `may_wait` the look-up waits for the disk itself, and READER_STAGE_WARM does not occur. */
[[nodiscard]] int reader_lookup(struct tiers_reader *reader, struct reader_query *query,
                                bool may_wait, const struct tiers_record **ret_record,
                                struct warm_item *ret_item, enum reader_stage *ret_stage);

/* Adds the hits that are buffered in reader->heat_hits to the access statistics. */
void reader_heat_tell(struct tiers_reader *reader);

/* As tiers_reader_get, but a look-up may wait for a disk. */
[[nodiscard]] int reader_get_waiting(struct tiers_reader *reader, enum tiers_space space,
                                     const void *key, size_t key_len, struct tiers_read *read,
                                     const struct tiers_record **ret_record);

/* Looks the key up in a snapshot of the warm tier, without counting an access. Any thread.
 *
 *   0               *ret_record is set
 *   TIERS_PENDING   the value is cold, and *ret_item has its location
 *   TIERS_CORRUPT   the value of *ret_item is damaged, or the index if *ret_item is all zeros
 */
[[nodiscard]] int reader_warm_get(struct warm_read *snapshot, const struct reader_query *query,
                                  bool prefetch, struct tiers_record **ret_record,
                                  struct warm_item *ret_item);

/* Whether a look-up of the key in the reader's open snapshot will most likely not wait for the SSD.
 */
bool reader_warm_at_hand(struct tiers_reader *reader, const struct reader_query *query);

/* Reports the damage that a look-up has found. Returns 0 if a repaired copy is available in
 * *ret_record. Returns TIERS_PENDING if the caller should wait with damage_await; this happens only
 * with query->awaits_repair. Otherwise returns TIERS_BUSY or TIERS_CORRUPT. */
[[nodiscard]] int reader_damage_meet(struct tiers_reader *reader, const struct reader_query *query,
                                     const struct warm_item *item,
                                     const struct tiers_record **ret_record);

/* Does the bookkeeping after a look-up in the warm tier: counts the hit or miss, and offers the
 * record to the hot tier. */
void reader_warm_answered(struct tiers_reader *reader, const struct reader_query *query, int status,
                          const struct tiers_record *record);
/* Does the bookkeeping after a read from the cold tier: counts the hit, and offers the record to
 * the hot tier. If the placement policy agrees, also queues the record for a move to the warm tier.
 */
void reader_cold_answered(struct tiers_reader *reader, const struct reader_query *query,
                          const struct tiers_record *record, const struct cold_location *location);

/* ---- Checking a value (reader/record.c) ---- */

/* Makes the record of a value from the warm or cold tier. Compares the record's digest (the hash of
 * key, value and metadata) with the digest that the index has kept since the write. A difference
 * means damage: TIERS_CORRUPT. Any thread. */
[[nodiscard]] int reader_record_make(const struct reader_query *query, const struct warm_item *item,
                                     const void *value, size_t value_len,
                                     struct tiers_record **ret_record);

/* ---- Reads that wait for a disk (reader/operation.c) ---- */

[[nodiscard]] int reader_operations_make(struct tiers_reader *reader);
/* Waits for all operations in progress, without answering them. */
void reader_operations_close(struct tiers_reader *reader);

/* Continues after reader_lookup has returned TIERS_PENDING: takes a free operation and starts it.
 * Results as for tiers_reader_get. */
[[nodiscard]] int reader_operation_begin(struct tiers_reader *reader,
                                         const struct reader_query *query, enum reader_stage stage,
                                         const struct warm_item *item, bool may_wait,
                                         struct tiers_read *read,
                                         const struct tiers_record **ret_record);

/* Answers completed operations. Starts the next step of those that need one. */
void reader_operations_complete(struct tiers_reader *reader);
/* Waits for a cold read to complete, and then answers the completed operations. For callers that
 * block. */
void reader_operations_wait(struct tiers_reader *reader);

#endif
