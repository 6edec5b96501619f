/* Sends a step, and if it lets keys stay, gets past those that other clients have changed:
 *
 * 1. The server says only that some condition fails. So halves of the conditions are sent alone,
 *    until each failing one is known.
 * 2. The step is sent again without these keys. If more have changed meanwhile, both steps repeat.
 * 3. Once the rest is written, the history tells who has changed each key that stays.
 */
#include "client/cli/changes/step.h"

#include "client/cli/history/history_columns.h"
#include "client/cli/key.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A key that is created and deleted all the time may fail the step, and then pass the search. The
 * step fails after this many searches that have found nothing. */
#define FUTILE_SEARCHES_MAX 100
/* A larger value counts as a bulk request. */
#define BULK_BYTES (256u << 10)

/* What is left of a step, and what was taken out of it. */
struct rest {
    struct step step;
    struct tierkv_operation operations[STEP_CHANGES_MAX], staying[STEP_CHANGES_MAX];
    struct tierkv_condition conditions[STEP_CHANGES_MAX];
    bool fails[STEP_CHANGES_MAX]; /* For each condition */
    size_t n_staying;
};

/* ---- The request ---- */

int step_put_alone(struct tierkv_client *client, const struct tierkv_operation *operation,
                   const uint64_t *present, unsigned options, uint64_t *ret_revision)
{
    const bool is_dry = (options & CALL_DRY) != 0;
    const bool is_permanent = operation->ttl_ms == CALL_PERMANENT;
    char query[128], condition[CLI_CONDITION_BYTES];
    json_t *root = NULL;
    int n = snprintf(query, sizeof(query), "?flags=%" PRIu64 "%s%s", operation->flags,
                     (options & CALL_KEEPS) != 0 && !is_permanent ? "&keep" : "",
                     is_dry ? "&dry_run" : "");
    if (operation->lease != 0) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&lease=%" PRIu64, operation->lease);
    } else if (operation->ttl_ms != 0 && !is_permanent) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&ttl=%" PRIu64 "ms", operation->ttl_ms);
    }
    const int status = call_write_key(
        client, "/key/", operation->key, operation->key_len, query,
        (struct call){.method = "PUT",
                      .body = operation->value,
                      .body_len = operation->value_len,
                      .content_type = "application/octet-stream",
                      .header = present != NULL ? cli_key_condition(*present, condition) : NULL,
                      .is_bulk = operation->value_len > BULK_BYTES,
                      .write = !is_dry,
                      .is_dry = is_dry,
                      .once = !is_dry},
        &root);
    if (status == 0) {
        *ret_revision = row_number(root, "revision");
    }
    json_decref(root);
    return status;
}

static int request_send(struct tierkv_client *client, struct step *step)
{
    step->n_written = step->n;
    if (step->n == 0) {
        return 0;
    }
    if (step->is_plain_put) {
        const uint64_t *present = step->n_conditions > 0 ? &step->conditions->number : NULL;
        return step_put_alone(client, step->operations, present, step->options, &step->revision);
    }
    return call_txn(client, step->conditions, step->n_conditions, step->operations, step->n,
                    step->options | CALL_MAY_SPLIT, &step->revision);
}

/* ---- Keys that stay ---- */

static void name_tell(const char *before, const char *name)
{
    if (*name != '\0') {
        fprintf(stderr, "%s%s", before, cli_line_of(name).text);
    }
}

void step_stay_tell(const void *key, size_t key_len, bool is_deleted, const json_t *change)
{
    const uint64_t revision = row_number(change, "revision");
    const char *time = row_text(change, "time");
    const char *user = row_text(change, "user"), *author = row_text(change, "by");

    fprintf(stderr, "tierkv: stays: %s%s", cli_line(key, key_len, SIZE_MAX).text,
            is_deleted ? " was deleted" : " was written");
    name_tell(" by ", *author != '\0' ? author : user);
    name_tell(" as user ", *author != '\0' ? user : "");
    name_tell(" at ", *time != '\0' ? history_time(time).text : "");
    if (revision != 0) {
        fprintf(stderr, ", revision %" PRIu64, revision);
    }
    fputc('\n', stderr);
}

static bool is_as_wanted(const struct tierkv_key_version *last,
                         const struct tierkv_operation *wanted)
{
    if (last->deleted || wanted->change == TIERKV_CHANGE_DELETE) {
        return last->deleted && wanted->change == TIERKV_CHANGE_DELETE;
    }
    return !last->secret && last->flags == wanted->flags && last->expires_ms == 0 &&
           wanted->ttl_ms == 0 && last->value_len == wanted->value_len &&
           (last->value_len == 0 || memcmp(last->value, wanted->value, last->value_len) == 0);
}

