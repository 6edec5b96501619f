/* Exchanges the cluster's time between the leader and the members, and records it in the log. Such
 * a record, a COMMAND_CLOCK, is called a "note". timekeeper.h explains the design.
 *
 * A frame's number is the leader's monotonic clock at the time of the request. The payload is
 * little-endian:
 *
 *   u64   the cluster's time; 0: the sender does not know it
 *   u64   only in an answer: the sender's wall clock
 */
#include "cluster/replica/lease/timekeeper.h"

#include "base/bytes.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/token_expiry.h"
#include "cluster/replica/messages/member_request.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "base/clock.h"
#include "runtime/expiry_time.h"
#include "runtime/log.h"
#include "state/command/codec.h"

#include <stdlib.h>

#define QUESTION_BYTES  8
#define ANSWER_BYTES    16
#define TELL_EVERY_MS   1000
#define ANSWER_LASTS_MS (3 * TELL_EVERY_MS)
#define NOTE_AGAIN_MS   1000
#define READING_MS      10
#define READING_TRIES   8
/* How often the time is written to the Raft log while keys have a TTL. If all nodes restart with
 * wall clocks that are behind, the cluster continues from the last written time. */
#define NOTE_EVERY_MS 60000
/* How often it is written otherwise. These notes prove to the history that an idle store had no
 * change, after the entry of its last change was dropped (history/query/instant.h). */
#define NOTE_IDLE_EVERY_MS 3600000
/* A history with a short age limit needs this many notes within it. */
#define NOTES_PER_HISTORY_AGE 4

/* Returns the machine's monotonic time. CLOCK_BOOTTIME also counts while the machine is suspended.
 */
static uint64_t machine_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Reads the monotonic clock and the wall clock together. Retries if the thread was delayed between
 * the two reads, because the delay would look like a jump of the wall clock. */
static struct expiry_reading clocks_read(void)
{
    struct expiry_reading now;
    unsigned tries = 0;
    do {
        now.machine_ms = machine_now_ms();
        now.wall_ms = clock_wall_ms();
    } while (machine_now_ms() - now.machine_ms > READING_MS && ++tries < READING_TRIES);
    return now;
}

/* Returns an id for this boot of this machine, or 0 if it is unknown. The Raft id is mixed in,
 * because clones of a virtual machine share their boot id but not their clocks. */
static uint64_t machine_of(const struct replica *replica)
{
    const uint64_t boot_id = replica->options.boot_id;
    return boot_id != 0 ? (boot_id ^ replica->identity.raft_id) | 2 : 0;
}

/* Returns the cluster's time, or 0 if this node does not know it. */
static uint64_t time_of(struct replica *replica, struct expiry_reading now)
{
    struct expiry_clock *clock = &replica->timekeeper->clock;
    expiry_clock_recall(clock, now, state_clock(replica->state), machine_of(replica));
    return clock->runs ? expiry_clock_now(clock, now) : 0;
}

void timekeeper_publish(struct replica *replica)
{
    const struct state_clock *note = state_clock(replica->state);
    const uint64_t time_ms = time_of(replica, clocks_read());
    const uint64_t reached_ms = time_ms != 0 ? time_ms : note->time_ms;
    expiry_time_unix_ahead_set(note->unix_ahead_ms);
    expiry_time_now_set(time_ms);
    expiry_time_reached_set(note->time_ms != 0 ? reached_ms + (uint64_t)note->unix_ahead_ms
                                               : UINT64_MAX);
}

uint64_t timekeeper_unix_ms(struct replica *replica)
{
    const struct expiry_reading now = clocks_read();
    const uint64_t time_ms = time_of(replica, now);
    if (time_ms == 0) {
        return now.wall_ms;
    }
    return time_ms + (uint64_t)state_clock(replica->state)->unix_ahead_ms;
}

/* ---- Sending the time to the members, and receiving their answers ---- */

static void answer_send(struct driver *driver, const struct messages_frame *question,
                        uint64_t time_ms)
{
    const uint64_t words[] = {time_ms, clock_wall_ms()};
    (void)messages_words_send(driver, messages_reply(question, MESSAGES_CLOCK), words, 2, NULL, 0);
}

void timekeeper_answer_bare(struct driver *driver, const struct messages_frame *frame)
{
    if (frame->bytes == QUESTION_BYTES) {
        answer_send(driver, frame, 0);
    }
}

static bool has_data(struct replica *, const struct raft_server *server)
{
    return server->role != RAFT_SPARE;
}

static void members_tell(struct replica *replica, struct expiry_reading now)
{
    const uint64_t time_ms = time_of(replica, clocks_read());
    member_request_send_all(
        replica, (struct member_message){MESSAGES_CLOCK, now.machine_ms, &time_ms, 1}, has_data);
}

void timekeeper_tell(struct replica *replica, raft_id member)
{
    if (timekeeper_is_ready(replica)) {
        const uint64_t time_ms = time_of(replica, clocks_read());
        member_request_send(replica, member,
                            (struct member_message){MESSAGES_CLOCK, machine_now_ms(), &time_ms, 1});
    }
}

