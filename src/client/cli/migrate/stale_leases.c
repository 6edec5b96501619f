/* Revokes the cluster's copies of leases that have ended in etcd. This is needed during an import
 * that preserves etcd's revision numbers, because leases do not expire in the cluster during such
 * an import.
 *
 * It lists the leases of both stores. An etcd member's list may be out of date, so each lease that
 * is missing there is queried individually before its copy is revoked.
 */
#include "client/cli/migrate/stale_leases.h"

#include "client/cli/migrate/lease_ids.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>

struct list {
    enum worker_side side;
    struct lease_ids leases;
};

static enum source_status list_read(struct worker_pool_worker *worker, void *context, size_t)
{
    struct list *list = context;
    return lease_ids_read(&list->leases, worker, list->side);
}

static enum source_status lease_end_if_lost(struct worker_pool_worker *worker, void *context,
                                            size_t i)
{
    const struct lease_ids *doubted = context;
    json_t *found = NULL, *ended = NULL;
    char body[40];
    snprintf(body, sizeof(body), "{\"ID\":\"%" PRId64 "\"}", (int64_t)doubted->ids[i]);
    enum source_status status =
        worker_pool_ask(worker, WORKER_SIDE_ETCD, "kv/lease/timetolive", body, &found);
    if (status == SOURCE_OK && row_number(found, "ID") == doubted->ids[i] &&
        row_number(found, "grantedTTL") == 0) {
        status = worker_pool_ask(worker, WORKER_SIDE_CLUSTER, "kv/lease/revoke", body, &ended);
        if (status != SOURCE_OK && worker_pool_says(worker, "lease not found")) {
            status = SOURCE_OK;
        }
    }
    json_decref(found);
    json_decref(ended);
    return status;
}

enum source_status stale_leases_end(struct worker_pool *pool, bool is_last)
{
    struct list here = {.side = WORKER_SIDE_CLUSTER}, there = {.side = WORKER_SIDE_ETCD};
    enum source_status status = worker_pool_run(pool, 1, list_read, &here);
    if (status != SOURCE_OK) {
        goto done;
    }
    if (here.leases.n > 0) {
        status = worker_pool_run(pool, 1, list_read, &there);
        const bool queries_each = status == SOURCE_REFUSED && is_last;
        if (status != SOURCE_OK && !queries_each) {
            goto done;
        }
    }
    size_t n = 0;
    for (size_t i = 0; i < here.leases.n; i++) {
        if (!lease_ids_contain(&there.leases, here.leases.ids[i])) {
            here.leases.ids[n++] = here.leases.ids[i];
        }
    }
    status = worker_pool_run(pool, n, lease_end_if_lost, &here.leases);
done:
    free(here.leases.ids);
    free(there.leases.ids);
    return status;
}
