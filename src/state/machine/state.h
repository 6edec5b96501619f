/* The replicated state machine: applies committed log entries to the storage engine, and keeps
 * members, users, rules and services in memory. Only this module changes replicated data. A result
 * depends only on the state and the log entry.
 *
 * - The *Raft loop* is the one thread that applies entries.
 * - A *guard* is a condition of a transaction.
 * - A *reset* starts a new cluster with the data of one member.
 * - A *salvage* drops the unreadable keys of a damaged index.
 */
#ifndef TIERKV_STATE_MACHINE_STATE_H
#define TIERKV_STATE_MACHINE_STATE_H

#include "state/command/command.h"
#include "state/command/member.h"
#include "tiers/tiers.h"

#include <stddef.h>
#include <stdint.h>

#define STATE_MEMBERS_MAX 32 /* 16 in a log from before CLUSTER_VERSION_OF_MANY_MEMBERS */

struct command_view;
struct grants_registry;
struct catalog_registry;
struct published;
struct rules;
struct state;
struct tiers_shared;

/* Why a command was not carried out, or only in part. Every node computes the same status. */
enum state_status {
    STATE_REFUSED = 1,  /* A guard does not hold, or a lock is not free or not held */
    STATE_NO_LEASE,     /* There is no such lease */
    STATE_LEASE_EXISTS, /* A lease with this id exists already */
    STATE_TOO_MANY,     /* The command would touch too many keys: see COMMAND_RANGE_KEYS_MAX */
    STATE_MORE,      /* LEASE_END has handled only some keys; the leader repeats it for the rest */
    STATE_TOO_EARLY, /* Not all members know this command: see COMMAND_CLUSTER_VERSION */
    /* The command was skipped, usually because the earlier commands of its log entry have already
     * touched too many keys. The leader proposes it again. */
    STATE_POSTPONED,
    /* The request may have been executed before, but its result is gone: see deduplication.h. */
    STATE_FORGOTTEN,
    STATE_TOO_MANY_IDS, /* There is no room to remember the request id */
    STATE_IMPORTING,    /* An import is running, and blocks other writes: see state_import */
    /* A condition of the transaction depends on a key that disk damage has made unreadable. */
    STATE_HIDDEN,
};

struct state_result {
    int status;        /* 0, an enum state_status, or TIERS_BUSY if the member table is full */
    uint64_t revision; /* The store's revision after the command */
    union {
        uint32_t refused_at; /* If a transaction was refused: the index of the failed operation */
        uint32_t marks;      /* After a success with a client's request id: enum command_mark */
    };
    /* In a result that is saved under a request id: how many operations at the command's start hold
     * the id, the author and the note; 0 if unknown. */
    uint32_t n_leading;
    union {
        /* If a transaction was refused: the mod_revision of the failed operation's key. Other
         * commands have their own uses for it: see for example replica_rule_new(). */
        uint64_t present;
        /* With `marks`, after a change of users or roles: see state/grants/stamp.h */
        uint64_t grants_stamp;
    };
    /* The number of keys that each operation has changed, if the command is a transaction with a
     * delete; otherwise NULL. The caller frees the array. */
    uint32_t *counts;
    size_t n_counts;
};

/* Refuses a command; `refusal` is a value of that kind of command's own enum. Returns 0. */
static inline int state_refuse(struct state_result *result, uint64_t refusal)
{
    result->status = STATE_REFUSED;
    result->present = refusal;
    return 0;
}

#define STATE_LEASE_ENDS 1

struct state_lease {
    uint64_t id;
    uint64_t ttl_ms;
    /* The remaining time, as the leader last recorded it. 0 means that the lease has ended.
     * STATE_LEASE_ENDS means that it is ending, but still has keys. */
    uint64_t left_ms;
    bool deletes;      /* The keys that it has locked are deleted when it ends */
    bool is_session;   /* The lease is a Consul session: see COMMAND_LEASE_SESSION */
    uint64_t delay_ms; /* How long its keys cannot be locked after it ends */
    const void *text;  /* Description set by the lease's owner; valid during the callback */
    size_t text_len;
};

/* The last recorded reading of the cluster's clock, by which keys expire: see
 * replica/lease/expiry_clock.h. All zeros if none was recorded. */
struct state_clock {
    uint64_t time_ms;
    int64_t unix_ahead_ms;
    /* Id of the machine that took the reading, and its own clock at that moment. */
    uint64_t machine, machine_ms;
    uint64_t stepped_ms; /* The time_ms at which unix_ahead_ms last jumped; 0: never */
};

