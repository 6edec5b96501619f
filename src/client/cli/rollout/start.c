/* Starts a rollout, which tries new values (the "candidates") on more and more hosts before it
 * writes the real keys. stage.h describes its plan.
 *
 * 1. Abort the "rivals": earlier rollouts that conflict with this change.
 * 2. Find the prefix that the hosts follow, check the change, and build the plan.
 * 3. Store the plan on a lease. A prefix has only one plan at a time, so this may have to wait for
 *    another rollout.
 * 4. Check the hosts and --gate, and check again for concurrent changes. A failure here deletes the
 *    plan.
 * 5. Run the rollout's steps, each of which selects more hosts (driver.c).
 *
 * The plan is stored before the slow checks, because a later import can abort only a rollout that
 * has a plan. Until the checks pass, the plan is at step 0, which selects no host.
 *
 * With --hosts there are no steps. The hosts are then checked before the plan is stored, and the
 * command exits while they keep the candidates.
 */
#include "base/number.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/cli/delivery/supervisor.h"
#include "client/cli/identity.h"
#include "client/cli/options.h"
#include "client/cli/rollout/combined_check.h"
#include "client/cli/rollout/driver.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

/* Limits for retrying the write of the plan. The write fails if a concurrent import has taken the
 * plan's key, or if candidates of an aborted rollout still exist. */
#define START_TRIES_MAX 10
#define START_PAUSE_MS  200

static __attribute__((format(printf, 1, 2))) int refuse(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    fputs("tierkv: ", stderr);
    vfprintf(stderr, format, arguments);
    fputs("; nothing was written\n", stderr);
    va_end(arguments);
    return CLI_REFUSED;
}

static int fleet_fail(const struct driver *driver, int status)
{
    struct cli cli = *driver->cli;
    cli.client = driver->fleet.client;
    return cli_report(&cli, status);
}

/* Sets driver->prefix to the first `n` bytes of `text`, and returns whether any host takes part in
 * rollouts of that prefix. Sets *ret_status to 0 or a TIERKV_ code. */
static bool prefix_try(struct driver *driver, const char *text, size_t n, int *ret_status)
{
    char *prefix = strndup(text, n);
    if (prefix == NULL) {
        *ret_status = TIERKV_NO_MEMORY;
    } else {
        *ret_status = fleet_look_staged(&driver->fleet, prefix);
    }
    free(driver->prefix);
    driver->prefix = prefix;
    return *ret_status == 0 && driver->fleet.n > 0;
}

/* Returns the length of the deepest folder that contains all changed keys. */
static size_t folder_length(const struct driver *driver, const char *common)
{
    return fleet_folder_length(
        common, number_min(strlen(common), driver->changes->operations[0].key_len - 1));
}

/* Sets driver->prefix to the longest prefix that contains all changed keys, and that hosts follow.
 * With --hosts, `into` is tried first, because the user will name it again to promote or abort.
 *
 * Refuses the rollout if there is no such prefix. The message mentions missing rights, since a user
 * without rights on a prefix cannot see its hosts.
 */
static int prefix_find(struct driver *driver, const char *into, const char *common)
{
    const size_t longest = folder_length(driver, common);
    const size_t first =
        into != NULL && *into != '\0' ? number_min(strlen(into), longest) : longest;
    int status = 0;
    if (first == 0) {
        return refuse("a rollout needs keys in one folder, which its hosts follow");
    }
    if (driver->options->hosts != NULL && prefix_try(driver, common, first, &status)) {
        return CLI_OK;
    }
    bool lacks_rights = false;
    size_t hidden = 0;
    for (size_t n = longest; n > 0 && (status == 0 || stage_is_denied(driver->fleet.client));
         n = fleet_folder_length(common, n - 1)) {
        if (prefix_try(driver, common, n, &status)) {
            return CLI_OK;
        }
        lacks_rights |= n == first && status != 0;
        hidden = hidden == 0 && n < first && status != 0 ? n : hidden;
    }
    if (status != 0 && !stage_is_denied(driver->fleet.client)) {
        return fleet_fail(driver, status);
    }
    if (lacks_rights) {
        return refuse(STAGE_RIGHTS "%.*s, too%s", (int)first, common,
                      hidden > 0 ? ", or on the shorter prefix that its hosts follow" : "");
    }
    const struct rollout_outset *outset = driver->options->outset;
    if (outset->is_import && outset->digest == 0) {
        return refuse(
            "no host follows %.*s with --follow --rollout, and all these keys are new. If no host "
            "exists yet, run this first import without --%s, and then start the hosts%s",
            (int)first, common, driver->options->hosts != NULL ? "hosts" : "rollout",
            hidden > 0 ? ". Hosts of a shorter prefix are hidden from this user" : "");
    }
    if (hidden > 0) {
        return refuse("no host follows %.*s with --follow --rollout. If no host exists yet, write "
                      "without a rollout. If hosts follow %.*s, " STAGE_RIGHTS "%.*s",
                      (int)first, common, (int)hidden, common, (int)hidden, common);
    }
    return refuse("no host follows %.*s with --follow --rollout. A host's prefix must contain all "
                  "changed keys, so roll out one prefix after the other. If no host exists yet, "
                  "write without a rollout",
                  (int)first, common);
}

