/* Compares the members' clocks and states, and checks that the leader hears each member.
 * status_report.h has the messages.
 *
 * 1. Each member regularly sends the leader a report with its clock offset and its state hash.
 * 2. The leader enters it into its table of reports (census.h), and responds with a reply. The
 *    reply has the "verdicts": whether that clock and that state differ from the majority's.
 * 3. If a state differs from the leader's, the leader opens a "ballot". All members vote with the
 *    fingerprint of their state at one log index.
 * 4. A node whose fingerprint loses the ballot stops (agreement.h).
 *
 * A member that gets no reply reports itself as unheard. Timeouts count calls of
 * status_report_turn, not time, so that a pause of this process is not blamed on the network.
 */
#include "cluster/replica/health/status_report.h"

#include "base/bytes.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/messages/member_request.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/pacer.h"

#include "base/clock.h"
#include "runtime/log.h"

#include <stdlib.h>

#define INTERVAL_MS_MAX  500
#define UNHEARD_TIMEOUTS 3
/* A node changes its verdict only after this many contradicting replies in a row. After a jump of a
 * clock, or under a new leader, the members report one by one, and the majority is wrong for a
 * while. */
#define DOUBTS_MAX 4
/* The bound for times received from peers. It is far beyond any real clock, and sums of such times
 * do not overflow. */
#define TIME_MS_MAX (INT64_C(1) << 56)

/* The flags of reports and replies. FLAG_DIFFERS: the member's state differs from that of most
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
    REPORT_FLAGS,
    REPORT_AHEAD,
    REPORT_ERROR,
    REPORT_POSITION,
    REPORT_MARK = REPORT_POSITION + 3,
    REPORT_VOTE = REPORT_MARK + 3,
    REPORT_FLUSHED = REPORT_VOTE + 2,
    REPORT_WORDS
};
enum { REPLY_FLAGS, REPLY_WALL, REPLY_SKEW, REPLY_BALLOT, REPLY_WINNER, REPLY_WORDS };

/* ---- Encoding and decoding the 64-bit words of reports and replies ---- */

static void reply_send(struct replica *replica, raft_id to, uint64_t run, uint64_t number,
                       const uint64_t reply[static REPLY_WORDS])
{
    (void)messages_words_send(
        &replica->driver, (struct messages_envelope){MESSAGES_STATUS_REPLY, to, run, number, NULL},
        reply, REPLY_WORDS, NULL, 0);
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
    struct status_reports *reports = replica->reports;
    const bool contradicts = is_skewed(skew_ms) != is_skewed(reports->clock_skew_ms);
    if (is_overruled(&reports->clock_doubts, contradicts)) {
        log_clock_verdict(replica->identity.name, is_skewed(skew_ms), skew_ms);
    }
    if (reports->clock_doubts == 0) {
        reports->clock_skew_ms = skew_ms;
    }
}

static void state_judge(struct replica *replica, bool differs)
{
    struct status_reports *reports = replica->reports;
    if (is_overruled(&reports->state_doubts, differs != reports->state_differs)) {
        reports->state_differs = differs;
        log_state_verdict(replica, replica->identity.name, differs);
    }
}

static void unheard_set(struct replica *replica, bool unheard)
{
    if (unheard != replica->reports->unheard) {
        log_at(unheard ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO,
               unheard ? "the leader does not hear this node" : "the leader hears this node again",
               LOG_TEXT("leader", replica_member_name(replica, replica->reports->leader)));
    }
    replica->reports->unheard = unheard;
}

/* ---- Remembering this node's state hashes at earlier log indexes ---- */

static struct tiers_position *mark_before(struct status_reports *reports, uint64_t index)
{
    return &reports->marks[index / STATUS_REPORT_MARK_ENTRIES % STATUS_REPORT_MARKS];
}

void status_report_mark(struct replica *replica)
{
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    *mark_before(replica->reports, position.index) = position;
}

