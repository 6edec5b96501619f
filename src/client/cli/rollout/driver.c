/* The driver of a rollout: it starts one, chooses the hosts of each step, judges their reports, and promotes or aborts. See rollout.h.
 *
 * Only promotion writes the real keys. All else lives on a lease, so the death of the driver is an abort. Missing evidence
 * never passes: a step bakes only while each of its hosts reports the candidate and is healthy. While the cluster does not
 * serve, all clocks stand still but that of the lease. */
#include "base/number.h"
#include "client/cli/delivery/supervisor.h"
#include "client/cli/identity.h"
#include "client/cli/options.h"
#include "client/cli/rollout/fleet.h"
#include "client/cli/rollout/rollout.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define TTL_MS          30000
#define RENEW_MS        2000
#define LOOK_MS         200
#define GATE_MS         10000
#define RETURN_MS       10000 /* For the hosts, after an abort */
#define RETURN_PAUSE_MS 400
#define NAMED_MAX       20

/* While it runs. Afterwards the outcome is an exit code. */
#define RUNNING (-1)

struct driver {
    struct cli *cli;
    const struct rollout_options *options;
    const struct plan *changes;
    char *prefix;
    struct stage stage;
    struct fleet fleet;
    FILE *out;
    size_t step; /* From 0 */
    uint64_t renewed_ms, gated_ms, looked_ms;
    uint64_t served_ms, baked_ms; /* The first is the clock of the judgement */
    size_t n_failed;
    bool is_gated; /* The gate has passed after the bake, and the hosts have been healthy since */
    bool may_be_promoted; /* A promotion has had no answer */
};

static __attribute__((format(printf, 2, 3))) void say(const struct driver *driver,
                                                      const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vfprintf(driver->out, format, arguments);
    va_end(arguments);
    fflush(driver->out);
}

static uint64_t now_ms(void)
{
    return cli_now_ms(CLOCK_MONOTONIC);
}

static bool has_candidate(const struct driver *driver, const struct fleet_host *host)
{
    return row_says(driver->stage.plan, "id", host->candidate);
}

/* A host that is unhealthy already takes no candidate. */
static bool is_eligible(const struct driver *driver, const struct fleet_host *host)
{
    return host->notes.is_followed || has_candidate(driver, host) ||
           row_says(driver->stage.plan, "id", host->rejected) ||
           (host->idle_ms < FLEET_FRESH_MS && strcmp(host->health, "failing") != 0);
}

static size_t eligible_count(const struct driver *driver)
{
    size_t n = 0;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        n += is_eligible(driver, &driver->fleet.hosts[i]);
    }
    return n;
}

/* ---- Selection ---- */

static int ranks_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Also hosts that come later. From then on a host counts, even if no member lists it. */
static void hosts_follow(struct driver *driver)
{
    for (struct fleet_host *host = driver->fleet.hosts;
         host < driver->fleet.hosts + driver->fleet.n; host++) {
        if (!host->notes.is_followed && is_eligible(driver, host) &&
            stage_selects(driver->stage.plan, host->name)) {
            host->notes = (struct fleet_notes){.is_followed = true, .since_ms = driver->served_ms};
        }
    }
}

/* Sets step and threshold in the plan. The threshold never falls, so later steps keep earlier hosts. */
static bool step_choose(struct driver *driver)
{
    const struct rollout_share share = driver->options->steps[driver->step];
    json_t *plan = driver->stage.plan;
    char(*ranks)[STAGE_RANK_BYTES] = calloc(driver->fleet.n + 1, sizeof(*ranks));
    size_t n = 0;
    if (ranks == NULL) {
        return false;
    }
    for (size_t i = 0; i < driver->fleet.n; i++) {
        if (is_eligible(driver, &driver->fleet.hosts[i])) {
            stage_rank(row_text(plan, "id"), driver->fleet.hosts[i].name, ranks[n++]);
        }
    }
    qsort(ranks, n, sizeof(*ranks), ranks_compare);
    memset(ranks[n], 'f', STAGE_RANK_BYTES - 1); /* With hosts that come later */
    const size_t wanted = share.is_percent ? (n * share.number + 99) / 100 : share.number;
    const char *threshold =
        ranks[n == 0 || (share.is_percent && share.number == 100) ? n
                                                                  : number_least(wanted, n) - 1];
    const bool is_set =
        json_object_set_new(plan, "step", json_integer((json_int_t)driver->step + 1)) == 0 &&
        (strcmp(threshold, row_text(plan, "threshold")) <= 0 ||
         json_object_set_new(plan, "threshold", json_string(threshold)) == 0);
    free(ranks);
    driver->baked_ms = 0;
    hosts_follow(driver);
    return is_set;
}

