/* See neighbour.h. Any thread. */
#include "node/neighbour.h"

#include "base/address.h"
#include "tierkv/client.h"

#include <jansson.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LISTENS_SECONDS 1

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

static bool status_parse(const char *text, struct neighbour *ret_neighbour)
{
    json_t *status = json_loads(text, 0, NULL);
    const char *name = json_string_value(json_object_get(status, "id"));
    const bool valid = name != NULL && json_object_get(status, "incarnation") != NULL;
    if (valid) {
        *ret_neighbour =
            (struct neighbour){.incarnation = status_hex_get(status, "incarnation"),
                               .cluster_id = status_hex_get(status, "cluster_id"),
                               .run = status_hex_get(status, "run"),
                               .empty = json_is_true(json_object_get(status, "empty"))};
        snprintf(ret_neighbour->name, sizeof(ret_neighbour->name), "%s", name);
        status_text_get(status, "raft_address", ret_neighbour->raft_address,
                        sizeof(ret_neighbour->raft_address));
        status_text_get(status, "founder", ret_neighbour->founder, sizeof(ret_neighbour->founder));
    }
    json_decref(status);
    return valid;
}

enum node_client_result neighbour_ask(struct node_client *node_client, const char *address,
                                      uint32_t timeout_ms, struct neighbour *ret_neighbour)
{
    struct tierkv_client *client;
    if (node_client_open(node_client, address, timeout_ms, &client) != 0) {
        return NODE_CLIENT_SILENCE;
    }
    char *text = NULL;
    enum node_client_result result =
        node_client_judge(node_client, address, client, tierkv_status(client, &text));
    if (result == NODE_CLIENT_ANSWERED && !status_parse(text, ret_neighbour)) {
        result = NODE_CLIENT_SILENCE;
    }
    free(text);
    tierkv_client_close(client);
    return result;
}

static bool connection_is_kept(const struct addrinfo *address)
{
    const struct timeval timeout = {.tv_sec = LISTENS_SECONDS};
    struct pollfd closed = {.fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0),
                            .events = POLLIN};
    if (closed.fd < 0) {
        return false;
    }
    setsockopt(closed.fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    const bool is_kept = connect(closed.fd, address->ai_addr, address->ai_addrlen) == 0 &&
                         poll(&closed, 1, LISTENS_SECONDS * 1000) <= 0;
    close(closed.fd);
    return is_kept;
}

bool neighbour_listens(const char *raft_address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    struct address address;
    if (!address_parse(raft_address, &address) ||
        getaddrinfo(address.host, strrchr(raft_address, ':') + 1, &hints, &found) != 0) {
        return false;
    }
    bool listens = false;
    for (const struct addrinfo *at = found; at != NULL && !listens; at = at->ai_next) {
        listens = connection_is_kept(at);
    }
    freeaddrinfo(found);
    return listens;
}

bool neighbour_list_next(const char **list, char *ret_address, size_t size)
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

bool neighbour_list_has(const char *list, const char *address)
{
    char listed[256];
    while (list != NULL && neighbour_list_next(&list, listed, sizeof(listed))) {
        if (strcmp(listed, address) == 0) {
            return true;
        }
    }
    return false;
}
