/* The main loop of tierkv sync, render and exec. They "deliver" keys: they turn them into an
 * "output", which is a folder, a file or a command's environment. One "round" has these steps:
 *
 * 1. Read a snapshot of the keys. Without a quorum, --allow-stale takes a node's own state. At the
 *    start and after SIGHUP, --cache is the last fallback.
 * 2. Prepare the new output, and run --check on it.
 * 3. Write the cache and the stamp, a file that records the delivered revision (stamp.h). Both come
 *    before the switch, so after kill -9 neither is older than the output. Only `exec --follow`
 *    delays the cache, until the command has run with the keys for a while (the "trial").
 * 4. Switch to the new output, and run --reload. If that fails, try the old files. They stay if they
 *    make a difference, with their cache and their stamp: see attempt.c.
 *
 * With --follow, watch threads then wait for a change, which starts the next round. --settle counts
 * from the first change, so later changes cannot postpone a switch.
 *
 * Keys that the output cannot represent, or that have killed the application, stay undelivered until
 * they change. Every other failure is retried with backoff (retry_pause.h).
 *
 * A rollout tests a set of changes (the "candidate") on some hosts, which its "plan" key selects:
 * see canary.h. Such a host gets the real keys (the "base") with the candidate applied. The host
 * keeps the base in memory, so that it can roll back without the cluster. Only the base is cached.
 */
#include "client/cli/delivery/delivery.h"

#include "base/number.h"
#include "client/cli/delivery/attempt.h"
#include "client/cli/delivery/hook.h"
#include "client/cli/delivery/retry_pause.h"
#include "client/cli/delivery/spread.h"
#include "client/cli/delivery/stale.h"
#include "client/cli/delivery/supervisor.h"
#include "client/cli/options.h"
#include "client/cli/own_rights.h"
#include "client/library/call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define COMMAND_TIMEOUT_MS 30000
#define OUTAGE_RETRY_MS    1000
#define SHRINK_PAUSE_MS    1000
#define KEY_COLUMNS        200

/* ---- One round ---- */

int delivery_secret_refuse(const struct delivery_output *output, const char *prefix,
                           const struct setting *setting, mode_t mode)
{
    return cli_fail(CLI_NO,
                    "everybody could read secret keys in %s, such as %s%s. Add --mode 0600, or "
                    "--mode %04o to allow that",
                    output->path, prefix,
                    cli_line(setting->name, setting->name_len, KEY_COLUMNS).text,
                    mode & ACCESSPERMS);
}

/* Reads a snapshot from the cluster, and returns an exit code. Refuses a snapshot that is older
 * than the delivered one. Deletes the cache if the host may no longer read the keys. */
static int keys_read(struct delivery *delivery, struct snapshot *snapshot)
{
    int status =
        snapshot_read(delivery->cli, &delivery->prefixes, canary_read, &delivery->canary, snapshot);
    if (status == 0 && snapshot_position_is_before(snapshot->position, delivery->ledger.position)) {
        status = TIERKV_UNAVAILABLE;
        if (status != delivery->failure_told) {
            fprintf(stderr,
                    "tierkv: the node has revision %" PRIu64
                    ", which is older than the delivered %" PRIu64 "\n",
                    snapshot->position.revision, delivery->ledger.position.revision);
        }
    } else if (status == 0 && delivery->failure_told != 0) {
        fputs("tierkv: the cluster serves again\n", stderr);
    } else if (status != delivery->failure_told && status != TIERKV_CANCELLED) {
        cli_report(delivery->cli, status);
        if (snapshot->unreadable != NULL) {
            own_rights_read_advise(delivery->cli, snapshot->unreadable);
        }
    }
    const long refusal = status == TIERKV_REFUSED ? tierkv_client_status(delivery->cli->client) : 0;
    if (refusal == 403 && delivery->canary.refused != NULL) {
        fprintf(stderr,
                "tierkv: --rollout needs the rights read and watch on " STAGE_FOLDER "%s, too\n",
                delivery->canary.refused);
    } else if (refusal == 401 || refusal == 403) {
        cache_drop(&delivery->cache);
    }
    delivery->failure_told = status;
    if (status != 0) {
        delivery->revision_read = 0;
        return cli_exit_of(status);
    }
    delivery->read_ms = cli_now_ms(CLOCK_MONOTONIC);
    delivery->revision_read = snapshot->position.revision;
    return CLI_OK;
}

