/* Answers the history requests of this node's clients, with the help of other members if needed
 * (see sharing.h). An "inquiry" is one such request in progress.
 *
 * 1. Query the local history.
 * 2. While the answer is incomplete (answers.h), ask the members that may know more, one at a time,
 *    and merge their answers. The member whose history reaches furthest back is asked first.
 *
 * Failure: a version counts as gone if no member that answers has it. But if a member is alive,
 * reaches back far enough, and has not answered in time, the operation returns as REPLICA_BUSY.
 */
#include "base/container.h"
#include "base/number.h"
#include "cluster/replica/history/answers.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/replica_private.h"

#include <stdlib.h>

/* At most this many inquiries have a request in flight. The others wait in a queue. */
#define ASKING_MAX 4
/* An inquiry fails with REPLICA_BUSY if this many are already queued, or after it has waited for
 * WAITING_MS_MAX. */
#define WAITING_MAX 1024
#define MEMBERS_MAX 4 /* One inquiry asks at most this many members. */

#define WAITING_MS_MAX 8000
#define PATIENCE_MS    3000
/* How long a member is not asked again after a timeout. SPARE_SURE_MS applies if the member
 * certainly has the answer, and SPARE_MAYBE_MS if it only might have it. */
#define SPARE_SURE_MS  2000
#define SPARE_MAYBE_MS 10000

/* A time counts as the present if it is at most this far ahead of the cluster's clock. The client's
 * clock may be a little fast. */
#define AHEAD_MS_MAX 2000

struct history_inquiry {
    /* lookup.operation holds the best answer so far. */
    struct history_lookup lookup;
    struct history_asking asking;
    struct history_inquiry *next;
    struct history_moment moment;
    uint64_t began_ms;
    raft_id asked[MEMBERS_MAX];
    size_t n_asked;
    bool is_sure;   /* The member being asked certainly has the answer */
    bool is_missed; /* A member that certainly has the answer did not deliver it */
};

static void inquiry_end(struct replica *replica, struct history_inquiry *inquiry, int status)
{
    queue_return(replica, inquiry->lookup.operation, status);
    free(inquiry->asking.question);
    free(inquiry);
}

static void inquiry_queue(struct history_sharing *sharing, struct history_inquiry *inquiry)
{
    inquiry->next = NULL;
    if (sharing->waiting != NULL) {
        sharing->last_waiting->next = inquiry;
    } else {
        sharing->waiting = inquiry;
    }
    sharing->last_waiting = inquiry;
    sharing->is_due = true;
}

/* ---- Asking other members ---- */

/* Callback for a member's answer or failure. Merges the answer into the operation. If the result is
 * still incomplete, queues the inquiry again so that it asks the next member. */
static void member_answered(struct replica *replica, struct history_asking *asking, int status,
                            struct replica_operation *answer)
{
    struct history_sharing *sharing = replica->sharing;
    struct history_inquiry *inquiry = container_of(asking, struct history_inquiry, asking);
    struct replica_operation *operation = inquiry->lookup.operation;
    sharing->n_asking--;
    sharing->is_due = true;
    inquiry->is_missed |= inquiry->is_sure && status != 0 && status != REPLICA_HISTORY_FAILED;
    if (status == 0) {
        history_answers_join(operation, answer);
        replica_operation_free(answer);
    }
    if (history_answer_is_complete(operation)) {
        inquiry_end(replica, inquiry, 0);
        return;
    }
    sharing->last_waiting = sharing->waiting != NULL ? sharing->last_waiting : inquiry;
    /* Put the inquiry at the front of the queue, because it is older than the queued ones. */
    inquiry->next = sharing->waiting;
    sharing->waiting = inquiry;
}

static bool was_asked(const struct history_inquiry *inquiry, raft_id id)
{
    for (size_t i = 0; i < inquiry->n_asked; i++) {
        if (inquiry->asked[i] == id) {
            return true;
        }
    }
    return false;
}

/* Estimates whether the member can add to the operation's answer. If reach->wanted is set, the
 * member has yet to fill a gap in its history, and may have any version from before that gap. */
static enum history_promise promise_of(const struct history_reach *reach,
                                       const struct replica_operation *operation)
{
    if (reach->state != SHARING_REACH_KNOWN || reach->oldest == 0) {
        return HISTORY_PROMISE_NONE;
    }
    const enum history_promise promise = history_answer_promise(operation, reach->oldest);
    return promise == HISTORY_PROMISE_NONE && reach->wanted != 0 ? HISTORY_PROMISE_MAYBE : promise;
}

/* Returns the member to ask next: among those that may know more, the one whose history reaches
 * furthest back. Returns NULL if no such member is known. Sets *ret_awaits if some member has yet
 * to report how far back its history reaches. */