/* Returns the slot with the member's last answer. If there is none, returns the oldest slot for
 * reuse. */
static struct timekeeper_answer *find_answer_slot(struct timekeeper *timekeeper, raft_id from)
{
    struct timekeeper_answer *place = timekeeper->answers;
    for (size_t i = 1; i < STATE_MEMBERS_MAX && place->from != from; i++) {
        struct timekeeper_answer *answer = &timekeeper->answers[i];
        place = answer->from == from || answer->heard_ms < place->heard_ms ? answer : place;
    }
    return place;
}

void timekeeper_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct timekeeper *timekeeper = replica->timekeeper;
    const struct expiry_reading now = clocks_read();
    const uint64_t time_ms =
        frame->bytes >= QUESTION_BYTES ? bytes_little_endian_get(frame->payload, 8) : 0;
    if (frame->bytes == QUESTION_BYTES && frame->term >= replica->driver.raft.current_term) {
        if (time_ms != 0) {
            expiry_clock_told(&timekeeper->clock, now, frame->term, time_ms);
        }
        answer_send(&replica->driver, frame, time_of(replica, clocks_read()));
    } else if (frame->bytes == ANSWER_BYTES && frame->run == replica->run) {
        const uint64_t wall_ms = bytes_little_endian_get(frame->payload + 8, 8);
        *find_answer_slot(timekeeper, frame->from) = (struct timekeeper_answer){
            frame->from,
            replica_now_ms(replica),
            {(int64_t)(wall_ms - now.machine_ms), (int64_t)(wall_ms - frame->number)}};
        if (time_ms != 0 && !timekeeper->clock.runs) {
            expiry_clock_set(&timekeeper->clock, now, time_ms);
        }
        if (!timekeeper->has_begun) {
            timekeeper->turn_ms = 0;
        }
    }
}

/* ---- On the leader: starting the clock, and recording the time in the log ---- */

struct voters {
    /* n counts all voters, including this node. n_witnesses counts the other voters that have
     * recently reported their wall clock. */
    size_t n, n_witnesses;
    struct expiry_witness witnesses[STATE_MEMBERS_MAX];
};

static void voters_find(struct replica *replica, struct voters *ret_voters)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    *ret_voters = (struct voters){.n = 1};
    for (unsigned i = 0; i < configuration->n && ret_voters->n < STATE_MEMBERS_MAX; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->role != RAFT_VOTER || server->id == replica->identity.raft_id) {
            continue;
        }
        const struct timekeeper_answer *answer = find_answer_slot(replica->timekeeper, server->id);
        ret_voters->n++;
        if (answer->from == server->id &&
            replica_now_ms(replica) - answer->heard_ms <= ANSWER_LASTS_MS) {
            ret_voters->witnesses[ret_voters->n_witnesses++] = answer->wall;
        }
    }
}

/* Starts the clock for this leader's term, if the node knows the time or has enough wall clocks to
 * estimate it. If it has neither, a later call tries again. */
static void start_leader_clock(struct replica *replica, struct expiry_reading now,
                               const struct voters *voters)
{
    struct timekeeper *timekeeper = replica->timekeeper;
    const size_t n_heard = voters->n_witnesses + 1;
    const bool has_waited =
        replica_now_ms(replica) - timekeeper->term_ms >= replica->options.election_timeout_ms;
    const bool knows_time = time_of(replica, now) != 0;
    if (knows_time || n_heard == voters->n || (has_waited && 2 * n_heard > voters->n)) {
        const struct state_clock *note = state_clock(replica->state);
        expiry_clock_lead(&timekeeper->clock, now, note, voters->witnesses, voters->n_witnesses);
        if (!knows_time && note->time_ms != 0) {
            log_info("no member has kept the time: the voters' wall clocks tell how much has "
                     "passed for keys with a "
                     "time to live",
                     LOG_U64("passed_s", (timekeeper_now(replica).time_ms - note->time_ms) / 1000));
        }
        timekeeper->has_begun = true;
        timekeeper->tell_ms = 0;
    }
}

static raft_index note_propose(struct replica *replica, struct expiry_reading now, uint64_t time_ms,
                               int64_t unix_ahead_ms)
{
    const uint64_t machine = machine_of(replica);
    unsigned char id[COMMAND_ID_BYTES];
    command_id_encode(machine != 0 ? machine : 1, id);
    const struct command_op op = {.type = COMMAND_OP_PUT,
                                  .key = id,
                                  .key_len = sizeof(id),
                                  .flags = time_ms,
                                  .expires_ms = now.machine_ms};
    const size_t bytes = command_size(COMMAND_CLOCK, &op, 1);
    void *command = malloc(bytes);
    if (command != NULL) {
        command_encode(COMMAND_CLOCK, &op, 1, time_ms + (uint64_t)unix_ahead_ms, command);
    }
    return write_own(replica, command, bytes);
}

static uint64_t note_every_ms(const struct replica *replica, bool has_ttl)
{
    const uint64_t usual_ms = has_ttl ? NOTE_EVERY_MS : NOTE_IDLE_EVERY_MS;
    const uint64_t needed_ms = replica->options.history_age_ms / NOTES_PER_HISTORY_AGE;
    return needed_ms != 0 && needed_ms < usual_ms ? needed_ms : usual_ms;
}

