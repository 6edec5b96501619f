/* A thread that searches for a *rival*: a second cluster that has the same origin as this node's,
 * for example after a forced recovery or a restore.
 *
 * In each round, once a second, the thread requests the status of the members that this node has
 * lost contact with. It may then try the addresses in the settings. The first rival found is
 * reported to the replica.
 */
#include "node/lookout.h"

#include "base/thread.h"
#include "node/neighbour.h"

#include <stdlib.h>
#include <string.h>

#define ROUND_MS       1000
#define ASK_TIMEOUT_MS 1000
/* A member or the leader counts as missing only after this time, so that a normal election causes
 * no requests. */
#define MISSED_MS 1500

struct lookout {
    struct replica *replica;
    struct node_client *node_client;
    const struct config *config;
    struct thread thread;
    struct replica_status status; /* The replica's status at the start of the current round */
    /* Index of the member to ask first: the one at whose address a rival was last found. */
    size_t first;
};

/* Whether `other` serves a rival cluster. Its cluster ID must differ from ours. It must also either
 * have a member's name and Raft address, or report a cluster that is related to ours. The address
 * alone proves nothing, because an unrelated node may have been given it. */
static bool is_rival(const struct replica_status *status, const struct neighbour *other)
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

static bool rival_ask(struct lookout *lookout, const char *address)
{
    struct neighbour other;
    if (lookout->thread.stopping ||
        neighbour_ask(lookout->node_client, address, ASK_TIMEOUT_MS, &other) !=
            NODE_CLIENT_ANSWERED ||
        !is_rival(&lookout->status, &other)) {
        return false;
    }
    replica_rival_seen(lookout->replica, other.cluster_id, address);
    return true;
}

static bool is_leaderless(const struct replica_status *status)
{
    return status->leader_id == 0 && status->adrift_ms > MISSED_MS;
}

static bool is_missed(const struct lookout *lookout, const struct replica_member *member)
{
    const struct replica_status *status = &lookout->status;
    if (member->raft_id == replica_raft_id(lookout->replica) || *member->http_address == '\0' ||
        member->role == REPLICA_MEMBER_SPARE) {
        return false;
    }
    return status->role == REPLICA_LEADER ? !member->answers && member->last_contact_ms > MISSED_MS
                                          : is_leaderless(status);
}

static bool members_ask(struct lookout *lookout)
{
    const size_t n = lookout->status.n_members;
    for (size_t i = 0; i < n; i++) {
        const size_t at = (lookout->first + i) % n;
        const struct replica_member *member = &lookout->status.members[at];
        if (is_missed(lookout, member) && rival_ask(lookout, member->http_address)) {
            lookout->first = at;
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
static bool setting_ask(struct lookout *lookout, const char *list)
{
    char address[256];
    const bool asks = lookout->status.origin_id != 0 || is_leaderless(&lookout->status);
    while (asks && neighbour_list_next(&list, address, sizeof(address))) {
        if (!is_member_address(&lookout->status, address) && rival_ask(lookout, address)) {
            return true;
        }
    }
    return false;
}

static void lookout_run(void *argument)
{
    struct lookout *lookout = argument;
    while (thread_pause(&lookout->thread, ROUND_MS)) {
        replica_status(lookout->replica, &lookout->status);
        if (lookout->status.cluster_id != 0 && !lookout->status.wrong_data &&
            !lookout->status.removed && !members_ask(lookout) &&
            !setting_ask(lookout, lookout->config->join)) {
            (void)setting_ask(lookout, lookout->config->initial_cluster);
        }
    }
}

struct lookout *lookout_start(struct replica *replica, struct node_client *node_client,
                              const struct config *config)
{
    struct lookout *lookout = calloc(1, sizeof(*lookout));
    if (lookout == NULL) {
        return NULL;
    }
    lookout->replica = replica;
    lookout->node_client = node_client;
    lookout->config = config;
    if (thread_start(&lookout->thread, "lookout", lookout_run, lookout) != 0) {
        free(lookout);
        return NULL;
    }
    return lookout;
}

void lookout_stop(struct lookout *lookout)
{
    if (lookout != NULL) {
        thread_stop(&lookout->thread);
        free(lookout);
    }
}
