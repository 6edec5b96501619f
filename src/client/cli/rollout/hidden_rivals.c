/* Asks the members whether a host of the command's keys has a candidate. The command writes first,
 * so that an urgent fix is never held up. A write to one of a rollout's keys ends that rollout, so
 * the hosts get some time to drop the candidate. */
#include "client/cli/rollout/hidden_rivals.h"

#include "base/key.h"
#include "base/number.h"
#include "client/cli/own_rights.h"
#include "client/cli/rollout/fleet.h"
#include "client/library/call.h"

#include <stdlib.h>
#include <string.h>

#define REPORT_MS 4000 /* A host reports with each poll, which lasts 3 s */
#define RETURN_MS 10000
#define LOOK_MS   200

/* Returns the key below STAGE_FOLDER for the folder that holds the whole scope, or NULL if out of
 * memory. The scope must not be empty. The caller frees the key. */
static char *staged_folder(const struct rival_scope *scope)
{
    if (scope->prefix != NULL || scope->into != NULL) {
        return stage_key(scope->prefix != NULL ? scope->prefix : scope->into);
    }
    const struct tierkv_row *first = scope->rows, *last = first + scope->n - 1;
    const size_t n_shared =
        key_shared(first->key, last->key, number_least(first->key_len, last->key_len));
    char *key;
    const int n = (int)fleet_folder_length(first->key, n_shared);
    return asprintf(&key, STAGE_FOLDER "%.*s", n, first->key) >= 0 ? key : NULL;
}

/* Ordered, so that the highest value among the hosts counts. */
enum involvement { NO_ROLLOUTS, NO_CANDIDATE, CANDIDATE };

static enum involvement involvement_of(const struct fleet *fleet)
{
    enum involvement most = NO_ROLLOUTS;
    for (size_t i = 0; i < fleet->n && most != CANDIDATE; i++) {
        const struct fleet_host *host = &fleet->hosts[i];
        if (host->in_rollouts && !fleet_host_is_silent(host)) {
            most = *host->candidate != '\0' ? CANDIDATE : NO_CANDIDATE;
        }
    }
    return most;
}

/* Waits for fresh reports of the hosts of `folder`, and up to `wait_ms` until none has a candidate.
 * Returns CLI_NO, without a message, if one keeps it. It does so too if the scope's keys change
 * meanwhile, since a promotion also ends a candidate. */
static int candidates_await(const struct rivals *rivals, const char *folder, uint64_t wait_ms)
{
    struct cli *cli = rivals->cli;
    const uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    struct fleet fleet = {.client = cli->client};
    uint64_t before = 0, after = 0;
    bool was_seen = false;
    int code = CLI_OK;
    for (; code == CLI_OK; call_sleep(cli->client, LOOK_MS)) {
        const int status = fleet_look(&fleet, folder, true);
        if (status != 0) {
            code = cli_report(cli, status);
            break;
        }
        const enum involvement involvement = involvement_of(&fleet);
        const uint64_t waited_ms = cli_now_ms(CLOCK_MONOTONIC) - began_ms;
        if (involvement == NO_ROLLOUTS || (involvement == NO_CANDIDATE && waited_ms >= REPORT_MS)) {
            break;
        }
        if (involvement == CANDIDATE && waited_ms >= wait_ms) {
            code = CLI_NO;
        } else if (involvement == CANDIDATE && !was_seen) {
            was_seen = true;
            code = rival_scope_digest(cli, &rivals->scope, &before);
        }
    }
    fleet_free(&fleet);
    if (code == CLI_OK && was_seen) {
        code = rival_scope_digest(cli, &rivals->scope, &after);
    }
    return code == CLI_OK && before != after ? CLI_NO : code;
}

static int folder_check(const struct rivals *rivals, const char *staged, bool has_written)
{
    struct cli *cli = rivals->cli;
    const char *folder = staged + strlen(STAGE_FOLDER);
    if (!rivals->are_hidden && own_rights_may_list(cli, staged, strlen(staged))) {
        return CLI_OK;
    }
    /* The members show the hosts only to those who may write the whole folder. */
    if (!own_rights_cover(cli, folder, strlen(folder))) {
        return CLI_OK;
    }
    const int code = candidates_await(rivals, folder, has_written ? RETURN_MS : 0);
    if (code == CLI_OK) {
        return CLI_OK;
    }
    const char *outcome = has_written ? "the keys are written" : "nothing was written";
    if (code != CLI_NO) {
        fprintf(stderr, "tierkv: %s, but a rollout may still run\n", outcome);
        return CLI_FAILED;
    }
    fprintf(stderr,
            "tierkv: %s, and hosts of %s are in a rollout that may undo this command. To see and "
            "abort it, get the rights for the hosts' prefix, and repeat the command: tierkv role "
            "grant ROLE read,write --prefix %s\n",
            outcome, folder, staged);
    return has_written ? CLI_FAILED : CLI_REFUSED;
}

int hidden_rivals_check(const struct rivals *rivals, bool has_written)
{
    const struct rival_scope *scope = &rivals->scope;
    if (scope->prefix == NULL && scope->into == NULL && scope->n == 0) {
        return CLI_OK;
    }
    char *staged = staged_folder(scope);
    if (staged == NULL) {
        return cli_no_memory();
    }
    const int code = folder_check(rivals, staged, has_written);
    free(staged);
    return code;
}
