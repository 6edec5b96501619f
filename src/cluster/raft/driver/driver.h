/* The driver runs libraft, which does no I/O itself. In each "step", raft_step takes an event and
 * returns what has to be done, and the driver does it. A struct raft_io, the "backend", stores the
 * log. The "state" is the node's data, to which committed entries are applied. In a "read round",
 * the leader asks the voters to confirm that it still leads. A "commit notice" is an empty
 * AppendEntries that only tells a follower the commit index.
 *
 * The driver knows neither threads nor event loops. Time, the timer, messages and committed entries
 * go through driver_callbacks. So several drivers can run in one process over a simulated clock,
 * disk and network. All functions belong to one thread; raft_io calls back on the same thread.
 *
 *   driver.c           the step
 *   start.c            start and stop
 *   receive.c          filtering received messages before the step
 *   leader_conflict.c  refusing leaders whose log contradicts the state
 *   send.c             sending messages to peers
 *   in_flight.c        tracking entries in flight, so that each is sent once
 *   batching.c         batching messages that no commit waits for
 *   failover.c         fast failover: replacing a lost leader before libraft would
 *   patience.c         how long a follower waits for a silent leader
 *   election.c         who may lead, if the log lacks entries
 *   commit.c           applying committed entries
 *   snapshot.c         truncation of the log
 *   read_index.c       linearizable reads
 *   read_lease.c       the time in which a leader may read without a read round
 *   pressure.c         back-pressure from followers
 *   configuration.c    changes of the configuration
 */
#ifndef TIERKV_CLUSTER_RAFT_DRIVER_DRIVER_H
#define TIERKV_CLUSTER_RAFT_DRIVER_DRIVER_H

#include "cluster/peer/connection_log.h"
#include "cluster/raft/driver/catch_up_rate.h"
#include "cluster/raft/driver/leader_conflict.h"
#include "cluster/raft/driver/log_cache.h"

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

#define DRIVER_PEERS_MAX 64 /* Room for all members, and for some former members */
/* The buffer size for the address of a peer that has changed its address. Longer addresses are not
 * remembered. */
#define DRIVER_ADDRESS_BYTES 256
/* How often a peer that is too far behind is offered a snapshot. Offers may be lost, especially the
 * first offer to a peer that has just gone down. */
#define DRIVER_SNAPSHOT_OFFER_MS 2000

struct driver;

typedef void (*driver_sent)(void *owner);

struct driver_callbacks {
    /* Sends a message to message->server_id at message->server_address. Calls `done` once, perhaps
     * before it returns, when the payloads are not needed any more. Returns 0, or a RAFT_ code
     * without calling `done`. */
    int (*send)(void *context, const struct raft_message *message, driver_sent done, void *owner);
    /* Returns the time in milliseconds, on which all timeouts are based. */
    uint64_t (*now_ms)(void *context);
    /* Reads the same clock afresh. now_ms may return the time at which an event loop woke up. */
    uint64_t (*clock_ms)(void *context);
    /* Calls driver_timeout at that time. Replaces the time set before. */
    void (*set_timer)(void *context, uint64_t at_ms);
    /* Applies a committed entry. Any result other than 0 is fatal. */
    int (*apply)(void *context, raft_index index, raft_term term, enum raft_entry_type type,
                 const struct raft_buffer *payload);
    /* Estimates the work of applying an entry, in bytes. If NULL, the payload's size is used. */
    size_t (*apply_bytes)(void *context, const struct raft_buffer *payload);
    /* Returns whether entries can be applied now. After false, call driver_resume once they can. */
    bool (*apply_ready)(void *context);
    /* Called when the role or the term has changed. */
    void (*state_changed)(void *context);
    /* Returns whether this node may become a candidate. The log or the state must confirm that the
     * member with this node's name is really this node, and not a predecessor with the same name.
     * The configuration alone does not prove that: a node that returns under its old name with an
     * empty disk is first sent old configurations, which list that name as a voter, or even as the
     * only voter. */
    bool (*may_stand)(void *context);
    /* Returns a voter's priority: a higher one stands for election earlier. If NULL, all are equal.
     */
    unsigned (*priority)(void *context, raft_id id);
    /* Returns whether a command from the leader can be added to the log now. If not, the driver
     * drops it and the entries after it, and the leader resends them.
     *
     * `held_bytes` is the size of the committed entries in the log in memory, which shrinks as they
     * are applied and truncated. `former` means that an earlier leader created the entry; the
     * current leader can commit nothing until its followers have such entries.
     */
    bool (*log_takes)(void *context, size_t held_bytes, const struct raft_buffer *payload,
                      bool former);
    /* Stores term and vote together, durably. Returns 0, or a RAFT_ code with a message in
     * io->errmsg. */
    int (*vote_store)(void *context, raft_term term, raft_id vote);
    /* Returns the first entry that can be read from disk. If NULL, no entries are read from disk.
     */
    raft_index (*stored_first)(void *context);
    /* Reads stored entries for peers, from `index` on: at least one, then up to about `bytes_max`
     * and at most `n_max`. *ret_base, from raft_malloc, holds the payloads. Returns 0 or a RAFT_
     * code. */
    int (*stored_read)(void *context, raft_index index, size_t bytes_max, unsigned n_max,
                       struct raft_entry *entries, unsigned *ret_n, void **ret_base);
    /* Called at the start. Returns whether the snapshot's data, the manifest, is valid and fits the
     * state; if not, it sets `error_text`. NULL if the node has no state. */
    bool (*manifest_fits)(void *context, const void *manifest, size_t bytes, raft_index index,
                          char *error_text, size_t error_text_size);
    /* Called, repeatedly, when the leader offers a snapshot because it no longer has the entries
     * that this node needs. */
    void (*snapshot_offered)(void *context, raft_index index);
    /* Called when a peer needs entries that the log no longer has. */
    void (*peer_too_far_behind)(void *context, raft_id id, raft_index first_index);
    /* Called once on a fatal error. The driver does nothing afterwards. */
    void (*failed)(void *context, const char *reason);
};

