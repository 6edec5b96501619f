/* Filters the service catalog by the caller's rights. */
#include "security/services.h"

#include "base/container.h"

#include <ctype.h>
#include <string.h>

struct grants_scope services_scope(const char *name, char lower[static CATALOG_ID_BYTES_MAX])
{
    const size_t n = strnlen(name, CATALOG_ID_BYTES_MAX);
    for (size_t i = 0; i < n; i++) {
        lower[i] = (char)tolower((unsigned char)name[i]);
    }
    return grants_scope_service(lower, n);
}

static bool may_read(const struct services_reader *reader, struct grants_scope scope)
{
    return authorize(reader->grants, reader->identity, GRANTS_RIGHT_READ, scope) ==
           GRANTS_VERDICT_ALLOWED;
}

static bool shows(const struct catalog_filter *filter, const char *service)
{
    char lower[CATALOG_ID_BYTES_MAX];
    return may_read(container_of(filter, struct services_reader, filter),
                    service != NULL ? services_scope(service, lower) : SERVICES_SOME);
}

const struct catalog_filter *services_filter(const struct grants *grants,
                                             const struct grants_identity *identity,
                                             const struct catalog_query *query,
                                             struct services_reader *ret_reader)
{
    *ret_reader = (struct services_reader){{shows}, grants, identity};
    return may_read(ret_reader, SERVICES_ALL) ||
                   (catalog_is_of_one_service(query) && shows(&ret_reader->filter, query->name))
               ? NULL
               : &ret_reader->filter;
}
