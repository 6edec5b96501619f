/* The joiner thread makes this node a member of a cluster, and then watches that membership.
 *
 * - A new node asks to join, or creates (*founds*) the cluster if discovery.h says so.
 * - A node that may already be a member first asks the leader whether it is still listed.
 * - After joining, the thread checks each second whether the node hears from a leader. If not, it
 *   finds out whether the node was removed, or was replaced by a copy.
 *
 * The request POST /join goes through libtierkv, which tries the endpoints and follows redirects to
 * the leader. The request is safe to repeat, so the joiner retries after every failure. The pause
 * doubles each time, up to a limit. Only attempts 1, 2, 4, 8 and so on are logged, so that a
 * cluster that is down for a day does not fill the log.
 */
#include "node/joining/joiner.h"

#include "base/cluster_version_table.h"
#include "base/thread.h"
#include "client/library/join.h"
#include "node/joining/discovery.h"
#include "node/joining/membership_probe.h"
#include "runtime/log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REQUEST_TIMEOUT_MS 5000
#define STATUS_TIMEOUT_MS  1000
#define WATCH_MS           1000
/* After this many checks in a row without a leader, the node asks the others whether it is still a
 * member. */
#define LONELY_MOST    3
#define PAUSE_MS_LEAST 100
#define PAUSE_MS_MOST  3000
/* The node considers itself removed once it was missing from the leader's member list this many
 * times in a row. */
#define MISSED_MOST     5
#define MISSED_PAUSE_MS 500

enum outcome {
    OUTCOME_AGAIN, /* Try again; joiner.reason says why the attempt failed */
    OUTCOME_JOINED,
    OUTCOME_FOUNDS, /* This node founds the cluster */
    OUTCOME_OUT,    /* This node is no longer a member */
};

struct joiner {
    struct joiner_options options;
    struct tierkv_client *client; /* NULL if there is nobody to join */
    struct thread thread;         /* The thread's lock protects the replacement of `client` */
    bool warned_about_other_cluster;
    bool is_held_back; /* The last discovery has ended with DISCOVERY_REFUSED */
    bool is_listed;    /* The leader has confirmed that this node is in its member list */
    bool unanswered;   /* The last join request was sent, but got no HTTP response */
    bool barred;       /* The last request failed because of this node's credentials, or of TLS */
    /* How many times in a row this node was missing from the leader's member list. */
    unsigned missed;
    unsigned n_voters;     /* Number of voters in the cluster that this node will found */
    char reason[1200];     /* Why the last attempt to join failed */
    char endpoints[16384]; /* HTTP addresses of the nodes to ask, separated by commas */
};

/* Whether the node at `address` uses this node's data directory, or a copy of it. This process
 * itself does not count, even under another address. */
static bool copy_runs(const struct joiner *joiner, const char *address)
{
    const struct tierkv_node *node = &joiner->options.node;
    struct remote_status neighbour;
    return *address != '\0' && strcmp(address, node->http_address) != 0 &&
           remote_status_ask(joiner->options.node_client, address, STATUS_TIMEOUT_MS, &neighbour) ==
               NODE_CLIENT_ANSWERED &&
           neighbour.incarnation == node->incarnation && neighbour.run != joiner->options.run;
}

static bool discovery_stopping(void *context)
{
    const struct joiner *joiner = context;
    return joiner->thread.stopping;
}

static uint64_t own_cluster(const struct joiner *joiner)
{
    const struct joiner_options *options = &joiner->options;
    return options->cluster_id != NULL ? options->cluster_id(options->context) : 0;
}

static void discovery_met(void *context, const struct remote_status *neighbour)
{
    struct joiner *joiner = context;
    if (joiner->options.met != NULL && neighbour->cluster_id == own_cluster(joiner)) {
        joiner->options.met(joiner->options.context, neighbour);
    }
}

static enum discovery_result cluster_discover(struct joiner *joiner, bool founding)
{
    const struct joiner_options *options = &joiner->options;
    const struct discovery_options discovery_options = {
        .node_client = options->node_client,
        .endpoints = joiner->endpoints,
        .initial_cluster = founding ? options->initial_cluster : NULL,
        .http_address = options->node.http_address,
        .incarnation = options->node.incarnation,
        .awaits_restore = founding && options->awaits_restore,
        .met = discovery_met,
        .stopping = discovery_stopping,
        .context = joiner};
    return discovery_run(&discovery_options, &joiner->n_voters, joiner->reason,
                         sizeof(joiner->reason));
}

