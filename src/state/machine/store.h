/* The engine, as commands change it. Each command takes a revision with its first change.
 *
 * Keys that end with a lease or at a time are found by rows in TIERS_SPACE_SYSTEM, which this module
 * keeps. The value of such a row is the user's key:
 *
 *   "K", lease, XXH3-128 of the key        keys of a lease: those that end with it or that it holds
 *   "X", expires_ms, XXH3-128 of the key   keys that end at that time
 *
 * Some commands are small, but touch many keys: ranges, the end of a lease, changes of services and of users.
 * From cluster version 2 on, each of them has a limit, and they count their work in keys. Once an entry has done
 * STORE_ENTRY_WORK, the remaining ones get STATE_POSTPONED. All nodes must count alike: other numbers need
 * another cluster version.
 *
 * Numbers in keys are big-endian, so that the rows are in their order. Functions return 0 or a
 * TIERS_ code, which is fatal. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_STORE_H
#define TIERKV_STATE_MACHINE_STORE_H

#include "state/command/command.h"
#include "state/machine/doubts.h"
#include "state/machine/state.h"

#define STORE_ENTRY_WORK 16384
#define STORE_WORK_BYTES 128 /* So many bytes of deleted keys count as one more key */

struct store {
    struct tiers *tiers;
    uint64_t revision;         /* The last one taken */
    uint64_t time_ms;          /* Of the present command, by the cluster's clock */
    bool taken;                /* The present command has taken it */
    uint64_t expires_first_ms; /* No key ends before */
    struct state_clock clock;
    bool bound;      /* Some key may have claims or an end. Before, no row has to be looked for */
    bool has_limits; /* The cluster version is 2 or higher */
    /* The cluster has no other member. Applying depends on it, so it follows from the log alone. */
    bool is_only_state;
    bool replays;     /* See state_replay_set */
    bool is_doubtful; /* The present command: its changes make their keys unreadable */
    struct doubts doubts;
    bool entry_is_doubtful;      /* It has guessed */
    bool has_swept;              /* The present entry has removed the lock delays that are over */
    size_t entry_work;           /* Of the present entry */
    size_t n_ended, ended_bytes; /* Keys that leases have given up in the present command */
};

/* First bytes of keys in TIERS_SPACE_SYSTEM. The cluster's keys begin with small letters. */
enum store_row {
    STORE_ROW_ACCESS = 'A', /* See access.h */
    STORE_ROW_DELAY = 'D',  /* See session.h */
    STORE_ROW_ORPHAN = 'O',
    STORE_ROW_ERASURE = 'E', /* See erasure_rows.h */
    STORE_ROW_LEASE_KEY = 'K',
    STORE_ROW_LEASE = 'L',
    STORE_ROW_NAMING = 'N',
    STORE_ROW_REQUESTS = 'R', /* See once.h */
    STORE_ROW_FORWARDED = 'F',
    STORE_ROW_FORGOTTEN = 'Q',
    STORE_ROW_RULE = 'U', /* See rule_rows.h */
    STORE_ROW_EXPIRES = 'X',
};

/* Takes note of a row at the start. False: it is not one of this module's. */
bool store_load(struct store *store, const struct tiers_row *row);
int store_clock_put(struct store *store, const struct state_clock *clock);
/* The cluster's clock at a Unix time. */
static inline uint64_t store_time(const struct store *store, uint64_t unix_ms)
{
    return unix_ms - (uint64_t)store->clock.unix_ahead_ms;
}
/* Begins an entry. */
static inline void store_entry(struct store *store)
{
    store->entry_work = 0;
    store->has_swept = store->entry_is_doubtful = false;
}
static inline bool store_entry_is_full(const struct store *store)
{
    return store->has_limits && store->entry_work >= STORE_ENTRY_WORK;
}
/* Begins a command. */
static inline void store_command(struct store *store)
{
    store->taken = store->is_doubtful = false;
    store->n_ended = store->ended_bytes = 0;
}
uint64_t store_revision(struct store *store);
/* The same, where damage hides whether the command changes anything. */
uint64_t store_revision_guess(struct store *store);

/* Whether a command goes on after this result of a look-up of a user key. */
static inline bool store_endures(const struct store *store, int error)
{
    return error == TIERS_CORRUPT && store->is_only_state;
}

/* Whether a salvage may have dropped the key that a replayed command met the first time. An absent key has revision 0. */
static inline bool store_may_have_lost(const struct store *store, uint64_t create_revision)
{
    return store->doubts.follows_salvage && store->replays && store->is_only_state &&
           (create_revision == 0 || create_revision >= store->doubts.salvage_revision);
}

/* A key with the claims that hold: a lease that is over holds no lock. */
struct store_key {
    bool exists;
    bool is_hidden; /* By damage, so nothing else is known */
    struct tiers_meta meta;
    struct tiers_claims claims;
    uint64_t former_holder; /* Its record names this lease, which is over; or 0 */
};
int store_look(struct store *store, const void *key, size_t key_len, struct store_key *ret_key);
int store_lease_exists(struct store *store, uint64_t lease, bool *ret_exists);

/* Puts a user key. `old`: what store_look has found; NULL: it has neither claims nor an end. */
int store_put(struct store *store, const struct command_op *op, uint64_t flags,
              const struct tiers_claims *claims, const struct store_key *old);
/* The same with all its metadata. Takes no revision. */
int store_put_meta(struct store *store, const struct command_op *op, const struct tiers_meta *meta,
                   const struct tiers_claims *claims, const struct store_key *old);
int store_delete(struct store *store, const void *key, size_t key_len, bool *ret_existed);

/* No release has written a longer one. Reindexing relies on that: see tiers/reindex.h. */
#define STORE_ROW_KEY_BYTES_MAX TIERS_KEY_BYTES_MAX

/* Rows in TIERS_SPACE_SYSTEM. They take no revision of their own. */
int store_row_put(struct store *store, const void *key, size_t key_len, const void *value,
                  size_t value_len);
int store_row_delete(struct store *store, const void *key, size_t key_len);
/* Notes that from now on keys may have claims or an end. */
int store_bind(struct store *store);

#define STORE_ROW_KEY_BYTES 25 /* Of a row that names a user's key */
void store_row_key(enum store_row row, uint64_t number, const void *key, size_t key_len,
                   unsigned char ret_key[static STORE_ROW_KEY_BYTES]);

/* Copies of keys. Begins as zeros. */
struct store_keys {
    unsigned char *bytes; /* u16 length, then the key, for each */
    size_t n, used, capacity;
};
void store_keys_free(struct store_keys *keys);
/* 0 or TIERS_NO_MEMORY. */
int store_keys_add(struct store_keys *keys, const void *key, size_t key_len);
/* Returns the key behind *at, which begins at 0, and moves *at. */
const void *store_keys_next(const struct store_keys *keys, size_t *at, size_t *ret_key_len);

#endif