/* ---- Judgement ---- */

/* Returns why the host has failed, or NULL. `ms` have passed since the last look. */
static const char *host_judge(const struct driver *driver, struct fleet_host *host, uint64_t ms)
{
    struct fleet_notes *notes = &host->notes;
    const bool is_listed = host->idle_ms != UINT64_MAX;
    /* The hosts of a member that hangs need some time to find another. */
    const uint64_t silence_ms = *driver->fleet.silent != '\0' ? TTL_MS : FLEET_SILENCE_MS;
    notes->silent_ms =
        is_listed ? number_least(host->idle_ms, notes->silent_ms + ms) : notes->silent_ms + ms;
    notes->has_applied |= has_candidate(driver, host);
    if (row_says(driver->stage.plan, "id", host->rejected)) {
        return "";
    }
    if (notes->silent_ms >= silence_ms &&
        (notes->has_applied || !is_listed || fleet_host_is_replaced(&driver->fleet, host))) {
        return fleet_host_is_replaced(&driver->fleet, host) ? "it has restarted" : "it is silent";
    }
    notes->since_ms =
        notes->has_applied && has_candidate(driver, host) && strcmp(host->health, "starting") != 0
            ? driver->served_ms
            : notes->since_ms;
    if (driver->served_ms - notes->since_ms >= driver->options->step_timeout_ms) {
        return has_candidate(driver, host) ? "--health has not succeeded within --step-timeout"
               : *host->candidate != '\0'  ? "it has the candidate of another rollout"
                                           : "it has not applied the change within --step-timeout";
    }
    return NULL;
}

/* Whether the step has passed. Sets *ret_is_lost if too many hosts have failed. */
static bool hosts_judge(struct driver *driver, uint64_t ms, bool *ret_is_lost)
{
    const struct rollout_share tolerated = driver->options->tolerated;
    size_t n_chosen = 0, n_healthy = 0;
    driver->served_ms += ms;
    hosts_follow(driver);
    for (struct fleet_host *host = driver->fleet.hosts;
         host < driver->fleet.hosts + driver->fleet.n; host++) {
        struct fleet_notes *notes = &host->notes;
        if (notes->is_followed && notes->verdict == NULL &&
            (notes->verdict = host_judge(driver, host, ms)) != NULL &&
            ++driver->n_failed <= NAMED_MAX) {
            say(driver, "step %zu: ", driver->step + 1);
            fleet_host_print(driver->out, host,
                             *notes->verdict != '\0' ? notes->verdict : host->failure);
        }
        n_chosen += notes->is_followed;
        n_healthy += notes->is_followed && notes->verdict == NULL &&
                     fleet_host_vouches(host, driver->stage.plan);
    }
    /* Tolerance must not let a step pass without any evidence. */
    *ret_is_lost = driver->n_failed > (tolerated.is_percent ? n_chosen * tolerated.number / 100
                                                            : tolerated.number) ||
                   driver->n_failed == n_chosen;
    if (*ret_is_lost || n_healthy + driver->n_failed < n_chosen) {
        return false;
    }
    const bool has_passed = driver->baked_ms >= driver->options->bake_ms;
    driver->baked_ms += ms;
    return has_passed;
}

static size_t followed_count(const struct driver *driver, bool with_replaced)
{
    size_t n = 0;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        n += driver->fleet.hosts[i].notes.is_followed &&
             (with_replaced || !fleet_host_is_replaced(&driver->fleet, &driver->fleet.hosts[i]));
    }
    return n;
}

static bool gate_passes(struct driver *driver)
{
    const struct hook gate = {.option = "--gate",
                              .command = driver->options->gate,
                              .timeout_ms = GATE_MS,
                              .limit = "10 s"};
    const bool passes = gate.command == NULL || supervisor_hook(&gate) == CLI_OK;
    driver->gated_ms = now_ms();
    return passes;
}

/* ---- The end ---- */