/* Whether a server can take writes. Servers tell each other in libraft's message field for reserved
 * disk space, which libraft does not read. */
enum driver_health {
    DRIVER_HEALTH_UNKNOWN,
    DRIVER_HEALTHY,
    DRIVER_SHORT_OF_SPACE,
    DRIVER_DISK_HANGS,  /* A disk has stalled, or the cold tier's disk has failed */
    DRIVER_LACKS_STATE, /* The server has no usable state; it only votes and stores entries */
    DRIVER_HEALTH_N
};

#define DRIVER_PRESSURE_MAX UINT8_MAX

/* Log indexes from here on are not real. They number the "read rounds", in which the voters confirm
 * their leader for linearizable reads: see read_index.c. */
#define DRIVER_NONCE_BASE (UINT64_C(1) << 62)
/* The longest time for which a voter promises not to vote: see read_lease.c. This is part of the
 * protocol, since a node keeps after a start what an earlier release may have promised. */
#define DRIVER_PROMISE_MS_MAX 250
/* An answer extends the read lease only if it belongs to one of this many latest read rounds. */
#define DRIVER_ROUNDS_KEPT 64

/* What such an index says. The voter's answer repeats it. */
struct driver_probe {
    uint64_t nonce;      /* The number of the read round */
    uint64_t promise_ms; /* For how long the voter gives no vote; 0: it promises nothing */
};

/* The entries and commit notices that a leader delays for one peer, to batch them. Only batching.c
 * changes this struct. */
struct driver_gathered {
    struct raft_append_entries append; /* The delayed message; none if n_entries is 0 */
    bool can_wait; /* Commits do not need this peer now, so its entries may be delayed */
    uint64_t held_ms, last_ms; /* When the first and the last entry of `append` were added */
    /* The index of the last entry with a write that this peer forwarded. The peer is preferred
     * among those that get this entry without delay. */
    raft_index preferred_for;
    raft_index commit_told; /* The commit index in the last message to the peer */
    uint64_t announce_ms;   /* When to send the peer a newer commit index; 0: never */
    /* The last commit notice could not cover entries that were still in the network's queue for
     * this peer. Another notice is scheduled when entries leave that queue. */
    bool announce_waits;
    /* The last index that the peer rejected and for which the commit notice was therefore resent.
     */
    raft_index last_rejected;
    /* prev_log_index + n_entries of the last entries or heartbeat sent to the peer. */
    raft_index last_sent;
};

