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

#include "base/clock.h"
#include "base/cluster_version_table.h"
#include "base/thread.h"
#include "client/library/join.h"
#include "node/joining/discovery.h"
#include "node/joining/membership_probe.h"
#include "runtime/log.h"
#include "runtime/service.h"
#include "runtime/signals.h"
#include "tierkv/version.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REQUEST_TIMEOUT_MS 5000
#define STATUS_TIMEOUT_MS  1000
#define WATCH_MS           1000
/* After this time without a message from the leader, the node counts as having no leader. */
#define LEADER_SILENT_MS 3000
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
    struct joining *joining;
    struct tierkv_node node;
    struct replica_status status; /* The last result of status_read() */
    /* The node has been a member, or has no setting that names a cluster. If the cluster does not
     * list it, it was removed or replaced, and does not join again. */
    bool only_if_known;
    bool awaits_restore; /* The node had a backup to restore when it started: see discovery.h */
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

/* ---- What this node knows of its own membership ---- */

void joiner_endpoints_collect(const struct joining *joining, char *ret_text, size_t size)
{
    const struct config *config = joining->config;
    const bool both = *config->join != '\0' && *config->initial_cluster != '\0';
    struct replica_status status;
    size_t used = (size_t)snprintf(ret_text, size, "%s%s%s", config->initial_cluster,
                                   both ? "," : "", config->join);
    replica_status(joining->replica, &status);
    for (size_t i = 0; i < status.n_members && used < size; i++) {
        const struct replica_member *member = &status.members[i];
        const bool may_be_other =
            member->raft_id != replica_raft_id(joining->replica) ||
            (status.n_members > 1 && strcmp(member->http_address, joining->http_address) != 0);
        if (may_be_other && *member->http_address != '\0') {
            used += (size_t)snprintf(ret_text + used, size - used, "%s%s", used > 0 ? "," : "",
                                     member->http_address);
        }
    }
}

/* Returns the replica's present status, which is valid until the next call. */
static const struct replica_status *status_read(struct joiner *joiner)
{
    replica_status(joiner->joining->replica, &joiner->status);
    return &joiner->status;
}

/* Returns this node's entry in its own member list, or NULL. Calls status_read(). */
static const struct replica_member *own_entry(struct joiner *joiner)
{
    return replica_member_find(status_read(joiner), replica_raft_id(joiner->joining->replica));
}

/* Whether this node's entry in the member table has outdated addresses or an outdated version. A node
 * that was stopped right after joining restarts without knowing whom to tell about changes. */
static bool entry_is_outdated(struct joiner *joiner)
{
    const struct joining *joining = joiner->joining;
    const struct replica_member *member = own_entry(joiner);
    return member != NULL && !joiner->status.registered &&
           (strcmp(member->version, TIERKV_VERSION) != 0 ||
            strcmp(member->etcd_address, joining->etcd_address) != 0 ||
            strcmp(member->http_address, joining->http_address) != 0 ||
            strcmp(member->raft_address, joining->raft_address) != 0);
}

static bool is_led(struct joiner *joiner)
{
    const struct replica_status *status = status_read(joiner);
    return status->role == REPLICA_LEADER ||
           (status->leader_id != 0 && status->last_contact_ms < LEADER_SILENT_MS);
}

/* ---- Asking other nodes ---- */

/* Whether the node at `address` has taken this node's place, because one of the two runs on a copy
 * of the other's data directory. If so, this node fails. This process itself does not count, even
 * under another address. */
static bool finds_copy(struct joiner *joiner, const char *address)
{
    struct remote_status neighbour;
    if (*address == '\0' || strcmp(address, joiner->node.http_address) == 0 ||
        remote_status_ask(&joiner->joining->node_client, address, STATUS_TIMEOUT_MS, &neighbour) !=
            NODE_CLIENT_ANSWERED ||
        neighbour.incarnation != joiner->node.incarnation || neighbour.run == joiner->status.run) {
        return false;
    }
    char reason[512];
    snprintf(
        reason, sizeof(reason),
        "the node at %s has the same identity: one of the two runs with a copy of the other's data "
        "directory. Start this node with another --node-id, and with data-dir and cold-dir empty",
        address);
    replica_wrong_data_found(joiner->joining->replica, reason);
    service_fail("raft", reason);
    return true;
}

static enum discovery_result cluster_discover(struct joiner *joiner, bool founding)
{
    struct joining *joining = joiner->joining;
    const struct discovery_options options = {
        .node_client = &joining->node_client,
        .endpoints = joiner->endpoints,
        .initial_cluster = founding ? joining->config->initial_cluster : NULL,
        .http_address = joiner->node.http_address,
        .incarnation = joiner->node.incarnation,
        .awaits_restore = founding && joiner->awaits_restore,
        .replica = joining->replica,
        .cluster_id = status_read(joiner)->cluster_id,
        .stopping = &joiner->thread.stopping};
    return discovery_run(&options, &joiner->n_voters, joiner->reason, sizeof(joiner->reason));
}

