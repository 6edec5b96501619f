/* Operations: the requests that other threads send to the replica with replica_submit, and their
 * results. An operation "returns" when the Raft loop hands it back, finished, to its requester.
 * Before a write enters the log, it passes a series of checks, the "stages" of write/write.h. Some
 * stages may make it wait. */
#ifndef TIERKV_CLUSTER_REPLICA_OPERATION_H
#define TIERKV_CLUSTER_REPLICA_OPERATION_H

#include "history/copy/copy.h"
#include "history/query/changes.h"
#include "history/query/versions.h"
#include "runtime/inbox.h"
#include "state/command/command.h"
#include "tiers/tiers.h"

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
    X(REPLICA_TOO_EARLY, -20,                                                                      \
      "this request needs a higher cluster version, which not all members have confirmed; "        \
      "see tierkv health")

enum replica_error {
#define X(name, code, message) name = code,
    REPLICA_ERRORS(X)
#undef X
};
const char *replica_strerror(int error);

struct grants_change;
struct replica;
struct rule_document;
struct rule_refusal;
struct rules_change;

enum replica_operation_type {
    REPLICA_WRITE,      /* Propose a command; done when this node has applied it */
    REPLICA_READ_INDEX, /* Done when a read of the local state is linearizable */
    REPLICA_JOIN,       /* Make a node a voter, or update its addresses */
    REPLICA_REMOVE,     /* Take a member out of the cluster */
    REPLICA_REPLACE,    /* Join a node, then remove another member */
    REPLICA_TRANSFER,   /* Make another voter the leader */
    REPLICA_PROMOTE,    /* Give an observer a vote */
    REPLICA_DEMOTE,     /* Take a member's vote: it goes on as an observer */
    REPLICA_HISTORY,    /* Find earlier versions of a key, up to what this node has applied */
    REPLICA_CHANGES,    /* Find the applied changes of a key range after a revision */
    /* Copy one part of this node's history of key changes: see history/copy/copy.h. */
    REPLICA_HISTORY_COPY,
    REPLICA_LEASE_RENEW, /* Give a lease its full time again */
    REPLICA_LEASE_GET,   /* Get the remaining time of a lease, and its keys */
    REPLICA_ASK,         /* Send a question to a member, and wait for its answer */
    REPLICA_ANSWER,      /* Another member's question, which this node has to answer */
};

/* Where an operation is. It becomes OPERATION_ACTIVE when the Raft loop takes it from its
 * requester. It enters every later state from OPERATION_ACTIVE, and goes back to OPERATION_ACTIVE
 * afterwards. Only an active operation returns to its requester. queue.c asserts these rules. */
enum operation_state {
    OPERATION_WITH_REQUESTER, /* With the requester, or in an inbox */
    /* The loop is working on the operation. Or it waits in no queue of the loop: for a read index,
     * the history, a member's reply or a change of members. */
    OPERATION_ACTIVE,
    /* A write that has finished waiting, and is queued to go on through the stages. */
    OPERATION_RELEASED,
    OPERATION_WAITS_FOR_LOCK,
    OPERATION_WAITS_FOR_CONTENDER,
    OPERATION_WAITS_FOR_PACE,
    OPERATION_WAITS_FOR_QUOTA,
    OPERATION_PENDING,          /* A write that waits for the next log entry */
    OPERATION_IN_LOG,           /* A write whose entry is not applied yet */
    OPERATION_WAITS_FOR_LEASES, /* A LEASE_RENEW or LEASE_GET that the leader cannot answer yet */
    OPERATION_FORWARDED,        /* Waits for the leader's response */
    /* A write with the flag `everywhere`, which waits until all members confirm that they have it
     * durably, but at most two election timeouts. */
    OPERATION_WAITS_FOR_MEMBERS,
    OPERATION_STATES
};

/* A range of keys with both bounds. An empty `first` means no keys, and an empty `last` no upper
 * bound. The exclusive end of a deleted range counts as its last key. */
struct replica_reach {
    struct tiers_key first, last;
};

/* The requester creates and frees an operation. From replica_submit until it returns through
 * `reply`, it belongs to the Raft loop. */
struct replica_operation {
    struct inbox_item item;
    enum replica_operation_type type;
    enum operation_state state; /* For the replica's use */
    struct inbox *reply;        /* Gets the finished operation, and must outlive it */
    void *owner;                /* For the requester's use */
    /* The replica's own data about the operation, while the replica has it. */
    void *replica_;
    /* The completion callback for the replica's own operations, which have no `reply`. Runs on the
     * Raft loop. */
    void (*returned)(struct replica *replica, struct replica_operation *operation);
    /* If another node leads, forward the operation to it. For writes, read indexes and lease
     * operations. A write or read index returns once this node has applied the result, so a `stale`
     * read here sees the write. */
    bool forward;
    /* The requester may set this at any time, if nobody waits for the result any more. A write that
     * waits in this node is then dropped, because it could overwrite its client's later writes. */
    _Atomic bool is_abandoned;
    /* Tells how recent the permission check was. The value is the sum of 1 and two version counters
     * at the time of the check: that of the users and roles, and that of the rules (the constraints
     * and quotas on keys). 0 if the operation needs no check. The leader refuses a forwarded
     * operation with REPLICA_BUSY if these versions are long outdated. */
    uint64_t allowed_by;