/* Proposes a COMMAND_CLOCK if the offset to Unix time must change, or if the last note is old or
 * from another machine. Only one is in flight at a time. */
static void note_if_due(struct replica *replica, struct expiry_reading now,
                        const struct voters *voters)
{
    struct timekeeper *timekeeper = replica->timekeeper;
    struct expiry_clock *clock = &timekeeper->clock;
    const struct state_clock *note = state_clock(replica->state);
    const uint64_t time_ms = expiry_clock_now(clock, now), machine = machine_of(replica);
    const int64_t ahead_ms =
        expiry_clock_unix_ahead(clock, now, voters->witnesses, voters->n_witnesses, voters->n);
    const uint64_t expires_ms = state_expires_first_ms(replica->state);
    const uint64_t every_ms = note_every_ms(replica, expires_ms != UINT64_MAX);
    const uint64_t imported = state_import(replica->state)->ended;
    const bool is_old = time_ms >= note->time_ms + every_ms && expires_ms > time_ms;
    if (replica->driver.applied < timekeeper->noting ||
        replica_now_ms(replica) < timekeeper->note_ms ||
        !(ahead_ms != note->unix_ahead_ms || ahead_ms != clock->unix_ahead_ms || is_old ||
          imported != timekeeper->imported || (machine != 0 && machine != note->machine))) {
        return;
    }
    if (ahead_ms != clock->unix_ahead_ms) {
        log_info("most voters' clocks differ from the cluster's time of day: it follows them, and "
                 "keys keep their time to live",
                 LOG_I64("step_ms", ahead_ms - clock->unix_ahead_ms));
    }
    expiry_clock_set(clock, now, time_ms);
    timekeeper->imported = imported;
    timekeeper->note_ms = replica_now_ms(replica) + NOTE_AGAIN_MS;
    timekeeper->noting = note_propose(replica, now, time_ms, ahead_ms);
}

/* Does the leader's periodic work: starts its clock, sends the time to the members, and logs the
 * time when that is due. */
static void leader_turn(struct replica *replica)
{
    struct timekeeper *timekeeper = replica->timekeeper;
    const struct expiry_reading now = clocks_read();
    struct voters voters;
    voters_find(replica, &voters);
    if (!timekeeper->has_begun) {
        start_leader_clock(replica, now, &voters);
    }
    if (replica_now_ms(replica) >= timekeeper->tell_ms) {
        timekeeper->tell_ms = replica_now_ms(replica) +
                              (timekeeper->has_begun ? TELL_EVERY_MS : REPLICA_HOUSEKEEPING_MS);
        members_tell(replica, now);
    }
    if (timekeeper->has_begun) {
        note_if_due(replica, now, &voters);
    }
    if (timekeeper->has_begun && replica->driver.applied >= timekeeper->removing) {
        timekeeper->removing = token_expiry_propose(replica, timekeeper_now(replica).time_ms);
    }
}

void timekeeper_turn(struct replica *replica)
{
    struct timekeeper *timekeeper = replica->timekeeper;
    const uint64_t now_ms = replica_now_ms(replica);
    if (timekeeper->term != replica->driver.raft.current_term &&
        leadership_is_established(replica)) {
        timekeeper->term = replica->driver.raft.current_term;
        timekeeper->has_begun = false;
        timekeeper->term_ms = now_ms;
        timekeeper->tell_ms = timekeeper->note_ms = 0;
        timekeeper->noting = timekeeper->removing = 0;
    } else if (now_ms < timekeeper->turn_ms) {
        return;
    }
    timekeeper->turn_ms = now_ms + REPLICA_HOUSEKEEPING_MS;
    if (leadership_is_established(replica)) {
        leader_turn(replica);
    }
    timekeeper_publish(replica);
}

/* ---- Putting timestamps on commands ---- */

bool timekeeper_is_ready(const struct replica *replica)
{
    return replica->timekeeper->has_begun &&
           replica->timekeeper->term == replica->driver.raft.current_term;
}

struct timekeeper_time timekeeper_now(const struct replica *replica)
{
    const struct expiry_clock *clock = &replica->timekeeper->clock;
    const uint64_t time_ms = expiry_clock_now(clock, clocks_read());
    return (struct timekeeper_time){time_ms, time_ms + (uint64_t)clock->unix_ahead_ms};
}

void timekeeper_stamp(struct timekeeper *timekeeper, struct timekeeper_time *time, void *command,
                      size_t bytes)
{
    struct command_view note;
    struct command_op op;
    if (*(const unsigned char *)command != COMMAND_CLOCK) {
        command_time_set(command, time->unix_ms, time->time_ms);
    } else if (command_decode(command, bytes, &note) == 0) {
        command_view_next(&note, &op);
        timekeeper->clock.unix_ahead_ms = (int64_t)(note.time_ms - op.flags);
        time->unix_ms = time->time_ms + (uint64_t)timekeeper->clock.unix_ahead_ms;
    }
}