/* Of the chosen hosts that are not silent: those that still have the candidate, or the others. */
static size_t back_count(const struct driver *driver, bool are_back)
{
    size_t n = 0;
    for (const struct fleet_host *host = driver->fleet.hosts;
         host < driver->fleet.hosts + driver->fleet.n; host++) {
        n += host->notes.is_followed && has_candidate(driver, host) != are_back &&
             !fleet_host_is_silent(host);
    }
    return n;
}

/* For a plan that is gone. 0: each key has left its base, and is as the change wants it. TIERKV_CHANGED: not so. */
static int promotion_check(const struct driver *driver)
{
    const struct plan *changes = driver->changes;
    struct tierkv_condition *conditions = calloc(2 * changes->n, sizeof(*conditions));
    if (conditions == NULL) {
        return TIERKV_NO_MEMORY;
    }
    for (size_t i = 0; i < changes->n; i++) {
        const struct tierkv_operation *operation = &changes->operations[i];
        conditions[2 * i] = conditions[2 * i + 1] = changes->conditions[i];
        conditions[2 * i].differs = 1;
        conditions[2 * i + 1].number = 0;
        if (operation->change == TIERKV_CHANGE_PUT) {
            conditions[2 * i + 1].field = TIERKV_FIELD_VALUE;
            conditions[2 * i + 1].value = operation->value;
            conditions[2 * i + 1].value_len = operation->value_len;
        }
    }
    const int status = call_txn(driver->cli->client, conditions, 2 * changes->n, NULL, 0, CALL_DRY,
                                &changes->changes->revision);
    free(conditions);
    return status;
}

static int return_await(struct driver *driver)
{
    const uint64_t until_ms = now_ms() + RETURN_MS;
    /* A host may be about to take the candidate, so the first look comes after a pause. */
    do {
        supervisor_sleep(now_ms() + RETURN_PAUSE_MS);
    } while (fleet_look_staged(&driver->fleet, driver->prefix) == 0 &&
             back_count(driver, false) > 0 && now_ms() < until_ms);
    say(driver, "aborted; ");
    if (supervisor_end() < 0) {
        say(driver, "%zu of %zu hosts are back; ", back_count(driver, true),
            followed_count(driver, false));
    } else {
        say(driver, "the hosts are returning; ");
    }
    say(driver, "nothing was written to %s\n", driver->prefix);
    return CLI_NO;
}

/* `cause` may be NULL. A promotion, by another client or without an answer, may have come first. */
static int abort_for(struct driver *driver, const char *cause)
{
    char copy[512];
    snprintf(copy, sizeof(copy), "%s", cause != NULL ? cause : "");
    int status = stage_abort(driver->cli->client, driver->prefix, &driver->stage);
    if (status == TIERKV_CHANGED && (status = promotion_check(driver)) == 0) {
        return CLI_OK;
    }
    if (cause != NULL) {
        say(driver, "step %zu: %s\n", driver->step + 1, copy);
    }
    if (status == 0 || status == TIERKV_CHANGED) {
        (void)tierkv_lease_end(driver->cli->client, driver->stage.lease);
        return return_await(driver);
    }
    if (driver->may_be_promoted) {
        fputs("tierkv: the promotion may or may not have happened; see tierkv diff\n", stderr);
        return CLI_OUTCOME_UNKNOWN;
    }
    say(driver, "aborted without the cluster; the hosts return within %d s\n", TTL_MS / 1000);
    return CLI_NO;
}

/* ---- The steps ---- */

/* Takes the revision of the plan's key, whose last write may have had no answer. TIERKV_NOT_FOUND: the plan is gone.
 * TIERKV_CHANGED: a base revision differs. */
static int stage_check(struct driver *driver)
{
    struct tierkv_client *client = driver->cli->client;
    const uint64_t began_ms = now_ms();
    struct stage stored = {0};
    if (began_ms - driver->renewed_ms >= RENEW_MS &&
        tierkv_lease_renew(client, driver->stage.lease) == 0) {
        driver->renewed_ms = began_ms;
    }
    /* In this order, a promotion by another client does not look like a hotfix. */
    const int bases =
        call_txn(client, driver->changes->conditions, driver->changes->n, NULL, 0, CALL_DRY, NULL);
    int status =
        bases == 0 || bases == TIERKV_CHANGED ? stage_read(client, driver->prefix, &stored) : bases;
    status = status != 0 ? status : stored.lease != driver->stage.lease ? TIERKV_NOT_FOUND : bases;
    if (status == 0) {
        driver->stage.revision = stored.revision;
        status = json_equal(stored.plan, driver->stage.plan)
                     ? 0
                     : stage_update(client, driver->prefix, &driver->stage);
        status = status == TIERKV_CHANGED ? TIERKV_UNAVAILABLE : status;
    }
    stage_free(&stored);
    return status;
}

