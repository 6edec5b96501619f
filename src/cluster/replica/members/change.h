/* Changes of the membership that are under way. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_CHANGE_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_CHANGE_H

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct command_member;
struct replica;
struct replica_join;
struct replica_operation;

#define CHANGES_MAX 16

/* change.c writes it, except the members that belong to one kind of step. */
struct change {
    struct replica_operation *operation; /* NULL: this slot is free */
    uint64_t turn;                       /* The change with the lowest turn is served first */
    uint64_t began_ms, deadline_ms;
    uint64_t nonce;          /* First read round that began after the request came */
    bool row_proposed;       /* A row is proposed; false again once the table has changed */
    bool logged;             /* The log may contain a part of this change */
    bool join_ended;         /* It has ended a join of the member to remove */
    uint64_t asked_nonce;    /* First read round that asks whether a member is alive; 0: none */
    uint64_t asked_ms;       /* When that round began */
    uint64_t asked_again_ms; /* When the latest such round began */
    bool found_dead;         /* The member did not answer them in time */
    uint64_t probed_ms;      /* join.c: when the new node was last sent a probe; 0: never */
    bool found;              /* removal.c: the member to remove existed */
    bool observes;           /* join.c: a new member gets no vote */
    raft_id handover_to;     /* handover.c: the voter that was last offered leadership; 0: none */
};

/* The server that is being caught up, and its progress. */
struct promotion {
    raft_id id; /* 0: none */
    raft_index match;
    uint64_t advanced_ms; /* When `match` last grew */
    /* Not 0: the catching up is being ended. This is the core's limit for a round, to be restored
     * afterwards. */
    unsigned round_ms_max;
};

/* Only change.c writes it. */
struct changes {
    struct change slots[CHANGES_MAX];
    uint64_t turns; /* Number of turns given so far */
    struct promotion promotion;
};

void change_take(struct replica *replica, struct replica_operation *operation);
/* Does the next step of each change. The loop calls it once per turn. */
void change_advance(struct replica *replica);
/* To be called when the member table has changed. */
void change_rows_changed(struct replica *replica);
/* For a loss of leadership. Changes wait briefly, so that their requesters can learn the new
 * leader. */
void change_suspend(struct replica *replica);
/* Returns all changes. */
void change_abandon(struct replica *replica, int status);
/* Whether any change of the membership has yet to end. */
bool change_is_under_way(const struct replica *replica);
/* How long a leader works on the change. */
uint64_t change_ms_max(const struct replica *replica, const struct replica_operation *operation);

/* ---- For the steps ---- */

/* Result of one step of a change: 0 for done, a REPLICA_ code, or */
#define CHANGE_WAITS 1 /* Something is under way */

/* Stores the sentence that explains a refusal. */
__attribute__((format(printf, 2, 3))) void change_explain(struct change *change, const char *format,
                                                          ...);
/* Proposes a command that changes a row. Takes ownership of `command` (from malloc). NULL: out of
 * memory; the next step tries again. Returns CHANGE_WAITS. */
int change_propose_row(struct replica *replica, struct change *change, void *command, size_t bytes);
/* The result of a step that has asked the driver to change the configuration. `rv`: the driver's
 * answer. */
int change_configuration_result(struct change *change, int rv);
/* Whether this member is alive. Of a voter, only an answer to a question from after the start of the
 * change counts. CHANGE_WAITS, or 0 and *ret_alive. A voter found dead stays dead for this
 * change. */
int change_ask_alive(struct replica *replica, struct change *change, raft_id id, bool *ret_alive);
/* Whether the server that is being caught up has made no progress for a while. */
bool change_promotion_stalls(const struct replica *replica);
/* Makes the core end the current catching up at its next timeout. Changes that wait for it go on
 * once all others have had their turn. */
void change_promotion_give_up(struct replica *replica);

/* ---- The next step of each kind of change, which change.c calls ---- */

/* join.c: joins change->operation->change->join. */
int join_step(struct replica *replica, struct change *change);
/* Gives the member `name` a vote. */
int promotion_step(struct replica *replica, struct change *change, const char *name);
/* Whether all members know observers. Otherwise explains who does not. */
bool observers_known(const struct replica *replica, struct change *change);
/* Whether the node's release cannot be a member. Then explains that. */
bool join_is_too_old(const struct replica *replica, struct change *change);
bool join_row_equals(const struct replica *replica, const struct command_member *row,
                     const struct replica_join *join);

/* removal.c: removes the member `name`. */
int removal_step(struct replica *replica, struct change *change, const char *name);
/* Removes its server only; the row stays. Never returns 0: the step is done when the server is
 * gone. */
int removal_server_step(struct replica *replica, struct change *change,
                        const struct raft_server *server, const char *name);
/* Makes the member `name` an observer. */
int leave_step(struct replica *replica, struct change *change);
int demotion_step(struct replica *replica, struct change *change, const char *name);

/* handover.c: hands leadership to the voter `name`, or to any voter if it is empty. */
int handover_step(struct replica *replica, struct change *change, const char *name);
/* Hands leadership to a voter that can take writes, and returns its id. 0: there is none now. */
raft_id handover_to_healthy(struct replica *replica);

#endif
