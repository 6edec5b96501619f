/* Leases of the source's keys. Each gets one in the cluster with the same id and time, so that its owner can
 * renew it there after the move. The import renews it as long as the source has it. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_LEASES_H
#define TIERKV_CLIENT_CLI_IMPORT_LEASES_H

#include "client/cli/import/source.h"

struct lease {
    uint64_t id;
    bool is_new; /* This import has made it */
    uint64_t ttl_ms;
    uint64_t due_ms; /* When it is renewed */
};

struct leases {
    struct lease *list; /* By id */
    size_t n, capacity;
    uint64_t due_ms; /* Of the first */
};

enum lease_finding {
    LEASE_OVER, /* The source has it no longer, and its keys neither */
    LEASE_NEW,  /* The cluster lacked it, and so its keys, whatever it has shown before */
    LEASE_KEPT,
};

/* Makes sure that the cluster has the lease. SOURCE_AGAIN also if the cluster does not answer. */
enum source_status leases_take(struct leases *leases, struct tierkv_client *client,
                               struct source *source, uint64_t id, enum lease_finding *ret_finding);
/* Renews those that are due. SOURCE_ANEW: the cluster has lost one, and so its keys. */
enum source_status leases_renew(struct leases *leases, struct tierkv_client *client,
                                struct source *source);
void leases_close(struct leases *leases);

#endif
