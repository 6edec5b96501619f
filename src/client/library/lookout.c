/* Watches over each attempt of a call, and ends it if its node is lost.
 *
 * Lateness alone is no reason to leave a node. Silence is, if there is a better node to ask:
 *
 * 1. When the response is late, a check (side_check.h) asks the attempt's node. Only HTTP proves
 *    life, because the kernel of a frozen process still accepts connections and bytes. While the
 *    node answers, the attempt goes on, and the checks become rarer.
 * 2. If the check gets no answer, or the connection is not even made, the node is *silent*. If it
 *    answers that it is not ready, it is *unfit*. In both cases the other endpoints, the
 *    *witnesses*, are checked in turn.
 * 3. A witness's answer may end the attempt: see witness_is_better(). The call then continues at
 *    that witness. Only a check that began during the silence counts, so a slow network or a pause
 *    of the client itself delays the witness as much as the node.
 *
 * A client that is left with no witness keeps waiting. The exception is a request that may wait for
 * minutes: it ends after a long silence, or after an election. Behind a load balancer, an election
 * is the only sign that its node may be lost.
 *
 * A call that is answered in time costs no check, no thread and no second connection.
 */
#include "client/library/lookout.h"

#include "base/clock.h"
#include "base/number.h"
#include "client/library/side_check.h"

#include <string.h>

/* How long a response may be late before its node is checked, and how long that check may take
 * before witnesses are asked. Round trips are added to both. */
#define PATIENCE_MS      50
#define CALM_PATIENCE_MS 250 /* For requests that wait, and for calm clients */
/* The head start of an endpoint whose round trip is not known yet. */
#define CONNECT_MS 150
/* The patience doubles each time that a call leaves a node, at most this often. */
#define DOUBLINGS_MAX 3
/* The bounds of the time between two checks. */
#define CHECK_EVERY_MS_MIN 10
#define CHECK_EVERY_MS_MAX 1000
/* The silence after which an attempt leaves for a witness that offers nothing better. A call that
 * does not need the leader, or has sent nothing, loses little by that. */
#define SILENCE_MS       SIDE_CHECK_TIMEOUT_MS
#define SHORT_SILENCE_MS 500
/* The least silence after which a bound attempt leaves. */
#define BOUND_SILENCE_MS 1000
/* A large body on a narrow link moves in fits, and a check may queue behind it. This allows for
 * 1 Mbit/s, with buffers for two seconds. */
#define NARROW_BYTES_PER_MS 125
#define QUEUED_BYTES_MAX    250000
/* How often a client asks whether a preferred endpoint is back. */
#define HOME_EVERY_MS 10000

/* The state of one attempt. Times are by clock_now_ms(). */
struct vigil {
    const struct lookout *lookout;
    const struct exchange *exchange;
    const struct lookout_attempt *attempt;
    const char *endpoint;
    struct exchange_progress progress;
    uint64_t term; /* The term before the node fell silent, as far as it is known; or 0 */

    struct side_check *own;
    uint64_t own_due_ms, own_every_ms;
    uint64_t own_term;  /* The term in the first answer to `own`; 0 until then */
    uint64_t silent_ms; /* When the node began to count as silent, or will; 0 if it owes nothing */
    uint64_t unfit_ms;  /* Since when the node is unfit; or 0 */

    struct side_check *witnesses[ENDPOINTS_MAX]; /* By the index of their endpoint */
    size_t next_witness;
    uint64_t witness_due_ms;
    struct lookout_outcome outcome;
};

static bool is_same_node(const char *endpoint, const char *other)
{
    return strcmp(endpoint_address(endpoint), endpoint_address(other)) == 0;
}

static bool waits_long(const struct lookout_attempt *attempt)
{
    return attempt->wait_ms > LOOKOUT_POLL_MS_MAX;
}

/* Whether a server has reacted to a check. A failure of TLS or of this process proves no silence.
 */
static bool is_sign_of_life(const struct exchange_answer *answer)
{
    return answer->failure != EXCHANGE_TIMEOUT && answer->failure != EXCHANGE_UNREACHABLE &&
           answer->failure != EXCHANGE_BROKEN;
}

