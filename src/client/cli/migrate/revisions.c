/* Keeps the source's revisions during an import, or raises the cluster's revision above them. Both
 * work through *steps*, which are requests to POST /import:
 *
 *   begin  closes an empty cluster to other writers and watchers, and starts a *run*
 *   keys   writes keys with their original revisions
 *   end    opens the cluster, at the source's revision or later
 *   abort  opens the cluster without finishing
 *   raise  raises the revision of an open cluster, whose keys got new revisions
 *   note   records that a copy has caught up (see baseline.h)
 *
 * Every step is idempotent, so it can be retried until the cluster responds.
 */
#include "client/cli/migrate/revisions.h"

#include "client/cli/migrate/stale_leases.h"
#include "client/cli/migrate/summary.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

/* With --source-gone, the cluster's final revision exceeds the source's last known revision by this
 * much. The source's clients may have seen later revisions than the import has. */
#define MARGIN 1000000
/* The interval between two checks for leases that have ended in the source. */
#define SWEEP_MS 2000
/* While another import runs, the cluster's status is polled every LOOK_MS. If that import writes
 * nothing for OTHER_MS, it counts as abandoned. */
#define LOOK_MS  100
#define OTHER_MS 3000

/* ---- Sending requests to the cluster ---- */

/* Sends a request to the cluster, and retries while the cluster is unavailable, unless `retry` is
 * NULL. Returns 0 or a TIERKV_ code. */
static int call_repeat(struct tierkv_client *client, struct retry *retry, const struct call *call,
                       json_t **ret_answer)
{
    int status;
    do {
        status = call_write(client, call, ret_answer);
    } while (retry != NULL && retry_helps(status) &&
             retry_wait(retry, tierkv_client_error_text(client)));
    if (retry != NULL && !retry_helps(status)) {
        retry_reset(retry);
    }
    return status;
}

/* Posts `step` to /import, and releases it. `ret_revision` may be NULL. Returns 0 or a TIERKV_
 * code. */
static int step_post(struct tierkv_client *client, struct retry *retry, json_t *step,
                     uint64_t *ret_revision)
{
    char *body = row_json_take(step);
    json_t *answer = NULL;

    if (body == NULL) {
        return call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
    }
    const struct call call = {.method = "POST",
                              .target = "/import",
                              .body = body,
                              .body_len = strlen(body),
                              .content_type = "application/json",
                              .write = true};
    const int status = call_repeat(client, retry, &call, &answer);
    if (status == 0 && ret_revision != NULL) {
        *ret_revision = row_number(answer, "revision");
    }
    json_decref(answer);
    free(body);
    return status;
}

int revisions_ask(struct target *target, const char *path, json_t **ret_answer)
{
    const int status = call_repeat(target->cli->client, &target->retry,
                                   &(struct call){.method = "GET", .target = path}, ret_answer);
    if (retry_helps(status)) {
        return cli_report(target->cli, status);
    }
    return CLI_OK;
}

/* Sends a GET request to the cluster. Returns the parsed response, or NULL on any failure. */
static json_t *answer_get(struct target *target, const char *path)
{
    json_t *answer = NULL;
    (void)call_repeat(target->cli->client, &target->retry,
                      &(struct call){.method = "GET", .target = path}, &answer);
    return answer;
}

static bool list_is_empty(struct target *target, const char *path, const char *member)
{
    json_t *answer = answer_get(target, path);
    const bool has_none = json_array_size(json_object_get(answer, member)) == 0;
    json_decref(answer);
    return has_none;
}

/* ---- Choosing between keeping and raising revisions ---- */

/* Returns an explanation if the last step was refused because of missing rights. Otherwise returns
 * NULL. */
static const char *obstacle_find(const struct tierkv_client *client)
{
    const long status = tierkv_client_status(client);
    return status == 401 || status == 403 ? "the user lacks the right admin" : NULL;
}

/* Fails an import that may not raise the cluster's revision. `state` says what it has written. */
static int raising_refuse(const struct target *target, const char *why, const char *state)
{
    return cli_fail(CLI_REFUSED,
                    "the revision cannot be raised above that of %s: %s. A watcher that moves "
                    "would miss changes without an error. %s. Repeat this command as an "
                    "administrator, or add --no-raise%s and restart all clients",
                    target->source->type->name, why, state,
                    cli_copy_options.revisions != NULL ? " instead of --revisions," : "");
}

/* Writes the name that identifies this import: the source's type and id, then the hash of the
 * prefix, if there is one. Returns the length without the prefix part. */
static size_t source_name(const struct source *source, char ret_name[static REVISIONS_SOURCE_BYTES])
{
    const size_t n = (size_t)snprintf(ret_name, REVISIONS_SOURCE_BYTES, "%s %016" PRIx64,
                                      source->type->name, source->id);
    if (source->prefix_len > 0) {
        snprintf(ret_name + n, REVISIONS_SOURCE_BYTES - n, " prefix %016" PRIx64,
                 source_hash(source->prefix, source->prefix_len));
    }
    return n;
}

