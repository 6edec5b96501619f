/* Drives libraft's core, which does no I/O itself, over a raft_io that stores the log. raft_step
 * takes an event and answers with what has to be done.
 *
 * The driver knows neither threads nor event loops. Time, the timer, messages and committed entries
 * go through driver_callbacks. So several drivers can run in one process over a simulated clock, disk
 * and network. All functions belong to one thread; raft_io calls back on the same thread.
 *
 *   driver.c           the step
 *   start.c            start and stop
 *   receive.c          messages, before the step
 *   dissent.c          leaders whose log contradicts the state
 *   send.c             messages to peers
 *   flight.c           entries that are under way
 *   gather.c           messages that can wait for more
 *   failover.c         replacing a lost leader
 *   election.c         who may lead, if the log lacks entries
 *   commit.c           committed entries
 *   snapshot.c         truncation of the log
 *   read_index.c       linearizable reads
 *   pressure.c         how full the followers are
 *   configuration.c    changes of the configuration
 */
#ifndef TIERKV_CLUSTER_RAFT_DRIVER_DRIVER_H
#define TIERKV_CLUSTER_RAFT_DRIVER_DRIVER_H

#include "cluster/raft/driver/dissent.h"
#include "cluster/raft/driver/log_cache.h"
#include "cluster/raft/driver/pace.h"

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DRIVER_PEERS_MAX 64 /* Members, and some that have left */
/* Longer addresses are not remembered. */
#define DRIVER_ADDRESS_BYTES 256
/* How often a peer that is too far behind is offered a snapshot. Offers may get lost, above all the
 * first one to a peer that has just gone. */
#define DRIVER_SNAPSHOT_OFFER_MS 2000

struct driver;

typedef void (*driver_sent)(void *owner);

struct driver_callbacks {
    /* Sends a message to message->server_id at message->server_address. Calls `done` once, perhaps before it returns,
     * when the payloads are not needed any more. 0, or a RAFT_ code and `done` is not called. */
    int (*send)(void *context, const struct raft_message *message, driver_sent done, void *owner);
    /* Milliseconds; the clock of the core's timeouts. */
    uint64_t (*now_ms)(void *context);
    /* Calls driver_timeout at that time. Replaces the time set before. */
    void (*set_timer)(void *context, uint64_t at_ms);
    /* Applies a committed entry. Not 0: the node cannot go on. */
    int (*apply)(void *context, raft_index index, raft_term term, enum raft_entry_type type,
                 const struct raft_buffer *payload);
    /* The work of applying an entry, in bytes. NULL: the size of its payload. */
    size_t (*apply_bytes)(void *context, const struct raft_buffer *payload);
    /* Whether entries can be applied now. If not, driver_resume must follow. */
    bool (*apply_ready)(void *context);
    /* The role or the term has changed. */
    void (*state_changed)(void *context);
    /* Whether the log or the state confirms this node's identity. Until then it does not stand for
     * election. A node may have come back under its old name with an empty disk. The leader then
     * sends it old configurations first, in which it is a voter, or the only one. */
    bool (*may_stand)(void *context);
    /* Whether all voters follow the rules of failover.c. */
    bool (*fails_over)(void *context);
    /* Whether a command from the leader can be added to the log now. If not, the driver drops it
     * and the entries after it, and the leader repeats them. held_bytes: committed entries in the
     * log in memory; shrinks as entries are applied and truncated. `former`: an earlier leader made
     * the entry. The present leader can commit nothing until its followers have those. */
    bool (*log_takes)(void *context, size_t held_bytes, const struct raft_buffer *payload,
                      bool former);
    /* Stores term and vote durably, in one step. 0, or a RAFT_ code, and the raft_io's errmsg says why. */
    int (*vote_store)(void *context, raft_term term, raft_id vote);
    /* The first entry that can be read from disk. NULL: none can. */
    raft_index (*stored_first)(void *context);
    /* Reads stored entries for peers, from `index` on: at least one, then up to about `bytes_max` and
     * at most `n_max`. *ret_base, from raft_malloc, holds the payloads. 0, or a RAFT_ code. */
    int (*stored_read)(void *context, raft_index index, size_t bytes_max, unsigned n_max,
                       struct raft_entry *entries, unsigned *ret_n, void **ret_base);
    /* At the start: whether the snapshot on disk is valid and fits the state. If not, error_text
     * says why. NULL: there is no state. */
    bool (*manifest_fits)(void *context, const void *manifest, size_t bytes, raft_index index,
                          char *error_text, size_t error_text_size);
    /* The leader offers a snapshot, because it can no longer continue this node's log. Called
     * repeatedly. */
    void (*snapshot_offered)(void *context, raft_index index);
    /* A peer needs entries that the log no longer has. */
    void (*peer_too_far_behind)(void *context, raft_id id, raft_index first_index);
    /* Called once. The driver does nothing from now on. */
    void (*failed)(void *context, const char *reason);
};

