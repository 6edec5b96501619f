/* Reads the steps of a schedule, and hands them to a ring of senders.
 *
 * The senders cover only the usual case, in which the cluster accepts a step. If it does not, all
 * steps in flight are awaited. The step then goes to the change set's own code (the "visitor"),
 * which sends it again, and halves it or explains the refusal. A short schedule needs no senders.
 *
 * Steps may overtake each other, except for a key that the dump has twice. If a quota refuses a step
 * that has overtaken one which frees space, the visitor's attempt comes after both.
 */
#include "client/cli/files/pipeline.h"

#include "base/container.h"
#include "base/key.h"
#include "base/number.h"
#include "base/progress.h"
#include "client/cli/files/pace.h"
#include "client/cli/files/sender.h"
#include "client/cli/files/worst_case.h"
#include "client/library/call.h"

#include <assert.h>

#define SENDERS 6
/* A step with a larger value is in flight alone, which bounds the memory. */
#define SHARED_BYTES_MAX (2u << 20)
/* A schedule is short unless it has more changes, or its dump more bytes. */
#define SHORT_CHANGES_MAX 4096
#define SHORT_BYTES_MAX   (16u << 20)

struct pipeline {
    struct changes *changes;
    enum change_set_purpose purpose;
    change_set_visitor *visit;
    void *context;
    struct sender senders[SENDERS];
    size_t n_started, n_finished; /* Both count on; a sender's index is the rest by SENDERS */
    bool has_senders;
};

static struct sender *sender_at(struct pipeline *pipeline, size_t number)
{
    return &pipeline->senders[number % SENDERS];
}

static void step_clear(struct change_set *step)
{
    change_set_free(step);
    *step = (struct change_set){0};
}

/* Waits for a sender, and counts what it has written. Its step stays only if it has failed. */
static void sender_await(struct pipeline *pipeline, struct sender *sender)
{
    struct changes *changes = pipeline->changes;
    sender_finish(sender);
    changes->cli->client->has_written |= sender->client->has_written;
    if (sender->status != 0) {
        return;
    }
    if (pipeline->purpose == CHANGE_SET_WRITE) {
        changes->total += sender->step.n;
        changes->revision = number_max(changes->revision, sender->revision);
    }
    step_clear(&sender->step);
}

static int failure_settle(struct pipeline *pipeline, const struct sender *sender)
{
    struct changes *changes = pipeline->changes;
    if (sender->status != TIERKV_OUTCOME_UNKNOWN) {
        return pipeline->visit(pipeline->context, &sender->step);
    }
    struct cli as_sender = *changes->cli;
    as_sender.client = sender->client;
    const int code = cli_report(&as_sender, sender->status);
    changes_tell_earlier(changes);
    return code;
}

/* Waits for all steps in flight. Settles those that have failed, unless `code` is a failure. */
static int drain(struct pipeline *pipeline, int code)
{
    for (size_t i = pipeline->n_finished; i < pipeline->n_started; i++) {
        sender_await(pipeline, sender_at(pipeline, i));
    }
    while (pipeline->n_finished < pipeline->n_started) {
        struct sender *sender = sender_at(pipeline, pipeline->n_finished++);
        if (code == CLI_OK && sender->status != 0) {
            code = failure_settle(pipeline, sender);
        }
        step_clear(&sender->step);
    }
    return code;
}

/* Whether `step` must wait for all steps in flight. */
static bool must_wait(struct pipeline *pipeline, const struct change_set *step)
{
    if (pipeline->n_started == pipeline->n_finished) {
        return false;
    }
    const struct change_set *previous = &sender_at(pipeline, pipeline->n_started - 1)->step;
    const struct tierkv_operation *last = &previous->operations[previous->n - 1];
    const struct tierkv_operation *first = step->operations;
    return key_compare(last->key, last->key_len, first->key, first->key_len) == 0 ||
           step->bytes > SHARED_BYTES_MAX;
}