/* Removes a rollout's candidate from the output, by delivering the real keys from memory. Two
 * copies of them are stored: the newest that was read, and the last that was delivered. They are
 * tried in that order, starting at `first`. So the host drops the candidate even if the newest copy
 * fails --check. */
static void roll_back_to_base(struct delivery *delivery, enum canary_base first)
{
    for (enum canary_base base = first; base < CANARY_BASES && delivery->has_candidate; base++) {
        struct snapshot kept = {0};
        if (canary_base_get(&delivery->canary, base, &kept)) {
            (void)attempt_deliver(delivery, &kept, false);
        }
        snapshot_free(&kept);
    }
}

/* Delivers a snapshot from the cluster, with a rollout's candidate applied if one is offered. If
 * the candidate fails, rejects it and delivers the plain snapshot. */
static int live_deliver(struct delivery *delivery, struct snapshot *live)
{
    struct canary *canary = &delivery->canary;
    struct snapshot merged = {0};
    canary_preview(canary, delivery->output, live);
    const bool is_offered = canary_merge(canary, live, &merged);
    int code = CLI_NO;
    if (is_offered) {
        canary_base_keep(canary, CANARY_BASE_NEWEST, live);
        if ((delivery->cache.trial_ms == 0 || !delivery->cache.is_filled) &&
            empty_prefixes_lacking(&delivery->empty_prefixes, live) == NULL) {
            cache_prepare(&delivery->cache, live, false);
        }
        cache_trial_end(&delivery->cache);
        code = attempt_deliver(delivery, &merged, true);
    }
    snapshot_free(&merged);
    if (is_offered && delivery->awaits_application) {
        return code; /* The application starts with the candidate, and is judged afterwards */
    }
    if (is_offered && code != CLI_OK && supervisor_end() < 0) {
        canary_reject(canary, &canary->offered);
    }
    if (supervisor_end() < 0) {
        canary_alarm(canary);
    }
    if (code != CLI_OK && (code = attempt_deliver(delivery, live, false)) != CLI_OK) {
        roll_back_to_base(delivery, CANARY_BASE_CHECKED);
    }
    return code;
}

/* Fills `snapshot` with the keys of the last read, if a copy of them is in memory and no watch has
 * seen a change since. So the keys need not be downloaded again when only a rollout's plan has
 * changed. */
static void reuse_last_read(const struct delivery *delivery, struct snapshot *snapshot)
{
    for (size_t i = 0; i < delivery->prefixes.n; i++) {
        if (watch_thread_rests(delivery->watch_threads[i])) {
            /* The watch has seen a change or has failed, so the stored keys may be outdated. */
            return;
        }
    }
    for (enum canary_base base = 0; base < CANARY_BASES && snapshot->position.revision == 0;
         base++) {
        const struct snapshot *kept = &delivery->canary.bases[base];
        if (kept->position.revision == delivery->revision_read && !kept->is_cached) {
            (void)canary_base_get(&delivery->canary, base, snapshot);
        }
    }
}

/* Reads the keys, and reads them again as long as a prefix other than the first has lost several
 * keys since the previous read, but is not empty yet. Another client may be deleting that prefix in
 * several transactions. The decision whether to deliver should be based on the final state. */
static int keys_read_settled(struct delivery *delivery, struct snapshot *snapshot)
{
    struct empty_prefixes last = delivery->empty_prefixes;
    int code = keys_read(delivery, snapshot);
    while (code == CLI_OK && empty_prefixes_is_shrinking(&last, snapshot)) {
        empty_prefixes_count(&last, snapshot);
        snapshot_free(snapshot);
        call_sleep(delivery->cli->client, SHRINK_PAUSE_MS);
        code = keys_read(delivery, snapshot);
    }
    return code;
}

/* Whether a stale state lacks a prefix. That proves nothing, because the node may have been cut off
 * before the keys were written. */
static bool stale_is_lacking(struct delivery *delivery, const struct snapshot *stale)
{
    const char *prefix = empty_prefixes_lacking(&delivery->empty_prefixes, stale);
    if (prefix != NULL) {
        fprintf(stderr,
                "tierkv: that stale revision has no key below \"%s\", so it is not delivered%s\n",
                prefix, delivery->cli->follow ? "; waiting for a quorum" : "");
        delivery->lacking = stale->position;
    }
    return prefix != NULL;
}

/* With --allow-stale, delivers the state of a node that has no quorum. Returns true, and sets
 * *ret_code, if the host has switched to that state. Unless `is_start`, only a newer state is read.
 *
 * Such a node may show a rollout that has ended long ago, so its plans are not read. A host that
 * tests a candidate keeps it until is_cut_off() ends the test. `revision_read` stays 0, so the host
 * neither watches nor reports, and follow() keeps asking for a quorum.
 */