/* Returns how long the node may take for something that needs `n_round_trips`. */
static uint64_t patience_ms(const struct vigil *vigil, unsigned n_round_trips)
{
    const struct exchange_progress *progress = &vigil->progress;
    uint64_t ms = PATIENCE_MS;
    if (!progress->is_connected) {
        ms = CONNECT_MS;
    } else if (!progress->is_sent) {
        ms = 2 * PATIENCE_MS;
    } else if (vigil->lookout->is_calm || vigil->attempt->wait_ms > 0) {
        ms = CALM_PATIENCE_MS;
    }
    ms += n_round_trips * progress->round_trip_ms;
    return ms << number_min(vigil->attempt->n_left, DOUBLINGS_MAX);
}

/* ---- The attempt's own node ---- */

/* Starts the wait anew, after the transfer has begun or moved. */
static void progress_note(struct vigil *vigil, const struct exchange_progress *progress)
{
    vigil->progress = *progress;
    vigil->unfit_ms = 0;
    if (!progress->is_sent) { /* The handshakes are the check */
        vigil->own_due_ms = UINT64_MAX;
        vigil->silent_ms = progress->moved_ms + patience_ms(vigil, 3);
        return;
    }
    const uint64_t usual_ms = number_min(2 * vigil->lookout->usual_ms, CHECK_EVERY_MS_MAX);
    vigil->own_every_ms = number_max(patience_ms(vigil, 2), usual_ms);
    vigil->own_due_ms = progress->moved_ms + vigil->own_every_ms;
    if (!progress->has_received && !waits_long(vigil->attempt)) {
        vigil->own_due_ms += vigil->attempt->wait_ms;
    }
    vigil->silent_ms = 0;
}

static void own_ask(struct vigil *vigil, uint64_t now_ms)
{
    if (now_ms < vigil->own_due_ms) {
        return;
    }
    vigil->own_every_ms = number_min(2 * vigil->own_every_ms, CHECK_EVERY_MS_MAX);
    vigil->own_due_ms = now_ms + vigil->own_every_ms;
    if (vigil->own == NULL) {
        vigil->own = side_check_open(vigil->exchange, vigil->endpoint);
    }
    if (vigil->own == NULL) {
        return;
    }
    side_check_begin(vigil->own);
    if (vigil->silent_ms == 0) { /* A new connection with TLS takes up to four round trips */
        vigil->silent_ms = now_ms + patience_ms(vigil, 4);
    }
}

static void own_hear(struct vigil *vigil, uint64_t now_ms)
{
    struct side_check_result result;
    if (!side_check_take(vigil->own, &result) || !is_sign_of_life(&result.answer)) {
        return;
    }
    const struct exchange_answer *answer = &result.answer;
    vigil->silent_ms = 0;
    vigil->own_due_ms = number_max(vigil->own_due_ms, now_ms + vigil->own_every_ms);
    if (answer->failure != EXCHANGE_ANSWERED) {
        return;
    }
    vigil->term = answer->term;
    if (vigil->own_term == 0) {
        vigil->own_term = answer->term;
    }
    vigil->outcome.has_left = waits_long(vigil->attempt) && answer->term > vigil->own_term;
    if (answer->status == 200 || vigil->attempt->is_anywhere || vigil->attempt->is_bound) {
        vigil->unfit_ms = 0;
    } else if (vigil->unfit_ms == 0) {
        vigil->unfit_ms = now_ms;
    }
}

/* ---- The witnesses ---- */

/* Returns since when the node is silent or unfit, or 0 if it is neither. */
static uint64_t doubted_since_ms(const struct vigil *vigil, uint64_t now_ms)
{
    if (vigil->unfit_ms != 0) {
        return vigil->unfit_ms;
    }
    return now_ms >= vigil->silent_ms ? vigil->silent_ms : 0;
}

/* Asks the next witness that is not being asked already. The pauses grow with the doubt's age, so
 * that a failover is seen soon, and an outage causes little load. */