    int status;        /* Result: 0 or a REPLICA_ code */
    uint64_t revision; /* Result of a write: the store's revision */
    uint64_t index;    /* Result: log index of the write, or read index */
    /* Result: the details of REPLICA_BREAKS_RULE and REPLICA_OVER_QUOTA, or NULL. From malloc;
     * freed with this operation. */
    struct rule_refusal *refusal;

    union {
        struct {
            void *command; /* The encoded command, from malloc */
            size_t command_bytes;
            struct command_frames *frames; /* From replica_pack, or NULL */
            /* A dry run: the command is not proposed. The leader only checks it against the quotas,
             * and charges nothing. */
            bool is_dry;
            /* The dry run ends once its values have passed the rules, and never reaches the replica. */
            bool ends_after_formats;
            bool skips_formats; /* An earlier dry run has judged the values, so the rules do not */
            /* With `ends_after_formats`: what an undo asks of the rules, or NULL. Freed with this
             * operation. */
            struct rule_document *document;
            /* The write has a client's request id, and is proposed only to fetch the result of an
             * earlier request with that id. If this node knows of none, the status is
             * REPLICA_DAMAGED. */
            bool only_repeats;
            /* The write only deletes, so it is accepted even if there is no space for other writes.
             */
            bool deletes;
            /* How long to wait if another lease holds the lock that the command takes. Waiters are
             * served in order of arrival. On timeout the status is REPLICA_REFUSED. */
            uint64_t wait_ms;
            /* How long the client has waited in earlier requests. The write is queued as if it had
             * arrived that much earlier. */
            uint64_t waited_ms;
            /* Identifies a request whose conditions keep failing because of competing writes;
             * otherwise 0. It is a random number, the same in all further retries. After a refusal,
             * other writes of the keys in these conditions wait until a command with this number
             * succeeds, but at most for one election timeout. */
            uint64_t contender;
            /* For the replica's use */
            uint64_t until_ms; /* Deadline for waiting in the current queue; 0: none */
            uint64_t lock_until_ms, paced_until_ms, arrival;
            struct replica_reach reach; /* Valid while the write is paced (write/overlap.h) */
            uint32_t deleted_keys;      /* How many keys the write will delete (write/deletion.h) */
            /* The stage (enum write_stage) at which the write goes on after a wait. */
            uint8_t stage;
            bool is_charged;
            /* Results of a transaction:
             *
             * - After a refusal, `refused_at` is the position of the refused operation in the
             *   command, from 0, and `present` is the mod_revision of its key (only for a guard on
             *   one key, a lock or an unlock).
             * - If the transaction deletes, `counts` has the number of keys that each operation has
             *   changed; otherwise it is NULL. It is freed with this operation.
             */
            union {
                uint32_t refused_at;
                /* Flags of enum command_mark, such as whether the result comes from an earlier
                 * request with the same id. Valid if the write has a client's request id, and its
                 * status is 0 or REPLICA_FORGOTTEN. */
                uint32_t marks;
            };
            union {
                uint64_t present;
                uint64_t grants_stamp; /* See replica_grant_new() */
            };
            uint32_t *counts;
            /* With `everywhere`, the write returns once every member has it durably, or after two
             * election timeouts. The result `lagging` names the members that have not confirmed it
             * by then, separated by commas, or is NULL. It is freed with this operation. */
            bool everywhere;
            char *lagging;
        };
        struct {            /* For REPLICA_ASK and REPLICA_ANSWER */
            uint64_t asked; /* The Raft id of the member to ask */
            /* The question, later replaced by the answer; from malloc. A received message is
             * followed by a NUL. */
            char *message;
            size_t message_bytes;
            /* The question is about health checks: see replica_check_questions(). */
            bool is_about_checks;
        };
        /* For a change of the membership. Borrowed until the operation returns. */
        struct replica_change *change;
        /* For REPLICA_HISTORY: the query and its result, allocated by replica_history_new(). */
        struct replica_history *history;
        /* For REPLICA_CHANGES: the query and its result, allocated by replica_changes_new(). */
        struct history_changes *changes;
        /* For REPLICA_HISTORY_COPY: the request and its result, allocated by
         * replica_history_copy_new(). */
        struct history_copy *copy;
        /* For REPLICA_LEASE_RENEW and REPLICA_LEASE_GET: the lease's id and the results, allocated
         * by replica_lease_new(). */
        struct replica_lease *lease;
    };
};