static bool stale_deliver(struct delivery *delivery, bool is_start, int *ret_code)
{
    struct cli *cli = delivery->cli;
    if (cli_item(cli, "allow-stale") == NULL || delivery->has_candidate) {
        return false;
    }
    const enum tierkv_level level = cli->level;
    struct snapshot stale = {0};
    bool has_switched = false;
    cli->level = TIERKV_LEVEL_STALE;
    const bool needs_newer = !is_start || delivery->awaits_quorum;
    const struct snapshot_position known =
        needs_newer && delivery->lacking.revision > delivery->ledger.position.revision
            ? delivery->lacking
            : delivery->ledger.position;
    const bool is_read = stale_read(cli, &delivery->prefixes, known, needs_newer, &stale);
    if (is_read && !stale_is_lacking(delivery, &stale)) {
        const int code = attempt_deliver(delivery, &stale, false);
        has_switched =
            code == CLI_OK || (delivery->ledger.owes_reload && delivery->output->has_state &&
                               delivery->ledger.position.revision == stale.position.revision);
        *ret_code = has_switched ? code : *ret_code;
    }
    if (is_read) {
        delivery->awaits_quorum = !has_switched;
    }
    cli->level = level;
    snapshot_free(&stale);
    return has_switched;
}

/* Reads the keys and delivers them. Falls back to the cache if `may_use_cache`, which is set at the
 * start and after SIGHUP. */
static int round_run(struct delivery *delivery, bool may_use_cache)
{
    const char *cache = delivery->cache.path;
    struct snapshot live = {0}, cached = {0};
    bool has_cache = may_use_cache && cache_load(&delivery->cache, &cached);
    if (has_cache && snapshot_position_is_before(cached.position, delivery->ledger.position)) {
        fprintf(stderr, "tierkv: warning: the cache %s is older than the delivered state\n", cache);
        has_cache = false;
    } else if (has_cache) {
        delivery->ledger.position = cached.position;
        empty_prefixes_count(&delivery->empty_prefixes, &cached);
    }
    if (!may_use_cache) { /* Reuse the stored keys, except at the start and after SIGHUP. */
        reuse_last_read(delivery, &live);
    }
    int code = keys_read_settled(delivery, &live);
    /* The cache may be used after a failed read, unless a node has denied access (401 or 403). */
    const long answer = code == CLI_REFUSED ? tierkv_client_status(delivery->cli->client) : 0;
    const bool is_unserved = code != CLI_OK && answer != 401 && answer != 403 &&
                             delivery->failure_told != TIERKV_CANCELLED;
    if (code == CLI_OK) {
        code = live_deliver(delivery, &live);
    }
    /* With --follow, also use the cache if the cluster's keys were rejected and there is no output
     * yet. Otherwise one bad value would keep the user's service from starting. */
    const bool lacks_start =
        code == CLI_NO && delivery->cli->follow && !delivery->output->has_state;
    /* A prefix that has lost its keys counts like an outage, if the cache still has them. */
    const bool lacks_keys = code == CLI_NO && has_cache &&
                            empty_prefixes_lacking(&delivery->empty_prefixes, &live) != NULL &&
                            empty_prefixes_lacking(&delivery->empty_prefixes, &cached) == NULL;
    if (!is_unserved) {
        delivery->awaits_quorum = false;
        delivery->lacking = (struct snapshot_position){0};
    } else if (stale_deliver(delivery, may_use_cache, &code)) {
        has_cache = false;
    }
    if (has_cache && (is_unserved || lacks_start || lacks_keys)) {
        delivery->revision_read = 0; /* Makes follow() read the keys again */
        fprintf(stderr, "tierkv: warning: using revision %" PRIu64 " from the cache %s\n",
                cached.position.revision, cache);
        code = attempt_deliver(delivery, &cached, false);
    }
    snapshot_free(&live);
    snapshot_free(&cached);
    return code;
}

/* ---- Following changes (--follow) ---- */

/* Whether the host runs a candidate, and no node has answered for the TTL of the rollout's plan. */
static bool is_cut_off(const struct delivery *delivery)
{
    uint64_t answered_ms = delivery->read_ms;
    for (size_t i = 0; i < delivery->n_watch_threads; i++) {
        answered_ms = number_max(answered_ms, watch_thread_answered_ms(delivery->watch_threads[i]));
    }
    const struct canary_offer *taken = &delivery->canary.taken;
    return *taken->id != '\0' && strcmp(taken->id, delivery->canary.rejected[taken->layer]) != 0 &&
           cli_now_ms(CLOCK_MONOTONIC) - answered_ms >= taken->ttl_ms;
}

