/* Revokes the cluster's copies of leases that have ended in etcd.
 *
 * While an import keeps etcd's revisions, leases do not expire in the cluster. The owner of an
 * ended lease could then renew its copy, and would believe that it still holds its lock. All of the
 * cluster's leases are copies, because it had none when the import began.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_STALE_LEASES_H
#define TIERKV_CLIENT_CLI_MIGRATE_STALE_LEASES_H

#include "client/cli/migrate/worker_pool.h"

/* Revokes each lease of the cluster that etcd no longer has, using the worker threads of `pool`.
 * Fails if etcd refuses to list its leases. But with `is_last`, which is set at the end of the
 * import, etcd is then asked about each lease separately. */
enum source_status stale_leases_end(struct worker_pool *pool, bool is_last);

#endif
