/* A host's part in a rollout, which tests changes on some hosts before it writes them to the real
 * keys. The "base" is the real keys, and a "candidate" is the set of changes under test. To
 * "deliver" keys is to turn them into this host's output: files, or a command's environment.
 *
 * 1. canary_read() reads the rollout plan of each prefix, and chooses at most one candidate.
 * 2. canary_preview() reports whether the candidate would change this host's output.
 * 3. canary_merge() applies the candidate to the base, and the caller delivers the result.
 * 4. canary_health_run() runs --health periodically.
 *
 * If the delivery fails, or --health fails HEALTH_FAILURES_MAX times in a row, the caller rejects
 * the candidate and returns to the base.
 */
#include "client/cli/delivery/canary.h"

#include "base/file.h"
#include "client/cli/delivery/disk.h"
#include "client/cli/delivery/hook.h"
#include "client/cli/delivery/supervisor.h"
#include "client/cli/delivery/watch_thread.h"
#include "client/cli/options.h"
#include "client/cli/rollout/rollout.h"
#include "client/cli/rows.h"
#include "client/library/row.h"
#include "client/library/session.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HEALTH_INTERVAL_MS 5000
#define HEALTH_START_MS    30000
/* The timeout of --health is short, because the host cannot notice an aborted rollout while the
 * check runs. */
#define HEALTH_TIMEOUT_MS   5000
#define HEALTH_FAILURES_MAX 3
#define KEY_BITS            32

static bool has_health_check(const struct canary *canary)
{
    return canary->health != NULL || canary->health_url != NULL;
}

static int health_options_read(struct canary *canary)
{
    const char *interval = cli_item(canary->cli, "health-interval"),
               *start = cli_item(canary->cli, "health-start");
    canary->health = cli_item(canary->cli, "health");
    canary->health_url = cli_item(canary->cli, "health-url");
    canary->health_interval_ms = HEALTH_INTERVAL_MS;
    canary->health_start_ms = HEALTH_START_MS;
    if (rollout_command_check(canary->cli, "health") != CLI_OK) {
        return CLI_USAGE;
    }
    if (interval != NULL && !cli_time_read(interval, CLI_DAY_MS, &canary->health_interval_ms)) {
        return cli_usage_error("--health-interval must be a time such as 5s, at most a day, not ",
                               interval);
    }
    if (start != NULL && (strcmp(start, "0") == 0 || strcmp(start, "0s") == 0)) {
        canary->health_start_ms = 0;
    } else if (start != NULL && !cli_time_read(start, CLI_DAY_MS, &canary->health_start_ms)) {
        return cli_usage_error(
            "--health-start must be 0 or a time such as 30s, at most a day, not ", start);
    }
    return CLI_OK;
}

/* Puts the memo beside a file, unless `beside` is NULL. Renames a memo that still has its name from
 * release 0.6 or earlier. */
static void memo_locate(struct canary *canary, const char *beside)
{
    char former[PATH_MAX];
    if (beside == NULL || !disk_name_beside(beside, "rejected", canary->memo)) {
        *canary->memo = '\0';
    } else if (disk_name_alike(beside, "rejected", former) && access(former, F_OK) == 0) {
        (void)file_rename(AT_FDCWD, former, canary->memo);
    }
}

int canary_open(struct canary *canary, const struct delivery_output *output)
{
    canary->is_on = canary->host_status->in_rollouts = cli_item(canary->cli, "rollout") != NULL;
    if (canary->is_on && cli_delivery_options.signal != NULL) {
        return cli_usage_error("--rollout takes no --signal: the command would keep its variables, "
                               "and never test a change",
                               "");
    }
    for (size_t i = 0; canary->is_on && i < canary->prefixes->n; i++) {
        if (*canary->prefixes->texts[i] == '\0') {
            return cli_usage_error("--rollout needs a prefix that is not empty", "");
        }
        if ((canary->keys[i] = stage_key(canary->prefixes->texts[i])) == NULL) {
            return cli_no_memory();
        }
    }
    memo_locate(canary,
                cli_delivery_options.cache != NULL ? cli_delivery_options.cache : output->path);
    if (canary->is_on && output->path != NULL && cli_delivery_options.cache == NULL) {
        fputs("tierkv: warning: without --cache, a host that crashes during a rollout keeps the "
              "candidate until the cluster answers\n",
              stderr);
    }
    return health_options_read(canary);
}

