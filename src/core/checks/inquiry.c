/* The leader's side of an inquiry, in which the other voters run a health check that fails on the
 * leader.
 *
 * Each other voter has a "seat": its index in the arrays of voters and of votes. inquiries_turn()
 * sends each voter one question that lists the open inquiries. inquiries_take() records the votes
 * in the answer. inquiry_judge() then decides by the rules in inquiry.h. A question that fails is
 * sent again by a later inquiries_turn().
 */
#include "core/checks/inquiry.h"

#include "base/number.h"
#include "core/checks/report.h"

#include <stdlib.h>
#include <string.h>

/* How long to wait for a silent voter. This leaves time to send a lost question once more. */
#define SILENCE_MS 3000
#define GRACE_MS   2000
/* A voter may not have applied the check's registration yet. After a voter has answered "unknown
 * check" this many times in one inquiry, the voter counts as abstaining. */
#define UNKNOWN_MAX 30

/* ---- Keeping the list of the other voters ---- */

/* Returns the seat of the voter with this Raft id, or n_seats if it has none. */
static size_t seat_find(const struct inquiries *inquiries, uint64_t raft_id)
{
    size_t seat = 0;
    while (seat < inquiries->n_seats && inquiries->seats[seat].raft_id != raft_id) {
        seat++;
    }
    return seat;
}

const char *inquiries_voter_name(const struct inquiries *inquiries, uint64_t raft_id)
{
    const size_t seat = seat_find(inquiries, raft_id);
    return seat < inquiries->n_seats ? inquiries->seats[seat].name : "";
}

static void seat_votes_set(struct inquiries *inquiries, size_t seat, enum witness_vote vote)
{
    for (struct inquiry *inquiry = inquiries->first; inquiry != NULL; inquiry = inquiry->next) {
        inquiry->seats[seat].vote = vote;
    }
}

/* Updates the seats from the current member list, at most once for each value of `now_ms`. If a
 * voter moves to another seat, its votes are reset and it is asked again. */
static void update_seats(struct inquiries *inquiries)
{
    struct replica_status status;
    size_t n = 0;
    if (inquiries->seated_ms == inquiries->now_ms) {
        return;
    }
    inquiries->seated_ms = inquiries->now_ms;
    replica_status(inquiries->replica, &status);
    inquiries->run = (json_int_t)(status.run >> 1);
    for (size_t i = 0; i < status.n_members; i++) {
        const struct replica_member *member = &status.members[i];
        if (member->role != REPLICA_MEMBER_VOTER ||
            member->raft_id == replica_raft_id(inquiries->replica)) {
            continue;
        }
        struct inquiry_seat *seat = &inquiries->seats[n];
        if (n >= inquiries->n_seats || seat->raft_id != member->raft_id) {
            *seat =
                (struct inquiry_seat){.raft_id = member->raft_id, .answered_ms = inquiries->now_ms};
            seat_votes_set(inquiries, n, WITNESS_UNKNOWN);
        }
        memcpy(seat->name, member->name, sizeof(seat->name));
        seat->answers = member->answers;
        n++;
    }
    inquiries->n_seats = n;
}

static bool seat_is_down(const struct inquiries *inquiries, size_t seat)
{
    return !inquiries->seats[seat].answers &&
           inquiries->now_ms >= inquiries->listens_ms + SILENCE_MS;
}

/* ---- Opening, closing and deciding one inquiry ---- */

void inquiry_open(struct inquiries *inquiries, struct inquiry *inquiry,
                  const struct catalog_item *check)
{
    if (inquiry->check != NULL) {
        return;
    }
    update_seats(inquiries);
    *inquiry = (struct inquiry){.check = catalog_shared_retain(check),
                                .result = CATALOG_CRITICAL,
                                .voter = inquiry->voter,
                                .previous = inquiries->last,
                                .ticket = ++inquiries->ticket,
                                .opened_ms = inquiries->now_ms};
    *(inquiries->last != NULL ? &inquiries->last->next : &inquiries->first) = inquiry;
    inquiries->last = inquiry;
}

void inquiry_close(struct inquiries *inquiries, struct inquiry *inquiry)
{
    if (inquiry->check != NULL) {
        *(inquiry->previous != NULL ? &inquiry->previous->next : &inquiries->first) = inquiry->next;
        *(inquiry->next != NULL ? &inquiry->next->previous : &inquiries->last) = inquiry->previous;
        catalog_shared_release(inquiry->check);
        free(inquiry->cause);
        *inquiry = (struct inquiry){.voter = inquiry->voter};
    }
}

static bool vote_is_open(const struct inquiry *inquiry, size_t seat)
{
    return inquiry->result == CATALOG_CRITICAL && inquiry->seats[seat].vote <= WITNESS_TAKEN;
}

enum inquiry_verdict inquiry_judge(const struct inquiries *inquiries, struct inquiry *inquiry,
                                   bool has_failed)
{
    const uint64_t now_ms = inquiries->now_ms;
    if (inquiry->result != CATALOG_CRITICAL) {
        return INQUIRY_REACHED;
    }
    inquiry->n_failures = 0;
    for (size_t i = 0; i < inquiries->n_seats; i++) {
        inquiry->n_failures += inquiry->seats[i].vote == WITNESS_CRITICAL;
    }
    if (inquiry->majority_ms == 0 &&
        2 * (inquiry->n_failures + has_failed) > inquiries->n_seats + 1) {
        inquiry->majority_ms = now_ms;
    }
    const bool is_grace_over =
        inquiry->majority_ms != 0 &&
        now_ms >= number_max(inquiry->majority_ms, inquiries->listens_ms) + GRACE_MS;
    for (size_t i = 0; i < inquiries->n_seats; i++) {
        const struct inquiry_seat *seat = &inquiries->seats[i];
        const uint64_t heard_ms =
            number_max(seat->answered_ms, number_max(inquiry->opened_ms, inquiries->listens_ms));
        if (vote_is_open(inquiry, i) && !seat_is_down(inquiries, i) &&
            now_ms < heard_ms + SILENCE_MS && (!is_grace_over || seat->raft_id == inquiry->voter)) {
            return INQUIRY_PENDING;
        }
    }
    return INQUIRY_FAILED;
}

