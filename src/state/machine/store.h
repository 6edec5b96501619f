/* The layer through which commands read and change the engine. A command takes a revision with its
 * first change. The exception is a write of a system row, which by itself takes no revision.
 *
 * This module keeps two secondary indexes as rows in TIERS_SPACE_SYSTEM. The value of each row is
 * the user key. Numbers in row keys are big-endian, so that the rows sort by them.
 *
 *   "K", lease, XXH3-128 of the key        keys that are attached to the lease, or locked by it
 *   "X", expires_ms, XXH3-128 of the key   keys that expire at that time
 *
 * Some commands are small, but touch many keys: ranges, the end of a lease, changes of services and
 * of users. From cluster version 2 on, each of them has a limit, and counts its *work* in keys.
 * Once an entry's work reaches STORE_ENTRY_WORK, its remaining commands of these kinds get
 * STATE_POSTPONED. All nodes must count alike, so changing the numbers needs a new cluster version.
 *
 * Functions return 0 or a TIERS_ code, which is fatal. They run on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_STORE_H
#define TIERKV_STATE_MACHINE_STORE_H

#include "base/bytes.h"
#include "state/command/codec.h"
#include "state/command/command.h"
#include "state/machine/replay_doubts.h"
#include "state/machine/state.h"

#define STORE_ENTRY_WORK 16384
/* For the limit STORE_ENTRY_WORK, long keys cost extra: each this many bytes of deleted keys count
 * as one more key. */
#define STORE_WORK_BYTES 128
/* Roughly the memory of a tombstone in the engine, without its key. */
#define STORE_TOMBSTONE_BYTES 160

struct store {
    struct tiers *tiers;
    uint64_t revision;         /* The latest revision */
    uint64_t time_ms;          /* Time of the current command, by the cluster's clock */
    bool taken;                /* The current command has already advanced `revision` */
    uint64_t expires_first_ms; /* No key expires before this time */
    struct state_clock clock;
    struct tiers_shared *dictionary; /* Of packed puts, or NULL: see dictionary_row.h */
    /* Some key may have a lease, a lock or an expiry time. While this is false, writes can skip the
     * secondary indexes. */
    bool bound;
    bool has_limits; /* Work limits apply: the cluster version is 2 or higher */
    /* No transaction sees an expired key, and nothing revives a lease whose end has begun: the
     * cluster version is 7 or higher. */
    bool ends_are_final;
    /* A put without flags keeps the key's format flags: the cluster version is 7 or higher. */
    bool keeps_format_flags;
    /* The catalog's index for DNS has a limit: the cluster version is 7 or higher. */
    bool limits_dns;
    /* A check's output may change without its status: the cluster version is 8 or higher. */
    bool renews_outputs;
    /* The cluster has exactly one member. Results of commands depend on this flag, so it must be
     * derived from the log alone. */
    bool is_only_state;
    bool replays; /* Entries are being replayed after a restart: see state_replay_set */
    /* The current command is being replayed, and disk damage hides whether it originally succeeded.
     * The keys that it would change are marked as unreadable instead: see replay_doubts.h. */
    bool is_doubtful;
    struct replay_doubts doubts;
    /* Damage hides whether some replayed command of this log entry originally changed anything. */
    bool entry_is_doubtful;
    /* The current log entry has already cleaned up the expired rows of type STORE_ROW_DELAY. */
    bool has_swept;
    size_t entry_work; /* Work of the current entry so far, in keys */
    /* Number and total length of the keys of the leases that the current command has ended. */
    size_t n_ended, ended_bytes;
    /* The user keys that the current command has deleted, and the memory of all its tombstones. */
    size_t n_deleted, tombstone_bytes;
};

/* The first byte of a key in TIERS_SPACE_SYSTEM gives the type of the row. Rows about the cluster
 * itself begin with lower-case letters instead. */
enum store_row {
    STORE_ROW_ACCESS = 'A', /* Users and roles: see access.h */
    /* Lock delays, in which an ended session's locks cannot be acquired: see session.h. */
    STORE_ROW_DELAY = 'D',
    STORE_ROW_ORPHAN = 'O',
    STORE_ROW_ERASURE = 'E', /* Erasures of earlier versions: see erasure_rows.h */
    STORE_ROW_LEASE_KEY = 'K',
    STORE_ROW_LEASE = 'L',
    STORE_ROW_CATALOG = 'N',
    STORE_ROW_REQUESTS = 'R', /* Saved results of requests: see deduplication.h */
    STORE_ROW_FORWARDED = 'F',
    STORE_ROW_FORGOTTEN = 'Q',
    STORE_ROW_RULE = 'U', /* Rules for prefixes: see rule_rows.h */
    STORE_ROW_EXPIRES = 'X',
};

/* Loads a system row at start-up. Returns false if the row does not belong to this module. */
bool store_load(struct store *store, const struct tiers_row *row);
int store_clock_put(struct store *store, const struct state_clock *clock);
/* Converts a Unix time to the cluster's clock. */
static inline uint64_t store_time(const struct store *store, uint64_t unix_ms)
{
    return unix_ms - (uint64_t)store->clock.unix_ahead_ms;
}
/* Resets the per-entry fields before a log entry is applied. */
static inline void store_entry(struct store *store)
{
    store->entry_work = 0;
    store->has_swept = store->entry_is_doubtful = false;
}
static inline bool store_entry_is_full(const struct store *store)
{
    return store->has_limits && store->entry_work >= STORE_ENTRY_WORK;
}
/* Resets the per-command fields before a command is applied. */
static inline void store_command(struct store *store)
{
    store->taken = store->is_doubtful = false;
    store->n_ended = store->ended_bytes = 0;
    store->n_deleted = store->tombstone_bytes = 0;
}
/* Returns the revision of the current command. The command's first call takes the next revision. */
uint64_t store_revision(struct store *store);
/* Like store_revision, for when disk damage makes it unknown whether the command changes a key.
 * During a replay of the log, it also records that later revisions may be one higher than in the
 * first execution: see replay_doubts.h. */
