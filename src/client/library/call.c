/* Runs one call of the client library, with its redirects, retries and deadline. Runs on the
 * caller's thread.
 *
 * The request goes to the leader if the client remembers one, and otherwise to the endpoints in
 * turn. A redirect names the leader. After "unavailable" or a broken connection, the client tries
 * the next endpoint. It pauses after each round through the endpoints, 50 % longer each time. The
 * short first pauses suit a failover of milliseconds, and the later ones avoid load on a cluster
 * that is down. If all endpoints refuse connections, the call continues only if a server responded
 * recently.
 *
 * If the named leader is unreachable, the client asks the endpoints to forward its requests until
 * the next election. Forwarding becomes permanent after a response from a proxy, or a redirect from
 * a node with the setting `forward`. A response that a proxy has generated itself counts as
 * "unavailable".
 *
 * Writes of keys carry an idempotency key (the "id"), so that a retry does no harm. If an attempt
 * of a write may have been applied, the call ends with TIERKV_OUTCOME_UNKNOWN. There are two
 * exceptions: a later attempt succeeds, or a server refuses the request because of its content. In
 * the second case, the earlier attempts were refused too.
 *
 * Each attempt gets all the remaining time, but lookout.c ends it if its node falls silent. The
 * request may then still wait in the socket of a paused node, and be read much later. So a write is
 * sent again only if its id keeps that first copy from being applied too. Any other write ends with
 * TIERKV_OUTCOME_UNKNOWN.
 *
 * The last attempt often meets the deadline, or a node that is down. The call then reports a node's
 * recent "unavailable" instead, because that response names the cause.
 *
 * Waiting does not fix a TLS error. So the call ends once TLS has failed with all endpoints, or
 * with a leader that an endpoint has just named but will not forward to.
 */
#include "client/library/call.h"

#include "base/clock.h"
#include "base/number.h"
#include "client/library/call_verdict.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#define PAUSE_MS_MIN 5
#define PAUSE_MS_MAX 1000
/* How often call_sleep() checks whether the client was cancelled. */
#define SLEEP_SLICE_MS 5
/* The client pauses after this many redirects in a row, since nodes may briefly disagree on who
 * leads. */
#define REDIRECTS_MAX 3
/* After this many broken connections, the call switches to HTTP/1.1. The server may be resetting
 * the connection because of the request itself: see exchange.c. */
#define BROKEN_MAX 2
/* Retries stop this long after the first attempt that may have been applied, because the cluster
 * remembers an idempotency key for only 5 minutes. */
#define ONCE_MS_MAX 240000
/* How many times a call may restart with changed credentials. Once is not enough, since their files
 * may be replaced in several steps. */
#define ROTATIONS_MAX 8
/* Connect timeout for a leader that a redirect has named; three times the duration of the redirect
 * is added. The timeout is short because a firewall may silently drop packets to the leader. */
#define LEADER_CONNECT_MS 250

const char *const call_levels[] = {[TIERKV_LEVEL_DEFAULT] = "default",
                                   [TIERKV_LEVEL_CONSISTENT] = "consistent",
                                   [TIERKV_LEVEL_STALE] = "stale"};

static void make_idempotency_key(char *header, size_t size)
{
    uint64_t random[2] = {0};
    if (getrandom(random, sizeof(random), 0) < 0) {
        random[0] = clock_now_ms();
        random[1] = (uint64_t)(uintptr_t)header;
    }
    snprintf(header, size, "Idempotency-Key: %016" PRIx64 "%016" PRIx64, random[0], random[1]);
}

void call_error_clear(struct tierkv_client *client)
{
    client->status = 0;
    client->error_text[0] = '\0';
    client->code[0] = client->reason[0] = client->place[0] = '\0';
    client->foreign_status = 0;
    client->was_cut = false;
}

int call_fail(struct tierkv_client *client, int error, const char *text)
{
    snprintf(client->error_text, sizeof(client->error_text), "%s", text);
    client->place[0] = '\0';
    return error;
}