/* If the option replaces_itself is set, asks the leader to remove an existing member that has this
 * node's name but another data directory. The leader agrees only if that member is dead and had
 * this node's addresses. If the leader refuses, its reason is appended to joiner->reason. */
static void remove_old_member(struct joiner *joiner)
{
    struct tierkv_node lost = joiner->options.node;
    lost.incarnation = 0;
    if (!joiner->options.replaces_itself || client_leave(joiner->client, &lost) == 0) {
        return;
    }
    const size_t used = strlen(joiner->reason);
    snprintf(joiner->reason + used, sizeof(joiner->reason) - used, "; rejoin: %s",
             tierkv_client_error_text(joiner->client));
}

static void report_refusal(const struct joiner *joiner, bool is_refused)
{
    if (joiner->options.refused != NULL) {
        joiner->options.refused(joiner->options.context, is_refused ? joiner->reason : "");
    }
}

/* Whether the cluster to join is too old for this release. The first member that answers decides.
 * If so, joiner->reason says it. */
static bool finds_old_cluster(struct joiner *joiner)
{
    const char *list = joiner->endpoints;
    char address[256];
    while (!joiner->thread.stopping && remote_status_list_next(&list, address, sizeof(address))) {
        struct remote_status member;
        const enum node_client_result result =
            remote_status_ask(joiner->options.node_client, address, STATUS_TIMEOUT_MS, &member);
        if (result != NODE_CLIENT_ANSWERED || member.empty) {
            continue;
        }
        if (member.is_too_old) {
            snprintf(joiner->reason, sizeof(joiner->reason),
                     "the cluster of %s is too old for this release: first run %s on every member, "
                     "until cluster_version is %d",
                     address, cluster_version_first_release(CLUSTER_VERSION_OLDEST),
                     CLUSTER_VERSION_OLDEST);
        }
        return member.is_too_old;
    }
    return false;
}

/* Sends one join request. After a failure, joiner->reason says why.
 *
 * Pass `if_member` if the leader has just listed this node. The request then only updates an
 * existing member, so that it cannot undo a removal that happened meanwhile.
 */
static enum outcome joining_request(struct joiner *joiner, bool if_member)
{
    const struct joiner_options *options = &joiner->options;
    const struct client_join join = {.etcd_address = options->etcd_address,
                                     .observer = options->observer,
                                     .if_member = if_member};
    if (own_cluster(joiner) == 0 && finds_old_cluster(joiner)) {
        report_refusal(joiner, true);
        return OUTCOME_AGAIN;
    }
    const int error = client_join(joiner->client, &options->node, join);
    if (error == 0) {
        return OUTCOME_JOINED;
    }
    joiner->unanswered =
        error == TIERKV_OUTCOME_UNKNOWN && tierkv_client_status(joiner->client) == 0;
    joiner->barred = node_client_explain(options->node_client, joiner->client, error,
                                         joiner->reason, sizeof(joiner->reason));
    if (joiner->barred) {
        report_refusal(joiner, true);
        return OUTCOME_AGAIN;
    }
    snprintf(joiner->reason, sizeof(joiner->reason), "%s",
             tierkv_client_error_text(joiner->client));
    const bool conflicts = tierkv_client_status(joiner->client) == 409;
    if (conflicts) {
        remove_old_member(joiner);
    }
    report_refusal(joiner, conflicts);
    return OUTCOME_AGAIN;
}

/* Asks the cluster whether this node is a member. First refreshes the endpoints, because this node
 * may have learned new addresses from a leader. */
static void membership_look(struct joiner *joiner, struct membership *membership)
{
    if (joiner->options.members != NULL) {
        joiner->options.members(joiner->options.context, joiner->endpoints,
                                sizeof(joiner->endpoints));
    }
    const struct membership_probe_options options = {.node_client = joiner->options.node_client,
                                                     .endpoints = joiner->endpoints,
                                                     .name = joiner->options.node.name,
                                                     .cluster_id = own_cluster(joiner),
                                                     .stopping = discovery_stopping,
                                                     .context = joiner};
    membership_probe(&options, membership);
}

/* Returns the name of the setting that contains the address, or NULL. */
static const char *setting_of(const struct joiner *joiner, const char *address)
{
    const struct joiner_options *options = &joiner->options;
    return remote_status_list_has(options->join, address)              ? "join"
           : remote_status_list_has(options->initial_cluster, address) ? "initial_cluster"
                                                                       : NULL;
}

/* Warns once if the setting `join` or `initial_cluster` contains `stranger`, the address of a node
 * that belongs to another cluster. That does no harm, but the user probably made a mistake. */
