/* Compares the members' clocks and states, and checks that the leader hears each member. pulse.h
 * has the messages.
 *
 * 1. Each member regularly sends the leader a "pulse" with its clock offset and its state hash.
 * 2. The leader enters it into its table of reports (census.h), and responds with an "echo". The
 *    echo has the "verdicts": whether that clock and that state differ from the majority's.
 * 3. If a state differs from the leader's, the leader opens a "ballot". All members vote with the
 *    fingerprint of their state at one log index.
 * 4. A node whose fingerprint loses the ballot stops (agreement.h).
 *
 * A member that gets no echo reports itself as unheard. Timeouts count calls of pulse_turn, not
 * time, so that a pause of this process is not blamed on the network.
 */
#include "cluster/replica/health/pulse.h"

#include "base/bytes.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/pacer.h"

#include "base/clock.h"
#include "runtime/log.h"

#include <stdlib.h>

#define INTERVAL_MS_MAX  500
#define UNHEARD_TIMEOUTS 3
/* A node changes its verdict only after this many contradicting echoes in a row. After a jump of a
 * clock, or under a new leader, the members report one by one, and the majority is wrong for a
 * while. */
#define DOUBTS_MAX 4
/* The bound for times received from peers. It is far beyond any real clock, and sums of such times
 * do not overflow. */
#define TIME_MS_MAX (INT64_C(1) << 56)

/* The flags of pulses and echoes. FLAG_DIFFERS: the member's state differs from that of most
 * members. FLAG_UNLIKE: it differs from the leader's. FLAG_WRONG_CLUSTER: the leader has found the
 * cluster's successor. */
enum {
    FLAG_HAS_CLOCK = 1,
    FLAG_SKEWED = 2,
    FLAG_COMPARED = 4,
    FLAG_DIFFERS = 8,
    FLAG_UNLIKE = 16,
    FLAG_WRONG_CLUSTER = 32
};
enum {
    PULSE_FLAGS,
    PULSE_AHEAD,
    PULSE_ERROR,
    PULSE_POSITION,
    PULSE_MARK = PULSE_POSITION + 3,
    PULSE_VOTE = PULSE_MARK + 3,
    PULSE_FLUSHED = PULSE_VOTE + 2,
    PULSE_WORDS
};
enum { ECHO_FLAGS, ECHO_WALL, ECHO_SKEW, ECHO_BALLOT, ECHO_WINNER, ECHO_WORDS };

/* ---- Encoding and decoding the 64-bit words of pulses and echoes ---- */

static void words_send(struct replica *replica, enum messages_kind kind, raft_id to, uint64_t run,
                       uint64_t number, const uint64_t *words, size_t n)
{
    (void)messages_words_send(&replica->driver,
                              (struct messages_envelope){kind, to, run, number, NULL}, words, n,
                              NULL, 0);
}

static uint64_t word_at(const unsigned char *frame, size_t i)
{
    return bytes_little_endian_get(frame + 8 * i, 8);
}

static int64_t time_at(const unsigned char *frame, size_t i)
{
    return (int64_t)word_at(frame, i) % TIME_MS_MAX;
}

/* ---- Recording and logging the verdicts ---- */

static bool is_skewed(int64_t skew_ms)
{
    return llabs(skew_ms) > REPLICA_SKEW_MS_MAX;
}

static void log_clock_verdict(const char *member, bool is_wrong, int64_t skew_ms)
{
    log_at(is_wrong ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO,
           is_wrong ? "a member's clock differs from most others"
                    : "a member's clock is right again",
           LOG_TEXT("member", member), LOG_I64("skew_ms", skew_ms));
}

static void log_state_verdict(const struct replica *replica, const char *member, bool differs)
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
    struct pulse *pulse = replica->pulse;
    const bool contradicts = is_skewed(skew_ms) != is_skewed(pulse->clock_skew_ms);
    if (is_overruled(&pulse->clock_doubts, contradicts)) {
        log_clock_verdict(replica->identity.name, is_skewed(skew_ms), skew_ms);
    }
    if (pulse->clock_doubts == 0) {
        pulse->clock_skew_ms = skew_ms;
    }
}

