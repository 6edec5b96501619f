/* See standing.h. Runs on the joiner's thread. */
#include "node/standing.h"

#include "node/neighbour.h"
#include "tierkv/client.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ASK_TIMEOUT_MS 1000

/* Only the leader's list is up to date, and only it reports the progress of each member. */
static void members_read(const char *text, const char *name, struct standing *standing)
{
    json_t *root = json_loads(text, 0, NULL);
    const json_t *list = json_object_get(root, "members");
    standing->type = STANDING_NONE;
    bool from_leader = false;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *member = json_array_get(list, i);
        const char *id = json_string_value(json_object_get(member, "id"));
        const char *address = json_string_value(json_object_get(member, "httpAddr"));
        if (address == NULL || id == NULL) {
            continue;
        }
        if (strcmp(id, name) == 0) {
            standing->type = STANDING_MEMBER;
            snprintf(standing->address, sizeof(standing->address), "%s", address);
        }
        if (json_is_true(json_object_get(member, "leader"))) {
            snprintf(standing->leader, sizeof(standing->leader), "%s", address);
        }
        from_leader = from_leader || json_object_get(member, "matchIndex") != NULL;
    }
    json_decref(root);
    if (!from_leader) {
        standing->type = STANDING_UNKNOWN;
    }
}

/* How far this node trusts the answer from an address. */
enum trust {
    TRUST_NONE,
    /* An old release that does not name its cluster. Its list of members may help this node, which
     * also recognises itself by its incarnation. But it must not make this node give up. */
    TRUST_GOOD_NEWS,
    TRUST_FULL
};

static enum trust trust_find(const struct standing_options *options, const char *address,
                             struct standing *standing)
{
    struct neighbour neighbour;
    const enum asker_result result =
        neighbour_ask(options->asker, address, ASK_TIMEOUT_MS, &neighbour);
    standing->barred |= result == ASKER_BARRED;
    if (result != ASKER_ANSWERED) {
        return TRUST_NONE;
    }
    if (neighbour.cluster_id == 0) {
        return neighbour.run == 0 ? TRUST_GOOD_NEWS : TRUST_NONE;
    }
    if (neighbour.cluster_id == options->cluster_id) {
        return TRUST_FULL;
    }
    if (*standing->stranger == '\0') {
        snprintf(standing->stranger, sizeof(standing->stranger), "%s", address);
    }
    return TRUST_NONE;
}

/* Leaves the standing unknown unless a leader of the node's own cluster answers at that address. */
static void node_ask(const struct standing_options *options, const char *address,
                     struct standing *standing)
{
    *standing->leader = '\0';
    const enum trust trust = trust_find(options, address, standing);
    struct tierkv_client *client;
    if (trust == TRUST_NONE ||
        asker_client_open(options->asker, address, ASK_TIMEOUT_MS, &client) != 0) {
        return;
    }
    char *text = NULL;
    if (tierkv_members(client, &text) == 0) {
        members_read(text, options->name, standing);
    }
    if (standing->type == STANDING_NONE && trust == TRUST_GOOD_NEWS) {
        standing->type = STANDING_UNKNOWN;
    }
    if (standing->type != STANDING_UNKNOWN) {
        snprintf(standing->leader, sizeof(standing->leader), "%s", address);
    }
    free(text);
    tierkv_client_close(client);
}

void standing_find(const struct standing_options *options, struct standing *ret_standing)
{
    const char *list = options->endpoints;
    *ret_standing = (struct standing){.type = STANDING_UNKNOWN};
    char address[256];
    while (options->cluster_id != 0 && ret_standing->type == STANDING_UNKNOWN &&
           !options->stopping(options->context) &&
           neighbour_list_next(&list, address, sizeof(address))) {
        node_ask(options, address, ret_standing);
        if (ret_standing->type == STANDING_UNKNOWN && *ret_standing->leader != '\0') {
            memcpy(address, ret_standing->leader, sizeof(address));
            node_ask(options, address, ret_standing);
        }
    }
    if (ret_standing->type != STANDING_MEMBER) {
        *ret_standing->address = '\0';
    }
    if (ret_standing->type == STANDING_UNKNOWN) {
        *ret_standing->leader = '\0';
    }
}
