/* Sends this node's copies of values to members whose own copies are damaged: see repair.h.
 *
 * For each requested value, this node reads the key. It keeps a copy that matches the digest until
 * the last part is sent, or until the requester has been silent for FORGET_MS. A request may arrive
 * twice, because members retry when messages get lost.
 */
#include "cluster/replica/repair/private.h"
#include "cluster/replica/replica_private.h"

#include <stdlib.h>

#define INCOMING_MAX 256 /* Further requests are answered with REPAIR_LATER */
#define FORGET_MS    4000
/* Values up to this size are exempt from REPAIR_HELD_BYTES_MAX, so that they do not wait for large
 * ones. */
#define SMALL_BYTES_MAX (64u << 10)

struct repair_incoming_request {
    struct repair_incoming_request *next;
    struct messages_envelope reply;
    uint64_t asked_ms; /* When the last request arrived */
    bool is_due;       /* The last request is not answered yet */
    bool has_room;     /* The value's size is included in serving.held_bytes */
    struct repair_lookup lookup;
    struct repair_question question;
};

static void answer_send(struct repair *repair, struct messages_envelope reply,
                        struct repair_answer answer)
{
    answer.applied_index = repair->replica->driver.applied;
    repair_send(repair, reply, repair_answer_code, &answer);
}

void repair_serve_receive(struct repair *repair, const struct messages_frame *frame,
                          const struct repair_question *question)
{
    const struct messages_envelope reply = messages_reply(frame, MESSAGES_VALUE);
    struct repair_incoming_request **link = &repair->serving.incoming, *request;
    size_t n = 0;
    for (; (request = *link) != NULL; link = &request->next, n++) {
        if (messages_answers(&request->reply, frame) &&
            request->question.value.value_len == question->value.value_len) {
            break;
        }
    }
    if (request == NULL && n < INCOMING_MAX && (request = malloc(sizeof(*request))) != NULL) {
        *request = (struct repair_incoming_request){.reply = reply, .question = *question};
        *link = request;
    }
    if (request == NULL || request->is_due) {
        answer_send(repair, reply, (struct repair_answer){.verdict = REPAIR_LATER});
    }
    if (request != NULL) {
        request->question.offset = question->offset;
        request->question.part_bytes_max = question->part_bytes_max;
        request->asked_ms = replica_now_ms(repair->replica);
        request->is_due = true;
    }
}

/* Reads the value and answers the pending request, as far as the rate and memory limits allow.
 * Returns true once the last part or a refusal is sent. */
static bool incoming_run(struct repair *repair, struct repair_incoming_request *request)
{
    struct repair_serving *serving = &repair->serving;
    const struct repair_question *question = &request->question;
    const uint32_t value_len = question->value.value_len;
    if (!request->is_due || serving->allowance_bytes <= 0) {
        return false;
    }
    if (!request->has_room) {
        if (serving->held_bytes >= REPAIR_HELD_BYTES_MAX && value_len > SMALL_BYTES_MAX) {
            return false;
        }
        request->has_room = true;
        serving->held_bytes += value_len;
    }
    if (!repair_lookup_run(repair, &request->lookup, &question->value)) {
        return false;
    }
    struct repair_answer answer = {.verdict = request->lookup.verdict, .offset = question->offset};
    const uint32_t left = value_len - question->offset;
    if (answer.verdict == REPAIR_PART) {
        answer.part = (const char *)tiers_record_value(request->lookup.record) + question->offset;
        answer.part_bytes = left < question->part_bytes_max ? left : question->part_bytes_max;
        serving->n_sent += answer.part_bytes == left;
    }
    answer_send(repair, request->reply, answer);
    serving->allowance_bytes -= REPAIR_QUESTION_COST_BYTES + answer.part_bytes;
    request->is_due = false;
    return answer.verdict != REPAIR_PART || answer.part_bytes == left;
}

static void incoming_end(struct repair *repair, struct repair_incoming_request **link)
{
    struct repair_incoming_request *request = *link;
    *link = request->next;
    repair->serving.held_bytes -= request->has_room ? request->question.value.value_len : 0;
    repair_lookup_end(repair, &request->lookup);
    free(request);
}

void repair_serve_turn(struct repair *repair)
{
    struct repair_incoming_request **link = &repair->serving.incoming;
    for (struct repair_incoming_request *request; (request = *link) != NULL;) {
        if (incoming_run(repair, request) ||
            replica_now_ms(repair->replica) - request->asked_ms >= FORGET_MS) {
            incoming_end(repair, link);
        } else {
            link = &request->next;
        }
    }
}

void repair_serve_abandon(struct repair *repair)
{
    while (repair->serving.incoming != NULL) {
        incoming_end(repair, &repair->serving.incoming);
    }
}
