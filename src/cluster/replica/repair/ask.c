/* Fetches good copies of this node's damaged values from other members (see repair.h). An "attempt"
 * is the work on one value.
 *
 * An attempt asks one member at a time, starting with the member that delivered most recently. It
 * moves to the next member after a refusal or a short wait. It still accepts a late answer, because
 * all good copies have the same bytes. Members that have not refused are asked again, in rounds
 * that grow longer. As a last resort, the attempt reads this node's own copy again.
 *
 *   state   event                             next
 *   DUE     a request is sent                 ASKED
 *   ASKED   a part of the value arrives       DUE; after the last part the value is repaired
 *   ASKED   a refusal, or a timeout           DUE for the next member; OWN if none is left
 *   OWN     the own copy is good              the value is repaired
 *   OWN     it is bad, a member is ahead      parked until this node has caught up
 *   OWN     it is bad, no member is ahead     the value is lost, or the attempt is postponed
 *
 * A value is lost only if all members have refused. Otherwise the attempt is postponed, which makes
 * room for another attempt.
 *
 * A member that is ahead in the log and has another version has overwritten the key. This node will
 * overwrite the key when it catches up, and then needs no copy.
 *
 * Waits are counted in timer ticks, so that a pause of this process does not make a member look
 * silent.
 */
#include "base/container.h"
#include "base/number.h"
#include "cluster/replica/repair/private.h"
#include "cluster/replica/replica_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Limit on concurrent attempts. Further values stay in the engine's list of damaged values. The
 * size of that list also bounds the "parked" attempts, which wait for this node to catch up. */
#define ATTEMPTS_MAX   64
#define PART_BYTES_MIN 1024
/* How long the first round waits for each member before it asks the next. */
#define SLOW_TICKS 3
/* A member counts as silent after this many ticks without an answer, or after two election timeouts
 * if that is longer. */
#define SILENT_TICKS_MIN 20
/* An attempt stops asking if no part has arrived for this many times silent_ticks(). */
#define STALLED_SILENCES 5
/* Used instead of STALLED_SILENCES in the first attempt for a value, until a part has arrived. The
 * shorter wait lets a waiting reader learn why the repair failed before its request times out. */
#define STALLED_SILENCES_FIRST 2
/* If a member was not asked for this long, its earlier silence is forgotten. */
#define SILENCE_VALID_MS 5000

struct repair_attempt {
    struct member_request open;
    enum { ATTEMPT_DUE, ATTEMPT_ASKED, ATTEMPT_OWN, ATTEMPT_OVER } state;
    bool is_awaited;      /* A reader waits for the value, as of the last tick */
    uint64_t began_index; /* This node's applied log index when the attempt began */
    /* The highest applied log index among the members that have reported a different version of the
     * key. */
    uint64_t ahead_index;
    unsigned member;  /* Index of the member being asked */
    uint64_t asked;   /* Bit mask of the members asked in this round */
    uint64_t refused; /* Bit mask of the members that have refused; not asked again */
    unsigned round;
    unsigned ticks, stalled_ticks; /* Ticks since the last request, and since the last part */
    struct member_parts parts;
    struct repair_lookup lookup;
    struct repair_question question;
};

static struct repair_attempt *attempt_of(struct member_request *open)
{
    return container_of(open, struct repair_attempt, open);
}

static uint64_t bit(unsigned member)
{
    return UINT64_C(1) << member;
}

/* ---- Tracking which members to ask, and in which order ---- */

/* Updates the members that may be asked from Raft's configuration. If an index now stands for
 * another member, resets all that was known about it. */
static void update_members(struct repair *repair)
{
    const struct replica *replica = repair->replica;
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    struct repair_asking *asking = &repair->asking;
    asking->others = 0;
    for (unsigned i = 0; i < configuration->n && i < REPAIR_MEMBERS_MAX; i++) {
        const raft_id id = configuration->servers[i].id;
        asking->others |= id != replica->identity.raft_id ? bit(i) : 0;
        if (asking->members[i].id == id) {
            continue;
        }
        asking->members[i] = (struct repair_member){.id = id};
        for (struct member_request *each = TAILQ_FIRST(&asking->attempts.queue); each != NULL;
             each = TAILQ_NEXT(each, link)) {
            attempt_of(each)->asked &= ~bit(i);
            attempt_of(each)->refused &= ~bit(i);
        }
    }
}