static void state_judge(struct replica *replica, bool differs)
{
    struct pulse *pulse = replica->pulse;
    if (is_overruled(&pulse->state_doubts, differs != pulse->state_differs)) {
        pulse->state_differs = differs;
        log_state_verdict(replica, replica->identity.name, differs);
    }
}

static void unheard_set(struct replica *replica, bool unheard)
{
    if (unheard != replica->pulse->unheard) {
        log_at(unheard ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO,
               unheard ? "the leader does not hear this node" : "the leader hears this node again",
               LOG_TEXT("leader", replica_member_name(replica, replica->pulse->leader)));
    }
    replica->pulse->unheard = unheard;
}

/* ---- Remembering this node's state hashes at earlier log indexes ---- */

static struct tiers_position *mark_before(struct pulse *pulse, uint64_t index)
{
    return &pulse->marks[index / PULSE_MARK_ENTRIES % PULSE_MARKS];
}

void pulse_mark(struct replica *replica)
{
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    *mark_before(replica->pulse, position.index) = position;
}

/* Returns the fingerprint of this node's state at `index`, or 0 if it is not known. */
static uint64_t fingerprint_at(struct replica *replica, uint64_t index)
{
    const struct tiers_position *mark = mark_before(replica->pulse, index);
    return index != 0 && mark->index == index
               ? agreement_fingerprint(mark->revision, mark->state_hash)
               : agreement_fingerprint_at(replica->agreement, index);
}

static struct agreement_sample sample_at(const unsigned char *frame, size_t i)
{
    return (struct agreement_sample){
        word_at(frame, i), agreement_fingerprint(word_at(frame, i + 1), word_at(frame, i + 2))};
}

/* ---- On the leader: evaluating pulses and sending echoes ---- */

static void roles_count(struct replica *replica)
{
    struct census *census = &replica->pulse->census;
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    census->n_voters = census->n_observers = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        census->n_voters += configuration->servers[i].role == RAFT_VOTER;
        census->n_observers += configuration->servers[i].role == RAFT_STANDBY;
    }
    for (struct census_row *row = census->rows; row < census->rows + census->n; row++) {
        const struct raft_server *server = driver_server_find(&replica->driver, row->raft_id);
        row->role = server == NULL || server->role == RAFT_SPARE ? CENSUS_SPARE
                    : server->role == RAFT_VOTER                 ? CENSUS_VOTER
                                                                 : CENSUS_OBSERVER;
    }
}

static void send_ballot(struct replica *replica, raft_id to, uint64_t winner)
{
    const uint64_t echo[ECHO_WORDS] = {
        [ECHO_BALLOT] = replica->pulse->census.ballot_index, [ECHO_WINNER] = winner};
    words_send(replica, MESSAGES_ECHO, to, 0, 0, echo, ECHO_WORDS);
}

/* Evaluates the reported states. Decides whether the leader's state is disputed, and notifies each
 * node that has lost the ballot. Returns the winning fingerprint, or 0. */
static uint64_t ballot_count(struct replica *replica)
{
    struct census *census = &replica->pulse->census;
    roles_count(replica);
    agreement_dispute(replica,
                      census_disputes_leader(census, !agreement_holds(replica->agreement)));
    const uint64_t winner = census_ballot_winner(census);
    for (size_t i = 0; winner != 0 && i < census->n; i++) {
        struct census_row *row = &census->rows[i];
        if (row->fingerprint == 0 || row->fingerprint == winner || row->is_outvoted) {
            continue;
        }
        row->is_outvoted = true;
        log_state_verdict(replica, replica_member_name(replica, row->raft_id), true);
        if (row->raft_id == replica->identity.raft_id) {
            agreement_outvote(replica, census->ballot_index);
        } else {
            send_ballot(replica, row->raft_id, winner);
        }
    }
    return winner;
}

