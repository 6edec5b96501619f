/* Builds the list of hosts that follow a key or prefix. A *host* is a process of `tierkv sync`,
 * `render` or `exec`, which sends a status *report* with its watch requests.
 *
 * 1. Ask any node for the names of the cluster's members.
 * 2. Ask each member for its watchers, in several parts if the list is long. A member that does not
 *    respond is noted and skipped.
 * 3. Merge the reports of each host; the newest one counts. After a failover two members may list
 *    the same host, and a host that follows several prefixes is listed once for each.
 */
#include "client/cli/rollout/fleet.h"

#include "base/array.h"
#include "base/clock.h"
#include "base/number.h"
#include "base/text.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Timeout of a request to one member. A member that is down must not hold up the requests to the
 * others. */
#define MEMBER_MS  1500
#define PARTS_MAX  1024
#define LINE_BYTES 1024
/* How long a host must be healthy again after a failed health check, if the rollout does not
 * specify this time (--bake). */
#define STEADY_MS         60000
#define PREVIEW_MINOR_MIN 6 /* The minor version of the first release that sends previews */

static int hosts_compare(const void *a, const void *b)
{
    const struct fleet_host *first = a, *second = b;
    const int order = strcmp(first->name, second->name);
    return order != 0 ? order : strcmp(first->run, second->run);
}

static bool host_add(struct fleet *fleet, const struct fleet_host *host)
{
    if (!array_reserve(&fleet->hosts, &fleet->capacity, fleet->n + 1)) {
        return false;
    }
    fleet->hosts[fleet->n++] = *host;
    return true;
}

/* Whether a User-Agent such as "tierkv/0.5.0" names a release whose reports lack the preview. */
static bool is_outdated(const char *client)
{
    static const char start[] = "tierkv/0.";
    return text_begins(client, strlen(client), start) &&
           strtoul(client + strlen(start), NULL, 10) < PREVIEW_MINOR_MIN;
}

#define TEXT_TAKE(member, object, name)                                                            \
    snprintf(member, sizeof(member), "%s", row_text(object, name))

/* Parses one entry of a /watchers response, and adds it to the hosts. A watcher that is not a host
 * is only counted. Returns false if out of memory. */
static bool watcher_add(struct fleet *fleet, const json_t *watcher, bool has_left)
{
    const json_t *delivery = json_object_get(watcher, "delivery"),
                 *failure = json_object_get(delivery, "failure"),
                 *rollout = json_object_get(delivery, "rollout");
    struct fleet_host host = {.serial = row_number(delivery, "serial"),
                              .is_unaffected = json_is_true(json_object_get(rollout, "unaffected")),
                              .read = row_number(delivery, "read"),
                              .applied = row_number(delivery, "applied"),
                              .failed = row_number(failure, "revision"),
                              .idle_ms = row_number(watcher, "idle_ms"),
                              .failed_checks = row_number(rollout, "failed_checks"),
                              .healthy_ms = row_number(rollout, "healthy_ms"),
                              .hidden = row_number(rollout, "hidden"),
                              .away_ms = row_number(watcher, "idle_ms"),
                              .has_left = has_left,
                              .is_outdated = is_outdated(row_text(watcher, "client")),
                              .is_exec = row_says(delivery, "command", "exec"),
                              .in_rollouts = rollout != NULL};
    TEXT_TAKE(host.name, delivery, "host");
    TEXT_TAKE(host.run, delivery, "run");
    TEXT_TAKE(host.failure, failure, "message");
    TEXT_TAKE(host.candidate, rollout, "candidate");
    TEXT_TAKE(host.rejected, rollout, "rejected");
    TEXT_TAKE(host.previewed, rollout, "previewed");
    TEXT_TAKE(host.health, rollout, "health");
    fleet->n_others += delivery == NULL;
    return delivery == NULL || host_add(fleet, &host);
}

/* Requests part `part` of `n_parts` of a member's list of watchers. If `member` is NULL, any node
 * may answer. */
static int part_ask(struct tierkv_client *client, const char *key, bool is_prefix,
                    const char *member, unsigned part, unsigned n_parts, json_t **ret_root)
{
    char query[32];
    snprintf(query, sizeof(query), "&part=%u/%u", part, n_parts);
    char *target = endpoint_key_target(is_prefix ? "/watchers?prefix=" : "/watchers?key=", key,
                                       strlen(key), query);
    const struct call call = {.method = "GET",
                              .anywhere = true,
                              .until_ms = member != NULL ? clock_now_ms() + MEMBER_MS : 0};
    return call_write_at(client, endpoint_text_add(target, "node", member), call, ret_root);
}