/* Returns the priority of member `i`; the highest is asked first. Slow members come last, and the
 * member that delivered most recently comes first. Among those never asked, members that Raft hears
 * from are preferred. */
static uint64_t member_rank(const struct repair *repair, unsigned i)
{
    const struct repair_member *member = &repair->asking.members[i];
    const struct replica_status *status = &repair->replica->status.published;
    const bool is_heard =
        member->id == status->leader_id || (i < status->n_members && status->members[i].answers);
    return member->quiet_ticks >= SLOW_TICKS ? 1 : 2 + member->answered_ms + is_heard;
}

static unsigned silent_ticks(const struct repair *repair)
{
    const unsigned ticks =
        2 * repair->replica->options.election_timeout_ms / REPLICA_HOUSEKEEPING_MS;
    return ticks > SILENT_TICKS_MIN ? ticks : SILENT_TICKS_MIN;
}

static bool all_are_silent(const struct repair *repair, uint64_t members)
{
    for (unsigned i = 0; i < REPAIR_MEMBERS_MAX; i++) {
        if ((members & bit(i)) != 0 &&
            repair->asking.members[i].quiet_ticks < silent_ticks(repair)) {
            return false;
        }
    }
    return true;
}

/* ---- Advancing one attempt ---- */

/* Selects the best member that this round has not asked. If there is none, the attempt keeps
 * waiting while any member may still answer, and otherwise reads the local copy. */
static void attempt_move_on(struct repair *repair, struct repair_attempt *attempt)
{
    const uint64_t left = repair->asking.others & ~attempt->refused;
    uint64_t best = 0;
    for (unsigned i = 0; i < REPAIR_MEMBERS_MAX; i++) {
        if ((left & ~attempt->asked & bit(i)) != 0 && member_rank(repair, i) > best) {
            best = member_rank(repair, i);
            attempt->member = i;
        }
    }
    attempt->state = best > 0 ? ATTEMPT_DUE : left != 0 ? ATTEMPT_ASKED : ATTEMPT_OWN;
}

static bool goes_before(const struct repair_attempt *attempt, const struct repair_attempt *other)
{
    return attempt->is_awaited != other->is_awaited ? attempt->is_awaited
                                                    : attempt->open.number < other->open.number;
}

/* Returns the size of the part to request next, or 0 if the attempt has to wait.
 *
 * First parts share the flow-control window equally, so that no small value waits for large ones.
 * Later parts go first to the attempts that readers wait for, and then to the oldest. With equal
 * shares on a slow link, all values would finish late.
 */
static uint32_t part_bytes(const struct repair *repair, const struct repair_attempt *attempt)
{
    const struct repair_asking *asking = &repair->asking;
    const size_t window = window_bytes(&asking->window, replica_now_ms(repair->replica));
    const size_t further = number_min(window / 2, REPAIR_PART_BYTES_MAX);
    if (attempt->parts.n == 0) {
        return (uint32_t)number_min(number_max(window / asking->attempts.n, PART_BYTES_MIN),
                                    REPAIR_PART_BYTES_MAX);
    }
    size_t taken = further;
    for (struct member_request *each = TAILQ_FIRST(&asking->attempts.queue); each != NULL;
         each = TAILQ_NEXT(each, link)) {
        taken +=
            attempt_of(each)->parts.n > 0 && goes_before(attempt_of(each), attempt) ? further : 0;
    }
    return taken <= window ? (uint32_t)further : 0;
}