static const struct history_reach *member_choose(const struct replica *replica,
                                                 struct history_inquiry *inquiry, bool *ret_awaits)
{
    const struct history_sharing *sharing = replica->sharing;
    const struct history_reach *best = NULL;
    *ret_awaits = false;
    for (size_t i = 0; i < sharing->n_reaches && inquiry->n_asked < MEMBERS_MAX; i++) {
        const struct history_reach *reach = &sharing->reaches[i];
        if (was_asked(inquiry, reach->id)) {
            continue;
        }
        *ret_awaits |= reach->state == SHARING_REACH_AWAITED;
        const enum history_promise promise = promise_of(reach, inquiry->lookup.operation);
        const bool is_sure = promise == HISTORY_PROMISE_SURE;
        if (reach->late_ms != 0 &&
            replica_now_ms(replica) - reach->late_ms < (is_sure ? SPARE_SURE_MS : SPARE_MAYBE_MS)) {
            inquiry->is_missed |= is_sure;
        } else if (promise != HISTORY_PROMISE_NONE &&
                   (best == NULL || reach->oldest < best->oldest)) {
            best = reach;
            inquiry->is_sure = is_sure;
        }
    }
    return best;
}

/* Ends an inquiry that has no member left to ask. The operation returns with the best answer so
 * far, or with REPLICA_BUSY if a retry may get a better one.
 *
 * A retry may help if a member that has the answer did not deliver it. It may also help if this
 * node leads, still lacks history, and hears from no member. Its quorum then depends on a member
 * that is rebuilding its state, and that member will answer later.
 */
static void end_with_best_answer(struct replica *replica, struct history_inquiry *inquiry)
{
    struct replica_operation *operation = inquiry->lookup.operation;
    const uint64_t own_oldest = replica->status.published.history_oldest;
    bool is_early = replica->status.published.history_copying &&
                    driver_is_leader(&replica->driver) && replica->sharing->n_reaches > 1;
    for (size_t i = 0; i < replica->sharing->n_reaches; i++) {
        const struct history_reach *reach = &replica->sharing->reaches[i];
        is_early &= reach->state == SHARING_REACH_SILENT;
        if (operation->status == 0 && reach->state == SHARING_REACH_KNOWN && reach->oldest != 0 &&
            !was_asked(inquiry, reach->id)) {
            history_answer_widen(operation, own_oldest, reach->oldest);
        }
    }
    inquiry_end(replica, inquiry,
                inquiry->is_missed || is_early ? REPLICA_BUSY : operation->status);
}

/* Sends the inquiry to the next member, or ends it if no member is left. Returns false if the
 * inquiry has to wait. */
static bool inquiry_advance(struct replica *replica, struct history_inquiry *inquiry)
{
    struct history_asking *asking = &inquiry->asking;
    bool awaits;
    const struct history_reach *reach = member_choose(replica, inquiry, &awaits);
    if (reach == NULL && !awaits) {
        end_with_best_answer(replica, inquiry);
        return true;
    }
    if (reach == NULL || replica->sharing->n_asking == ASKING_MAX) {
        return false;
    }
    if (asking->question == NULL) {
        asking->question = history_question_encode(inquiry->lookup.operation, inquiry->moment,
                                                   &asking->question_bytes);
    }
    if (asking->question == NULL) {
        inquiry_end(replica, inquiry, REPLICA_NO_MEMORY);
        return true;
    }
    inquiry->asked[inquiry->n_asked++] = reach->id;
    replica->sharing->n_asking++;
    history_ask(replica, asking, reach->id);
    return true;
}

void history_query_turn(struct replica *replica)
{
    struct history_sharing *sharing = replica->sharing;
    struct history_inquiry *next = sharing->waiting;
    if (next == NULL || !sharing->is_due) {
        return;
    }
    sharing->waiting = NULL;
    history_reach_survey(replica);
    size_t n_waiting = 0;
    for (struct history_inquiry *inquiry; (inquiry = next) != NULL;) {
        next = inquiry->next;
        if (sharing->has_ended) {
            inquiry_end(replica, inquiry, replica_loop_ended(&replica->loop));
        } else if (inquiry_advance(replica, inquiry)) {
            continue;
        } else if (++n_waiting > WAITING_MAX ||
                   replica_now_ms(replica) - inquiry->began_ms >= WAITING_MS_MAX) {
            inquiry_end(replica, inquiry, REPLICA_BUSY);
        } else {
            inquiry_queue(sharing, inquiry);
        }
    }
    sharing->is_due = false;
}

/* ---- Querying the local history ---- */

/* Callback for the local answer, on the history's thread. If no other member is to be asked,
 * completes the operation, frees the inquiry and returns true. */
static bool on_local_answer(struct history_lookup *lookup)
{
    struct replica_operation *operation = lookup->operation;
    if (operation->type != REPLICA_HISTORY_COPY && operation->status != REPLICA_SHUTDOWN &&
        !history_answer_is_complete(operation) && replica_loop_ended(&lookup->replica->loop) == 0) {
        return false;
    }
    queue_return_now(&lookup->replica->queue, operation, operation->status);
    free(container_of(lookup, struct history_inquiry, lookup));
    return true;
}

static bool asks_instant(const struct replica_operation *operation)
{
    return operation->type == REPLICA_CHANGES && operation->changes->kind == HISTORY_INSTANT;
}