struct driver_position {
    raft_index index;
    raft_term term;
};

/* A "flight" is a run of consecutive entries that a leader has sent to a peer. Only in_flight.c
 * changes this struct. */
struct driver_flight {
    uint64_t number;
    bool is_alive; /* No entry of the flight is known to be lost */
    /* A rejection from the peer may still refer to an earlier flight, and so proves no loss. */
    bool is_doubted;
    raft_index from;             /* The index just before the flight's first entry */
    struct driver_position sent; /* The last entry passed to the `send` callback */
    struct driver_position left; /* The last entry that the network has written or dropped */
    /* The number of messages in the network's queue: n_waiting from this flight, and n_former from
     * earlier flights. */
    size_t n_waiting, n_former;
    uint64_t probed_ms;
};

struct driver_peer {
    raft_id id;
    enum driver_health health;
    uint8_t pressure; /* How much the peer wants the leader to slow down, from its last response. */
    size_t queued_bytes;      /* Payload bytes of the messages that are not sent yet */
    size_t queued;            /* Number of messages that are not sent yet */
    uint64_t nonce_acked;     /* Newest read round that the peer has confirmed */
    bool has_confirmed_first; /* It was in the first majority of the round `confirmed_nonce` */
    uint64_t offered_ms;      /* When a snapshot was last offered; 0: not in this term */
    /* libraft wants to send a snapshot, without knowing where the peer's log ends. */
    bool snapshot_due;
    /* Where the peer's log ends, by its last answer; 0: it is empty, or not known */
    raft_index told_last;
    uint64_t heard_ms;    /* When the peer's last message came; 0: never */
    uint64_t followed_ms; /* When the peer last answered this node as its leader; 0: never */
    /* Until when this leader may rely on the peer's promise not to vote; 0: it has none. */
    uint64_t bound_until_ms;
    /* The last AppendEntries result that this node has sent to the peer, and its time. */
    struct raft_append_entries_result result;
    uint64_t result_ms;
    bool too_far_behind;
    bool is_closed; /* The peer's port was found closed after its last message */
    struct driver_gathered gathered;
    struct driver_flight flight;
    /* When the peer was last sent a heartbeat. A message with entries counts as a heartbeat if no
     * other entries were queued before it. */
    uint64_t beat_ms;
    /* The last entry sent under the rate limit for lagging peers. Further entries wait until the
     * peer has acknowledged this entry, or until it is presumed lost: see send.c. */
    raft_index paced_upto;
    uint64_t paced_ms;
    /* The address that the peer last reported, and the configured address that it replaces.
     * `moved_to` is empty if the peer has not moved. */
    char moved_to[DRIVER_ADDRESS_BYTES];
    char moved_from[DRIVER_ADDRESS_BYTES];
};

typedef void (*driver_read_done)(void *owner, int status, raft_index index);

/* A node, and its term at some time after a read began. If that is the leader's term, the node
 * counts as having confirmed the leader for this read. */
struct driver_witness {
    raft_id id;
    raft_term term; /* 0: not known */
};

struct driver_read {
    driver_read_done done;
    void *owner;
    raft_index index; /* The read waits until this index is applied */
    uint64_t came_ms;
    uint64_t nonce; /* The read round that a majority must acknowledge; a later round also counts */
    struct driver_read *next;
};

/* A queue of reads, in the order of their arrival. All zeros is an empty queue. */
struct driver_reads {
    struct driver_read *first, *last;
};

/* The state of the fast failover, in which the voters take turns to stand for election as soon as
 * they have lost their leader, instead of waiting for libraft's random timeouts. Only failover.c
 * changes it. */
struct driver_failover {
    raft_id leader; /* The leader that this node has last lost, and its term */
    raft_term term;
    uint64_t turn_ms;       /* When this node next becomes a candidate; 0: libraft decides */
    uint64_t until_ms;      /* When the fast failover ends */
    uint64_t round_trip_ms; /* The estimated round trip to the leader; 0: unknown */
    uint64_t connect_ms;    /* When to connect to the other voters again */
    /* The last pre-vote request that arrived while this node had a leader. */
    struct raft_request_vote early;
    uint64_t early_ms;
    /* Why the leader counts as lost once this node's promise is over; NULL: it does not. */
    const char *loss_cause;
};