static bool is_empty(struct target *target)
{
    return list_is_empty(target, "/key?limit=1&values=false&peek=true", "keys") &&
           list_is_empty(target, "/lease?limit=1", "leases");
}

/* Returns whether the cluster has no keys, leases, history or rules (such as quotas and schemas).
 * Only then are the source's revisions kept by default, because such an import discards the history
 * of deleted keys, and bypasses the rules. */
static bool is_unused(struct target *target)
{
    return is_empty(target) && list_is_empty(target, "/history?prefix=&limit=1", "revisions") &&
           list_is_empty(target, "/rules", "rules");
}

static bool is_asked(const char *choice)
{
    return cli_copy_options.revisions != NULL && strcmp(cli_copy_options.revisions, choice) == 0;
}

bool revisions_may_be_kept(const struct cli *cli)
{
    return cli_copy_options.from_etcd != NULL && cli_copy_options.revisions == NULL &&
           !cli->follow && !cli_copy_options.no_raise;
}

/* Starts a new run with a random id. The cluster then refuses the steps of earlier runs. Returns 0
 * or a TIERKV_ code. */
static int run_begin(struct revisions *revisions, struct target *target)
{
    if (getrandom(&revisions->run, sizeof(revisions->run), 0) != sizeof(revisions->run)) {
        revisions->run = cli_now_ms(CLOCK_REALTIME) << 12;
    }
    revisions->run = (revisions->run >> 12) + 1;
    revisions->number = 0;
    const int status = step_post(target->cli->client, &target->retry,
                                 json_pack("{ss ss sI}", "step", "begin", "source",
                                           revisions->source, "run", (json_int_t)revisions->run),
                                 NULL);
    revisions->is_in_doubt = status != 0;
    return status;
}

/* Closes the cluster, so that the source's revisions can be kept. If `must` is set, any refusal
 * fails the import. Otherwise the import may go on without keeping revisions. */
static int keeping_begin(struct revisions *revisions, struct target *target, bool must)
{
    struct cli *cli = target->cli;
    const int status = run_begin(revisions, target);
    if (status != 0) {
        const char *obstacle = obstacle_find(cli->client);
        if (obstacle != NULL && must) {
            return cli_fail(CLI_REFUSED, "revisions cannot be kept: %s", obstacle);
        }
        if (!must && strcmp(cli->client->code, "other_import") == 0) {
            /* Clear the stored name of the source. That makes revisions_look() read the cluster's
             * status again, and wait for the other import that is running there. */
            revisions->source[0] = '\0';
            return TARGET_ANEW;
        }
        if (obstacle != NULL) {
            return raising_refuse(target, obstacle, "Nothing was written");
        }
        if (!must && strcmp(cli->client->code, "not_empty") == 0) {
            return CLI_OK;
        }
        return cli_report(cli, status);
    }
    target->keeps_revisions = true;
    revisions->was_unasked = !must;
    revisions->kept_until = UINT64_MAX;
    revisions->kept_origin = TARGET_ORIGIN_OWN;
    if (cli->follow && !target->source->is_gone) {
        fputs("tierkv: revisions are kept. The cluster refuses other writers and watchers until "
              "you end this command\n",
              stderr);
    }
    return CLI_OK;
}

/* Checks at the start of the import whether it will be allowed to raise the cluster's revision at
 * its end. The probe is an empty request to POST /import, which changes nothing. */
static int raising_begin(struct target *target)
{
    const struct cli *cli = target->cli;
    if (cli_copy_options.no_raise) {
        return CLI_OK;
    }
    (void)step_post(cli->client, &target->retry, json_object(), NULL);
    const char *obstacle = obstacle_find(cli->client);
    if (obstacle != NULL) {
        return raising_refuse(target, obstacle, "Nothing was written");
    }
    if (cli->follow && cli_copy_options.from_etcd != NULL && cli_copy_options.revisions == NULL) {
        fputs("tierkv: keys get new revisions, and the cluster stays open. An empty one can keep "
              "those of etcd: --revisions keep\n",
              stderr);
    }
    return CLI_OK;
}

/* Returns the cluster's status. If an import of another source or prefix is running, first waits
 * until that import ends or stops writing. */
static json_t *status_await(const struct revisions *revisions, struct target *target)
{
    uint64_t revision = 0, moved_ms = cli_now_ms(CLOCK_MONOTONIC);
    for (;; migrate_pause(LOOK_MS)) {
        json_t *status = answer_get(target, "/status");
        const json_t *import = json_object_get(status, "import");
        const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
        moved_ms = row_number(status, "revision") != revision ? now_ms : moved_ms;
        revision = row_number(status, "revision");
        if (!row_says(import, "state", "running") ||
            row_says(import, "source", revisions->source) || now_ms - moved_ms >= OTHER_MS ||
            migrate_is_ended()) {
            return status;
        }
        json_decref(status);
    }
}

