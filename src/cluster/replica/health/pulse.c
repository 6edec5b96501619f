/* See pulse.h. Waits are counted in turns, so that a pause of this process is not blamed on the network. */
#include "cluster/replica/health/pulse.h"

#include "base/bytes.h"
#include "cluster/replica/replica_private.h"

#include "base/clock.h"
#include "runtime/log.h"

#include <stdlib.h>

#define VERSION_OF_PULSES 3
#define INTERVAL_MS_MAX   500
#define UNHEARD_TIMEOUTS  3
/* After a step of a clock, or under a new leader, the members report one after the other. The majority is
 * wrong meanwhile, so a verdict changes only after this many echoes. */
#define DOUBTS_MAX 4
/* Far beyond any clock. Sums of such times do not overflow. */
#define TIME_MS_MAX (INT64_C(1) << 56)

enum { FLAG_HAS_CLOCK = 1, FLAG_SKEWED = 2, FLAG_COMPARED = 4, FLAG_DIFFERS = 8 };
enum {
    PULSE_FLAGS,
    PULSE_AHEAD,
    PULSE_ERROR,
    PULSE_POSITION,
    PULSE_MARK = PULSE_POSITION + 3,
    PULSE_WORDS = PULSE_MARK + 3
};
enum { ECHO_FLAGS, ECHO_WALL, ECHO_SKEW, ECHO_WORDS };

/* ---- Frames ---- */

static void words_send(struct replica *replica, enum forward_kind kind, raft_id to, uint64_t run,
                       uint64_t number, const uint64_t *words, size_t n)
{
    struct forward_batch *batch = &replica->pulse.batch;
    forward_batch_begin(batch, kind, run);
    unsigned char *frame = forward_batch_add(batch, number, 8 * n);
    if (frame != NULL) {
        for (size_t i = 0; i < n; i++) {
            little_endian_put(frame + 8 * i, words[i], 8);
        }
        (void)forward_batch_send(batch, &replica->driver, to);
    }
}

static uint64_t word_at(const unsigned char *frame, size_t i)
{
    return little_endian_get(frame + 8 * i, 8);
}

static int64_t time_at(const unsigned char *frame, size_t i)
{
    return (int64_t)word_at(frame, i) % TIME_MS_MAX;
}

/* ---- Verdicts ---- */

static bool is_skewed(int64_t skew_ms)
{
    return llabs(skew_ms) > REPLICA_SKEW_MS_MAX;
}

static const char *name_of(const struct replica *replica, raft_id id)
{
    const struct command_member *row = state_member_find(replica->state, id);
    return row != NULL ? row->name : "?";
}

static void clock_tell(const char *member, bool is_wrong, int64_t skew_ms)
{
    log_at(is_wrong ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO,
           is_wrong ? "a member's clock differs from most others"
                    : "a member's clock is right again",
           LOG_TEXT("member", member), LOG_I64("skew_ms", skew_ms));
}

static void state_tell(const struct replica *replica, const char *member, bool differs)
{
    log_at(differs ? LOG_LEVEL_ERROR : LOG_LEVEL_INFO,
           differs ? "a member's state hash differs from most others"
                   : "a member's state hash is right again",
           LOG_TEXT("member", member), LOG_U64("applied_index", replica->driver.applied));
}

static bool is_overruled(unsigned *doubts, bool contradicts)
{
    *doubts = contradicts ? *doubts + 1 : 0;
    if (*doubts < DOUBTS_MAX) {
        return false;
    }
    *doubts = 0;
    return true;
}

static void clock_judge(struct replica *replica, int64_t skew_ms)
{
    struct pulse *pulse = &replica->pulse;
    const bool contradicts = is_skewed(skew_ms) != is_skewed(pulse->clock_skew_ms);
    if (is_overruled(&pulse->clock_doubts, contradicts)) {
        clock_tell(replica->identity.name, is_skewed(skew_ms), skew_ms);
    }
    if (pulse->clock_doubts == 0) {
        pulse->clock_skew_ms = skew_ms;
    }
}

static void state_judge(struct replica *replica, bool differs)
{
    struct pulse *pulse = &replica->pulse;
    if (is_overruled(&pulse->state_doubts, differs != pulse->state_differs)) {
        pulse->state_differs = differs;
        state_tell(replica, replica->identity.name, differs);
    }
}

static void unheard_set(struct replica *replica, bool unheard)
{
    if (unheard != replica->pulse.unheard) {
        log_at(unheard ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO,
               unheard ? "the leader does not hear this node" : "the leader hears this node again",
               LOG_TEXT("leader", name_of(replica, replica->pulse.leader)));
    }
    replica->pulse.unheard = unheard;
}

/* ---- The leader ---- */

static struct tiers_position *mark_before(struct pulse *pulse, uint64_t index)
{
    return &pulse->marks[index / PULSE_MARK_ENTRIES % PULSE_MARKS];
}