static json_t *words_json(const char *text)
{
    json_t *words = json_array();
    for (size_t n; *(text += strspn(text, ", ")) != '\0'; text += n) {
        n = strcspn(text, ",");
        while (text[n - 1] == ' ') {
            n--;
        }
        json_array_append_new(words, json_stringn(text, n));
    }
    return words;
}

/* Returns the value of --by or --note as a JSON string, cut to the `bytes_max` bytes that the
 * history keeps. Returns NULL if the option is not given. */
static json_t *remark_json(const struct cli *cli, const char *option, size_t bytes_max)
{
    const char *text = cli_item(cli, option);
    if (text == NULL) {
        return NULL;
    }
    return json_stringn(text, utf8_prefix(text, number_min(strlen(text), bytes_max)));
}

/* Builds the JSON plan in driver->stage.plan, with a random ID. stage.h describes the format. */
static int plan_make(struct driver *driver)
{
    const struct rollout_options *options = driver->options;
    const size_t skip = strlen(driver->prefix);
    char id[STAGE_ID_BYTES];
    uint64_t random;
    if (getrandom(&random, sizeof(random), 0) < 0) {
        return cli_report_errno("getrandom");
    }
    snprintf(id, sizeof(id), "%016" PRIx64, random);
    json_t *plan = driver->stage.plan =
        json_pack("{si ss sI so so* so* s[]}", "format", STAGE_FORMAT, "id", id, "ttl_ms",
                  (json_int_t)(options->hosts != NULL ? options->hold_ms : DRIVER_TTL_MS),
                  options->hosts != NULL ? "hosts" : "steps",
                  words_json(options->hosts != NULL ? options->hosts : options->steps_text), "by",
                  remark_json(driver->cli, "by", CALL_BY_BYTES_MAX), "note",
                  remark_json(driver->cli, "note", CALL_NOTE_BYTES_MAX), "changes");
    if (plan == NULL) {
        return cli_no_memory();
    }
    if (options->hosts == NULL &&
        (json_object_set_new(plan, "bake_ms", json_integer((json_int_t)options->bake_ms)) != 0 ||
         json_object_set_new(plan, "step", json_integer(0)) != 0 ||
         json_object_set_new(plan, "threshold", json_string("")) != 0)) {
        return cli_no_memory();
    }
    if (options->outset->is_import) {
        const struct rivals *rivals = &options->outset->rivals;
        json_t *fields = json_pack("{sI so*}", "began_ms", (json_int_t)rivals->began_ms, "into",
                                   json_string(rivals->scope.into));
        if (json_object_update_new(plan, fields) != 0) {
            return cli_no_memory();
        }
    }
    for (size_t i = 0; i < driver->changes->n; i++) {
        const struct tierkv_operation *operation = &driver->changes->operations[i];
        json_t *change =
            json_pack("{sI so*}", "base", (json_int_t)driver->changes->conditions[i].number,
                      "deleted", operation->change == TIERKV_CHANGE_PUT ? NULL : json_true());
        if (json_array_append_new(json_object_get(plan, "changes"), change) != 0 ||
            !row_bytes_set(change, "name", (const char *)operation->key + skip,
                           operation->key_len - skip)) {
            return cli_no_memory();
        }
    }
    return CLI_OK;
}

/* Refuses a change that exceeds the limits of a rollout, or that the server rejects in a dry run.
 */
