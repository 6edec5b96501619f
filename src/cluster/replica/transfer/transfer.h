/* State transfer: a node whose log is too old to be continued gets the whole state from the leader.
 * A node whose state is damaged gets it from any member (../rebuild.h).
 *
 * The node opens a special connection (PREAMBLE_STATE) to the leader. The leader answers with a
 * manifest (manifest.h) and a checkpoint, which is a snapshot of its engine
 * (include/tiers/checkpoint.h). Each side uses a thread of its own, so that no Raft loop waits.
 *
 * The receiver stores the state beside the present one. Once it is complete and durable, one atomic
 * switch makes it current, and the node starts again on it. So a node always has the old state or
 * the new one.
 *
 * A broken transfer resumes. The sender names its checkpoint by a random number, the "ticket", and
 * keeps the checkpoint for a while. The receiver reconnects with the ticket and an offset. An
 * answer with another ticket, or without one, begins a new state.
 *
 * After the receiver's preamble, the sender writes:
 *
 *   u32, u64   TRANSFER_TICKET_MAGIC and the ticket; only if both sides can resume
 *   u32        size of the manifest
 *              the manifest, and then the checkpoint from the offset on
 *
 * The receiver sends one byte when it no longer needs the ticket. The connection uses TLS by the
 * same rules as the connections for Raft's messages (peer/call.h).
 */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_TRANSFER_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_TRANSFER_H

#include "base/rate.h"
#include "base/thread.h"
#include "cluster/peer/preamble.h"
#include "cluster/replica/transfer/disk_shortage.h"
#include "cluster/replica/transfer/link.h"

#include <raft.h>
#include <stdatomic.h>
#include <time.h>

struct replica;

/* "TKVT". Too large to be mistaken for the size of a manifest, which is sent first if there is no
 * ticket. */
#define TRANSFER_TICKET_MAGIC 0x54564b54u
/* How long a sender waits for a receiver that makes no progress. */
#define TRANSFER_KEEP_MS UINT64_C(600000)

/* ---- Sending: serve.c ---- */

/* A node sends at most TRANSFERS_MAX states at a time. Each struct transfer_serving describes one
 * such transfer, under way or just ended. Only serve.c writes it. */
#define TRANSFERS_MAX 2
struct transfer_serving {
    bool used;
    struct replica *replica;
    uint64_t peer;
    raft_index hold; /* The log must keep the entries after this index */
    uint64_t hold_until_ms;
    uint64_t ticket;   /* Random id of the checkpoint; 0: the receiver cannot resume */
    bool has_led;      /* This node was the leader when the transfer began */
    bool is_abandoned; /* The connection broke, and the receiver did not reconnect */
    /* Until this time, another node is assumed to wait for this transfer's end: it was refused
     * because TRANSFERS_MAX was reached. */
    uint64_t wanted_until_ms;
    _Atomic bool is_hurried; /* The thread should wait only briefly for a reconnect */
    _Atomic bool ended;
    struct rate rate; /* Limits the average of the current connection. Only the thread uses it */

    /* The sending thread. Its lock guards the fields below. It runs at normal priority, because the
     * cluster lacks a member until the transfer ends. At a low priority, other programs on a busy
     * machine would starve it. */
    struct thread thread;
    struct link link;      /* The current connection. The thread sends on it without the lock */
    struct link next_link; /* The receiver's new connection, if has_next is set */
    uint64_t next_offset;
    _Atomic bool has_next;
    raft_index asked; /* The thread wants the manifest of this index; 0: it wants none */
    /* The encoded manifest that the Raft loop built for `asked`; NULL if it could not build one. */
    void *manifest;
    size_t manifest_bytes;
};

/* Starts or resumes sending the state to the peer that has connected on `fd`. Takes ownership of
 * the socket and of its TLS channel. Called on the Raft loop, from the peer network's serve_state
 * callback. */
void transfer_serve(struct replica *replica, const struct preamble *preamble, int fd);
/* Builds the manifests that the sending threads ask for, and joins the threads that have ended.
 * Call it on the Raft loop after each wake-up. */
void transfer_serve_poll(struct replica *replica);
/* Returns the index after which the log must be kept for the receivers of a state, or UINT64_MAX if
 * they need no entries. Call it on the Raft loop. */
raft_index transfer_serve_hold(struct replica *replica);
/* Cancels all transfers, and joins their threads. Call it on the Raft loop, or on any thread after
 * the loop has ended. */
void transfer_serve_stop(struct replica *replica);
/* Breaks off the transfers that are under way, and does not wait for their threads. */
void transfer_serve_cancel(struct replica *replica);

/* ---- Receiving: fetch.c ---- */

/* Progress of fetching a state from the leader, across attempts. Only fetch.c writes it. */
struct transfer_fetching {
    struct transfer_fetch *fetch;  /* NULL: no fetch is under way */
    bool done;                     /* A newer state is stored, for the next start */
    uint64_t after_ms, pause_ms;   /* When the next attempt may begin, and the pause before it */
    uint64_t n_damaged;            /* Attempts that failed because of corrupt data */
    struct disk_shortage shortage; /* Any lack of disk space that the last attempt found */
    bool has_part;                 /* The disks may hold a partial state that can be resumed */
    uint64_t part_ms;        /* When that partial state was left or found, by clock_now_ms() */
    raft_index part_applied; /* This node's applied log index at part_ms */
};

/* Looks on disk for a partial state from before the node's last start. Call it before the Raft loop
 * runs. */
void transfer_fetch_open(struct replica *replica);
/* Starts fetching the leader's state, unless a fetch is under way, one has just failed, or this
 * node cannot replace its state. Call it on the Raft loop. */
void transfer_fetch(struct replica *replica);
/* Handles the result of a finished fetch, starts a retry that is due, and removes a useless partial
 * state. Call it on the Raft loop after each wake-up. */
void transfer_fetch_poll(struct replica *replica);
/* Returns a message about the disk space that the next fetch waits for, or "" if it waits for none.
 * Call it on the Raft loop. */
const char *transfer_fetch_shortage(const struct replica *replica);
void transfer_fetch_stop(struct replica *replica);

/* ---- Socket I/O for both sides: transfer.c ---- */

/* These two functions send or receive exactly `n` bytes on a blocking socket with timeouts. They
 * return 0, or -1 with errno. */
int transfer_send(int fd, const void *bytes, size_t n);
int transfer_receive(int fd, void *bytes, size_t n);
/* Makes the socket blocking, with a time limit for each read and write. */
void transfer_socket_configure(int fd);

#endif