int revisions_look(struct revisions *revisions, struct target *target)
{
    const struct cli *cli = target->cli;
    if (revisions->source[0] != '\0') {
        return CLI_OK;
    }
    const size_t store_len = source_name(target->source, revisions->source);
    json_t *status = status_await(revisions, target);
    const json_t *import = json_object_get(status, "import");
    const char *earlier = row_text(import, "source");
    const bool is_same = strcmp(earlier, revisions->source) == 0;
    int code = CLI_OK;

    revisions->was_running = row_says(import, "state", "running");
    revisions->was_aborted = is_same && row_says(import, "state", "aborted") &&
                             row_number(import, "revision") == row_number(status, "revision");
    revisions->kept_until = revisions->was_running ? UINT64_MAX : row_number(import, "revision");
    revisions->kept_origin = strncmp(earlier, revisions->source, store_len) == 0
                                 ? TARGET_ORIGIN_OWN
                                 : TARGET_ORIGIN_OTHER;
    if (revisions->was_running &&
        (!is_same || is_asked("raise") || cli_copy_options.no_raise || cli->dry_run)) {
        code = cli_fail(CLI_REFUSED,
                        "an import of %s is unfinished: repeat its command, or end it with: tierkv "
                        "import --abort",
                        earlier);
    }
    json_decref(status);
    return code;
}

int revisions_begin(struct revisions *revisions, struct target *target)
{
    const struct cli *cli = target->cli;
    const bool must = revisions->was_running || is_asked("keep");
    const bool may = revisions_may_be_kept(cli);
    const bool keeps = must || (may && (revisions->was_aborted || is_unused(target)));
    if (target->source->is_gone && !revisions->was_running) {
        return CLI_OK;
    }
    if (must && !revisions->was_running && !revisions->was_aborted && !is_empty(target)) {
        return cli_fail(CLI_REFUSED, "only a cluster without keys and leases can keep revisions");
    }
    if (cli->dry_run) {
        const int code = raising_begin(target);
        summary_note(cli_copy_options.no_raise ? "revisions would not be raised"
                     : keeps                   ? "revisions would be kept"
                                               : "keys would get new revisions");
        return code;
    }
    if (keeps) {
        return keeping_begin(revisions, target, must);
    }
    return raising_begin(target);
}

/* ---- Writing keys with their original revisions ---- */

/* Sends `step` with the run's next sequence number, and releases it. Returns 0 or a TIERKV_ code.
 *
 * If the previous step got no response, a new run is started first. That step may have used up the
 * number, and the cluster would mistake this step for its retry.
 */
static int numbered_send(struct revisions *revisions, struct target *target, json_t *step,
                         uint64_t *ret_revision)
{
    int status;
    if (revisions->is_in_doubt) {
        status = run_begin(revisions, target);
        if (status != 0) {
            json_decref(step);
            return status;
        }
    }
    json_object_set_new(step, "run", json_integer((json_int_t)revisions->run));
    json_object_set_new(step, "number", json_integer((json_int_t)revisions->number + 1));
    status = step_post(target->cli->client, &target->retry, step, ret_revision);
    revisions->number += status == 0;
    revisions->is_in_doubt = retry_helps(status);
    return status;
}

/* Encodes a put or delete for a "keys" step. Returns NULL if out of memory. */
static json_t *key_json(const struct tierkv_operation *operation,
                        const struct revisions_of_key *of_key)
{
    json_t *key = row_base64_pack(operation->key, operation->key_len);
    if (operation->change != TIERKV_CHANGE_PUT) {
        return json_pack("{so}", "key_base64", key);
    }
    return json_pack("{so so sI sI sI so}", "key_base64", key, "value_base64",
                     row_base64_pack(operation->value, operation->value_len), "revision",
                     (json_int_t)of_key->revision, "created", (json_int_t)of_key->created,
                     "version", (json_int_t)of_key->version, "lease",
                     json_sprintf("%" PRIu64, operation->lease));
}

int revisions_write(struct revisions *revisions, struct target *target,
                    const struct tierkv_operation *operations,
                    const struct revisions_of_key *of_keys, size_t n, uint64_t *ret_revision)
{
    json_t *keys = json_array();
    for (size_t i = 0; i < n && keys != NULL; i++) {
        if (json_array_append_new(keys, key_json(&operations[i], &of_keys[i])) != 0) {
            json_decref(keys);
            keys = NULL;
        }
    }
    return numbered_send(revisions, target, json_pack("{ss so}", "step", "keys", "keys", keys),
                         ret_revision);
}