/* Requests the next part from the selected member, if the flow-control window has room. */
static void question_send(struct repair *repair, struct repair_attempt *attempt)
{
    struct repair_asking *asking = &repair->asking;
    struct repair_member *member = &asking->members[attempt->member];
    struct repair_question *question = &attempt->question;
    const uint64_t now_ms = replica_now_ms(repair->replica);
    question->offset = (uint32_t)attempt->parts.n;
    const uint32_t left = question->value.value_len - question->offset;
    if ((question->part_bytes_max = part_bytes(repair, attempt)) == 0) {
        return;
    }
    repair_send(
        repair,
        member_request_envelope(repair->replica, &attempt->open, MESSAGES_VALUE_WANTED, member->id),
        repair_question_code, question);
    asking->allowance_bytes -= REPAIR_QUESTION_COST_BYTES +
                               (left < question->part_bytes_max ? left : question->part_bytes_max);
    member->quiet_ticks = now_ms - member->asked_ms < SILENCE_VALID_MS ? member->quiet_ticks : 0;
    member->asked_ms = now_ms;
    member->owes = true;
    attempt->asked |= bit(attempt->member);
    attempt->ticks = 0;
    attempt->state = ATTEMPT_ASKED;
}

/* Stores a received part, and after the last part gives the value to the engine. Returns false if
 * the part or the value is unusable. */
static bool part_take(struct repair *repair, struct repair_attempt *attempt,
                      const struct repair_answer *answer)
{
    struct member_parts *parts = &attempt->parts;
    if (!member_request_part_add(repair->replica, parts, answer->part, answer->part_bytes,
                                 &repair->asking.window,
                                 replica_now_ms(repair->replica) - attempt->open.sent_ms)) {
        return false;
    }
    if (parts->n < parts->total) {
        attempt->stalled_ticks = 0;
        attempt->state = ATTEMPT_DUE;
        return true;
    }
    if (tiers_repair_put(repair->replica->tiers, &attempt->question.value, parts->bytes,
                         parts->n) != 0) {
        return false;
    }
    member_request_parts_clear(parts);
    repair->asking.n_received++;
    attempt->state = ATTEMPT_OVER;
    return true;
}

/* Handles a member's answer: stores the part, or records the refusal and moves on to the next
 * member. */
static void answer_take(struct repair *repair, struct repair_attempt *attempt, unsigned member,
                        const struct repair_answer *answer)
{
    bool refuses = answer->verdict != REPAIR_LATER;
    if (answer->verdict == REPAIR_PART) {
        if (answer->offset != attempt->parts.n) {
            return; /* Another member has already delivered this part */
        }
        attempt->member = member;
        if (part_take(repair, attempt, answer)) {
            repair->asking.members[member].answered_ms = replica_now_ms(repair->replica);
            return;
        }
        member_request_parts_clear(&attempt->parts);
    } else if (answer->verdict == REPAIR_OTHER) {
        /* In the first round, a member that lags behind does not count as refusing. It gets some
         * time to apply the wanted version. */
        refuses = answer->applied_index >= attempt->began_index || attempt->round > 0;
        if (answer->applied_index > attempt->ahead_index) {
            attempt->ahead_index = answer->applied_index;
        }
    }
    attempt->refused |= refuses ? bit(member) : 0;
    if (member == attempt->member || (repair->asking.others & ~attempt->refused) == 0) {
        attempt_move_on(repair, attempt);
    }
}

void repair_ask_receive(struct repair *repair, const struct messages_frame *frame,
                        const struct repair_answer *answer)
{
    struct repair_asking *asking = &repair->asking;
    unsigned member = 0;
    while (member < REPAIR_MEMBERS_MAX &&
           ((asking->others & bit(member)) == 0 || asking->members[member].id != frame->from)) {
        member++;
    }
    if (member == REPAIR_MEMBERS_MAX) {
        return;
    }
    asking->members[member].owes = false;
    asking->members[member].quiet_ticks = 0;
    struct member_request *open = member_request_find(repair->replica, &asking->attempts, frame);
    if (open != NULL && attempt_of(open)->state <= ATTEMPT_ASKED) {
        answer_take(repair, attempt_of(open), member, answer);
    }
}

/* Checks the timeouts of an attempt, if it waits for an answer. Moves on to the next member or
 * round, or stops asking. */
