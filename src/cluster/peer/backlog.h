/* Decides what a connection carries next, so that no heartbeat waits behind large messages.
 *
 * Messages with payloads wait here, in order. They leave in slices (slices.h), as the window (window.h) allows.
 * Small ones leave whole, and an empty slice asks for a receipt from time to time. Messages without payloads
 * pass at once. So do small batches of forwarded requests or responses, up to one slice's bytes for each receipt.
 *
 * The caller bounds the messages. No socket and no clock. Zeros are a valid start. */
#ifndef TIERKV_CLUSTER_PEER_BACKLOG_H
#define TIERKV_CLUSTER_PEER_BACKLOG_H

#include "cluster/peer/sending.h"
#include "cluster/peer/slices.h"
#include "cluster/peer/window.h"

enum backlog_peer {
    BACKLOG_PEER_UNKNOWN, /* No receipt has come yet. Large messages wait */
    BACKLOG_PEER_SLICES,
    BACKLOG_PEER_EARLIER, /* The owner has waited long enough for one. Nothing waits */
};

struct backlog {
    enum backlog_peer peer;
    struct sending *first, *last;
    struct window window;
    struct {
        size_t bytes; /* With the whole messages before it */
        uint64_t sent_ms;
    } open[SLICES_OPEN_MAX]; /* A ring of the slices without a receipt */
    unsigned open_first, n_open;
    size_t open_bytes;
    size_t whole_bytes; /* Of whole messages after the last slice, from whole_ms on */
    uint64_t whole_ms;
    size_t passed_bytes; /* Of batches that have overtaken since the last receipt */
    size_t receipt_at;   /* Bytes of a receipt that have arrived */
};

/* Takes the sending of this message. False: it is to be written at once, and stays the caller's. */
bool backlog_add(struct backlog *backlog, const struct raft_message *message,
                 struct sending *sending, uint64_t now_ms);
/* What is to be written now, which the caller then owns. It asks after each message and each receipt.
 * NULL: nothing, or memory is short. */
struct sending *backlog_next(struct backlog *backlog, uint64_t now_ms);
/* Takes bytes that the peer has sent. False: they are not the receipts that are due. */
bool backlog_receive(struct backlog *backlog, const char *bytes, size_t n, uint64_t now_ms);
/* Gives up the messages that came at that time or earlier. */
void backlog_expire(struct backlog *backlog, uint64_t since_ms);
/* Gives up all messages, and forgets the connection. */
void backlog_clear(struct backlog *backlog);

#endif
