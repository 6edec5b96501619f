/* Lists the ids of all leases of etcd or of the cluster. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_LEASE_IDS_H
#define TIERKV_CLIENT_CLI_MIGRATE_LEASE_IDS_H

#include "client/cli/migrate/worker_pool.h"

/* Initialize it to zeros, and release `ids` with free(). */
struct lease_ids {
    uint64_t *ids; /* In ascending order */
    size_t n, capacity;
};

/* Replaces the list by the ids that the store has now. After a failure the list is empty. Call it
 * in a job of the worker pool; `worker` is the worker. */
enum source_status lease_ids_read(struct lease_ids *list, struct worker_pool_worker *worker,
                                  enum worker_side side);
bool lease_ids_contain(const struct lease_ids *list, uint64_t id);
/* Compares two ids, for qsort() and bsearch(). It also works for structs that begin with an id. */
int lease_ids_compare(const void *a, const void *b);

#endif
