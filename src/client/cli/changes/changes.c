/* Collects puts and deletes, and sends them as transactions of bounded size. Each transaction is
 * called a step. */
#include "client/cli/changes/changes.h"

#include "base/number.h"
#include "base/progress.h"
#include "client/library/call.h"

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
    if (status == TIERKV_CHANGED) {
        progress_clear();
        fputs("tierkv: another client has changed one of the keys meanwhile; try again. With "
              "--in-steps, an import writes the other keys\n",
              stderr);
        return CLI_NO;
    }
    const int code = cli_report(cli, status);
    if (i < n) {
        fprintf(stderr, "tierkv: that is the key %.*s\n", (int)operations[i].key_len,
                (const char *)operations[i].key);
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

unsigned changes_options(const struct changes *changes)
{
    return (changes->transients.n_kept > 0 ? CALL_KEEPS : 0) |
           (changes->assumes_write ? CALL_ASSUMES_WRITE : 0);
}

/* Returns the step that begins with the change `first`, and with the condition `first_condition`. */
static struct step step_of(const struct changes *changes, size_t first, size_t first_condition)
{
    struct step step = {.operations = &changes->operations[first],
                        .conditions = &changes->conditions[first_condition],
                        .n = changes_step_limit(changes, changes->n - first),
                        /* Only a single large value can exceed CHANGES_BYTES_MAX. */
                        .is_plain_put = changes->bytes > CHANGES_BYTES_MAX};
    for (size_t i = 0; i < step.n && first_condition + step.n_conditions < changes->n_conditions;
         i++) {
        step.n_conditions += step.conditions[step.n_conditions].key == step.operations[i].key;
    }
    /* A key that is written without a condition may have got a lease or TTL since it was read, so
     * ask the server to keep the keys' leases and TTLs. */
    step.options = changes_options(changes) | (step.n_conditions < step.n ? CALL_KEEPS : 0);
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

int changes_send(struct changes *changes, struct step *step)
{
    int status;
    bool is_first = true;
    step->lets_keys_stay = changes->lets_keys_stay;
    while ((status = step_send(changes->cli->client, step)) != 0 &&
           changes_rate_wait(changes, status, is_first)) {
        is_first = false;
    }
    if (status == 0) {
        changes->total += step->n_written;
        changes->n_stayed += step->n_stayed;
        changes->revision = number_max(changes->revision, step->revision);
    }
    return status;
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
        struct step step = step_of(changes, first, first_condition);
        const int status = changes_send(changes, &step);
        if (status == 0) {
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

static void written_print(const struct changes *changes)
{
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
}

int changes_report(const struct changes *changes)
{
    const size_t n_stayed = changes->n_stayed;
    const char *stay = n_stayed == 1 ? "key stays" : "keys stay";

    transients_report(&changes->transients);
    if (!changes->cli->dry_run) {
        written_print(changes);
    }
    const int code = cli_print_finish();
    if (code != CLI_OK) {
        return code;
    }
    if (changes->cli->dry_run) {
        fprintf(stderr, "tierkv: dry run: %zu put%s, %zu delete%s, %zu %s\n", changes->n_puts,
                changes->n_puts == 1 ? "" : "s", changes->n_deletes,
                changes->n_deletes == 1 ? "" : "s", n_stayed, stay);
    } else if (n_stayed > 0) {
        fprintf(stderr,
                "tierkv: %zu %s. See tierkv history KEY, and tierkv rollback KEY REVISION\n",
                n_stayed, stay);
    }
    return n_stayed > 0 ? CLI_NO : CLI_OK;
}