/* A request to erase earlier versions of the keys in [from, to): all versions that were replaced or
 * deleted up to `revision`. With to_len 0 there is no upper bound. The bounds are valid only during
 * the callback. COMMAND_ERASE takes no revision, and returns the serial in state_result.present. */
struct state_erasure {
    uint64_t serial; /* Erasures are numbered from 1 */
    uint64_t revision;
    const void *from, *to;
    size_t from_len, to_len;
};
typedef void (*state_erasure_visit)(void *context, const struct state_erasure *erasure);

/* The progress of a migration from another store: see import.h. All zeros if there never was one.
 */
struct state_import {
    /* While an import runs, other writes of keys are refused, and changes of keys are not reported
     * to the history or to watchers. */
    bool is_running;
    bool is_aborted;
    uint64_t run, number; /* Id of the current attempt, and the number of its last step */
    uint64_t began_ms;    /* Unix time at which the import began */
    /* The revision at which the import ended. Earlier versions of keys are recorded only from here
     * on. All keys up to this revision came from the other store. */
    uint64_t ended;
    /* Watchers must not resume from before this revision, because their revision may come from the
     * other store. */
    uint64_t floor;
    char source[COMMAND_IMPORT_SOURCE_BYTES_MAX + 1];
};

#define STATE_COPIES_MAX 64

/* A finished import of keys from another store, or export to one: see finished_copies.h. */
struct state_copy {
    /* The revisions at which this cluster and the other store had the same keys. */
    uint64_t revision, other_revision;
    uint64_t time_ms; /* Unix time at which the copy was recorded */
    char name[COMMAND_IMPORT_SOURCE_BYTES_MAX + 1];
};

struct state_copies {
    uint64_t n_changes; /* How often the list has changed in this process */
    size_t n;
    struct state_copy list[STATE_COPIES_MAX]; /* The newest first */
};

/* Creates the state machine, and loads its state from the engine, which the caller still owns.
 * Returns 0 or a TIERS_ code. TIERS_VERSION means that a later release has stored something that
 * this one does not know. */
int state_open(struct tiers *tiers, struct state **ret_state);
void state_close(struct state *state);

/* Callbacks and options by which other modules observe applied entries. Each may be NULL or false.
 */
struct state_hooks {
    void *context;
    /* Called when a lease is created, its remaining time is recorded, or it ends (left_ms is 0). */
    void (*lease)(void *context, const struct state_lease *lease);
    /* Called when the compacted revision advances, and once by state_hooks_set. Compaction removes
     * no version, but etcd clients are told that versions before `revision` are gone. */
    void (*compacted)(void *context, uint64_t revision);
    /* Called for each new erasure. state_erasures lists the earlier ones. */
    state_erasure_visit erased;
    /* Called after a command has succeeded. `number` is its position in the entry at `index`, and
     * `revision` is the store's revision after it. */
    void (*carried_out)(void *context, uint64_t index, uint32_t number,
                        const struct command_view *command, uint64_t revision);
    /* Called right after a user key is put or deleted. The record is borrowed, and `time_ms` is by
     * the cluster's clock. `is_unordered` means that the command does not list its keys, so the
     * changes of this revision are to be reported in key order. */
    void (*key_changed)(void *context, const struct tiers_record *record, uint64_t time_ms,
                        bool is_unordered);
    /* Called just before key_changed with the replaced version, if that version is in memory. */
    void (*key_replaced)(void *context, const struct tiers_record *former);
    /* Called before applying a log entry whose commands alone do not show which keys change (see
     * `outcome_needed` in struct state_effects). Called only if the flag `outcomes` is set. */
    void (*outcome_due)(void *context, uint64_t index);
    /* These three flags select the optional fields of struct state_effects that are filled in.
     * `outcomes` selects `outcome` and `outline`. `changes` and `formers` select the fields with
     * the same names. */
    bool outcomes;
    bool changes, formers;
};
void state_hooks_set(struct state *state, const struct state_hooks *hooks);

