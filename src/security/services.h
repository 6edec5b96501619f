/* Access rights on the services of the catalog, for Consul's API and for DNS. The functions do no
 * I/O, and any thread may call them.
 *
 * Service names are case-insensitive, so rights are checked against the name in lower case.
 */
#ifndef TIERKV_SECURITY_SERVICES_H
#define TIERKV_SECURITY_SERVICES_H

#include "state/catalog/query.h"
#include "state/grants/authorize.h"

#define SERVICES_ALL  ((struct grants_scope){.shape = GRANTS_SCOPE_RANGE, .space = GRANT_SERVICES})
#define SERVICES_SOME ((struct grants_scope){.shape = GRANTS_SCOPE_SOME, .space = GRANT_SERVICES})

/* Returns the scope for a check of rights on one service. The scope points into `lower`, which gets
 * the name in lower case. A name that is too long for any service is truncated. */
struct grants_scope services_scope(const char *name, char lower[static CATALOG_ID_BYTES_MAX]);

/* A filter that shows only the services that `identity` may read. It owns neither pointer. */
struct services_reader {
    struct catalog_filter filter;
    const struct grants *grants;
    const struct grants_identity *identity;
};

/* Returns the filter to apply to this identity's query; it is stored in *ret_reader. Returns NULL
 * if the identity may read the whole result. */
const struct catalog_filter *services_filter(const struct grants *grants,
                                             const struct grants_identity *identity,
                                             const struct catalog_query *query,
                                             struct services_reader *ret_reader);

#endif