/* Adds all watchers of one member to `fleet`. If the member truncates a part of its list, starts
 * again with more and thus smaller parts. */
static int member_look(struct fleet *fleet, const char *key, bool is_prefix, const char *member)
{
    const size_t n = fleet->n, n_others = fleet->n_others;
    int status = 0;
    for (unsigned part = 1; part <= fleet->n_parts && status == 0; part++) {
        json_t *root = NULL;
        status = part_ask(fleet->client, key, is_prefix, member, part, fleet->n_parts, &root);
        const json_t *watchers = json_object_get(root, "watchers"),
                     *left = json_object_get(root, "left");
        const uint64_t total = row_number(root, "total") + row_number(root, "left_total");
        const size_t n_present = json_array_size(watchers),
                     n_listed = n_present + json_array_size(left);
        for (size_t i = 0; i < n_listed && status == 0; i++) {
            const json_t *watcher =
                i < n_present ? json_array_get(watchers, i) : json_array_get(left, i - n_present);
            status = watcher_add(fleet, watcher, i >= n_present) ? 0 : TIERKV_NO_MEMORY;
        }
        if (total > n_listed && fleet->n_parts < PARTS_MAX) {
            fleet->n_parts = (unsigned)number_min(fleet->n_parts * (total / 750 + 1), PARTS_MAX);
            fleet->n = n;
            fleet->n_others = n_others;
            part = 0;
        }
        json_decref(root);
    }
    return status;
}

const struct fleet_host *fleet_find(const struct fleet *fleet, const struct fleet_host *host)
{
    return fleet->n > 0 ? bsearch(host, fleet->hosts, fleet->n, sizeof(*host), hosts_compare)
                        : NULL;
}

/* Sorts `fresh`, and keeps only the latest report of each host. Its `read` and `idle_ms` become the
 * minimum over all reports of the host, and its `notes` are copied from `old`. Drops the hosts that
 * have exited, unless the caller wants them listed. */
static void reports_merge(struct fleet *fresh, const struct fleet *old)
{
    size_t n = 0;
    if (fresh->n > 0) {
        qsort(fresh->hosts, fresh->n, sizeof(*fresh->hosts), hosts_compare);
    }
    for (size_t i = 0; i < fresh->n; i++) {
        struct fleet_host host = fresh->hosts[i];
        if (n > 0 && hosts_compare(&fresh->hosts[n - 1], &host) == 0) {
            const struct fleet_host *other = &fresh->hosts[--n];
            const uint64_t read = number_min(host.read, other->read),
                           idle_ms = number_min(host.idle_ms, other->idle_ms);
            if (other->has_left != host.has_left ? other->has_left
                : other->serial != host.serial   ? other->serial > host.serial
                                                 : other->idle_ms < host.idle_ms) {
                host = *other;
            }
            host.read = read;
            host.idle_ms = idle_ms;
        }
        const struct fleet_host *known = fleet_find(old, &host);
        host.notes = known != NULL ? known->notes : host.notes;
        host.idle_ms = host.has_left ? UINT64_MAX : host.idle_ms;
        fresh->hosts[n++] = host;
    }
    fresh->n = 0;
    for (size_t i = 0; i < n; i++) {
        if (fresh->lists_left || !fresh->hosts[i].has_left || fresh->hosts[i].notes.is_followed) {
            fresh->hosts[fresh->n++] = fresh->hosts[i];
        }
    }
}

int fleet_look(struct fleet *fleet, const char *key, bool is_prefix)
{
    struct fleet fresh = {.client = fleet->client,
                          .n_parts = number_max(fleet->n_parts, 1),
                          .lists_left = fleet->lists_left};
    json_t *root = NULL;
    int status = part_ask(fleet->client, key, is_prefix, NULL, PARTS_MAX, PARTS_MAX, &root);
    const json_t *members = json_object_get(root, "members");
    for (size_t i = 0; i < json_array_size(members) && status == 0; i++) {
        const char *member = json_string_value(json_array_get(members, i));
        status = member_look(&fresh, key, is_prefix, member);
        if (cli_exit_of(status) == CLI_UNAVAILABLE || status == TIERKV_NOT_FOUND) {
            snprintf(fresh.silent, sizeof(fresh.silent), "%s", member != NULL ? member : "?");
            status = 0;
        }
    }
    json_decref(root);
    for (size_t i = 0; i < fleet->n && status == 0; i++) {
        struct fleet_host gone = fleet->hosts[i];
        /* If the caller wants this host to stay listed (notes.is_followed), add its previous
         * report, in case no member lists the host any more. `idle_ms` and `read` are set to the
         * maximum because reports_merge() takes their minimum, so any new report overrides them. */
        gone.idle_ms = gone.read = UINT64_MAX;
        if (gone.notes.is_followed && !host_add(&fresh, &gone)) {
            status = TIERKV_NO_MEMORY;
        }
    }
    if (status != 0) {
        free(fresh.hosts);
        return status;
    }
    reports_merge(&fresh, fleet);
    fleet_free(fleet);
    /* memcpy() is used because the analyzer of clang 14 loses track of a struct assignment. */
    memcpy(fleet, &fresh, sizeof(fresh));
    return 0;
}

