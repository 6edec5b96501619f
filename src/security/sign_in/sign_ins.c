/* The thread that serves sign-ins. A request takes these steps:
 *
 * 1. With a code: wait for the provider's discovery document, and redeem the code.
 * 2. Parse the token, find the issuers that it may be from, and check its header.
 * 3. Wait for the provider's keys, and verify the signature. If the key is unknown, wait for a
 *    refresh and try once more.
 * 4. Check the claims. With a code: wait for UserInfo, if the token lacks a claim that is needed.
 *
 * A request that must wait goes into a list. Whenever a response of any provider has come, each
 * request of that list takes its steps again, and skips those that are done.
 */
#include "security/sign_in/sign_ins.h"

#include "base/clock.h"
#include "base/container.h"
#include "base/thread.h"
#include "runtime/log.h"
#include "security/sign_in/redeem.h"
#include "security/sign_in/user_info.h"
#include "security/throttle.h"

#include <stdlib.h>
#include <string.h>

#define QUEUED_MAX        1024 /* The most requests before their first step. More are slowed */
#define WAITING_MAX       1024 /* The most requests that wait for one issuer's provider. More fail */
#define REDEEMING_MAX     32   /* The most codes that are being redeemed. More are slowed */
#define WRONG_BURST       100
#define WRONG_INTERVAL_US 100000
#define SLOWED_KEYS_MAX   8 /* The most keys of an issuer that are tried for a slowed address */
#define IDLE_MS           60000

struct sign_ins {
    struct thread thread; /* The thread's lock guards `queued` */
    struct inbox_list queued;

    /* Only the thread uses the remaining fields, except that others may wake providers.multi. */
    struct inbox_list waiting;
    size_t n_redeeming;
    struct throttle *throttle;
    struct providers providers;
};

/* What a step has done with a request. After STEP_ENDS its result is set. */
enum step { STEP_PASSES, STEP_WAITS, STEP_ENDS };

/* Ends a request whose reason is written already, as by a check of id_token.h. */
static enum step end_as(struct sign_in *sign_in, enum sign_in_result result)
{
    sign_in->result = result;
    return STEP_ENDS;
}

static enum step end_with(struct sign_in *sign_in, enum sign_in_result result, const char *reason)
{
    id_token_refuse(sign_in->reason, "%s", reason);
    return end_as(sign_in, result);
}

/* ---- The steps ---- */

static enum step provider_await(struct sign_ins *sign_ins, struct sign_in *sign_in,
                                struct provider **ret_provider)
{
    const uint64_t now_ms = clock_now_ms();
    struct provider *provider = provider_of(&sign_ins->providers, sign_in->issuer, now_ms);
    if (provider == NULL) {
        return end_with(sign_in, SIGN_IN_FAILED, "out of memory");
    }
    switch (provider_prepare(&sign_ins->providers, provider, now_ms)) {
    case PROVIDER_READY:
        *ret_provider = provider;
        return STEP_PASSES;
    case PROVIDER_PENDING:
        sign_in->has_waited = true;
        return STEP_WAITS;
    default:
        return end_with(sign_in, SIGN_IN_UNAVAILABLE, provider->failure);
    }
}

/* Like provider_await(), and checks that the provider has the endpoints for a person's sign-in. */
static enum step endpoints_await(struct sign_ins *sign_ins, struct sign_in *sign_in,
                                 struct provider **ret_provider)
{
    sign_in->issuer = grants_issuer(sign_in->grants, sign_in->input.issuer);
    if (sign_in->issuer == NULL || sign_in->issuer->client_id == NULL) {
        return end_with(sign_in, SIGN_IN_NO_ISSUER, "there is no such issuer with a client id");
    }
    const enum step step = provider_await(sign_ins, sign_in, ret_provider);
    if (step != STEP_PASSES) {
        return step;
    }
    if (provider_endpoint(*ret_provider, "authorization_endpoint") == NULL ||
        provider_endpoint(*ret_provider, "token_endpoint") == NULL) {
        return end_with(sign_in, SIGN_IN_UNAVAILABLE,
                        "the provider's discovery document lacks an authorization_endpoint or a "
                        "token_endpoint with HTTPS");
    }
    return STEP_PASSES;
}

