/* Chooses the catalog node for requests to /v1/agent/. TierKV has no Consul agents, so the node is
 * named after the client's address. */
#include "api/consul/catalog/agent.h"

#include "runtime/address.h"
#include "runtime/networks.h"
#include "runtime/source.h"
#include "state/catalog/registry.h"

#include <strings.h>

const char *catalog_client_address(h2o_req_t *req)
{
    struct sockaddr_storage peer = {0};
    char *text = h2o_mem_alloc_pool(&req->pool, SOURCE_TEXT_BYTES);

    req->conn->callbacks->get_peername(req->conn, (struct sockaddr *)&peer);
    if (peer.ss_family != AF_INET && peer.ss_family != AF_INET6) {
        return ""; /* The client has disconnected. The empty name matches no node */
    }
    const struct source source = source_of_address((struct sockaddr *)&peer);
    source_text(&source, text);
    return text;
}

/* Whether the catalog has a client's node with this address as its name. Release 0.2 named the node
 * of a local client by its loopback address, and such clients must still find their registrations.
 */
static bool has_registered(const struct loop *loop, const char *address)
{
    struct catalog catalog = {0};
    if (loop->server->options.catalog != NULL) {
        catalog_registry_read(loop->server->options.catalog, &catalog);
    }
    const struct catalog_item *node = catalog_find(&catalog, CATALOG_NODES, address, NULL);
    const bool found = node != NULL && (node->flags & CATALOG_OF_AGENT) != 0;
    catalog_free(&catalog);
    return found;
}

const char *catalog_agent(h2o_req_t *req, const struct loop *loop)
{
    const char *address = catalog_client_address(req);
    struct replica_status status;
    struct address here;
    if (!networks_contain(NETWORKS_LOCALHOST, address) || has_registered(loop, address)) {
        return address;
    }
    replica_status(loop->server->options.replica, &status);
    if (!address_parse(status.raft_address, &here) || networks_is_loopback(here.host)) {
        return address;
    }
    return h2o_strdup(&req->pool, here.host, SIZE_MAX).base;
}

bool catalog_may_be_agent(const struct replica *replica, const char *node)
{
    struct replica_status status = {0};
    struct address member;
    if (replica != NULL) {
        replica_status(replica, &status);
    }
    for (size_t i = 0; i < status.n_members; i++) {
        if (address_parse(status.members[i].raft_address, &member) &&
            strcasecmp(member.host, node) == 0) {
            return true;
        }
    }
    return networks_contain("0.0.0.0/0,::/0", node);
}
