/* tierkv members replace: puts a new node in the place of a member. A "returner" is a node that
 * replaces itself: it has the member's name, but an empty data directory.
 *
 * 1. Find the new node and ask for its incarnation, the random ID of its data directory.
 * 2. A thread sends the replace request, while the main thread polls the node and shows progress.
 *    The request is retried as long as the node receives data, so --timeout limits only the time
 *    without progress.
 * 3. Wait until the node has the data and the history.
 *
 * An empty node has no user accounts to authenticate this client, so it may refuse to tell its
 * incarnation. The command then makes the old member leave, as the server setting `rejoin` does,
 * and the node's own join request succeeds. The leader checks that the old member is dead.
 *
 * Behind a proxy, this client reaches a node only through a member that relays the request. No
 * member relays to an empty node, so the command then asks the leader about the node.
 */
#include "client/cli/cluster/replace.h"

#include "base/progress.h"
#include "base/thread.h"
#include "client/cli/cluster/survey.h"
#include "client/library/call.h"
#include "client/library/join.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>

#define LOOK_EVERY_MS 200
#define SURVEYS_MAX   5
/* The result of the replace request while it is still running. It differs from all TIERKV_ codes.
 */
#define PENDING 1

/* The phases of a joining node. Each has the reason that /readyz gives, the progress text, and
 * whether the node receives data in that phase. */
static const struct phase {
    const char *reason, *text;
    bool receives;
} phases[] = {
    {"", "waiting for the node", false},           {"refused", "waiting for the cluster", false},
    {"removed", "waiting for the cluster", false}, {"no_leader", "waiting for the leader", false},
    {"too_far_behind", "copying the state", true}, {"no_voter", "copying the log", true},
    {"catching_up", "copying the log", true},
};

struct replacement {
    const struct cli *cli;
    const char *old;
    struct tierkv_node node;
    bool has_old_address, joins_by_itself, is_relayed;
    struct survey_node seen;   /* The new node's latest responses */
    struct survey_node leader; /* The leader's latest responses; used only if is_relayed */
    uint64_t entries;          /* The log index that the new node must reach; 0 if unknown */
    /* Time of the last progress, from which --timeout counts: the command began one of its steps,
     * or the new node received data. */
    _Atomic uint64_t advanced_ms;
    _Atomic int result; /* The request's TIERKV_ code, or PENDING */
};

/* Returns the entry of `phases` that matches the node's /readyz reason. Returns NULL if the node is
 * ready, or if no entry matches. */
static const struct phase *phase_of(const struct survey_node *seen)
{
    for (size_t i = 0; i < sizeof(phases) / sizeof(phases[0]) && !seen->is_ready; i++) {
        if (strcmp(seen->reason, phases[i].reason) == 0) {
            return &phases[i];
        }
    }
    return NULL;
}

static bool has_stalled(const struct replacement *job)
{
    return cli_now_ms(CLOCK_MONOTONIC) >= job->advanced_ms + job->cli->timeout_ms;
}

static void relay_begin(struct replacement *job, const char *gateway)
{
    job->is_relayed = true;
    survey_node_relay(&job->seen, gateway, job->node.name);
    survey_node_relay(&job->leader, gateway, "");
}

/* Fetches /members, and returns the new node's row or NULL. The next call asks the leader that this
 * response names. */
static const json_t *leader_ask(struct replacement *job)
{
    struct survey_node *leader = &job->leader;

    survey_node_ask(job->cli, leader);
    *leader->member = '\0';
    for (size_t i = 0; i < json_array_size(leader->members); i++) {
        const json_t *row = json_array_get(leader->members, i);
        if (json_is_true(json_object_get(row, "leader"))) {
            snprintf(leader->member, sizeof(leader->member), "%s", row_text(row, "id"));
        }
    }
    return row_find(leader->members, "id", job->node.name);
}

static bool is_within(const json_t *row, const char *age, uint64_t ms)
{
    return json_is_integer(json_object_get(row, age)) && row_number(row, age) <= ms;
}

/* Whether the leader reports that it is bringing the new node up to date. Used while the node
 * itself cannot be asked, because it has not received the cluster's user accounts yet. */
