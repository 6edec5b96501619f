/* Collects puts and deletes, and sends them as transactions of bounded size. Each transaction is
 * called a step. */
#include "client/cli/changes.h"

#include "base/progress.h"
#include "client/cli/key.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RATE_PAUSE_MS 1000

void changes_close(struct changes *changes)
{
    for (size_t i = 0; i < changes->n; i++) {
        free((void *)(uintptr_t)changes->operations[i].key);
    }
    changes->n = changes->n_conditions = changes->bytes = 0;
}

int changes_fail(const struct cli *cli, int status, const struct tierkv_operation *operations,
                 size_t n)
{
    const char *place = cli->client->place;
    const size_t i = strncmp(place, "then[", 5) == 0 ? strtoul(place + 5, NULL, 10) : n;
    const int code = cli_report(cli, status);
    if (i < n) {
        fprintf(stderr, "tierkv: that is the key %.*s\n", (int)operations[i].key_len,
                (const char *)operations[i].key);
    } else if (status == TIERKV_CHANGED) {
        fputs("tierkv: another client has changed one of the keys meanwhile; try again\n", stderr);
    }
    return code;
}

bool changes_step_halve(struct changes *changes, int status, size_t n)
{
    const struct tierkv_client *client = changes->cli->client;
    const bool is_refused =
        status == TIERKV_REFUSED && strcmp(client->code, "checks_too_slow") == 0;
    /* A busy server reaches its request timeout before the limit of processor time. */
    const bool is_late = status == TIERKV_UNAVAILABLE && strcmp(client->reason, "checks") == 0;
    if (n < 2 || (!is_refused && !is_late)) {
        return false;
    }
    changes->step_max = changes_step_limit(changes, (n + 1) / 2);
    return true;
}

size_t changes_step_limit(const struct changes *changes, size_t n)
{
    return changes->step_max > 0 && changes->step_max < n ? changes->step_max : n;
}

/* Those of the collected changes that are sent in one request. */
struct step {
    const struct tierkv_operation *operations;
    const struct tierkv_condition *conditions;
    size_t n, n_conditions;
};

/* Returns the step that begins with the change `first`, and with the condition `first_condition`. A
 * condition points to the same copy of the key as its operation. */
static struct step step_of(const struct changes *changes, size_t first, size_t first_condition)
{
    struct step step = {.operations = &changes->operations[first],
                        .conditions = &changes->conditions[first_condition],
                        .n = changes_step_limit(changes, changes->n - first)};
    for (size_t i = 0; i < step.n && first_condition + step.n_conditions < changes->n_conditions;
         i++) {
        step.n_conditions += step.conditions[step.n_conditions].key == step.operations[i].key;
    }
    return step;
}

bool changes_rate_wait(const struct changes *changes, int status, bool is_first)
{
    const struct tierkv_client *client = changes->cli->client;
    if (status != TIERKV_UNAVAILABLE || changes->total == 0 ||
        strcmp(client->code, "quota_exceeded") != 0) {
        return false;
    }
    if (is_first) {
        progress_clear();
        fprintf(stderr, "tierkv: the next step waits: %s\n", tierkv_client_error_text(client));
    }
    call_sleep(client, RATE_PAUSE_MS);
    return true;
}

/* Sends a step. Returns 0 or a TIERKV_ code. */
static int changes_send(struct changes *changes, const struct step *step)
{
    struct tierkv_client *client = changes->cli->client;
    const uint64_t *present = step->n_conditions > 0 ? &step->conditions[0].number : NULL;
    /* A key that is written without a condition may have got a lease or TTL since it was read, so
     * ask the server to keep the keys' leases and TTLs. */
    const bool keeps = changes->transients.n_kept > 0 || step->n_conditions < step->n;
    const unsigned options = keeps ? CALL_KEEPS : 0;
    for (bool is_first = true;; is_first = false) {
        int status;
        if (changes->bytes > CHANGES_BYTES_MAX) {
            /* Only a single large value can exceed CHANGES_BYTES_MAX. Send it with a plain PUT. */
            status =
                changes_put_alone(client, step->operations, present, options, &changes->revision);
        } else {
            status = call_txn(client, step->conditions, step->n_conditions, step->operations,
                              step->n, options | CALL_MAY_SPLIT, &changes->revision);
        }
        if (!changes_rate_wait(changes, status, is_first)) {
            return status;
        }
    }
}

/* Says what Ctrl-C leaves behind, and lets the signal end the process. */
static void interruption_tell(int number)
{
    static const char text[] = "\ntierkv: interrupted: a part of the changes may be written. The "
                               "same command finishes the job\n";
    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    signal(number, SIG_DFL);
    raise(number);
}

