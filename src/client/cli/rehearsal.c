/* See rehearsal.h. The server names one bad value of a transaction. So a refused step is halved until each of its bad
 * values stands alone. Only the first step meets the present
 * usage of a quota, so the others are summed. Any other refusal ends the rehearsal. */
#include "client/cli/rehearsal.h"

#include "base/progress.h"
#include "client/cli/rules/quota.h"
#include "client/library/call.h"

#include <string.h>

/* Then the rehearsal ends. */
#define REFUSED_MAX 1000

struct rehearsal {
    const struct plan *plan;
    struct cli *cli;
    size_t n_refused;
    bool is_unknown; /* To the server */
    bool lacks_room; /* A part does by itself. Other changes may free the room */
};

bool rehearsal_is_unknown(const struct tierkv_client *client)
{
    return strcmp(client->code, "no_such_path") == 0 ||
           (strcmp(client->code, "invalid_query") == 0 &&
            strstr(client->error_text, "unknown parameter") != NULL);
}

/* 0 or a TIERKV_ code. */
static int part_send(const struct rehearsal *rehearsal, size_t first, size_t n)
{
    static struct tierkv_condition conditions[CHANGES_MAX];
    const struct plan *plan = rehearsal->plan;
    const struct tierkv_operation *operations = &plan->operations[first];
    const unsigned options = CALL_DRY | (plan->changes->transients.n_kept > 0 ? CALL_KEEPS : 0);
    size_t n_conditions = 0;
    uint64_t revision;
    for (size_t i = first; i < first + n; i++) {
        if (plan->conditions[i].number != PLAN_UNGUARDED) {
            conditions[n_conditions++] = plan->conditions[i];
        }
    }
    return operations->key_len + operations->value_len > CHANGES_BYTES_MAX
               ? changes_put_alone(rehearsal->cli->client, operations,
                                   n_conditions > 0 ? &conditions->number : NULL, options,
                                   &revision)
               : call_txn(rehearsal->cli->client, conditions, n_conditions, operations, n, options,
                          &revision);
}

/* Refused values are counted, and are no failure yet. */
static int part_try(struct rehearsal *rehearsal, size_t first, size_t n)
{
    struct cli *cli = rehearsal->cli;
    const struct tierkv_operation *operations = &rehearsal->plan->operations[first];
    const int status = rehearsal->n_refused < REFUSED_MAX ? part_send(rehearsal, first, n) : 0;
    if (status == 0) {
        return CLI_OK;
    }
    if (rehearsal_is_unknown(cli->client)) {
        rehearsal->is_unknown = true;
        return CLI_OK;
    }
    if (status == TIERKV_REFUSED && strcmp(cli->client->code, "quota_exceeded") == 0 &&
        (first > 0 || n < plan_step_end(rehearsal->plan, 0) ||
         (n < rehearsal->plan->n && plan_has_deletes(rehearsal->plan)))) {
        rehearsal->lacks_room = true;
        return CLI_OK;
    }
    progress_clear();
    const bool breaks_rule = strcmp(cli->client->code, "rule_violated") == 0;
    const bool is_too_large = tierkv_client_status(cli->client) == 413 &&
                              (n == 1 || strcmp(cli->client->code, "value_too_large") == 0);
    if (status != TIERKV_REFUSED || (!breaks_rule && !is_too_large)) {
        return changes_fail(cli, status, operations, n);
    }
    if (n > 1) {
        const int code = part_try(rehearsal, first, n / 2);
        return code == CLI_OK ? part_try(rehearsal, first + n / 2, n - n / 2) : code;
    }
    if (is_too_large) {
        fputs("tierkv: the value of ", stderr);
        cli_write_line(stderr, operations->key, operations->key_len, SIZE_MAX);
        fprintf(stderr, " has %zu bytes\n", operations->value_len);
    }
    rehearsal->n_refused++;
    rehearsal->plan->changes->breaks_rule |= breaks_rule;
    (void)cli_report(cli, status);
    return CLI_OK;
}

int rehearsal_run(const struct plan *plan)
{
    struct rehearsal rehearsal = {.plan = plan, .cli = plan->changes->cli};
    int code = CLI_OK;
    for (size_t first = 0, end; first < plan->n && code == CLI_OK && !rehearsal.is_unknown;
         first = end) {
        end = plan_step_end(plan, first);
        progress_show(end, plan->n, "dry run: key %zu of %zu", end, plan->n);
        code = part_try(&rehearsal, first, end - first);
    }
    progress_clear();
    if (rehearsal.n_refused > 0) {
        fprintf(stderr, "tierkv: nothing was written: %s%zu of %zu changes %s refused\n",
                rehearsal.n_refused == REFUSED_MAX ? "at least " : "", rehearsal.n_refused, plan->n,
                rehearsal.n_refused == 1 ? "is" : "are");
        return CLI_REFUSED;
    }
    code = code == CLI_OK && plan_step_end(plan, 0) < plan->n
               ? quota_check(plan, rehearsal.lacks_room)
               : code;
    if (code != CLI_OK) {
        fputs("tierkv: nothing was written\n", stderr);
    }
    return code;
}