/* Compares a member's reported state with the leader's, and opens a ballot if they differ. A sample
 * at the ballot's index counts as the member's vote. Returns true if the states differ, and the
 * sample is not older than the last one compared. */
static bool sample_take(struct replica *replica, struct census_row *row,
                        struct agreement_sample sample)
{
    struct census *census = &replica->pulse->census;
    const uint64_t own = fingerprint_at(replica, sample.index);
    if (sample.index == 0 || sample.fingerprint == 0) {
        return false;
    }
    const bool is_news = own != 0 && sample.index >= row->compared_index;
    const bool is_unlike = is_news && own != sample.fingerprint;
    if (is_news) {
        row->compared_index = sample.index;
        row->state = is_unlike ? CENSUS_UNLIKE_LEADER : CENSUS_LIKE_LEADER;
    }
    if (is_unlike && census_ballot_open(census, sample.index, replica_now_ms(replica))) {
        census->rows[0].fingerprint = own;
        for (size_t i = 1; i < census->n; i++) {
            send_ballot(replica, census->rows[i].raft_id, 0);
        }
    }
    if (sample.index == census->ballot_index) {
        row->fingerprint = sample.fingerprint;
    }
    return is_unlike;
}

/* Enters a member's pulse into that member's row in the leader's table of reports, and writes the
 * verdicts into the echo. */
static void member_judge(struct replica *replica, struct census_row *row,
                         const unsigned char *frame, uint64_t echo[static ECHO_WORDS])
{
    const struct census *census = &replica->pulse->census;
    const uint64_t flags = word_at(frame, PULSE_FLAGS);
    row->clock = (struct census_clock){.is_known = (flags & FLAG_HAS_CLOCK) != 0,
                                       .ahead_ms = time_at(frame, PULSE_AHEAD),
                                       .error_ms = llabs(time_at(frame, PULSE_ERROR))};
    if (row->clock.is_known) {
        const int64_t skew_ms = census_skew_ms(census, row);
        if (row->is_skewed != ((flags & FLAG_SKEWED) != 0)) {
            row->is_skewed = !row->is_skewed;
            log_clock_verdict(replica_member_name(replica, row->raft_id), row->is_skewed, skew_ms);
        }
        echo[ECHO_FLAGS] |= FLAG_HAS_CLOCK;
        echo[ECHO_SKEW] = (uint64_t)skew_ms;
    }
    if (row->differs != ((flags & FLAG_DIFFERS) != 0)) {
        row->differs = !row->differs;
        log_state_verdict(replica, replica_member_name(replica, row->raft_id), row->differs);
    }
    bool is_unlike = sample_take(replica, row, sample_at(frame, PULSE_POSITION));
    row->flushed_index = word_at(frame, PULSE_FLUSHED);
    const struct agreement_sample vote = {word_at(frame, PULSE_VOTE),
                                          word_at(frame, PULSE_VOTE + 1)};
    is_unlike |= sample_take(replica, row, vote);
    is_unlike |= sample_take(replica, row, sample_at(frame, PULSE_MARK));
    echo[ECHO_FLAGS] |= is_unlike ? FLAG_UNLIKE : 0;
    echo[ECHO_BALLOT] = census->ballot_index;
    echo[ECHO_WINNER] = ballot_count(replica);
    if (row->state != CENSUS_NOT_COMPARED) {
        echo[ECHO_FLAGS] |= FLAG_COMPARED | (census_differs(census, row) ? FLAG_DIFFERS : 0);
    }
}