/* Whether a server can take writes. Servers tell each other in libraft's message field for reserved
 * disk space, which libraft does not read. Releases up to 0.1 send 0. */
enum driver_health {
    DRIVER_HEALTH_UNKNOWN,
    DRIVER_HEALTHY,
    DRIVER_SHORT_OF_SPACE,
    DRIVER_DISK_HANGS,  /* Or the cold disk does not work */
    DRIVER_LACKS_STATE, /* It only votes and stores entries */
    DRIVER_HEALTH_N
};

#define DRIVER_PRESSURE_MAX UINT8_MAX

/* Indexes from here on number the rounds of reads: see read_index.c. */
#define DRIVER_NONCE_BASE (UINT64_C(1) << 62)

/* What a leader holds back for a peer. Only gather.c writes it. */
struct driver_gathered {
    struct raft_append_entries append; /* Not sent yet, if it has entries */
    bool can_wait;                     /* The last commit did without this peer */
    uint64_t held_ms, last_ms;         /* When the first and the last entry of `append` came */
    raft_index preferred_for;          /* See driver_prefer */
    raft_index commit_told;            /* By the last message */
    uint64_t announce_ms;              /* When it is to learn of a later commit; 0: never */
    bool announce_waits;               /* For entries that have not left yet */
    raft_index last_rejected;          /* See driver_gather_rejected */
    raft_index last_sent; /* Where the last message with entries, or the last heartbeat, ended */
};

struct driver_position {
    raft_index index;
    raft_term term;
};

/* Entries that a leader has sent to a peer, one after the other. Only flight.c writes it. */
struct driver_flight {
    uint64_t number;
    bool is_alive;               /* Nothing of it is known to be lost */
    bool is_doubted;             /* A rejection may belong to a former flight */
    raft_index from;             /* The entry before the first one */
    struct driver_position sent; /* The last entry that the wire was given */
    struct driver_position left; /* The last one that it has written, or given up */
    size_t n_waiting,
        n_former; /* Messages in the wire's queue: of this flight, and of former ones */
    uint64_t probed_ms;
};

struct driver_peer {
    raft_id id;
    enum driver_health health;
    uint8_t pressure;     /* By its last answer */
    size_t queued_bytes;  /* Payload of the messages that are not sent yet */
    size_t queued;        /* Messages that are not sent yet */
    uint64_t nonce_acked; /* Newest read round that the peer has confirmed */
    uint64_t offered_ms;  /* When a snapshot was last offered; 0: not in this term */
    /* The core wants to send a snapshot, without knowing where the peer's log ends */
    bool snapshot_due;
    /* Where the peer's log ends, by its last answer; 0: it is empty, or not known */
    raft_index told_last;
    uint64_t heard_ms;    /* When the peer's last message came; 0: never */
    uint64_t followed_ms; /* When the peer last answered this node as its leader; 0: never */
    /* What this node last told it, as its leader, about the log, and when */
    struct raft_append_entries_result result;
    uint64_t result_ms;
    bool too_far_behind;
    bool is_closed; /* See driver_peer_is_closed */
    struct driver_gathered gathered;
    struct driver_flight flight;
    uint64_t beat_ms; /* When it was last sent an AppendEntries that waited behind no other */
    /* Last entry sent at a limited rate; the next ones wait until it is confirmed. See send.c */
    raft_index paced_upto;
    uint64_t paced_ms;
    /* The address that the peer last named, and the configured one that it replaces. Empty: they
     * are the same. */
    char moved_to[DRIVER_ADDRESS_BYTES];
    char moved_from[DRIVER_ADDRESS_BYTES];
};

