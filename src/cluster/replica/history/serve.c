/* Answers the history requests of other members from the local history (see sharing.h). An "errand"
 * is one such request in progress.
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

#define ERRANDS_MAX 64 /* Further requests are refused with REPLICA_BUSY */
/* Limit on the total size of the answers that members are still fetching. Above it, new requests
 * wait. */
#define HELD_BYTES_MAX (32u << 20)
#define FORGET_MS      4000

struct history_errand {
    struct history_lookup lookup;
    struct history_errand *next;
    enum { ERRAND_WAITS, ERRAND_LOOKS, ERRAND_ANSWERS, ERRAND_OVER } state;
    struct messages_envelope reply;
    uint64_t stamp;
    struct history_moment moment;
    uint64_t asked_ms; /* When the member last asked for a part */
    size_t part_bytes_max;
    /* The encoded answer. During ERRAND_LOOKS, the history's thread writes this field and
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

static void errand_refuse(struct replica *replica, struct history_errand *errand, int status)
{
    refuse(replica, errand->reply, 0, status);
    errand->state = ERRAND_OVER;
}

static void part_send(struct replica *replica, struct history_errand *errand, size_t offset)
{
    const size_t left = errand->answer_bytes - offset;
    const size_t n = left < errand->part_bytes_max ? left : errand->part_bytes_max;
    const uint64_t words[] = {0, errand->stamp, errand->answer_bytes, offset, n};
    history_sharing_send(replica, errand->reply, words, 5, errand->answer + offset, n);
    errand->state = n == left ? ERRAND_OVER : ERRAND_ANSWERS;
}

/* Encodes the answer. Runs on the history's thread. */
static bool encode_answer(struct history_lookup *lookup)
{
    struct history_errand *errand = container_of(lookup, struct history_errand, lookup);
    if (lookup->operation->status == 0) {
        errand->answer = history_answer_encode(lookup->operation, &errand->answer_bytes);
    }
    return false;
}

static void send_first_part(struct history_lookup *lookup)
{
    struct history_errand *errand = container_of(lookup, struct history_errand, lookup);
    const int status = lookup->operation->status;
    replica_operation_free(lookup->operation);
    lookup->operation = NULL;
    if (errand->answer != NULL) {
        part_send(lookup->replica, errand, 0);
    } else {
        errand_refuse(lookup->replica, errand, status != 0 ? status : REPLICA_NO_MEMORY);
    }
}

/* Allocates an errand for an encoded request. Returns NULL if the request is malformed or memory
 * runs out. */
static struct history_errand *errand_new(const void *question, size_t bytes)
{
    struct history_errand *errand = calloc(1, sizeof(*errand));
    if (errand == NULL) {
        return NULL;
    }
    struct replica_operation *operation = history_question_decode(question, bytes, &errand->moment);
    if (operation == NULL) {
        free(errand);
        return NULL;
    }
    errand->lookup = (struct history_lookup){
        .operation = operation, .answered = encode_answer, .landed = send_first_part};
    return errand;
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
    struct history_errand **link = &replica->sharing->errands, *errand;
    size_t n = 0;
    for (; (errand = *link) != NULL; link = &errand->next, n++) {
        if (messages_answers(&errand->reply, frame)) {
            break;
        }
    }
    if (errand == NULL && (offset != 0 || n >= ERRANDS_MAX)) {
        refuse(replica, reply, offset, REPLICA_BUSY);
        return;
    }
    if (errand == NULL) {
        if ((errand = *link = errand_new(question, bytes)) == NULL) {
            refuse(replica, reply, offset, REPLICA_INVALID);
            return;
        }
        errand->reply = reply;
        errand->stamp = replica->run + ++replica->sharing->stamp;
    }
    errand->asked_ms = replica_now_ms(replica);
    errand->part_bytes_max =
        part_bytes_max < HISTORY_PART_BYTES_MAX ? part_bytes_max : HISTORY_PART_BYTES_MAX;
    if (errand->state == ERRAND_ANSWERS && offset < errand->answer_bytes) {
        part_send(replica, errand, offset);
    }
}

/* Frees the errands that are finished, or whose requester has been silent for FORGET_MS. Returns
 * whether the next errand may query the local history. */
static bool errands_sweep(struct replica *replica)
{
    struct history_errand **link = &replica->sharing->errands;
    size_t held_bytes = 0;
    bool looks = false;
    for (struct history_errand *errand; (errand = *link) != NULL;) {
        if (errand->state == ERRAND_LOOKS) {
            looks = true;
        } else if (errand->state == ERRAND_OVER || replica->sharing->has_ended ||
                   replica_now_ms(replica) - errand->asked_ms >= FORGET_MS) {
            *link = errand->next;
            replica_operation_free(errand->lookup.operation);
            free(errand->answer);
            free(errand);
            continue;
        } else {
            held_bytes += errand->answer_bytes;
        }
        link = &errand->next;
    }
    return !looks && held_bytes < HELD_BYTES_MAX;
}

void history_serve_turn(struct replica *replica)
{
    if (replica->sharing->errands == NULL || !errands_sweep(replica)) {
        return;
    }
    const struct history_moment applied = history_moment_now(replica);
    for (struct history_errand *errand = replica->sharing->errands; errand != NULL;
         errand = errand->next) {
        if (errand->state != ERRAND_WAITS || errand->moment.index > applied.index) {
            continue;
        }
        errand->state = ERRAND_LOOKS;
        const int status = history_lookup_begin(replica, &errand->lookup, errand->moment);
        if (status == 0) {
            return;
        }
        errand_refuse(replica, errand, status);
    }
}