/* The effects of applying one log entry. They are valid until the next entry is applied. */
struct state_effects {
    uint64_t revision;    /* The store's revision after the entry */
    bool members_changed; /* The member table, the cluster id or the cluster version changed */
    bool import_changed;  /* An import has begun or ended */
    /* The entry was replayed after a restart, and disk damage hides what it originally changed: see
     * replay_doubts.h. */
    bool is_unknown;
    /* An encoded list of the changed keys and their metadata (command/outcome.h), which is stored
     * in the history of earlier versions. Filled in if state_hooks.outcomes is set; NULL if memory
     * ran out. */
    const void *outcome;
    size_t outcome_bytes;
    /* The entry's commands alone do not show which keys changed, so the history of earlier versions
     * needs `outcome`. */
    bool outcome_needed;
    /* A summary of the entry (command/outline.h), if state_hooks.outcomes is set. May be NULL. */
    const struct outline *outline;
    /* The new versions and tombstones of user keys in the order of the changes, if
     * state_hooks.changes is set. */
    const struct tiers_record *const *changes;
    size_t n_changes;
    /* Do not rely on `changes`: memory ran out, or there was damage, an import or a reset. */
    bool changes_lost;
    /* Some of the versions that the changes have replaced, if state_hooks.formers is set. Only
     * versions that were in memory can be included. */
    const struct tiers_record *const *formers;
    size_t n_formers;
    /* Roughly the memory that deleted keys take until they are flushed. Only commands that have
     * deleted several keys count. */
    uint64_t tombstone_bytes;
};

/* Applies one committed entry as one atomic group of the engine, under `index`. `results` receives
 * one result per command, in order, up to `n_results`; it may be NULL. Runs on the Raft loop.
 *
 * Returns 0 or a TIERS_ code, which is fatal. If the entry is damaged or has an unknown command,
 * the code is TIERS_CORRUPT, and nothing was applied. After other failures the group may stay open;
 * none of an open group becomes durable.
 */
int state_apply_entry(struct state *state, uint64_t index, const void *entry, size_t bytes,
                      struct state_result *results, size_t n_results,
                      struct state_effects *ret_effects);
/* Sets whether the next entries are a *replay*: clients may have received their results before a
 * restart.
 *
 * This matters only to the sole member of a cluster, which keeps serving with a damaged index. That
 * member allows puts and deletes of unreadable keys, and refuses conditions on them. In a replay,
 * such a refusal could undo an acknowledged write, so the rules of replay_doubts.h apply instead.
 */
void state_replay_set(struct state *state, bool replays);
/* Tells the state machine that a salvage has just dropped unreadable keys. Call it before the log
 * is replayed. A key that is absent, or was created since the salvage, may be one of the dropped
 * keys. So the replay treats the result of a condition on such a key as unknown. */
void state_salvage_follow(struct state *state);
/* Returns the log index at which the last salvage dropped unreadable keys, or 0 if there was no
 * salvage. Applying the log up to that index would give a different state. */
uint64_t state_salvaged(const struct state *state);
/* Preloading reads index pages ahead, so that applying does not wait for the SSD: see preload.h. It
 * changes no result. Call these functions on the Raft loop, but not while an entry is applied.
 *
 * - state_preload_run returns true if no read is pending. Otherwise the engine will call on_ready.
 * - state_preloaded returns the index of the last announced entry.
 * - state_preload_entry announces a committed entry, whose bytes must stay valid until it is
 *   applied. Pass NULL for an entry without commands. No read may be pending. Returns true if the
 *   next entry may be announced, too.
 * - state_preload_progress returns 0 if no read is pending, or else a number that changes as long
 *   as the disk answers.
 */
bool state_preload_run(struct state *state);
uint64_t state_preloaded(const struct state *state);
bool state_preload_entry(struct state *state, uint64_t index, const void *entry, size_t bytes);
uint64_t state_preload_progress(const struct state *state);

/* state_ranges_preload preloads ranges for a module that scans the engine on the Raft loop. The
 * callback `announce` names the ranges, as in tiers/preload.h. Returns true once they are in
 * memory; otherwise call it again later. */
enum state_reader {
    STATE_READER_LOCKS,
    STATE_READER_ORPHANS,
    STATE_READER_DELETE_COUNTS,
    STATE_READER_DELETE_STEPS,
    STATE_READERS
};
bool state_ranges_preload(struct state *state, enum state_reader reader,
                          void (*announce)(void *context, struct tiers_preload *preload),
                          void *context);

/* Frees the last entry's state_effects now, rather than when the next entry is applied. Runs on the
 * Raft loop. */
void state_effects_release(struct state *state);

/* Moves the applied index past an entry without commands, such as a Raft barrier or configuration.
 * Runs on the Raft loop. */
int state_apply_empty(struct state *state, uint64_t index);
/* Whether the entry has a COMMAND_MEMBER_SET for `raft_id`. *ret_member gets the member from the
 * last such command. Call it on the Raft loop, but not while an entry is applied. */