/* Postpones the creation of a new cluster by three election timeouts. This node may have belonged
 * to an earlier cluster. A surviving voter of that cluster would be noticed in this time, because a
 * voter without a leader contacts all other members within two timeouts. */
static void founding_defer(struct joining *joining)
{
    joining->founds_from_ms = clock_now_ms() + 3 * config_election_timeout_ms(joining->config);
}

/* Founds the cluster, by asking the main thread to restart the replica as the founder. Returns
 * false if this node is not empty, or if founding is postponed. It is postponed while members of an
 * earlier cluster, outside initial_cluster, still contact this node. */
static bool cluster_found(struct joiner *joiner)
{
    struct joining *joining = joiner->joining;
    const struct replica_status *status = status_read(joiner);
    if (*status->join_refusal != '\0') {
        replica_join_refused(joining->replica, "");
        founding_defer(joining);
    }
    if (!status->empty || clock_now_ms() < joining->founds_from_ms) {
        return false;
    }
    joining->initial_voters = joiner->n_voters;
    joining->founds = true;
    signals_reopen();
    return true;
}

/* With the setting `rejoin`, asks the leader to remove an existing member that has this
 * node's name but another data directory. The leader agrees only if that member is dead and had
 * this node's addresses. If the leader refuses, its reason is appended to joiner->reason. */
static void remove_old_member(struct joiner *joiner)
{
    struct tierkv_node lost = joiner->node;
    lost.incarnation = 0;
    if (!joiner->joining->config->rejoin || client_leave(joiner->client, &lost) == 0) {
        return;
    }
    const size_t used = strlen(joiner->reason);
    snprintf(joiner->reason + used, sizeof(joiner->reason) - used, "; rejoin: %s",
             tierkv_client_error_text(joiner->client));
}

