/* Acquires and releases locks. A long wait for a lock is split into "turns" of one request each.
 *
 * Each turn gets a new lease, which the server revokes if the turn fails or the client disconnects.
 * If a response is lost, that lease may hold the lock until it expires.
 */
#include "client/library/lock.h"

#include "base/clock.h"
#include "base/number.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TTL_MS_DEFAULT 15000
#define TURN_MS_MAX    600000
/* The longest wait of a lock request that a follower forwards to the leader. It is below the usual
 * idle timeouts of proxies. */
#define FORWARDED_TURN_MS_MAX 25000
/* The minimum time between the starts of two turns. */
#define TURN_MS_MIN 250
/* Extra time for the response to arrive after the wait has ended. */
#define ANSWER_MS 1000

struct lock_turns lock_turns_begin(uint64_t wait_ms)
{
    return (struct lock_turns){.began_ms = clock_now_ms(), .wait_ms = wait_ms};
}

static uint64_t left_ms(const struct lock_turns *turns)
{
    const uint64_t waited_ms = clock_now_ms() - turns->began_ms;
    return turns->wait_ms > waited_ms ? turns->wait_ms - waited_ms : 0;
}

/* Returns the deadline for the last turn, by clock_now_ms(). Returns 0 if there is no wait, or
 * if more than one full turn is left. The deadline is never earlier than the start of the wait plus
 * the client's normal timeout. */
static uint64_t end_ms(const struct tierkv_client *client, const struct lock_turns *turns)
{
    if (turns->wait_ms == 0 || left_ms(turns) > TURN_MS_MAX) {
        return 0;
    }
    const uint64_t ms = turns->wait_ms + ANSWER_MS;
    return turns->began_ms + (ms > client->timeout_ms ? ms : client->timeout_ms);
}

static char *body_make(const struct tierkv_lock_options *options, uint64_t wait_ms)
{
    const uint64_t ttl_ms = options->ttl_ms != 0 ? options->ttl_ms : TTL_MS_DEFAULT;
    json_t *root = json_pack("{so so}", "ttl", json_sprintf("%" PRIu64 "ms", ttl_ms), "wait",
                             json_sprintf("%" PRIu64 "ms", wait_ms));
    if (options->value != NULL &&
        !row_compact_set(root, "value", options->value, options->value_len)) {
        json_decref(root);
        return NULL;
    }
    return row_json_take(root);
}

/* Sends one lock request, which may wait on the server for `wait_ms`. Returns TIERKV_LOCKED if the
 * lock is still held then. */
static int turn_take(struct tierkv_client *client, const char *target,
                     const struct tierkv_lock_options *options, const struct lock_turns *turns,
                     uint64_t wait_ms, struct tierkv_holding *ret_lock)
{
    char *body = body_make(options, wait_ms);
    if (body == NULL) {
        return call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
    }
    json_t *root = NULL;
    const int status = call_write(
        client,
        &(struct call){.method = "POST",
                       .target = target,
                       .body = body,
                       .body_len = strlen(body),
                       .content_type = "application/json",
                       .write = true,
                       /* A waiter with an idempotency key would stay queued after it has left. */
                       .once = wait_ms == 0,
                       .wait_ms = wait_ms,
                       .until_ms = end_ms(client, turns),
                       .queued_ms = wait_ms > 0 ? turns->began_ms : 0},
        &root);
    free(body);
    if (status != 0) {
        return status == TIERKV_REFUSED && strcmp(client->code, "locked") == 0 ? TIERKV_LOCKED
                                                                               : status;
    }
    const struct tierkv_holding lock = {.lease = row_number(root, "lease"),
                                        .token = row_number(root, "token")};
    json_decref(root);
    if (lock.lease == 0 || lock.token == 0) {
        return call_fail(client, TIERKV_PROTOCOL, "the answer names no lock");
    }
    *ret_lock = lock;
    return 0;
}

bool lock_turns_go_on(const struct tierkv_client *client, const struct lock_turns *turns,
                      int status)
{
    const bool may_pass =
        status == TIERKV_LOCKED || status == TIERKV_UNAVAILABLE || status == TIERKV_UNREACHABLE ||
        status == TIERKV_TIMEOUT || status == TIERKV_OUTCOME_UNKNOWN ||
        (status == TIERKV_NOT_FOUND && strcmp(client->code, "no_such_lease") == 0);
    return may_pass && strcmp(client->code, "corrupt") != 0 && turns->met && left_ms(turns) > 0 &&
           !exchange_cancelled(client->exchange);
}

/* Notes whether the last turn has failed for a bad ID token. Returns whether that ends the wait. */
static bool refusal_lasts(const struct tierkv_client *client, struct lock_turns *turns, int status)
{
    if (!turns->needs_id_token || status == 0 || strcmp(client->code, SESSION_TOKEN_CODE) != 0) {
        turns->refused_ms = 0;
        return false;
    }
    if (turns->refused_ms == 0) {
        turns->refused_ms = clock_now_ms();
    }
    return clock_now_ms() - turns->refused_ms >= client->timeout_ms;
}

int lock_turns_run(struct tierkv_client *client, const void *key, size_t key_len,
                   const struct tierkv_lock_options *options, struct lock_turns *turns,
                   struct tierkv_holding *ret_lock)
{
    char *target = NULL;
    int status = call_target(client, "/lock/", key, key_len, "", &target);
    if (status != 0) {
        return status;
    }
    turns->met = turns->met || client->met;
    bool may_hold = false;
    for (;;) {
        const uint64_t turn_began_ms = clock_now_ms();
        const uint64_t wait_ms = session_limit_wait(client->session, left_ms(turns));
        status = turn_take(
            client, target, options, turns,
            number_min(wait_ms, client->forwards ? FORWARDED_TURN_MS_MAX : TURN_MS_MAX), ret_lock);
        turns->met = turns->met || client->met;
        may_hold |= status == TIERKV_OUTCOME_UNKNOWN;
        if (refusal_lasts(client, turns, status)) {
            status = TIERKV_REFUSED;
        }
        if (!lock_turns_go_on(client, turns, status)) {
            break;
        }
        const uint64_t turn_ms = clock_now_ms() - turn_began_ms, rest_ms = left_ms(turns);
        const uint64_t pause_ms = turn_ms < TURN_MS_MIN ? TURN_MS_MIN - turn_ms : 0;
        call_wait_tell(client);
        call_sleep(client, pause_ms < rest_ms ? pause_ms : rest_ms);
    }
    free(target);
    const bool is_outage =
        status == TIERKV_UNAVAILABLE || status == TIERKV_UNREACHABLE || status == TIERKV_TIMEOUT;
    return may_hold && is_outage ? TIERKV_OUTCOME_UNKNOWN : status;
}

int tierkv_lock(struct tierkv_client *client, const void *key, size_t key_len,
                const struct tierkv_lock_options *options, struct tierkv_holding *ret_lock)
{
    struct lock_turns turns = lock_turns_begin(options->wait_ms);
    return lock_turns_run(client, key, key_len, options, &turns, ret_lock);
}

int tierkv_unlock(struct tierkv_client *client, const void *key, size_t key_len,
                  const struct tierkv_holding *lock)
{
    char query[40];

    snprintf(query, sizeof(query), "?lease=%" PRIu64, lock->lease);
    return call_write_key(client, "/lock/", key, key_len, query,
                          (struct call){.method = "DELETE", .write = true}, NULL);
}