typedef void (*driver_read_done)(void *owner, int status, raft_index index);

/* A node, and its term at some time after a read began. */
struct driver_witness {
    raft_id id;
    raft_term term; /* 0: not known */
};

struct driver_read {
    driver_read_done done;
    void *owner;
    raft_index index; /* The read waits until this index is applied */
    uint64_t came_ms;
    uint64_t nonce; /* Confirmed once a majority has acknowledged this round or a later one */
    struct driver_read *next;
};

/* In the order of their arrival. Zeros: empty. */
struct driver_reads {
    struct driver_read *first, *last;
};

/* Only failover.c writes it. */
struct driver_failover {
    raft_id leader; /* The one that was last lost, and its term */
    raft_term term;
    uint64_t turn_ms;               /* When this node stands next; 0: when the core wants to */
    uint64_t until_ms;              /* No turn is later */
    uint64_t round_trip_ms;         /* 0: not known */
    uint64_t connect_ms;            /* When to connect to the other voters again */
    struct raft_request_vote early; /* The last pre-vote that came while this node had a leader */
    uint64_t early_ms;
    bool stood_unasked; /* Its last election was no handover */
};

struct driver {
    struct raft raft;
    struct raft_io *io;
    const struct driver_callbacks *callbacks;
    void *context;
    struct log_cache log;
    raft_term disk_term; /* Term stored by the backend */
    raft_id disk_vote;
    struct driver_position lost; /* See driver_options */
    raft_index persisted;        /* Last entry stored here that the core must be told of; 0: none */
    /* Last entry handed to callbacks.apply, or contained in the state at the start */
    raft_index applied;
    raft_index committed_seen; /* Configurations up to here were reported to the core */
    raft_index snapshot_index; /* Newest snapshot on disk */
    raft_term snapshot_term;
    /* First entry of this leader's term. No read is served before it is committed */
    raft_index election_index;
    uint64_t elected_ms;
    raft_index configuration_index;
    struct raft_configuration configuration; /* As of committed_seen */
    uint64_t timer_ms;                       /* When the timer fires; 0: not set */
    uint64_t last_timeout_ms;
    uint64_t last_append_ms;  /* When the core last sent AppendEntries to any server */
    uint64_t leader_heard_ms; /* When a leader's last message came, or when this node started */
    uint64_t appends_begun;   /* Writes to the disk */
    uint64_t appends_done;
    enum driver_health health; /* See driver_set_health */
    uint8_t pressure;          /* See driver_set_pressure */
    bool barrier_due; /* This node leads, and must still propose election_index or handover_index */
    bool committing;
    bool closing;
    bool failed;
    bool snapshotting;
    bool stored_unreadable; /* Entries on disk cannot be read for peers */
    raft_id promoting;      /* The server that is caught up to become a voter; 0: none */
    raft_id successor;      /* Receives leadership once the log is at rest; 0: nobody */
    uint64_t successor_until_ms;
    /* First entry after the last TimeoutNow. Until it is committed, the successor may take over at
     * any moment */
    raft_index handover_index;
    struct driver_peer peers[DRIVER_PEERS_MAX];
    size_t n_peers;
    struct driver_failover failover;
    struct driver_dissent dissent;
    uint64_t nonce; /* Number of the newest read round */
    uint64_t nonce_ms;
    struct driver_reads unconfirmed;    /* They wait for a round */
    struct driver_reads confirmed;      /* They wait for entries to be applied */
    struct pace pace;                   /* Rate limit for nodes that lag behind */
    struct raft_entry *message_entries; /* Scratch for AppendEntries */
    size_t message_entries_capacity;
    bool round_is_partial; /* It has not asked all voters */
    uint64_t read_rounds;  /* Counters */
    uint64_t elections;
};

