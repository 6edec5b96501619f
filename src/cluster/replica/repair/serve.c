/* Sends this node's copies of values to members whose own copies are damaged: see repair.h.
 *
 * An "errand" is the work on one requested value. It reads the key, and keeps a copy that matches
 * the digest until the last part is sent, or until the requester has been silent for FORGET_MS. A
 * request may arrive twice, because members retry when messages get lost.
 */
#include "cluster/replica/repair/private.h"
#include "cluster/replica/replica_private.h"

#include <stdlib.h>

#define ERRANDS_MAX 256 /* Further requests are answered with REPAIR_LATER */
#define FORGET_MS   4000
/* Values up to this size are exempt from REPAIR_HELD_BYTES_MAX, so that they do not wait for large
 * ones. */
#define SMALL_BYTES_MAX (64u << 10)

struct repair_errand {
    struct repair_errand *next;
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
    struct repair_errand **link = &repair->serving.errands, *errand;
    size_t n = 0;
    for (; (errand = *link) != NULL; link = &errand->next, n++) {
        if (messages_answers(&errand->reply, frame) &&
            errand->question.value.value_len == question->value.value_len) {
            break;
        }
    }
    if (errand == NULL && n < ERRANDS_MAX && (errand = malloc(sizeof(*errand))) != NULL) {
        *errand = (struct repair_errand){.reply = reply, .question = *question};
        *link = errand;
    }
    if (errand == NULL || errand->is_due) {
        answer_send(repair, reply, (struct repair_answer){.verdict = REPAIR_LATER});
    }
    if (errand != NULL) {
        errand->question.offset = question->offset;
        errand->question.part_bytes_max = question->part_bytes_max;
        errand->asked_ms = replica_now_ms(repair->replica);
        errand->is_due = true;
    }
}

/* Reads the value and answers the pending request, as far as the rate and memory limits allow.
 * Returns true once the last part or a refusal is sent. */
static bool errand_run(struct repair *repair, struct repair_errand *errand)
{
    struct repair_serving *serving = &repair->serving;
    const struct repair_question *question = &errand->question;
    const uint32_t value_len = question->value.value_len;
    if (!errand->is_due || serving->allowance_bytes <= 0) {
        return false;
    }
    if (!errand->has_room) {
        if (serving->held_bytes >= REPAIR_HELD_BYTES_MAX && value_len > SMALL_BYTES_MAX) {
            return false;
        }
        errand->has_room = true;
        serving->held_bytes += value_len;
    }
    if (!repair_lookup_run(repair, &errand->lookup, &question->value)) {
        return false;
    }
    struct repair_answer answer = {.verdict = errand->lookup.verdict, .offset = question->offset};
    const uint32_t left = value_len - question->offset;
    if (answer.verdict == REPAIR_PART) {
        answer.part = (const char *)tiers_record_value(errand->lookup.record) + question->offset;
        answer.part_bytes = left < question->part_bytes_max ? left : question->part_bytes_max;
        serving->n_sent += answer.part_bytes == left;
    }
    answer_send(repair, errand->reply, answer);
    serving->allowance_bytes -= REPAIR_QUESTION_COST_BYTES + answer.part_bytes;
    errand->is_due = false;
    return answer.verdict != REPAIR_PART || answer.part_bytes == left;
}

static void errand_end(struct repair *repair, struct repair_errand **link)
{
    struct repair_errand *errand = *link;
    *link = errand->next;
    repair->serving.held_bytes -= errand->has_room ? errand->question.value.value_len : 0;
    repair_lookup_end(repair, &errand->lookup);
    free(errand);
}

void repair_serve_turn(struct repair *repair)
{
    struct repair_errand **link = &repair->serving.errands;
    for (struct repair_errand *errand; (errand = *link) != NULL;) {
        if (errand_run(repair, errand) ||
            replica_now_ms(repair->replica) - errand->asked_ms >= FORGET_MS) {
            errand_end(repair, link);
        } else {
            link = &errand->next;
        }
    }
}

void repair_serve_abandon(struct repair *repair)
{
    while (repair->serving.errands != NULL) {
        errand_end(repair, &repair->serving.errands);
    }
}
