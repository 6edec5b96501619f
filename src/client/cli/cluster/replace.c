/* See replace.h. A thread sends the request, while the main thread watches the new node and shows the progress.
 * The request is repeated as long as the node receives data, so --timeout limits only a standstill.
 *
 * An empty node knows no users, and may not tell its incarnation. The member then gives up its place, as with the
 * setting rejoin, and the node's own request to join succeeds. The leader checks that the member is dead.
 *
 * No member can pass a request on to an empty node. So behind a proxy, the leader tells what it knows of the node. */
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
#define PENDING       1 /* No TIERKV_ code */

/* The reasons of /readyz through which a new node passes. */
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
    struct survey_node seen;      /* Its last answers */
    struct survey_node leader;    /* Asked only if is_relayed */
    uint64_t entries;             /* That it has to apply; 0: not known */
    _Atomic uint64_t advanced_ms; /* When a step last began, or the node last received data */
    _Atomic int result;           /* Of the request */
};

/* NULL: the node is through. */
static const struct phase *phase_of(const struct survey_node *seen)
{
    for (size_t i = 0; i < sizeof(phases) / sizeof(phases[0]) && !seen->is_ready; i++) {
        if (strcmp(seen->reason, phases[i].reason) == 0) {
            return &phases[i];
        }
    }
    return NULL;
}

static bool stands_still(const struct replacement *job)
{
    return cli_now_ms(CLOCK_MONOTONIC) >= job->advanced_ms + job->cli->timeout_ms;
}

static void relay_begin(struct replacement *job, const char *gateway)
{
    job->is_relayed = true;
    survey_node_relay(&job->seen, gateway, job->node.name);
    survey_node_relay(&job->leader, gateway, "");
}

/* The node's row in /members, or NULL. The next call asks the leader that this answer names. */
static const json_t *leader_ask(struct replacement *job)
{
    struct survey_node *leader = &job->leader;
    const json_t *found = NULL;
    survey_node_ask(job->cli, leader);
    *leader->member = '\0';
    for (size_t i = 0; i < json_array_size(leader->members); i++) {
        const json_t *row = json_array_get(leader->members, i);
        if (json_is_true(json_object_get(row, "leader"))) {
            snprintf(leader->member, sizeof(leader->member), "%s", row_text(row, "id"));
        }
        found = row_says(row, "id", job->node.name) ? row : found;
    }
    return found;
}

static bool is_within(const json_t *row, const char *age, uint64_t ms)
{
    return json_is_integer(json_object_get(row, age)) && row_number(row, age) <= ms;
}

/* For a node that has yet to get the users, and so tells nothing. */
static bool leader_feeds(struct replacement *job)
{
    const json_t *row = leader_ask(job);
    return is_within(row, "lastContactMs", job->cli->timeout_ms) &&
           (row_says(row, "role", "spare") || json_is_true(json_object_get(row, "tooFarBehind")));
}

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
    if (job->is_relayed && survey_node_is_silent(&job->seen)
            ? leader_feeds(job)
            : phase != NULL && phase->receives && !is_abandoned) {
        job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    }
}

/* ---- Finding the node ---- */

static void incarnation_take(struct replacement *job)
{
    if (job->node.incarnation == 0 && row_says(job->seen.status, "id", job->node.name)) {
        job->node.incarnation = strtoull(row_text(job->seen.status, "incarnation"), NULL, 16);
    }
}

/* The member leaves before the node joins. So nothing begins unless the node can take its place. */
static int returner_check(struct replacement *job, const char *cluster_id)
{
    const struct survey_node *seen = &job->seen;
    while (seen->error == TIERKV_REFUSED && !stands_still(job)) {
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
        fprintf(stderr, "tierkv: the node at %s is %s, not %s\n", seen->endpoint,
                row_text(seen->status, "id"), job->old);
        return CLI_NO;
    }
    if (strcmp(seen->reason, "wrong_data") == 0 ||
        !(json_is_true(json_object_get(seen->status, "empty")) ||
          row_says(seen->status, "cluster_id", cluster_id))) {
        fprintf(stderr,
                "tierkv: %s has outdated data, or that of another cluster. Stop it, empty its "
                "data-dir and cold-dir, and start it with --join\n",
                job->old);
        return CLI_NO;
    }
    return CLI_OK;
}