static int changes_check(const struct driver *driver)
{
    const struct change_set *changes = driver->changes;
    if (changes->n > STAGE_KEYS_MAX) {
        return refuse("%zu keys differ, and a rollout takes %d", changes->n, STAGE_KEYS_MAX);
    }
    for (size_t i = 0; i < changes->n; i++) {
        const struct tierkv_operation *operation = &changes->operations[i];
        if (operation->key_len <= strlen(driver->prefix) ||
            operation->key_len + strlen(STAGE_FOLDER) > TIERKV_LONG_KEY_BYTES_MAX) {
            return refuse("the key %.200s is too %s for a rollout", (const char *)operation->key,
                          operation->key_len <= strlen(driver->prefix) ? "short" : "long");
        }
        if (changes->changes->transients.n_kept > 0 ||
            (operation->ttl_ms != 0 && operation->ttl_ms != CALL_PERMANENT)) {
            return refuse("a rollout cannot keep the TTL or the lease of a key");
        }
    }
    struct cli *cli = driver->cli;
    const int code = change_set_rehearse(changes);
    if (code == CLI_REFUSED && stage_is_denied(cli->client)) {
        return refuse("a rollout needs the right write on %s", driver->prefix);
    }
    return code;
}

/* Warns if several hosts have the same name, as may happen without --instance. Hosts of one name
 * are chosen together, so the first step might reach them all. */
static void names_warn(const struct driver *driver)
{
    const char *last = NULL;
    size_t n = 0, n_names = 0;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        const struct fleet_host *host = &driver->fleet.hosts[i];
        if (driver_may_choose(driver, host)) {
            n++;
            n_names += last == NULL || strcmp(last, host->name) != 0;
            last = host->name;
        }
    }
    if (n_names < n) {
        fprintf(stderr,
                "tierkv: warning: %zu hosts have only %zu name%s, and those of one name get the "
                "change together. Give each its own --instance\n",
                n, n_names, n_names == 1 ? "" : "s");
    }
}

/* Refuses the rollout if no host is healthy, or if a host named by --hosts is missing or unhealthy.
 */
static int hosts_check(struct driver *driver)
{
    const json_t *names = json_object_get(driver->stage.plan, "hosts");
    if (names != NULL && json_array_size(names) == 0) {
        return cli_usage_error("--hosts needs the names of hosts", "");
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        size_t at = 0;
        while (at < driver->fleet.n && (strcmp(driver->fleet.hosts[at].name, name) != 0 ||
                                        !driver_may_choose(driver, &driver->fleet.hosts[at]))) {
            at++;
        }
        if (at == driver->fleet.n) {
            return refuse("no healthy host called %s follows %s with --rollout", name,
                          driver->prefix);
        }
    }
    if (driver_eligible_count(driver) == 0) {
        return refuse(
            "all %zu hosts of %s are unhealthy or silent. A change without --rollout reaches them",
            driver->fleet.n, driver->prefix);
    }
    if (*driver->fleet.silent != '\0') {
        fprintf(stderr, "tierkv: warning: %s does not answer, so hosts may be missing\n",
                driver->fleet.silent);
    }
    names_warn(driver);
    return CLI_OK;
}

/* Prints how many hosts take part, and which are left out. This queries all members, and so waits
 * for a timeout on each member that is down. */
static int hosts_print(const struct driver *driver)
{
    struct fleet all = {.client = driver->fleet.client};
    const int status = fleet_look(&all, driver->prefix, true);
    if (status == 0) {
        const size_t n = driver_eligible_count(driver),
                     n_others = all.n_others + all.n - number_min(all.n, driver->fleet.n);
        size_t n_unhealthy = 0;
        for (const struct fleet_host *host = driver->fleet.hosts;
             host < driver->fleet.hosts + driver->fleet.n; host++) {
            if (!driver_may_choose(driver, host) && !fleet_host_is_replaced(&driver->fleet, host) &&
                ++n_unhealthy <= DRIVER_NAMED_MAX) {
                fleet_host_print(driver->out, host,
                                 host->idle_ms < FLEET_FRESH_MS ? "unhealthy already"
                                                                : "silent already");
            }
        }
        driver_say(driver, "%zu %s part", n, n == 1 ? "host takes" : "hosts take");
        if (n_unhealthy + n_others > 0) {
            driver_say(driver, "; left out until the promotion: %zu unhealthy, %zu other watcher%s",
                       n_unhealthy, n_others, n_others == 1 ? "" : "s");
        }
        driver_say(driver, "\n");
    }
    fleet_free(&all);
    if (status != 0) {
        return fleet_fail(driver, status);
    }
    return CLI_OK;
}