/* Names a key that was taken out of a step. Returns false instead if the other client has made the
 * very change that was wanted. */
static bool staying_tell(struct tierkv_client *client, const struct tierkv_operation *wanted)
{
    struct tierkv_versions *versions = NULL;
    json_t *root = NULL;
    bool stays = true;

    const int status = tierkv_history(client, wanted->key, wanted->key_len, TIERKV_LEVEL_CONSISTENT,
                                      0, 1, &versions);
    if (status == 0 && versions->n > 0) {
        stays = !is_as_wanted(versions->versions, wanted);
        root = row_json_load(versions->json, strlen(versions->json));
    }
    if (stays) {
        step_stay_tell(wanted->key, wanted->key_len, root != NULL && versions->versions->deleted,
                       json_array_get(json_object_get(root, "versions"), 0));
    }
    json_decref(root);
    tierkv_versions_free(versions);
    return stays;
}

/* Sets rest->fails for those of `n` conditions that fail. Returns 0 or a TIERKV_ code. */
static int failing_find(struct tierkv_client *client, struct rest *rest, size_t first, size_t n)
{
    int status = call_txn(client, &rest->conditions[first], n, NULL, 0, 0, NULL);
    if (status != TIERKV_CHANGED) {
        return status;
    }
    if (n < 2) {
        rest->fails[first] = true;
        return 0;
    }
    status = failing_find(client, rest, first, n / 2);
    if (status != 0) {
        return status;
    }
    return failing_find(client, rest, first + n / 2, n - n / 2);
}

/* Moves the operations whose conditions fail to rest->staying. */
static void failing_remove(struct rest *rest)
{
    size_t n = 0, n_conditions = 0;
    for (size_t i = 0, k = 0; i < rest->step.n; i++) {
        const struct tierkv_operation *operation = &rest->operations[i];
        const bool is_guarded =
            k < rest->step.n_conditions && rest->conditions[k].key == operation->key;
        if (is_guarded && rest->fails[k]) {
            rest->staying[rest->n_staying++] = *operation;
        } else {
            rest->operations[n++] = *operation;
        }
        if (is_guarded && !rest->fails[k]) {
            rest->conditions[n_conditions++] = rest->conditions[k];
        }
        k += is_guarded;
    }
    rest->step.n = n;
    rest->step.n_conditions = n_conditions;
}

static int rest_write(struct tierkv_client *client, struct rest *rest)
{
    int status = TIERKV_CHANGED;
    for (int n_futile = 0; status == TIERKV_CHANGED && n_futile < FUTILE_SEARCHES_MAX;) {
        const size_t n_before = rest->step.n;
        memset(rest->fails, 0, sizeof(rest->fails));
        status = failing_find(client, rest, 0, rest->step.n_conditions);
        if (status != 0) {
            return status;
        }
        failing_remove(rest);
        n_futile += rest->step.n == n_before;
        status = request_send(client, &rest->step);
    }
    return status;
}

/* Writes a step of which a condition has failed, without the keys that have changed. */
static int others_write(struct tierkv_client *client, struct step *step)
{
    static struct rest rest;

    assert(step->n <= STEP_CHANGES_MAX);
    rest.step = *step;
    rest.step.operations =
        memcpy(rest.operations, step->operations, step->n * sizeof(*step->operations));
    rest.step.conditions =
        memcpy(rest.conditions, step->conditions, step->n_conditions * sizeof(*step->conditions));
    rest.n_staying = 0;
    const int status = rest_write(client, &rest);
    if (status != 0) {
        *client->place = '\0'; /* Its index counts only the operations that were left */
        return status;
    }
    step->revision = rest.step.revision;
    step->n_written = rest.step.n_written;
    for (size_t i = 0; i < rest.n_staying; i++) {
        step->n_stayed += staying_tell(client, &rest.staying[i]);
    }
    return 0;
}

int step_send(struct tierkv_client *client, struct step *step)
{
    const int status = request_send(client, step);
    if (status != TIERKV_CHANGED || !step->lets_keys_stay) {
        return status;
    }
    if ((step->options & CALL_DRY) == 0) {
        return others_write(client, step);
    }
    /* Only the real write decides which keys stay, so the dry run checks all. */
    step->n_conditions = 0;
    return request_send(client, step);
}
