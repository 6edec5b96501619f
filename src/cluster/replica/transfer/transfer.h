/* State transfer: a node whose log is too old to be continued gets the whole state from the leader.
 * A node whose state is damaged gets it from any member (../rebuild.h).
 *
 * The node opens a special connection (PREAMBLE_STATE) to the leader. The leader answers with a
 * manifest (manifest.h) and a checkpoint of its engine (include/tiers/checkpoint.h). Each side uses
 * a thread of its own, so that no Raft loop waits.
 *
 * The receiver stores the state beside the present one. Once it is complete and durable, one atomic
 * switch makes it current, and the node starts again on it. So a node always has the old state or the new one.
 *
 * A broken transfer resumes. The sender names its checkpoint by a random *ticket*, and keeps it for a while. The receiver
 * calls again with the ticket and an offset. An answer with another ticket, or without one, begins a new state.
 *
 * On the wire after the preamble: u32 TRANSFER_TICKET_MAGIC and u64 ticket, if both sides can resume; u32 size of the
 * manifest, manifest, checkpoint from the offset on. The receiver sends one byte when it needs the ticket no longer. The
 * connection uses TLS by the same rules as those for messages (peer/call.h). */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_TRANSFER_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_TRANSFER_H

#include "base/thread.h"
#include "cluster/peer/preamble.h"
#include "cluster/replica/transfer/link.h"
#include "cluster/replica/transfer/shortage.h"

#include <raft.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <time.h>

struct replica;

#define TRANSFER_TICKET_MAGIC 0x54564b54u /* "TKVT": no manifest has that size */
/* How long a sender waits for a receiver that makes no progress. */
#define TRANSFER_KEEP_MS UINT64_C(600000)

/* ---- Sending: serve.c ---- */

/* A state transfer to another node, under way or just ended. Only serve.c writes it. */
#define TRANSFERS_MAX 2
struct transfer_serving {
    bool used;
    struct replica *replica;
    uint64_t peer;
    bool allows_lost; /* Lost values travel as markers */
    raft_index hold;  /* Entries after this one must stay in the log */
    uint64_t hold_until_ms;
    uint64_t ticket;          /* 0: the receiver cannot resume */
    bool has_led;             /* This node, when the transfer began */
    bool is_abandoned;        /* The receiver has not come back */
    uint64_t wanted_until_ms; /* Another node has found no free slot */
    _Atomic bool is_hurried;  /* It should not wait long for the receiver */
    _Atomic bool ended;

    /* Its lock guards the members below. It has the usual priority: the cluster lacks a member until the transfer
     * ends, and other programs on a busy machine would get the time. */
    struct thread thread;
    struct link link;      /* The thread sends without the lock */
    struct link next_link; /* By which the receiver has come back */
    uint64_t next_offset;
    _Atomic bool has_next;
    raft_index asked; /* The thread wants the manifest of this index; 0: it wants none */
    void *manifest;   /* The loop's answer; NULL: it has no manifest for that index */
    size_t manifest_bytes;
};

/* Raft loop. Answers the request that came over `fd`, and takes ownership of it and of its channel. For the wire's serve_state. */
void transfer_serve(struct replica *replica, const struct preamble *preamble, int fd);
/* Raft loop, after a wake-up. Answers the questions of the threads, and joins those that have
 * ended. */
void transfer_serve_poll(struct replica *replica);
/* Raft loop. A node that received a state still needs the entries after this index. UINT64_MAX:
 * none are needed. */
raft_index transfer_serve_hold(struct replica *replica);
/* Ends the threads. Raft loop, or any thread after the loop has ended. */
void transfer_serve_stop(struct replica *replica);
/* Breaks off the transfers that are under way, and does not wait for their threads. */
void transfer_serve_cancel(struct replica *replica);

/* ---- Receiving: fetch.c ---- */

/* Only fetch.c writes it. */
struct transfer_fetching {
    struct transfer_fetch *fetch; /* NULL: no fetch is under way */
    bool done;                    /* A newer state is stored, for the next start */
    uint64_t after_ms, pause_ms;  /* When the next attempt may begin, and the pause before it */
    uint64_t n_damaged;           /* Attempts that ended with a wrong checksum */
    struct shortage shortage;     /* As the last attempt has left it */
    bool has_part;                /* The disks may hold a part of a state, to resume with */
    uint64_t part_ms;             /* Since then, by clock_now_ms */
    raft_index part_applied;      /* This node's index at that time */
};

/* Before the loop runs. */
void transfer_fetch_open(struct replica *replica);
/* Raft loop. Begins a transfer, unless one is under way, one has just failed, or this node cannot
 * replace its state. */
void transfer_fetch(struct replica *replica);
/* Raft loop, after a wake-up. */
void transfer_fetch_poll(struct replica *replica);
/* Raft loop. For which room this node waits; empty: for none. */
const char *transfer_fetch_shortage(const struct replica *replica);
void transfer_fetch_stop(struct replica *replica);

/* ---- Both: transfer.c ---- */

/* Blocking, on a socket with timeouts. 0 if all bytes were moved, or -1 with errno. */
int transfer_send(int fd, const void *bytes, size_t n);
int transfer_receive(int fd, void *bytes, size_t n);
/* Makes the socket blocking, with a time limit for each read and write. */
void transfer_socket_configure(int fd);

#endif
