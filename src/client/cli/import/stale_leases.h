/* While revisions are kept, no lease of the cluster expires. So the import ends those that etcd has lost: an owner that
 * could renew one would believe that it still holds its lock. The cluster had no lease when the import began. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_STALE_LEASES_H
#define TIERKV_CLIENT_CLI_IMPORT_STALE_LEASES_H

#include "client/cli/import/crew.h"

/* If etcd does not list its leases, only `is_last` asks for each. */
enum source_status stale_leases_end(struct crew *crew, bool is_last);

#endif
