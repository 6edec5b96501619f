/* Tracks and advances the membership changes that are under way. A "row" is a member's record in
 * the replicated member table, and a "server" is its record in Raft's configuration. Runs on the
 * Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_CHANGE_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_CHANGE_H

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

struct command_member;
struct replica;
struct replica_join;
struct replica_operation;

#define CHANGES_MAX 16

/* One membership change in progress. change.c writes the fields. A field whose comment begins with
 * a file name is written or used by that file. */
struct change {
    struct replica_operation *operation; /* NULL: this slot is free */
    /* Position in the serving order: the change with the lowest number is served first. */
    uint64_t turn;
    uint64_t began_ms, deadline_ms;
    /* The leader checks in numbered rounds of messages that a majority still follows it. `nonce` is
     * the number of the first round that began after the request arrived. */
    uint64_t nonce;
    /* This change has proposed an update of the member table. Reset once the table has changed. */
    bool row_proposed;
    bool logged;     /* The log may contain a part of this change */
    bool join_ended; /* This removal has cancelled a join of the same member */
    /* The number of the first round of messages whose answer proves that the affected member is
     * alive; 0 if that check has not begun. */
    uint64_t asked_nonce;
    uint64_t asked_ms;          /* When the check whether the member is alive began */
    uint64_t asked_again_ms;    /* When the messages of that check were last sent */
    bool found_dead;            /* The member did not answer the probes in time */
    uint64_t probed_ms;         /* join.c: when the new node was last sent a probe; 0: never */
    bool found;                 /* removal.c: the member to remove existed */
    raft_id farewell_to;        /* farewell.c: the member that was warned of its removal; 0: none */
    uint64_t farewell_until_ms; /* farewell.c: until when its reply is awaited */
    bool observes;              /* join.c: the new member joins as an observer, without a vote */
    raft_id handover_to; /* handover.c: the voter that was last offered leadership; 0: none */
};

/* The server that is being brought up to date to become a voter, and its progress. */
struct change_promotion {
    raft_id id; /* 0: no server is catching up */
    raft_index match;
    uint64_t advanced_ms; /* When `match` last grew */
    /* While the catch-up is being aborted, this saves libraft's time limit for a round, to be
     * restored afterwards. Otherwise it is 0. */
    unsigned round_ms_max;
};

/* All membership changes in progress. Only change.c writes it. */
struct changes {
    struct change slots[CHANGES_MAX];
    uint64_t turns; /* The last value assigned to a change's `turn` */
    struct change_promotion promotion;
};

/* Takes over an operation that changes the membership, and starts the change. */
void change_take(struct replica *replica, struct replica_operation *operation);
/* Does the next step of each change. The Raft loop calls it once in each iteration. */
void change_advance(struct replica *replica);
/* Lets the changes continue that wait for a proposed row. Call it when the member table has
 * changed. */
void change_rows_changed(struct replica *replica);
/* Call this when leadership is lost. It shortens the deadlines of the changes to one election
 * timeout, in which their requesters may still learn the new leader. */
void change_suspend(struct replica *replica);
/* Ends all changes, and returns their operations with `status`. */
void change_abandon(struct replica *replica, int status);
/* Whether any change of the membership has yet to end. */
bool change_is_under_way(const struct replica *replica);
/* Returns how long a leader works on this change before it gives up. */
uint64_t change_ms_max(const struct replica *replica, const struct replica_operation *operation);

/* ---- Helpers for the step functions ---- */

/* A step function returns 0 if the change is done, a REPLICA_ code if it has failed, or
 * CHANGE_WAITS if the function must be called again later. */
#define CHANGE_WAITS 1

/* Stores the sentence that explains a refusal. */
__attribute__((format(printf, 2, 3))) void change_explain(struct change *change, const char *format,
                                                          ...);
/* Proposes a command that changes a row, and returns CHANGE_WAITS. Takes ownership of `command`,
 * which is from malloc. If it is NULL because memory ran out, the next step tries again. */
int change_propose_row(struct replica *replica, struct change *change, void *command, size_t bytes);
/* Converts `rv`, the driver's result for a change of the configuration, into the result of a step.
 */
int change_configuration_result(struct change *change, int rv);
/* Finds out whether the member `id` is alive. Returns CHANGE_WAITS until that is known, and then 0
 * with *ret_alive set. A voter counts as alive only if it answers a probe sent after the change
 * began. A voter found dead stays dead for this change. */
int change_ask_alive(struct replica *replica, struct change *change, raft_id id, bool *ret_alive);
/* Whether the server that is being caught up has made no progress for a while. */
bool change_promotion_stalls(const struct replica *replica);
/* Makes libraft abort the current catch-up at its next timeout. The changes that wait for that
 * server move behind all other changes. */
void change_promotion_give_up(struct replica *replica);

/* ---- The next step of each kind of change, which change.c calls ---- */

/* Makes the node in change->operation->change->join a member, or updates its addresses (join.c). */
int change_join_step(struct replica *replica, struct change *change);
/* Gives the member `name` a vote. */
int change_promotion_step(struct replica *replica, struct change *change, const char *name);
/* Whether the joining node's release is too old for this cluster. If so, stores an explanation. */
bool change_join_is_too_old(const struct replica *replica, struct change *change);
bool change_join_row_equals(const struct command_member *row, const struct replica_join *join);

/* removal.c: removes the member `name`. */
int change_removal_step(struct replica *replica, struct change *change, const char *name);
/* Removes the member from Raft's configuration, but keeps its row. Never returns 0: the step is
 * done when the server is gone. */
int change_removal_server_step(struct replica *replica, struct change *change,
                               const struct raft_server *server, const char *name);
/* Removes a member at its own request. removal.c may refuse, for example if too few voters would
 * remain. */
int change_leave_step(struct replica *replica, struct change *change);
/* Makes the member `name` an observer. */
int change_demotion_step(struct replica *replica, struct change *change, const char *name);

/* handover.c: hands leadership to the voter `name`, or to any voter if it is empty. */
int change_handover_step(struct replica *replica, struct change *change, const char *name);
/* Starts handing leadership to a voter that can take writes. Returns its id, or 0 if no handover
 * can start now. */
raft_id change_handover_to_healthy(struct replica *replica);

#endif
