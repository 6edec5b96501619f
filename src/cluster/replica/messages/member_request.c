/* Sends this node's messages to other members, matches replies to open requests, and collects
 * replies that come in parts: see member_request.h. */
#include "cluster/replica/messages/member_request.h"

#include "cluster/peer/window.h"
#include "cluster/replica/replica_private.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* ---- Short messages ---- */

void member_request_send(struct replica *replica, raft_id to, struct member_message message)
{
    /* The transport takes no empty payload. */
    (void)messages_words_send(
        &replica->driver,
        (struct messages_envelope){message.kind, to, replica->run, message.number, NULL},
        message.words, message.n_words, NULL, message.n_words == 0 ? 8 : 0);
}

void member_request_send_all(struct replica *replica, struct member_message message,
                             bool (*is_wanted)(struct replica *, const struct raft_server *))
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->id != replica->identity.raft_id && is_wanted(replica, server)) {
            member_request_send(replica, server->id, message);
        }
    }
}

/* ---- Open requests ---- */

/* Counts the request as part of the list. The caller then links it. */
static void list_enter(struct member_requests *list, struct member_request *request)
{
    if (list->n++ == 0) {
        TAILQ_INIT(&list->queue);
    }
    request->list = list;
}

void member_request_open(struct replica *replica, struct member_requests *list,
                         struct member_request *request, raft_id to)
{
    *request = (struct member_request){.number = ++replica->request_number, .to = to};
    list_enter(list, request);
    TAILQ_INSERT_TAIL(&list->queue, request, link);
}

void member_request_close(struct member_request *request)
{
    assert(request->list != NULL && request->list->n > 0);
    TAILQ_REMOVE(&request->list->queue, request, link);
    request->list->n--;
    request->list = NULL;
}

void member_request_move(struct member_request *request, struct member_requests *list)
{
    member_request_close(request);
    list_enter(list, request);
    TAILQ_INSERT_TAIL(&list->queue, request, link);
}

void member_request_move_first(struct member_request *request, struct member_requests *list)
{
    member_request_close(request);
    list_enter(list, request);
    TAILQ_INSERT_HEAD(&list->queue, request, link);
}

struct messages_envelope member_request_envelope(const struct replica *replica,
                                                 struct member_request *request,
                                                 enum messages_kind kind, raft_id to)
{
    assert(request->to == 0 || request->to == to);
    request->sent_ms = replica_now_ms(replica);
    return (struct messages_envelope){kind, to, replica->run, request->number, NULL};
}

struct member_request *member_request_find(const struct replica *replica,
                                           const struct member_requests *list,
                                           const struct messages_frame *reply)
{
    for (struct member_request *request = TAILQ_FIRST(&list->queue); request != NULL;
         request = TAILQ_NEXT(request, link)) {
        if (request->number == reply->number && reply->run == replica->run &&
            (request->to == 0 || request->to == reply->from)) {
            return request;
        }
    }
    return NULL;
}

void member_request_each(struct replica *replica, struct member_requests *list,
                         void (*visit)(struct replica *, struct member_request *))
{
    struct member_request *next = TAILQ_FIRST(&list->queue);
    for (size_t n = list->n; n > 0; n--) {
        struct member_request *request = next;
        assert(request != NULL && request->list == list);
        next = TAILQ_NEXT(request, link);
        visit(replica, request);
    }
}

/* ---- Replies in parts ---- */

bool member_request_part_add(const struct replica *replica, struct member_parts *parts,
                             const void *part, size_t bytes, struct window *window,
                             uint64_t took_ms)
{
    if (bytes > parts->total - parts->n || (bytes == 0 && parts->total > 0)) {
        return false;
    }
    if (parts->n > 0) {
        /* The first part is left out, because its time includes the member's disk reads. */
        window_arrived(window, bytes, took_ms, replica_now_ms(replica));
    } else if ((parts->bytes = malloc(parts->total + 1)) == NULL) {
        return false;
    }
    memcpy(parts->bytes + parts->n, part, bytes);
    parts->n += bytes;
    return true;
}

void member_request_parts_clear(struct member_parts *parts)
{
    free(parts->bytes);
    parts->bytes = NULL;
    parts->n = 0;
}