/* The same for a node out of reach. A request to join, from after `since_ms`, shows that it runs and is empty. */
static int returner_await(struct replacement *job, uint64_t since_ms)
{
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    do {
        const uint64_t waited_ms = cli_now_ms(CLOCK_MONOTONIC) - since_ms;
        const json_t *row = leader_ask(job);
        job->joins_by_itself = is_within(row, "lastContactMs", waited_ms); /* As with rejoin */
        if (job->joins_by_itself || is_within(row, "lastReturnMs", waited_ms)) {
            return CLI_OK;
        }
        progress_show(0, 0, "replace: waiting for the node");
        poll(NULL, 0, LOOK_EVERY_MS);
    } while (!stands_still(job));
    if (job->leader.error != 0) {
        fprintf(stderr, "tierkv: %s\n", job->leader.error_text);
    } else {
        fprintf(
            stderr,
            "tierkv: %s cannot be asked for its incarnation, and no leader of release 0.6 or later "
            "hears it ask to join. It must run, with --join and an empty data directory\n",
            job->old);
    }
    return CLI_UNAVAILABLE;
}

/* Looks several times: an observer that joins again is no member for a moment. */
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

/* For a node that replaces itself. The addresses are borrowed from the survey. */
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
        fprintf(stderr, "tierkv: there is no member %s; see tierkv members\n", job->old);
        return CLI_NO;
    }
    /* The first endpoint may be the empty node. */
    memcpy(job->cli->client->leader, view->endpoint, sizeof(view->endpoint));
    job->entries = row_number(view->status, "applied_index");
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    endpoint_with(job->node.http_address, endpoint_is_tls(view->endpoint), job->seen.endpoint);
    survey_node_ask(job->cli, &job->seen);
    /* A request would cancel that join halfway, and the leader would forget that the node is an observer. */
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
    return job->joins_by_itself ? CLI_OK : returner_await(job, began_ms);
}

/* ---- The change ---- */

static bool lacks_incarnation(const struct replacement *job)
{
    return job->node.incarnation == 0 && strcmp(job->old, job->node.name) == 0;
}

/* If the member is known to be gone, a conflict is brief: the node's own request to join is in the way. */
static bool repetition_helps(const struct replacement *job, int result)
{
    const bool conflicts = tierkv_client_status(job->cli->client) == 409;
    return !stands_still(job) &&
           (conflicts ? job->has_old_address
                      : result == TIERKV_OUTCOME_UNKNOWN || result == TIERKV_UNAVAILABLE);
}

static void request_run(void *context)
{
    struct replacement *job = context;
    struct tierkv_client *client = job->cli->client;
    for (bool may_have_begun = false;; call_sleep(client, LOOK_EVERY_MS)) {
        const int result =
            job->joins_by_itself ? 0
            : lacks_incarnation(job)
                ? client_leave(client, &job->node)
                : tierkv_member_replace(client, job->old, &job->node, job->cli->force);
        may_have_begun |= result == TIERKV_OUTCOME_UNKNOWN;
        if (!repetition_helps(job, result)) {
            job->result = result != 0 && may_have_begun ? TIERKV_OUTCOME_UNKNOWN : result;
            return;
        }
    }
}

/* The next replacement might take the last copy of the history. This one has succeeded in any case. */
static void history_watch(struct replacement *job)
{
    uint64_t copied_bytes = 0;
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    for (bool copies = false;;) {
        const json_t *history = json_object_get(job->seen.status, "history");
        copies = job->seen.error == 0 ? json_is_true(json_object_get(history, "copying")) : copies;
        if (!copies) {
            return;
        }
        if (row_number(history, "copied_bytes") > copied_bytes) {
            copied_bytes = row_number(history, "copied_bytes");
            job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
        }
        if (stands_still(job)) {
            fprintf(stderr,
                    "tierkv: %s is a member, but still copies the history. Replace no other member "
                    "until tierkv health no longer says so\n",
                    job->node.name);
            return;
        }
        progress_show(0, 0, "replace: copying the history, %" PRIu64 " MiB", copied_bytes >> 20);
        poll(NULL, 0, LOOK_EVERY_MS);
        survey_node_ask(job->cli, &job->seen);
    }
}

/* The request does not wait for the data of an observer. */
static int change_watch(struct replacement *job)
{
    struct thread thread = {0};
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    if (thread_start(&thread, "replace", request_run, job) != 0) {
        return cli_no_memory();
    }
    /* The node need not be within this client's reach. But without an incarnation, only its answer shows success. */
    bool has_answered = lacks_incarnation(job);
    do {
        has_answered |= job->seen.is_ready || *job->seen.reason != '\0';
        node_watch(job);
    } while (job->result == PENDING);
    thread_join(&thread);
    if (job->result != 0) {
        return cli_report(job->cli, job->result);
    }
    job->advanced_ms = cli_now_ms(CLOCK_MONOTONIC);
    while (has_answered && phase_of(&job->seen) != NULL) {
        if (stands_still(job)) {
            fprintf(stderr,
                    "tierkv: %s does not have the data yet (%s); see "
                    "tierkv health\n",
                    job->node.name,
                    *job->seen.cause != '\0' ? job->seen.cause : job->seen.error_text);
            return CLI_UNAVAILABLE;
        }
        node_watch(job);
    }
    history_watch(job);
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
