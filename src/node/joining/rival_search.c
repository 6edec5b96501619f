/* A thread that searches for a *rival*: a second cluster that has the same origin as this node's,
 * for example after a forced recovery or a restore.
 *
 * In each round, once a second, the thread requests the status of the members that this node has
 * lost contact with. It may then try the addresses in the settings. The first rival found is
 * reported to the replica. In its first round a member asks all others, because it may have been
 * down while the cluster was replaced.
 */
#include "node/joining/rival_search.h"

#include "base/clock.h"
#include "base/error_text.h"
#include "base/thread.h"
#include "node/joining/remote_status.h"
#include "node/joining/standing.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROUND_MS       1000
#define ASK_TIMEOUT_MS 1000
/* A member or the leader counts as missing only after this time, so that a normal election causes
 * no requests. */
#define MISSED_MS 1500
/* A replay that applies nothing for this long has stalled, as on a failing disk. The node must
 * still start and report that. */
#define REPLAY_STALL_MS 10000
#define REPLAY_POLL_MS  5

struct rival_search {
    struct rival_search_options options;
    struct standing standing;
    struct thread thread;
    struct replica_status status; /* The replica's status at the start of the current round */
    /* Index of the member to ask first: the one at whose address a rival was last found. */
    size_t first;
    bool is_first_round;
    /* The rival that this node has seen while it led, in this round and in the last one; or 0. */
    uint64_t led_against_id, led_against_before_id;
};

/* Whether `other` serves a rival cluster. Its cluster ID must differ from ours. It must also either
 * have a member's name and Raft address, or report a cluster that is related to ours. The address
 * alone proves nothing, because an unrelated node may have been given it. */
static bool is_rival(const struct replica_status *status, const struct remote_status *other)
{
    if (other->cluster_id == 0 || other->cluster_id == status->cluster_id || other->wrong_data) {
        return false;
    }
    for (size_t i = 0; i < status->n_members; i++) {
        if (strcmp(status->members[i].name, other->name) == 0 &&
            strcmp(status->members[i].raft_address, other->raft_address) == 0) {
            return true;
        }
    }
    return other->rival_id == status->cluster_id || other->origin_id == status->cluster_id ||
           (status->origin_id != 0 &&
            (other->cluster_id == status->origin_id || other->origin_id == status->origin_id));
}

/* Whether `other`, a rival at the address of `member`, is this cluster's successor.
 *
 * It must come from this cluster, and run under the member's name. So a copy that somebody has
 * restored elsewhere does not count, even if a setting names it by mistake. The member's own data
 * directory proves a forced recovery. A node with another directory has restored a backup. While it
 * is alone, the call of this cluster's leader may still stop it (members/admission.c). It counts
 * once it has outlasted that call.
 */
static bool is_successor(const struct rival_search *rival_search,
                         const struct replica_member *member, const struct remote_status *other)
{
    if (other->origin_id != rival_search->status.cluster_id || other->in_wrong_cluster ||
        strcmp(other->name, member->name) != 0) {
        return false;
    }
    return other->incarnation == member->incarnation || other->n_members > 1 ||
           other->cluster_id == rival_search->led_against_before_id;
}

/* Changes the node's standing, unless it is shut already. */
static void shut(struct rival_search *rival_search, struct standing_proof proof,
                 const char *address)
{
    if (rival_search->standing.proof.type == STANDING_GOOD) {
        proof.cluster_id = rival_search->status.cluster_id;
        snprintf(proof.address, sizeof(proof.address), "%s", address);
        standing_set(&rival_search->standing, &proof);
    }
}

static bool status_ask(const struct rival_search *rival_search, const char *address,
                       struct remote_status *ret_other)
{
    struct node_client *node_client = rival_search->options.node_client;
    if (rival_search->thread.stopping) {
        return false;
    }
    const enum node_client_result result =
        remote_status_ask(node_client, address, ASK_TIMEOUT_MS, ret_other);
    if (result == NODE_CLIENT_BARRED) {
        return remote_status_ask_identity(node_client, address, ASK_TIMEOUT_MS, ret_other);
    }
    return result == NODE_CLIENT_ANSWERED;
}