static bool leader_is_replicating(struct replacement *job)
{
    const json_t *row = leader_ask(job);
    return is_within(row, "lastContactMs", job->cli->timeout_ms) &&
           (row_says(row, "role", "spare") || json_is_true(json_object_get(row, "tooFarBehind")));
}

/* Shows the progress, sleeps briefly, and polls the new node once. Restarts the timeout if the node
 * is receiving data. */
static void node_watch(struct replacement *job)
{
    const struct phase *phase = phase_of(&job->seen);
    const uint64_t applied = row_number(job->seen.status, "applied_index");
    progress_show(applied, applied > 0 ? job->entries : 0, "replace: %s",
                  phase != NULL ? phase->text : "changing the members");
    poll(NULL, 0, LOOK_EVERY_MS);
    survey_node_ask(job->cli, &job->seen);
    phase = phase_of(&job->seen);
    const bool is_abandoned = row_number(json_object_get(job->seen.status, "raft"),
                                         "last_contact_ms") > job->cli->timeout_ms;
    bool is_receiving;
    if (job->is_relayed && survey_node_is_silent(&job->seen)) {
        is_receiving = leader_is_replicating(job);
    } else {
        is_receiving = phase != NULL && phase->receives && !is_abandoned;
    }
    if (is_receiving) {
        job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    }
}

/* ---- Finding the new node, and checking that it can join ---- */

static void incarnation_take(struct replacement *job)
{
    if (job->node.incarnation == 0 && row_says(job->seen.status, "id", job->node.name)) {
        job->node.incarnation = strtoull(row_text(job->seen.status, "incarnation"), NULL, 16);
    }
}

/* Checks that the returning node runs, has the member's name, and has no outdated or foreign data.
 * The old member leaves before the node joins, so this check must pass before any change. */
static int returner_check(struct replacement *job, const char *cluster_id)
{
    const struct survey_node *seen = &job->seen;
    while (seen->error == TIERKV_REFUSED && !has_stalled(job)) {
        if (job->joins_by_itself || strcmp(seen->reason, "refused") == 0) {
            return CLI_OK;
        }
        node_watch(job);
    }
    if (seen->error != 0) {
        fprintf(stderr, "tierkv: %s cannot be asked for its incarnation: %s. %s\n", job->old,
                seen->error_text,
                seen->error == TIERKV_REFUSED
                    ? "Start it with --join, or use the certificate of root"
                    : "It must run, with --join and an empty data directory");
        return cli_exit_of(seen->error);
    }
    if (!row_says(seen->status, "id", job->old)) {
        return cli_fail(CLI_NO, "the node at %s is %s, not %s", seen->endpoint,
                        row_text(seen->status, "id"), job->old);
    }
    if (strcmp(seen->reason, "wrong_data") == 0 ||
        !(json_is_true(json_object_get(seen->status, "empty")) ||
          row_says(seen->status, "cluster_id", cluster_id))) {
        return cli_fail(CLI_NO,
                        "%s has outdated data, or that of another cluster. Stop it, empty its "
                        "data-dir and cold-dir, and start it with --join",
                        job->old);
    }
    return CLI_OK;
}

/* Stands in for returner_check() if this client cannot reach the node. Waits until the leader has
 * received a join request later than `since_ms`, which shows that the node runs and is empty. */
static int returner_await(struct replacement *job, uint64_t since_ms)
{
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    do {
        const uint64_t waited_ms = cli_now_ms(CLOCK_MONOTONIC) - since_ms;
        const json_t *row = leader_ask(job);
        /* If the leader has heard from the node since `since_ms`, the node is already joining
         * without a replace request, as with the server setting `rejoin`. */
        job->joins_by_itself = is_within(row, "lastContactMs", waited_ms);
        if (job->joins_by_itself || is_within(row, "lastReturnMs", waited_ms)) {
            return CLI_OK;
        }
        progress_show(0, 0, "replace: waiting for the node");
        poll(NULL, 0, LOOK_EVERY_MS);
    } while (!has_stalled(job));
    if (job->leader.error != 0) {
        fprintf(stderr, "tierkv: %s\n", job->leader.error_text);
    } else {
        fprintf(stderr,
                "tierkv: %s cannot be asked for its incarnation, and no leader "
                "hears it ask to join. It must run, with --join and an empty data directory\n",
                job->old);
    }
    return CLI_UNAVAILABLE;
}