void pulse_mark(struct replica *replica)
{
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    *mark_before(&replica->pulse, position.index) = position;
}

/* False: this node does not know its own state at the index of that position. */
static bool position_compare(struct replica *replica, const unsigned char *frame, size_t at,
                             struct census_row *row)
{
    const uint64_t index = word_at(frame, at);
    struct tiers_position own;
    tiers_position_applied(replica->tiers, &own);
    if (own.index != index) {
        own = *mark_before(&replica->pulse, index);
    }
    if (index == 0 || own.index != index) {
        return false;
    }
    row->state = own.revision == word_at(frame, at + 1) && own.state_hash == word_at(frame, at + 2)
                     ? CENSUS_LIKE_LEADER
                     : CENSUS_UNLIKE_LEADER;
    return true;
}

/* Takes the pulse into the census, and writes the verdicts into the echo. */
static void member_judge(struct replica *replica, struct census_row *row,
                         const unsigned char *frame, uint64_t echo[static ECHO_WORDS])
{
    const struct census *census = &replica->pulse.census;
    const uint64_t flags = word_at(frame, PULSE_FLAGS);
    row->clock = (struct census_clock){.is_known = (flags & FLAG_HAS_CLOCK) != 0,
                                       .ahead_ms = time_at(frame, PULSE_AHEAD),
                                       .error_ms = llabs(time_at(frame, PULSE_ERROR))};
    if (row->clock.is_known) {
        const int64_t skew_ms = census_skew_ms(census, row);
        if (row->is_skewed != ((flags & FLAG_SKEWED) != 0)) {
            row->is_skewed = !row->is_skewed;
            clock_tell(name_of(replica, row->raft_id), row->is_skewed, skew_ms);
        }
        echo[ECHO_FLAGS] |= FLAG_HAS_CLOCK;
        echo[ECHO_SKEW] = (uint64_t)skew_ms;
    }
    if (row->differs != ((flags & FLAG_DIFFERS) != 0)) {
        row->differs = !row->differs;
        state_tell(replica, name_of(replica, row->raft_id), row->differs);
    }
    if (!position_compare(replica, frame, PULSE_POSITION, row)) {
        (void)position_compare(replica, frame, PULSE_MARK, row);
    }
    if (row->state != CENSUS_NOT_COMPARED) {
        echo[ECHO_FLAGS] |= FLAG_COMPARED | (census_differs(census, row) ? FLAG_DIFFERS : 0);
    }
}

static void pulse_answer(struct replica *replica, raft_id from, uint64_t run, uint64_t number,
                         const unsigned char *frame)
{
    struct pulse *pulse = &replica->pulse;
    uint64_t echo[ECHO_WORDS] = {[ECHO_WALL] = clock_wall_ms()};
    /* The census has the leader's own row from its first turn on. */
    struct census_row *row = pulse->census.n > 0 && driver_server_find(&replica->driver, from)
                                 ? census_row(&pulse->census, from, replica_now_ms(replica))
                                 : NULL;
    if (row != NULL) {
        member_judge(replica, row, frame, echo);
    }
    if ((word_at(frame, PULSE_FLAGS) & FLAG_HAS_CLOCK) == 0) { /* It has had no echo yet */
        timekeeper_tell(replica, from);
    }
    words_send(replica, FORWARD_ECHO, from, run, number, echo, ECHO_WORDS);
}

static void leader_judge(struct replica *replica)
{
    struct pulse *pulse = &replica->pulse;
    struct census *census = &pulse->census;
    const uint64_t now_ms = replica_now_ms(replica);
    (void)census_row(census, pulse->leader, now_ms);
    census_forget(census, now_ms,
                  UNHEARD_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms +
                      INTERVAL_MS_MAX);
    census->cluster_ahead_ms = timekeeper_is_ready(replica)
                                   ? (int64_t)(timekeeper_now(replica).unix_ms - clock_wall_ms())
                                   : 0;
    struct census_row *own = &census->rows[0];
    own->clock = (struct census_clock){.is_known = true};
    own->is_skewed = is_skewed(pulse->clock_skew_ms);
    own->state = CENSUS_LIKE_LEADER;
    own->differs = pulse->state_differs;

    bool has_clocks = replica->driver.raft.configuration.n == 1, has_states = has_clocks;
    for (size_t i = 1; i < census->n; i++) {
        has_clocks = has_clocks || census->rows[i].clock.is_known;
        has_states = has_states || census->rows[i].state != CENSUS_NOT_COMPARED;
    }
    if (has_clocks) {
        clock_judge(replica, census_skew_ms(census, own));
    }
    if (has_states) {
        state_judge(replica, census_differs(census, own));
    }
}

/* ---- The other members ---- */

