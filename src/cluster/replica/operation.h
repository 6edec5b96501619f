/* Operations: what other threads ask of the replica, and the results. replica_submit sends one. */
#ifndef TIERKV_CLUSTER_REPLICA_OPERATION_H
#define TIERKV_CLUSTER_REPLICA_OPERATION_H

#include "cluster/history/changes.h"
#include "cluster/history/copy.h"
#include "cluster/history/versions.h"
#include "runtime/inbox.h"
#include "state/command/command.h"
#include "tiers/tiers.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REPLICA_ERRORS(X)                                                                          \
    X(REPLICA_NOT_LEADER, -1, "this node is not the leader")                                       \
    X(REPLICA_NO_LEADER, -2, "no leader is known")                                                 \
    X(REPLICA_BUSY, -3, "too many requests are waiting")                                           \
    X(REPLICA_UNKNOWN, -4, "leadership was lost during the request: the outcome is unknown")       \
    X(REPLICA_TOO_LARGE, -5, "the request is too large")                                           \
    X(REPLICA_NO_SPACE, -6, "the disk is full")                                                    \
    X(REPLICA_SHUTDOWN, -7, "the node is shutting down")                                           \
    X(REPLICA_CONFLICT, -8, "the request conflicts with the cluster's membership")                 \
    X(REPLICA_UNREACHABLE, -9, "the node did not answer or did not catch up in time")              \
    X(REPLICA_NO_MEMORY, -10, "out of memory")                                                     \
    X(REPLICA_STOPPED, -11, "the node stopped after a failure")                                    \
    X(REPLICA_INVALID, -12, "an argument is out of its range")                                     \
    X(REPLICA_NO_MEMBER, -13, "there is no such member")                                           \
    X(REPLICA_NO_HISTORY, -14, "this node keeps no history: history_bytes is 0")                   \
    X(REPLICA_HISTORY_FAILED, -15, "the history cannot be read; the node's log says why")          \
    X(REPLICA_REFUSED, -16, "a condition does not hold")                                           \
    X(REPLICA_NO_LEASE, -17, "there is no such lease")                                             \
    X(REPLICA_LEASE_EXISTS, -18, "there is a lease with this id")                                  \
    X(REPLICA_TOO_MANY_KEYS, -19,                                                                  \
      "the request covers more than 65536 keys, or 16 MiB of keys: divide it")                     \
    X(REPLICA_COLD_DISK, -30, "the cold disk of this node does not work")                          \
    X(REPLICA_FORGOTTEN, -40,                                                                      \
      "a request with this Idempotency-Key came before, and its result is no longer kept")         \
    X(REPLICA_TOO_MANY_IDS, -41, "too many writes of the last 5 minutes had an Idempotency-Key")   \
    X(REPLICA_TOO_MANY_ERASURES, -42, "too many erasures have yet to leave the leader's files")    \
    X(REPLICA_BREAKS_RULE, -50, "a value breaks a rule")                                           \
    X(REPLICA_OVER_QUOTA, -51, "a rule's quota is used up")                                        \
    X(REPLICA_IMPORTING, -60, "an import is filling this cluster: try again when it has ended")    \
    X(REPLICA_FORMING, -61,                                                                        \
      "the cluster takes no writes until more nodes of initial_cluster have joined")               \
    X(REPLICA_DAMAGED, -70, "a part of the index is damaged, and has no good copy")                \
    X(REPLICA_KEY_TOO_EARLY, -21,                                                                  \
      "keys of more than 511 bytes need version 0.3 on all members of the cluster")                \
    X(REPLICA_TOO_EARLY, -20,                                                                      \
      "a member of the cluster runs an older version, which does not know this request")

enum replica_error {
#define X(name, code, message) name = code,
    REPLICA_ERRORS(X)
#undef X
};
const char *replica_strerror(int error);

struct grants_change;
struct replica;
struct rule_refusal;
struct rules_change;

enum replica_operation_type {
    REPLICA_WRITE,        /* Propose a command; done when this node has applied it */
    REPLICA_READ_INDEX,   /* Done when a read of the local state is linearizable */
    REPLICA_JOIN,         /* Make a node a voter, or update its addresses */
    REPLICA_REMOVE,       /* Take a member out of the cluster */
    REPLICA_REPLACE,      /* Join a node, then remove another member */
    REPLICA_TRANSFER,     /* Make another voter the leader */
    REPLICA_PROMOTE,      /* Give an observer a vote */
    REPLICA_DEMOTE,       /* Take a member's vote: it goes on as an observer */
    REPLICA_HISTORY,      /* Find earlier versions of a key, up to what this node has applied */
    REPLICA_CHANGES,      /* Find all changes of a range of keys after a revision, if applied */
    REPLICA_HISTORY_COPY, /* A piece of this node's own history: see copy.h */
    REPLICA_LEASE_RENEW,  /* Give a lease its full time again */
    REPLICA_LEASE_GET,    /* How long a lease still lasts, and its keys */
    REPLICA_ASK,          /* Send a question to a member, and wait for its answer */
    REPLICA_ANSWER,       /* That question as the member gets it: see replica_questions() */
};

