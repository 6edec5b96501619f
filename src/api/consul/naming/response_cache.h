/* The latest answers of this thread. After a change, all clients of a service ask the same question:
 * only the first of them walks through the catalog.
 *
 * An answer that rights have filtered serves only the same user, as long as the grants stay.
 *
 * A thread keeps 16 answers of up to 1 MiB, until it ends. All threads together keep a 16th of the memory budget
 * at most. A thread must serve one registry only. */
#ifndef TIERKV_API_CONSUL_NAMING_RESPONSE_CACHE_H
#define TIERKV_API_CONSUL_NAMING_RESPONSE_CACHE_H

#include "api/consul/naming/render.h"
#include "security/services.h"
#include "state/naming/registry.h"

struct response_cache_question {
    struct naming_registry *registry;
    struct naming_query query;
    enum render_shape shape;
    struct services_reader reader; /* Has the query's filter, if there is one */
};

/* As naming_fingerprint() and render_blob(). `catalog` and `revision` are the last that this thread has
 * read from the registry. The result is incomplete if the query's ?filter= is then exhausted (filter.h). */
uint64_t response_cache_fingerprint(const struct response_cache_question *question,
                                    const struct naming_catalog *catalog, uint64_t revision);
struct blob *response_cache_answer(const struct response_cache_question *question,
                                   const struct naming_catalog *catalog, uint64_t revision,
                                   const char *datacenter, struct account *account,
                                   size_t *ret_bytes);

#endif