/* Finds the old member's row in /members; leaves *ret_row unchanged if there is none. Tries several
 * times, because an observer that rejoins is briefly missing from the list. */
static int member_find(const struct replacement *job, struct survey *survey, const json_t **ret_row)
{
    for (int round = 0; round < SURVEYS_MAX; round++) {
        survey_close(survey);
        const int code = survey_take(job->cli, survey);
        if (code != CLI_OK) {
            return code;
        }
        for (size_t i = 0; i < survey->n_members; i++) {
            if (row_says(survey->members[i].row, "id", job->old)) {
                *ret_row = survey->members[i].row;
                return CLI_OK;
            }
        }
        poll(NULL, 0, LOOK_EVERY_MS);
    }
    return CLI_OK;
}

/* Looks up the addresses of a node that replaces itself, and checks that the node can join. Fills
 * `survey` with the members' status responses; the addresses in job->node may point into it. */
static int returner_find(struct replacement *job, struct survey *survey)
{
    const uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    const json_t *row = NULL;
    const int code = member_find(job, survey, &row);
    if (code != CLI_OK) {
        return code;
    }
    const struct survey_node *view = survey->view;
    if (row != NULL && job->node.http_address == NULL) {
        job->node.http_address = row_text(row, "httpAddr");
        job->node.raft_address = row_text(row, "raftAddr");
        job->has_old_address = true;
    }
    if (job->node.http_address == NULL) {
        return cli_fail(CLI_NO, "there is no member %s; see tierkv members", job->old);
    }
    /* Direct the later replace request to the leader, or else to the most up-to-date node. The
     * first configured endpoint may be the empty node. */
    memcpy(job->cli->client->leader, view->endpoint, sizeof(view->endpoint));
    job->entries = row_number(view->status, "applied_index");
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    endpoint_with(job->node.http_address, endpoint_is_tls(view->endpoint), job->seen.endpoint);
    survey_node_ask(job->cli, &job->seen);
    /* Let an observer (a member without a vote), or a node that is already joining (a spare), join
     * by itself. A replace request would cancel that join halfway, and the leader would forget that
     * the node is an observer. */
    job->joins_by_itself =
        !job->cli->force && (row_says(row, "role", "observer") || (row_says(row, "role", "spare")));
    if (survey->gateway != NULL && row_says(view->status, "role", "leader") &&
        survey_node_is_silent(&job->seen)) {
        relay_begin(job, survey->gateway);
        survey_node_ask(job->cli, &job->seen);
    }
    if (!job->is_relayed || job->seen.error == 0) {
        return returner_check(job, row_text(view->status, "cluster_id"));
    }
    job->joins_by_itself |= row == NULL || row_says(row, "role", "observer");
    if (job->joins_by_itself) {
        return CLI_OK;
    }
    return returner_await(job, began_ms);
}

/* ---- Changing the membership ---- */

static bool lacks_incarnation(const struct replacement *job)
{
    return job->node.incarnation == 0 && strcmp(job->old, job->node.name) == 0;
}

/* Whether to retry the request. A conflict (409) is retried only if the new node has the old
 * member's address. The old member is then known to be gone, and only the node's own join request
 * is briefly in the way. */
static bool should_retry(const struct replacement *job, int result)
{
    const bool conflicts = tierkv_client_status(job->cli->client) == 409;
    return !has_stalled(job) &&
           (conflicts ? job->has_old_address
                      : result == TIERKV_OUTCOME_UNKNOWN || result == TIERKV_UNAVAILABLE);
}

/* Sends the request that lets the new node join, if it needs one. Returns 0 or a TIERKV_ code. */
static int request_send(const struct replacement *job)
{
    if (job->joins_by_itself) {
        return 0;
    }
    if (lacks_incarnation(job)) {
        return client_leave(job->cli->client, &job->node);
    }
    return tierkv_member_replace(job->cli->client, job->old, &job->node, job->cli->force);
}

static void request_run(void *context)
{
    struct replacement *job = context;
    struct tierkv_client *client = job->cli->client;
    for (bool may_have_begun = false;; call_sleep(client, LOOK_EVERY_MS)) {
        const int result = request_send(job);
        may_have_begun |= result == TIERKV_OUTCOME_UNKNOWN;
        if (!should_retry(job, result)) {
            if (result != 0 && may_have_begun) {
                job->result = TIERKV_OUTCOME_UNKNOWN;
            } else {
                job->result = result;
            }
            return;
        }
    }
}