static void warn_about_other_cluster(struct joiner *joiner, const char *stranger)
{
    const char *setting = setting_of(joiner, stranger);
    if (joiner->warned_about_other_cluster || setting == NULL) {
        return;
    }
    joiner->warned_about_other_cluster = true;
    char reason[512];
    snprintf(reason, sizeof(reason), "%s belongs to another cluster: correct %s", stranger,
             setting);
    log_warning("a setting names a node of another cluster", LOG_TEXT("reason", reason));
}

/* Replaces the HTTP client for join requests by a client that sends to `address`, which may be a
 * comma-separated list. Returns false if that fails, or if the thread is stopping. */
static bool replace_client(struct joiner *joiner, const char *address)
{
    struct tierkv_client *client;
    if (node_client_open(joiner->options.node_client, address, REQUEST_TIMEOUT_MS, &client) != 0) {
        return false;
    }
    thread_lock(&joiner->thread);
    struct tierkv_client *before = joiner->client;
    joiner->client = client;
    thread_unlock(&joiner->thread);
    tierkv_client_close(before);
    return !joiner->thread.stopping;
}

/* Explains why no leader of the node's own cluster was found. `stranger` is a node of another
 * cluster, or "". */
static void explain_missing_leader(struct joiner *joiner, const char *stranger)
{
    if (*stranger == '\0') {
        snprintf(joiner->reason, sizeof(joiner->reason),
                 "no leader answers; if all nodes have new addresses, set join to these");
        return;
    }
    const struct joiner_options *options = &joiner->options;
    const char *setting = setting_of(joiner, stranger);
    if (options->is_led != NULL && options->is_led(options->context)) {
        snprintf(joiner->reason, sizeof(joiner->reason),
                 "this node has a leader, but %s belongs to another cluster", stranger);
        return;
    }
    snprintf(joiner->reason, sizeof(joiner->reason),
             "no leader of this node's cluster answers, and %s belongs to another cluster: if this "
             "node's cluster was recovered there with --force-new-cluster, stop this node, and "
             "keep a copy of its data before it joins there with an empty directory%s%s",
             stranger, setting != NULL ? "; if not, correct " : "", setting != NULL ? setting : "");
}

/* Whether this node is or was a member, as far as it knows. */
static bool was_taken_in(const struct joiner *joiner)
{
    const struct joiner_options *options = &joiner->options;
    return options->only_if_known ||
           (options->is_taken_in != NULL && options->is_taken_in(options->context));
}

/* Decides the outcome of an attempt in which other nodes could not be asked, because of credentials
 * or TLS. The node still counts as joined if it hears from a leader, and its entry in the member
 * table is up to date. */
static enum outcome barred_conclude(struct joiner *joiner)
{
    const struct joiner_options *options = &joiner->options;
    if (options->is_member(options->context) && options->is_led != NULL &&
        options->is_led(options->context)) {
        return OUTCOME_JOINED;
    }
    cluster_discover(joiner, false);
    snprintf(joiner->reason, sizeof(joiner->reason),
             "no leader answers, and some nodes cannot be asked; another warning says why");
    return OUTCOME_AGAIN;
}

/* Makes one attempt to join, for a node that may already be a member.
 *
 * A node that has been a member sends no join request unless the leader lists it. The same holds
 * for a node that was removed before it knew that it had joined. options->returns lifts this rule,
 * so that a removed node joins again. A node that was stopped while joining continues with the same
 * cluster.
 */
static enum outcome member_try(struct joiner *joiner)
{
    const struct joiner_options *options = &joiner->options;
    struct membership membership;
    membership_look(joiner, &membership);
    if (membership.type == MEMBERSHIP_UNKNOWN) {
        joiner->missed = 0;
        if (membership.barred) {
            return barred_conclude(joiner);
        }
        /* Look for the members' current addresses. There may be no leader because the members
         * cannot find each other. */
        cluster_discover(joiner, false);
        explain_missing_leader(joiner, membership.stranger);
        return OUTCOME_AGAIN;
    }
    warn_about_other_cluster(joiner, membership.stranger);
    if (membership.type == MEMBERSHIP_NONE && was_taken_in(joiner) && !options->returns) {
        joiner->missed++;
        return joiner->missed == MISSED_MOST ? OUTCOME_OUT : OUTCOME_AGAIN;
    }
    joiner->missed = 0;
    if (options->copy_found != NULL && copy_runs(joiner, membership.address)) {
        options->copy_found(options->context, membership.address);
        return OUTCOME_AGAIN;
    }
    /* If a removed node may join again (options->returns), always send a join request. The node's
     * old state may still list it as a member, and only the leader knows whether it is one. */
    joiner->is_listed = membership.type == MEMBERSHIP_MEMBER && !options->returns;
    if (options->is_member(options->context) && !options->returns) {
        return OUTCOME_JOINED;
    }
    if (!replace_client(joiner, membership.leader)) {
        return OUTCOME_AGAIN;
    }
    return joining_request(joiner, joiner->is_listed);
}