/* What a follower has seen of its leader's messages. Only patience.c changes it. */
struct driver_patience {
    bool adapts; /* False: it waits for the whole election timeout */
    raft_id leader;
    raft_term term;
    uint64_t met_ms, heard_ms;    /* When that leader's first and last message came */
    uint64_t late_ms, late_at_ms; /* Its worst lateness, and when that was */
    /* When a message last came more than a quarter of the election timeout late; 0: never. */
    uint64_t interrupted_ms;
    uint64_t look_ms;   /* When to look at the clock, if the silence lasts */
    uint64_t paused_ms; /* The part of this silence that does not count */
    /* The leader that was last lost for its silence. A message from it before `mistake_until_ms`
     * proves that a mistake. */
    raft_id given_up;
    uint64_t mistake_until_ms;
    uint64_t wary_until_ms;
};

/* The leader's side of the read lease. Only read_lease.c changes it. */
struct driver_read_lease {
    uint64_t until_ms;      /* Until when a majority of the voters is bound */
    uint64_t renew_ms;      /* When a renewal must begin so that the lease has no gap */
    uint64_t round_trip_ms; /* The estimated time for a majority's answer; 0: unknown */
    raft_index commit_told; /* The highest commit index that this node has sent to a follower */
    uint64_t sent_ms[DRIVER_ROUNDS_KEPT]; /* When the latest rounds began, by their numbers */
};

struct driver {
    struct raft raft;
    struct raft_io *io;
    const struct driver_callbacks *callbacks;
    void *context;
    struct log_cache log;
    raft_term disk_term; /* The term that the backend has stored on disk */
    raft_id disk_vote;
    struct driver_position lost; /* The log's end before damage shortened it; zeros: no loss */
    /* The last durable entry, which driver_flush reports to libraft; 0: none. */
    raft_index persisted;
    /* Last entry handed to callbacks.apply, or contained in the state at the start */
    raft_index applied;
    raft_index committed_seen; /* The last committed entry that commit.c has processed */
    raft_index snapshot_index; /* The index of the newest snapshot */
    raft_term snapshot_term;
    /* First entry of this leader's term. No read is served before it is committed */
    raft_index election_index;
    uint64_t elected_ms;
    raft_index configuration_index;
    struct raft_configuration configuration; /* The configuration as of committed_seen */
    uint64_t timer_ms;                       /* When the timer fires; 0: not set */
    uint64_t last_timeout_ms;
    uint64_t last_append_ms;  /* When libraft last sent AppendEntries to any server */
    uint64_t leader_heard_ms; /* When a leader's last message came, or when this node started */
    uint64_t appends_begun;   /* The number of appends passed to the backend */
    uint64_t appends_done;
    enum driver_health health; /* Whether this node can take writes */
    uint8_t pressure;          /* How much this node wants the leader to slow down */
    /* This leader must still append an empty entry: the first of its term, or the first after it
     * has sent TimeoutNow, the Raft message that transfers leadership. */
    bool barrier_due;
    bool committing;
    bool closing;
    bool failed;
    bool snapshotting;
    bool stored_unreadable; /* Entries on disk cannot be read for peers */
    raft_id promoting;      /* The server that is catching up to become a voter; 0: none */
    raft_id successor;      /* The target of a pending transfer of leadership; 0: none */
    uint64_t successor_until_ms;
    /* The first entry after this leader last sent TimeoutNow to transfer leadership. Until that
     * entry is committed, the message's receiver may take over at any moment. */
    raft_index handover_index;
    struct driver_peer peers[DRIVER_PEERS_MAX];
    size_t n_peers;
    struct driver_failover failover;
    struct driver_patience patience;
    struct driver_read_lease read_lease;
    uint64_t promise_until_ms; /* This node gives no vote before this time */
    struct driver_leader_conflict dissent;
    struct connection_log refusals; /* Limits the warnings about refused messages */
    uint64_t nonce;                 /* Number of the newest read round */
    uint64_t nonce_ms;
    struct driver_reads unconfirmed;    /* Reads that wait for a majority's confirmation */
    struct driver_reads confirmed;      /* Reads that wait for entries to be applied */
    struct catch_up_rate catch_up_rate; /* Rate limit for nodes that lag behind */
    struct raft_entry *message_entries; /* A scratch array for building AppendEntries */
    size_t message_entries_capacity;
    uint64_t confirmed_nonce; /* The newest read round that a majority has confirmed */
    bool round_is_partial;    /* The newest read round has not asked all voters */
    uint64_t read_rounds;     /* This field and the next are counters for statistics */
    uint64_t elections;
};