static void attempt_tick(struct replica *replica, struct member_request *open)
{
    struct repair *repair = replica->repair;
    struct repair_asking *asking = &repair->asking;
    struct repair_attempt *attempt = attempt_of(open);
    attempt->is_awaited = tiers_repair_is_awaited(replica->tiers, &attempt->question.value);
    if (attempt->state != ATTEMPT_ASKED) {
        return;
    }
    const uint64_t left = asking->others & ~attempt->refused;
    attempt->stalled_ticks++;
    if (++attempt->ticks < SLOW_TICKS) {
        return;
    }
    const unsigned silences = attempt->question.value.is_retry || attempt->parts.n > 0
                                  ? STALLED_SILENCES
                                  : STALLED_SILENCES_FIRST;
    const bool has_asked_all = (left & ~attempt->asked) == 0;
    if (has_asked_all && (all_are_silent(repair, left) ||
                          attempt->stalled_ticks >= silences * silent_ticks(repair))) {
        attempt->state = ATTEMPT_OWN;
    } else if (attempt->ticks >= SLOW_TICKS * (1 + attempt->round)) {
        asking->members[attempt->member].answered_ms = 0;
        attempt->round += has_asked_all;
        attempt->asked = has_asked_all ? 0 : attempt->asked;
        attempt_move_on(repair, attempt);
    }
}

/* Reports the value as lost if all members have refused. Otherwise postpones its repair, and names
 * the members that have not answered. */
static void attempt_give_up(struct repair *repair, const struct repair_attempt *attempt)
{
    const struct replica_status *status = &repair->replica->status.published;
    const uint64_t left = repair->asking.others & ~attempt->refused;
    char names[TIERS_AWAITED_BYTES] = "";
    if (left == 0) {
        tiers_repair_fail(repair->replica->tiers, &attempt->question.value);
        return;
    }
    for (unsigned i = 0; i < status->n_members && i < REPAIR_MEMBERS_MAX; i++) {
        const size_t at = strlen(names);
        if ((left & bit(i)) != 0 && status->members[i].raft_id == repair->asking.members[i].id &&
            at + strlen(status->members[i].name) + 2 < sizeof(names)) {
            snprintf(names + at, sizeof(names) - at, "%s%s", at > 0 ? ", " : "",
                     status->members[i].name);
        }
    }
    tiers_repair_postpone(repair->replica->tiers, &attempt->question.value,
                          names[0] != '\0' ? names : "a member");
}

/* Takes the attempt's next step: sends a request that is due, or reads the local copy. Returns true
 * if the attempt is over or is to be parked. */
static bool attempt_run(struct repair *repair, struct repair_attempt *attempt)
{
    struct tiers *tiers = repair->replica->tiers;
    const struct tiers_damaged *value = &attempt->question.value;
    if (attempt->state == ATTEMPT_DUE && repair->asking.allowance_bytes > 0) {
        question_send(repair, attempt);
    }
    if (attempt->state != ATTEMPT_OWN) {
        return attempt->state == ATTEMPT_OVER;
    }
    if (!repair_lookup_run(repair, &attempt->lookup, value)) {
        return false;
    }
    const struct tiers_record *own = attempt->lookup.record;
    if (own != NULL &&
        tiers_repair_put(tiers, value, tiers_record_value(own), own->value_len) == 0) {
        attempt->state = ATTEMPT_OVER;
    } else if (attempt->lookup.verdict == REPAIR_OTHER ||
               attempt->ahead_index <= repair->replica->driver.applied) {
        attempt_give_up(repair, attempt);
        attempt->state = ATTEMPT_OVER;
    }
    return true;
}

/* ---- Starting, parking and ending attempts ---- */

/* Ends a parked attempt. It is reported as failed, but if the engine sees that the key has a newer
 * version, it does not count the value as lost. */
static void parked_end(struct replica *replica, struct member_request *open)
{
    tiers_repair_fail(replica->tiers, &attempt_of(open)->question.value);
    member_request_close(open);
    free(attempt_of(open));
}

/* Ends a parked attempt if this node has caught up with the member that was ahead. */
static void parked_review(struct replica *replica, struct member_request *open)
{
    struct repair_asking *asking = &replica->repair->asking;
    if (attempt_of(open)->ahead_index <= replica->driver.applied) {
        parked_end(replica, open);
    } else {
        asking->parked_index = number_min(asking->parked_index, attempt_of(open)->ahead_index);
    }
}