/* Does the periodic work between rounds: health check, cache trial and urgent reports. Rolls back a
 * failed candidate; otherwise sleeps until `until_ms` at the latest. Returns true if a new round
 * should start. */
static bool run_periodic_work(struct delivery *delivery, uint64_t until_ms)
{
    struct canary *canary = &delivery->canary;
    const int death = supervisor_death_take();
    enum canary_health health = CANARY_SAME;
    if (death < 0) {
        health = canary_health_run(canary);
    }
    cache_trial_judge(&delivery->cache);
    const bool is_alone = death < 0 && health == CANARY_SAME && is_cut_off(delivery);
    canary_alarm(canary);
    if (death >= 0) {
        delivery->output->has_state = false; /* Makes the rollback start the command again */
        host_status_fail(&delivery->host_status, canary->taken.revision,
                         "the command ended with exit code %d", death);
    } else if (is_alone) {
        host_status_fail(&delivery->host_status, canary->taken.revision,
                         "no node has answered for too long");
    } else if (health != CANARY_FAILED) {
        if (health == CANARY_SAME) {
            supervisor_sleep(canary->health_due_ms != 0
                                 ? number_min(until_ms, canary->health_due_ms)
                                 : until_ms);
        }
        return health == CANARY_RECOVERED;
    }
    fprintf(stderr, "tierkv: returning to the base: %s\n", delivery->host_status.failure);
    /* Lost contact is not the candidate's fault, so do not remember this rejection on disk. */
    canary->taken.is_held &= !is_alone;
    canary_reject(canary, &canary->taken);
    canary->is_urgent = !is_alone;
    canary_alarm(canary);
    roll_back_to_base(delivery, CANARY_BASE_NEWEST);
    return true;
}

static void pause_until(struct delivery *delivery, uint64_t until_ms)
{
    while (supervisor_end() < 0 && cli_now_ms(CLOCK_MONOTONIC) < until_ms) {
        (void)run_periodic_work(delivery, until_ms);
    }
}

/* Waits for a change, for SIGHUP, or until `until_ms`. Returns CLI_OK, or the exit code of a watch
 * that has failed. */
static int change_await(struct delivery *delivery, uint64_t until_ms)
{
    const size_t n = delivery->prefixes.n;
    for (size_t i = 0; i < delivery->n_watch_threads; i++) {
        watch_thread_arm(delivery->watch_threads[i],
                         i < n ? delivery->revision_read : delivery->canary.read[i - n]);
    }
    while (supervisor_end() < 0 && delivery->renewals == supervisor_renewals() &&
           cli_now_ms(CLOCK_MONOTONIC) < until_ms) {
        for (size_t i = 0; i < delivery->n_watch_threads; i++) {
            if (watch_thread_rests(delivery->watch_threads[i])) {
                return watch_thread_report(delivery->watch_threads[i]);
            }
        }
        if (run_periodic_work(delivery, until_ms)) {
            break;
        }
    }
    return CLI_OK;
}

/* Whether to stop following changes. If the cluster refuses access, sync and render end, and their
 * files stay in place. exec continues, because its exit would also stop the user's command. */
static bool is_over(const struct delivery *delivery, int code)
{
    return supervisor_end() >= 0 || (code == CLI_REFUSED && delivery->output->path != NULL);
}

/* Returns whether SIGHUP has arrived since the last call. If so, first lets the output reread its
 * local input, such as a template file. */
static bool renewal_take(struct delivery *delivery)
{
    const int renewals = supervisor_renewals();
    if (renewals == delivery->renewals) {
        return false;
    }
    delivery->renewals = renewals;
    delivery->revision_deadly = 0;
    fprintf(stderr, "tierkv: SIGHUP: delivering %s again\n", delivery->output->path);
    if (delivery->output->renew != NULL) {
        delivery->output->renew(delivery->output);
    }
    return true;
}

static enum retry_pause_cause retry_cause(const struct delivery *delivery)
{
    if (delivery->is_put_back) {
        return RETRY_PAUSE_REFUSED;
    }
    return delivery->awaits_application ? RETRY_PAUSE_STARTING : RETRY_PAUSE_OTHER;
}

/* Starts the watch threads, and runs a round after each change until the delivery ends. `code` is
 * the exit code of the first round. */