static void report_refusal(const struct joiner *joiner, bool is_refused)
{
    replica_join_refused(joiner->joining->replica, is_refused ? joiner->reason : "");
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
            remote_status_ask(&joiner->joining->node_client, address, STATUS_TIMEOUT_MS, &member);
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
    const struct joining *joining = joiner->joining;
    const struct client_join join = {
        .etcd_address = *joining->etcd_address != '\0' ? joining->etcd_address : NULL,
        .observer = joining->config->observer,
        .if_member = if_member};
    if (status_read(joiner)->cluster_id == 0 && finds_old_cluster(joiner)) {
        report_refusal(joiner, true);
        return OUTCOME_AGAIN;
    }
    const int error = client_join(joiner->client, &joiner->node, join);
    if (error == 0) {
        return OUTCOME_JOINED;
    }
    joiner->unanswered =
        error == TIERKV_OUTCOME_UNKNOWN && tierkv_client_status(joiner->client) == 0;
    joiner->barred = node_client_explain(&joiner->joining->node_client, joiner->client, error,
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
    joiner_endpoints_collect(joiner->joining, joiner->endpoints, sizeof(joiner->endpoints));
    const struct membership_probe_options options = {.node_client = &joiner->joining->node_client,
                                                     .endpoints = joiner->endpoints,
                                                     .name = joiner->node.name,
                                                     .cluster_id = status_read(joiner)->cluster_id,
                                                     .stopping = &joiner->thread.stopping};
    membership_probe(&options, membership);
}

/* Returns the name of the setting that contains the address, or NULL. */
static const char *setting_of(const struct joiner *joiner, const char *address)
{
    const struct config *config = joiner->joining->config;
    return remote_status_list_has(config->join, address)              ? "join"
           : remote_status_list_has(config->initial_cluster, address) ? "initial_cluster"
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
    if (node_client_open(&joiner->joining->node_client, address, REQUEST_TIMEOUT_MS, &client) !=
        0) {
        return false;
    }
    thread_lock(&joiner->thread);
    struct tierkv_client *before = joiner->client;
    joiner->client = client;
    thread_unlock(&joiner->thread);
    tierkv_client_close(before);
    return !joiner->thread.stopping;
}

/* ---- Attempts to join ---- */

/* Explains why no leader of the node's own cluster was found. `stranger` is a node of another
 * cluster, or "". */
static void explain_missing_leader(struct joiner *joiner, const char *stranger)
{
    if (*stranger == '\0') {
        snprintf(joiner->reason, sizeof(joiner->reason),
                 "no leader answers; if all nodes have new addresses, set join to these");
        return;
    }
    const char *setting = setting_of(joiner, stranger);
    if (is_led(joiner)) {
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

/* Decides the outcome of an attempt in which other nodes could not be asked, because of credentials
 * or TLS. The node still counts as joined if it hears from a leader, and its entry in the member
 * table is up to date. */
static enum outcome barred_conclude(struct joiner *joiner)
{
    if (status_read(joiner)->registered && is_led(joiner)) {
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
 * for a node that was removed before it knew that it had joined. The settings `rejoin` and
 * `leave_on_stop` lift this rule, so that a removed node joins again. A node that was stopped while
 * joining continues with the same cluster.
 */
static enum outcome member_try(struct joiner *joiner)
{
    const struct config *config = joiner->joining->config;
    const bool returns = config->rejoin || config->leave_on_stop;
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
    if (membership.type == MEMBERSHIP_NONE &&
        (joiner->only_if_known || own_entry(joiner) != NULL) && !returns) {
        joiner->missed++;
        return joiner->missed == MISSED_MOST ? OUTCOME_OUT : OUTCOME_AGAIN;
    }
    joiner->missed = 0;
    if (finds_copy(joiner, membership.address)) {
        return OUTCOME_AGAIN;
    }
    /* If a removed node may join again, always send a join request. The node's
     * old state may still list it as a member, and only the leader knows whether it is one. */
    joiner->is_listed = membership.type == MEMBERSHIP_MEMBER && !returns;
    if (status_read(joiner)->registered && !returns) {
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
    /* After a failure of credentials or TLS, open a new client. It rereads the token and
     * certificate files, which the operator may have corrected. */
    if (joiner->barred && !replace_client(joiner, joiner->joining->endpoints)) {
        return OUTCOME_AGAIN;
    }
    if (*joiner->joining->config->initial_cluster == '\0') {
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
        return cluster_found(joiner) ? OUTCOME_FOUNDS : OUTCOME_AGAIN;
    default:
        return OUTCOME_AGAIN;
    }
}

/* Logs the outcome of an attempt, and reports a removal through the callback. Returns true if no
 * further attempt to join is needed. */
static bool attempt_conclude(struct joiner *joiner, enum outcome outcome, uint64_t attempts)
{
    const struct tierkv_node *node = &joiner->node;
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
        replica_removed(joiner->joining->replica, true);
        return true;
    default:
        if (joiner->missed == 0 && (attempts & (attempts - 1)) == 0 && !joiner->thread.stopping) {
            log_warning("not joined yet", LOG_TEXT("through", joiner->joining->endpoints),
                        LOG_TEXT("reason", joiner->reason), LOG_U64("attempts", attempts));
        }
        return false;
    }
}

/* ---- Watching the membership, and running the thread ---- */

/* Asks the leader whether this node is still a member, and corrects the node's entry if needed.
 *
 * A member that no longer hears from a leader may have been removed, because nobody tells a removed
 * node. Or a copy of the node may have taken over the membership while the node was unreachable. If
 * that copy has stopped, this node registers its own addresses again. It also does so if another
 * node was using one of these addresses meanwhile.
 */
static enum outcome check_membership(struct joiner *joiner, bool is_outdated)
{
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
    if (!finds_copy(joiner, membership.address) &&
        (is_outdated || strcmp(membership.address, joiner->node.http_address) != 0 ||
         strcmp(membership.raft_address, joiner->node.raft_address) != 0) &&
        replace_client(joiner, membership.leader)) {
        joining_request(joiner, true);
    }
    return OUTCOME_AGAIN;
}

static void membership_watch(struct joiner *joiner)
{
    unsigned lonely = 0;
    while (thread_pause(&joiner->thread, WATCH_MS)) {
        lonely = is_led(joiner) ? 0 : lonely + 1;
        if (lonely == 0) {
            joiner->missed = 0;
            report_refusal(joiner, false);
            if (entry_is_outdated(joiner)) {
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
    uint64_t pause_ms = PAUSE_MS_LEAST;
    /* A former member's own member table may be outdated, so such a node also needs the leader's
     * confirmation. */
    for (uint64_t attempt = 1;
         !status_read(joiner)->registered || (joiner->only_if_known && !joiner->is_listed);
         attempt++) {
        enum outcome outcome;
        if (joiner->only_if_known || status_read(joiner)->cluster_id != 0) {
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

int joiner_start(struct joining *joining, struct joiner **ret_joiner)
{
    const struct config *config = joining->config;
    struct joiner *joiner = calloc(1, sizeof(*joiner));
    if (joiner == NULL) {
        return TIERKV_NO_MEMORY;
    }
    joiner->joining = joining;
    joiner->node = (struct tierkv_node){.name = replica_name(joining->replica),
                                        .http_address = joining->http_address,
                                        .raft_address = joining->raft_address,
                                        .version = TIERKV_VERSION,
                                        .incarnation = replica_incarnation(joining->replica)};
    joiner->only_if_known = (*config->join == '\0' && *config->initial_cluster == '\0') ||
                            replica_was_member(joining->replica);
    joiner->awaits_restore = status_read(joiner)->awaits_restore;
    snprintf(joiner->endpoints, sizeof(joiner->endpoints), "%s", joining->endpoints);
    if (config->rejoin) {
        founding_defer(joining);
    }
    int error = 0;
    if (*joining->endpoints != '\0') {
        error = node_client_open(&joining->node_client, joining->endpoints, REQUEST_TIMEOUT_MS,
                                 &joiner->client);
    }
    if (error == 0 && thread_start(&joiner->thread, "joiner", joiner_run, joiner) != 0) {
        error = TIERKV_NO_MEMORY;
    }
    if (error != 0) {
        tierkv_client_close(joiner->client);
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
    tierkv_client_close(joiner->client);
    free(joiner);
}