struct driver_options {
    raft_id id;
    const char *address;
    uint32_t election_timeout_ms;
    bool adapts_patience; /* A silent leader may count as lost before the election timeout */
    uint32_t heartbeat_ms;
    unsigned seed;
    raft_index applied; /* Last entry that the state contains */
    /* The log's last entry before damage shortened the log; zeros if that never happened. */
    struct driver_position lost;
};

int driver_init(struct driver *driver, struct raft_io *io, const struct driver_options *options,
                const struct driver_callbacks *callbacks, void *context);
/* Loads the log from the backend, and starts libraft. Returns 0, or -1 with a message in
 * `error_text`. */
int driver_start(struct driver *driver, char *error_text, size_t error_text_size);
/* Stops the driver, and fails pending reads with RAFT_SHUTDOWN. Close the backend next, then call
 * driver_close, which frees everything. */
void driver_stop(struct driver *driver);
void driver_close(struct driver *driver);

/* Makes sure that the backend has stored a term, which shows that the log is in use. Returns 0, or
 * a RAFT_ code after which the driver has failed. */
int driver_mark_log(struct driver *driver);

void driver_timeout(struct driver *driver);
/* Sets whether this node can take writes; it starts as healthy. An unhealthy node lets others stand
 * for election first, but only for a time: those nodes may lack entries, or be unhealthy
 * themselves. */
void driver_set_health(struct driver *driver, enum driver_health health);
enum driver_health driver_peer_health(const struct driver *driver, raft_id id);
/* Sets how much this node wants the leader to slow down, from 0 to DRIVER_PRESSURE_MAX. Each
 * AppendEntries result carries the value. */
void driver_set_pressure(struct driver *driver, uint8_t pressure);
/* On the leader, returns the lowest back-pressure value (see driver_set_pressure) that a majority
 * of the voters does not exceed. The leader's own value is taken as 0. A follower is included only
 * if it has the log up to `index`. Returns 0 if the included voters are no majority. */
uint8_t driver_majority_pressure(struct driver *driver, raft_index index);
/* Tells libraft which entries are durable, and submits the first entry of a new leader's term. Call
 * it once in each iteration of the event loop. */
void driver_flush(struct driver *driver);
/* Applies committed entries, a limited number per call. Returns true if more are ready. */
bool driver_resume(struct driver *driver);
void driver_receive(struct driver *driver, struct raft_message *message);
/* Reports that a connection to or from the peer has ended. The peer's earlier responses then no
 * longer count in driver_majority_followed_ms. */
void driver_peer_disconnected(struct driver *driver, raft_id id);
/* Reports that the peer's connection has ended and its port is closed. If the peer is the leader, a
 * failover begins. */
void driver_peer_refused(struct driver *driver, raft_id id);
/* Reports a measured round trip to the leader, which sets the timing of a failover. */
void driver_set_round_trip(struct driver *driver, uint64_t ms);

bool driver_is_leader(const struct driver *driver);
/* Returns whether the entry may follow one of term `before`. Terms never fall along a log, with one
 * exception: for force_new_cluster, release 0.1 appended a configuration of term 1. */
bool driver_entry_may_follow(const struct raft_entry *entry, raft_term before);
/* Returns the term of the log's last entry, or 0 if there has never been one. */
raft_term driver_last_term(const struct driver *driver);
/* Appends one entry to the log. On success the driver owns the payload (from raft_malloc, a
 * multiple of 8 bytes). Returns 0, RAFT_NOTLEADER or RAFT_NOMEM. */
int driver_submit(struct driver *driver, enum raft_entry_type type, struct raft_buffer payload,
                  raft_index *ret_index);

/* Reports that an entry of `bytes` was committed `took_ms` after it was submitted. The rate limit
 * for lagging nodes adapts to these times. */
void driver_note_commit(struct driver *driver, uint64_t took_ms, size_t bytes);

