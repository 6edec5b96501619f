/* The DNS server of this node, and the names that it knows. The main thread opens and closes it. */
#ifndef TIERKV_NODE_DNS_SERVICE_H
#define TIERKV_NODE_DNS_SERVICE_H

#include "cluster/replica/replica.h"
#include "front/dns/names.h"
#include "state/grants/grants.h"
#include "state/naming/catalog.h"

#include <stddef.h>

/* All zeros: closed. */
struct dns_service {
    /* With the port that was chosen if it was 0. It is kept when the node starts again */
    char listen[300];
    struct dns_names names;
    struct replica *replica;
    bool trusts_all; /* Until there are users, other machines may ask, too */
    struct dns_server *server;
    /* The server's thread */
    bool caught_up;
    struct naming_catalog catalog; /* Of the last look-up */
    struct grants *grants;
};

/* `listen` is HOST:PORT, or empty: then nothing happens. All arguments stay until the service is
 * closed. Returns 0, or -1 with one sentence. */
int dns_service_open(struct dns_service *service, const char *listen, const char *datacenter,
                     struct replica *replica, bool trusts_all, char *error_text,
                     size_t error_text_size);
void dns_service_close(struct dns_service *service);

#endif