void canary_close(struct canary *canary)
{
    for (size_t i = 0; i < SNAPSHOT_PREFIXES_MAX; i++) {
        free(canary->keys[i]);
    }
    for (size_t i = 0; i < CANARY_BASES; i++) {
        snapshot_free(&canary->bases[i]);
    }
    field_types_free(&canary->field_types);
    change_set_free(&canary->changes);
}

/* ---- Choosing, applying and rejecting a rollout's changes ---- */

void canary_reject(struct canary *canary, const struct canary_offer *offer)
{
    memcpy(canary->rejected[offer->layer], offer->id, STAGE_ID_BYTES);
    if (!supervisor_is_leaving()) {
        /* Report the rejection to the cluster, unless tierkv is shutting down. During shutdown a
         * delivery fails only because the command of `tierkv exec` is not restarted, which is not
         * the candidate's fault. */
        host_status_word_set(canary->host_status, canary->host_status->rejected, offer->id);
        if (offer->is_held && *canary->memo != '\0' &&
            !disk_replace(canary->memo, offer->id, strlen(offer->id))) {
            cli_report_errno(canary->memo);
        }
    }
    canary->is_urgent = canary->shows_rejection = true;
    *canary->offered.id = '\0';
}

/* Considers the rollout plan of the prefix with index `layer`. Skips a candidate that this host has
 * rejected, or that another candidate takes precedence over. Otherwise loads its changes, and makes
 * it the candidate to preview (canary->weighed). If the host should take it, it also becomes the
 * candidate to deliver (canary->offered). Returns 0 or a TIERKV_ code. */
static int consider_rollout(struct canary *canary, size_t layer, const struct stage *stage)
{
    struct canary_offer offer = {
        .layer = layer, .revision = stage->revision, .ttl_ms = row_number(stage->plan, "ttl_ms")};
    snprintf(offer.id, sizeof(offer.id), "%s", row_text(stage->plan, "id"));
    if (*offer.id == '\0' || strcmp(offer.id, canary->rejected[layer]) == 0) {
        canary->shows_rejection |= *offer.id != '\0';
        return 0;
    }
    if (row_number(stage->plan, "format") != STAGE_FORMAT) {
        fprintf(stderr, "tierkv: warning: the rollout of %s needs a later tierkv\n",
                canary->prefixes->texts[layer]);
        host_status_fail(canary->host_status, offer.revision,
                         "the rollout needs a later tierkv on this host");
        canary_reject(canary, &offer);
        return 0;
    }
    if (disk_file_is(AT_FDCWD, canary->memo, offer.id, strlen(offer.id), 0)) {
        host_status_fail(canary->host_status, offer.revision,
                         "it gave the candidate up before its restart");
        canary_reject(canary, &offer);
        return 0;
    }
    const bool is_taken = strcmp(offer.id, canary->taken.id) == 0;
    const bool is_wanted = is_taken || (canary->n_failures == 0 &&
                                        stage_selects(stage->plan, canary->host_status->host));
    const bool has_steps = json_object_get(stage->plan, "steps") != NULL;
    offer.is_held = !has_steps;
    offer.turn = is_wanted && (is_taken || has_steps) ? stage->created : UINT64_MAX;
    if ((*canary->offered.id != '\0' && canary->offered.turn <= offer.turn) ||
        (!is_wanted && *canary->weighed.id != '\0' && !has_steps)) {
        return 0;
    }
    int status = 0;
    if (strcmp(offer.id, canary->loaded) != 0) {
        change_set_free(&canary->changes);
        canary->changes = (struct change_set){.copies_values = true};
        status =
            stage_changes(canary->cli, canary->prefixes->texts[layer], stage, &canary->changes);
    } else if (!is_wanted) {
        canary->weighed = offer;
        return 0;
    }
    field_types_free(&canary->field_types);
    canary->field_types = (struct field_types){0};
    if (status == 0) {
        status =
            field_types_read(canary->cli, canary->prefixes->texts[layer], &canary->field_types);
    }
    canary->weighed = status == 0 ? offer : (struct canary_offer){0};
    canary->offered = is_wanted ? canary->weighed : (struct canary_offer){0};
    memcpy(canary->loaded, canary->weighed.id, STAGE_ID_BYTES);
    return status == TIERKV_CHANGED || !is_wanted ? 0 : status;
}