struct driver_options {
    raft_id id;
    const char *address;
    uint32_t election_timeout_ms;
    uint32_t heartbeat_ms;
    unsigned seed;
    raft_index applied; /* Last entry that the state contains */
    /* The log once ended here, and damage has cut it; zeros: never */
    struct driver_position lost;
};

int driver_init(struct driver *driver, struct raft_io *io, const struct driver_options *options,
                const struct driver_callbacks *callbacks, void *context);
/* Loads the log from the backend and starts the core. 0, or -1: error_text says why. */
int driver_start(struct driver *driver, char *error_text, size_t error_text_size);
/* Ends all steps, and answers reads under way with RAFT_SHUTDOWN. Close the backend next, then call
 * driver_close, which frees everything. */
void driver_stop(struct driver *driver);
void driver_close(struct driver *driver);

/* Makes sure that the backend has stored a term, which shows that the log is in use. 0, or the
 * driver has failed. */
int driver_mark_log(struct driver *driver);

void driver_timeout(struct driver *driver);
/* Whether this node can take writes; at the start it can. An unhealthy node lets others stand for
 * election first, but only for a time: they may lack entries, or be unhealthy too. */
void driver_set_health(struct driver *driver, enum driver_health health);
enum driver_health driver_peer_health(const struct driver *driver, raft_id id);
/* How much this node wants the leader to slow down, from 0 to DRIVER_PRESSURE_MAX. Its answers carry that. */
void driver_set_pressure(struct driver *driver, uint8_t pressure);
/* For a leader: the highest pressure among the followers of the majority in which that is lowest. Only
 * voters count that have the log up to `index`. 0 if those are no majority. */
uint8_t driver_majority_pressure(struct driver *driver, raft_index index);
/* Tells the core which entries are stored, and submits the first entry of a new leader's term. To
 * be called once per turn of the loop. */
void driver_flush(struct driver *driver);
/* Applies committed entries, a limited number per call. True: there are more. */
bool driver_resume(struct driver *driver);
void driver_receive(struct driver *driver, struct raft_message *message);
/* A connection to or from the peer has ended. Its earlier answers then count for no lease. */
void driver_peer_disconnected(struct driver *driver, raft_id id);
/* The peer's connection has ended, and its port is closed. If it is the leader, this node forgets it. */
void driver_peer_refused(struct driver *driver, raft_id id);
/* A message to the leader was answered after this time. */
void driver_set_round_trip(struct driver *driver, uint64_t ms);

bool driver_is_leader(const struct driver *driver);
/* Appends one entry to the log. On success the driver owns the payload (from raft_malloc, a
 * multiple of 8 bytes). 0, RAFT_NOTLEADER or RAFT_NOMEM. */
int driver_submit(struct driver *driver, enum raft_entry_type type, struct raft_buffer payload,
                  raft_index *ret_index);

/* An entry of this size was committed took_ms after it was submitted. The rate limit for nodes that
 * lag behind depends on it. */
void driver_note_commit(struct driver *driver, uint64_t took_ms, size_t bytes);

/* Takes a snapshot at `index`, which must be applied and durable. The manifest is a few bytes,
 * which are copied. Truncates the log in memory, but keeps about `trailing` entries before `index`.
 * The log on disk also keeps those from `wanted` on, for peers. UINT64_MAX: no peer needs any.
 * RAFT_BUSY: not now. */
int driver_snapshot(struct driver *driver, raft_index index, unsigned trailing, raft_index wanted,
                    const void *manifest, size_t manifest_bytes);