/* Makes one attempt to join or to found a cluster, for a node that has never been in one. */
static enum outcome newcomer_try(struct joiner *joiner)
{
    const struct joiner_options *options = &joiner->options;
    /* After a failure of credentials or TLS, open a new client. It rereads the token and
     * certificate files, which the operator may have corrected. */
    if (joiner->barred && !replace_client(joiner, options->endpoints)) {
        return OUTCOME_AGAIN;
    }
    if (options->initial_cluster == NULL) {
        enum outcome outcome = joining_request(joiner, false);
        if (outcome == OUTCOME_AGAIN && !joiner->barred && !joiner->thread.stopping &&
            cluster_discover(joiner, false) == DISCOVERY_SILENT && joiner->unanswered) {
            const size_t used = strlen(joiner->reason);
            snprintf(joiner->reason + used, sizeof(joiner->reason) - used,
                     "; no node serves clients there: join takes client addresses (http-listen), "
                     "not addresses for peers (raft-listen)");
        }
        return outcome;
    }
    const enum discovery_result result = cluster_discover(joiner, true);
    if (result == DISCOVERY_REFUSED || joiner->is_held_back) {
        joiner->is_held_back = result == DISCOVERY_REFUSED;
        report_refusal(joiner, joiner->is_held_back);
    }
    switch (result) {
    case DISCOVERY_JOIN:
        return joining_request(joiner, false);
    case DISCOVERY_FOUND:
        snprintf(joiner->reason, sizeof(joiner->reason),
                 "this node forms the cluster when no member of an earlier one has called it for "
                 "three election "
                 "timeouts. If some do, stop them, or recover from one with --force-new-cluster");
        return options->found(options->context, joiner->n_voters) ? OUTCOME_FOUNDS : OUTCOME_AGAIN;
    default:
        return OUTCOME_AGAIN;
    }
}

/* Logs the outcome of an attempt, and reports a removal through the callback. Returns true if no
 * further attempt to join is needed. */
static bool attempt_conclude(struct joiner *joiner, enum outcome outcome, uint64_t attempts)
{
    const struct tierkv_node *node = &joiner->options.node;
    switch (outcome) {
    case OUTCOME_JOINED:
        log_info("joined", LOG_TEXT("name", node->name), LOG_U64("attempts", attempts));
        return true;
    case OUTCOME_FOUNDS:
        log_info("this node forms the cluster: all others in initial_cluster are empty",
                 LOG_TEXT("name", node->name));
        return true;
    case OUTCOME_OUT:
        log_error("this node is no longer a member, and does not join by itself",
                  LOG_TEXT("name", node->name),
                  LOG_TEXT("reason", "the cluster removed or replaced this node. To join again, "
                                     "start it with an empty data directory and the setting join"));
        if (joiner->options.removal_found != NULL) {
            joiner->options.removal_found(joiner->options.context);
        }
        return true;
    default:
        if (joiner->missed == 0 && (attempts & (attempts - 1)) == 0 && !joiner->thread.stopping) {
            log_warning("not joined yet", LOG_TEXT("through", joiner->options.endpoints),
                        LOG_TEXT("reason", joiner->reason), LOG_U64("attempts", attempts));
        }
        return false;
    }
}

/* Asks the leader whether this node is still a member, and corrects the node's entry if needed.
 *
 * A member that no longer hears from a leader may have been removed, because nobody tells a removed
 * node. Or a copy of the node may have taken over the membership while the node was unreachable. If
 * that copy has stopped, this node registers its own addresses again. It also does so if another
 * node was using one of these addresses meanwhile.
 */