/* Takes a snapshot at `index`, which must be applied and durable. Its data, the manifest, is a few
 * bytes, which are copied. Truncates the log in memory, but keeps about `trailing` entries before
 * `index`. The log on disk also keeps the entries from `wanted` on, for peers; pass UINT64_MAX if
 * no peer needs any. Returns RAFT_BUSY if no snapshot is possible now. */
int driver_snapshot(struct driver *driver, raft_index index, unsigned trailing, raft_index wanted,
                    const void *manifest, size_t manifest_bytes);

/* Calls `done` once a read of the local state is linearizable. `witness` is the node that has
 * forwarded the read, or zeros. Returns 0, RAFT_NOTLEADER or RAFT_NOMEM. */
int driver_read_witnessed(struct driver *driver, struct driver_witness witness,
                          driver_read_done done, void *owner);
/* Calls `done` once a majority has confirmed this leader. Unlike a read, it does not wait for
 * entries after the first of this term to be applied. */
int driver_confirm(struct driver *driver, driver_read_done done, void *owner);

static inline int driver_read(struct driver *driver, driver_read_done done, void *owner)
{
    return driver_read_witnessed(driver, (struct driver_witness){0}, done, owner);
}

/* Whether a majority of the voters has answered the read round with the number `nonce`, or a later
 * one. */
bool driver_round_is_confirmed(struct driver *driver, uint64_t nonce);
/* Begins a read round that asks every voter, if this node leads. An ordinary round may ask only a
 * majority. */
void driver_round_ask_all(struct driver *driver);

/* Returns the time until which a read of the local state is linearizable without a read round. 0
 * means that there is no lease, and UINT64_MAX that no other node can lead. Do not call it from a
 * callback. */
uint64_t driver_read_lease_until_ms(const struct driver *driver);
/* Whether an earlier result of driver_read_lease_until_ms is void. A caller that keeps such a
 * result must ask in its callbacks `send`, `state_changed` and `failed`. */
bool driver_read_lease_is_suspended(const struct driver *driver);

/* Add a server, set its role, remove it, or change its address. Each returns RAFT_CANTCHANGE while
 * another change of the configuration is uncommitted. */
int driver_server_add(struct driver *driver, raft_id id, const char *address, int role);
int driver_server_assign(struct driver *driver, raft_id id, int role);
int driver_server_remove(struct driver *driver, raft_id id);
int driver_server_readdress(struct driver *driver, raft_id id, const char *address);
/* Brings a server without a vote up to date; the driver then makes it a voter, unless its pressure
 * would slow writes. Repeat the call until the server is a voter. */
int driver_server_promote(struct driver *driver, raft_id id);
/* Copies the configuration for a state that contains the entry `index`, which must be in the log.
 * This is the newest committed configuration, or a newer one that the state already contains. The
 * caller closes the copy. Returns 0, RAFT_NOMEM or RAFT_MALFORMED. */
int driver_configuration_applied(const struct driver *driver, raft_index index,
                                 struct raft_configuration *ret_configuration,
                                 raft_index *ret_configuration_index);
const struct raft_server *driver_server_find(const struct driver *driver, raft_id id);
/* Returns whether no other server could supply a copy of the state. Servers that may still be
 * joining do not count: spares, and observers that have acknowledged nothing to this leader. */
bool driver_lacks_source(const struct driver *driver);
/* On the leader, records that the next entry contains a write that this peer has forwarded. An
 * entry is sent at once only to a majority, and this peer is then preferred for that majority. */
void driver_prefer(struct driver *driver, raft_id id);
/* Tells the peer at once that entry `index`, which this leader has applied, is committed. Otherwise
 * the peer learns that with the next entry, or some milliseconds later. */
void driver_hurry(struct driver *driver, raft_id id, raft_index index);
/* Returns whether the peer has sent a message within the last election timeout, and has a usable
 * state. Returns true for this node itself. */
bool driver_peer_answers(const struct driver *driver, raft_id id);
/* Whether the peer's port was found closed after its last message. */
bool driver_peer_is_closed(const struct driver *driver, raft_id id);
/* The last time by which a majority of the voters had answered this node as their leader; 0:
 * never. */
uint64_t driver_majority_followed_ms(const struct driver *driver);
/* Whether no other server has a vote. */
bool driver_is_only_voter(const struct driver *driver);
/* Whether this node became leader so recently that peers may not have answered yet. */
bool driver_newly_elected(const struct driver *driver);

