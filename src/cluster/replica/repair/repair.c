/* Connects the repair of damaged values (repair.h) to the Raft loop: dispatches frames to ask.c and
 * serve.c, batches their outgoing frames, and refills their rate limits. */
#include "cluster/replica/repair/repair.h"

#include "cluster/replica/repair/private.h"
#include "cluster/replica/replica_private.h"

#include <stdlib.h>

struct repair *repair_new(struct replica *replica)
{
    struct repair *repair = calloc(1, sizeof(*repair));
    if (repair != NULL) {
        repair->replica = replica;
        repair->asking.allowance_bytes = repair->serving.allowance_bytes = REPAIR_TICK_BYTES;
    }
    return repair;
}

void repair_free(struct repair *repair)
{
    if (repair != NULL) {
        messages_batch_free(&repair->batch);
        free(repair);
    }
}

/* The engine's callback for new damage. Runs on the thread that found the damage, and wakes the
 * Raft loop. */
static void damage_found(void *context)
{
    struct repair *repair = context;
    atomic_store(&repair->has_news, true);
    replica_loop_wake(repair->replica);
}

void repair_start(struct repair *repair)
{
    repair->runs = repair->asking.may_take = true;
    tiers_repair_attend(repair->replica->tiers, damage_found, repair);
}

void repair_abandon(struct repair *repair)
{
    if (repair->runs) {
        repair->runs = false;
        tiers_repair_attend(repair->replica->tiers, NULL, NULL);
        repair_ask_abandon(repair);
        repair_serve_abandon(repair);
    }
}

void repair_close(struct repair *repair)
{
    repair_abandon(repair);
    repair_lookups_close(repair);
}

static void batch_send(struct repair *repair)
{
    if (repair->batch.n > 0) {
        (void)messages_batch_send(&repair->batch, &repair->replica->driver, repair->batch_to);
    }
}

void repair_send(struct repair *repair, struct messages_envelope envelope, coder_function code,
                 void *subject)
{
    struct messages_batch *batch = &repair->batch;
    if (batch->kind != envelope.kind || batch->run != envelope.run ||
        repair->batch_to != envelope.to || messages_batch_is_full(batch)) {
        batch_send(repair);
        messages_batch_begin(batch, envelope.kind, envelope.run);
        repair->batch_to = envelope.to;
    }
    (void)messages_batch_encode(batch, envelope.number, code, subject);
}

void repair_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct repair *repair = replica->repair;
    struct repair_question question = {0};
    struct repair_answer answer = {0};
    if (!repair->runs || frame->from == replica->identity.raft_id ||
        driver_server_find(&replica->driver, frame->from) == NULL) {
        return;
    }
    if (frame->kind == MESSAGES_VALUE_WANTED) {
        if (coder_read(repair_question_code, &question, frame->payload, frame->bytes)) {
            repair_serve_receive(repair, frame, &question);
        }
    } else if (frame->run == replica->run &&
               coder_read(repair_answer_code, &answer, frame->payload, frame->bytes)) {
        repair_ask_receive(repair, frame, &answer);
    }
}

/* If the storage engine's key index is damaged, reports that once through the callback on_damaged.
 * The only fix is to replace all data with a copy from another member. If no member could send one,
 * nothing is reported, and the node continues with the keys that it can read. */
static void index_check(struct repair *repair)
{
    const struct replica *replica = repair->replica;
    const struct replica_options *options = &replica->options;
    if (!repair->has_told_of_index && options->on_damaged != NULL &&
        tiers_index_is_damaged(replica->tiers) && !driver_lacks_source(&replica->driver)) {
        repair->has_told_of_index = true;
        options->on_damaged(options->context, "a read has met damage in the index");
    }
}

void repair_turn(struct repair *repair)
{
    if (!repair->runs) {
        return;
    }
    if (atomic_load_explicit(&repair->has_news, memory_order_relaxed) &&
        atomic_exchange(&repair->has_news, false)) {
        repair->asking.may_take = true;
    }
    index_check(repair);
    repair_serve_turn(repair);
    repair_ask_turn(repair);
    batch_send(repair);
}

static void allowance_refill(int64_t *bytes)
{
    *bytes = REPAIR_TICK_BYTES + (*bytes < REPAIR_TICK_BYTES ? *bytes : REPAIR_TICK_BYTES);
}

void repair_tick(struct repair *repair)
{
    if (!repair->runs) {
        return;
    }
    allowance_refill(&repair->asking.allowance_bytes);
    allowance_refill(&repair->serving.allowance_bytes);
    repair_ask_tick(repair);
    index_check(repair);
}

void repair_status(const struct repair *repair, struct replica_status *status)
{
    status->copies_received = repair->asking.n_received;
    status->copies_sent = repair->serving.n_sent;
}