/* Where an operation is. The Raft loop takes it from its requester as OPERATION_ACTIVE. It enters each later state from
 * there and returns there, and only an active operation returns to its requester. queue.c asserts that. */
enum operation_state {
    OPERATION_WITH_REQUESTER, /* Or in an inbox */
    OPERATION_ACTIVE, /* The loop works on it, or a round of reads, the history, mail or a change of members */
    OPERATION_RELEASED, /* A write between two stages: see write/write.h */
    OPERATION_WAITS_FOR_LOCK,
    OPERATION_WAITS_FOR_CONTENDER,
    OPERATION_WAITS_FOR_QUOTA,
    OPERATION_PENDING,           /* A write for the next log entry */
    OPERATION_IN_LOG,            /* Until its entry is applied */
    OPERATION_WAITS_FOR_LEASES,  /* A renewal or a question, until the leader knows its lease */
    OPERATION_FORWARDED,         /* Until the leader has answered */
    OPERATION_WAITS_FOR_MEMBERS, /* A write with `everywhere`, until all have it */
    OPERATION_STATES
};

/* The requester creates and frees an operation. From replica_submit until it returns through
 * `reply`, it belongs to the Raft loop. */
struct replica_operation {
    struct inbox_item item; /* First: an inbox_item * taken from `reply` is this operation */
    enum replica_operation_type type;
    enum operation_state state; /* For the replica's use */
    struct inbox *reply;        /* Receives the operation when it is done. Must outlive it */
    void *owner;                /* For the requester's use */
    void *replica_;             /* For the replica's use, while it has the operation */
    /* For operations of the replica itself, which have no `reply`. Raft loop */
    void (*returned)(struct replica *replica, struct replica_operation *operation);
    /* A write, a read index, or a question about a lease: if another node leads, this node asks it. It
     * returns a write or a read index once it has applied the result itself, so a `stale` read here sees the
     * write. It returns as REPLICA_NOT_LEADER only while a member has a version before 0.2.0 */
    bool forward;
    /* 1 + the versions of the grants and the rules that allow it; 0: it needs none. The leader refuses it as
     * REPLICA_BUSY if it comes from another node, and those are long outdated */
    uint64_t allowed_by;

    int status;        /* Result: 0 or a REPLICA_ code */
    uint64_t revision; /* Result of a write */
    uint64_t index;    /* Result: log index of the write, or read index */
    /* Result of REPLICA_BREAKS_RULE and REPLICA_OVER_QUOTA, or NULL. From malloc; freed with this operation */
    struct rule_refusal *refusal;

    union {
        struct {
            void *command; /* Encoded, from malloc */
            size_t command_bytes;
            /* The command is not proposed. The leader only says whether the quotas would take it, and uses
             * up nothing */
            bool is_dry;
            /* With a client's id. It is proposed only to fetch the result of an earlier request with that id. If this
             * node knows of none, it returns as REPLICA_DAMAGED */
            bool only_repeats;
            bool deletes; /* Only deletes: accepted even if there is no space for other writes */
            /* If another lease holds the lock that the command takes: how long to wait for it, in the
             * order of arrival. Then REPLICA_REFUSED */
            uint64_t wait_ms;
            uint64_t
                waited_ms; /* In earlier requests: it counts as having arrived so much earlier */
            /* A random number, the same in all further attempts of a request that others keep overtaking; or
             * 0. After a refusal, writes of the guarded keys wait until a command with this number succeeds */
            uint64_t contender;
            /* For the replica's use */
            uint64_t until_ms; /* Its deadline in the present queue; 0: none */
            uint64_t lock_until_ms, arrival;
            uint8_t stage; /* The enum write_stage at which a released write goes on */
            bool is_charged;
            /* Results of a transaction. refused_at, present: if it was refused, the operation of the
             * command, from 0, and the mod_revision of its key. counts: if it deletes, how many keys
             * each operation has changed; else NULL. Freed with this operation */
            union {
                uint32_t refused_at;
                /* After 0 or REPLICA_FORGOTTEN, with a client's id: enum command_mark */
                uint32_t marks;
            };
            uint64_t present;
            uint32_t *counts;
            /* It returns once every member has it durably, or after two election timeouts. Result: the
             * names of the members that have not confirmed it by then, with commas between them; or NULL.
             * Freed with this operation */
            bool everywhere;
            char *lagging;
        };
        struct {            /* ASK, ANSWER */
            uint64_t asked; /* The member's Raft id */
            /* The question, and then the answer; from malloc. A NUL follows one that was received */
            char *message;
            size_t message_bytes;
            bool is_about_checks; /* See replica_check_questions(). The member needs release 0.4 */
        };
        struct replica_change *change;   /* Borrowed until the operation returns */
        struct replica_history *history; /* From replica_history_new */
        struct history_changes *changes; /* From replica_changes_new */
        struct history_copy *copy;       /* From replica_history_copy_new */
        struct replica_lease *lease;     /* From replica_lease_new */
    };
};

