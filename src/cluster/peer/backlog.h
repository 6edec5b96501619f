/* Decides what a connection sends next, so that no heartbeat waits behind large messages.
 *
 * Messages with payloads queue here, in order. They are sent in parts, called slices (slices.h), as
 * the send window (window.h) allows. The peer acknowledges each slice with a "receipt". Small
 * messages are sent whole, and an empty slice asks for a receipt from time to time.
 *
 * Messages without payloads bypass the queue. So do small batches of forwarded requests or
 * responses, but between two receipts they may total only the size of one slice.
 *
 * The caller must limit the queued messages. This module uses no socket and no clock. Initialize
 * the struct with zeros.
 */
#ifndef TIERKV_CLUSTER_PEER_BACKLOG_H
#define TIERKV_CLUSTER_PEER_BACKLOG_H

#include "cluster/peer/send_item.h"
#include "cluster/peer/slices.h"
#include "cluster/peer/window.h"

struct backlog {
    /* The first receipt has come, which says that the peer has accepted the connection. */
    bool is_accepted;
    struct send_item *first, *last;
    struct window window;
    struct {
        size_t bytes; /* The size of the slice, plus the whole messages sent just before it */
        uint64_t sent_ms;
    } open[SLICES_OPEN_MAX]; /* A ring buffer of the unacknowledged slices */
    unsigned open_first, n_open;
    size_t open_bytes;
    size_t whole_bytes; /* Bytes sent as whole messages since whole_ms, after the last slice */
    uint64_t whole_ms;
    size_t passed_bytes; /* Bytes that have overtaken the queue since the last receipt */
    size_t receipt_at;   /* How many bytes of the next receipt have arrived */
};

/* Queues `sending`, the encoded form of `message`, and takes ownership of it. Returns false if the
 * message need not wait: the caller then keeps `sending`, and writes it at once. */
bool backlog_add(struct backlog *backlog, const struct raft_message *message,
                 struct send_item *sending, uint64_t now_ms);
/* Returns the next message or slice to write, which the caller then owns. Returns NULL if nothing
 * may be sent now, or if out of memory. Call it after each new message and each receipt. */
struct send_item *backlog_next(struct backlog *backlog, uint64_t now_ms);
/* Processes bytes from the peer. Returns false unless they are expected receipts. */
bool backlog_receive(struct backlog *backlog, const char *bytes, size_t n, uint64_t now_ms);
/* Drops the messages that were queued at or before `since_ms`. */
void backlog_expire(struct backlog *backlog, uint64_t since_ms);
/* Drops all messages, and resets the backlog for a new connection. */
void backlog_clear(struct backlog *backlog);

#endif