static enum step discover(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    struct provider *provider = NULL;
    const enum step step = endpoints_await(sign_ins, sign_in, &provider);
    if (step != STEP_PASSES) {
        return step;
    }
    sign_in->authorization_endpoint =
        json_string(provider_endpoint(provider, "authorization_endpoint"));
    return end_with(sign_in, SIGN_IN_DONE, "");
}

static enum step code_send(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    struct provider *provider = NULL;
    const enum step step = endpoints_await(sign_ins, sign_in, &provider);
    if (step != STEP_PASSES) {
        return step;
    }
    if (!redeem_check_origin(provider, sign_in, sign_in->reason)) {
        return end_as(sign_in, SIGN_IN_WRONG);
    }
    if (sign_ins->n_redeeming == REDEEMING_MAX) {
        return end_with(sign_in, SIGN_IN_SLOWED, "too many codes are being redeemed: try again");
    }
    sign_in->redeeming =
        redeem_start(sign_ins->providers.multi, provider, sign_in->issuer, &sign_in->input);
    if (sign_in->redeeming == NULL) {
        return end_with(sign_in, SIGN_IN_FAILED, "out of memory");
    }
    sign_ins->n_redeeming++;
    return STEP_WAITS;
}

/* Gets the ID token for a code. *ret_text is set only after STEP_PASSES, and is valid as long as
 * sign_in->redeeming. */
static enum step code_redeem(struct sign_ins *sign_ins, struct sign_in *sign_in,
                             const char **ret_text)
{
    const struct fetch *fetch = sign_in->redeeming;
    if (fetch == NULL) {
        return code_send(sign_ins, sign_in);
    }
    if (!fetch->is_done) {
        return STEP_WAITS;
    }
    const char *error = json_string_value(json_object_get(fetch->json, "error"));
    const char *detail = json_string_value(json_object_get(fetch->json, "error_description"));
    if (error != NULL && fetch->status < 429) {
        id_token_refuse(sign_in->reason, "the provider has refused the code: %.60s (%.150s)", error,
                        detail != NULL ? detail : "no description");
        return end_as(sign_in, SIGN_IN_WRONG);
    }
    const char *text = json_string_value(json_object_get(fetch->json, "id_token"));
    if (fetch->failure[0] != '\0' || text == NULL) {
        id_token_refuse(sign_in->reason, "cannot redeem the code: %s",
                        fetch->failure[0] != '\0' ? fetch->failure
                                                  : "the response has no id_token");
        return end_as(sign_in, SIGN_IN_UNAVAILABLE);
    }
    *ret_text = text;
    return STEP_PASSES;
}

static enum step token_open(struct sign_in *sign_in, const char *text)
{
    struct id_token *token = &sign_in->token;
    if (!id_token_parse(text, strlen(text), token, sign_in->reason)) {
        return end_as(sign_in, SIGN_IN_WRONG);
    }
    if (sign_in->input.code == NULL) {
        sign_in->n_candidates =
            id_token_issuers(token, sign_in->grants, sign_in->candidates, sign_in->reason);
    } else if (json_equal(json_object_get(token->claims, "iss"),
                          json_object_get(sign_in->issuer->settings, "url"))) {
        sign_in->candidates[sign_in->n_candidates++] = sign_in->issuer;
    } else {
        return end_with(sign_in, SIGN_IN_WRONG, "the provider's token names another issuer (iss)");
    }
    if (sign_in->n_candidates == 0 || !id_token_check_header(token, sign_in->reason)) {
        return end_as(sign_in, SIGN_IN_WRONG);
    }
    return STEP_PASSES;
}

