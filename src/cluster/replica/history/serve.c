/* Answers the history requests of other members from the local history (see sharing.h).
 *
 * 1. The request waits until this node has applied as much of the log as the requester had. This
 *    node then knows every erasure that the requester knows.
 * 2. The local history looks up the answer, for one request at a time.
 * 3. The requester fetches the answer in parts. The answer is kept until its last part is sent, or
 *    until the requester has been silent for FORGET_MS.
 */
#include "cluster/replica/replica_private.h"

#include "base/container.h"
#include "cluster/replica/history/sharing.h"

#include <stdlib.h>

#define INCOMING_MAX 64 /* Further requests are refused with REPLICA_BUSY */
/* Limit on the total size of the answers that members are still fetching. Above it, new requests
 * wait. */
#define HELD_BYTES_MAX (32u << 20)
#define FORGET_MS      4000

struct history_incoming_request {
    struct history_lookup lookup;
    struct history_incoming_request *next;
    enum { INCOMING_WAITS, INCOMING_LOOKS, INCOMING_ANSWERS, INCOMING_OVER } state;
    struct messages_envelope reply;
    uint64_t stamp;
    struct history_moment moment;
    uint64_t asked_ms; /* When the member last asked for a part */
    size_t part_bytes_max;
    /* The encoded answer. During INCOMING_LOOKS, the history's thread writes this field and
     * answer_bytes. */
    unsigned char *answer;
    size_t answer_bytes;
};

static void refuse(struct replica *replica, struct messages_envelope reply, uint64_t offset,
                   int status)
{
    const uint64_t words[] = {(uint64_t)-status, 0, 0, offset, 0};
    history_sharing_send(replica, reply, words, 5, NULL, 0);
}

static void incoming_refuse(struct replica *replica, struct history_incoming_request *request,
                            int status)
{
    refuse(replica, request->reply, 0, status);
    request->state = INCOMING_OVER;
}

static void part_send(struct replica *replica, struct history_incoming_request *request,
                      size_t offset)
{
    const size_t left = request->answer_bytes - offset;
    const size_t n = left < request->part_bytes_max ? left : request->part_bytes_max;
    const uint64_t words[] = {0, request->stamp, request->answer_bytes, offset, n};
    history_sharing_send(replica, request->reply, words, 5, request->answer + offset, n);
    request->state = n == left ? INCOMING_OVER : INCOMING_ANSWERS;
}

/* Encodes the answer. Runs on the history's thread. */
static bool encode_answer(struct history_lookup *lookup)
{
    struct history_incoming_request *request =
        container_of(lookup, struct history_incoming_request, lookup);
    if (lookup->operation->status == 0) {
        request->answer = history_answer_encode(lookup->operation, &request->answer_bytes);
    }
    return false;
}

static void send_first_part(struct history_lookup *lookup)
{
    struct history_incoming_request *request =
        container_of(lookup, struct history_incoming_request, lookup);
    const int status = lookup->operation->status;
    replica_operation_free(lookup->operation);
    lookup->operation = NULL;
    if (request->answer != NULL) {
        part_send(lookup->replica, request, 0);
    } else {
        incoming_refuse(lookup->replica, request, status != 0 ? status : REPLICA_NO_MEMORY);
    }
}

/* Allocates a request for an encoded question. Returns NULL if that is malformed, or if memory
 * runs out. */
static struct history_incoming_request *incoming_new(const void *question, size_t bytes)
{
    struct history_incoming_request *request = calloc(1, sizeof(*request));
    if (request == NULL) {
        return NULL;
    }
    struct replica_operation *operation =
        history_question_decode(question, bytes, &request->moment);
    if (operation == NULL) {
        free(request);
        return NULL;
    }
    request->lookup = (struct history_lookup){
        .operation = operation, .answered = encode_answer, .landed = send_first_part};
    return request;
}

void history_serve_receive(struct replica *replica, const struct messages_frame *frame)
{
    const struct messages_envelope reply = messages_reply(frame, MESSAGES_PART);
    struct bytes_reader payload = bytes_reader_of(frame->payload, frame->bytes);
    const uint64_t offset = bytes_get(&payload, 8), part_bytes_max = bytes_get(&payload, 8);
    const uint64_t bytes = bytes_get(&payload, 8);
    const void *question = bytes_take(&payload, bytes);
    if (payload.failed || part_bytes_max == 0) {
        return;
    }
    struct history_incoming_request **link = &replica->sharing->incoming, *request;
    size_t n = 0;
    for (; (request = *link) != NULL; link = &request->next, n++) {
        if (messages_answers(&request->reply, frame)) {
            break;
        }
    }
    if (request == NULL && (offset != 0 || n >= INCOMING_MAX)) {
        refuse(replica, reply, offset, REPLICA_BUSY);
        return;
    }
    if (request == NULL) {
        if ((request = *link = incoming_new(question, bytes)) == NULL) {
            refuse(replica, reply, offset, REPLICA_INVALID);
            return;
        }
        request->reply = reply;
        request->stamp = replica->run + ++replica->sharing->stamp;
    }
    request->asked_ms = replica_now_ms(replica);
    request->part_bytes_max =
        part_bytes_max < HISTORY_PART_BYTES_MAX ? part_bytes_max : HISTORY_PART_BYTES_MAX;
    if (request->state == INCOMING_ANSWERS && offset < request->answer_bytes) {
        part_send(replica, request, offset);
    }
}

/* Frees the requests that are finished, or whose requester has been silent for FORGET_MS. Returns
 * whether the next request may query the local history. */
static bool incoming_sweep(struct replica *replica)
{
    struct history_incoming_request **link = &replica->sharing->incoming;
    size_t held_bytes = 0;
    bool looks = false;
    for (struct history_incoming_request *request; (request = *link) != NULL;) {
        if (request->state == INCOMING_LOOKS) {
            looks = true;
        } else if (request->state == INCOMING_OVER || replica->sharing->has_ended ||
                   replica_now_ms(replica) - request->asked_ms >= FORGET_MS) {
            *link = request->next;
            replica_operation_free(request->lookup.operation);
            free(request->answer);
            free(request);
            continue;
        } else {
            held_bytes += request->answer_bytes;
        }
        link = &request->next;
    }
    return !looks && held_bytes < HELD_BYTES_MAX;
}

void history_serve_turn(struct replica *replica)
{
    if (replica->sharing->incoming == NULL || !incoming_sweep(replica)) {
        return;
    }
    const struct history_moment applied = history_moment_now(replica);
    for (struct history_incoming_request *request = replica->sharing->incoming; request != NULL;
         request = request->next) {
        if (request->state != INCOMING_WAITS || request->moment.index > applied.index) {
            continue;
        }
        request->state = INCOMING_LOOKS;
        const int status = history_lookup_begin(replica, &request->lookup, request->moment);
        if (status == 0) {
            return;
        }
        incoming_refuse(replica, request, status);
    }
}
