/* Finds the leader of this node's cluster, and looks this node up in the leader's member list. All
 * requests block the calling thread. */
#include "node/joining/membership_probe.h"

#include "node/joining/remote_status.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define ASK_TIMEOUT_MS 1000

/* Searches a member list for the leader and for the member `name`. The membership
 * stays unknown unless the list comes from the leader, because other lists may be outdated. Only
 * the leader's list has the field matchIndex. */
static void members_read(const json_t *root, const char *name, struct membership *membership)
{
    const json_t *list = json_object_get(root, "members");
    membership->type = MEMBERSHIP_NONE;
    bool from_leader = false;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *member = json_array_get(list, i);
        const char *id = json_string_value(json_object_get(member, "id"));
        const char *address = json_string_value(json_object_get(member, "httpAddr"));
        if (address == NULL || id == NULL) {
            continue;
        }
        if (strcmp(id, name) == 0) {
            membership->type = MEMBERSHIP_MEMBER;
            snprintf(membership->address, sizeof(membership->address), "%s", address);
            const char *raft_address = json_string_value(json_object_get(member, "raftAddr"));
            snprintf(membership->raft_address, sizeof(membership->raft_address), "%s",
                     raft_address != NULL ? raft_address : "");
        }
        if (json_is_true(json_object_get(member, "leader"))) {
            snprintf(membership->leader, sizeof(membership->leader), "%s", address);
        }
        from_leader = from_leader || json_object_get(member, "matchIndex") != NULL;
    }
    if (!from_leader) {
        membership->type = MEMBERSHIP_UNKNOWN;
    }
}

/* Asks the node at `address` whether it belongs to this node's cluster. */
static bool is_of_own_cluster(const struct membership_probe_options *options, const char *address,
                              struct membership *membership)
{
    struct remote_status neighbour;
    const enum node_client_result result =
        remote_status_ask(options->node_client, address, ASK_TIMEOUT_MS, &neighbour);
    membership->barred |= result == NODE_CLIENT_BARRED;
    if (result != NODE_CLIENT_ANSWERED || neighbour.cluster_id == 0) {
        return false;
    }
    if (neighbour.cluster_id == options->cluster_id) {
        return true;
    }
    if (*membership->stranger == '\0') {
        snprintf(membership->stranger, sizeof(membership->stranger), "%s", address);
    }
    return false;
}

/* Asks the node at `address` for its member list. The membership stays unknown unless that node
 * leads this node's own cluster. A follower's answer still sets membership->leader. */
static void node_ask(const struct membership_probe_options *options, const char *address,
                     struct membership *membership)
{
    *membership->leader = '\0';
    json_t *members;
    if (!is_of_own_cluster(options, address, membership) ||
        node_client_ask(options->node_client, address, ASK_TIMEOUT_MS, "/members", NULL,
                        &members) != NODE_CLIENT_ANSWERED) {
        return;
    }
    members_read(members, options->name, membership);
    json_decref(members);
    if (membership->type != MEMBERSHIP_UNKNOWN) {
        snprintf(membership->leader, sizeof(membership->leader), "%s", address);
    }
}

void membership_probe(const struct membership_probe_options *options,
                      struct membership *ret_membership)
{
    const char *list = options->endpoints;
    *ret_membership = (struct membership){.type = MEMBERSHIP_UNKNOWN};
    char address[256];
    while (options->cluster_id != 0 && ret_membership->type == MEMBERSHIP_UNKNOWN &&
           (options->stopping == NULL || !*options->stopping) &&
           remote_status_list_next(&list, address, sizeof(address))) {
        node_ask(options, address, ret_membership);
        if (ret_membership->type == MEMBERSHIP_UNKNOWN && *ret_membership->leader != '\0') {
            memcpy(address, ret_membership->leader, sizeof(address));
            node_ask(options, address, ret_membership);
        }
    }
    if (ret_membership->type != MEMBERSHIP_MEMBER) {
        *ret_membership->address = *ret_membership->raft_address = '\0';
    }
    if (ret_membership->type == MEMBERSHIP_UNKNOWN) {
        *ret_membership->leader = '\0';
    }
}