/* Hands leadership to another voter, once that voter has the whole log and all of it is committed.
 * Meanwhile nothing can be submitted. The driver waits one election timeout for the log, and
 * another for the voter to take over; then it gives up. It gives up at once if the voter's port is
 * closed.
 *
 * Returns RAFT_BADID if `id` is not another voter, and RAFT_NOTLEADER if this node does not lead or
 * a transfer is already running.
 */
int driver_transfer(struct driver *driver, raft_id id);
/* Whether a transfer of leadership is under way. */
bool driver_transferring(const struct driver *driver);

/* ---- Internal functions, shared by the driver's files ---- */

int driver_step(struct driver *driver, struct raft_event *event);
__attribute__((format(printf, 2, 3))) void driver_fail(struct driver *driver, const char *format,
                                                       ...);
struct driver_peer *driver_peer(struct driver *driver, raft_id id);
/* Returns the latest time that `time_of` reaches for a majority of the voters, or 0. This node
 * reaches any time. */
uint64_t driver_majority_ms(const struct driver *driver,
                            uint64_t (*time_of)(const struct driver_peer *peer));
/* Updates the estimate of a round trip with a measured one. */
void driver_round_trip_note(uint64_t *estimate_ms, uint64_t ms);
void driver_send(struct driver *driver, const struct raft_message *message);
void driver_send_entries(struct driver *driver, const struct raft_message *message);
void driver_send_plain(struct driver *driver, const struct raft_message *message);
/* Sends a message that is not Raft's own to a server of the configuration. If the message has an
 * address, it can also go to a former server. The payloads of its entries are in `payload`, from
 * raft_malloc, of which this function takes ownership. Returns 0, or a RAFT_ code if the message
 * was dropped, for example because the server's queue is full. */
int driver_post(struct driver *driver, struct raft_message *message, void *payload, size_t bytes);
/* Handles an AppendEntries result after libraft has seen it. A peer that is far behind is sent old
 * entries, or is offered a snapshot. */
void driver_answered(struct driver *driver, raft_id id,
                     const struct raft_append_entries_result *result);
/* Removes the entries that are already in flight from an AppendEntries, or begins a new flight with
 * it. */
void driver_flight_trim(struct driver *driver, struct driver_peer *peer,
                        struct raft_message *message);
/* Adjusts an empty AppendEntries that will overtake queued entries, so that it refers only to
 * entries that arrive before it. Returns true if it has lowered prev_log_index. */
bool driver_flight_overtake(const struct driver_peer *peer, struct raft_append_entries *append);
/* driver_flight_sent() records that a message ending with entry `last` was queued for the network.
 * driver_flight_left() records that such a message, of the flight `number`, was written or dropped.
 */
void driver_flight_sent(struct driver_flight *flight, struct driver_position last);
void driver_flight_left(struct driver_flight *flight, uint64_t number, struct driver_position last);
/* driver_flight_answered ends the peer's flight if an AppendEntries result shows a loss.
 * driver_flight_forget ends all flights when this node's role changes. */
void driver_flight_answered(struct driver *driver, const struct raft_message *message);
void driver_flight_forget(struct driver *driver);
/* Sends libraft's AppendEntries, now or batched with later entries. */
void driver_gather(struct driver *driver, const struct raft_message *message);
/* These three tell batching.c that the leader's commit index has advanced, that an AppendEntries
 * was sent, and that this node's role has changed. */
void driver_gather_committed(struct driver *driver);
void driver_gather_sent(struct driver_peer *peer, const struct raft_append_entries *append);
void driver_gather_forget(struct driver *driver);
/* Called when a message with entries has left the network's queue. Schedules a commit notice that
 * waited for it, but sends nothing itself. */
void driver_gather_left(struct driver *driver, struct driver_peer *peer);
/* Schedules the commit notice again after the peer has rejected `index`, since the notice may have
 * overtaken that entry. An `index` of 0 means no rejection. */
void driver_gather_rejected(struct driver *driver, raft_id id, raft_index index);
/* Returns whether a read round need not ask this server. That is so if entries were recently sent
 * or delayed for the server, and other servers currently form the majority for commits. */