int canary_read(void *context, uint64_t *ret_revision)
{
    struct canary *canary = context;
    struct stage stage = {0};
    int status = 0;
    *canary->offered.id = *canary->weighed.id = '\0';
    canary->shows_rejection = false;
    for (size_t i = 0; canary->is_on && i < canary->prefixes->n && status == 0; i++) {
        status = stage_read(canary->cli->client, canary->prefixes->texts[i], &stage);
        *ret_revision = canary->read[i] = stage.read;
        if (status == 0) {
            status = consider_rollout(canary, i, &stage);
        }
        const bool is_denied =
            status == TIERKV_REFUSED && !session_was_refused(canary->cli->client);
        canary->refused = is_denied ? canary->prefixes->texts[i] : NULL;
    }
    stage_free(&stage);
    return status;
}

/* Fills `merged` with `base` plus `changes`. Both inputs must be sorted by key, and `skip` is the
 * length of the prefix. Change i is left out if bit i % KEY_BITS of `omitted` is set. Returns false
 * if a key no longer has the revision that its change expects, or if out of memory. */
static bool layer_merge(const struct settings *base, const struct change_set *changes,
                        const struct field_types *field_types, size_t skip, uint32_t omitted,
                        struct settings *merged)
{
    const struct setting *next = base->list;
    for (size_t i = 0; i < changes->n; i++) {
        if ((omitted >> i % KEY_BITS & 1) != 0) {
            continue;
        }
        const struct tierkv_operation *change = &changes->operations[i];
        const struct setting *old =
            settings_find(base, (const char *)change->key + skip, change->key_len - skip);
        const struct tierkv_row row = {.key = (char *)(uintptr_t)change->key,
                                       .key_len = change->key_len,
                                       .value = (char *)(uintptr_t)change->value,
                                       .value_len = change->value_len,
                                       .flags = change->flags};
        /* A key that ends with a slash marks a folder. Snapshots omit such keys. */
        const bool is_marker = old == NULL && row.key[row.key_len - 1] == '/';
        if (!is_marker && (old != NULL ? old->revision : 0) != changes->conditions[i].number) {
            return false;
        }
        for (; old != NULL && next <= old; next++) {
            if (next != old && settings_copy(merged, next) == NULL) {
                return false;
            }
        }
        if (change->change != TIERKV_CHANGE_PUT) {
            continue;
        }
        if (!row_to_setting(&row, skip, merged)) {
            return false;
        }
        field_types_apply_all(field_types, &row, &merged->list[merged->n - 1]);
    }
    for (size_t i = (size_t)(next - base->list); i < base->n; i++) {
        if (settings_copy(merged, &base->list[i]) == NULL) {
            return false;
        }
    }
    return settings_sort(merged) == NULL;
}

/* Copies `base` to `merged`, and applies the candidate's changes to the prefix with index `layer`.
 * With SIZE_MAX as `layer`, makes a plain copy. */
static bool snapshot_merge(const struct canary *canary, size_t layer, uint32_t omitted,
                           const struct snapshot *base, struct snapshot *merged)
{
    static const struct change_set none;
    bool is_good = true;
    snapshot_free(merged);
    for (size_t i = 0; i < canary->prefixes->n && is_good; i++) {
        is_good = layer_merge(&base->layers[i], i == layer ? &canary->changes : &none,
                              &canary->field_types, strlen(canary->prefixes->texts[i]), omitted,
                              &merged->layers[i]);
    }
    is_good = is_good && snapshot_secret_rules_set(merged, base->secret_rules);
    merged->position = is_good ? base->position : merged->position;
    merged->is_cached = base->is_cached;
    return is_good;
}