/* Waits until a sender is free for `step`. */
static int room_make(struct pipeline *pipeline, const struct change_set *step)
{
    if (must_wait(pipeline, step)) {
        return drain(pipeline, CLI_OK);
    }
    if (pipeline->n_started - pipeline->n_finished < SENDERS) {
        return CLI_OK;
    }
    struct sender *oldest = sender_at(pipeline, pipeline->n_finished);
    sender_await(pipeline, oldest);
    if (oldest->status != 0) {
        return drain(pipeline, CLI_OK);
    }
    pipeline->n_finished++;
    return CLI_OK;
}

/* Passes a step on. If a sender takes it over, `step` is left empty. */
static int step_pass(struct pipeline *pipeline, struct change_set *step)
{
    if (pipeline->has_senders && pipeline->changes->step_max == 0 &&
        !pipeline->changes->assumes_write) {
        const int code = room_make(pipeline, step);
        if (code != CLI_OK) {
            return code;
        }
        struct sender *sender = sender_at(pipeline, pipeline->n_started);
        sender->step = *step;
        if (sender_start(sender, pipeline->purpose == CHANGE_SET_REHEARSE)) {
            const bool is_alone = step->bytes > SHARED_BYTES_MAX;
            pipeline->n_started++;
            *step = (struct change_set){0};
            if (is_alone) {
                return drain(pipeline, CLI_OK);
            }
            return CLI_OK;
        }
    }
    const int code = drain(pipeline, CLI_OK);
    if (code != CLI_OK) {
        return code;
    }
    return pipeline->visit(pipeline->context, step);
}

bool pipeline_is_long(const struct input *input, size_t n_changes)
{
    return input->is_dump &&
           (n_changes > SHORT_CHANGES_MAX || input->dump.text->n > SHORT_BYTES_MAX);
}

static int steps_each(const struct change_set *change_set, enum change_set_purpose purpose,
                      int round, change_set_visitor *visit, void *context)
{
    static const char *const names[] = {[CHANGE_SET_LOOK] = "check",
                                        [CHANGE_SET_REHEARSE] = "server check",
                                        [CHANGE_SET_WRITE] = "import"};
    const struct schedule *schedule = container_of(change_set->source, struct schedule, source);
    struct pipeline pipeline = {.changes = change_set->changes,
                                .purpose = purpose,
                                .visit = visit,
                                .context = context,
                                .has_senders =
                                    purpose != CHANGE_SET_LOOK &&
                                    pipeline_is_long(schedule->input, schedule->source.n)};
    if (purpose == CHANGE_SET_REHEARSE && pipeline.has_senders && !schedule->source.has_deletes &&
        worst_case_passes(change_set->changes->cli, schedule->input)) {
        return CLI_OK;
    }
    assert(purpose <= CHANGE_SET_WRITE);
    struct pace pace = pace_begin(names[purpose], schedule->source.n);
    struct schedule_reader reader;
    int code = CLI_OK;
    bool is_unreadable = false;
    schedule_reader_open(&reader, schedule);
    for (size_t n = 0, n_last = 1; code == CLI_OK && n_last > 0; n += n_last) {
        struct change_set step = {
            .changes = change_set->changes, .copies_values = true, .is_part = true, .n_before = n};
        code = schedule_step_read(&reader, round, &step);
        is_unreadable = code != CLI_OK;
        n_last = step.n;
        if (code == CLI_OK && step.n > 0) {
            pace_show(&pace, n + step.n, n + step.n, schedule->source.n);
            code = step_pass(&pipeline, &step);
        }
        change_set_free(&step);
    }
    code = drain(&pipeline, code);
    progress_clear();
    if (is_unreadable) {
        /* Only now the count has the steps that were in flight. A failed write reports it itself. */
        changes_tell_earlier(change_set->changes);
    }
    schedule_reader_close(&reader);
    for (size_t i = 0; i < SENDERS; i++) {
        sender_close(&pipeline.senders[i]);
    }
    return code;
}

void pipeline_attach(struct change_set *change_set, struct schedule *schedule)
{
    schedule->source.each = steps_each;
    change_set->source = &schedule->source;
}