static int step_end(struct driver *driver)
{
    const char *bake = cli_item(driver->cli, "bake");
    size_t n_unaffected = 0;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        n_unaffected +=
            driver->fleet.hosts[i].notes.is_followed && driver->fleet.hosts[i].is_unaffected;
    }
    if (!driver->may_be_promoted && n_unaffected > 0) {
        fprintf(stderr,
                "tierkv: warning: the change has left the output of %zu of these hosts as it was, "
                "so they have not tested it\n",
                n_unaffected);
    }
    if (!driver->may_be_promoted) {
        say(driver, "step %zu: %zu of %zu hosts healthy for %s\n", driver->step + 1,
            followed_count(driver, true) - driver->n_failed, eligible_count(driver),
            bake != NULL ? bake : "1m");
    }
    if (driver->step + 1 < driver->options->n_steps) {
        driver->step++;
        return step_choose(driver) ? RUNNING : abort_for(driver, "out of memory");
    }
    driver->may_be_promoted = true;
    const int status = stage_promote(driver->cli->client, driver->prefix, &driver->stage,
                                     driver->changes, &driver->changes->changes->revision);
    if (status == 0) {
        (void)tierkv_lease_end(driver->cli->client, driver->stage.lease); /* It has no keys left */
    }
    return status == 0 ? CLI_OK
           : status == TIERKV_REFUSED
               ? abort_for(driver, tierkv_client_error_text(driver->cli->client))
               : RUNNING;
}

static int round_run(struct driver *driver)
{
    const int status = stage_check(driver);
    if (status == TIERKV_NOT_FOUND) {
        return abort_for(driver, "somebody has aborted the rollout, or its lease has run out");
    }
    if (status == TIERKV_CHANGED || status == TIERKV_REFUSED) {
        return abort_for(driver, status == TIERKV_CHANGED
                                     ? "another client has changed one of the keys"
                                     : tierkv_client_error_text(driver->cli->client));
    }
    const bool is_served = status == 0 && fleet_look_staged(&driver->fleet, driver->prefix) == 0;
    const uint64_t ms = is_served && driver->looked_ms != 0 ? now_ms() - driver->looked_ms : 0;
    bool is_lost = false;
    driver->looked_ms = is_served ? now_ms() : 0;
    const bool has_passed = is_served && hosts_judge(driver, ms, &is_lost),
               was_gated = driver->is_gated;
    driver->is_gated = has_passed && !was_gated;
    if (is_lost) {
        return abort_for(driver, NULL);
    }
    /* The gate takes time, so the hosts have the last word. */
    if (has_passed && (was_gated || driver->options->gate == NULL)) {
        return step_end(driver);
    }
    return (!has_passed && now_ms() - driver->gated_ms < GATE_MS) || gate_passes(driver)
               ? RUNNING
               : abort_for(driver, "--gate has failed");
}

static int steps_run(struct driver *driver)
{
    int code;
    while ((code = round_run(driver)) == RUNNING) {
        const bool is_cut_off = now_ms() - driver->renewed_ms >= TTL_MS;
        if (is_cut_off || supervisor_end() >= 0) {
            code = abort_for(driver, is_cut_off ? "the cluster does not answer"
                                                : "a signal ends the rollout");
            break;
        }
        supervisor_sleep(now_ms() + LOOK_MS);
    }
    if (code == CLI_NO && driver->cli->json) {
        (void)cli_print_text("{\"aborted\":true}");
    }
    driver->changes->changes->total = code == CLI_OK ? driver->changes->n : 0;
    return code;
}

/* ---- The start ---- */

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
    const int code = cli_report(&cli, status);
    if (tierkv_client_status(cli.client) == 403) {
        fprintf(stderr,
                "tierkv: a rollout needs the rights read and write on " STAGE_FOLDER "%s, too\n",
                driver->prefix);
    }
    return code;
}