/* Returns true if a rival answers at `address`. `member` has that address, or is NULL. */
static bool rival_ask(struct rival_search *rival_search, const char *address,
                      const struct replica_member *member)
{
    struct remote_status other;
    if (!status_ask(rival_search, address, &other) || !is_rival(&rival_search->status, &other)) {
        return false;
    }
    replica_rival_seen(rival_search->options.replica, other.cluster_id, address);
    if (member != NULL && is_successor(rival_search, member, &other)) {
        struct standing_proof proof = {.type = STANDING_REPLACED,
                                       .incarnation = member->incarnation};
        memcpy(proof.name, member->name, sizeof(proof.name));
        shut(rival_search, proof, address);
    }
    if (rival_search->status.role == REPLICA_LEADER) {
        rival_search->led_against_id = other.cluster_id;
    }
    return true;
}

static bool is_leaderless(const struct replica_status *status)
{
    return status->leader_id == 0 && status->adrift_ms > MISSED_MS;
}

static bool is_missed(const struct rival_search *rival_search, const struct replica_member *member)
{
    const struct replica_status *status = &rival_search->status;
    if (member->raft_id == replica_raft_id(rival_search->options.replica) ||
        *member->http_address == '\0' || member->role == REPLICA_MEMBER_SPARE) {
        return false;
    }
    if ((rival_search->is_first_round && replica_was_member(rival_search->options.replica)) ||
        status->leader_in_wrong_cluster) {
        return true;
    }
    return status->role == REPLICA_LEADER ? !member->answers && member->last_contact_ms > MISSED_MS
                                          : is_leaderless(status);
}

static bool members_ask(struct rival_search *rival_search)
{
    const size_t n = rival_search->status.n_members;
    for (size_t i = 0; i < n; i++) {
        const size_t at = (rival_search->first + i) % n;
        const struct replica_member *member = &rival_search->status.members[at];
        if (is_missed(rival_search, member) &&
            rival_ask(rival_search, member->http_address, member)) {
            rival_search->first = at;
            return true;
        }
    }
    return false;
}

static bool is_member_address(const struct replica_status *status, const char *address)
{
    for (size_t i = 0; i < status->n_members; i++) {
        if (strcmp(status->members[i].http_address, address) == 0) {
            return true;
        }
    }
    return false;
}

/* Asks the addresses in `list` that belong to no member, and returns true if a rival answers. Asks
 * only in two cases:
 *
 * - This cluster was recovered or restored. A standby site that has taken over still has the old
 *   site in its settings.
 * - This node has no leader. If it crashed soon after joining, it knows no other addresses.
 */
static bool setting_ask(struct rival_search *rival_search, const char *list)
{
    char address[256];
    const bool asks = rival_search->status.origin_id != 0 || is_leaderless(&rival_search->status);
    while (asks && remote_status_list_next(&list, address, sizeof(address))) {
        if (!is_member_address(&rival_search->status, address) &&
            rival_ask(rival_search, address, NULL)) {
            return true;
        }
    }
    return false;
}

/* Whether this node's cluster comes from force_new_cluster, so that the operator wants it to go on
 * without the nodes in its settings. */
static bool is_forced(const struct rival_search *rival_search)
{
    const uint64_t origin_id = rival_search->status.origin_id;
    return rival_search->options.config->force_new_cluster ||
           (origin_id != 0 && origin_id != rival_search->options.restored_cluster_id);
}

/* Whether this node is a cluster of one that nobody has forced. A cluster that is still forming
 * takes no writes, and does not count. */
static bool is_alone(const struct rival_search *rival_search)
{
    const struct replica_status *status = &rival_search->status;
    return status->n_members == 1 && !status->forming && !is_forced(rival_search) &&
           status->members[0].raft_id == replica_raft_id(rival_search->options.replica);
}

/* Whether a node that is alone has to give way to `other`, which its setting names. `is_first`
 * means that the setting names this node first. Of two nodes that are alone, that one stays. */
static bool must_give_way(const struct replica_status *status, const struct remote_status *other,
                          bool is_first)
{
    const bool is_left_over = other->cluster_id == status->origin_id && !other->has_leader;
    return other->cluster_id != 0 && other->cluster_id != status->cluster_id &&
           !other->wrong_data && !other->in_wrong_cluster && !is_left_over &&
           !(is_first && other->n_members == 1);
}

/* Shuts a node that is alone if `list` names a node of another cluster. Usually the node was started
 * once before it got that setting. A node with other members is never shut for a setting: they
 * confirm its cluster. */
