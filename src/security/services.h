/* Rights on services, for Consul's API and for DNS. Pure; any thread.
 *
 * Names of services are equal whatever their case. So a grant is compared with the name in lower case. */
#ifndef TIERKV_SECURITY_SERVICES_H
#define TIERKV_SECURITY_SERVICES_H

#include "state/grants/authorize.h"
#include "state/naming/query.h"

#define SERVICES_ALL  ((struct scope){.shape = SCOPE_RANGE, .space = GRANT_SERVICES})
#define SERVICES_SOME ((struct scope){.shape = SCOPE_SOME, .space = GRANT_SERVICES})

/* The scope points into `lower`. A name that no service can have is cut. */
struct scope services_scope(const char *name, char lower[static NAMING_ID_BYTES_MAX]);

/* Both pointers are borrowed. */
struct services_reader {
    struct naming_filter filter; /* First */
    const struct grants *grants;
    const struct client_identity *identity;
};

/* The filter for a query of this identity, which lies in *ret_reader. NULL: the identity may read the whole
 * answer. */
const struct naming_filter *services_filter(const struct grants *grants,
                                            const struct client_identity *identity,
                                            const struct naming_query *query,
                                            struct services_reader *ret_reader);

#endif