bool canary_merge(const struct canary *canary, const struct snapshot *base, struct snapshot *merged)
{
    return *canary->offered.id != '\0' &&
           snapshot_merge(canary, canary->offered.layer, 0, base, merged);
}

/* Returns a bit mask of the candidate's changes that have no effect on this host. A change has no
 * effect if a later prefix overrides its key, or if the output is the same without it. */
static uint32_t find_ineffective_changes(const struct canary *canary,
                                         struct delivery_output *output,
                                         const struct snapshot *base, const struct snapshot *merged)
{
    const size_t layer = canary->weighed.layer, skip = strlen(canary->prefixes->texts[layer]);
    struct snapshot partial = {0};
    uint32_t hidden = 0;
    for (size_t i = 0; i < canary->changes.n && canary->changes.n > 1; i++) {
        const struct tierkv_operation *change = &canary->changes.operations[i];
        const uint32_t bit = UINT32_C(1) << i % KEY_BITS;
        for (size_t k = layer + 1; k < canary->prefixes->n; k++) {
            hidden |= settings_find(&base->layers[k], (const char *)change->key + skip,
                                    change->key_len - skip) != NULL
                          ? bit
                          : 0;
        }
        if (i < KEY_BITS && (hidden & bit) == 0 &&
            snapshot_merge(canary, layer, bit, base, &partial) &&
            output->is_same(output, &partial, merged)) {
            hidden |= bit;
        }
    }
    snapshot_free(&partial);
    return hidden;
}

static uint64_t revisions_sum(const struct snapshot *snapshot)
{
    uint64_t sum = 1;
    for (size_t i = 0; i < SNAPSHOT_PREFIXES_MAX; i++) {
        for (size_t k = 0; k < snapshot->layers[i].n; k++) {
            sum += snapshot->layers[i].list[k].revision;
        }
    }
    return sum;
}

void canary_preview(struct canary *canary, struct delivery_output *output,
                    const struct snapshot *base)
{
    struct host_status_trial trial = canary->host_status->trial;
    struct snapshot merged = {0};
    if (*canary->weighed.id != '\0' &&
        snapshot_merge(canary, canary->weighed.layer, 0, base, &merged)) {
        if (strcmp(trial.id, canary->weighed.id) != 0) {
            trial = (struct host_status_trial){0};
            canary->previewed_sum = 0;
            memcpy(trial.id, canary->weighed.id, STAGE_ID_BYTES);
        }
        trial.is_unaffected = output->is_same(output, base, &merged);
        if (!trial.is_unaffected && canary->previewed_sum != revisions_sum(base)) {
            canary->previewed_sum = revisions_sum(base);
            trial.hidden = find_ineffective_changes(canary, output, base, &merged);
        }
        host_status_trial_set(canary->host_status, &trial);
    }
    snapshot_free(&merged);
}

void canary_base_keep(struct canary *canary, enum canary_base base, const struct snapshot *snapshot)
{
    if (canary->is_on) {
        (void)snapshot_merge(canary, SIZE_MAX, 0, snapshot, &canary->bases[base]);
    }
}

bool canary_base_get(const struct canary *canary, enum canary_base base, struct snapshot *snapshot)
{
    return canary->bases[base].position.revision != 0 &&
           snapshot_merge(canary, SIZE_MAX, 0, &canary->bases[base], snapshot);
}

void canary_delivered(struct canary *canary, bool is_candidate, bool differs)
{
    if (strcmp(canary->taken.id, canary->offered.id) != 0) {
        canary->passing_since_ms = 0;
    }
    canary->taken = is_candidate ? canary->offered : (struct canary_offer){0};
    if (has_health_check(canary) && (differs || canary->health_due_ms == 0)) {
        const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
        canary->health_due_ms = now_ms + canary->health_interval_ms;
        canary->starting_until_ms = now_ms + canary->health_start_ms;
        canary->n_failures = 0;
        host_status_word_set(canary->host_status, canary->host_status->health, "starting");
    }
    host_status_word_set(canary->host_status, canary->host_status->candidate, canary->taken.id);
}