static void witness_ask(struct vigil *vigil, uint64_t now_ms)
{
    const struct endpoints *endpoints = vigil->attempt->endpoints;
    const uint64_t since_ms = doubted_since_ms(vigil, now_ms);
    if (since_ms == 0 || now_ms < vigil->witness_due_ms) {
        return;
    }
    vigil->witness_due_ms =
        now_ms + number_min(CHECK_EVERY_MS_MIN + (now_ms - since_ms) / 8, CHECK_EVERY_MS_MAX);
    for (size_t n = 0; n < endpoints->n; n++) {
        const size_t i = vigil->next_witness++ % endpoints->n;
        if (is_same_node(endpoints->texts[i], vigil->endpoint) ||
            side_check_is_pending(vigil->witnesses[i])) {
            continue;
        }
        if (vigil->witnesses[i] == NULL) {
            vigil->witnesses[i] = side_check_open(vigil->exchange, endpoints->texts[i]);
        }
        if (vigil->witnesses[i] != NULL) {
            side_check_begin(vigil->witnesses[i]);
        }
        return;
    }
}

/* Whether the attempt should leave its node for the witness that gave this result.
 *
 * A witness that names the silent node as the leader would only send the call back. So the attempt
 * stays until there is another leader. After a long silence it leaves anyway: the leader may be out
 * of reach for this client alone, or the witness may explain an outage.
 */
static bool witness_is_better(const struct vigil *vigil, const struct side_check_result *result)
{
    const struct exchange_answer *answer = &result->answer;
    const struct lookout_attempt *attempt = vigil->attempt;
    const bool is_ready = answer->failure == EXCHANGE_ANSWERED && answer->status == 200;
    const bool names_another =
        answer->leader[0] != '\0' && !is_same_node(answer->leader, vigil->endpoint);
    if (vigil->unfit_ms != 0 && is_ready && names_another) {
        return true;
    }
    if (!is_sign_of_life(answer) || vigil->silent_ms == 0 || result->began_ms < vigil->silent_ms) {
        return false;
    }
    const bool can_serve = attempt->is_anywhere ? is_ready : names_another;
    const bool is_sent = vigil->progress.is_sent;
    uint64_t needed_ms = 0;
    if (attempt->is_bound && is_sent) {
        if (!can_serve) {
            return false;
        }
        needed_ms = BOUND_SILENCE_MS;
    } else if (!can_serve) {
        needed_ms = attempt->is_anywhere || !is_sent ? SHORT_SILENCE_MS : SILENCE_MS;
    }
    if (!names_another || answer->term <= vigil->term) { /* No election confirms the loss */
        needed_ms +=
            number_min(vigil->progress.uploaded_bytes, QUEUED_BYTES_MAX) / NARROW_BYTES_PER_MS;
    }
    return result->began_ms - vigil->silent_ms >= needed_ms;
}

/* Takes the witnesses' results. Returns whether a check is still pending. */
static bool witnesses_hear(struct vigil *vigil)
{
    bool is_pending = false;
    for (size_t i = 0; i < vigil->attempt->endpoints->n && !vigil->outcome.has_left; i++) {
        struct side_check_result result;
        if (!side_check_take(vigil->witnesses[i], &result)) {
            is_pending |= side_check_is_pending(vigil->witnesses[i]);
            continue;
        }
        if (vigil->term == 0) {
            vigil->term = result.answer.term;
        }
        if (witness_is_better(vigil, &result)) {
            vigil->outcome = (struct lookout_outcome){.has_left = true, .witness = i};
        }
    }
    return is_pending;
}

/* ---- One attempt ---- */

