/* Asks another node for its status over HTTP, and parses lists of addresses. Any thread may call
 * these functions. */
#include "node/joining/remote_status.h"

#include "base/cluster_version_table.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint64_t status_hex_get(const json_t *status, const char *name)
{
    const char *text = json_string_value(json_object_get(status, name));
    return text != NULL ? strtoull(text, NULL, 16) : 0;
}

static void status_text_get(const json_t *status, const char *name, char *ret_text, size_t size)
{
    const char *text = json_string_value(json_object_get(status, name));
    snprintf(ret_text, size, "%s", text != NULL ? text : "");
}

static uint64_t tiers_number_get(const json_t *status, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(json_object_get(status, "tiers"), name));
}

static bool is_too_old(const json_t *status)
{
    char release[32];
    status_text_get(status, "version", release, sizeof(release));
    return cluster_version_of_release(release) < CLUSTER_VERSION_NOW &&
           json_integer_value(json_object_get(status, "cluster_version")) < CLUSTER_VERSION_OLDEST;
}

/* Reads a status, which may be NULL, and frees it. */
static bool status_take(json_t *status, struct remote_status *ret_neighbour)
{
    const char *name = json_string_value(json_object_get(status, "id"));
    const bool valid = name != NULL && json_object_get(status, "incarnation") != NULL;
    if (valid) {
        *ret_neighbour =
            (struct remote_status){.incarnation = status_hex_get(status, "incarnation"),
                                   .cluster_id = status_hex_get(status, "cluster_id"),
                                   .run = status_hex_get(status, "run"),
                                   .empty = json_is_true(json_object_get(status, "empty"))};
        ret_neighbour->joins_as_observer =
            json_is_true(json_object_get(status, "joins_as_observer"));
        ret_neighbour->awaits_restore = json_is_true(json_object_get(status, "awaits_restore"));
        ret_neighbour->has_leader = json_string_length(json_object_get(status, "leader")) > 0;
        ret_neighbour->n_members = (size_t)json_integer_value(json_object_get(status, "members"));
        ret_neighbour->is_too_old = is_too_old(status);
        ret_neighbour->warm_bytes = tiers_number_get(status, "warm_stored_bytes");
        ret_neighbour->cold_bytes = tiers_number_get(status, "cold_live_bytes");
        char reason[32];
        status_text_get(json_object_get(status, "not_ready"), "reason", reason, sizeof(reason));
        ret_neighbour->wrong_data = strcmp(reason, "wrong_data") == 0;
        ret_neighbour->in_wrong_cluster = strcmp(reason, "wrong_cluster") == 0;
        ret_neighbour->origin_id = status_hex_get(status, "origin_id");
        ret_neighbour->rival_id =
            status_hex_get(json_object_get(status, "other_cluster"), "cluster_id");
        snprintf(ret_neighbour->name, sizeof(ret_neighbour->name), "%s", name);
        status_text_get(status, "raft_address", ret_neighbour->raft_address,
                        sizeof(ret_neighbour->raft_address));
        status_text_get(status, "founder", ret_neighbour->founder, sizeof(ret_neighbour->founder));
    }
    json_decref(status);
    return valid;
}

enum node_client_result remote_status_ask(struct node_client *node_client, const char *address,
                                          uint32_t timeout_ms, struct remote_status *ret_neighbour)
{
    json_t *status;
    const enum node_client_result result =
        node_client_ask(node_client, address, timeout_ms, "/status", NULL, &status);
    return result == NODE_CLIENT_ANSWERED && !status_take(status, ret_neighbour)
               ? NODE_CLIENT_SILENCE
               : result;
}

static uint64_t header_id_get(const json_t *answer, const char *name)
{
    const char *text = json_string_value(json_object_get(json_object_get(answer, "header"), name));
    return text != NULL ? strtoull(text, NULL, 10) : 0;
}

bool remote_status_ask_identity(struct node_client *node_client, const char *address,
                                uint32_t timeout_ms, struct remote_status *ret_neighbour)
{
    json_t *status;
    (void)node_client_ask(node_client, address, timeout_ms, "/status/identity", NULL, &status);
    return status_take(status, ret_neighbour);
}

bool remote_status_ask_ids(struct node_client *node_client, const char *address,
                           uint32_t timeout_ms, uint64_t *ret_cluster_id, uint64_t *ret_raft_id)
{
    json_t *list;
    if (node_client_ask(node_client, address, timeout_ms, "/v3/cluster/member/list", "{}", &list) !=
        NODE_CLIENT_ANSWERED) {
        return false;
    }
    *ret_cluster_id = header_id_get(list, "cluster_id");
    *ret_raft_id = header_id_get(list, "member_id");
    json_decref(list);
    return true;
}

bool remote_status_list_next(const char **list, char *ret_address, size_t size)
{
    const char *at = *list + strspn(*list, ", ");
    const size_t length = strcspn(at, ", ");
    if (length == 0 || length >= size) {
        return false;
    }
    memcpy(ret_address, at, length);
    ret_address[length] = '\0';
    *list = at + length;
    return true;
}

bool remote_status_list_has(const char *list, const char *address)
{
    char listed[256];
    while (list != NULL && remote_status_list_next(&list, listed, sizeof(listed))) {
        if (strcmp(listed, address) == 0) {
            return true;
        }
    }
    return false;
}