/* Verifies the signature with the keys of sign_in->issuer. */
static enum step issuer_try(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    const json_t *keys = sign_in->issuer->keys;
    struct provider *provider = NULL;
    if (keys == NULL) {
        const enum step step = provider_await(sign_ins, sign_in, &provider);
        if (step != STEP_PASSES) {
            return step;
        }
        keys = provider->keys;
    }
    const size_t keys_max = sign_in->is_slowed ? SLOWED_KEYS_MAX : SIZE_MAX;
    const enum id_token_signature signature =
        id_token_verify(&sign_in->token, keys, keys_max, sign_in->reason);
    if (signature == ID_TOKEN_SIGNED) {
        return STEP_PASSES;
    }
    if (signature == ID_TOKEN_FORGED || provider == NULL) {
        return end_as(sign_in, SIGN_IN_WRONG);
    }
    /* A request waits for one refresh only. */
    if (provider->fetch != NULL ||
        (!sign_in->has_waited &&
         provider_miss_key(&sign_ins->providers, provider, clock_now_ms()))) {
        sign_in->has_waited = true;
        return STEP_WAITS;
    }
    return end_as(sign_in, SIGN_IN_WRONG);
}

/* Sets sign_in->issuer to the first candidate whose keys have signed the token. Several Kubernetes
 * clusters, for example, differ in nothing else. */
static enum step signature_verify(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    if (sign_in->is_signed) {
        return STEP_PASSES;
    }
    const struct grants_issuer *awaited = NULL;
    char outage[ID_TOKEN_REASON_BYTES] = "";
    for (size_t i = 0; i < sign_in->n_candidates; i++) {
        sign_in->issuer = sign_in->candidates[i];
        /* Candidates without keys of their own fetch the same, and the quickest must not win. */
        if (awaited != NULL && sign_in->issuer->keys == NULL) {
            continue;
        }
        const enum step step = issuer_try(sign_ins, sign_in);
        if (step == STEP_PASSES) {
            sign_in->is_signed = true;
            return STEP_PASSES;
        }
        if (step == STEP_WAITS) {
            awaited = sign_in->issuer;
        } else if (sign_in->result == SIGN_IN_FAILED) {
            return STEP_ENDS;
        } else if (sign_in->result == SIGN_IN_UNAVAILABLE) {
            memcpy(outage, sign_in->reason, sizeof(outage));
        }
    }
    if (awaited != NULL) {
        sign_in->issuer = awaited;
        return STEP_WAITS;
    }
    /* While a candidate's keys are missing, the token is not known to be wrong. */
    return *outage != '\0' ? end_with(sign_in, SIGN_IN_UNAVAILABLE, outage) : STEP_ENDS;
}

/* Lets a sign-in go on with the claims of its token alone. The reason is written. */
static enum step user_info_forgo(struct sign_in *sign_in)
{
    sign_in->lacks_user_info = true;
    log_warning("an identity provider has failed", LOG_TEXT("issuer", sign_in->issuer->item.name),
                LOG_TEXT("error", sign_in->reason));
    return STEP_PASSES;
}

static enum step user_info_ask(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    struct provider *provider = NULL;
    const enum step step = provider_await(sign_ins, sign_in, &provider);
    if (step != STEP_PASSES) {
        return step;
    }
    if (!user_info_is_needed(provider, sign_in->issuer, sign_in->token.claims)) {
        return STEP_PASSES;
    }
    sign_in->user_info = user_info_start(sign_ins->providers.multi, provider, sign_in->issuer,
                                         sign_in->redeeming->json, sign_in->reason);
    if (sign_in->user_info == NULL) {
        return user_info_forgo(sign_in);
    }
    return STEP_WAITS;
}

/* Adds the claims of UserInfo to those of a redeemed token. */
static enum step claims_complete(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    if (sign_in->redeeming == NULL) {
        return STEP_PASSES;
    }
    if (sign_in->user_info == NULL) {
        return user_info_ask(sign_ins, sign_in);
    }
    if (!sign_in->user_info->is_done) {
        return STEP_WAITS;
    }
    if (!user_info_merge(sign_in->user_info, sign_in->token.claims, sign_in->reason)) {
        return user_info_forgo(sign_in);
    }
    return STEP_PASSES;
}