static void pulse_answer(struct replica *replica, raft_id from, uint64_t run, uint64_t number,
                         const unsigned char *frame)
{
    struct pulse *pulse = replica->pulse;
    uint64_t echo[ECHO_WORDS] = {[ECHO_WALL] = clock_wall_ms()};
    /* Add members only after leader_judge has added the leader, whose row must come first. */
    if (pulse->census.n > 0 && driver_server_find(&replica->driver, from) != NULL) {
        struct census_row *row = census_row(&pulse->census, from, replica_now_ms(replica));
        if (row != NULL) {
            member_judge(replica, row, frame, echo);
        }
    }
    if ((word_at(frame, PULSE_FLAGS) & FLAG_HAS_CLOCK) == 0) {
        /* The member has had no echo yet, so send it the cluster's time. */
        timekeeper_tell(replica, from);
    }
    if (atomic_load(&replica->status.in_wrong_cluster)) {
        echo[ECHO_FLAGS] |= FLAG_WRONG_CLUSTER;
    }
    words_send(replica, MESSAGES_ECHO, from, run, number, echo, ECHO_WORDS);
}

/* Updates the leader's own row in its table of reports, drops the rows of silent members, and
 * judges the leader's clock and state against the other rows. */
static void leader_judge(struct replica *replica)
{
    struct pulse *pulse = replica->pulse;
    struct census *census = &pulse->census;
    const uint64_t now_ms = replica_now_ms(replica);
    (void)census_row(census, pulse->leader, now_ms);
    census_forget(census, now_ms,
                  UNHEARD_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms +
                      INTERVAL_MS_MAX);
    if (timekeeper_is_ready(replica)) {
        census->cluster_ahead_ms = (int64_t)(timekeeper_now(replica).unix_ms - clock_wall_ms());
    } else {
        census->cluster_ahead_ms = 0;
    }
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
    (void)ballot_count(replica);
}

/* ---- On the other members: sending pulses and handling echoes ---- */

static void pulse_send(struct replica *replica)
{
    struct pulse *pulse = replica->pulse;
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    const struct tiers_position *mark = mark_before(pulse, position.index);
    const uint64_t flags = (pulse->clock.is_known ? FLAG_HAS_CLOCK : 0) |
                           (is_skewed(pulse->clock_skew_ms) ? FLAG_SKEWED : 0) |
                           (pulse->state_differs ? FLAG_DIFFERS : 0);
    pulse->told_flushed_index = atomic_load(&replica->truncation->durable_index);
    const uint64_t words[PULSE_WORDS] = {flags,
                                         (uint64_t)pulse->clock.ahead_ms,
                                         (uint64_t)pulse->clock.error_ms,
                                         position.index,
                                         position.revision,
                                         position.state_hash,
                                         mark->index,
                                         mark->revision,
                                         mark->state_hash,
                                         pulse->vote.index,
                                         pulse->vote.fingerprint,
                                         pulse->told_flushed_index};
    words_send(replica, MESSAGES_PULSE, pulse->leader, replica->run, clock_now_ms(), words,
               PULSE_WORDS);
}

static void echo_take(struct replica *replica, uint64_t sent_ms, const unsigned char *frame)
{
    struct pulse *pulse = replica->pulse;
    const uint64_t flags = word_at(frame, ECHO_FLAGS);
    const int64_t way_ms = (int64_t)((clock_now_ms() - sent_ms) / 2) % TIME_MS_MAX;
    pulse->clock = (struct census_clock){.is_known = true,
                                         .ahead_ms = (int64_t)clock_wall_ms() - way_ms -
                                                     time_at(frame, ECHO_WALL),
                                         .error_ms = way_ms + 1};
    driver_set_round_trip(&replica->driver, 2 * (uint64_t)way_ms);
    pulse->turns_unanswered = 0;
    pulse->leader_in_wrong_cluster = (flags & FLAG_WRONG_CLUSTER) != 0;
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
    if ((flags & FLAG_UNLIKE) != 0) {
        agreement_dispute(replica, true);
    }
}

/* Votes as soon as this node has applied the ballot's entry. */
static void vote_cast(struct replica *replica)
{
    struct agreement_sample *vote = &replica->pulse->vote;
    if (vote->index == 0 || vote->fingerprint != 0) {
        return;
    }
    vote->fingerprint = fingerprint_at(replica, vote->index);
    if (vote->fingerprint != 0) {
        pulse_send(replica);
    }
}