int call_key_check(struct tierkv_client *client, size_t key_len)
{
    client->status = 0;
    if (key_len > 0 && key_len <= TIERKV_LONG_KEY_BYTES_MAX) {
        return 0;
    }
    return call_fail(client, TIERKV_INVALID, "a key has 1 to 2048 bytes");
}

int call_target(struct tierkv_client *client, const char *prefix, const void *key, size_t key_len,
                const char *query, char **ret_target)
{
    if (call_key_check(client, key != NULL ? key_len : 0) != 0) {
        return TIERKV_INVALID;
    }
    char *target = endpoint_key_target(prefix, key, key_len, query);
    if (target == NULL) {
        return call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
    }
    *ret_target = target;
    return 0;
}

void call_sleep(const struct tierkv_client *client, uint64_t ms)
{
    const uint64_t until_ms = clock_now_ms() + ms;

    for (uint64_t now_ms;
         (now_ms = clock_now_ms()) < until_ms && !exchange_cancelled(client->exchange);) {
        const uint64_t slice_ms = number_min(until_ms - now_ms, SLEEP_SLICE_MS);
        nanosleep(&(struct timespec){.tv_nsec = (long)slice_ms * 1000000L}, NULL);
    }
}

void call_wait_tell(struct tierkv_client *client)
{
    if (client->wait_tell != NULL && (strcmp(client->code, "quota_exceeded") == 0 ||
                                      strcmp(client->code, SESSION_TOKEN_CODE) == 0)) {
        client->wait_tell(client->error_text);
        client->wait_tell = NULL;
    }
}

/* Waits before the next round through the endpoints. Returns false if waiting is useless, or if too
 * little time is left. */
static bool pause_between_rounds(struct tierkv_client *client, struct call_progress *progress)
{
    /* Give up if no server has responded, now or recently: a short wait will not change that. */
    if (!client->met && !progress->met) {
        return false;
    }
    const uint64_t wait_ms = number_max(progress->pause_ms, progress->retry_after_ms);
    if (clock_now_ms() + wait_ms >= progress->deadline_ms) {
        return false;
    }
    call_wait_tell(client);
    call_sleep(client, wait_ms);
    progress->pause_ms = number_min(progress->pause_ms * 3 / 2, PAUSE_MS_MAX);
    progress->retry_after_ms = 0;
    progress->n_failures = 0;
    progress->n_redirects = 0;
    progress->cause.n_pauses++;
    return true;
}

/* Precedes a write that cannot be sent again with a harmless request, so that a frozen node does not
 * get the write. Returns false if the node is silent, and then fills *ret_answer. */
static bool node_responds(struct tierkv_client *client, const struct lookout_attempt *attempt,
                          struct exchange_request *write, struct call_progress *progress,
                          struct exchange_answer *ret_answer)
{
    if (client->endpoints.n == 1 || exchange_is_connected(client->exchange, write->endpoint)) {
        return true;
    }
    const uint64_t began_ms = clock_now_ms();
    const struct exchange_request request = {.method = "GET",
                                             .endpoint = write->endpoint,
                                             .target = "/livez",
                                             .timeout_ms = write->timeout_ms,
                                             .connect_timeout_ms = write->connect_timeout_ms,
                                             .is_anonymous = true};
    progress->left = lookout_run(&client->lookout, client->exchange, attempt, &request, ret_answer);
    exchange_answer_free(ret_answer);
    ret_answer->sent = ret_answer->resent = false;
    write->timeout_ms -= number_min(clock_now_ms() - began_ms, write->timeout_ms - 1);
    return ret_answer->failure != EXCHANGE_TIMEOUT;
}

