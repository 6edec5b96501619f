/* Sends the steps of a command that writes many keys, keeps count of them, and reports the result. */
#include "client/cli/changes/changes.h"

#include "base/number.h"
#include "client/library/call.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RATE_PAUSE_MS 1000

int changes_fail(const struct cli *cli, int status, const struct tierkv_operation *operations,
                 size_t n)
{
    const char *place = cli->client->place;
    const size_t i = strncmp(place, "then[", 5) == 0 ? strtoul(place + 5, NULL, 10) : n;
    if (status == TIERKV_CHANGED) {
        return cli_fail(CLI_NO, "another client has changed one of the keys meanwhile; try again. "
                                "With --in-steps, an import writes the other keys");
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

bool changes_rate_wait(const struct changes *changes, int status, bool is_first)
{
    const struct tierkv_client *client = changes->cli->client;
    if (status != TIERKV_UNAVAILABLE || changes->total == 0 ||
        strcmp(client->code, "quota_exceeded") != 0) {
        return false;
    }
    if (is_first) {
        fprintf(stderr, "tierkv: the next step waits: %s\n", tierkv_client_error_text(client));
    }
    call_sleep(client, RATE_PAUSE_MS);
    return true;
}

int changes_send(struct changes *changes, struct step *step)
{
    int status;
    bool is_first = true;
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

bool changes_lack_room(size_t n, size_t bytes, const struct tierkv_operation *operation)
{
    return n == CHANGES_MAX ||
           (n > 0 && bytes + operation->key_len + operation->value_len > CHANGES_BYTES_MAX);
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