bool state_entry_member(struct state *state, const void *entry, size_t bytes, uint64_t raft_id,
                        struct command_member *ret_member);

/* Returns the members, sorted by Raft id. The array is valid until the next entry is applied. Only
 * the Raft loop may use it. */
const struct command_member *state_members(const struct state *state, size_t *ret_n);
const struct command_member *state_member_find(const struct state *state, uint64_t raft_id);
uint64_t state_cluster_id(const struct state *state); /* 0 until the cluster is initialised */
/* Returns the cluster id before the last reset, or 0 if there was no reset. */
uint64_t state_cluster_id_before(const struct state *state);
/* Whether the last reset of the cluster skipped `revision`, so that any write with that revision is
 * lost. If so, *ret_oldest gets the first revision after the reset. Do not call it while an entry
 * is applied. */
bool state_revision_is_lost(struct state *state, uint64_t revision, uint64_t *ret_oldest);
/* Returns the cluster version, which decides which commands may be used: see
 * COMMAND_CLUSTER_VERSION. */
unsigned state_cluster_version(const struct state *state);
/* These three getters return pointers that are valid as long as the state. Only the Raft loop may
 * use them. */
const struct state_clock *state_clock(const struct state *state);
const struct state_import *state_import(const struct state *state);
const struct state_copies *state_copies(const struct state *state);
/* Returns the dictionary of packed puts, or NULL. It is valid until the next entry is applied. */
struct tiers_shared *state_dictionary(const struct state *state);
/* Whether the command's request id is already remembered, so that applying the command would change
 * nothing. The command must have an id. Runs on the Raft loop. */
bool state_is_repetition(struct state *state, const struct command_view *command);
/* Returns the most members that the current cluster version allows. */
size_t state_members_max(const struct state *state);

/* Calls `visit` for the most recent erasures, the oldest first. May wait for the disk. Returns 0 or
 * a TIERS_ code. */
int state_erasures(struct state *state, state_erasure_visit visit, void *context);

/* Returns a counter that grows with each change of users, roles or rules. Runs on the Raft loop. */
uint64_t state_policy_version(const struct state *state);
/* Returns the current rules, which are valid until the next entry is applied. Runs on the Raft
 * loop. */
const struct rules *state_rules(const struct state *state);
/* Return the handles through which any thread reads users and roles, rules (with rules_renew), and
 * services. The handles are valid as long as the state. */
struct grants_registry *state_grants(const struct state *state);
struct published *state_rules_published(struct state *state);
struct catalog_registry *state_catalog(const struct state *state);

/* The functions below let the leader list leases and expiring keys. Call them on the Raft loop, but
 * not while an entry is applied. A `visit` callback returns 0 to continue. The functions return the
 * last result of `visit`, or a TIERS_ code. */
typedef int (*state_lease_visit)(void *context, const struct state_lease *lease);
typedef int (*state_key_visit)(void *context, const void *key, size_t key_len);
typedef int (*state_expiring_visit)(void *context, const void *key, size_t key_len,
                                    uint64_t mod_revision, uint64_t expires_ms);
int state_leases(struct state *state, state_lease_visit visit, void *context);
/* Calls `visit` for one lease. Returns TIERS_NOT_FOUND if the lease does not exist. */
int state_lease_find(struct state *state, uint64_t lease, state_lease_visit visit, void *context);
/* Calls `visit` for each key that is attached to the lease or locked by it. */
int state_lease_keys(struct state *state, uint64_t lease, state_key_visit visit, void *context);
/* Preloads the rows for state_lease_find, and for state_lease_keys up to `keys_max` keys. If
 * `lease` is 0, preloads for state_leases. If it returns false, call it again after the engine's
 * on_ready. */
bool state_leases_preload(struct state *state, uint64_t lease, size_t keys_max);
/* Returns a lower bound of the expiry times of all keys. */
uint64_t state_expires_first_ms(const struct state *state);
/* Preloads the rows for state_expiring. If it returns false, call it again after the engine's
 * on_ready. A repeated call lowers *until_ms to the value of the first call. */
bool state_expiring_preload(struct state *state, uint64_t *until_ms, size_t n_max);
/* Calls `visit` for at most `n_max` keys that expire by `until_ms`, the earliest first. The leader
 * builds a COMMAND_EXPIRE from them. */
int state_expiring(struct state *state, uint64_t until_ms, size_t n_max, state_expiring_visit visit,
                   void *context);

#endif
