/* Turns responses and failures into verdicts and error texts. See call_verdict.h. */
#include "client/library/call_verdict.h"

#include "base/number.h"
#include "client/library/row.h"

#include <stdio.h>
#include <string.h>

/* The shortest wait that a server can ask for, because Retry-After counts whole seconds. */
#define RETRY_AFTER_MS_MIN 1000
/* The lowest idle timeout and body size limit that a proxy is assumed to have. Failures below these
 * values are not blamed on such a limit. */
#define PROXY_IDLE_MS_MIN    900
#define PROXY_BODY_BYTES_MIN 1024
/* How many attempts a call makes to find the node that can serve it. Even a single endpoint needs
 * several, because it may be a load balancer. */
#define SEARCHES_MAX 8

/* What an error response says about a write. */
enum outcome { OUTCOME_UNSTATED, OUTCOME_NOT_APPLIED, OUTCOME_UNKNOWN };

/* Parses an error response, {"error":{…}}, into the client's error fields. Returns the
 * outcome that the server reports. */
static enum outcome read_error(struct tierkv_client *client, const char *endpoint,
                               const struct exchange_answer *answer)
{
    const char *code = "", *message = "", *outcome = "", *reason = "", *place = "";
    json_t *root = json_loadb(answer->body, answer->body_len, JSON_REJECT_DUPLICATES, NULL);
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

static enum call_verdict judge_gone(const struct tierkv_client *client, const struct call *call,
                                    struct call_progress *progress)
{
    const size_t n = client->endpoints.n == 1 && strcmp(client->code, "backup_repairs") != 0
                         ? SEARCHES_MAX
                         : client->endpoints.n;
    progress->error = TIERKV_GONE;
    return call->search && ++progress->n_gone < n ? CALL_VERDICT_ELSEWHERE : CALL_VERDICT_STOP;
}

/* Decides from a node's HTTP response how the call continues. Sets progress->error, and notes
 * whether a write may have been applied. */
static enum call_verdict judge_status(struct tierkv_client *client, const struct call *call,
                                      const char *endpoint, const struct exchange_answer *answer,
                                      struct call_progress *progress)
{
    long status = answer->status;
    if (status >= 200 && status < 300) {
        return CALL_VERDICT_DONE;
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
        return CALL_VERDICT_FOLLOW;
    }
    const enum outcome outcome = read_error(client, endpoint, answer);
    const bool unknown = outcome == OUTCOME_UNKNOWN;
    /* 401 with Retry-After means that the node has not yet received the cluster's user accounts, so
     * try another node. The exception is a client whose may_forward is false. A TierKV server uses
     * such a client, which must talk to this specific address. */
    if (status == 401 && answer->retry_after_ms > 0 && client->may_forward) {
        progress->error = TIERKV_REFUSED;
        return ++progress->n_gone < SEARCHES_MAX ? CALL_VERDICT_ELSEWHERE : CALL_VERDICT_STOP;
    }
    if (answer->retry_after_ms > RETRY_AFTER_MS_MIN || !is_failover_error(client->code)) {
        progress->retry_after_ms = number_max(progress->retry_after_ms, answer->retry_after_ms);
    }
    /* Do not retry a rate-limited password. Each attempt would cost the server another hash, and
     * prolong the wait. */
    if (status == 429 && strcmp(client->code, "too_many_logins") == 0) {
        progress->error = TIERKV_REFUSED;
        return call->signs_in && answer->retry_after_ms > 0 ? CALL_VERDICT_WAIT : CALL_VERDICT_STOP;
    }
    /* Do not try other nodes, since all have the same quotas. Waiting helps only with a rate limit,
     * which comes with Retry-After. */
    if (status == 429 && strcmp(client->code, "quota_exceeded") == 0) {
        progress->error = answer->retry_after_ms > 0 ? TIERKV_UNAVAILABLE : TIERKV_REFUSED;
        return answer->retry_after_ms > 0 ? CALL_VERDICT_WAIT : CALL_VERDICT_STOP;
    }
    if (call->may_split && !unknown && strcmp(client->reason, "checks") == 0) {
        progress->error = TIERKV_UNAVAILABLE;
        return CALL_VERDICT_STOP;
    }
    if (strcmp(client->code, "result_forgotten") == 0) {
        progress->unknown = true;
        progress->error = TIERKV_UNAVAILABLE;
        return CALL_VERDICT_STOP;
    }
    if (progress->has_id && (call->fragile || !call->once) && !progress->unknown &&
        !(progress->doubted && progress->n_left > 0) && strcmp(client->code, "too_many_ids") == 0) {
        progress->has_id = false;
        progress->error = TIERKV_UNAVAILABLE;
        return CALL_VERDICT_AGAIN;
    }
    /* After damaged data, try each endpoint once, since another node may have a good copy. Further
     * rounds would only prolong the wait. */
    if (!call->write && strcmp(client->code, "corrupt") == 0) {
        progress->error = TIERKV_UNAVAILABLE;
        return ++progress->n_gone < client->endpoints.n ? CALL_VERDICT_ELSEWHERE
                                                        : CALL_VERDICT_STOP;
    }
    switch (status) {
    case 404:
        progress->error = TIERKV_NOT_FOUND;
        return CALL_VERDICT_STOP;
    case 412:
        progress->error = TIERKV_CHANGED;
        return CALL_VERDICT_STOP;
    case 410:
        return judge_gone(client, call, progress);
    case 408:
    case 429:
    case 503:
        progress->unknown |= call->write && unknown;
        progress->error = TIERKV_UNAVAILABLE;
        return CALL_VERDICT_ELSEWHERE;
    case 504:
        progress->unknown |= call->write && outcome != OUTCOME_NOT_APPLIED;
        progress->error = TIERKV_UNAVAILABLE;
        return CALL_VERDICT_ELSEWHERE;
    case 507:
        progress->unknown |= call->write && unknown;
        progress->error = TIERKV_UNAVAILABLE;
        return CALL_VERDICT_STOP;
    default:
        progress->unknown |= call->write && outcome != OUTCOME_NOT_APPLIED &&
                             (unknown || (status >= 500 && strcmp(client->code, "corrupt") != 0));
        progress->unknown = progress->unknown && !is_invalid_request(status);
        progress->error = status == 501 || (status >= 400 && status < 500) ? TIERKV_REFUSED
                          : status >= 500                                  ? TIERKV_UNAVAILABLE
                                                                           : TIERKV_PROTOCOL;
        return CALL_VERDICT_STOP;
    }
}

/* Decides how the call continues after a response from a server that is not a node, usually a
 * proxy.
 *
 * If a node fails during a request, a proxy may return any page, even with status 200 or 404. So a
 * write counts as not applied only if the proxy has explicitly refused it. Even a 503 may follow an
 * attempt at a node that has died.
 */
static enum call_verdict judge_foreign(struct tierkv_client *client, const struct call *call,
                                       const char *endpoint, const struct exchange_answer *answer,
                                       struct call_progress *progress)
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
    progress->retry_after_ms = number_max(progress->retry_after_ms, answer->retry_after_ms);
    progress->error = is_too_large ? TIERKV_REFUSED : TIERKV_UNAVAILABLE;
    return is_too_large ? CALL_VERDICT_STOP : CALL_VERDICT_ELSEWHERE;
}