void revisions_idle(struct revisions *revisions, struct target *target)
{
    if (target->keeps_revisions && cli_now_ms(CLOCK_MONOTONIC) >= revisions->sweep_ms) {
        /* Revoke the cluster's copies of leases that have ended in the source. A failure is
         * harmless, because last_sweep() does this again at the end of the import. */
        (void)stale_leases_end(target->leases.pool, false);
        revisions->sweep_ms = cli_now_ms(CLOCK_MONOTONIC) + SWEEP_MS;
    }
}

/* ---- Ending the import ---- */

static int last_sweep(struct target *target)
{
    enum source_status status;
    do {
        status = stale_leases_end(target->leases.pool, true);
    } while (status == SOURCE_AGAIN && retry_wait(&target->lease_retry, target->source->error));
    return source_report(target->source, status);
}

int revisions_give_up(struct revisions *revisions, struct target *target)
{
    struct cli *cli = target->cli;
    const int status = step_post(
        cli->client, NULL, json_pack("{ss sI}", "step", "abort", "run", (json_int_t)revisions->run),
        &revisions->kept_until);
    target->keeps_revisions = status != 0;
    return cli_report(cli, status);
}

static int keeping_end(struct revisions *revisions, struct target *target, uint64_t head)
{
    struct cli *cli = target->cli;
    const struct source *source = target->source;
    if (!source->is_gone) {
        const int code = last_sweep(target);
        if (code != CLI_OK) {
            return code;
        }
    }
    const int status = numbered_send(
        revisions, target, json_pack("{ss sI}", "step", "end", "revision", (json_int_t)head),
        &target->ended);
    if (status != 0) {
        return cli_report(cli, status);
    }
    revisions->has_ended = true;
    summary_note("revisions are kept");
    return CLI_OK;
}

int revisions_end(struct revisions *revisions, struct target *target)
{
    struct cli *cli = target->cli;
    const struct source *source = target->source;
    const uint64_t known = source->head > source->revision ? source->head : source->revision;
    const uint64_t head = known + (source->is_gone ? MARGIN : 0);
    uint64_t revision = 0;
    if (cli->dry_run) {
        return CLI_OK;
    }
    if (target->keeps_revisions) {
        return keeping_end(revisions, target, head);
    }
    if (revisions->kept_origin == TARGET_ORIGIN_OWN && known <= revisions->kept_until &&
        target->n_set + target->n_deleted == 0) {
        /* This run repeats an import that kept revisions, and has changed nothing. Raising the
         * revision would cancel the watches of clients that have already moved. */
        return CLI_OK;
    }
    if (cli_copy_options.no_raise) {
        summary_note("revisions are neither kept nor raised");
        return CLI_OK;
    }
    const int status =
        step_post(cli->client, &target->retry,
                  json_pack("{ss sI}", "step", "raise", "revision", (json_int_t)head), &revision);
    if (status != 0) {
        const char *obstacle = obstacle_find(cli->client);
        if (obstacle != NULL) {
            return raising_refuse(target, obstacle, "The keys are copied");
        }
        return cli_report(cli, status);
    }
    summary_note("keys have new revisions, and the cluster is at %" PRIu64, revision);
    return CLI_OK;
}

int revisions_note(struct target *target, const char *name, uint64_t revision,
                   uint64_t other_revision, const char **ret_obstacle)
{
    struct cli *cli = target->cli;
    const int status =
        step_post(cli->client, &target->retry,
                  json_pack("{ss ss sI sI}", "step", "note", "source", name, "revision",
                            (json_int_t)revision, "other_revision", (json_int_t)other_revision),
                  NULL);
    if (status == 0) {
        *ret_obstacle = NULL;
        return CLI_OK;
    }
    *ret_obstacle = obstacle_find(cli->client);
    if (*ret_obstacle == NULL) {
        return cli_report(cli, status);
    }
    return CLI_OK;
}

void revisions_close(struct revisions *revisions, struct target *target)
{
    if (target->keeps_revisions && !revisions->has_ended &&
        (!revisions->was_unasked || revisions_give_up(revisions, target) != CLI_OK)) {
        fputs("tierkv: the cluster refuses writers and watchers while an import is unfinished: "
              "repeat this command, or run: tierkv import --abort\n",
              stderr);
    }
}

int revisions_abort(struct cli *cli)
{
    uint64_t revision = 0;
    const int status = step_post(cli->client, NULL, json_pack("{ss}", "step", "abort"), &revision);
    if (status != 0) {
        return cli_report(cli, status);
    }
    printf(cli->json ? "{\"revision\":%" PRIu64 "}\n"
                     : "the cluster is open at revision %" PRIu64 "; copied keys stay\n",
           revision);
    return cli_print_finish();
}