/* Removes an attempt from the active list. Frees it if it is over, and otherwise parks it. */
static void attempt_leave(struct replica *replica, struct member_request *open)
{
    struct repair_asking *asking = &replica->repair->asking;
    struct repair_attempt *attempt = attempt_of(open);
    asking->held_bytes -= attempt->question.value.value_len;
    asking->may_take = true;
    repair_lookup_end(replica->repair, &attempt->lookup);
    member_request_parts_clear(&attempt->parts);
    if (attempt->state == ATTEMPT_OVER) {
        member_request_close(open);
        free(attempt);
        return;
    }
    if (asking->parked.n == 0 || attempt->ahead_index < asking->parked_index) {
        asking->parked_index = attempt->ahead_index;
    }
    member_request_move(open, &asking->parked);
}

static void attempt_advance(struct replica *replica, struct member_request *open)
{
    if (attempt_run(replica->repair, attempt_of(open))) {
        attempt_leave(replica, open);
    }
}

/* Takes a damaged value from the engine, and begins an attempt for it. Returns false if a
 * limit is reached or no value is due. The last quarter of the limits is reserved for values that
 * readers wait for. */
static bool attempt_begin(struct repair *repair)
{
    struct repair_asking *asking = &repair->asking;
    struct tiers_damaged value;
    if (!asking->may_take || asking->attempts.n == ATTEMPTS_MAX ||
        asking->held_bytes >= REPAIR_HELD_BYTES_MAX || asking->allowance_bytes <= 0) {
        return false;
    }
    struct tiers *tiers = repair->replica->tiers;
    const bool is_crowded = asking->attempts.n >= ATTEMPTS_MAX / 4 * 3 ||
                            asking->held_bytes >= REPAIR_HELD_BYTES_MAX / 4 * 3;
    int error;
    if (is_crowded) {
        error = tiers_repair_take_awaited(tiers, &value);
    } else {
        error = tiers_repair_take(tiers, &value);
    }
    if (error != 0) {
        asking->may_take = false;
        return false;
    }
    struct repair_attempt *attempt = malloc(sizeof(*attempt));
    if (attempt == NULL) {
        tiers_repair_postpone(tiers, &value, "free memory");
        return false;
    }
    *attempt = (struct repair_attempt){.is_awaited = tiers_repair_is_awaited(tiers, &value),
                                       .began_index = repair->replica->driver.applied,
                                       .parts.total = value.value_len,
                                       .question.value = value};
    member_request_open(repair->replica, &asking->attempts, &attempt->open, 0);
    asking->held_bytes += value.value_len;
    attempt_move_on(repair, attempt);
    if (attempt->state == ATTEMPT_OWN) {
        /* Charge the rate limit even though no member is asked, because the local read is also work
         * for the loop. */
        asking->allowance_bytes -= REPAIR_QUESTION_COST_BYTES + value.value_len;
    }
    attempt_advance(repair->replica, &attempt->open);
    return true;
}

void repair_ask_turn(struct repair *repair)
{
    struct repair_asking *asking = &repair->asking;
    if (asking->parked.n > 0 && asking->parked_index <= repair->replica->driver.applied) {
        asking->parked_index = UINT64_MAX;
        member_request_each(repair->replica, &asking->parked, parked_review);
    }
    if (asking->attempts.n == 0 && !asking->may_take) {
        return;
    }
    update_members(repair);
    member_request_each(repair->replica, &asking->attempts, attempt_advance);
    for (size_t n_begun = 0; attempt_begin(repair); n_begun++) {
        if (n_begun == ATTEMPTS_MAX) {
            /* Yield, so that the loop can handle messages and timers. */
            replica_loop_wake(repair->replica);
            break;
        }
    }
}

void repair_ask_tick(struct repair *repair)
{
    struct repair_asking *asking = &repair->asking;
    asking->may_take = true;
    for (unsigned i = 0; i < REPAIR_MEMBERS_MAX; i++) {
        struct repair_member *member = &asking->members[i];
        member->quiet_ticks += member->owes && member->quiet_ticks < silent_ticks(repair);
    }
    member_request_each(repair->replica, &asking->attempts, attempt_tick);
}

void repair_ask_abandon(struct repair *repair)
{
    member_request_each(repair->replica, &repair->asking.attempts, attempt_leave);
    member_request_each(repair->replica, &repair->asking.parked, parked_end);
}