static void stray_check(struct rival_search *rival_search, const char *list)
{
    char address[256];
    bool is_first = false;
    for (size_t i = 0; rival_search->standing.proof.type == STANDING_GOOD &&
                       remote_status_list_next(&list, address, sizeof(address));
         i++) {
        struct remote_status other;
        if (strcmp(address, rival_search->options.http_address) == 0) {
            is_first |= i == 0;
        } else if (status_ask(rival_search, address, &other)) {
            is_first |= i == 0 && other.run == rival_search->status.run;
            if (must_give_way(&rival_search->status, &other, is_first)) {
                shut(rival_search, (struct standing_proof){.type = STANDING_STRAY}, address);
            }
        }
    }
}

static void round_run(struct rival_search *rival_search)
{
    const struct config *config = rival_search->options.config;
    const struct replica_status *status = &rival_search->status;
    replica_status(rival_search->options.replica, &rival_search->status);
    standing_turn(&rival_search->standing, status);
    rival_search->led_against_before_id = rival_search->led_against_id;
    rival_search->led_against_id = 0;
    if (status->cluster_id != 0 && !status->removed) {
        if (is_alone(rival_search)) {
            stray_check(rival_search, config->join);
            stray_check(rival_search, config->initial_cluster);
        }
        if (!members_ask(rival_search) && !setting_ask(rival_search, config->join)) {
            (void)setting_ask(rival_search, config->initial_cluster);
        }
    }
    rival_search->is_first_round = false;
}

static void rival_search_run(void *argument)
{
    struct rival_search *rival_search = argument;
    if (rival_search->is_first_round) {
        round_run(rival_search);
    }
    while (thread_pause(&rival_search->thread, ROUND_MS)) {
        round_run(rival_search);
    }
}

static bool is_voter(const struct rival_search *rival_search)
{
    const struct replica_member *own =
        replica_member_find(&rival_search->status, replica_raft_id(rival_search->options.replica));
    return own != NULL && own->role == REPLICA_MEMBER_VOTER;
}

/* Waits until a sole voter has applied its log, or the replay stalls. After a crash, the address of
 * another member may be only there. */
static void replay_await(struct rival_search *rival_search)
{
    struct replica_status *status = &rival_search->status;
    const uint64_t last_index = status->last_log_index;
    uint64_t progress_ms = clock_now_ms();
    while (status->applied_index < last_index && clock_now_ms() - progress_ms < REPLAY_STALL_MS) {
        const uint64_t applied_before = status->applied_index;
        poll(NULL, 0, REPLAY_POLL_MS);
        replica_status(rival_search->options.replica, status);
        if (status->applied_index > applied_before) {
            progress_ms = clock_now_ms();
        }
    }
}

/* Reads the node's standing, runs a sole voter's first round, and starts the thread. */
static int search_begin(struct rival_search *rival_search, char *error_text, size_t error_text_size)
{
    const struct rival_search_options *options = &rival_search->options;
    if (standing_open(&rival_search->standing, options->replica, options->config, error_text,
                      error_text_size) != 0) {
        return -1;
    }
    replica_status(options->replica, &rival_search->status);
    if (rival_search->status.n_voters == 1 && !is_forced(rival_search)) {
        if (rival_search->status.n_members > 1 && is_voter(rival_search)) {
            replay_await(rival_search);
        }
        round_run(rival_search);
    }
    if (thread_start(&rival_search->thread, "rival search", rival_search_run, rival_search) != 0) {
        return error_text_print(error_text, error_text_size, "out of memory or threads");
    }
    return 0;
}

int rival_search_start(const struct rival_search_options *options,
                       struct rival_search **ret_rival_search, char *error_text,
                       size_t error_text_size)
{
    struct rival_search *rival_search = calloc(1, sizeof(*rival_search));
    if (rival_search == NULL) {
        return error_text_print(error_text, error_text_size, "out of memory");
    }
    rival_search->options = *options;
    rival_search->is_first_round = true;
    if (search_begin(rival_search, error_text, error_text_size) != 0) {
        free(rival_search);
        return -1;
    }
    *ret_rival_search = rival_search;
    return 0;
}

void rival_search_stop(struct rival_search *rival_search)
{
    if (rival_search != NULL) {
        thread_stop(&rival_search->thread);
        free(rival_search);
    }
}