/* Prints an error because another running rollout, `stage`, conflicts with this one, and returns
 * the exit code. The message says when that rollout expires and how to abort it, because it may be
 * the leftover of a killed job that the user is now retrying. */
static int rival_refuse(struct cli *cli, const char *prefix, const struct stage *stage,
                        const char *relation)
{
    char *text = NULL;
    json_t *lease = NULL;
    if (tierkv_lease_get(cli->client, stage->lease, &text) == 0) {
        lease = row_json_load(text, strlen(text));
    }
    const uint64_t left_s = lease != NULL
                                ? (uint64_t)json_number_value(json_object_get(lease, "left")) + 1
                                : row_number(stage->plan, "ttl_ms") / 1000;
    const int code =
        refuse("%s has a rollout already%s: see tierkv rollout status", prefix, relation);
    if (stage->lease != 0) {
        fprintf(stderr,
                "tierkv: %s, that rollout ends within %" PRIu64
                " s. To end it now: tierkv rollout abort %s\n",
                json_object_get(stage->plan, "steps") != NULL ? "if its job was killed"
                                                              : "if nobody promotes it",
                left_s, prefix);
    }
    json_decref(lease);
    free(text);
    return code;
}

/* Creates the lease, and writes the plan and the candidates. If a condition of the write fails and
 * `may_retry` is set, returns CLI_NO without printing an error. */
static int stage_start(struct driver *driver, bool may_retry)
{
    struct cli *cli = driver->cli;
    struct stage *stage = &driver->stage, other = {0};
    driver->renewed_ms = cli_now_ms(CLOCK_MONOTONIC);
    int status = 0;
    if (!cli->dry_run) {
        status = tierkv_lease_grant(cli->client, row_number(stage->plan, "ttl_ms"), &stage->lease);
    }
    if (status == 0) {
        status = stage_begin(cli->client, driver->prefix, stage, driver->changes,
                             cli->dry_run ? CALL_DRY : 0);
    }
    /* A dry run neither aborts other rollouts nor waits for them, so a conflict with their keys is
     * expected. */
    if (status == 0 || (status == TIERKV_CHANGED && cli->dry_run &&
                        (driver->is_queued || driver->options->outset->rivals.has_displaced))) {
        return CLI_OK;
    }
    int code = CLI_NO;
    if (tierkv_client_status(cli->client) == 413) {
        code = refuse("the change is too large for a rollout, which takes one transaction");
    } else if (stage_is_denied(cli->client)) {
        code = refuse(STAGE_RIGHTS "%s, too", driver->prefix);
    } else if (status != TIERKV_CHANGED) {
        code = cli_report(cli, status);
    }
    if (status == TIERKV_CHANGED && !may_retry) {
        if (stage_read(cli->client, driver->prefix, &other) == 0 && other.plan != NULL) {
            code = rival_refuse(cli, driver->prefix, &other, "");
        } else {
            code = refuse("another client has just changed one of the keys, or the rollout of a "
                          "parent or child prefix has it");
        }
    }
    if (stage->lease != 0) {
        (void)tierkv_lease_end(cli->client, stage->lease);
    }
    stage->lease = stage->revision = 0;
    stage_free(&other);
    return code;
}

/* Returns whether this rollout may wait until the rollout `rival`, which uses the same prefix, has
 * ended. That is allowed only if all keys of this rollout lie in one subfolder of the prefix, and
 * the rival changes no key there. A rollout with --hosts never waits, because it has no
 * --step-timeout to limit the wait. */
static bool may_queue(const struct driver *driver, const struct rival *rival)
{
    if (driver->subfolder == NULL || driver->options->hosts != NULL) {
        return false;
    }
    const json_t *changes = json_object_get(rival->stage.plan, "changes");
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const char *name = json_string_value(json_object_get(json_array_get(changes, i), "name"));
        if (name != NULL &&
            text_begins(name, strlen(name), driver->subfolder + strlen(driver->prefix))) {
            return false;
        }
    }
    return true;
}