void changes_interruption_announce(void)
{
    struct sigaction present;
    if (sigaction(SIGINT, NULL, &present) == 0 && present.sa_handler == SIG_DFL) {
        signal(SIGINT, interruption_tell);
    }
}

void changes_tell_earlier(const struct changes *changes)
{
    if (changes->total > 0) {
        fprintf(stderr, "tierkv: %zu keys were changed before that\n", changes->total);
    }
}

int changes_finish(struct changes *changes)
{
    int code = CLI_OK;
    for (size_t first = 0, first_condition = 0; first < changes->n && code == CLI_OK;) {
        const struct step step = step_of(changes, first, first_condition);
        const int status = changes_send(changes, &step);
        if (status == 0) {
            changes->total += step.n;
            first += step.n;
            first_condition += step.n_conditions;
        } else if (!changes_step_halve(changes, status, step.n)) {
            code = changes_fail(changes->cli, status, step.operations, step.n);
        }
    }
    changes_close(changes);
    if (code != CLI_OK) {
        changes_tell_earlier(changes);
    }
    return code;
}

int changes_put_alone(struct tierkv_client *client, const struct tierkv_operation *operation,
                      const uint64_t *present, unsigned options, uint64_t *ret_revision)
{
    const bool is_dry = (options & CALL_DRY) != 0;
    const bool is_permanent = operation->ttl_ms == CALL_PERMANENT;
    char query[128], condition[CLI_CONDITION_BYTES], *target = NULL;
    json_t *root = NULL;
    int n = snprintf(query, sizeof(query), "?flags=%" PRIu64 "%s%s", operation->flags,
                     (options & CALL_KEEPS) != 0 && !is_permanent ? "&keep" : "",
                     is_dry ? "&dry_run" : "");
    if (operation->lease != 0) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&lease=%" PRIu64, operation->lease);
    } else if (operation->ttl_ms != 0 && !is_permanent) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&ttl=%" PRIu64 "ms", operation->ttl_ms);
    }
    int status = call_target(client, "/key/", operation->key, operation->key_len, query, &target);
    if (status != 0) {
        return status;
    }
    status = call_write(
        client,
        &(struct call){.method = "PUT",
                       .target = target,
                       .body = operation->value,
                       .body_len = operation->value_len,
                       .content_type = "application/octet-stream",
                       .header = present != NULL ? cli_key_condition(*present, condition) : NULL,
                       .write = !is_dry,
                       .once = !is_dry},
        &root);
    free(target);
    if (status == 0) {
        *ret_revision = row_number(root, "revision");
    }
    json_decref(root);
    return status;
}

bool changes_lack_room(size_t n, size_t bytes, const struct tierkv_operation *operation)
{
    return n == CHANGES_MAX ||
           (n > 0 && bytes + operation->key_len + operation->value_len > CHANGES_BYTES_MAX);
}

int changes_add(struct changes *changes, const struct tierkv_operation *operation,
                const uint64_t *present)
{
    size_t bytes = operation->key_len + operation->value_len;
    if (changes_lack_room(changes->n, changes->bytes, operation)) {
        const int code = changes_finish(changes);
        if (code != CLI_OK) {
            return code;
        }
    }
    char *copy = malloc(bytes + 1);
    if (copy == NULL) {
        return cli_no_memory();
    }
    memcpy(copy, operation->key, operation->key_len);
    if (operation->value_len > 0) {
        memcpy(copy + operation->key_len, operation->value, operation->value_len);
    }
    struct tierkv_operation *own = &changes->operations[changes->n++];
    *own = *operation;
    own->key = copy;
    own->value = copy + operation->key_len;
    changes->bytes += bytes;
    if (present != NULL) {
        changes->conditions[changes->n_conditions++] =
            (struct tierkv_condition){.key = copy,
                                      .key_len = operation->key_len,
                                      .field = TIERKV_FIELD_REVISION,
                                      .number = *present};
    }
    return CLI_OK;
}

int changes_report(const struct changes *changes)
{
    transients_report(&changes->transients);
    if (changes->cli->json) {
        printf("{\"keys\":%zu,\"revision\":%" PRIu64, changes->total, changes->revision);
        if (changes->transients.n_left_out > 0) {
            printf(",\"left_out\":%zu", changes->transients.n_left_out);
        }
        if (changes->n_stayed > 0) {
            printf(",\"stayed\":%zu", changes->n_stayed);
        }
        puts("}");
    } else if (changes->total > 0) {
        printf("%zu key%s, revision %" PRIu64 "\n", changes->total, changes->total == 1 ? "" : "s",
               changes->revision);
    } else {
        puts("0 keys");
    }
    return cli_print_finish();
}
