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

#include "base/number.h"
#include "client/library/row.h"

#include <assert.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#define PAUSE_MS_MIN 5
#define PAUSE_MS_MAX 1000
/* The shortest wait that a server can ask for, because Retry-After counts whole seconds. */
#define RETRY_AFTER_MS_MIN 1000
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
/* The lowest idle timeout and body size limit that a proxy is assumed to have. Failures below these
 * values are not blamed on such a limit. */
#define PROXY_IDLE_MS_MIN    900
#define PROXY_BODY_BYTES_MIN 1024
/* How many attempts a call makes to find the node that can serve it. Even a single endpoint needs
 * several, because it may be a load balancer. */
#define SEARCHES_MAX 8

const char *const call_levels[] = {[TIERKV_LEVEL_DEFAULT] = "default",
                                   [TIERKV_LEVEL_CONSISTENT] = "consistent",
                                   [TIERKV_LEVEL_STALE] = "stale"};

/* What a call does after an attempt. */
enum verdict {
    VERDICT_DONE, /* Success: return the response to the caller */
    VERDICT_STOP, /* A retry would not help */
    /* Resend to the same node at once, either without the idempotency key or with forwarding. */
    VERDICT_AGAIN,
    VERDICT_WAIT,     /* Resend to the same node after Retry-After */
    VERDICT_FOLLOW,   /* Follow the redirect to the leader */
    VERDICT_ELSEWHERE /* Try the next endpoint */
};

/* What an error response says about a write. */
enum outcome { OUTCOME_UNSTATED, OUTCOME_NOT_APPLIED, OUTCOME_UNKNOWN };

/* The last response in which a node has explained why it is unavailable. */
struct cause {
    long status;       /* 0 if there is no such response */
    unsigned n_pauses; /* Pauses since the response, or since a later timeout */
    char text[CALL_ERROR_TEXT_BYTES];
};

/* The state of one call across its attempts. */
struct progress {
    uint64_t deadline_ms;
    uint64_t pause_ms;
    /* Longest Retry-After received in the current pass through the endpoints. */
    uint64_t retry_after_ms;
    uint64_t took_ms;            /* Duration of the last attempt */
    uint64_t term;               /* Raft term in the last redirect */
    size_t n_failures;           /* Endpoints that have failed since the last pause */
    unsigned n_redirects;        /* Redirects since the last pause */
    unsigned n_broken;           /* Broken connections during this call */
    unsigned n_left;             /* Attempts that the lookout has ended */
    struct lookout_outcome left; /* Of the last attempt */
    /* Number of responses from nodes that could not serve the call, although another node might:
     * they lack the requested data or the cluster's user accounts, or their copy of the data is
     * damaged. */
    size_t n_gone;
    uint64_t tls_failed; /* One bit for each endpoint with which TLS has failed */
    bool at_leader;      /* This attempt goes to the leader, not to a configured endpoint */
    bool redirected;     /* A node has named the leader during this call */
    bool met;            /* A server has answered or accepted a connection */
    bool has_id;         /* The attempts carry the idempotency key in client->once */
    bool unknown;        /* An attempt of a write may have been applied */
    /* A write may have been applied although the response does not say so: libcurl or a proxy may
     * have sent it twice, a node had begun it before redirecting, or a silent node has a copy. */
    bool doubted;
    int error; /* TIERKV_ code of the last attempt */
    struct cause cause;
};