struct replica_join {
    char name[65]; /* 1 to 64 of A-Z a-z 0-9 . _ - */
    char http_address[256];
    char raft_address[256];
    char etcd_address[256]; /* For gRPC; empty: none. It counts only with a version */
    char version[33];       /* Of the node's program; empty: unknown */
    uint64_t incarnation;   /* Of the data directory; 0: unknown */
    bool observer;          /* A new member gets no vote. Others keep the role that they have */
    bool if_member;         /* JOIN: REPLICA_NO_MEMBER instead of a new member */
};

#define REPLICA_DETAIL_BYTES 256

/* A change of the membership. It may still happen after REPLICA_UNKNOWN, REPLICA_UNREACHABLE or
 * REPLICA_NOT_LEADER. A repeated request continues where the last one ended. */
struct replica_change {
    struct replica_join join; /* JOIN, REPLACE: the new node */
    /* REMOVE, REPLACE: the member to remove. TRANSFER: the next leader; empty: any voter. PROMOTE,
     * DEMOTE: the member */
    char name[65];
    /* REMOVE, REPLACE, DEMOTE: go on even if the remaining voters have no quorum. REPLACE: go on even if
     * the member to remove is alive. */
    bool force;
    /* REMOVE: the node in `join` asks for it. Without an incarnation it has lost its data, and the member must be
     * dead. */
    bool is_own;
    /* If another node leads, this one asks it. REPLICA_NOT_LEADER then means that the leader is older than 0.3 */
    bool forward;
    bool is_begun;      /* Result: some leader's log may have a part of the change */
    uint64_t leader_id; /* Result: who leads at its end; 0: not known */
    /* Result: one sentence that explains a refusal; may be empty */
    char detail[REPLICA_DETAIL_BYTES];
};

struct replica_history {
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
    size_t key_len;
    uint64_t before; /* Only versions before this revision; UINT64_MAX: all */
    size_t n_max, bytes_max;
    bool gaps, asks_engine;           /* See history_query */
    struct history_versions versions; /* Result; freed with the operation */
};

#define REPLICA_LEASE_KEYS_MAX 1000

struct replica_lease {
    uint64_t id;
    uint64_t ttl_ms, left_ms; /* Results */
    /* Results of LEASE_GET: the owner's text, and the keys that end with the lease or that it holds, the
     * first of them at least. Freed with the operation */
    char *text;
    size_t text_len;
    struct tiers_key *keys;
    size_t n_keys;
    bool more_keys;
};

struct replica_put {
    const void *key;
    size_t key_len;
    const void *value;
    size_t value_len;
};

#define REPLICA_PUTS_MAX 4096

/* replica_put_new sets all keys atomically; replica_delete_new deletes one key. Both copy their
 * arguments. NULL: out of memory, or a size is out of range. Any thread. */
struct replica_operation *replica_put_new(const struct replica_put *puts, size_t n);
struct replica_operation *replica_delete_new(const void *key, size_t key_len);
/* A command of any type that command/command.h has for clients. Copies the operations. */
struct replica_operation *replica_command_new(enum command_type type, const struct command_op *ops,
                                              size_t n);
/* Sets `forward`: a read can be passed on at no risk. */
struct replica_operation *replica_read_index_new(void);
/* Asks for versions of a key before that revision (UINT64_MAX: all): at most n_max, at least 1, and
 * not many more bytes of values than bytes_max. NULL: out of memory, or the key is not valid. */
struct replica_operation *replica_history_new(const void *key, size_t key_len, uint64_t before,
                                              size_t n_max, size_t bytes_max);