/* Sends the request once. */
static void call_attempt(struct tierkv_client *client, const struct call *call,
                         const char *endpoint, uint64_t left_ms, struct call_progress *progress,
                         struct exchange_answer *ret_answer)
{
    bool cautious = progress->n_broken >= BROKEN_MAX;
    struct exchange_request request = {
        .method = call->method,
        .endpoint = endpoint,
        .target = call->target,
        .body = call->body,
        .body_len = call->body_len,
        .content_type = call->content_type,
        .header = call->header,
        .once = progress->has_id ? client->once : NULL,
        .by = call->write && client->by[0] != '\0' ? client->by : NULL,
        .note = call->write && client->note[0] != '\0' ? client->note : NULL,
        .values =
            (call->write || call->is_dry) && client->writes_files ? "tierkv-values: files" : NULL,
        .timeout_ms = call->sink != NULL ? call->silence_ms : call->wait_ms + left_ms,
        .connect_timeout_ms = left_ms,
        .forwards = client->forwards,
        .fragile = call->write && call_is_unguarded(call, progress),
        .cautious = cautious || call->is_bulk || call->sink != NULL,
        .sink = call->sink,
        .context = call->context};
    if (progress->at_leader && progress->redirected && client->may_forward && !client->forwards) {
        request.connect_timeout_ms =
            number_min(left_ms / 3 + 1, LEADER_CONNECT_MS + 3 * progress->took_ms);
    }
    /* Behind a balancer, the lookout's checks may reach another node than the request did. So a read
     * keeps some time for a second attempt. */
    if (client->endpoints.n == 1 && client->forwards && strcmp(call->method, "GET") == 0 &&
        !call->stays && call->sink == NULL && !progress->has_timed_out) {
        request.timeout_ms = call->wait_ms + left_ms / 3 + 1;
    }
    if (call->until_ms != 0) {
        const uint64_t now_ms = clock_now_ms();
        const uint64_t rest_ms = call->until_ms > now_ms ? call->until_ms - now_ms : 1;
        request.timeout_ms = request.timeout_ms < rest_ms ? request.timeout_ms : rest_ms;
    }
    char waited[64];
    if (call->queued_ms != 0) {
        snprintf(waited, sizeof(waited), "tierkv-waited: %" PRIu64 "ms",
                 clock_now_ms() - call->queued_ms);
        request.header = waited;
    }
    struct lookout_attempt attempt = {.endpoints = &client->endpoints,
                                      .wait_ms = call->wait_ms,
                                      .is_anywhere = call->anywhere,
                                      .n_left = progress->n_left};
    if (!call_may_overtake(call, progress) &&
        !node_responds(client, &attempt, &request, progress, ret_answer)) {
        return;
    }
    attempt.is_bound = !call_may_overtake(call, progress) || call->stays || call->sink != NULL;
    progress->left =
        lookout_run(&client->lookout, client->exchange, &attempt, &request, ret_answer);
}

/* Decides after an attempt whether the endpoints shall forward requests to the leader, instead of
 * redirecting. Returns `verdict`, or a new verdict if forwarding has just begun. */
static enum call_verdict forwarding_choose(struct tierkv_client *client,
                                           const struct exchange_answer *answer,
                                           enum call_verdict verdict,
                                           struct call_progress *progress)
{
    if (client->forwards || !client->may_forward) {
        client->forwards &= verdict != CALL_VERDICT_DONE || client->forward_term == 0 ||
                            answer->term <= client->forward_term;
        return verdict;
    }
    client->forward_term = 0;
    if (verdict == CALL_VERDICT_FOLLOW) {
        progress->term = answer->term;
        client->forward_term = answer->offers_forward ? 0 : answer->term;
        /* Also switch to forwarding after too many redirects: they loop if they point to the load
         * balancer. */
        client->forwards = answer->offers_forward || progress->n_redirects == REDIRECTS_MAX;
        return answer->offers_forward ? CALL_VERDICT_AGAIN : verdict;
    }
    if (progress->at_leader && progress->redirected && answer->failure != EXCHANGE_ANSWERED &&
        answer->failure != EXCHANGE_CANCELLED && !answer->passed_on) {
        client->forward_term = progress->term;
        client->forwards = true;
        return CALL_VERDICT_ELSEWHERE;
    }
    client->forwards = answer->failure == EXCHANGE_FOREIGN;
    return verdict;
}

