/* The replicated state machine: the engine, and the member table in memory. Only this module changes
 * replicated data. A result depends only on the state and the log entry. */
#ifndef TIERKV_STATE_MACHINE_STATE_H
#define TIERKV_STATE_MACHINE_STATE_H

#include "state/command/command.h"
#include "state/command/member.h"
#include "tiers/tiers.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STATE_MEMBERS_MAX 32 /* While nodes of release 0.1 may be members: 16 */

struct command_view;
struct grants_registry;
struct naming_registry;
struct published;
struct rules;
struct state;

/* Why a command has changed nothing. The same on every node. */
enum state_status {
    STATE_REFUSED = 1,  /* A guard does not hold, or a lock is not free or not held */
    STATE_NO_LEASE,     /* There is no such lease */
    STATE_LEASE_EXISTS, /* The id is taken */
    STATE_TOO_MANY,     /* It would touch too many keys: see COMMAND_RANGE_KEYS_MAX */
    STATE_MORE,         /* LEASE_END: has ended many keys; the leader repeats it for the others */
    STATE_TOO_EARLY,    /* Not all members know this command: see COMMAND_CLUSTER_VERSION */
    STATE_POSTPONED,    /* The entry has done enough work; the leader proposes the command again */
    STATE_FORGOTTEN,    /* An earlier command with its id may have been carried out: see once.h */
    STATE_TOO_MANY_IDS, /* Its id could not be remembered */
    STATE_IMPORTING,    /* Only the import may write keys: see state_import */
    STATE_HIDDEN,       /* Its condition needs an unreadable key: see state_replay_set */
};

struct state_result {
    int status;        /* 0; enum state_status; or TIERS_BUSY: the member table is full */
    uint64_t revision; /* The store's revision after the command */
    /* Of a transaction that was refused: the operation, from 0, and the mod_revision of its key.
     * After a success with a client's id: enum command_mark, and `present` as replica_grant_new() says */
    uint32_t refused_at;
    uint32_t n_leading; /* Only of a saved result: operations before the guards; 0: not known */
    uint64_t present;
    /* Of a transaction that deletes: for each operation, how many keys it has changed. From malloc;
     * it belongs to the caller. Else NULL */
    uint32_t *counts;
    size_t n_counts;
};

#define STATE_LEASE_ENDS 1

struct state_lease {
    uint64_t id;
    uint64_t ttl_ms;
    /* When the leader last noted it. 0: the lease is over. STATE_LEASE_ENDS: some of its keys are yet
     * to end */
    uint64_t left_ms;
    bool deletes;      /* The keys that it holds end, too */
    bool is_session;   /* See COMMAND_LEASE_SESSION */
    uint64_t delay_ms; /* Its lock delay */
    const void *text;  /* The owner's; valid during the call */
    size_t text_len;
};

/* The last note of the clock by which keys end: see replica/lease/expiry_clock.h. Zeros: there is none. */
struct state_clock {
    uint64_t time_ms;
    int64_t unix_ahead_ms;
    uint64_t machine, machine_ms; /* Where it was written, and that machine's clock then */
};

/* The versions of the keys from `from` on and before `to` that were replaced or deleted by that revision are to be
 * erased. to_len 0: there is no end. The keys are valid during the call that gets them. The command takes no
 * revision, and `present` of its result is the serial. */
struct state_erasure {
    uint64_t serial; /* From 1 on */
    uint64_t revision;
    const void *from, *to;
    size_t from_len, to_len;
};
typedef void (*state_erasure_visit)(void *context, const struct state_erasure *erasure);

/* Moves from another store: see import.h. Zeros: there was none. */
struct state_import {
    /* Then other writes of keys are refused, and no change of a key is told to the history or to watchers */
    bool is_running;
    bool is_aborted;
    uint64_t run, number; /* Of the last step */
    uint64_t began_ms;    /* A Unix time */
    uint64_t ended; /* All keys up to this revision came from the source. The history begins here */
    uint64_t floor; /* A watcher before this revision may know another store's past */
    char source[COMMAND_IMPORT_SOURCE_BYTES_MAX + 1];
};

#define STATE_COPIES_MAX 64

/* A finished copy from or to another store: see copies.h. */
struct state_copy {
    uint64_t revision, other_revision; /* At these the cluster and that store had the same keys */
    uint64_t time_ms;                  /* A Unix time */
    char name[COMMAND_IMPORT_SOURCE_BYTES_MAX + 1];
};

struct state_copies {
    uint64_t n_changes; /* In this process */
    size_t n;
    struct state_copy list[STATE_COPIES_MAX]; /* The newest first */
};

