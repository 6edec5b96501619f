/* The DNS server of this node, and the names that it knows. The main thread opens and closes it. */
#ifndef TIERKV_NODE_DNS_SERVICE_H
#define TIERKV_NODE_DNS_SERVICE_H

#include "cluster/replica/replica.h"
#include "front/dns/names.h"
#include "node/dns_catalog.h"
#include "state/catalog/registry.h"
#include "state/grants/grants.h"

#include <stddef.h>

/* A zeroed struct is a closed service. */
struct dns_service {
    /* HOST:PORT, with port 0 replaced by the chosen port. The same address is used again if the
     * service is closed and reopened. */
    char listen[300];
    struct dns_names names;
    struct replica *replica; /* NULL while the service is closed */
    struct catalog_listener listener;
    bool trusts_all; /* While no users exist, also trust queries from other machines */
    struct dns_server *server;
    /* While the DNS server runs, only its thread uses the fields below. */
    bool caught_up, is_shut;
    uint64_t status_version; /* Of the replica's status from which these two come */
    struct dns_catalog index;
    struct grants *grants;
};

/* Starts the DNS server on `listen` (HOST:PORT), or does nothing if `listen` is empty. The
 * arguments must stay valid until the service is closed. Returns 0, or -1 with error_text. */
int dns_service_open(struct dns_service *service, const char *listen, const char *datacenter,
                     struct replica *replica, bool trusts_all, char *error_text,
                     size_t error_text_size);
void dns_service_close(struct dns_service *service);

#endif