/* Handles the leader's news of a ballot: votes, and marks this node as outvoted if another
 * fingerprint has won. The node does this comparison itself, because its state may no longer be the
 * one that the leader knows of. */
static void ballot_take(struct replica *replica, uint64_t index, uint64_t winner)
{
    struct agreement_sample *vote = &replica->pulse->vote;
    if (vote->index != index) {
        *vote = (struct agreement_sample){.index = index};
    }
    vote_cast(replica);
    if (winner != 0 && vote->fingerprint != 0 && vote->fingerprint != winner) {
        log_state_verdict(replica, replica->identity.name, true);
        agreement_outvote(replica, index);
    }
}

/* ---- Entry points, for the leader and the other members ---- */

void pulse_receive(struct replica *replica, const struct messages_frame *frame)
{
    if (frame->from == replica->identity.raft_id) {
        return;
    }
    const size_t n_words = frame->bytes / 8;
    if (frame->kind == MESSAGES_PULSE && n_words >= PULSE_WORDS &&
        driver_is_leader(&replica->driver)) {
        pulse_answer(replica, frame->from, frame->run, frame->number, frame->payload);
    }
    if (frame->kind != MESSAGES_ECHO || n_words < ECHO_WORDS ||
        frame->from != replica->pulse->leader) {
        return;
    }
    if (frame->run == replica->run) {
        echo_take(replica, frame->number, frame->payload);
    }
    ballot_take(replica, word_at(frame->payload, ECHO_BALLOT),
                word_at(frame->payload, ECHO_WINNER));
}

uint64_t pulse_read_fingerprint(const struct replica *replica, uint64_t index)
{
    return agreement_fingerprint_at(replica->agreement, index);
}

bool pulse_is_unheard(const struct replica *replica, raft_id leader)
{
    const struct pulse *pulse = replica->pulse;
    if (leader == 0 || leader == replica->identity.raft_id) {
        return false;
    }
    /* A node that has had no echo from this leader yet counts as unheard only if it has caught up
     * with the log since its start. Before that, it reports itself as not ready anyway. */
    return pulse->unheard || ((pulse->leader != leader || !pulse->is_answered) &&
                              atomic_load(&replica->catch_up->current_ms) != 0);
}

/* Whether this node has finished a flush for which the leader's next large delete may wait. */
static bool has_flush_to_tell(const struct replica *replica)
{
    const uint64_t told_index = replica->pulse->told_flushed_index;
    return told_index < replica->pacer->flush_index &&
           told_index < atomic_load(&replica->truncation->durable_index);
}

void pulse_follow(struct replica *replica)
{
    struct pulse *pulse = replica->pulse;
    const raft_id leader = leadership_leader(replica);
    const bool follows = leader != 0 && leader != replica->identity.raft_id;
    if (leader == pulse->leader) {
        const bool is_disputed = !agreement_holds(replica->agreement);
        if (follows && ((is_disputed && !pulse->has_told_dispute) || has_flush_to_tell(replica))) {
            pulse_send(replica);
        }
        pulse->has_told_dispute = is_disputed;
        vote_cast(replica);
        return;
    }
    pulse->leader = leader;
    pulse->turns = pulse->turns_unanswered = 0;
    pulse->clock.is_known = false;
    pulse->census.n = 0;
    pulse->census.ballot_index = 0;
    pulse->vote = (struct agreement_sample){0};
    pulse->is_answered = pulse->leader_in_wrong_cluster = false;
    if (follows) {
        pulse_send(replica);
    } else if (leader != 0) {
        /* This node is the new leader. Begin its table of reports now, so that the members' first
         * pulses are entered. They arrive before its first commit. */
        leader_judge(replica);
    }
}

void pulse_turn(struct replica *replica)
{
    struct pulse *pulse = replica->pulse;
    pulse_follow(replica);
    const raft_id leader = pulse->leader;
    if (leader == 0) {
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
    if (is_due || !pulse->is_answered || !agreement_holds(replica->agreement)) {
        pulse_send(replica);
    }
}
