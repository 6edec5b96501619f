/* Connects the history (src/history) with the Raft log. Hands over entries that are applied
 * and stored, and keeps them in the log until the history has them. Also hands over each entry's
 * "outcome", the record of what it has changed.
 *
 * Once the storage engine has flushed an entry to disk, that entry is never applied again, so its
 * outcome cannot be recomputed. The "flush limit" therefore keeps the engine from flushing entries
 * whose outcome the history has not stored yet.
 *
 * All functions run on the Raft loop, unless marked otherwise.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_HISTORY_FEED_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_HISTORY_FEED_H

#include <raft.h>
#include <stdint.h>

/* The history stores an outcome above HISTORY_FEED_LARGE_BYTES at once. While such outcomes exceed
 * HISTORY_FEED_PILE_BYTES together, the next entry waits for that. So they do not pile up in
 * memory. */
#define HISTORY_FEED_LARGE_BYTES (1u << 20)
#define HISTORY_FEED_PILE_BYTES  (4u << 20)

struct history;
struct history_leftover;
struct history_loan;
struct replica;
struct replica_operation;
struct replica_status;
struct state_effects;
struct tiers_dictionary;

/* What has been handed to the history, and what waits for it. `history` is NULL if this node keeps
 * no history. Only history_feed.c writes the fields. */
struct history_feed {
    struct history *history;
    struct history_leftover *left; /* The files left by a history that is now turned off; or NULL */
    struct history_loan *loan;     /* Entries that the history may be reading; NULL: none */
    const struct tiers_dictionary *dictionary; /* The last that the history was given, or NULL */

    /* When history_feed_turn() last put off handing entries to the history, because too few had
     * gathered. */
    uint64_t looked_ms;
    /* The time at which entries began to wait to be handed to the history; 0 if none wait. */
    uint64_t waits_ms;
    /* Decompressed size of the entries applied since entries were last handed over. */
    size_t waiting_bytes;
    /* The first entry whose outcome the history has not stored. The engine should not flush it. */
    uint64_t limit;
    uint64_t limited_ms;  /* When the engine's current wait for the history began */
    size_t limited_bytes; /* Size of the entries applied since `limit` last changed */
    /* When the storage engine first became short of memory during its current wait for the history;
     * 0 if that has not happened. */
    uint64_t pressed_ms;
    bool gave_up;        /* The engine may flush, although the history still needs an outcome */
    uint64_t told;       /* The flush limit that was last passed to the storage engine. */
    raft_index needed;   /* The last entry whose outcome the history needs */
    raft_index applying; /* The entry that is being applied */
    /* The history's progress counter at the last check. A change shows that the history is not
     * stuck. */
    uint64_t progress;
    /* The history should store the entries up to here at once, for example after a change of
     * members. */
    raft_index urgent;
    /* The last entry that had a large outcome, or left many replaced versions of keys queued for
     * the history. */
    raft_index large;
    uint64_t large_ms; /* When the entry `large` was applied */
    /* The size of the large outcomes since the history last had all of them. */
    size_t pile_bytes;
    raft_index awaited; /* The last large entry that made later entries wait for the history */
};

/* Starts the history's thread, if the node keeps a history. Call it after the log is open, and
 * before the Raft loop runs. Returns 0, or -1 if memory or a thread is lacking. */
int history_feed_open(struct replica *replica);
/* Gives the history the state's dictionary of packed puts, if that has changed. */
void history_feed_dictionary(struct replica *replica);
/* history_feed_stop ends the history's thread, and cancels all queries. The history first gets
 * `wait_ms`, normally HISTORY_FEED_STOP_MS, to store the applied entries: the engine's last flush
 * depends on that. Any thread may call it, as long as the Raft loop can still be woken. */
#define HISTORY_FEED_STOP_MS 2000
void history_feed_stop(struct replica *replica, uint64_t wait_ms);
/* Frees the history. Call it after the Raft loop has ended. */
void history_feed_close(struct replica *replica);

/* Makes the engine report replaced versions that the history may lack. Call it before each entry is
 * applied. */
void history_feed_begin(struct replica *replica, raft_index index);
/* Keeps the engine from flushing the entry `index`, whose outcome the history needs. Call it before
 * the entry is applied, or the engine could flush it at once. */
void history_feed_applying(struct replica *replica, raft_index index);
/* Passes the outcome of an entry to the history. Call it after the entry, of size `bytes`, was
 * applied. */
void history_feed_applied(struct replica *replica, raft_index index, size_t bytes,
                          const struct state_effects *effects);
/* Whether the history has yet to store a large entry, so that another one should not be proposed.
 * That has a time limit. */
bool history_feed_lags(const struct replica *replica);
/* Whether the next entry must wait for the history. The wait has the same time limit. */
bool history_feed_is_busy(const struct replica *replica);
/* Makes the history store the entries up to `index` at once, so that the engine can flush them
 * soon. Returns true if the engine may flush them already. */
bool history_feed_hurry(struct replica *replica, raft_index index);
/* Hands over the entries that the history asks for, and updates the engine's flush limit. Call it
 * once in each iteration of the loop. */
void history_feed_turn(struct replica *replica);
/* Sets the history's part of the status. */
void history_feed_status(const struct replica *replica, struct replica_status *status);
/* Returns the first entry that the log should keep for the history, or UINT64_MAX for none. `soon`
 * asks the history to sync soon, so that the log can drop more entries. */
raft_index history_feed_wants(struct replica *replica, bool soon);

#endif