bool call_proxy_may_repeat(const struct call *call)
{
    return call->write && strcmp(call->method, "POST") != 0;
}

/* Whether libcurl or a proxy may already have sent the write to a node, before the attempt that
 * produced this response. */
static bool may_conceal_try(const struct call *call, const struct exchange_answer *answer,
                            const struct call_progress *progress)
{
    /* Proxies written in Go also retry a POST if it has an idempotency key. */
    const bool is_repeatable =
        call_proxy_may_repeat(call) || (progress->has_id && answer->status == 503);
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
                         enum call_verdict verdict, struct call_progress *progress)
{
    const long status = answer->status;
    const bool is_judged = progress->error == TIERKV_REFUSED || progress->error == TIERKV_CHANGED ||
                           progress->error == TIERKV_NOT_FOUND || progress->error == TIERKV_GONE;
    const bool is_of_state = status == 404 || status == 409 || status == 412;
    if (verdict == CALL_VERDICT_STOP && is_judged && (progress->has_id || !is_of_state)) {
        progress->doubted = false;
    } else if (verdict == CALL_VERDICT_AGAIN) {
        progress->doubted |= answer->resent;
    } else {
        progress->doubted |= may_conceal_try(call, answer, progress);
    }
}

bool call_is_unguarded(const struct call *call, const struct call_progress *progress)
{
    return call->fragile && !(call->once && progress->has_id);
}