/* Loads the member table and the cluster id from the engine, which stays the caller's. 0 or a
 * TIERS_ code. TIERS_VERSION: a later version of the program has stored something that this one
 * does not know. */
int state_open(struct tiers *tiers, struct state **ret_state);
void state_close(struct state *state);

/* What others want to know of each entry. All may be NULL or false. */
struct state_hooks {
    void *context;
    /* A lease was set, its remaining time was noted, or it ended (left_ms is 0). */
    void (*lease)(void *context, const struct state_lease *lease);
    /* A client has asked to remove earlier versions. None is removed, but those before this revision count
     * as such for the clients that know compactions. Called at once, too */
    void (*compacted)(void *context, uint64_t revision);
    /* An erasure was noted. state_erasures has earlier ones */
    state_erasure_visit erased;
    /* A command was carried out: the `number`-th of the entry. `revision` is the store's after it */
    void (*carried_out)(void *context, uint64_t index, uint32_t number,
                        const struct command_view *command, uint64_t revision);
    /* A user's key was put or deleted just now, at that time of the cluster's clock. The record is borrowed.
     * `is_unordered`: no operation names the keys of this revision, so they are told in their own order */
    void (*key_changed)(void *context, const struct tiers_record *record, uint64_t time_ms,
                        bool is_unordered);
    /* Just before that, if the version that it replaces is in memory */
    void (*key_replaced)(void *context, const struct tiers_record *former);
    /* With `outcomes`: this entry is about to be applied, and will have `outcome_needed` */
    void (*outcome_due)(void *context, uint64_t index);
    bool outcomes; /* See state_effects */
    bool changes, formers;
};
void state_hooks_set(struct state *state, const struct state_hooks *hooks);

/* What an entry has done. Valid until the next one is applied. */
struct state_effects {
    uint64_t revision;    /* The store's after the entry */
    bool members_changed; /* The member table, the cluster id or the cluster version */
    bool import_changed;  /* An import has begun or ended */
    bool is_unknown;      /* A replay could not tell what it had changed: see doubts.h */
    /* If wanted: see command/outcome.h. NULL: there was no memory */
    const void *outcome;
    size_t outcome_bytes;
    bool outcome_needed;           /* The history cannot go on without it */
    const struct outline *outline; /* With outcomes: see command/outline.h. May be NULL */
    /* If wanted: the new versions of user keys in the order of the changes, with tombstones */
    const struct tiers_record *const *changes;
    size_t n_changes;
    bool changes_lost; /* There was no memory for all of them */
    /* If wanted: some of the versions that they have replaced, as far as those were in memory */
    const struct tiers_record *const *formers;
    size_t n_formers;
};

/* Raft loop. Applies one committed entry as one group under `index`. `results` receives one result
 * per command, in order, up to `n_results`; it may be NULL.
 *
 * 0, or a TIERS_ code; all are fatal. TIERS_CORRUPT: the entry is damaged or has an unknown
 * command, and nothing was applied. After another code the group may stay open; none of it becomes
 * durable. */
int state_apply_entry(struct state *state, uint64_t index, const void *entry, size_t bytes,
                      struct state_result *results, size_t n_results,
                      struct state_effects *ret_effects);
/* Tells whether the next entries may have been answered before a restart.
 *
 * A sole member goes on beside damage in its index: it puts and deletes the unreadable keys, and refuses conditions on
 * them. In a replay such a refusal could take back an acknowledged write, so it goes by doubts.h. */
void state_replay_set(struct state *state, bool replays);
/* Before a replay on a state from which a salvage has just dropped keys. It then doubts each key that is absent or new. */
void state_salvage_follow(struct state *state);
/* The index at which the last salvage has changed the state; 0: none has. The entries up to it lead to another state. */
uint64_t state_salvaged(const struct state *state);
/* Raft loop, but not while an entry is applied. These keep applying from waiting for the SSD: see preload.h.
 * They change no result.
 *
 * state_preload_run: true if nothing is being read. False: the engine will call on_ready.
 * state_preloaded: the index of the last announced entry.
 * state_preload_entry: announces a committed entry, whose bytes stay until it is applied; NULL: it has no
 * commands. Only while nothing is being read. True: the entry after it may be announced, too.
 * state_preload_progress: 0 if nothing is being read; otherwise it changes as long as the disk answers. */
bool state_preload_run(struct state *state);
uint64_t state_preloaded(const struct state *state);
bool state_preload_entry(struct state *state, uint64_t index, const void *entry, size_t bytes);
uint64_t state_preload_progress(const struct state *state);