static void make_idempotency_key(char *header, size_t size)
{
    uint64_t random[2] = {0};
    if (getrandom(random, sizeof(random), 0) < 0) {
        random[0] = exchange_now_ms();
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
    const uint64_t until_ms = exchange_now_ms() + ms;

    for (uint64_t now_ms;
         (now_ms = exchange_now_ms()) < until_ms && !exchange_cancelled(client->exchange);) {
        const uint64_t slice_ms = number_least(until_ms - now_ms, SLEEP_SLICE_MS);
        nanosleep(&(struct timespec){.tv_nsec = (long)slice_ms * 1000000L}, NULL);
    }
}

/* Parses an error response, {"error":{…}}, into the client's error fields. Returns the
 * outcome that the server reports. */
static enum outcome read_error(struct tierkv_client *client, const char *endpoint,
                               const struct exchange_answer *answer)
{
    const char *code = "", *message = "", *outcome = "", *reason = "", *place = "";
    json_t *root = NULL;
    if (answer->body != NULL) {
        root = json_loadb(answer->body, answer->body_len, JSON_REJECT_DUPLICATES, NULL);
    }
    if (root == NULL ||
        json_unpack(root, "{s:{s?s,s?s,s?s,s?s,s?s}}", "error", "code", &code, "message", &message,
                    "outcome", &outcome, "reason", &reason, "place", &place) != 0) {
        /* Errors of etcd's API have their message at the top level. */
        message = json_string_value(json_object_get(root, "message"));
        message = message != NULL ? message : "no explanation was given";
    }
    snprintf(client->error_text, sizeof(client->error_text), "%s answered %ld%s%s: %s", endpoint,
             answer->status, *code != '\0' ? " " : "", code, message);
    snprintf(client->code, sizeof(client->code), "%s", code);
    snprintf(client->reason, sizeof(client->reason), "%s", reason);
    snprintf(client->place, sizeof(client->place), "%s", place);
    enum outcome stated = OUTCOME_UNSTATED;
    if (strcmp(outcome, "unknown") == 0) {
        stated = OUTCOME_UNKNOWN;
    } else if (strcmp(outcome, "not applied") == 0) {
        stated = OUTCOME_NOT_APPLIED;
    }
    json_decref(root);
    return stated;
}

/* Returns whether a redirect says that the write may still be applied, because the redirecting node
 * had begun it as leader before it lost the leadership. */
static bool redirect_is_in_doubt(const struct exchange_answer *answer)
{
    if (answer->body == NULL) {
        return false;
    }
    json_t *root = json_loadb(answer->body, answer->body_len, 0, NULL);
    const bool unknown = row_says(json_object_get(root, "error"), "outcome", "unknown");
    json_decref(root);
    return unknown;
}

/* Whether this HTTP status means that the request itself is invalid, so that every server refuses
 * it in any state. Earlier attempts were then refused too. */
static bool is_invalid_request(long status)
{
    return status == 400 || status == 413 || status == 414 || status == 415 || status == 431;
}

/* Whether an error with this code can go away as soon as a new leader is elected. */
static bool is_failover_error(const char *code)
{
    return strcmp(code, "no_leader") == 0 || strcmp(code, "leadership_lost") == 0 ||
           strcmp(code, "shutting_down") == 0 || strcmp(code, "stopped") == 0;
}

static enum verdict judge_gone(const struct tierkv_client *client, const struct call *call,
                               struct progress *progress)
{
    const size_t n = client->endpoints.n == 1 && strcmp(client->code, "backup_repairs") != 0
                         ? SEARCHES_MAX
                         : client->endpoints.n;
    progress->error = TIERKV_GONE;
    return call->search && ++progress->n_gone < n ? VERDICT_ELSEWHERE : VERDICT_STOP;
}

/* Decides from a node's HTTP response how the call continues. Sets progress->error, and notes
 * whether a write may have been applied. */
static enum verdict judge_status(struct tierkv_client *client, const struct call *call,
                                 const char *endpoint, const struct exchange_answer *answer,
                                 struct progress *progress)
{
    long status = answer->status;
    if (status >= 200 && status < 300) {
        return VERDICT_DONE;
    }
    if ((status == 307 || status == 308) && answer->redirect[0] != '\0') {
        /* Keep the error text if the leader has reported a disk problem or overload. That text
         * tells the user more than the redirect. */
        if (strcmp(client->code, "storage") != 0 && strcmp(client->code, "busy") != 0 &&
            strcmp(client->code, "corrupt") != 0) {
            snprintf(client->error_text, sizeof(client->error_text), "%s names %s as the leader",
                     endpoint, answer->redirect);
        }
        progress->doubted |= call->write && redirect_is_in_doubt(answer);
        progress->error = TIERKV_UNAVAILABLE;
        if (call->search && client->forwards) {
            return judge_gone(client, call, progress);
        }
        return VERDICT_FOLLOW;
    }
    const enum outcome outcome = read_error(client, endpoint, answer);
    const bool unknown = outcome == OUTCOME_UNKNOWN;
    /* 401 with Retry-After means that the node has not yet received the cluster's user accounts, so
     * try another node. The exception is a client whose may_forward is false. A TierKV server uses
     * such a client, which must talk to this specific address. */
    if (status == 401 && answer->retry_after_ms > 0 && client->may_forward) {
        progress->error = TIERKV_REFUSED;
        return ++progress->n_gone < SEARCHES_MAX ? VERDICT_ELSEWHERE : VERDICT_STOP;
    }
    if (answer->retry_after_ms > RETRY_AFTER_MS_MIN || !is_failover_error(client->code)) {
        progress->retry_after_ms = number_most(progress->retry_after_ms, answer->retry_after_ms);
    }
    /* Do not retry a rate-limited password. Each attempt would cost the server another hash, and
     * prolong the wait. */
    if (status == 429 && strcmp(client->code, "too_many_logins") == 0) {
        progress->error = TIERKV_REFUSED;
        return call->signs_in && answer->retry_after_ms > 0 ? VERDICT_WAIT : VERDICT_STOP;
    }
    /* Do not try other nodes, since all have the same quotas. Waiting helps only with a rate limit,
     * which comes with Retry-After. */
    if (status == 429 && strcmp(client->code, "quota_exceeded") == 0) {
        progress->error = answer->retry_after_ms > 0 ? TIERKV_UNAVAILABLE : TIERKV_REFUSED;
        return answer->retry_after_ms > 0 ? VERDICT_WAIT : VERDICT_STOP;
    }
    if (call->may_split && !unknown && strcmp(client->reason, "checks") == 0) {
        progress->error = TIERKV_UNAVAILABLE;
        return VERDICT_STOP;
    }
    if (strcmp(client->code, "result_forgotten") == 0) {
        progress->unknown = true;
        progress->error = TIERKV_UNAVAILABLE;
        return VERDICT_STOP;
    }
    if (progress->has_id && (call->fragile || !call->once) && !progress->unknown &&
        !(progress->doubted && progress->n_left > 0) && strcmp(client->code, "too_many_ids") == 0) {
        progress->has_id = false;
        progress->error = TIERKV_UNAVAILABLE;
        return VERDICT_AGAIN;
    }
    /* After damaged data, try each endpoint once, since another node may have a good copy. Further
     * rounds would only prolong the wait. */
    if (!call->write && strcmp(client->code, "corrupt") == 0) {
        progress->error = TIERKV_UNAVAILABLE;
        return ++progress->n_gone < client->endpoints.n ? VERDICT_ELSEWHERE : VERDICT_STOP;
    }
    switch (status) {
    case 404:
        progress->error = TIERKV_NOT_FOUND;
        return VERDICT_STOP;
    case 412:
        progress->error = TIERKV_CHANGED;
        return VERDICT_STOP;
    case 410:
        return judge_gone(client, call, progress);
    case 408:
    case 429:
    case 503:
        progress->unknown |= call->write && unknown;
        progress->error = TIERKV_UNAVAILABLE;
        return VERDICT_ELSEWHERE;
    case 504:
        progress->unknown |= call->write && outcome != OUTCOME_NOT_APPLIED;
        progress->error = TIERKV_UNAVAILABLE;
        return VERDICT_ELSEWHERE;
    case 507:
        progress->unknown |= call->write && unknown;
        progress->error = TIERKV_UNAVAILABLE;
        return VERDICT_STOP;
    default:
        progress->unknown |= call->write && outcome != OUTCOME_NOT_APPLIED &&
                             (unknown || (status >= 500 && strcmp(client->code, "corrupt") != 0));
        progress->unknown = progress->unknown && !is_invalid_request(status);
        progress->error = status == 501 || (status >= 400 && status < 500) ? TIERKV_REFUSED
                          : status >= 500                                  ? TIERKV_UNAVAILABLE
                                                                           : TIERKV_PROTOCOL;
        return VERDICT_STOP;
    }
}

/* Decides how the call continues after a response from a server that is not a node, usually a
 * proxy.
 *
 * If a node fails during a request, a proxy may return any page, even with status 200 or 404. So a
 * write counts as not applied only if the proxy has explicitly refused it. Even a 503 may follow an
 * attempt at a node that has died.
 */
static enum verdict judge_foreign(struct tierkv_client *client, const struct call *call,
                                  const char *endpoint, const struct exchange_answer *answer,
                                  struct progress *progress)
{
    const long status = answer->status;
    const bool is_too_large = status == 413 && call->body_len > PROXY_BODY_BYTES_MIN;
    snprintf(client->error_text, sizeof(client->error_text),
             "%s answered %ld, but is no TierKV node: %s", endpoint, status,
             is_too_large ? "raise the proxy's limit for request bodies"
                          : "check the address, or the proxy there");
    client->code[0] = client->reason[0] = client->place[0] = '\0';
    client->foreign_status = status;
    /* Hide the proxy's HTTP status from the caller, except for 413 (request too large). The caller
     * can react to that status by sending smaller requests. */
    client->status = is_too_large ? status : 0;
    progress->unknown |= call->write && !is_invalid_request(status) && status != 401 &&
                         status != 403 && status != 408 && status != 429 && status != 503;
    progress->doubted |= call->write && !is_too_large && (status == 503 || answer->resent);
    progress->retry_after_ms = number_most(progress->retry_after_ms, answer->retry_after_ms);
    progress->error = is_too_large ? TIERKV_REFUSED : TIERKV_UNAVAILABLE;
    return is_too_large ? VERDICT_STOP : VERDICT_ELSEWHERE;
}

/* Whether a proxy may retry this write by itself. Proxies resend PUT and DELETE to another node if
 * the first one fails. */
static bool proxy_may_repeat(const struct call *call)
{
    return call->write && strcmp(call->method, "POST") != 0;
}

/* Whether libcurl or a proxy may already have sent the write to a node, before the attempt that
 * produced this response. */
static bool may_conceal_try(const struct call *call, const struct exchange_answer *answer,
                            const struct progress *progress)
{
    /* Proxies written in Go also retry a POST if it has an idempotency key. */
    const bool is_repeatable =
        proxy_may_repeat(call) || (progress->has_id && answer->status == 503);
    return answer->resent || (answer->is_relayed && is_repeatable);
}

/* Updates progress->doubted after a node's response to a write. A redirect or "not applied" covers
 * only the attempt that this node received, not a hidden earlier one.
 *
 * A final refusal clears the flag if the request has an idempotency key, because the cluster would
 * have repeated an earlier result. Without a key, 404, 409 and 412 prove nothing: an earlier
 * attempt of the same write may have caused them.
 */
static void doubt_update(const struct call *call, const struct exchange_answer *answer,
                         enum verdict verdict, struct progress *progress)
{
    const long status = answer->status;
    const bool is_judged = progress->error == TIERKV_REFUSED || progress->error == TIERKV_CHANGED ||
                           progress->error == TIERKV_NOT_FOUND || progress->error == TIERKV_GONE;
    const bool is_of_state = status == 404 || status == 409 || status == 412;
    if (verdict == VERDICT_STOP && is_judged && (progress->has_id || !is_of_state)) {
        progress->doubted = false;
    } else if (verdict == VERDICT_AGAIN) {
        progress->doubted |= answer->resent;
    } else {
        progress->doubted |= may_conceal_try(call, answer, progress);
    }
}

/* Whether a retry is unsafe, because the request could be applied twice with different results. The
 * idempotency key protects only calls with `once` set; some server releases ignore the key for
 * other calls. */
static bool is_unguarded(const struct call *call, const struct progress *progress)
{
    return call->fragile && !(call->once && progress->has_id);
}

/* Whether the request may be sent again while a silent node still has a copy. A wait for a lock may,
 * because each copy has a lease of its own. */
static bool may_overtake(const struct call *call, const struct progress *progress)
{
    return !call->write || call->queued_ms != 0 ||
           (progress->has_id && !is_unguarded(call, progress));
}

static enum verdict judge_tls(const struct tierkv_client *client, struct progress *progress)
{
    static_assert(ENDPOINTS_MAX <= 64, "each endpoint has a bit");
    if (!progress->at_leader) {
        progress->tls_failed |= UINT64_C(1) << client->cursor;
    }
    const bool ends = progress->at_leader ? progress->redirected
                                          : (size_t)__builtin_popcountll(progress->tls_failed) ==
                                                client->endpoints.n;
    progress->error = ends ? TIERKV_TLS : TIERKV_UNREACHABLE;
    return ends ? VERDICT_STOP : VERDICT_ELSEWHERE;
}

/* Decides how the call continues after an attempt, whether or not it got a response. Updates
 * `progress` and the client's error text. */
static enum verdict call_judge(struct tierkv_client *client, const struct call *call,
                               const char *endpoint, const struct exchange_answer *answer,
                               struct progress *progress)
{
    const bool tls_failed = answer->failure == EXCHANGE_TLS ||
                            answer->failure == EXCHANGE_NOT_TLS ||
                            answer->failure == EXCHANGE_ONLY_TLS;
    progress->met = progress->met || (answer->failure != EXCHANGE_UNREACHABLE && !tls_failed);
    if (answer->failure == EXCHANGE_ANSWERED) {
        client->status = answer->status;
        const enum verdict verdict = judge_status(client, call, endpoint, answer, progress);
        if (call->write) {
            doubt_update(call, answer, verdict, progress);
        }
        return verdict;
    }
    client->was_cut |= progress->took_ms >= PROXY_IDLE_MS_MIN &&
                       (answer->failure == EXCHANGE_FOREIGN || answer->failure == EXCHANGE_BROKEN);
    if (answer->failure == EXCHANGE_FOREIGN) {
        return judge_foreign(client, call, endpoint, answer, progress);
    }
    if (progress->left.has_left && progress->has_id && may_overtake(call, progress)) {
        progress->doubted |= call->write && answer->sent; /* The next result tells the outcome */
    } else {
        progress->unknown |= call->write && answer->sent;
    }
    /* Do not overwrite the text of a TLS error with "unreachable", which tells the user less. */
    if (answer->failure != EXCHANGE_UNREACHABLE || progress->tls_failed == 0) {
        snprintf(client->error_text, sizeof(client->error_text), "%s: %s", endpoint, answer->cause);
    }
    if (tls_failed) {
        client->tls_failure = answer->failure;
        return judge_tls(client, progress);
    }
    if (answer->passed_on && answer->failure != EXCHANGE_CANCELLED) {
        progress->error =
            answer->failure == EXCHANGE_STOPPED ? TIERKV_CANCELLED : TIERKV_UNREACHABLE;
        return VERDICT_STOP;
    }
    switch (answer->failure) {
    case EXCHANGE_NO_MEMORY:
        progress->error = TIERKV_NO_MEMORY;
        return VERDICT_STOP;
    case EXCHANGE_PROTOCOL:
        progress->error = TIERKV_PROTOCOL;
        return VERDICT_STOP;
    case EXCHANGE_CANCELLED:
        progress->error = TIERKV_CANCELLED;
        return VERDICT_STOP;
    case EXCHANGE_TIMEOUT:
        progress->error = TIERKV_TIMEOUT;
        return VERDICT_ELSEWHERE;
    case EXCHANGE_BROKEN:
        progress->n_broken++;
        progress->error = TIERKV_UNREACHABLE;
        return VERDICT_ELSEWHERE;
    default:
        progress->error = TIERKV_UNREACHABLE;
        return VERDICT_ELSEWHERE;
    }
}

/* Updates progress->cause after a failed attempt. A redirect, a timeout and an unreachable node
 * explain nothing, so they do not replace it. */
static void cause_update(const struct tierkv_client *client, const struct exchange_answer *answer,
                         struct progress *progress)
{
    const bool is_answered = answer->failure == EXCHANGE_ANSWERED;
    const bool is_silent =
        answer->failure == EXCHANGE_TIMEOUT || answer->failure == EXCHANGE_UNREACHABLE;
    struct cause *cause = &progress->cause;
    /* Near the deadline, whole rounds time out only because the attempts get too little time. */
    if (answer->failure == EXCHANGE_TIMEOUT) {
        cause->n_pauses = 0;
    }
    if ((is_answered && answer->status < 400) || (is_silent && !answer->passed_on)) {
        return;
    }
    cause->status = is_answered && progress->error == TIERKV_UNAVAILABLE ? answer->status : 0;
    cause->n_pauses = 0;
    memcpy(cause->text, client->error_text, sizeof(cause->text));
}

/* Makes progress->cause the error of a call whose last attempt got no response. The cause is
 * outdated once all endpoints were unreachable for a whole round. If a write may have been applied,
 * the last error stays, since it may explain the doubt. */
static void cause_restore(struct tierkv_client *client, struct progress *progress)
{
    const struct cause *cause = &progress->cause;
    if (cause->status == 0 || cause->n_pauses > 1 || progress->unknown ||
        (progress->error != TIERKV_TIMEOUT && progress->error != TIERKV_UNREACHABLE)) {
        return;
    }
    progress->error = TIERKV_UNAVAILABLE;
    client->status = cause->status;
    memcpy(client->error_text, cause->text, sizeof(client->error_text));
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
static bool pause_between_rounds(struct tierkv_client *client, struct progress *progress)
{
    /* Give up if no server has responded, now or recently: a short wait will not change that. */
    if (!client->met && !progress->met) {
        return false;
    }
    const uint64_t wait_ms = number_most(progress->pause_ms, progress->retry_after_ms);
    if (exchange_now_ms() + wait_ms >= progress->deadline_ms) {
        return false;
    }
    call_wait_tell(client);
    call_sleep(client, wait_ms);
    progress->pause_ms = number_least(progress->pause_ms * 3 / 2, PAUSE_MS_MAX);
    progress->retry_after_ms = 0;
    progress->n_failures = 0;
    progress->n_redirects = 0;
    progress->cause.n_pauses++;
    return true;
}

/* Precedes a write that cannot be sent again with a harmless request, so that a frozen node does not
 * get the write. Returns false if the node is silent, and then fills *ret_answer. */
static bool node_responds(struct tierkv_client *client, const struct lookout_attempt *attempt,
                          struct exchange_request *write, struct progress *progress,
                          struct exchange_answer *ret_answer)
{
    if (client->endpoints.n == 1 || exchange_is_connected(client->exchange, write->endpoint)) {
        return true;
    }
    const uint64_t began_ms = exchange_now_ms();
    const struct exchange_request request = {.method = "GET",
                                             .endpoint = write->endpoint,
                                             .target = "/livez",
                                             .timeout_ms = write->timeout_ms,
                                             .connect_timeout_ms = write->connect_timeout_ms,
                                             .is_anonymous = true};
    progress->left = lookout_run(&client->lookout, client->exchange, attempt, &request, ret_answer);
    exchange_answer_free(ret_answer);
    ret_answer->sent = ret_answer->resent = false;
    write->timeout_ms -= number_least(exchange_now_ms() - began_ms, write->timeout_ms - 1);
    return ret_answer->failure != EXCHANGE_TIMEOUT;
}

/* Sends the request once. */
static void call_attempt(struct tierkv_client *client, const struct call *call,
                         const char *endpoint, uint64_t left_ms, struct progress *progress,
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
        .values = call->write && client->writes_files ? "tierkv-values: files" : NULL,
        .timeout_ms = call->sink != NULL ? call->silence_ms : call->wait_ms + left_ms,
        .connect_timeout_ms = left_ms,
        .forwards = client->forwards,
        .fragile = call->write && is_unguarded(call, progress),
        .cautious = cautious || call->is_bulk || call->sink != NULL,
        .sink = call->sink,
        .context = call->context};
    if (progress->at_leader && progress->redirected && client->may_forward && !client->forwards) {
        request.connect_timeout_ms =
            number_least(left_ms / 3 + 1, LEADER_CONNECT_MS + 3 * progress->took_ms);
    }
    if (call->until_ms != 0) {
        const uint64_t now_ms = exchange_now_ms();
        const uint64_t rest_ms = call->until_ms > now_ms ? call->until_ms - now_ms : 1;
        request.timeout_ms = request.timeout_ms < rest_ms ? request.timeout_ms : rest_ms;
    }
    char waited[64];
    if (call->queued_ms != 0) {
        snprintf(waited, sizeof(waited), "tierkv-waited: %" PRIu64 "ms",
                 exchange_now_ms() - call->queued_ms);
        request.header = waited;
    }
    struct lookout_attempt attempt = {.endpoints = &client->endpoints,
                                      .wait_ms = call->wait_ms,
                                      .is_anywhere = call->anywhere,
                                      .n_left = progress->n_left};
    if (!may_overtake(call, progress) &&
        !node_responds(client, &attempt, &request, progress, ret_answer)) {
        return;
    }
    attempt.is_bound = !may_overtake(call, progress) || call->stays || call->sink != NULL;
    progress->left =
        lookout_run(&client->lookout, client->exchange, &attempt, &request, ret_answer);
}

/* Decides after an attempt whether the endpoints shall forward requests to the leader, instead of
 * redirecting. Returns `verdict`, or a new verdict if forwarding has just begun. */
static enum verdict forwarding_choose(struct tierkv_client *client,
                                      const struct exchange_answer *answer, enum verdict verdict,
                                      struct progress *progress)
{
    if (client->forwards || !client->may_forward) {
        client->forwards &= verdict != VERDICT_DONE || client->forward_term == 0 ||
                            answer->term <= client->forward_term;
        return verdict;
    }
    client->forward_term = 0;
    if (verdict == VERDICT_FOLLOW) {
        progress->term = answer->term;
        client->forward_term = answer->offers_forward ? 0 : answer->term;
        /* Also switch to forwarding after too many redirects: they loop if they point to the load
         * balancer. */
        client->forwards = answer->offers_forward || progress->n_redirects == REDIRECTS_MAX;
        return answer->offers_forward ? VERDICT_AGAIN : verdict;
    }
    if (progress->at_leader && progress->redirected && answer->failure != EXCHANGE_ANSWERED &&
        answer->failure != EXCHANGE_CANCELLED && !answer->passed_on) {
        client->forward_term = progress->term;
        client->forwards = true;
        return VERDICT_ELSEWHERE;
    }
    client->forwards = answer->failure == EXCHANGE_FOREIGN;
    return verdict;
}

/* Chooses the node for the next attempt, and pauses if needed. Returns false if the call must end.
 */
static bool move_on(struct tierkv_client *client, const char *endpoint, enum verdict verdict,
                    const char *redirect, struct progress *progress)
{
    if (verdict == VERDICT_AGAIN) {
        return true;
    }
    if (verdict == VERDICT_WAIT) {
        return pause_between_rounds(client, progress);
    }
    if (verdict == VERDICT_FOLLOW) {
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
                       const struct exchange_answer *answer, struct progress *progress)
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
        progress->deadline_ms += number_least(progress->took_ms, call->wait_ms);
    }
    progress->n_left += progress->left.has_left;
}