/* Chooses the node for the next attempt, and pauses if needed. Returns false if the call must end.
 */
static bool move_on(struct tierkv_client *client, const char *endpoint, enum call_verdict verdict,
                    const char *redirect, struct call_progress *progress)
{
    if (verdict == CALL_VERDICT_AGAIN) {
        return true;
    }
    if (verdict == CALL_VERDICT_WAIT) {
        return pause_between_rounds(client, progress);
    }
    if (verdict == CALL_VERDICT_FOLLOW) {
        /* Never downgrade from TLS to plain HTTP, whatever the redirect says. */
        const bool is_tls = endpoint_is_tls(endpoint) ||
                            (endpoint_is_tls(redirect) && !client->credentials.prefers_tls);
        endpoint_with(redirect, is_tls, client->leader);
        progress->redirected = true;
        return ++progress->n_redirects <= REDIRECTS_MAX || pause_between_rounds(client, progress);
    }
    if (progress->left.witness != SIZE_MAX) {
        return true;
    }
    /* A single endpoint may be a load balancer that picks a node for each connection, so reconnect
     * to reach another node. Skip that under overload, which new connections would worsen. Also
     * skip it after a 5xx from the load balancer itself, which then picks a node for each request.
     */
    if (client->endpoints.n == 1 && client->foreign_status < 500 && client->status != 429 &&
        strcmp(client->code, "busy") != 0) {
        (void)exchange_disconnect(client->exchange);
    }
    if (progress->at_leader) {
        /* Fall back to the endpoints. The failed attempt at the leader does not count towards the
         * round. */
        client->leader[0] = '\0';
        return true;
    }
    client->cursor = (client->cursor + 1) % client->endpoints.n;
    return ++progress->n_failures < client->endpoints.n || pause_between_rounds(client, progress);
}

/* Points the client away from a node that the lookout has left, or that has answered a poll without
 * knowing a leader. Such a node sees no changes. */
static void node_leave(struct tierkv_client *client, const struct call *call,
                       const struct exchange_answer *answer, struct call_progress *progress)
{
    const bool is_poll = call->wait_ms > 0 && call->queued_ms == 0;
    if (is_poll && answer->status == 200 && answer->term != 0 && answer->leader[0] == '\0') {
        client->leader[0] = '\0';
        client->cursor = (client->cursor + 1) % client->endpoints.n;
    }
    if (progress->left.witness != SIZE_MAX) {
        client->leader[0] = '\0';
        client->cursor = progress->left.witness;
    }
    if (is_poll && progress->left.has_left && progress->n_left == 0) {
        /* The wait is not part of the timeout. */
        progress->deadline_ms += number_min(progress->took_ms, call->wait_ms);
    }
    progress->n_left += progress->left.has_left;
}

/* Whether the call may make another attempt after this verdict. */
static bool may_retry(const struct call *call, enum call_verdict verdict,
                      const struct exchange_answer *answer, const struct call_progress *progress)
{
    if (verdict == CALL_VERDICT_STOP || (call_is_unguarded(call, progress) && progress->unknown)) {
        return false;
    }
    if (progress->left.has_left && answer->sent && !call_may_overtake(call, progress)) {
        return false;
    }
    return !(call->fragile && !progress->has_id && progress->doubted &&
             verdict == CALL_VERDICT_ELSEWHERE);
}

uint64_t call_deadline_ms(const struct tierkv_client *client, const struct call *call)
{
    const uint64_t until_ms = clock_now_ms() + client->timeout_ms;
    return call->until_ms != 0 ? number_min(call->until_ms, until_ms) : until_ms;
}