/* For those who read the engine on the Raft loop themselves. `announce` names their ranges, as in tiers/preload.h.
 * True: these are in memory. False: call it again later. */
enum state_reader { STATE_READER_LOCKS, STATE_READER_ORPHANS, STATE_READERS };
bool state_ranges_preload(struct state *state, enum state_reader reader,
                          void (*announce)(void *context, struct tiers_preload *preload),
                          void *context);

/* Raft loop. Ends the last entry's effects before the next entry does, and frees their memory. */
void state_effects_release(struct state *state);

/* Raft loop. Moves the applied index past an entry without commands (barrier, configuration). */
int state_apply_empty(struct state *state, uint64_t index);
/* Raft loop, but not while an entry is applied. Whether the entry sets this member's row.
 * *ret_member is the last row that it sets. */
bool state_entry_member(struct state *state, const void *entry, size_t bytes, uint64_t raft_id,
                        struct command_member *ret_member);

/* Raft loop. Sorted by Raft id. Valid until the next entry is applied. */
const struct command_member *state_members(const struct state *state, size_t *ret_n);
const struct command_member *state_member_find(const struct state *state, uint64_t raft_id);
uint64_t state_cluster_id(const struct state *state); /* 0: none yet */
/* The cluster id before the last reset; 0: there was none. */
uint64_t state_cluster_id_before(const struct state *state);
/* Whether the cluster had given this revision to a write that the last reset has lost, if to any.
 * *ret_oldest is the first revision after the reset. Not while an entry is applied. */
bool state_revision_is_lost(struct state *state, uint64_t revision, uint64_t *ret_oldest);
/* Of the commands that may be used: see COMMAND_CLUSTER_VERSION. */
unsigned state_cluster_version(const struct state *state);
/* Raft loop. Valid as long as the state. */
const struct state_clock *state_clock(const struct state *state);
/* The same. */
const struct state_import *state_import(const struct state *state);
const struct state_copies *state_copies(const struct state *state);
/* Raft loop. For a command with an id: whether it repeats one that is remembered, and so changes nothing. */
bool state_is_repetition(struct state *state, const struct command_view *command);
/* How many members the table takes at this cluster version. */
size_t state_members_max(const struct state *state);

/* Visits the last erasures, the oldest first. May wait for the disk. 0 or a TIERS_ code. */
int state_erasures(struct state *state, state_erasure_visit visit, void *context);

/* Raft loop. Counts the changes of users, roles and rules. */
uint64_t state_policy_version(const struct state *state);
/* Raft loop. Valid until the next entry is applied. */
const struct rules *state_rules(const struct state *state);
/* Users and roles, rules (for rules_renew), and services, for any thread. Valid as long as the state. */
struct grants_registry *state_grants(const struct state *state);
struct published *state_rules_published(struct state *state);
struct naming_registry *state_naming(const struct state *state);

/* Leases and keys that end, for the leader. Raft loop, but not while an entry is applied. A `visit`
 * returns 0 to go on. The functions return what it returned, or a TIERS_ code. */
typedef int (*state_lease_visit)(void *context, const struct state_lease *lease);
typedef int (*state_key_visit)(void *context, const void *key, size_t key_len);
typedef int (*state_expiring_visit)(void *context, const void *key, size_t key_len,
                                    uint64_t mod_revision, uint64_t expires_ms);
int state_leases(struct state *state, state_lease_visit visit, void *context);
/* The same for one lease. TIERS_NOT_FOUND: there is none. */
int state_lease_find(struct state *state, uint64_t lease, state_lease_visit visit, void *context);
/* The keys that end with the lease or that it holds. */
int state_lease_keys(struct state *state, uint64_t lease, state_key_visit visit, void *context);
/* Reads what the last two need for that many keys, or with 0 what state_leases needs. False: call it again after the
 * engine's on_ready. */
bool state_leases_preload(struct state *state, uint64_t lease, size_t keys_max);
/* No key ends before that time. */
uint64_t state_expires_first_ms(const struct state *state);
/* Reads what state_expiring needs. False: call it again after the engine's on_ready. Lowers *until_ms to the
 * time of the first call. */
bool state_expiring_preload(struct state *state, uint64_t *until_ms, size_t n_max);
/* The first keys that end up to that time, at most n_max. For COMMAND_EXPIRE. */
int state_expiring(struct state *state, uint64_t until_ms, size_t n_max, state_expiring_visit visit,
                   void *context);

#endif
