/* A per-thread cache of recent responses to catalog queries. After a change, all clients of a
 * service send the same query, and only the first one has to search the catalog.
 *
 * A response that was filtered by rights is reused only for the same user, and only while users and
 * roles are unchanged.
 *
 * Each thread caches 16 responses of up to 1 MiB, and frees them when it exits. All threads
 * together use at most 1/16 of the memory budget. A thread must use only one registry.
 *
 * The registry (struct catalog_registry) holds this node's copy of the service catalog.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_RESPONSE_CACHE_H
#define TIERKV_API_CONSUL_CATALOG_RESPONSE_CACHE_H

#include "api/consul/catalog/render.h"
#include "security/services.h"
#include "state/catalog/registry.h"

struct response_cache_question {
    struct catalog_registry *registry;
    struct catalog_query query;
    enum render_shape shape;
    /* The user whose read rights filter the result. query.filter is NULL, or points into this
     * field. */
    struct services_reader reader;
};

/* Cached versions of catalog_fingerprint(), which hashes a query's result, and render_blob(), which
 * encodes it as JSON. `catalog` and `revision` must come from this thread's latest read of the
 * registry. The result is incomplete if ?filter has exceeded its work limit: check
 * filter_is_exhausted() afterwards. */
uint64_t response_cache_fingerprint(const struct response_cache_question *question,
                                    const struct catalog *catalog, uint64_t revision);
struct blob *response_cache_answer(const struct response_cache_question *question,
                                   const struct catalog *catalog, uint64_t revision,
                                   const char *datacenter, struct budget_account *account,
                                   size_t *ret_bytes);

#endif