/* Asks for the changes of the keys from `from` on and before `to` (to_len 0: there is no end) after a
 * revision: not many more bytes than bytes_max. If nothing was applied after that revision, the
 * answer comes at once, from a node without a history, too. It then only says what is applied:
 * `upto`. NULL: out of memory, or a key is too long. */
struct replica_operation *replica_changes_new(const void *from, size_t from_len, const void *to,
                                              size_t to_len, uint64_t after, size_t bytes_max);
/* Its `copy` begins as zeros, and `copy->bytes` is freed with it. REPLICA_BUSY stands for -EAGAIN. No other member is
 * asked. NULL: out of memory. */
struct replica_operation *replica_history_copy_new(void);
/* A write that ends a lease. NULL: out of memory. */
struct replica_operation *replica_lease_end_new(uint64_t id);
/* A write that sets the revision of on_compacted on all nodes, for good. REPLICA_REFUSED: it is no later
 * than the last one, or yet to come. NULL: out of memory, or the revision is 0. */
struct replica_operation *replica_compact_new(uint64_t revision);
/* A write that changes users and roles. REPLICA_REFUSED: `present` is an enum grants_refusal. With
 * COMMAND_KEPT it is twice the version of the grants after the change, plus 1 if they were enabled. It sets
 * `forward` and `everywhere`. NULL: out of memory, or the change cannot be encoded. */
struct replica_operation *replica_grant_new(const struct grants_change *change);
/* The same for a rule. `present` is the version of the rules after the change, or with REPLICA_REFUSED an enum
 * rules_refusal. */
struct replica_operation *replica_rule_new(const struct rules_change *change);
/* Lets a write name the user, which may be empty, and the IPv6 address of who asks for it. False: out of
 * memory. */
bool replica_operation_sign(struct replica_operation *operation, const char *user,
                            const unsigned char address[static 16]);
/* Gives a write that is not yet signed the id of a client's request, so that it is carried out once. The state
 * machine keeps refusals, too. So each write that follows one has another id, by `n_refused`, and a repeated
 * request meets the same refusals on its way to the same end. Only a write with wait_ms is tried again.
 * Returns 1; 0: the operation takes no id, or has one; REPLICA_NO_MEMORY. */
int replica_operation_id_add(struct replica_operation *operation,
                             const unsigned char id[static COMMAND_REQUEST_BYTES],
                             uint64_t n_refused);
/* Once that write has returned: makes `refused_at` and `counts` those of its command without the id. */
void replica_operation_id_hide(struct replica_operation *operation);
/* Calls `visit` for each put, lock and unlock of a user key in a write, until it returns false. */
void replica_operation_puts_visit(const struct replica_operation *operation,
                                  bool (*visit)(void *context, const struct command_op *put),
                                  void *context);
/* Two writes that change nothing, in place of a write of user keys. They have its signature, and their results name
 * the places of its operations. NULL: out of memory, or it has too many operations.
 *
 * The first only checks the guards. The second is for a write with a client's id. It gets the result of an earlier
 * request with that id. If there is none, it is refused at *ret_place, and the id stays unused. */
struct replica_operation *replica_guards_new(const struct replica_operation *write);
struct replica_operation *replica_recall_new(const struct replica_operation *write,
                                             uint32_t *ret_place);
/* LEASE_RENEW or LEASE_GET. NULL: out of memory. */
struct replica_operation *replica_lease_new(enum replica_operation_type type, uint64_t id);
/* For a change of the membership. Borrows `change` and empties its `detail`. NULL: out of
 * memory, or a name or an address is not valid. */
struct replica_operation *replica_change_new(enum replica_operation_type type,
                                             struct replica_change *change);
/* Copies the question. It needs no leader. REPLICA_NO_MEMBER; REPLICA_TOO_EARLY: the member is older than 0.3;
 * REPLICA_UNREACHABLE after 2 s. NULL: out of memory. */
struct replica_operation *replica_ask_new(const char *member, const void *question, size_t bytes);
void replica_operation_free(struct replica_operation *operation);

/* A lease is also a row in TIERS_SPACE_SYSTEM, which any thread may read with a reader of its own. The key of
 * that row; all leases lie between those of 0 and UINT64_MAX. */
#define REPLICA_LEASE_KEY_BYTES 9
void replica_lease_key(uint64_t id, unsigned char ret_key[static REPLICA_LEASE_KEY_BYTES]);
/* The owner's text in the row's value. Does not end with a NUL. */
const char *replica_lease_text(const void *row, size_t n, size_t *ret_n);

#endif