/* The exchange_look callback of an attempt. */
static uint64_t look(void *context, const struct exchange_progress *progress)
{
    struct vigil *vigil = context;
    const uint64_t now_ms = clock_now_ms();
    if (progress->n_moves != vigil->progress.n_moves || progress->n_moves == 0) {
        progress_note(vigil, progress);
    }
    own_hear(vigil, now_ms);
    own_ask(vigil, now_ms);
    witness_ask(vigil, now_ms);
    const bool is_pending = witnesses_hear(vigil) || side_check_is_pending(vigil->own);
    vigil->outcome.has_left |= waits_long(vigil->attempt) && vigil->silent_ms != 0 &&
                               now_ms >= vigil->silent_ms + SILENCE_MS;
    if (vigil->outcome.has_left) {
        return 0;
    }
    const uint64_t since_ms = doubted_since_ms(vigil, now_ms);
    uint64_t next_ms = vigil->own_due_ms;
    if (since_ms != 0) {
        next_ms = number_min(next_ms, vigil->witness_due_ms);
    } else if (vigil->silent_ms != 0) {
        next_ms = number_min(next_ms, vigil->silent_ms);
    }
    if (is_pending) { /* A check that ends wakes nobody */
        const uint64_t age_ms = since_ms != 0 ? now_ms - since_ms : vigil->own_every_ms;
        next_ms = number_min(next_ms, now_ms + 1 + age_ms / 32);
    }
    return next_ms > now_ms ? next_ms - now_ms : 1;
}

struct lookout_outcome lookout_run(struct lookout *lookout, struct exchange *exchange,
                                   const struct lookout_attempt *attempt,
                                   const struct exchange_request *request,
                                   struct exchange_answer *ret_answer)
{
    const uint64_t began_ms = clock_now_ms();
    struct vigil vigil = {.lookout = lookout,
                          .exchange = exchange,
                          .attempt = attempt,
                          .endpoint = request->endpoint,
                          .term = lookout->term,
                          .outcome.witness = SIZE_MAX};
    struct exchange_request watched = *request;
    if (attempt->endpoints->n > 1 || waits_long(attempt) ||
        !is_same_node(attempt->endpoints->texts[0], request->endpoint)) {
        watched.look = look;
        watched.look_context = &vigil;
    }
    exchange_run(exchange, &watched, ret_answer);
    if (ret_answer->failure == EXCHANGE_ANSWERED) {
        lookout->term = ret_answer->term;
        lookout->usual_ms /= 2;
        if (attempt->wait_ms == 0) {
            const uint64_t took_ms = number_min(clock_now_ms() - began_ms, CHECK_EVERY_MS_MAX);
            lookout->usual_ms = number_max(lookout->usual_ms, took_ms);
        }
    }
    side_check_close(vigil.own);
    for (size_t i = 0; i < attempt->endpoints->n; i++) {
        side_check_close(vigil.witnesses[i]);
    }
    if (vigil.outcome.has_left) {
        ret_answer->cause = "the node is silent, or has lost its leader";
    }
    return vigil.outcome;
}

/* ---- Returning to a preferred endpoint ---- */

size_t lookout_prefer(struct lookout *lookout, const struct exchange *exchange,
                      const struct endpoints *endpoints, size_t cursor)
{
    struct side_check_result result;
    if (side_check_take(lookout->home.check, &result)) {
        lookout_close(lookout);
        if (result.answer.failure == EXCHANGE_ANSWERED && result.answer.status == 200) {
            cursor = number_min(cursor, lookout->home.index);
        }
        lookout->home.index++;
    }
    if (cursor == 0) {
        lookout->home.index = 0;
        lookout->home.due_ms = 0;
        return 0;
    }
    const uint64_t now_ms = clock_now_ms();
    if (now_ms < lookout->home.due_ms || lookout->home.check != NULL) {
        return cursor;
    }
    if (lookout->home.due_ms != 0) {
        lookout->home.index %= cursor;
        lookout->home.check = side_check_open(exchange, endpoints->texts[lookout->home.index]);
    }
    if (lookout->home.check != NULL) {
        side_check_begin(lookout->home.check);
    }
    lookout->home.due_ms = now_ms + HOME_EVERY_MS;
    return cursor;
}

void lookout_close(struct lookout *lookout)
{
    side_check_close(lookout->home.check);
    lookout->home.check = NULL;
}