int call_send(struct tierkv_client *client, const struct call *call, uint64_t until_ms,
              struct exchange_answer *ret_answer)
{
    struct call_progress progress = {.deadline_ms = until_ms,
                                     .pause_ms = PAUSE_MS_MIN,
                                     .has_id = call->once || call_proxy_may_repeat(call),
                                     .error = TIERKV_TIMEOUT};
    call_error_clear(client);
    uint64_t doubted_ms = 0; /* Start of the first attempt that may have been applied */
    for (;;) {
        uint64_t now = clock_now_ms();
        const bool may_be_done = progress.unknown || progress.doubted;
        if (now >= progress.deadline_ms ||
            (progress.has_id && may_be_done && now - doubted_ms >= ONCE_MS_MAX)) {
            break;
        }
        doubted_ms = may_be_done ? doubted_ms : now;
        char endpoint[ENDPOINT_BYTES_MAX];
        struct exchange_answer answer;
        progress.at_leader = client->leader[0] != '\0' && !call->anywhere;
        memcpy(endpoint,
               progress.at_leader ? client->leader : client->endpoints.texts[client->cursor],
               sizeof(endpoint));
        call_attempt(client, call, endpoint, progress.deadline_ms - now, &progress, &answer);
        progress.took_ms = clock_now_ms() - now;
        enum call_verdict verdict = call_judge(client, call, endpoint, &answer, &progress);
        verdict = forwarding_choose(client, &answer, verdict, &progress);
        node_leave(client, call, &answer, &progress);
        if (verdict == CALL_VERDICT_DONE) {
            client->met = true;
            *ret_answer = answer;
            return 0;
        }
        call_cause_update(client, &answer, &progress);
        exchange_answer_free(&answer);
        /* Stop if a retry is useless or unsafe. Also stop if a proxy has cut off a request that
         * waits in a lock's queue: the caller then sends a new request for the rest of its wait. */
        if (!may_retry(call, verdict, &answer, &progress) ||
            !move_on(client, endpoint, verdict, answer.redirect, &progress) ||
            (call->queued_ms != 0 && client->was_cut)) {
            break;
        }
    }
    client->met = progress.met;
    assert(progress.error < 0);
    call_cause_restore(client, &progress);
    if (progress.doubted && !progress.unknown) {
        const size_t n = strlen(client->error_text);
        snprintf(client->error_text + n, sizeof(client->error_text) - n,
                 "; an earlier attempt may have reached a node");
    }
    return progress.unknown || progress.doubted ? TIERKV_OUTCOME_UNKNOWN : progress.error;
}

/* Sends the request with the client's credentials or its session. Chooses a new idempotency key,
 * unless the request `repeats` the last call. Returns like call_run(). */
static int tries_run(struct tierkv_client *client, const struct call *call, bool repeats,
                     struct exchange_answer *ret_answer)
{
    if (!repeats) {
        make_idempotency_key(client->once, sizeof(client->once));
    }
    if (client->session != NULL) {
        return session_send(client, call, ret_answer);
    }
    return call_send(client, call, call_deadline_ms(client, call), ret_answer);
}

int call_run(struct tierkv_client *client, const struct call *call,
             struct exchange_answer *ret_answer)
{
    const bool repeats = client->repeat;
    client->repeat = false;
    if (!call->stays) {
        client->cursor =
            lookout_prefer(&client->lookout, client->exchange, &client->endpoints, client->cursor);
    }
    rotation_refresh(client);
    int status = tries_run(client, call, repeats, ret_answer);
    const uint64_t until_ms = call_deadline_ms(client, call);
    for (unsigned n = 0; n < ROTATIONS_MAX && rotation_mends(client, status, until_ms); n++) {
        status = tries_run(client, call, repeats, ret_answer);
    }
    client->has_written |= call->write && (status == 0 || status == TIERKV_OUTCOME_UNKNOWN);
    return status;
}
