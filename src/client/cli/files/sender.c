/* Sends one step of a long import. See sender.h.
 *
 * If the cluster is busy, slow or without a leader, the step is sent again with the same
 * idempotency key. So it is applied only once, even if an answer was lost.
 */
#include "client/cli/files/sender.h"

#include "client/cli/changes/patience.h"
#include "client/cli/identity.h"
#include "client/library/call.h"
#include "document/json/body_object.h"
#include "document/json/writer.h"

#include <inttypes.h>
#include <stdlib.h>

static void put_write(struct text *body, const struct tierkv_operation *put, bool keeps)
{
    const bool is_permanent = put->ttl_ms == CALL_PERMANENT;
    json_put_bytes(body, "put", put->key, put->key_len);
    json_put_bytes(body, "value", put->value, put->value_len);
    if (keeps && !is_permanent) {
        json_put_bool(body, "keep", true);
    }
    json_put_u64(body, "flags", put->flags);
    if (put->ttl_ms != 0 && !is_permanent) {
        char ttl[32];
        snprintf(ttl, sizeof(ttl), "%" PRIu64 "ms", put->ttl_ms);
        json_put_string(body, "ttl", ttl);
    }
}

/* Writes the transaction that call_txn() would. That function goes through jansson, which is
 * several times slower. */
static void body_write(struct text *body, const struct change_set *step, bool keeps)
{
    body->n = 0;
    json_object_begin(body, NULL);
    json_array_begin(body, "if");
    for (size_t i = 0; i < step->n; i++) {
        const struct tierkv_condition *condition = &step->conditions[i];
        if (condition->number != CHANGE_SET_UNGUARDED) {
            json_object_begin(body, NULL);
            json_put_bytes(body, "key", condition->key, condition->key_len);
            json_put_u64(body, "revision", condition->number);
            json_object_end(body);
        }
    }
    json_array_end(body);
    json_array_begin(body, "then");
    for (size_t i = 0; i < step->n; i++) {
        const struct tierkv_operation *operation = &step->operations[i];
        json_object_begin(body, NULL);
        if (operation->change == TIERKV_CHANGE_PUT) {
            put_write(body, operation, keeps);
        } else {
            json_put_bytes(body, "delete", operation->key, operation->key_len);
        }
        json_object_end(body);
    }
    json_array_end(body);
    json_object_end(body);
}

static int transaction_send(struct sender *sender)
{
    struct tierkv_client *client = sender->client;
    const bool is_dry = (sender->options & CALL_DRY) != 0;
    struct exchange_answer answer;
    body_write(&sender->body, &sender->step, (sender->options & CALL_KEEPS) != 0);
    if (sender->body.failed) {
        return call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
    }
    int status = call_run(client,
                          &(struct call){.method = "POST",
                                         .target = is_dry ? "/txn?dry_run" : "/txn",
                                         .body = sender->body.bytes,
                                         .body_len = sender->body.n,
                                         .content_type = "application/json",
                                         .is_bulk = true,
                                         .may_split = sender->step.n > 1,
                                         .write = !is_dry,
                                         .once = !is_dry},
                          &answer);
    if (status != 0) {
        return status;
    }
    struct body_object result = {0};
    struct body_error error;
    if (answer.body != NULL) {
        (void)body_object_read(answer.body, answer.body_len, 64, &result, &error);
    }
    const struct body_member *succeeded = body_object_find(&result, "succeeded");
    const struct body_member *revision = body_object_find(&result, "revision");
    if (succeeded == NULL || succeeded->kind != BODY_BOOLEAN) {
        status = call_fail(client, TIERKV_PROTOCOL, "the answer is not that of a transaction");
    } else if (*succeeded->value == 'f') {
        status = call_fail(client, TIERKV_CHANGED, tierkv_strerror(TIERKV_CHANGED));
    } else if (revision != NULL) {
        char digits[24];
        snprintf(digits, sizeof(digits), "%.*s", (int)revision->value_len, revision->value);
        sender->revision = strtoull(digits, NULL, 10);
    }
    body_object_free(&result);
    exchange_answer_free(&answer);
    return status;
}

static int attempt_send(struct sender *sender)
{
    const struct change_set *step = &sender->step;
    if (step->bytes <= CHANGES_BYTES_MAX) {
        return transaction_send(sender);
    }
    const uint64_t *present = &step->conditions->number;
    return step_put_alone(sender->client, step->operations,
                          *present != CHANGE_SET_UNGUARDED ? present : NULL, sender->options,
                          &sender->revision);
}

static void sender_run(void *context)
{
    struct sender *sender = context;
    struct tierkv_client *client = sender->client;
    struct patience patience = patience_begin();
    bool is_in_doubt = false;
    for (;;) {
        sender->status = attempt_send(sender);
        is_in_doubt |= sender->status == TIERKV_OUTCOME_UNKNOWN;
        if (!patience_waits(&patience, client, sender->status)) {
            break;
        }
        client->repeat = true;
    }
    if (sender->status != 0 && is_in_doubt) {
        sender->status = TIERKV_OUTCOME_UNKNOWN;
    }
}

/* Whether a key is written without a condition. It may have got a lease or TTL since it was read. */
static bool has_unguarded(const struct change_set *step)
{
    size_t i = 0;
    while (i < step->n && step->conditions[i].number != CHANGE_SET_UNGUARDED) {
        i++;
    }
    return i < step->n;
}

bool sender_start(struct sender *sender, bool is_dry)
{
    const struct changes *changes = sender->step.changes;
    const struct cli *cli = changes->cli;
    if (sender->client == NULL &&
        identity_client_open(cli, cli->endpoints, cli->timeout_ms, &sender->client) != 0) {
        return false;
    }
    sender->client->wait_tell = NULL;
    memcpy(sender->client->note, cli->client->note, sizeof(cli->client->note));
    const bool keeps = changes->transients.n_kept > 0 || (!is_dry && has_unguarded(&sender->step));
    sender->options = (is_dry ? CALL_DRY : 0) | (keeps ? CALL_KEEPS : 0);
    sender->thread.blocks_signals = true;
    return thread_start(&sender->thread, "tierkv import", sender_run, sender) == 0;
}

void sender_finish(struct sender *sender)
{
    thread_join(&sender->thread);
}

void sender_close(struct sender *sender)
{
    tierkv_client_close(sender->client);
    free(sender->body.bytes);
}