/* The prefix that hosts follow: the one that the user has named, or else the longest that has all changed keys. */
static int prefix_find(struct driver *driver, const char *into, const char *common)
{
    size_t n = number_least(strlen(common), driver->changes->operations[0].key_len - 1);
    int first = 0;
    for (bool is_first = true; into != NULL || n > 0; into = NULL) {
        const size_t length = into != NULL ? strlen(into) : n--;
        if (length == 0 || !ispunct((unsigned char)(into != NULL ? into : common)[length - 1])) {
            continue;
        }
        char *tried = strndup(into != NULL ? into : common, length);
        const int status =
            tried != NULL ? fleet_look_staged(&driver->fleet, tried) : TIERKV_NO_MEMORY;
        if (driver->prefix == NULL || (status == 0 && driver->fleet.n > 0) ||
            (is_first && status != 0)) {
            free(driver->prefix);
            driver->prefix = tried;
        } else {
            free(tried);
        }
        if (status == 0 && driver->fleet.n > 0) {
            return CLI_OK;
        }
        if (status != 0 && tierkv_client_status(driver->fleet.client) != 403) {
            return fleet_fail(driver, status);
        }
        first = is_first ? status : first;
        is_first = false;
    }
    if (first != 0) {
        return refuse("a rollout needs the rights read and write on " STAGE_FOLDER "%s, too",
                      driver->prefix);
    }
    return refuse("no host follows %s with --follow --rollout",
                  driver->prefix != NULL ? driver->prefix : "a folder with all these keys");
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
        json_pack("{si ss sI so ss* ss* s[]}", "format", STAGE_FORMAT, "id", id, "ttl_ms",
                  (json_int_t)(options->hosts != NULL ? options->hold_ms : TTL_MS),
                  options->hosts != NULL ? "hosts" : "steps",
                  words_json(options->hosts != NULL ? options->hosts : options->steps_text), "by",
                  cli_item(driver->cli, "by"), "note", cli_item(driver->cli, "note"), "changes");
    bool is_made =
        plan != NULL &&
        (options->hosts != NULL ||
         (json_object_set_new(plan, "bake_ms", json_integer((json_int_t)options->bake_ms)) == 0 &&
          step_choose(driver)));
    for (size_t i = 0; i < driver->changes->n && is_made; i++) {
        const struct tierkv_operation *operation = &driver->changes->operations[i];
        json_t *change =
            json_pack("{sI so*}", "base", (json_int_t)driver->changes->conditions[i].number,
                      "deleted", operation->change == TIERKV_CHANGE_PUT ? NULL : json_true());
        is_made = json_array_append_new(json_object_get(plan, "changes"), change) == 0 &&
                  row_bytes_set(change, "name", (const char *)operation->key + skip,
                                operation->key_len - skip);
    }
    return is_made ? CLI_OK : cli_no_memory();
}

static int changes_check(const struct driver *driver)
{
    const struct plan *changes = driver->changes;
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
    /* The server checks rights, rules and quotas of the real keys. */
    const bool is_dry = driver->cli->dry_run;
    driver->cli->dry_run = true;
    const int code = plan_write(changes);
    driver->cli->dry_run = is_dry;
    return code;
}