static enum step user_name(struct sign_in *sign_in)
{
    char reason[ID_TOKEN_REASON_BYTES];
    if (id_token_user(&sign_in->token, sign_in->issuer, sign_in->user, reason)) {
        sign_in->claims = json_incref(sign_in->token.claims);
        return end_as(sign_in, SIGN_IN_DONE);
    }
    if (sign_in->lacks_user_info && user_info_lacks_name(sign_in->issuer, sign_in->token.claims)) {
        return end_as(sign_in, SIGN_IN_UNAVAILABLE);
    }
    return end_with(sign_in, SIGN_IN_WRONG, reason);
}

static enum step claims_check(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    const struct id_token *token = &sign_in->token;
    if (!id_token_check_claims(token, sign_in->issuer, sign_in->input.nonce, clock_wall_ms(),
                               sign_in->reason)) {
        return end_as(sign_in, SIGN_IN_WRONG);
    }
    const enum step step = claims_complete(sign_ins, sign_in);
    if (step != STEP_PASSES) {
        return step;
    }
    return user_name(sign_in);
}

/* Returns STEP_WAITS or STEP_ENDS. */
static enum step steps_take(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    const char *text = sign_in->input.id_token;
    if (text == NULL && sign_in->input.code == NULL) {
        return discover(sign_ins, sign_in);
    }
    if (text == NULL) {
        const enum step step = code_redeem(sign_ins, sign_in, &text);
        if (text == NULL) {
            return step;
        }
    }
    if (sign_in->token.text == NULL && token_open(sign_in, text) == STEP_ENDS) {
        return STEP_ENDS;
    }
    const enum step step = signature_verify(sign_ins, sign_in);
    if (step != STEP_PASSES) {
        return step;
    }
    return claims_check(sign_ins, sign_in);
}

/* ---- The queues and the thread ---- */

static struct sign_in *sign_in_of(struct inbox_item *item)
{
    return item != NULL ? container_of(item, struct sign_in, job.item) : NULL;
}

static void hand_back(struct sign_in *sign_in)
{
    inbox_put_chain(sign_in->reply, &sign_in->job.item, &sign_in->job.item);
}

/* The key of the rate limit, which has no padding. Tokens and codes count apart. */
struct sender {
    struct source network;
    bool sends_code;
};

static struct sender sender_of(const struct sign_in *sign_in)
{
    return (struct sender){source_network(&sign_in->source), sign_in->input.code != NULL};
}

static bool is_slowed(const struct sign_ins *sign_ins, const struct sign_in *sign_in)
{
    const struct sender sender = sender_of(sign_in);
    return throttle_wait_us(sign_ins->throttle, &sender, sizeof(sender), clock_now_us()) > 0;
}

static void wrong_count(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    /* Take no token from an empty bucket, so that the wait stays bounded. */
    if (!is_slowed(sign_ins, sign_in)) {
        const struct sender sender = sender_of(sign_in);
        throttle_count(sign_ins->throttle, &sender, sizeof(sender), clock_now_us());
    }
    if (sign_in->is_slowed && !sign_in->is_signed) {
        char cause[ID_TOKEN_REASON_BYTES];
        memcpy(cause, sign_in->reason, sizeof(cause));
        id_token_refuse(sign_in->reason, "too many wrong tokens came from this address, and %s",
                        cause);
        sign_in->result = SIGN_IN_SLOWED;
    }
}

static void finish(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    if (sign_in->result == SIGN_IN_WRONG) {
        wrong_count(sign_ins, sign_in);
    }
    if (sign_in->is_signed && sign_in->claims == NULL) {
        sign_in->claims = json_incref(sign_in->token.claims);
    }
    id_token_free(&sign_in->token);
    sign_ins->n_redeeming -= sign_in->redeeming != NULL;
    fetch_free(sign_in->redeeming);
    fetch_free(sign_in->user_info);
    hand_back(sign_in);
}

static size_t waiting_count(const struct sign_ins *sign_ins, const struct grants_issuer *issuer)
{
    size_t n = 0;
    for (const struct sign_in *other = sign_in_of(sign_ins->waiting.first); other != NULL;
         other = sign_in_of(other->job.item.next)) {
        n += other->issuer == issuer;
    }
    return n;
}