static bool members_can_answer(const struct replica *replica,
                               const struct replica_operation *operation)
{
    if (operation->type == REPLICA_CHANGES && operation->changes->kind == HISTORY_CHOICE) {
        return false;
    }
    return operation->type != REPLICA_HISTORY_COPY && history_sharing_is_possible(replica);
}

static bool history_is_copying(const struct replica *replica)
{
    struct replica_status status = {0};
    history_feed_status(replica, &status);
    return status.history_copying && replica->driver.raft.configuration.n > 1;
}

/* Continues on the Raft loop after an incomplete or failed local answer. Queues the inquiry to ask
 * other members, if that is possible. */
static void continue_with_members(struct history_lookup *lookup)
{
    struct history_inquiry *inquiry = container_of(lookup, struct history_inquiry, lookup);
    struct replica *replica = lookup->replica;
    const struct replica_operation *operation = lookup->operation;
    if (!members_can_answer(replica, operation)) {
        const bool awaits_copy =
            operation->type == REPLICA_CHANGES && operation->changes->kind == HISTORY_CHOICE &&
            operation->changes->choice.from_versions &&
            operation->changes->upto <= operation->changes->after && history_is_copying(replica);
        inquiry_end(replica, inquiry, awaits_copy ? REPLICA_BUSY : operation->status);
        return;
    }
    inquiry->began_ms = replica_now_ms(replica);
    inquiry_queue(replica->sharing, inquiry);
}

void history_query_take(struct replica *replica, struct replica_operation *operation,
                        struct history_moment moment)
{
    struct history_inquiry *inquiry = malloc(sizeof(*inquiry));
    if (inquiry == NULL) {
        queue_return(replica, operation, REPLICA_NO_MEMORY);
        return;
    }
    *inquiry =
        (struct history_inquiry){.lookup = {.replica = replica,
                                            .operation = operation,
                                            .answered = on_local_answer,
                                            .landed = continue_with_members},
                                 .asking = {.patience_ms = PATIENCE_MS, .done = member_answered},
                                 .moment = moment};
    const int status = history_lookup_begin(replica, &inquiry->lookup, moment);
    if (status != 0) {
        operation->status = status;
        continue_with_members(&inquiry->lookup);
    }
}

/* Returns the lowest value of changes->after that can be answered, or 0 if there is no limit. The
 * limit exists because the changes made by an import from another store cannot be listed. */
static uint64_t changes_floor(const struct replica *replica, const struct history_changes *changes,
                              uint64_t applied)
{
    const struct state_import *import = state_import(replica->state);
    if (changes->kind == HISTORY_REVISIONS) {
        return 0;
    }
    if (import->is_running) {
        return applied;
    }
    return changes->is_for_watcher ? import->floor : import->ended;
}

/* Measures an age by the cluster's clock, which has stamped the entries. Then asks the history,
 * unless the time is in the future, or the clock was set within the age. */
static void instant_take(struct replica *replica, struct replica_operation *operation,
                         struct history_moment moment)
{
    struct history_instant *instant = &operation->changes->instant;
    const uint64_t now_ms = timekeeper_unix_ms(replica);
    if (instant->when.kind == WHEN_AGE) {
        const struct state_clock *clock = state_clock(replica->state);
        const uint64_t stepped_ms = clock->stepped_ms + (uint64_t)clock->unix_ahead_ms;
        const uint64_t ago_ms = now_ms - number_min(stepped_ms, now_ms);
        if (clock->stepped_ms != 0 && instant->when.value > ago_ms) {
            instant->stepped_ago_ms = number_max(ago_ms, 1);
        }
        instant->when = (struct when){WHEN_TIME, now_ms - number_min(instant->when.value, now_ms)};
    }
    instant->is_future = instant->when.value > now_ms + AHEAD_MS_MAX;
    if (instant->is_future || instant->stepped_ago_ms != 0) {
        queue_return(replica, operation, 0);
        return;
    }
    history_query_take(replica, operation, moment);
}

void history_operation_take(struct replica *replica, struct replica_operation *operation)
{
    const struct history_moment moment = history_moment_now(replica);
    if (asks_instant(operation)) {
        instant_take(replica, operation, moment);
        return;
    }
    if (operation->type == REPLICA_CHANGES && operation->changes->after >= moment.revision) {
        operation->changes->upto = moment.revision;
        queue_return(replica, operation, 0);
        return;
    }
    if (operation->type == REPLICA_CHANGES &&
        state_revision_is_lost(replica->state, operation->changes->after,
                               &operation->changes->oldest)) {
        queue_return(replica, operation, 0);
        return;
    }
    const uint64_t floor = operation->type == REPLICA_CHANGES
                               ? changes_floor(replica, operation->changes, moment.revision)
                               : 0;
    if (floor != 0 && operation->changes->after < floor) {
        operation->changes->upto = operation->changes->after;
        operation->changes->oldest = floor + 1;
        queue_return(replica, operation, 0);
        return;
    }
    history_query_take(replica, operation, moment);
}