/* Deals with another running rollout. If it conflicts with this one, aborts it, marks this one as
 * queued, or refuses to start. Sharing hosts is no conflict, since the hosts serve the older
 * rollout first. */
static int rival_settle(struct driver *driver, const struct rival *rival)
{
    static const char *const relations[] = {
        [RIVAL_CONFLICT_NONE] = "",
        [RIVAL_CONFLICT_PREFIX] = "",
        [RIVAL_CONFLICT_SCHEMA] = ", and both together break a schema",
        [RIVAL_CONFLICT_SCOPE] = ", of some of these keys",
        [RIVAL_CONFLICT_KEY] = ", of some of these keys",
    };
    struct rollout_outset *outset = driver->options->outset;
    enum rival_conflict rivalry;
    const int status = rivals_judge(&outset->rivals, rival, driver->changes, &rivalry);
    if (status == TIERKV_CHANGED) {
        return CLI_OK;
    }
    if (status != 0) {
        return cli_report(driver->cli, status);
    }
    if (rivalry == RIVAL_CONFLICT_NONE && strcmp(rival->prefix, driver->prefix) != 0) {
        return CLI_OK;
    }
    if (rivalry == RIVAL_CONFLICT_NONE && may_queue(driver, rival)) {
        driver->is_queued = true;
        return CLI_OK;
    }
    if (rivalry != RIVAL_CONFLICT_NONE && outset->is_import) {
        const int code = rivals_displace_one(&outset->rivals, rival, rivalry);
        if (code != CLI_NO) {
            return code;
        }
    }
    return rival_refuse(driver->cli, rival->prefix, &rival->stage, relations[rivalry]);
}

/* Calls rival_settle() for each rollout created before `revision`. Refuses to start if one of them
 * stays in the way, or if keys have changed since the command compared them. */
static int precedence_check(struct driver *driver, uint64_t revision)
{
    struct rollout_outset *outset = driver->options->outset;
    struct rivals *rivals = &outset->rivals;
    uint64_t digest = 0;
    int code = rivals_read(rivals);
    for (size_t i = 0; i < rivals->n && code == CLI_OK; i++) {
        const struct rival *rival = &rivals->list[i];
        if (rival->stage.plan != NULL && rival->stage.created < revision) {
            code = rival_settle(driver, rival);
        }
    }
    if (code != CLI_OK) {
        return code;
    }
    code = rival_scope_digest(driver->cli, &rivals->scope, &digest);
    if (code != CLI_OK) {
        return code;
    }
    /* Refuse to start if another client has written a key since this command read it. For an
     * import, `digest` shows that: it is a hash of the revisions of the import's keys. For `tierkv
     * put` the hash covers no key, so also check the changed keys' revisions with a dry run. */
    if (digest != outset->digest ||
        call_txn(driver->cli->client, driver->changes->conditions, driver->changes->n, NULL, 0,
                 CALL_DRY, NULL) == TIERKV_CHANGED) {
        return refuse("another client has just changed one of the keys");
    }
    return CLI_OK;
}

/* Checks the hosts, and prints their number. After a rival has ended, first gives the hosts time to
 * drop its candidate, which may have made them unhealthy. */
static int hosts_prepare(struct driver *driver)
{
    if (driver->options->outset->rivals.has_displaced && !driver->cli->dry_run) {
        driver_hosts_await(driver);
    }
    const int code = hosts_check(driver);
    if (code != CLI_OK) {
        return code;
    }
    return hosts_print(driver);
}

/* Records two facts in the plan, which stage_promote() needs: whether the keys together fit their
 * schema after the change, and whether the values are whole files. The schema may be violated here,
 * because `tierkv put`, unlike an import, checks only its one key. */
static int record_schema_fit(struct driver *driver)
{
    bool breaks;
    const int status = combined_check_judge(driver->cli, NULL, driver->changes, &breaks);
    if (status != 0) {
        return cli_report(driver->cli, status);
    }
    json_t *facts =
        json_pack("{sb sb}", "fits", !breaks, "files", driver->cli->client->writes_files);
    if (json_object_update_new(driver->stage.plan, facts) != 0) {
        return cli_no_memory();
    }
    return CLI_OK;
}

