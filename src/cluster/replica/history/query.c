/* Answers this node's clients: see sharing.h. The own history comes first. While the answer is incomplete (answers.h),
 * the members that may know more are asked one after the other, the one that reaches furthest back first.
 *
 * Failure: a version counts as gone if no member that answers has it. But if a member is alive, reaches back far
 * enough, and has not answered in time, the operation returns as REPLICA_BUSY. */
#include "cluster/replica/history/answers.h"
#include "cluster/replica/replica_private.h"

#include <stdlib.h>

#define ASKING_MAX  4    /* Inquiries with a question under way. The others wait */
#define WAITING_MAX 1024 /* Beyond it, or after WAITING_MS_MAX: REPLICA_BUSY */
#define MEMBERS_MAX 4    /* That one inquiry asks */

#define WAITING_MS_MAX 8000
#define PATIENCE_MS    3000
/* A member that was late is left alone for this long: if it surely has the answer, and if it only may. */
#define SPARE_SURE_MS  2000
#define SPARE_MAYBE_MS 10000

struct history_inquiry {
    struct history_lookup lookup; /* First. Its operation has the best answer so far */
    struct history_asking asking;
    struct history_inquiry *next;
    struct history_moment moment;
    uint64_t began_ms;
    raft_id asked[MEMBERS_MAX];
    size_t n_asked;
    bool is_sure;   /* That the member which is being asked has the answer */
    bool is_missed; /* Such a member has not answered */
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
    *(sharing->waiting != NULL ? &sharing->last_waiting->next : &sharing->waiting) = inquiry;
    sharing->last_waiting = inquiry;
    sharing->is_due = true;
}

/* ---- Other members ---- */

