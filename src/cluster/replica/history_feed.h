/* Connects the history (src/cluster/history) with the log: hands over entries that are applied and stored, keeps
 * them until the history has them, and passes queries on. Raft loop, unless marked otherwise. */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_FEED_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_FEED_H

#include <raft.h>
#include <stdbool.h>
#include <stdint.h>

/* After a larger outcome, the next entry waits for the history. So such outcomes do not pile up in memory. */
#define HISTORY_FEED_LARGE_BYTES (1u << 20)

struct history;
struct history_left;
struct history_loan;
struct replica;
struct replica_operation;
struct replica_status;
struct state_effects;

/* NULL: this node keeps none. Only history_feed.c writes it. */
struct history_feed {
    struct history *history;
    struct history_left *left; /* In its place; may be NULL */
    struct history_loan *loan; /* Entries that the history may be reading; NULL: none */

    uint64_t looked_ms;   /* When it was last found that it can wait */
    uint64_t waits_ms;    /* Since when it could be told more; 0: it could not */
    size_t waiting_bytes; /* Of the entries applied since it was last told, decompressed */
    uint64_t limit;       /* Of the engine's flushes */
    uint64_t limited_ms;  /* Since when */
    size_t limited_bytes; /* Of the entries applied since then */
    uint64_t pressed_ms;  /* Since when writes wait for it; 0: they do not */
    bool gave_up;         /* The engine goes on, although the history needs an outcome */
    uint64_t told;        /* The limit that the engine has */
    raft_index needed;    /* The last entry whose outcome the history needs */
    raft_index applying;  /* The present entry */
    uint64_t progress;    /* The history's, when limited_ms was set */
    raft_index urgent;    /* Up to here the engine should not wait: a member was changed */
    raft_index
        large; /* The last entry with a large outcome, or after which many replaced versions waited */
    uint64_t large_ms; /* When it was applied */
};

/* Before the Raft loop runs. Not without the log. 0, or -1: no memory or no thread. */
int history_feed_open(struct replica *replica);
/* Any thread, while the Raft loop can still be woken. Returns all queries. The history gets so long to store what
 * was applied: the engine's last flush depends on that. */
#define HISTORY_FEED_STOP_MS 2000
void history_feed_stop(struct replica *replica, uint64_t wait_ms);
/* Once the Raft loop has ended. */
void history_feed_close(struct replica *replica);

/* Before each entry is applied. */
void history_feed_begin(struct replica *replica, raft_index index);
/* Before an entry is applied whose outcome the history needs: the engine could flush it at once. */
void history_feed_applying(struct replica *replica, raft_index index);
/* After an entry of that size was applied. */
void history_feed_applied(struct replica *replica, raft_index index, size_t bytes,
                          const struct state_effects *effects);
/* Whether the next entry must wait for the history. The wait has a time limit. */
bool history_feed_is_busy(const struct replica *replica);
/* The engine should hold this entry durably soon. Returns whether the history no longer keeps it from that. */
bool history_feed_hurry(struct replica *replica, raft_index index);
/* Once in each turn of the loop. */
void history_feed_turn(struct replica *replica);
/* Sets the history's part of the status. */
void history_feed_status(const struct replica *replica, struct replica_status *status);
/* The first entry that the log should keep for the history. UINT64_MAX: none. `soon`: the log would
 * like to give up more. */
raft_index history_feed_wants(struct replica *replica, bool soon);

#endif