/* Renews the lease of a waiting rollout. Returns false if its plan is gone, and true in doubt. */
static bool waiter_renew(const struct driver *waiter)
{
    struct tierkv_client *client = waiter->cli->client;
    struct stage stored = {0};
    const bool is_gone =
        tierkv_lease_renew(client, waiter->stage.lease) == TIERKV_NOT_FOUND ||
        (stage_read(client, waiter->prefix, &stored) == 0 && stored.lease != waiter->stage.lease);
    stage_free(&stored);
    return !is_gone;
}

/* Waits until the plan's key is free, and renews the lease of `waiter` meanwhile. Also returns
 * CLI_OK if `waiter` is aborted or a signal arrives. Failed requests are retried. Gives up with an
 * error at `until_ms`. */
static int await_free_plan_key(const struct driver *driver, const struct driver *waiter,
                               uint64_t until_ms)
{
    struct cli *cli = driver->cli;
    struct stage other = {0}; /* Each stage_read() frees the previous plan */
    int code = CLI_OK;
    while (supervisor_end() < 0 && waiter_renew(waiter)) {
        const int status = stage_read(cli->client, driver->prefix, &other);
        if (status == 0 && other.plan == NULL) {
            break;
        }
        const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
        if (now_ms >= until_ms) {
            if (status != 0) {
                code = cli_report(cli, status);
            } else {
                code = rival_refuse(cli, driver->prefix, &other,
                                    ", which has outlasted --step-timeout");
            }
            break;
        }
        supervisor_sleep(now_ms + START_PAUSE_MS);
    }
    stage_free(&other);
    return code;
}

/* Waits until the rollout of another subfolder, which occupies the plan of the same prefix, has
 * ended. Meanwhile stores a placeholder plan under this rollout's subfolder, which no host follows.
 * The placeholder lets a later import abort this rollout while it waits. */
static int turn_await(struct driver *driver, uint64_t until_ms)
{
    struct cli *cli = driver->cli;
    struct driver waiter = {.cli = cli,
                            .options = driver->options,
                            .changes = driver->changes,
                            .prefix = driver->subfolder};
    int code = plan_make(&waiter);
    if (code != CLI_OK) {
        goto done;
    }
    code = record_schema_fit(&waiter);
    if (code != CLI_OK) {
        goto done;
    }
    code = stage_start(&waiter, false);
    if (code != CLI_OK) {
        goto done;
    }
    driver_say(driver, "waiting for another rollout on the hosts of %s\n", driver->prefix);
    code = await_free_plan_key(driver, &waiter, until_ms);
    const int status = stage_abort(cli->client, waiter.prefix, &waiter.stage, "its wait has ended");
    if (code != CLI_OK) {
        goto done;
    }
    if (status == TIERKV_CHANGED || supervisor_end() >= 0) {
        code = refuse("the rollout was aborted while it waited");
        goto done;
    }
    /* Make hosts_prepare() wait, since the hosts may still run the other rollout's candidate. */
    driver->options->outset->rivals.has_displaced = true;
    if (status != 0) {
        code = cli_report(cli, status);
    }
done:
    stage_free(&waiter.stage);
    return code;
}

/* Aborts the rollouts that are in the way, or waits for them. */
static int resolve_conflicts(struct driver *driver, uint64_t until_ms)
{
    for (;;) {
        driver->is_queued = false;
        int code = precedence_check(driver, UINT64_MAX);
        if (code != CLI_OK || !driver->is_queued || driver->cli->dry_run) {
            return code;
        }
        code = turn_await(driver, until_ms);
        if (code != CLI_OK) {
            return code;
        }
    }
}

/* Aborts or waits for conflicting rollouts, and then writes the plan. Retries if another client
 * gets in between. */
static int stage_claim(struct driver *driver)
{
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + driver->options->step_timeout_ms;
    const bool retries = driver->options->outset->is_import || driver->subfolder != NULL;
    for (unsigned n_tries = 1;; n_tries++) {
        int code = resolve_conflicts(driver, until_ms);
        if (code != CLI_OK) {
            return code;
        }
        const bool may_retry = retries && n_tries < START_TRIES_MAX;
        code = stage_start(driver, may_retry);
        if (code != CLI_NO || !may_retry) {
            return code;
        }
        call_sleep(driver->cli->client, START_PAUSE_MS);
    }
}

