/* Checks whether a caller may make a change to the service catalog. The change is a list of steps
 * in a struct builder.
 *
 * This node tries the steps on a copy of its catalog, and checks the right on each service that
 * they affect. The catalog may change before the steps are applied. So a final step lists the
 * checked services, and the command is refused if it affects any other. Runs on the event loop's
 * thread.
 *
 * builder.h defines the terms.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_ACCESS_CHECK_H
#define TIERKV_API_CONSUL_CATALOG_ACCESS_CHECK_H

#include "api/consul/catalog/builder.h"
#include "security/services.h"

struct access_check {
    /* Inputs, set by the caller */
    const struct grants *grants;
    const struct grants_identity *identity;
    const struct replica *replica;
    const char *agent; /* The name of the client's own node in the catalog */
    /* Output after a refusal: the services on which the identity lacks GRANTS_RIGHT_WRITE */
    struct grants_scope lacking;
    char name[CATALOG_ID_BYTES_MAX];
};

/* Returns false if the identity lacks a right for the builder's steps. Otherwise appends the final
 * step that lists the checked services, or sets the builder's error if out of memory. */
bool access_check_steps(struct access_check *access, const struct catalog *catalog,
                        struct builder *builder);
/* Checks the steps that bind a session to health checks. Returns the index of the first step whose
 * health check the identity may not read, or SIZE_MAX if there is none. */
size_t access_check_session(const struct access_check *access, const struct catalog *catalog,
                            const struct builder *builder);

#endif