static int follow(struct delivery *delivery, int code)
{
    const size_t n = delivery->prefixes.n;
    for (size_t i = 0; i < (delivery->canary.is_on ? 2 * n : n); i = ++delivery->n_watch_threads) {
        delivery->watch_threads[i] = watch_thread_open(
            delivery->cli, i < n ? delivery->prefixes.texts[i] : delivery->canary.keys[i - n],
            i >= n, &delivery->host_status);
        if (delivery->watch_threads[i] == NULL) {
            return cli_no_memory();
        }
    }
    struct retry_pause pause = {0};
    while (!is_over(delivery, code)) {
        const bool is_final = code == CLI_OK || (code == CLI_NO && !delivery->is_rejected);
        const bool is_served = delivery->revision_read != 0;
        const uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
        if (is_served && is_final) {
            pause = (struct retry_pause){0};
            code = change_await(delivery, UINT64_MAX);
        } else if (is_served) {
            const uint64_t pause_ms =
                retry_pause_next_ms(&pause, delivery->revision_tried, retry_cause(delivery));
            code = change_await(delivery, began_ms + pause_ms);
        }
        if (is_served && code == CLI_OK) {
            pause_until(delivery, cli_now_ms(CLOCK_MONOTONIC) + cli_delivery_options.settle_ms);
        } else {
            /* This pause counts from the start of the wait. A watch that fails after a long wait
             * may have lost only its own node, so the other nodes are asked at once. */
            pause_until(delivery, began_ms + OUTAGE_RETRY_MS);
        }
        (void)run_periodic_work(delivery, 0); /* Must run even if there was no pause */
        if (!is_over(delivery, code)) {
            code = round_run(delivery, renewal_take(delivery));
        }
    }
    if (code == CLI_REFUSED) {
        /* Perhaps only the watch was refused. Read once more: keys_read() deletes the cache if the
         * right to read is lost too. */
        struct snapshot last = {0};
        /* Fail at once if the credentials are refused, instead of waiting for their file to be
         * replaced. The watch thread has already waited for that. */
        delivery->cli->client->rotation.is_patient = false;
        (void)keys_read(delivery, &last);
        snapshot_free(&last);
    }
    return code;
}

/* ---- Reading the options, starting and shutting down ---- */

static int options_read(struct delivery_output *output)
{
    const char *mode = cli_delivery_options.mode != NULL ? cli_delivery_options.mode : "600";
    const char *timeout = cli_item(output->cli, "command-timeout");
    const unsigned long bits = strtoul(mode, NULL, 8);
    if (mode[strspn(mode, "01234567")] != '\0' || bits < 0400 || bits > 0777) {
        return cli_usage_error("--mode must be octal, from 0400 to 0777, not ", mode);
    }
    output->mode = (mode_t)bits;
    output->command_timeout_ms = COMMAND_TIMEOUT_MS;
    if (timeout != NULL && !cli_time_read(timeout, CLI_DAY_MS, &output->command_timeout_ms)) {
        return cli_usage_error("--command-timeout must be a time such as 30s, at most a day, not ",
                               timeout);
    }
    return CLI_OK;
}

/* Before tierkv exits, tells the cluster if the first delivery or the command of exec has failed.
 * Such reports normally travel with the next watch request, but none will follow. */
static void report_failure_at_exit(struct delivery *delivery)
{
    if (supervisor_has_failed()) {
        host_status_fail(&delivery->host_status, delivery->revision_used,
                         "the command ended with exit code %d", supervisor_end());
        host_status_apply(&delivery->host_status, 0);
    } else if (supervisor_end() >= 0 || delivery->output->has_state ||
               delivery->revision_tried == 0) {
        return;
    }
    for (size_t i = 0; i < delivery->prefixes.n; i++) {
        (void)watch_thread_tell(delivery->cli, delivery->cli->endpoints,
                                delivery->prefixes.texts[i], false, &delivery->host_status);
    }
}

/* Runs the first round. With --follow, repeats it while the host has nothing but a stale state that
 * it cannot deliver. */
static int first_round_run(struct delivery *delivery)
{
    int code = round_run(delivery, true);
    while (delivery->cli->follow && delivery->awaits_quorum && !delivery->output->has_state) {
        pause_until(delivery, cli_now_ms(CLOCK_MONOTONIC) + OUTAGE_RETRY_MS);
        if (supervisor_end() >= 0) {
            break;
        }
        code = round_run(delivery, true);
    }
    return code;
}