static void member_answered(struct replica *replica, struct history_asking *asking, int status,
                            struct replica_operation *answer)
{
    struct history_sharing *sharing = &replica->sharing;
    struct history_inquiry *inquiry =
        (void *)((char *)asking - offsetof(struct history_inquiry, asking));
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
    inquiry->next = sharing->waiting; /* It is older than those that wait */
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

/* A member that wants a copy has a gap, and may have anything before it. */
static enum history_promise promise_of(const struct history_reach *reach,
                                       const struct replica_operation *operation)
{
    if (reach->state != REACH_KNOWN || reach->oldest == 0) {
        return HISTORY_PROMISE_NONE;
    }
    const enum history_promise promise = history_answer_promise(operation, reach->oldest);
    return promise == HISTORY_PROMISE_NONE && reach->wanted != 0 ? HISTORY_PROMISE_MAYBE : promise;
}

/* NULL: none is known. *ret_awaits: the reach of a member is yet to come. */
static const struct history_reach *member_choose(const struct replica *replica,
                                                 struct history_inquiry *inquiry, bool *ret_awaits)
{
    const struct history_sharing *sharing = &replica->sharing;
    const struct history_reach *best = NULL;
    *ret_awaits = false;
    for (size_t i = 0; i < sharing->n_reaches && inquiry->n_asked < MEMBERS_MAX; i++) {
        const struct history_reach *reach = &sharing->reaches[i];
        if (was_asked(inquiry, reach->id)) {
            continue;
        }
        *ret_awaits |= reach->state == REACH_AWAITED;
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

/* No member is left to ask. A leader that hears from none owes its quorum to one that rebuilds, and answers later. */
static void inquiry_settle(struct replica *replica, struct history_inquiry *inquiry)
{
    struct replica_operation *operation = inquiry->lookup.operation;
    const uint64_t own_oldest = replica->status.published.history_oldest;
    bool is_early = replica->status.published.history_copying &&
                    driver_is_leader(&replica->driver) && replica->sharing.n_reaches > 1;
    for (size_t i = 0; i < replica->sharing.n_reaches; i++) {
        const struct history_reach *reach = &replica->sharing.reaches[i];
        is_early &= reach->state == REACH_SILENT;
        if (operation->status == 0 && reach->state == REACH_KNOWN && reach->oldest != 0 &&
            !was_asked(inquiry, reach->id)) {
            history_answer_widen(operation, own_oldest, reach->oldest);
        }
    }
    inquiry_end(replica, inquiry,
                inquiry->is_missed || is_early ? REPLICA_BUSY : operation->status);
}

/* False: it has to wait. */
static bool inquiry_advance(struct replica *replica, struct history_inquiry *inquiry)
{
    struct history_asking *asking = &inquiry->asking;
    bool awaits;
    const struct history_reach *reach = member_choose(replica, inquiry, &awaits);
    if (reach == NULL && !awaits) {
        inquiry_settle(replica, inquiry);
        return true;
    }
    if (reach == NULL || replica->sharing.n_asking == ASKING_MAX) {
        return false;
    }
    if (asking->question == NULL) {
        struct replica_operation *operation = inquiry->lookup.operation;
        if (operation->type == REPLICA_CHANGES &&
            state_cluster_version(replica->state) < COMMAND_VERSION_OF_REPAIR) {
            operation->changes->keys_max = 0;
        }
        asking->question =
            history_question_encode(operation, inquiry->moment, &asking->question_bytes);
    }
    if (asking->question == NULL) {
        inquiry_end(replica, inquiry, REPLICA_NO_MEMORY);
        return true;
    }
    inquiry->asked[inquiry->n_asked++] = reach->id;
    replica->sharing.n_asking++;
    history_ask(replica, asking, reach->id);
    return true;
}

void history_query_turn(struct replica *replica)
{
    struct history_sharing *sharing = &replica->sharing;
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

/* ---- The own history ---- */

/* On the history's thread. */
static bool own_answered(struct history_lookup *lookup)
{
    struct replica_operation *operation = lookup->operation;
    if (operation->type != REPLICA_HISTORY_COPY && operation->status != REPLICA_SHUTDOWN &&
        !history_answer_is_complete(operation) && replica_loop_ended(&lookup->replica->loop) == 0) {
        return false;
    }
    queue_return_now(&lookup->replica->queue, operation, operation->status);
    free(lookup);
    return true;
}

static void own_landed(struct history_lookup *lookup)
{
    struct history_inquiry *inquiry = (struct history_inquiry *)lookup;
    struct replica *replica = lookup->replica;
    if (lookup->operation->type == REPLICA_HISTORY_COPY || !history_sharing_is_possible(replica)) {
        inquiry_end(replica, inquiry, lookup->operation->status);
        return;
    }
    inquiry->began_ms = replica_now_ms(replica);
    inquiry_queue(&replica->sharing, inquiry);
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
                                            .answered = own_answered,
                                            .landed = own_landed},
                                 .asking = {.patience_ms = PATIENCE_MS, .done = member_answered},
                                 .moment = moment};
    const int status = history_lookup_begin(replica, &inquiry->lookup, moment);
    if (status != 0) {
        operation->status = status;
        own_landed(&inquiry->lookup);
    }
}

/* The first revision after which these changes can be told. An import tells none of its own. */
static uint64_t changes_floor(const struct replica *replica, const struct history_changes *changes,
                              uint64_t applied)
{
    const struct state_import *import = state_import(replica->state);
    return changes->back != NULL     ? 0
           : import->is_running      ? applied
           : changes->is_for_watcher ? import->floor
                                     : import->ended;
}

void history_operation_take(struct replica *replica, struct replica_operation *operation)
{
    struct tiers_position applied;
    tiers_position_applied(replica->tiers, &applied);
    if (operation->type == REPLICA_CHANGES && operation->changes->after >= applied.revision) {
        operation->changes->upto = applied.revision;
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
                               ? changes_floor(replica, operation->changes, applied.revision)
                               : 0;
    if (floor != 0 && operation->changes->after < floor) {
        operation->changes->upto = operation->changes->after;
        operation->changes->oldest = floor + 1;
        queue_return(replica, operation, 0);
        return;
    }
    history_query_take(replica, operation,
                       (struct history_moment){applied.index, applied.revision});
}