static int hosts_check(struct driver *driver)
{
    const json_t *names = json_object_get(driver->stage.plan, "hosts");
    struct fleet all = {.client = driver->fleet.client};
    if (names != NULL && json_array_size(names) == 0) {
        return cli_usage_error("--hosts needs the names of hosts", "");
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        size_t at = 0;
        while (at < driver->fleet.n && (strcmp(driver->fleet.hosts[at].name, name) != 0 ||
                                        !is_eligible(driver, &driver->fleet.hosts[at]))) {
            at++;
        }
        if (at == driver->fleet.n) {
            return refuse("no healthy host called %s follows %s with --rollout", name,
                          driver->prefix);
        }
    }
    if (eligible_count(driver) == 0) {
        return refuse(
            "all %zu hosts of %s are unhealthy or silent. A change without --rollout reaches them",
            driver->fleet.n, driver->prefix);
    }
    if (*driver->fleet.silent != '\0') {
        fprintf(stderr, "tierkv: warning: %s does not answer, so hosts may be missing\n",
                driver->fleet.silent);
    }
    const int status = fleet_look(&all, driver->prefix, true);
    if (status == 0) {
        const size_t n = eligible_count(driver),
                     n_others = all.n_others + all.n - number_least(all.n, driver->fleet.n);
        size_t n_unhealthy = 0;
        for (const struct fleet_host *host = driver->fleet.hosts;
             host < driver->fleet.hosts + driver->fleet.n; host++) {
            if (!is_eligible(driver, host) && !fleet_host_is_replaced(&driver->fleet, host) &&
                ++n_unhealthy <= NAMED_MAX) {
                fleet_host_print(driver->out, host,
                                 host->idle_ms < FLEET_FRESH_MS ? "unhealthy already"
                                                                : "silent already");
            }
        }
        say(driver, "%zu %s part", n, n == 1 ? "host takes" : "hosts take");
        if (n_unhealthy + n_others > 0) {
            say(driver, "; left out until the promotion: %zu unhealthy, %zu other watcher%s",
                n_unhealthy, n_others, n_others == 1 ? "" : "s");
        }
        say(driver, "\n");
    }
    fleet_free(&all);
    return status == 0 ? CLI_OK : fleet_fail(driver, status);
}

static int stage_start(struct driver *driver)
{
    struct cli *cli = driver->cli;
    struct stage *stage = &driver->stage, other = {0};
    driver->renewed_ms = now_ms();
    int status = cli->dry_run ? 0
                              : tierkv_lease_grant(cli->client, row_number(stage->plan, "ttl_ms"),
                                                   &stage->lease);
    status = status != 0 ? status
                         : stage_begin(cli->client, driver->prefix, stage, driver->changes,
                                       cli->dry_run ? CALL_DRY : 0);
    if (status == 0) {
        return CLI_OK;
    }
    int code = tierkv_client_status(cli->client) == 413
                   ? refuse("the change is too large for a rollout, which takes one transaction")
               : status != TIERKV_CHANGED ? cli_report(cli, status)
                                          : CLI_NO;
    if (status == TIERKV_CHANGED) {
        code = stage_read(cli->client, driver->prefix, &other) == 0 && other.plan != NULL
                   ? refuse("%s has a rollout already: see tierkv rollout status", driver->prefix)
                   : refuse("another client has changed or staged one of the keys meanwhile");
    }
    if (stage->lease != 0) {
        (void)tierkv_lease_end(cli->client, stage->lease);
    }
    stage_free(&other);
    return code;
}

static int driver_run(struct driver *driver, const char *into, const char *common)
{
    int code = prefix_find(driver, into, common);
    code = code == CLI_OK ? changes_check(driver) : code;
    code = code == CLI_OK ? plan_make(driver) : code;
    code = code == CLI_OK ? hosts_check(driver) : code;
    if (code == CLI_OK && !driver->cli->dry_run && !gate_passes(driver)) {
        return refuse("--gate fails already");
    }
    code = code == CLI_OK ? stage_start(driver) : code;
    driver->changes->changes->total = 0;
    if (code != CLI_OK || driver->cli->dry_run) {
        return code;
    }
    if (driver->options->hosts != NULL) {
        driver->changes->changes->revision = driver->stage.revision;
        say(driver, "held; go on with tierkv rollout status, promote or abort %s\n",
            driver->prefix);
        return CLI_OK;
    }
    return steps_run(driver);
}

/* A signal cancels the fleet's client. The command's own must still revoke the lease. */
int rollout_drive(const struct plan *plan, const struct rollout_options *options, const char *into,
                  const char *common)
{
    struct cli *cli = plan->changes->cli;
    struct driver driver = {
        .cli = cli, .options = options, .changes = plan, .out = cli->json ? stderr : stdout};
    const int status =
        identity_client_open(cli, cli->endpoints, cli->timeout_ms, &driver.fleet.client);
    if (status != 0) {
        return cli_report(cli, status);
    }
    int code = supervisor_open(driver.fleet.client, false) ? CLI_OK : cli_report_errno("eventfd");
    if (code == CLI_OK) {
        code = driver_run(&driver, into, common);
        supervisor_close();
    }
    fleet_free(&driver.fleet);
    tierkv_client_close(driver.fleet.client);
    stage_free(&driver.stage);
    free(driver.prefix);
    return code;
}