/* Whether the call may make another attempt after this verdict. */
static bool may_retry(const struct call *call, enum verdict verdict,
                      const struct exchange_answer *answer, const struct progress *progress)
{
    if (verdict == VERDICT_STOP || (is_unguarded(call, progress) && progress->unknown)) {
        return false;
    }
    if (progress->left.has_left && answer->sent && !may_overtake(call, progress)) {
        return false;
    }
    return !(call->fragile && !progress->has_id && progress->doubted &&
             verdict == VERDICT_ELSEWHERE);
}

uint64_t call_deadline_ms(const struct tierkv_client *client, const struct call *call)
{
    const uint64_t until_ms = exchange_now_ms() + client->timeout_ms;
    return call->until_ms != 0 ? number_least(call->until_ms, until_ms) : until_ms;
}

int call_send(struct tierkv_client *client, const struct call *call, uint64_t until_ms,
              struct exchange_answer *ret_answer)
{
    struct progress progress = {.deadline_ms = until_ms,
                                .pause_ms = PAUSE_MS_MIN,
                                .has_id = call->once || proxy_may_repeat(call),
                                .error = TIERKV_TIMEOUT};
    call_error_clear(client);
    uint64_t doubted_ms = 0; /* Start of the first attempt that may have been applied */
    for (;;) {
        uint64_t now = exchange_now_ms();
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
        progress.took_ms = exchange_now_ms() - now;
        enum verdict verdict = call_judge(client, call, endpoint, &answer, &progress);
        verdict = forwarding_choose(client, &answer, verdict, &progress);
        node_leave(client, call, &answer, &progress);
        if (verdict == VERDICT_DONE) {
            client->met = true;
            *ret_answer = answer;
            return 0;
        }
        cause_update(client, &answer, &progress);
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
    cause_restore(client, &progress);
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