/* Runs the first round, follows changes if asked to, and then shuts down: rolls back a candidate,
 * stops the watch threads, and sends the last status report. */
static int supervised_run(struct delivery *delivery)
{
    const struct cli *cli = delivery->cli;
    const bool renews = cli->follow && delivery->output->path != NULL;
    if (!supervisor_open(cli->client, renews)) {
        return cli_report_errno("eventfd");
    }
    int code = first_round_run(delivery);
    if (cli->follow && delivery->output->has_state) {
        code = follow(delivery, code);
    }
    if (supervisor_end() >= 0) { /* A signal is the normal end of sync and render with --follow */
        code = cli->follow && delivery->output->path != NULL ? CLI_OK : supervisor_end();
    }
    const bool was_asked = supervisor_end() >= 0 && !supervisor_has_failed();
    /* Roll back before exiting, because nothing would remove the candidate from the files later. */
    if (delivery->output->path != NULL && delivery->has_candidate) {
        fputs("tierkv: returning to the base before the end\n", stderr);
        supervisor_linger();
        canary_farewell(&delivery->canary);
        roll_back_to_base(delivery, CANARY_BASE_NEWEST);
    }
    /* If tierkv was asked to stop, tell the nodes, so that no rollout or --wait waits for this
     * host. A host that has failed stays listed in /watchers for a minute. */
    delivery->host_status.is_last = was_asked;
    for (size_t i = 0; i < delivery->n_watch_threads; i++) {
        delivery->host_status.is_last = watch_thread_close(
            delivery->watch_threads[i], delivery->host_status.is_last ? cli : NULL);
    }
    cache_close(&delivery->cache);
    if (cli->follow) {
        report_failure_at_exit(delivery);
    }
    supervisor_close();
    return code;
}

/* Checks the number of prefixes, and reads them and the options. */
static int arguments_read(struct delivery *delivery, char **prefixes, size_t n)
{
    if (n > SNAPSHOT_PREFIXES_MAX) {
        return cli_usage_error("too many prefixes, from this one on: ",
                               prefixes[SNAPSHOT_PREFIXES_MAX]);
    }
    for (size_t i = 0; i < n; i++) {
        delivery->prefixes.texts[delivery->prefixes.n++] = cli_folder(prefixes[i]);
        if (delivery->prefixes.texts[i] == NULL) {
            return cli_no_memory();
        }
    }
    delivery->prefixes.needs_secret_rules =
        delivery->output->path != NULL && cli_delivery_options.mode == NULL;
    delivery->output->prefixes = &delivery->prefixes;
    delivery->reload_url = cli_item(delivery->cli, "reload-url");
    int code = options_read(delivery->output);
    if (code == CLI_OK) {
        code = hook_options_check(delivery->cli);
    }
    if (code == CLI_OK) {
        code = empty_prefixes_open(&delivery->empty_prefixes, delivery->cli, &delivery->prefixes);
    }
    if (code != CLI_OK) {
        return code;
    }
    return cache_open(&delivery->cache, delivery->cli, &delivery->prefixes, delivery->output->path);
}

int delivery_run(struct delivery_output *output, char **prefixes, size_t n)
{
    struct delivery delivery = {.cli = output->cli, .output = output};
    delivery.ledger = (struct ledger){.output = output,
                                      .cache = &delivery.cache,
                                      .empty_prefixes = &delivery.empty_prefixes,
                                      .stamp = -1};
    int code = arguments_read(&delivery, prefixes, n);
    const int named = host_status_open(&delivery.host_status, output->cli, output->command);
    if (code == CLI_OK) {
        code = named;
    }
    spread_apply(output->cli, output->cli->client);
    /* A host may start before its ID token is replaced. That must not cost it the cache. */
    session_be_patient(output->cli->client->session);
    delivery.canary = (struct canary){
        .cli = output->cli, .prefixes = &delivery.prefixes, .host_status = &delivery.host_status};
    if (code != CLI_OK) {
        goto done;
    }
    code = canary_open(&delivery.canary, output);
    if (code != CLI_OK) {
        goto done;
    }
    if (output->path != NULL) {
        code = ledger_load(&delivery.ledger);
        if (code != CLI_OK) {
            goto done;
        }
    }
    code = supervised_run(&delivery);
done:
    ledger_close(&delivery.ledger);
    for (size_t i = 0; i < delivery.prefixes.n; i++) {
        free(delivery.prefixes.texts[i]);
    }
    canary_close(&delivery.canary);
    host_status_close(&delivery.host_status);
    return code;
}