int fleet_look_staged(struct fleet *fleet, const char *prefix)
{
    char *key = stage_key(prefix);
    int status = TIERKV_NO_MEMORY;
    if (key != NULL) {
        status = fleet_look(fleet, key, false);
    }
    size_t n = 0;
    for (size_t i = 0; i < fleet->n; i++) {
        if (fleet->hosts[i].in_rollouts) {
            fleet->hosts[n++] = fleet->hosts[i];
        }
    }
    fleet->n = n;
    free(key);
    return status;
}

void fleet_free(struct fleet *fleet)
{
    free(fleet->hosts);
    *fleet = (struct fleet){.client = fleet->client};
}

size_t fleet_folder_length(const char *key, size_t n)
{
    while (n > 0 && !ispunct((unsigned char)key[n - 1])) {
        n--;
    }
    return n;
}

bool fleet_host_vouches(const struct fleet_host *host, const json_t *plan)
{
    const uint64_t steady_ms =
        json_object_get(plan, "bake_ms") != NULL ? row_number(plan, "bake_ms") : STEADY_MS;
    return row_says(plan, "id", host->candidate) && !row_says(plan, "id", host->rejected) &&
           host->idle_ms < FLEET_FRESH_MS &&
           (host->failed_checks == 0 || host->healthy_ms >= steady_ms) &&
           (*host->health == '\0' || strcmp(host->health, "passing") == 0);
}

bool fleet_is_untried(const struct fleet *fleet, const json_t *plan)
{
    uint64_t wanted = 0, tried = 0;
    for (size_t i = 0; i < fleet->n; i++) {
        const struct fleet_host *host = &fleet->hosts[i];
        const uint64_t keys = host->is_unaffected ? 0 : ~host->hidden;
        tried |= fleet_host_vouches(host, plan) ? keys : 0;
        wanted |= row_says(plan, "id", host->previewed) ? keys : 0;
    }
    return (wanted & ~tried) != 0;
}

bool fleet_host_is_replaced(const struct fleet *fleet, const struct fleet_host *host)
{
    const struct fleet_host *other = host, *end = fleet->hosts + fleet->n;
    if (!fleet_host_is_silent(host)) {
        return false;
    }
    while (other > fleet->hosts && strcmp(other[-1].name, host->name) == 0) {
        other--;
    }
    while (other < end && strcmp(other->name, host->name) == 0 && fleet_host_is_silent(other)) {
        other++;
    }
    return other < end && strcmp(other->name, host->name) == 0;
}

bool fleet_host_has_url_failure(const struct fleet_host *host)
{
    return host->failed == 0 && strncmp(host->failure, "--health-url", strlen("--health-url")) == 0;
}

void fleet_host_describe(const struct fleet_host *host, const char *text, char *ret_line,
                         size_t size)
{
    if (fleet_host_has_url_failure(host) && strstr(text, host->failure) == NULL) {
        snprintf(ret_line, size, "%s: %s (%s)", host->name, text, host->failure);
    } else {
        snprintf(ret_line, size, "%s: %s", host->name, text);
    }
}

void fleet_host_print(FILE *out, const struct fleet_host *host, const char *text)
{
    char line[LINE_BYTES];
    fleet_host_describe(host, text, line, sizeof(line));
    cli_write_line(out, line, strlen(line), SIZE_MAX);
    fputc('\n', out);
}

int fleet_releases_check(const struct fleet *fleet)
{
    int code = CLI_OK;
    for (const struct fleet_host *host = fleet->hosts; host < fleet->hosts + fleet->n; host++) {
        if (host->is_outdated && !host->notes.is_bystander && !fleet_host_is_silent(host)) {
            fputs("tierkv: ", stderr);
            fleet_host_print(stderr, host, FLEET_OUTDATED);
            code = CLI_REFUSED;
        }
    }
    if (code != CLI_OK) {
        fputs("tierkv: upgrade or stop these hosts; nothing was written\n", stderr);
    }
    return code;
}