struct replica_join {
    char name[65]; /* 1 to 64 characters of A-Z a-z 0-9 . _ - */
    char http_address[256];
    char raft_address[256];
    /* The gRPC address; empty: none. For an existing member it is ignored if `version` is empty. */
    char etcd_address[256];
    char version[33];     /* The release that the node runs; empty: unknown */
    uint64_t incarnation; /* Random id of the node's data directory; 0: unknown */
    bool observer;        /* Join without a vote. An existing member keeps its role */
    bool if_member; /* JOIN: only update an existing member, or else fail with REPLICA_NO_MEMBER */
};

#define REPLICA_DETAIL_BYTES 256

/* A change of the membership. It may still happen after REPLICA_UNKNOWN, REPLICA_UNREACHABLE or
 * REPLICA_NOT_LEADER. A repeated request continues where the last one ended. */
struct replica_change {
    struct replica_join join; /* JOIN, REPLACE: the new node */
    /* REMOVE, REPLACE: the member to remove. TRANSFER: the next leader; empty: any voter. PROMOTE,
     * DEMOTE: the member */
    char name[65];
    /* REMOVE, REPLACE, DEMOTE: go on even if the remaining voters have no quorum. REPLACE: go on
     * even if the member to remove is alive. */
    bool force;
    /* REMOVE: the node described in `join` asks for its own removal. If join.incarnation is 0, the
     * node has lost its data; the removal is then allowed only if the member of that name is dead.
     */
    bool is_own;
    /* If another node leads, forward the change to it. */
    bool forward;
    /* Result: some step of the change may already be in a leader's Raft log, even if the request
     * failed. */
    bool is_begun;
    uint64_t leader_id; /* Result: the leader when the change ended; 0: not known */
    /* Result: one sentence that explains a refusal; may be empty */
    char detail[REPLICA_DETAIL_BYTES];
};

struct replica_history {
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
    size_t key_len;
    uint64_t before; /* Only versions before this revision; UINT64_MAX: all */
    size_t n_max, bytes_max;
    /* `gaps`: also return versions beyond a missing one. `asks_engine`: also set versions.present
     * to the revision of the key's current version. */
    bool gaps, asks_engine;
    struct history_versions versions; /* Result; freed with the operation */
};

#define REPLICA_LEASE_KEYS_MAX 1000