void canary_alarm(struct canary *canary)
{
    for (size_t i = 0; canary->is_urgent && i < canary->prefixes->n; i++) {
        canary->is_urgent = watch_thread_tell(canary->cli, canary->cli->endpoints, canary->keys[i],
                                              true, canary->host_status);
    }
    canary->is_urgent = false;
}

/* ---- Running the health check ---- */

static int check_run(const struct canary *canary, struct hook_failure *ret_failure)
{
    return hook_call(
        &(struct supervisor_hook){.option = "--health",
                                  .command = canary->health,
                                  .url = canary->health_url,
                                  .timeout_ms = HEALTH_TIMEOUT_MS,
                                  .limit = "5 s",
                                  .is_quiet = canary->n_failures >= HEALTH_FAILURES_MAX},
        ret_failure);
}

/* Adds the result of a health check to the host's status report. The report holds totals for the
 * candidate, because the `tierkv import` or `put` that drives the rollout does not see every
 * report. */
static void record_health_check(struct canary *canary, bool has_passed)
{
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    struct host_status_trial trial = canary->host_status->trial;
    if (!has_passed || canary->passing_since_ms == 0) {
        canary->passing_since_ms = has_passed ? now_ms : 0;
    }
    trial.failed_checks += !has_passed;
    trial.healthy_ms = has_passed ? now_ms - canary->passing_since_ms : 0;
    host_status_trial_set(canary->host_status, &trial);
}

/* Shows in the host's report why --health-url fails, until it passes again. The revision is 0,
 * because no change is known to be the cause. The failure of a change takes precedence. */
static void url_cause_report(struct canary *canary, const struct hook_failure *failure)
{
    struct host_status *host_status = canary->host_status;
    const bool has_passed = *failure->message == '\0';
    const bool may_be_starting =
        failure->is_unreached && canary_is_starting(canary) && *canary->taken.id == '\0';
    if (canary->health_url == NULL || canary->shows_rejection || may_be_starting ||
        host_status->failed > (has_passed ? 0 : host_status->applied)) {
        return;
    }
    host_status_fail(host_status, 0, "%s", failure->message);
}

void canary_farewell(struct canary *canary)
{
    struct hook_failure failure;
    if (has_health_check(canary) && *canary->taken.id != '\0') {
        record_health_check(canary, check_run(canary, &failure) == CLI_OK);
    }
}

bool canary_is_starting(const struct canary *canary)
{
    return cli_now_ms(CLOCK_MONOTONIC) < canary->starting_until_ms;
}

enum canary_health canary_health_run(struct canary *canary)
{
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    if (canary->health_due_ms == 0 || now_ms < canary->health_due_ms) {
        return CANARY_SAME;
    }
    const bool was_failing = canary->n_failures > 0;
    struct hook_failure failure;
    const int verdict = check_run(canary, &failure);
    canary->health_due_ms = cli_now_ms(CLOCK_MONOTONIC) + canary->health_interval_ms;
    const bool is_ending = supervisor_end() >= 0 || supervisor_is_leaving();
    if (!is_ending) {
        url_cause_report(canary, &failure);
    }
    if (verdict != CLI_OK && (is_ending || now_ms < canary->starting_until_ms)) {
        return CANARY_SAME;
    }
    canary->starting_until_ms = 0;
    canary->n_failures = verdict == CLI_OK ? 0 : canary->n_failures + 1;
    host_status_word_set(canary->host_status, canary->host_status->health,
                         verdict == CLI_OK ? "passing" : "failing");
    if (*canary->taken.id == '\0') {
        return was_failing && verdict == CLI_OK ? CANARY_RECOVERED : CANARY_SAME;
    }
    record_health_check(canary, verdict == CLI_OK);
    if (canary->n_failures < HEALTH_FAILURES_MAX) {
        canary->is_urgent |= canary->n_failures == 1;
        return CANARY_SAME;
    }
    host_status_fail(canary->host_status, canary->taken.revision, "%s", failure.message);
    return CANARY_FAILED;
}
