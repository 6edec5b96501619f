/* Implements --wait: lists the *hosts* (processes of `tierkv sync`, `render` or `exec`) that follow
 * the changed keys, writes the change at once, and polls until these hosts have applied it. Nothing
 * is written if no host follows the keys. A host with --health must also pass that check. If a host
 * fails or the timeout passes, the change stays written, and the result is CLI_NO. */
#include "base/progress.h"
#include "client/cli/rollout/fleet.h"
#include "client/cli/rollout/rollout.h"
#include "client/cli/rows.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <string.h>

#define LOOK_MS     200
#define FOLDERS_MAX 256

enum progress { PROGRESS_DONE, PROGRESS_FAILED, PROGRESS_PENDING };

/* Returns how far the host is with applying `revision`. A host whose own keys have not changed
 * applies nothing, so it is done once it has read that revision. */
static enum progress delivery_progress(const struct fleet_host *host, uint64_t revision)
{
    if (host->notes.is_returning && host->failed <= host->applied) {
        return PROGRESS_PENDING;
    }
    if (host->applied >= revision) {
        return PROGRESS_DONE;
    }
    if (host->read < revision || host->idle_ms == UINT64_MAX) {
        return PROGRESS_PENDING;
    }
    if (host->failed > host->applied) {
        return PROGRESS_FAILED;
    }
    /* A sidecar that waits for its application has neither failed nor applied anything. */
    return host->applied == 0 ? PROGRESS_PENDING : PROGRESS_DONE;
}

static bool is_starting(const struct fleet_host *host)
{
    return strcmp(host->health, "starting") == 0;
}

static bool is_unhealthy(const struct fleet_host *host)
{
    return strcmp(host->health, "failing") == 0;
}

/* Returns how far a host is with the change, including its health check. */
static enum progress progress_of(const struct fleet_host *host, uint64_t revision)
{
    if (!host->notes.has_applied) {
        return delivery_progress(host, revision);
    }
    if (is_unhealthy(host)) {
        return PROGRESS_FAILED;
    }
    return is_starting(host) ? PROGRESS_PENDING : PROGRESS_DONE;
}

/* Whether the change concerns this host. A process that was replaced by a restart is ignored in
 * favour of the new one. A host that has exited no longer needs the change, and will not pass a first health check. */
static bool is_concerned(const struct fleet *fleet, const struct fleet_host *host)
{
    const bool has_result = host->notes.has_applied && !is_starting(host);
    return !host->notes.is_bystander && !fleet_host_is_replaced(fleet, host) &&
           (!host->has_left || has_result);
}

/* Returns whether the host counts in the result of --wait. A host that has not polled for changes
 * since the wait began may be busy with a long --reload command. So it counts as long as some
 * cluster member still lists it as a watcher. */
static bool is_counted(const struct fleet_host *host)
{
    return host->notes.was_heard || host->idle_ms != UINT64_MAX;
}

static size_t hosts_count(struct fleet *fleet, uint64_t revision, enum progress progress)
{
    size_t n = 0;
    for (size_t i = 0; i < fleet->n; i++) {
        struct fleet_host *host = &fleet->hosts[i];
        host->notes.is_followed = !host->notes.is_bystander;
        host->notes.was_heard |= !fleet_host_is_silent(host);
        host->notes.has_applied |= delivery_progress(host, revision) == PROGRESS_DONE;
        n += is_concerned(fleet, host) && is_counted(host) &&
             progress_of(host, revision) == progress;
    }
    return n;
}

/* Returns a message that describes the host's problem, or NULL if there is none. */
static const char *trouble_of(const struct fleet_host *host)
{
    if (host->notes.has_applied && is_unhealthy(host)) {
        return "it has the change, but --health fails";
    }
    if (host->notes.has_applied) {
        return is_starting(host) ? "it has the change, but --health has not passed yet" : NULL;
    }
    return host->failed > host->applied ? host->failure
           : fleet_host_is_silent(host) ? "it is silent, or still reloading"
                                        : "it has not applied the change yet";
}

/* Prints the problem of each host. Returns the number of hosts that make the command fail; the
 * others get only a warning. */
static size_t troubles_print(const struct fleet *fleet)
{
    size_t n = 0;
    for (size_t i = 0; i < fleet->n; i++) {
        const struct fleet_host *host = &fleet->hosts[i];
        const char *trouble = trouble_of(host);
        if (trouble != NULL && is_concerned(fleet, host)) {
            const bool counts = is_counted(host);
            fputs(counts ? "tierkv: " : "tierkv: warning: ", stderr);
            fleet_host_print(stderr, host, trouble);
            n += counts;
        }
    }
    return n;
}

static int verdict_print(struct fleet *fleet, uint64_t revision)
{
    progress_clear();
    const size_t n_done = hosts_count(fleet, revision, PROGRESS_DONE),
                 n_others = troubles_print(fleet);
    fprintf(stderr, "tierkv: %zu of %zu hosts have applied revision %" PRIu64 "%s\n", n_done,
            n_done + n_others, revision, n_others > 0 ? ", which stays written" : "");
    return n_others == 0 && n_done > 0 ? CLI_OK : CLI_NO;
}

/* Sets `is_returning` for the hosts that still use the trial values of a rollout that this command
 * has aborted. An abort changes none of the followed keys, so a host's revision does not show
 * whether it has switched back. */
