/* A per-thread cache of recent responses to catalog queries. After a change, all clients of a
 * service send the same query, and only the first one has to search the catalog.
 *
 * A response that was filtered by rights is reused only for the same user, and only while users and
 * roles are unchanged.
 *
 * Each thread caches 16 responses of up to 1 MiB, and frees them when it exits. All threads
 * together use at most 1/16 of the memory budget. A thread must use only one registry.
 */
#ifndef TIERKV_API_CONSUL_NAMING_RESPONSE_CACHE_H
#define TIERKV_API_CONSUL_NAMING_RESPONSE_CACHE_H

#include "api/consul/naming/render.h"
#include "security/services.h"
#include "state/naming/registry.h"

struct response_cache_question {
    struct naming_registry *registry;
    struct naming_query query;
    enum render_shape shape;
    /* The caller's rights; query.filter points into this, unless it is NULL. */
    struct services_reader reader;
};

/* Cached versions of naming_fingerprint() and render_blob(). `catalog` and `revision` must come
 * from this thread's latest read of the registry. The result is incomplete if filter_is_exhausted()
 * is true afterwards. */
uint64_t response_cache_fingerprint(const struct response_cache_question *question,
                                    const struct naming_catalog *catalog, uint64_t revision);
struct blob *response_cache_answer(const struct response_cache_question *question,
                                   const struct naming_catalog *catalog, uint64_t revision,
                                   const char *datacenter, struct account *account,
                                   size_t *ret_bytes);

#endif