uint64_t store_revision_guess(struct store *store);

/* Whether a command may continue although a read has failed with `error`. Only the sole member of a
 * cluster continues, and only after damage. */
static inline bool store_tolerates(const struct store *store, int error)
{
    return error == TIERS_CORRUPT && store->is_only_state;
}

/* A salvage drops the unreadable keys of a damaged index, and the log is then replayed. During that
 * replay, returns true if a key may be among the dropped ones, so that a command may originally
 * have seen another version of it. Pass the key's create revision, or 0 if it is absent. */
static inline bool store_may_have_lost(const struct store *store, uint64_t create_revision)
{
    return store->doubts.follows_salvage && store->replays && store->is_only_state &&
           (create_revision == 0 || create_revision >= store->doubts.salvage_revision);
}

/* The result of store_look. `claims` has the key's lease and lock, but omits a lock whose holder
 * has ended. */
struct store_key {
    bool exists;
    bool is_hidden; /* Damage makes the key unreadable, so the other fields are unknown */
    struct tiers_meta meta;
    struct tiers_claims claims;
    /* An ended lease that the key's record still names as the holder of its lock; 0 if there is
     * none. */
    uint64_t former_holder;
};
int store_look(struct store *store, const void *key, size_t key_len, struct store_key *ret_key);
int store_lease_exists(struct store *store, uint64_t lease, bool *ret_exists);

/* Puts a user key. `old` is the result of store_look for the key. It may be NULL if the key has no
 * lease, lock or expiry time. */
int store_put(struct store *store, const struct command_op *op, uint64_t flags,
              const struct tiers_claims *claims, const struct store_key *old);
/* Like store_put, but the caller supplies all metadata. Takes no revision. */
int store_put_meta(struct store *store, const struct command_op *op, const struct tiers_meta *meta,
                   const struct tiers_claims *claims, const struct store_key *old);
int store_delete(struct store *store, const void *key, size_t key_len, bool *ret_existed);
/* Like store_delete, for callers to whom it does not matter whether the key existed. */
static inline int store_discard(struct store *store, const void *key, size_t key_len)
{
    bool existed;
    return store_delete(store, key, key_len, &existed);
}

/* The longest key of a system row. No release has written a longer key, and reindexing relies on
 * that: see tiers/reindex.h. */
#define STORE_ROW_KEY_BYTES_MAX TIERS_KEY_BYTES_MAX

/* Write or delete a row in TIERS_SPACE_SYSTEM. Neither function takes a revision. */
int store_row_put(struct store *store, const void *key, size_t key_len, const void *value,
                  size_t value_len);
int store_row_delete(struct store *store, const void *key, size_t key_len);
/* Sets store->bound, and records it in the state. Call it before a key gets a lease, a lock or an
 * expiry time. */
int store_bind(struct store *store);

/* Calls `visit` for all rows of one type, as tiers_scan does. */
int store_rows_scan(struct store *store, enum store_row row,
                    int (*visit)(void *context, const struct tiers_row *row), void *context);

static inline bool store_row_is(const struct tiers_row *row, const char *key)
{
    return row->key_len == strlen(key) && memcmp(row->key, key, row->key_len) == 0;
}

/* A row's type and a number: the whole key of a lease, an erasure or a log entry's results, or the
 * prefix of the rows that list user keys. */
struct store_head {
    unsigned char bytes[1 + COMMAND_ID_BYTES];
};
static inline struct store_head store_head_of(enum store_row row, uint64_t number)
{
    struct store_head head = {{(unsigned char)row}};
    bytes_big_endian_put(head.bytes + 1, number, COMMAND_ID_BYTES);
    return head;
}
/* Write or delete the row whose whole key is store_head_of(row, number). */
int store_numbered_put(struct store *store, enum store_row row, uint64_t number, const void *value,
                       size_t value_len);
int store_numbered_delete(struct store *store, enum store_row row, uint64_t number);

#define STORE_ROW_KEY_BYTES 25 /* Size of a row key made of type, number and a user key's hash */
void store_row_key(enum store_row row, uint64_t number, const void *key, size_t key_len,
                   unsigned char ret_key[static STORE_ROW_KEY_BYTES]);
/* Write or delete the row that lists a user key under `number`, such as a lease or a time. */
int store_list(struct store *store, enum store_row row, uint64_t number, const void *key,
               size_t key_len);
int store_unlist(struct store *store, enum store_row row, uint64_t number, const void *key,
                 size_t key_len);

/* A growing list of copied keys. Initialise it with zeros. */
struct store_keys {
    unsigned char *bytes; /* For each key: its length as u16, then its bytes */
    size_t n, used, capacity;
};
void store_keys_free(struct store_keys *keys);
/* Appends a copy of the key. Returns 0 or TIERS_NO_MEMORY. */
int store_keys_add(struct store_keys *keys, const void *key, size_t key_len);
/* Advances *key, which starts as zeros, to the next key. Returns false if there is none. */
bool store_keys_next(const struct store_keys *keys, struct tiers_key *key);

#endif