static void returning_mark(struct fleet *fleet, const struct rivals *rivals)
{
    for (struct fleet_host *host = fleet->hosts; host < fleet->hosts + fleet->n; host++) {
        host->notes.is_returning = false;
        for (size_t i = 0; i < rivals->n && *host->candidate != '\0'; i++) {
            const struct rival *rival = &rivals->list[i];
            host->notes.is_returning |=
                rival->is_aborted && row_says(rival->stage.plan, "id", host->candidate);
        }
    }
}

/* Polls until each host has applied `revision` or failed, or until the timeout, and prints the
 * result. If `revision` is 0, nothing was written, and the hosts must reach the store's current
 * revision. */
static int hosts_await(struct cli *cli, struct fleet *fleet, const char *common, uint64_t revision,
                       const struct rivals *rivals, uint64_t timeout_ms)
{
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + timeout_ms;
    if (revision == 0) {
        const int status = rows_revision_read(cli->client, common, TIERKV_LEVEL_DEFAULT, &revision);
        if (status != 0) {
            return cli_report(cli, status);
        }
    }
    for (size_t n; (n = hosts_count(fleet, revision, PROGRESS_PENDING)) > 0 &&
                   cli_now_ms(CLOCK_MONOTONIC) < until_ms;) {
        progress_show(fleet->n - n, fleet->n, "waiting for %zu of %zu hosts", n, fleet->n);
        call_sleep(cli->client, LOOK_MS);
        (void)fleet_look(fleet, common, true); /* Ignore errors: the next round tries again. */
        returning_mark(fleet, rivals);
    }
    return verdict_print(fleet, revision);
}

struct bystanders {
    struct fleet *fleet, some;
    size_t n_left, n_folders;
    char folder[TIERKV_LONG_KEY_BYTES_MAX]; /* The last one that was asked for */
    size_t folder_len;
};

/* Clears `is_bystander` for the hosts that follow a key of the part. Returns CLI_NO once no
 * bystander is left. */
static int followers_find(void *context, const struct change_set *part)
{
    struct bystanders *search = context;
    struct fleet *fleet = search->fleet, *some = &search->some;
    for (size_t i = 0; i < part->n && search->n_left > 0; i++) {
        const char *key = part->operations[i].key;
        const size_t len = fleet_folder_length(key, strnlen(key, sizeof(search->folder)));
        if (search->n_folders > 0 && len <= search->folder_len &&
            memcmp(key, search->folder, len) == 0) {
            continue;
        }
        memcpy(search->folder, key, len);
        search->folder_len = len;
        const bool is_known = ++search->n_folders <= FOLDERS_MAX &&
                              fleet_look(some, key, false) == 0 && *some->silent == '\0';
        search->n_left = 0;
        for (struct fleet_host *host = fleet->hosts; host < fleet->hosts + fleet->n; host++) {
            host->notes.is_bystander &= is_known && fleet_find(some, host) == NULL;
            search->n_left += host->notes.is_bystander;
        }
    }
    return search->n_left > 0 ? CLI_OK : CLI_NO;
}

/* Sets `is_bystander` for the hosts that follow none of the changed keys. The members do not tell
 * which keys a host follows, so this asks for the watchers of one changed key in each folder. Marks
 * no host if there are more than FOLDERS_MAX folders, or if a member does not respond. */
static int bystanders_mark(struct fleet *fleet, const struct change_set *change_set)
{
    struct bystanders search = {.fleet = fleet,
                                .some = {.client = fleet->client},
                                .n_left = change_set_size(change_set) > 0 ? fleet->n : 0};
    for (size_t i = 0; i < search.n_left; i++) {
        fleet->hosts[i].notes.is_bystander = true;
    }
    const int code = change_set_each(change_set, CHANGE_SET_LOOK, 0, followers_find, &search);
    fleet_free(&search.some);
    return code == CLI_NO ? CLI_OK : code;
}

/* Refuses the change unless a host follows `keys`, and all such hosts can report on it. */
static int hosts_check(const struct fleet *fleet, const char *keys)
{
    for (size_t i = 0; i < fleet->n; i++) {
        if (!fleet->hosts[i].notes.is_bystander && !fleet_host_is_silent(&fleet->hosts[i])) {
            return fleet_releases_check(fleet);
        }
    }
    (void)troubles_print(fleet);
    return cli_fail(CLI_REFUSED, "--wait: no sync, render or exec follows %s; nothing was written",
                    keys);
}

int rollout_wait(const struct change_set *change_set, const struct rollout_options *options,
                 const char *common)
{
    struct cli *cli = change_set->changes->cli;
    struct fleet fleet = {.client = cli->client};
    const int status = fleet_look(&fleet, common, true);
    if (status != 0) {
        return cli_report(cli, status);
    }
    if (*fleet.silent != '\0') {
        fprintf(stderr, "tierkv: warning: %s does not answer, so hosts may be missing\n",
                fleet.silent);
    }
    int code = bystanders_mark(&fleet, change_set);
    if (code != CLI_OK) {
        goto done;
    }
    code = hosts_check(&fleet, change_set_size(change_set) > 1 ? "the changed keys" : common);
    if (code != CLI_OK) {
        /* Abort conflicting rollouts although nothing is written: a rollout that this import
         * reverts must stop in any case. */
        const int displaced = rivals_displace(&options->outset->rivals, change_set);
        code = displaced != CLI_OK ? displaced : code;
        goto done;
    }
    code = rivals_overrule(&options->outset->rivals, change_set);
    if (code == CLI_OK && !cli->dry_run) {
        code = hosts_await(cli, &fleet, common, change_set->changes->revision,
                           &options->outset->rivals, options->step_timeout_ms);
    }
done:
    fleet_free(&fleet);
    return code;
}