/* Runs the checks that follow the write of the plan, and chooses the hosts of the first step. On
 * failure, aborts the rollout. If two rollouts start at the same moment, the later one detects the
 * other here. */
static int start_confirm(struct driver *driver)
{
    const bool has_steps = driver->options->hosts == NULL;
    const char *cause = "its start has failed";
    int code = CLI_OK;
    if (has_steps) {
        code = hosts_prepare(driver);
    }
    if (driver->cli->dry_run) {
        return code;
    }
    if (code != CLI_OK) {
        goto done;
    }
    if (!driver_gate_passes(driver)) {
        cause = "--gate fails already";
        code = refuse("%s", cause);
        goto done;
    }
    code = precedence_check(driver, driver->stage.revision);
    if (code == CLI_REFUSED) {
        cause = "another change has come first";
    }
    if (code != CLI_OK) {
        goto done;
    }
    if (has_steps && !driver_step_choose(driver)) {
        code = cli_no_memory();
    }
done:
    if (code != CLI_OK) {
        (void)stage_abort(driver->cli->client, driver->prefix, &driver->stage, cause);
    }
    return code;
}

/* Aborts the rivals, finds the prefix, and builds the plan. The rivals come first: if this change
 * reverts theirs, they must stop even if this rollout cannot start. */
static int start_prepare(struct driver *driver, const char *into, const char *common)
{
    struct rivals *rivals = &driver->options->outset->rivals;
    int code = rivals_displace(rivals, driver->changes);
    if (code != CLI_OK) {
        return code;
    }
    code = prefix_find(driver, into, common);
    if (code != CLI_OK) {
        return code;
    }
    code = fleet_releases_check(&driver->fleet);
    if (code != CLI_OK) {
        return code;
    }
    rivals->claimed = driver->prefix;
    const size_t n = folder_length(driver, common);
    if (n > strlen(driver->prefix) && (driver->subfolder = strndup(common, n)) == NULL) {
        return cli_no_memory();
    }
    code = changes_check(driver);
    if (code != CLI_OK) {
        return code;
    }
    code = plan_make(driver);
    if (code != CLI_OK) {
        return code;
    }
    return record_schema_fit(driver);
}

/* Starts the rollout, and runs its steps unless --hosts or --dry-run is given. Returns an exit
 * code. */
static int driver_run(struct driver *driver, const char *into, const char *common)
{
    int code = start_prepare(driver, into, common);
    /* With --hosts, the plan takes effect as soon as it is written, so check the hosts before. */
    if (code == CLI_OK && driver->options->hosts != NULL) {
        code = hosts_prepare(driver);
    }
    if (code != CLI_OK) {
        return code;
    }
    code = stage_claim(driver);
    if (code != CLI_OK) {
        return code;
    }
    code = start_confirm(driver);
    if (code != CLI_OK || driver->cli->dry_run) {
        return code;
    }
    if (driver->options->hosts != NULL) {
        driver->changes->changes->revision = driver->stage.revision;
        driver_say(driver, "held; go on with tierkv rollout status, promote or abort %s\n",
                   driver->prefix);
        return CLI_OK;
    }
    return driver_steps_run(driver);
}

/* Runs a staged rollout. The hosts are polled through a second client, which a signal cancels. The
 * command's own client stays usable, because it must still revoke the lease. */
int rollout_drive(const struct change_set *change_set, const struct rollout_options *options,
                  const char *into, const char *common)
{
    struct cli *cli = change_set->changes->cli;
    struct driver driver = {
        .cli = cli, .options = options, .changes = change_set, .out = cli->json ? stderr : stdout};
    const int status =
        identity_client_open(cli, cli->endpoints, cli->timeout_ms, &driver.fleet.client);
    if (status != 0) {
        return cli_report(cli, status);
    }
    int code;
    if (supervisor_open(driver.fleet.client, false)) {
        code = driver_run(&driver, into, common);
        supervisor_close();
    } else {
        code = cli_report_errno("eventfd");
    }
    fleet_free(&driver.fleet);
    tierkv_client_close(driver.fleet.client);
    stage_free(&driver.stage);
    options->outset->rivals.claimed = NULL;
    free(driver.prefix);
    free(driver.subfolder);
    return code;
}