struct replica_lease {
    uint64_t id;
    uint64_t ttl_ms, left_ms; /* Results: the lease's full and remaining time */
    /* Results of LEASE_GET, freed with the operation. `text` is the description that the lease's
     * owner gave. `keys` are attached to the lease or locked by it. `more_keys` means that this
     * list is incomplete. */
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

/* replica_put_new creates a write that sets all keys atomically. replica_delete_new creates a write
 * that deletes one key. Both copy their arguments, and return NULL if out of memory or if a size is
 * out of range. Any thread may call them. */
struct replica_operation *replica_put_new(const struct replica_put *puts, size_t n);
struct replica_operation *replica_delete_new(const void *key, size_t key_len);
/* Creates a write with a command of any type that command/command.h offers to clients. Copies
 * `ops`. */
struct replica_operation *replica_command_new(enum command_type type, const struct command_op *ops,
                                              size_t n);
/* Creates a REPLICA_READ_INDEX operation. Sets `forward`, because forwarding a read is always safe.
 */
struct replica_operation *replica_read_index_new(void);
/* Creates a query for the versions of a key before the revision `before` (UINT64_MAX: all). It
 * finds at most n_max versions, with not much more than bytes_max of values. n_max must be at least
 * 1. Returns NULL if out of memory, or if the key is not valid. */
struct replica_operation *replica_history_new(const void *key, size_t key_len, uint64_t before,
                                              size_t n_max, size_t bytes_max);
/* Creates a query for the changes of the keys in [from, to) after the revision `after`. With to_len
 * 0 the range has no end. The result is not much larger than bytes_max. Returns NULL if out of
 * memory, or if a key is too long.
 *
 * If nothing was applied after that revision, the query returns at once, even on a node without a
 * history. Its only result is then `upto`, the applied revision.
 */
struct replica_operation *replica_changes_new(const void *from, size_t from_len, const void *to,
                                              size_t to_len, uint64_t after, size_t bytes_max);
/* Creates a REPLICA_HISTORY_COPY operation, which reads only this node's own history. Returns NULL
 * if out of memory. Its `copy` is zeroed, and `copy->bytes` is freed with the operation. The status
 * REPLICA_BUSY means that the history has answered -EAGAIN (try again). */
struct replica_operation *replica_history_copy_new(void);
/* Creates a write that ends a lease. Returns NULL if out of memory. */
struct replica_operation *replica_lease_end_new(uint64_t id);
/* Creates a write that permanently sets the compaction revision, which each node reports through
 * on_compacted. The write fails with REPLICA_REFUSED if the revision is not after the last
 * compaction, or lies in the future. Returns NULL if out of memory, or if the revision is 0. */
struct replica_operation *replica_compact_new(uint64_t revision);
/* Creates a write that changes users and roles (the "grants"), with `forward` and `everywhere` set.
 * Returns NULL if out of memory, or if the change cannot be encoded.
 *
 * After REPLICA_REFUSED, `present` is an enum grants_refusal. After a success with a client's
 * request id (COMMAND_KEPT in `marks`), `grants_stamp` describes the grants after the change
 * (state/grants/stamp.h).
 */
struct replica_operation *replica_grant_new(const struct grants_change *change);
/* Like replica_grant_new, but changes a rule. The result `present` is the version of the rules
 * after the change, or after REPLICA_REFUSED an enum rules_refusal. */
struct replica_operation *replica_rule_new(const struct rules_change *change);
/* Signs a write: adds the name of the user, which may be empty, and the client's IPv6 address.
 * Returns false if out of memory. */
bool replica_operation_sign(struct replica_operation *operation, const char *user,
                            const unsigned char address[static 16]);
/* Adds a client's request id to a write that is not yet signed, so that the write is carried out
 * only once. Returns 1 on success, 0 if the operation takes no id or already has one, or
 * REPLICA_NO_MEMORY.
 *
 * The state machine also remembers refusals by id. So a retry after a refusal needs another id,
 * which is derived from `n_refused`. A repeated request thus meets the same refusals, and then the
 * same final result. Only a write with wait_ms is evaluated again after a refusal under the same
 * id.
 */
int replica_operation_id_add(struct replica_operation *operation,
                             const unsigned char id[static COMMAND_REQUEST_BYTES],
                             uint64_t n_refused);
/* Corrects `refused_at` and `counts` of a returned write, so that they refer to its command as it
 * was before replica_operation_id_add. */
void replica_operation_id_hide(struct replica_operation *operation);
/* Calls `visit` for each put, lock and unlock of a user key in a write, until it returns false. */
void replica_operation_puts_visit(const struct replica_operation *operation,
                                  bool (*visit)(void *context, const struct command_op *put),
                                  void *context);
/* Creates a *recall*: a write that asks for the result which is saved under a client's request id.
 * It changes nothing. With the id added, it ends as the first request with that id did. If there was
 * none, it is refused at position `unknown_at`, and that refusal is saved like any other. Returns
 * NULL if out of memory. */
struct replica_operation *replica_recall_new(uint32_t unknown_at);
/* Both functions create a write that changes nothing, as a substitute for a write of user keys. The
 * substitute has the same signature, and its results refer to the positions of the original's
 * operations. They return NULL if out of memory, or if `write` has too many operations.
 *
 * The write of replica_guards_new only checks the guards, the conditions of the original.
 *
 * replica_recall_of creates a recall with the request id that `write` must have. If no result is
 * saved, it is refused at position *ret_unknown_at, and the id stays unused.
 */
struct replica_operation *replica_guards_new(const struct replica_operation *write);
struct replica_operation *replica_recall_of(const struct replica_operation *write,
                                            uint32_t *ret_unknown_at);
/* Creates an operation of type REPLICA_LEASE_RENEW or REPLICA_LEASE_GET. Returns NULL if out of
 * memory. */
struct replica_operation *replica_lease_new(enum replica_operation_type type, uint64_t id);
/* Creates an operation that changes the membership. Borrows `change` and empties its `detail`.
 * Returns NULL if out of memory, or if a name or an address is not valid. */
struct replica_operation *replica_change_new(enum replica_operation_type type,
                                             struct replica_change *change);
/* Creates an operation that sends a copy of `question` to a member, or returns NULL if out of
 * memory. The operation needs no leader. It may fail with REPLICA_NO_MEMBER,
 * or with REPLICA_UNREACHABLE after 2 s. */
struct replica_operation *replica_ask_new(const char *member, const void *question, size_t bytes);
void replica_operation_free(struct replica_operation *operation);

/* Each lease is a row in TIERS_SPACE_SYSTEM, which any thread may read with a reader of its own.
 * replica_lease_key builds the key of that row. All leases lie between the keys for the ids 0 and
 * UINT64_MAX. */
#define REPLICA_LEASE_KEY_BYTES 9
void replica_lease_key(uint64_t id, unsigned char ret_key[static REPLICA_LEASE_KEY_BYTES]);
/* Returns the owner's description of a lease, from the value of the lease's row. The string is not
 * NUL-terminated; *ret_n gets its length. */
const char *replica_lease_text(const void *row, size_t n, size_t *ret_n);

#endif