/* Calls `done` once a read of the local state is linearizable. 0, RAFT_NOTLEADER or RAFT_NOMEM. */
int driver_read_witnessed(struct driver *driver, struct driver_witness witness,
                          driver_read_done done, void *owner);
/* The same, but it waits only for the majority, and for no entry of this term to be applied. */
int driver_confirm(struct driver *driver, driver_read_done done, void *owner);

static inline int driver_read(struct driver *driver, driver_read_done done, void *owner)
{
    return driver_read_witnessed(driver, (struct driver_witness){0}, done, owner);
}

/* Whether a majority of the voters has answered that read round, or a later one. */
bool driver_round_is_confirmed(struct driver *driver, uint64_t nonce);
/* Begins a read round that asks every voter, if this node leads. The round of a read may ask only a majority. */
void driver_round_ask_all(struct driver *driver);

/* Only one change of the configuration at a time: RAFT_CANTCHANGE while another is under way. */
int driver_server_add(struct driver *driver, raft_id id, const char *address, int role);
int driver_server_assign(struct driver *driver, raft_id id, int role);
int driver_server_remove(struct driver *driver, raft_id id);
int driver_server_readdress(struct driver *driver, raft_id id, const char *address);
/* Brings a server without a vote up to date; the driver then makes it a voter. */
int driver_server_promote(struct driver *driver, raft_id id);
/* The configuration for a state that contains the entry `index`, which must be in the log. This is
 * the newest committed one, or a newer one that the state already contains. The caller owns it. 0,
 * RAFT_NOMEM or RAFT_MALFORMED. */
int driver_configuration_applied(const struct driver *driver, raft_index index,
                                 struct raft_configuration *ret_configuration,
                                 raft_index *ret_configuration_index);
const struct raft_server *driver_server_find(const struct driver *driver, raft_id id);
/* Whether no other server could send a state. A spare has only asked to join, and so may an observer that has
 * confirmed nothing to this leader. */
bool driver_lacks_source(const struct driver *driver);
/* For a leader: the next entry has a write that this peer has passed on. */
void driver_prefer(struct driver *driver, raft_id id);
/* For a leader that has applied this entry: tells the peer that it is committed.
 * Otherwise the peer learns that with the next entry, or some milliseconds later. */
void driver_hurry(struct driver *driver, raft_id id, raft_index index);
/* Whether this peer has sent a message within the last election timeout, and has a state. True for this node
 * itself. */
bool driver_peer_answers(const struct driver *driver, raft_id id);
/* Whether the peer's port was found closed after its last message. */
bool driver_peer_is_closed(const struct driver *driver, raft_id id);
/* The last time by which a majority of the voters had answered this node as their leader; 0:
 * never. */
uint64_t driver_majority_followed_ms(const struct driver *driver);
/* Whether this node became leader so recently that peers may not have answered yet. */
bool driver_newly_elected(const struct driver *driver);
/* For a leader: how long the lease of the former one may still hold. Voters that find its port closed do not wait for
 * its end. */
uint64_t driver_former_lease_ms(const struct driver *driver);

/* Hands leadership to another voter, once that voter has the whole log and all of it is committed.
 * Meanwhile nothing can be submitted. The driver waits one election timeout for the log, and
 * another for the voter to take over; then it gives up. It does so at once if the voter's port is closed.
 * RAFT_BADID: not another voter. RAFT_NOTLEADER: this node does not lead, or a transfer is under way. */
int driver_transfer(struct driver *driver, raft_id id);
/* Whether a transfer of leadership is under way. */
bool driver_transferring(const struct driver *driver);

/* ---- Between the parts of the driver ---- */

int driver_step(struct driver *driver, struct raft_event *event);
__attribute__((format(printf, 2, 3))) void driver_fail(struct driver *driver, const char *format,
                                                       ...);