static void pulse_send(struct replica *replica)
{
    struct pulse *pulse = &replica->pulse;
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    const struct tiers_position *mark = mark_before(pulse, position.index);
    const uint64_t flags = (pulse->clock.is_known ? FLAG_HAS_CLOCK : 0) |
                           (is_skewed(pulse->clock_skew_ms) ? FLAG_SKEWED : 0) |
                           (pulse->state_differs ? FLAG_DIFFERS : 0);
    const uint64_t words[PULSE_WORDS] = {flags,
                                         (uint64_t)pulse->clock.ahead_ms,
                                         (uint64_t)pulse->clock.error_ms,
                                         position.index,
                                         position.revision,
                                         position.state_hash,
                                         mark->index,
                                         mark->revision,
                                         mark->state_hash};
    words_send(replica, FORWARD_PULSE, pulse->leader, replica->run, clock_now_ms(), words,
               PULSE_WORDS);
}

static void echo_take(struct replica *replica, uint64_t sent_ms, const unsigned char *frame)
{
    struct pulse *pulse = &replica->pulse;
    const uint64_t flags = word_at(frame, ECHO_FLAGS);
    const int64_t way_ms = (int64_t)((clock_now_ms() - sent_ms) / 2) % TIME_MS_MAX;
    pulse->clock = (struct census_clock){.is_known = true,
                                         .ahead_ms = (int64_t)clock_wall_ms() - way_ms -
                                                     time_at(frame, ECHO_WALL),
                                         .error_ms = way_ms + 1};
    driver_set_round_trip(&replica->driver, 2 * (uint64_t)way_ms);
    pulse->turns_unanswered = 0;
    unheard_set(replica, false);
    if (!pulse->is_answered) {
        pulse->is_answered = true;
        status_publish(replica);
    }
    if ((flags & FLAG_HAS_CLOCK) != 0) {
        clock_judge(replica, time_at(frame, ECHO_SKEW));
    }
    if ((flags & FLAG_COMPARED) != 0) {
        state_judge(replica, (flags & FLAG_DIFFERS) != 0);
    }
}

/* ---- Both ---- */

void pulse_receive(struct replica *replica, const struct forward_frame *frame)
{
    if (frame->from == replica->identity.raft_id) {
        return;
    }
    if (frame->kind == FORWARD_PULSE && frame->bytes / 8 >= PULSE_WORDS &&
        driver_is_leader(&replica->driver)) {
        pulse_answer(replica, frame->from, frame->run, frame->number, frame->payload);
    } else if (frame->kind == FORWARD_ECHO && frame->bytes / 8 >= ECHO_WORDS &&
               frame->run == replica->run && frame->from == replica->pulse.leader) {
        echo_take(replica, frame->number, frame->payload);
    }
}

static bool has_pulses(const struct replica *replica)
{
    return state_cluster_version(replica->state) >= VERSION_OF_PULSES;
}

bool pulse_is_unheard(const struct replica *replica, raft_id leader)
{
    const struct pulse *pulse = &replica->pulse;
    if (leader == 0 || leader == replica->identity.raft_id) {
        return false;
    }
    /* A node that has just started is not ready anyway: it is catching up. */
    return pulse->unheard ||
           ((pulse->leader != leader || !pulse->is_answered) && has_pulses(replica) &&
            atomic_load(&replica->catch_up.current_ms) != 0);
}

void pulse_follow(struct replica *replica)
{
    struct pulse *pulse = &replica->pulse;
    const raft_id leader = leadership_leader(replica);
    if (leader == pulse->leader) {
        return;
    }
    pulse->leader = leader;
    pulse->turns = pulse->turns_unanswered = 0;
    pulse->clock.is_known = false;
    pulse->census.n = 0;
    pulse->is_answered = !has_pulses(replica);
    if (leader != 0 && leader != replica->identity.raft_id && has_pulses(replica)) {
        pulse_send(replica);
    }
}

void pulse_turn(struct replica *replica)
{
    struct pulse *pulse = &replica->pulse;
    pulse_follow(replica);
    const raft_id leader = pulse->leader;
    if (leader == 0 || !has_pulses(replica)) {
        return;
    }
    const uint64_t timeout_ms = replica->options.election_timeout_ms;
    const uint64_t interval_ms = timeout_ms < INTERVAL_MS_MAX ? timeout_ms : INTERVAL_MS_MAX;
    const bool is_due = pulse->turns++ % ((interval_ms - 1) / REPLICA_HOUSEKEEPING_MS + 1) == 0;
    if (leader == replica->identity.raft_id) {
        unheard_set(replica, false);
        if (is_due) {
            leader_judge(replica);
        }
        return;
    }
    if (pulse->turns_unanswered * REPLICA_HOUSEKEEPING_MS >= UNHEARD_TIMEOUTS * timeout_ms) {
        unheard_set(replica, true);
    }
    pulse->turns_unanswered += is_due || pulse->turns_unanswered > 0;
    if (is_due || !pulse->is_answered) {
        pulse_send(replica);
    }
}