bool call_may_overtake(const struct call *call, const struct call_progress *progress)
{
    return !call->write || call->queued_ms != 0 ||
           (progress->has_id && !call_is_unguarded(call, progress));
}

static enum call_verdict judge_tls(const struct tierkv_client *client,
                                   struct call_progress *progress)
{
    static_assert(ENDPOINTS_MAX <= 64, "each endpoint has a bit");
    if (!progress->at_leader) {
        progress->tls_failed |= UINT64_C(1) << client->cursor;
    }
    const bool ends = progress->at_leader ? progress->redirected
                                          : (size_t)__builtin_popcountll(progress->tls_failed) ==
                                                client->endpoints.n;
    progress->error = ends ? TIERKV_TLS : TIERKV_UNREACHABLE;
    return ends ? CALL_VERDICT_STOP : CALL_VERDICT_ELSEWHERE;
}

enum call_verdict call_judge(struct tierkv_client *client, const struct call *call,
                             const char *endpoint, const struct exchange_answer *answer,
                             struct call_progress *progress)
{
    const bool tls_failed = answer->failure == EXCHANGE_TLS ||
                            answer->failure == EXCHANGE_NOT_TLS ||
                            answer->failure == EXCHANGE_ONLY_TLS;
    progress->met = progress->met || (answer->failure != EXCHANGE_UNREACHABLE && !tls_failed);
    if (answer->failure == EXCHANGE_ANSWERED) {
        client->status = answer->status;
        const enum call_verdict verdict = judge_status(client, call, endpoint, answer, progress);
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
    if (progress->left.has_left && progress->has_id && call_may_overtake(call, progress)) {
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
        return CALL_VERDICT_STOP;
    }
    switch (answer->failure) {
    case EXCHANGE_NO_MEMORY:
        progress->error = TIERKV_NO_MEMORY;
        return CALL_VERDICT_STOP;
    case EXCHANGE_PROTOCOL:
        progress->error = TIERKV_PROTOCOL;
        return CALL_VERDICT_STOP;
    case EXCHANGE_CANCELLED:
        progress->error = TIERKV_CANCELLED;
        return CALL_VERDICT_STOP;
    case EXCHANGE_TIMEOUT:
        progress->has_timed_out = true;
        progress->error = TIERKV_TIMEOUT;
        return CALL_VERDICT_ELSEWHERE;
    case EXCHANGE_BROKEN:
        progress->n_broken++;
        progress->error = TIERKV_UNREACHABLE;
        return CALL_VERDICT_ELSEWHERE;
    default:
        progress->error = TIERKV_UNREACHABLE;
        return CALL_VERDICT_ELSEWHERE;
    }
}

void call_cause_update(const struct tierkv_client *client, const struct exchange_answer *answer,
                       struct call_progress *progress)
{
    const bool is_answered = answer->failure == EXCHANGE_ANSWERED;
    const bool is_silent =
        answer->failure == EXCHANGE_TIMEOUT || answer->failure == EXCHANGE_UNREACHABLE;
    struct call_cause *cause = &progress->cause;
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

void call_cause_restore(struct tierkv_client *client, struct call_progress *progress)
{
    const struct call_cause *cause = &progress->cause;
    if (cause->status == 0 || cause->n_pauses > 1 || progress->unknown ||
        (progress->error != TIERKV_TIMEOUT && progress->error != TIERKV_UNREACHABLE)) {
        return;
    }
    progress->error = TIERKV_UNAVAILABLE;
    client->status = cause->status;
    memcpy(client->error_text, cause->text, sizeof(client->error_text));
}