struct driver_peer *driver_peer(struct driver *driver, raft_id id);
void driver_send(struct driver *driver, const struct raft_message *message);
void driver_send_entries(struct driver *driver, const struct raft_message *message);
void driver_send_plain(struct driver *driver, const struct raft_message *message);
/* Sends a message that is not Raft's own to a server of the configuration. Its entries' payloads lie in
 * `payload`, from raft_malloc, which this function takes over. 0, or a RAFT_ code: it is lost, for
 * example because too much waits for that server. A message that has an address also reaches a former server. */
int driver_post(struct driver *driver, struct raft_message *message, void *payload, size_t bytes);
/* A peer has answered an AppendEntries. */
void driver_answered(struct driver *driver, raft_id id,
                     const struct raft_append_entries_result *result);
/* Takes the entries that are under way out of an AppendEntries, or begins a new flight with it. */
void driver_flight_trim(struct driver *driver, struct driver_peer *peer,
                        struct raft_message *message);
/* Makes an AppendEntries without entries fit what arrives before it. True: it names an earlier entry now. */
bool driver_flight_overtake(const struct driver_peer *peer, struct raft_append_entries *append);
/* The wire is given a message that ends with this entry; it has done with one of that flight. */
void driver_flight_sent(struct driver_flight *flight, struct driver_position last);
void driver_flight_left(struct driver_flight *flight, uint64_t number, struct driver_position last);
/* The result of an AppendEntries has come; the role has changed. */
void driver_flight_answered(struct driver *driver, const struct raft_message *message);
void driver_flight_forget(struct driver *driver);
/* Sends the core's AppendEntries, now or together with later ones. */
void driver_gather(struct driver *driver, const struct raft_message *message);
/* A leader's commit index has moved; a message has left; the role has changed. */
void driver_gather_committed(struct driver *driver);
void driver_gather_sent(struct driver_peer *peer, const struct raft_append_entries *append);
void driver_gather_forget(struct driver *driver);
/* The wire has done with a message of entries. Sends nothing. */
void driver_gather_left(struct driver *driver, struct driver_peer *peer);
/* The peer lacked this entry; 0: none. The notice of its commit may have overtaken it, and is repeated. */
void driver_gather_rejected(struct driver *driver, raft_id id, raft_index index);
/* Whether entries flow, and the last commit did without this server. */
bool driver_gather_spares(struct driver *driver, raft_id id);
/* When driver_gather_timeout has something to send; UINT64_MAX: never. */
uint64_t driver_gather_due_ms(const struct driver *driver);
void driver_gather_timeout(struct driver *driver);
/* When driver_failover_timeout has something to do; UINT64_MAX: never. The core's timeout follows it. */
uint64_t driver_failover_due_ms(const struct driver *driver);
void driver_failover_timeout(struct driver *driver, uint64_t now);
/* The core has handled this message; it sends this RequestVote or its result. */
void driver_failover_received(struct driver *driver, const struct raft_message *message);
void driver_failover_sent(struct driver *driver, const struct raft_message *message);
/* Whether a server whose log ends there has all committed entries that this node's log may lack. */
bool driver_may_elect(const struct driver *driver, struct driver_position last);
/* The same for this node. */
bool driver_may_elect_itself(const struct driver *driver);
/* Sets the timer to what is due next. */
void driver_timer_arm(struct driver *driver);
/* Puts this node's pressure into an answer; takes the peer's out of one. */
void driver_pressure_add(const struct driver *driver, struct raft_append_entries_result *result);
void driver_pressure_take(struct driver *driver, struct raft_message *message);
void driver_commit(struct driver *driver);
bool driver_read_result(struct driver *driver, const struct raft_message *message);
void driver_reads_serve(struct driver *driver);
void driver_reads_fail(struct driver *driver, int status);
void driver_reads_retry(struct driver *driver);
/* When that is due; UINT64_MAX: never. */
uint64_t driver_reads_due_ms(const struct driver *driver);
/* The first entry that peers can still be sent. */
raft_index driver_log_first(const struct driver *driver);
void driver_promotion_check(struct driver *driver);
void driver_transfer_check(struct driver *driver);
int driver_configuration_copy(const struct raft_configuration *from, struct raft_configuration *to);

#endif