/* Returns the fingerprint of this node's state at `index`, or 0 if it is not known. */
static uint64_t fingerprint_at(struct replica *replica, uint64_t index)
{
    const struct tiers_position *mark = mark_before(replica->reports, index);
    return index != 0 && mark->index == index
               ? agreement_fingerprint(mark->revision, mark->state_hash)
               : agreement_fingerprint_at(replica->agreement, index);
}

static struct agreement_sample sample_at(const unsigned char *frame, size_t i)
{
    return (struct agreement_sample){
        word_at(frame, i), agreement_fingerprint(word_at(frame, i + 1), word_at(frame, i + 2))};
}

/* ---- On the leader: evaluating reports and sending replies ---- */

static void roles_count(struct replica *replica)
{
    struct census *census = &replica->reports->census;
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
    const uint64_t reply[REPLY_WORDS] = {
        [REPLY_BALLOT] = replica->reports->census.ballot_index, [REPLY_WINNER] = winner};
    reply_send(replica, to, 0, 0, reply);
}

/* Evaluates the reported states. Decides whether the leader's state is disputed, and notifies each
 * node that has lost the ballot. Returns the winning fingerprint, or 0. */
static uint64_t ballot_count(struct replica *replica)
{
    struct census *census = &replica->reports->census;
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
    struct census *census = &replica->reports->census;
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

/* Enters a member's report into that member's row in the leader's table of reports, and writes the
 * verdicts into the reply. */
static void member_judge(struct replica *replica, struct census_row *row,
                         const unsigned char *frame, uint64_t reply[static REPLY_WORDS])
{
    const struct census *census = &replica->reports->census;
    const uint64_t flags = word_at(frame, REPORT_FLAGS);
    row->clock = (struct census_clock){.is_known = (flags & FLAG_HAS_CLOCK) != 0,
                                       .ahead_ms = time_at(frame, REPORT_AHEAD),
                                       .error_ms = llabs(time_at(frame, REPORT_ERROR))};
    if (row->clock.is_known) {
        const int64_t skew_ms = census_skew_ms(census, row);
        if (row->is_skewed != ((flags & FLAG_SKEWED) != 0)) {
            row->is_skewed = !row->is_skewed;
            log_clock_verdict(replica_member_name(replica, row->raft_id), row->is_skewed, skew_ms);
        }
        reply[REPLY_FLAGS] |= FLAG_HAS_CLOCK;
        reply[REPLY_SKEW] = (uint64_t)skew_ms;
    }
    if (row->differs != ((flags & FLAG_DIFFERS) != 0)) {
        row->differs = !row->differs;
        log_state_verdict(replica, replica_member_name(replica, row->raft_id), row->differs);
    }
    bool is_unlike = sample_take(replica, row, sample_at(frame, REPORT_POSITION));
    row->flushed_index = word_at(frame, REPORT_FLUSHED);
    const struct agreement_sample vote = {word_at(frame, REPORT_VOTE),
                                          word_at(frame, REPORT_VOTE + 1)};
    is_unlike |= sample_take(replica, row, vote);
    is_unlike |= sample_take(replica, row, sample_at(frame, REPORT_MARK));
    reply[REPLY_FLAGS] |= is_unlike ? FLAG_UNLIKE : 0;
    reply[REPLY_BALLOT] = census->ballot_index;
    reply[REPLY_WINNER] = ballot_count(replica);
    if (row->state != CENSUS_NOT_COMPARED) {
        reply[REPLY_FLAGS] |= FLAG_COMPARED | (census_differs(census, row) ? FLAG_DIFFERS : 0);
    }
}

static void report_answer(struct replica *replica, raft_id from, uint64_t run, uint64_t number,
                          const unsigned char *frame)
{
    struct status_reports *reports = replica->reports;
    uint64_t reply[REPLY_WORDS] = {[REPLY_WALL] = clock_wall_ms()};
    /* Add members only after leader_judge has added the leader, whose row must come first. */
    if (reports->census.n > 0 && driver_server_find(&replica->driver, from) != NULL) {
        struct census_row *row = census_row(&reports->census, from, replica_now_ms(replica));
        if (row != NULL) {
            member_judge(replica, row, frame, reply);
        }
    }
    if ((word_at(frame, REPORT_FLAGS) & FLAG_HAS_CLOCK) == 0) {
        /* The member has had no reply yet, so send it the cluster's time. */
        timekeeper_tell(replica, from);
    }
    if (atomic_load(&replica->status.in_wrong_cluster)) {
        reply[REPLY_FLAGS] |= FLAG_WRONG_CLUSTER;
    }
    reply_send(replica, from, run, number, reply);
}

/* Updates the leader's own row in its table of reports, drops the rows of silent members, and
 * judges the leader's clock and state against the other rows. */
static void leader_judge(struct replica *replica)
{
    struct status_reports *reports = replica->reports;
    struct census *census = &reports->census;
    const uint64_t now_ms = replica_now_ms(replica);
    (void)census_row(census, reports->leader, now_ms);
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
    own->is_skewed = is_skewed(reports->clock_skew_ms);
    own->state = CENSUS_LIKE_LEADER;
    own->differs = reports->state_differs;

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

/* ---- On the other members: sending reports and handling replies ---- */

static void report_send(struct replica *replica)
{
    struct status_reports *reports = replica->reports;
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    const struct tiers_position *mark = mark_before(reports, position.index);
    const uint64_t flags = (reports->clock.is_known ? FLAG_HAS_CLOCK : 0) |
                           (is_skewed(reports->clock_skew_ms) ? FLAG_SKEWED : 0) |
                           (reports->state_differs ? FLAG_DIFFERS : 0);
    reports->told_flushed_index = atomic_load(&replica->truncation->durable_index);
    const uint64_t words[REPORT_WORDS] = {flags,
                                          (uint64_t)reports->clock.ahead_ms,
                                          (uint64_t)reports->clock.error_ms,
                                          position.index,
                                          position.revision,
                                          position.state_hash,
                                          mark->index,
                                          mark->revision,
                                          mark->state_hash,
                                          reports->vote.index,
                                          reports->vote.fingerprint,
                                          reports->told_flushed_index};
    member_request_send(
        replica, reports->leader,
        (struct member_message){MESSAGES_STATUS_REPORT, clock_now_ms(), words, REPORT_WORDS});
}

static void reply_take(struct replica *replica, uint64_t sent_ms, const unsigned char *frame)
{
    struct status_reports *reports = replica->reports;
    const uint64_t flags = word_at(frame, REPLY_FLAGS);
    const int64_t way_ms = (int64_t)((clock_now_ms() - sent_ms) / 2) % TIME_MS_MAX;
    reports->clock = (struct census_clock){.is_known = true,
                                           .ahead_ms = (int64_t)clock_wall_ms() - way_ms -
                                                       time_at(frame, REPLY_WALL),
                                           .error_ms = way_ms + 1};
    driver_set_round_trip(&replica->driver, 2 * (uint64_t)way_ms);
    reports->turns_unanswered = 0;
    reports->leader_in_wrong_cluster = (flags & FLAG_WRONG_CLUSTER) != 0;
    unheard_set(replica, false);
    if (!reports->is_answered) {
        reports->is_answered = true;
        status_publish(replica);
    }
    if ((flags & FLAG_HAS_CLOCK) != 0) {
        clock_judge(replica, time_at(frame, REPLY_SKEW));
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
    struct agreement_sample *vote = &replica->reports->vote;
    if (vote->index == 0 || vote->fingerprint != 0) {
        return;
    }
    vote->fingerprint = fingerprint_at(replica, vote->index);
    if (vote->fingerprint != 0) {
        report_send(replica);
    }
}

/* Handles the leader's news of a ballot: votes, and marks this node as outvoted if another
 * fingerprint has won. The node does this comparison itself, because its state may no longer be the
 * one that the leader knows of. */
static void ballot_take(struct replica *replica, uint64_t index, uint64_t winner)
{
    struct agreement_sample *vote = &replica->reports->vote;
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

void status_report_receive(struct replica *replica, const struct messages_frame *frame)
{
    if (frame->from == replica->identity.raft_id) {
        return;
    }
    const size_t n_words = frame->bytes / 8;
    if (frame->kind == MESSAGES_STATUS_REPORT && n_words >= REPORT_WORDS &&
        driver_is_leader(&replica->driver)) {
        report_answer(replica, frame->from, frame->run, frame->number, frame->payload);
    }
    if (frame->kind != MESSAGES_STATUS_REPLY || n_words < REPLY_WORDS ||
        frame->from != replica->reports->leader) {
        return;
    }
    if (frame->run == replica->run) {
        reply_take(replica, frame->number, frame->payload);
    }
    ballot_take(replica, word_at(frame->payload, REPLY_BALLOT),
                word_at(frame->payload, REPLY_WINNER));
}

uint64_t status_report_read_fingerprint(const struct replica *replica, uint64_t index)
{
    return agreement_fingerprint_at(replica->agreement, index);
}

bool status_report_is_unheard(const struct replica *replica, raft_id leader)
{
    const struct status_reports *reports = replica->reports;
    if (leader == 0 || leader == replica->identity.raft_id) {
        return false;
    }
    /* A node that has had no reply from this leader yet counts as unheard only if it has caught up
     * with the log since its start. Before that, it reports itself as not ready anyway. */
    return reports->unheard || ((reports->leader != leader || !reports->is_answered) &&
                                atomic_load(&replica->catch_up->current_ms) != 0);
}

/* Whether this node has finished a flush for which the leader's next large delete may wait. */
static bool has_flush_to_tell(const struct replica *replica)
{
    const uint64_t told_index = replica->reports->told_flushed_index;
    return told_index < replica->pacer->flush_index &&
           told_index < atomic_load(&replica->truncation->durable_index);
}

void status_report_follow(struct replica *replica)
{
    struct status_reports *reports = replica->reports;
    const raft_id leader = leadership_leader(replica);
    const bool follows = leader != 0 && leader != replica->identity.raft_id;
    if (leader == reports->leader) {
        const bool is_disputed = !agreement_holds(replica->agreement);
        if (follows &&
            ((is_disputed && !reports->has_told_dispute) || has_flush_to_tell(replica))) {
            report_send(replica);
        }
        reports->has_told_dispute = is_disputed;
        vote_cast(replica);
        return;
    }
    reports->leader = leader;
    reports->turns = reports->turns_unanswered = 0;
    reports->clock.is_known = false;
    reports->census.n = 0;
    reports->census.ballot_index = 0;
    reports->vote = (struct agreement_sample){0};
    reports->is_answered = reports->leader_in_wrong_cluster = false;
    if (follows) {
        report_send(replica);
    } else if (leader != 0) {
        /* This node is the new leader. Begin its table of reports now, so that the members' first
         * reports are entered. They arrive before its first commit. */
        leader_judge(replica);
    }
}

void status_report_turn(struct replica *replica)
{
    struct status_reports *reports = replica->reports;
    status_report_follow(replica);
    const raft_id leader = reports->leader;
    if (leader == 0) {
        return;
    }
    const uint64_t timeout_ms = replica->options.election_timeout_ms;
    const uint64_t interval_ms = timeout_ms < INTERVAL_MS_MAX ? timeout_ms : INTERVAL_MS_MAX;
    const bool is_due = reports->turns++ % ((interval_ms - 1) / REPLICA_HOUSEKEEPING_MS + 1) == 0;
    if (leader == replica->identity.raft_id) {
        unheard_set(replica, false);
        if (is_due) {
            leader_judge(replica);
        }
        return;
    }
    if (reports->turns_unanswered * REPLICA_HOUSEKEEPING_MS >= UNHEARD_TIMEOUTS * timeout_ms) {
        unheard_set(replica, true);
    }
    reports->turns_unanswered += is_due || reports->turns_unanswered > 0;
    if (is_due || !reports->is_answered || !agreement_holds(replica->agreement)) {
        report_send(replica);
    }
}