/* Whether the latest status is that of the new node. */
static bool is_in_sight(const struct replacement *job)
{
    return job->seen.error == 0 && row_says(job->seen.status, "id", job->node.name);
}

static int history_stall_report(const struct replacement *job)
{
    if (is_in_sight(job)) {
        return cli_fail(CLI_NO,
                        "%s is a member, but still copies the history. Replace no other member "
                        "until tierkv health no longer says so",
                        job->node.name);
    }
    return cli_fail(CLI_UNAVAILABLE,
                    "%s is a member, but cannot be asked whether it has the history (%s). Replace "
                    "no other member until tierkv health says healthy",
                    job->node.name,
                    job->seen.error != 0 ? job->seen.error_text : "another node has its address");
}

/* Waits until the new node has copied the history, because replacing the next member might
 * otherwise remove the last copy. Returns an exit code. */
static int history_watch(struct replacement *job)
{
    uint64_t copied_bytes = 0;
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    for (;;) {
        const json_t *history = json_object_get(job->seen.status, "history");
        if (is_in_sight(job) && !json_is_true(json_object_get(history, "copying"))) {
            return CLI_OK;
        }
        if (row_number(history, "copied_bytes") > copied_bytes) {
            copied_bytes = row_number(history, "copied_bytes");
            job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
        }
        if (has_stalled(job)) {
            return history_stall_report(job);
        }
        progress_show(0, 0, "replace: copying the history, %" PRIu64 " MiB", copied_bytes >> 20);
        poll(NULL, 0, LOOK_EVERY_MS);
        survey_node_ask(job->cli, &job->seen);
    }
}

/* Sends the request from a thread, and waits until the new node has the data and the history. The
 * wait continues after the response, because the server does not wait until an observer has its
 * data. */
static int change_watch(struct replacement *job)
{
    struct thread thread = {0};
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    if (thread_start(&thread, "replace", request_run, job) != 0) {
        return cli_no_memory();
    }
    do {
        node_watch(job);
    } while (job->result == PENDING);
    thread_join(&thread);
    if (job->result != 0) {
        return cli_report(job->cli, job->result);
    }
    /* This client may be unable to reach the node, but the members can. */
    if (!job->is_relayed && survey_node_is_silent(&job->seen)) {
        const struct tierkv_client *client = job->cli->client;
        relay_begin(job, *client->leader != '\0' ? client->leader : client->endpoints.texts[0]);
        survey_node_ask(job->cli, &job->seen);
    }
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    while (phase_of(&job->seen) != NULL) {
        if (has_stalled(job)) {
            return cli_fail(CLI_UNAVAILABLE,
                            "%s does not have the data yet (%s); see tierkv health", job->node.name,
                            *job->seen.cause != '\0' ? job->seen.cause : job->seen.error_text);
        }
        node_watch(job);
    }
    const int code = history_watch(job);
    if (code != CLI_OK) {
        return code;
    }
    if (job->cli->json) {
        printf("{\"id\":\"%s\",\"replaced\":\"%s\"}\n", job->node.name, job->old);
    }
    return cli_print_finish();
}

int replace_member(struct cli *cli, const char *old, const struct tierkv_node *node)
{
    static struct survey survey;
    struct replacement job = {.cli = cli, .old = old, .node = *node, .result = PENDING};
    int code = CLI_OK;
    if (lacks_incarnation(&job)) {
        code = returner_find(&job, &survey);
    } else {
        endpoint_with(node->http_address, endpoint_is_tls(cli->client->endpoints.texts[0]),
                      job.seen.endpoint);
        survey_node_ask(cli, &job.seen);
        if (survey_node_is_silent(&job.seen) && cli->client->endpoints.n == 1) {
            relay_begin(&job, cli->client->endpoints.texts[0]);
        }
    }
    if (code == CLI_OK) {
        incarnation_take(&job);
        code = change_watch(&job);
    }
    survey_node_close(&job.seen);
    survey_node_close(&job.leader);
    survey_close(&survey);
    return code;
}