bool driver_gather_spares(struct driver *driver, raft_id id);
/* Returns when driver_gather_timeout() must be called to send delayed entries or commit notices;
 * UINT64_MAX: never. */
uint64_t driver_gather_due_ms(const struct driver *driver);
void driver_gather_timeout(struct driver *driver);
/* Returns when driver_failover_timeout has work, or UINT64_MAX. That function must run before
 * libraft's timeout event. */
uint64_t driver_failover_due_ms(const struct driver *driver);
void driver_failover_timeout(struct driver *driver, uint64_t now);
/* Update the failover's schedule after libraft has handled a message, or when libraft sends a
 * RequestVote or its result. */
void driver_failover_received(struct driver *driver, const struct raft_message *message);
void driver_failover_sent(struct driver *driver, const struct raft_message *message);
/* These three tell patience.c that an AppendEntries of the current leader has come, that any
 * message of a member has come, and that the leader was lost for its silence. */
void driver_patience_leader_heard(struct driver *driver, raft_id leader);
void driver_patience_peer_heard(struct driver *driver, raft_id id);
void driver_patience_lost(struct driver *driver);
/* Returns when a follower's patience ends, if its leader stays silent. */
uint64_t driver_patience_end_ms(const struct driver *driver);
/* Returns when a follower should next look at the clock. */
uint64_t driver_patience_due_ms(const struct driver *driver);
/* Records a look that was due at `due_ms`. A late one postpones the end of the patience. */
void driver_patience_look(struct driver *driver, uint64_t now, uint64_t due_ms);
/* Returns whether a candidate whose log ends at `last` has all committed entries that this node's
 * log may have lost. */
bool driver_may_elect(const struct driver *driver, struct driver_position last);
/* Returns whether this node's own log has all committed entries that it may once have lost, so that
 * the node may become a candidate. */
bool driver_may_elect_itself(const struct driver *driver);
/* Sets the timer to the earliest deadline of libraft, batching, reads and failover. */
void driver_timer_arm(struct driver *driver);
/* Add this node's back-pressure to an AppendEntries result, and extract a peer's from a received
 * result. */
void driver_pressure_add(const struct driver *driver, struct raft_append_entries_result *result);
void driver_pressure_take(struct driver *driver, struct raft_message *message);
/* Whether writes would become much slower if the majority needed this server. That is so for a new
 * server that has stored the log, but has yet to apply and flush most of it. */
bool driver_pressure_would_slow(struct driver *driver, raft_id id);
void driver_commit(struct driver *driver);
bool driver_read_result(struct driver *driver, const struct raft_message *message);
void driver_reads_serve(struct driver *driver);
void driver_reads_fail(struct driver *driver, int status);
void driver_reads_retry(struct driver *driver);
/* Returns when driver_reads_retry has to begin a new read round, or UINT64_MAX. */
uint64_t driver_reads_due_ms(const struct driver *driver);
/* Convert between a probe and the index that carries it. Decoding returns false if the index does
 * not belong to a read round. */
raft_index driver_probe_encode(struct driver_probe probe);
bool driver_probe_decode(raft_index index, struct driver_probe *ret_probe);
/* Gives the promise that a received AppendEntries asks for, or takes the request out of it. */
void driver_promise_give(struct driver *driver, struct raft_append_entries *append);
/* Binds a node that has just started by any promise that it may have given before. */
void driver_promise_assume(struct driver *driver);
/* Whether a promise keeps this node from voting and from standing for election now. */
bool driver_promise_binds(const struct driver *driver);
/* Records that a read round begins, and returns the promise that it asks for. */
uint64_t driver_read_lease_ask(struct driver *driver);
/* Tell read_lease.c that a voter has answered a probe of this term, and that a message is about to
 * be sent. */
void driver_read_lease_answered(struct driver *driver, struct driver_peer *peer,
                                struct driver_probe probe);
void driver_read_lease_sending(struct driver *driver, const struct raft_message *message);
/* Forgets the voters' promises, because this node's role or the configuration changes. */
void driver_read_lease_end(struct driver *driver);
/* The first entry that peers can still be sent. */
raft_index driver_log_first(const struct driver *driver);
void driver_promotion_check(struct driver *driver);
void driver_transfer_check(struct driver *driver);
int driver_configuration_copy(const struct raft_configuration *from, struct raft_configuration *to);

#endif
