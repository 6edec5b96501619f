/* Asks other members. A request has one of three forms:
 *
 * - A short message that needs no reply, or whose reply speaks for itself, such as "how far have
 *   you flushed?". It goes to one member or to all, and leaves no trace here.
 * - An open request, which has a number and waits in a list until its reply arrives.
 * - An open request with a large reply, which is fetched in parts.
 *
 * Any frame may get lost. The owner of a request decides whether to repeat it and when to give up,
 * because only the owner knows whether it may be carried out twice. All functions run on the Raft
 * loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_MEMBER_REQUEST_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_MEMBER_REQUEST_H

#include "cluster/replica/messages/transport.h"

#include <sys/queue.h>

struct replica;

/* ---- Short messages ---- */

struct member_message {
    enum messages_kind kind;
    uint64_t number;       /* The frame's number; its meaning depends on the kind */
    const uint64_t *words; /* The payload. Without words, it is eight zero bytes */
    size_t n_words;
};

void member_request_send(struct replica *replica, raft_id to, struct member_message message);
/* Sends to each other member of Raft's configuration for which `is_wanted` returns true. */
void member_request_send_all(struct replica *replica, struct member_message message,
                             bool (*is_wanted)(struct replica *, const struct raft_server *));

/* ---- Open requests ---- */

/* The owner embeds this struct in its own. */
struct member_request {
    uint64_t number;  /* Rises with each request of this node */
    raft_id to;       /* The member that must reply; 0 if the reply of any member counts */
    uint64_t sent_ms; /* When the request was last sent */
    struct member_requests *list;
    TAILQ_ENTRY(member_request) link;
};

/* A list of open requests. A zeroed list is empty. Its owner may walk through `queue`. */
struct member_requests {
    TAILQ_HEAD(member_request_queue, member_request) queue;
    size_t n;
};

/* Gives the request its number, and appends it to the list. Sends nothing. */
void member_request_open(struct replica *replica, struct member_requests *list,
                         struct member_request *request, raft_id to);
/* Takes the request out of its list. A reply to it is ignored from then on. */
void member_request_close(struct member_request *request);
/* These two move the request to the end or to the front of a list, which may be its own. */
void member_request_move(struct member_request *request, struct member_requests *list);
void member_request_move_first(struct member_request *request, struct member_requests *list);

/* Returns the envelope in which to send or repeat the request now, and sets its `sent_ms`. */
struct messages_envelope member_request_envelope(const struct replica *replica,
                                                 struct member_request *request,
                                                 enum messages_kind kind, raft_id to);
/* Returns the request in the list that `reply` answers. Returns NULL for a second or late reply,
 * and for a reply to a request from before this node's last start. */
struct member_request *member_request_find(const struct replica *replica,
                                           const struct member_requests *list,
                                           const struct messages_frame *reply);
/* Calls `visit` once for each request that is in the list at this moment, from the front on.
 * `visit` may move, close or free the request that it gets, and may add requests. */
void member_request_each(struct replica *replica, struct member_requests *list,
                         void (*visit)(struct replica *, struct member_request *));

/* ---- Replies in parts ---- */

/* What has arrived of a reply. The owner sets `total`, and asks for the part at offset `n`. */
struct member_parts {
    unsigned char *bytes;
    size_t n, total;
};

struct window;

/* Appends a part that took `took_ms` to arrive, and adapts the flow-control window to that speed.
 * Returns false if the part does not fit or brings no progress, or if memory runs out. */
bool member_request_part_add(const struct replica *replica, struct member_parts *parts,
                             const void *part, size_t bytes, struct window *window,
                             uint64_t took_ms);
/* Discards what has arrived, so that the reply can be fetched again from offset 0. */
void member_request_parts_clear(struct member_parts *parts);

#endif