/* ---- Sending questions to the voters ---- */

/* Builds the JSON list of the checks whose vote this voter still owes. A check that the voter has
 * already agreed to run is named only by the serial number of its inquiry (`ticket`). */
static json_t *checks_list(const struct inquiries *inquiries, size_t seat)
{
    json_t *checks = json_array();
    size_t counts[2] = {0}, bytes = 0;
    for (const struct inquiry *inquiry = inquiries->first; inquiry != NULL;
         inquiry = inquiry->next) {
        const struct catalog_item *check = inquiry->check;
        const bool is_urgent = check->status != CATALOG_CRITICAL || *check->output == '\0';
        if (!vote_is_open(inquiry, seat) || counts[is_urgent]++ >= WITNESS_CHECKS_MAX / 2) {
            continue;
        }
        if (inquiry->seats[seat].vote == WITNESS_TAKEN) {
            json_array_append_new(checks, json_integer(inquiry->ticket));
        } else if (bytes < WITNESS_TEXT_BYTES) {
            json_array_append_new(checks,
                                  json_pack("[IbssI]", inquiry->ticket, is_urgent, check->node,
                                            check->id, check_fingerprint(check)));
            bytes += strlen(check->node) + strlen(check->id);
        }
    }
    return checks;
}

/* Sends one voter a question about the checks that it has not voted on. If sending fails, the next
 * inquiries_turn() tries again. */
static void seat_ask(struct inquiries *inquiries, size_t seat, const char *host)
{
    json_t *checks = checks_list(inquiries, seat);
    json_t *question = NULL;
    char *text = NULL;
    if (json_array_size(checks) == 0) {
        goto done;
    }
    question = json_pack("{s:I, s:s, s:O}", "run", inquiries->run, "host", host, "checks", checks);
    if (question == NULL) {
        goto done;
    }
    text = json_dumps(question, JSON_COMPACT);
    if (text == NULL) {
        goto done;
    }
    struct replica_operation *operation =
        replica_ask_new(inquiries->seats[seat].name, text, strlen(text));
    if (operation == NULL) {
        goto done;
    }
    operation->asked = inquiries->seats[seat].raft_id;
    operation->is_about_checks = true;
    inquiries->seats[seat].is_asked =
        report_submit(inquiries->replica, operation, inquiries->inbox, NULL);
done:
    free(text);
    json_decref(question);
    json_decref(checks);
}

void inquiries_turn(struct inquiries *inquiries, const char *host)
{
    if (inquiries->first == NULL) {
        return;
    }
    update_seats(inquiries);
    for (size_t i = 0; i < inquiries->n_seats; i++) {
        if (!inquiries->seats[i].is_asked && !seat_is_down(inquiries, i)) {
            seat_ask(inquiries, i, host);
        }
    }
}

/* ---- Recording the votes from the voters' answers ---- */

static void vote_take(struct inquiry *inquiry, size_t seat, uint64_t raft_id, int vote,
                      const char *cause)
{
    if (vote < WITNESS_UNKNOWN || vote > WITNESS_CRITICAL ||
        (vote == WITNESS_UNKNOWN && ++inquiry->seats[seat].n_unknown >= UNKNOWN_MAX)) {
        vote = WITNESS_ABSTAINS;
    }
    inquiry->seats[seat].vote = (uint8_t)vote;
    if (vote == WITNESS_PASSING || vote == WITNESS_WARNING) {
        inquiry->result = vote == WITNESS_PASSING ? CATALOG_PASSING : CATALOG_WARNING;
        inquiry->voter = raft_id;
    } else if (vote != WITNESS_CRITICAL || (inquiry->cause != NULL && raft_id != inquiry->voter)) {
        return;
    }
    free(inquiry->cause);
    inquiry->cause = NULL;
    if (*cause != '\0') {
        inquiry->cause = strdup(cause);
    }
}

static void answer_take(struct inquiries *inquiries, size_t seat, const json_t *answer)
{
    struct inquiry *inquiry = inquiries->first;
    for (size_t i = 0; i < json_array_size(answer); i++) {
        json_int_t ticket;
        int vote;
        const char *cause;
        if (json_unpack(json_array_get(answer, i), "[Iis]", &ticket, &vote, &cause) != 0) {
            return;
        }
        while (inquiry != NULL && inquiry->ticket < ticket) {
            inquiry = inquiry->next;
        }
        if (inquiry != NULL && inquiry->ticket == ticket && vote_is_open(inquiry, seat)) {
            vote_take(inquiry, seat, inquiries->seats[seat].raft_id, vote, cause);
        }
    }
    inquiries->seats[seat].answered_ms = inquiries->now_ms;
}

void inquiries_take(struct inquiries *inquiries, const struct replica_operation *question)
{
    const size_t seat = seat_find(inquiries, question->asked);
    if (seat == inquiries->n_seats) {
        return;
    }
    inquiries->seats[seat].is_asked = false;
    if (question->status == 0) {
        json_t *answer = json_loadb(question->message, question->message_bytes, 0, NULL);
        if (json_is_array(answer)) {
            answer_take(inquiries, seat, answer);
        }
        json_decref(answer);
    }
}