static enum outcome check_membership(struct joiner *joiner, bool is_outdated)
{
    const struct joiner_options *options = &joiner->options;
    struct membership membership;
    membership_look(joiner, &membership);
    if (membership.type == MEMBERSHIP_NONE) {
        joiner->missed++;
        return joiner->missed == MISSED_MOST ? OUTCOME_OUT : OUTCOME_AGAIN;
    }
    joiner->missed = 0;
    if (membership.type == MEMBERSHIP_UNKNOWN) {
        /* Find out which node is at which address. The members may have restarted with their
         * addresses swapped. */
        cluster_discover(joiner, false);
        return OUTCOME_AGAIN;
    }
    if (copy_runs(joiner, membership.address)) {
        options->copy_found(options->context, membership.address);
    } else if ((is_outdated || strcmp(membership.address, options->node.http_address) != 0 ||
                strcmp(membership.raft_address, options->node.raft_address) != 0) &&
               replace_client(joiner, membership.leader)) {
        joining_request(joiner, true);
    }
    return OUTCOME_AGAIN;
}

static void membership_watch(struct joiner *joiner)
{
    const struct joiner_options *options = &joiner->options;
    unsigned lonely = 0;
    while (options->is_led != NULL && thread_pause(&joiner->thread, WATCH_MS)) {
        lonely = options->is_led(options->context) ? 0 : lonely + 1;
        if (lonely == 0) {
            joiner->missed = 0;
            report_refusal(joiner, false);
            if (options->is_outdated != NULL && options->is_outdated(options->context)) {
                (void)check_membership(joiner, true);
            }
        } else if (lonely >= LONELY_MOST && check_membership(joiner, false) == OUTCOME_OUT) {
            /* Report the removal but keep watching, because an operator may add the node again. */
            attempt_conclude(joiner, OUTCOME_OUT, 0);
        }
    }
}

/* Retries until this node has joined the cluster. Returns false if the node was removed, if it
 * founds the cluster instead, or if the thread is stopping. */
static bool cluster_join(struct joiner *joiner)
{
    const struct joiner_options *options = &joiner->options;
    uint64_t pause_ms = PAUSE_MS_LEAST;
    /* A former member's own member table may be outdated, so such a node also needs the leader's
     * confirmation. */
    for (uint64_t attempt = 1;
         !options->is_member(options->context) || (options->only_if_known && !joiner->is_listed);
         attempt++) {
        enum outcome outcome;
        if (options->only_if_known || own_cluster(joiner) != 0) {
            outcome = member_try(joiner);
        } else {
            outcome = newcomer_try(joiner);
        }
        if (attempt_conclude(joiner, outcome, attempt)) {
            return outcome == OUTCOME_JOINED;
        }
        if (!thread_pause(&joiner->thread, joiner->missed > 0 ? MISSED_PAUSE_MS : pause_ms)) {
            return false;
        }
        pause_ms = pause_ms * 2 < PAUSE_MS_MOST ? pause_ms * 2 : PAUSE_MS_MOST;
    }
    return true;
}

static void joiner_run(void *argument)
{
    struct joiner *joiner = argument;
    if (joiner->client == NULL || cluster_join(joiner)) {
        membership_watch(joiner);
    }
}

static void client_close(struct joiner *joiner)
{
    if (joiner->client != NULL) {
        tierkv_client_close(joiner->client);
    }
}

/* Opens the client, if there are nodes to ask, and starts the thread. Leaves nothing open after a
 * failure. */
static int start_client_and_thread(struct joiner *joiner)
{
    const struct joiner_options *options = &joiner->options;
    if (*options->endpoints != '\0') {
        const int error = node_client_open(options->node_client, options->endpoints,
                                           REQUEST_TIMEOUT_MS, &joiner->client);
        if (error != 0) {
            return error;
        }
    }
    if (thread_start(&joiner->thread, "joiner", joiner_run, joiner) != 0) {
        client_close(joiner);
        return TIERKV_NO_MEMORY;
    }
    return 0;
}

int joiner_start(const struct joiner_options *options, struct joiner **ret_joiner)
{
    struct joiner *joiner = calloc(1, sizeof(*joiner));
    if (joiner == NULL) {
        return TIERKV_NO_MEMORY;
    }
    joiner->options = *options;
    snprintf(joiner->endpoints, sizeof(joiner->endpoints), "%s", options->endpoints);
    const int error = start_client_and_thread(joiner);
    if (error != 0) {
        free(joiner);
        return error;
    }
    *ret_joiner = joiner;
    return 0;
}

void joiner_stop(struct joiner *joiner)
{
    if (joiner == NULL) {
        return;
    }
    thread_ask_to_stop(&joiner->thread);
    thread_lock(&joiner->thread);
    if (joiner->client != NULL) {
        tierkv_client_cancel(joiner->client);
    }
    thread_unlock(&joiner->thread);
    thread_join(&joiner->thread);
    client_close(joiner);
    free(joiner);
}