static enum step serve(struct sign_ins *sign_ins, struct sign_in *sign_in, bool is_new)
{
    if (sign_ins->thread.stopping) {
        return end_with(sign_in, SIGN_IN_FAILED, "the server is shutting down");
    }
    if (is_new) {
        sign_in->is_slowed = is_slowed(sign_ins, sign_in);
    }
    if (sign_in->is_slowed && sign_in->input.code != NULL) {
        return end_with(sign_in, SIGN_IN_SLOWED,
                        "too many wrong codes came from this address: wait, and try again");
    }
    const enum step step = steps_take(sign_ins, sign_in);
    if (step == STEP_WAITS && is_new && waiting_count(sign_ins, sign_in->issuer) >= WAITING_MAX) {
        return end_with(sign_in, SIGN_IN_UNAVAILABLE, "too many sign-ins wait for the provider");
    }
    return step;
}

static void serve_all(struct sign_ins *sign_ins, struct sign_in *first, bool are_new)
{
    for (struct sign_in *sign_in = first, *next; sign_in != NULL; sign_in = next) {
        next = sign_in_of(sign_in->job.item.next);
        if (serve(sign_ins, sign_in, are_new) == STEP_WAITS) {
            inbox_list_add(&sign_ins->waiting, &sign_in->job.item);
        } else {
            finish(sign_ins, sign_in);
        }
    }
}

/* Empties a queue, and returns its first request. */
static struct sign_in *queue_take(struct inbox_list *queue)
{
    struct sign_in *first = sign_in_of(queue->first);
    *queue = (struct inbox_list){0};
    return first;
}

static void sign_ins_run(void *argument)
{
    struct sign_ins *sign_ins = argument;
    for (;;) {
        thread_lock(&sign_ins->thread);
        const bool stops = sign_ins->thread.stopping;
        struct sign_in *arrived = queue_take(&sign_ins->queued);
        thread_unlock(&sign_ins->thread);
        if (fetch_advance(sign_ins->providers.multi) || stops) {
            providers_advance(&sign_ins->providers, clock_now_ms());
            serve_all(sign_ins, queue_take(&sign_ins->waiting), false);
        }
        serve_all(sign_ins, arrived, true);
        if (stops) {
            return;
        }
        curl_multi_poll(sign_ins->providers.multi, NULL, 0, IDLE_MS, NULL);
    }
}

/* ---- Queuing requests, starting and stopping: called by other threads ---- */

void sign_ins_submit(struct sign_ins *sign_ins, struct sign_in *sign_in)
{
    thread_lock(&sign_ins->thread);
    const bool has_room = sign_ins->queued.n < QUEUED_MAX;
    if (has_room) {
        inbox_list_add(&sign_ins->queued, &sign_in->job.item);
    }
    thread_unlock(&sign_ins->thread);
    if (!has_room) {
        end_with(sign_in, SIGN_IN_SLOWED, "too many sign-ins wait for their check: try again");
        hand_back(sign_in);
        return;
    }
    curl_multi_wakeup(sign_ins->providers.multi);
}

struct sign_ins *sign_ins_start(void)
{
    struct sign_ins *sign_ins = calloc(1, sizeof(*sign_ins));
    if (sign_ins == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        free(sign_ins);
        return NULL;
    }
    sign_ins->providers.multi = curl_multi_init();
    sign_ins->throttle = throttle_new(WRONG_BURST, WRONG_INTERVAL_US);
    if (sign_ins->providers.multi == NULL || sign_ins->throttle == NULL ||
        thread_start(&sign_ins->thread, "sign-ins", sign_ins_run, sign_ins) != 0) {
        sign_ins_stop(sign_ins);
        return NULL;
    }
    return sign_ins;
}

void sign_ins_stop(struct sign_ins *sign_ins)
{
    if (sign_ins == NULL) {
        return;
    }
    thread_ask_to_stop(&sign_ins->thread);
    curl_multi_wakeup(sign_ins->providers.multi);
    thread_join(&sign_ins->thread);
    providers_close(&sign_ins->providers);
    curl_multi_cleanup(sign_ins->providers.multi);
    curl_global_cleanup();
    throttle_free(sign_ins->throttle);
    free(sign_ins);
}
