/* Builds the set of a watch's keys in the request's pool. The set is charged to the memory
 * budget until the request ends. Runs on the loop's thread. */
#include "api/native/watch/watch_keys.h"

#include "core/watch/hub.h"
#include "front/http/waiter.h"

#include <string.h>

/* Returns the size of both bounds of a range that begins at `name`. */
static size_t bounds_bytes(struct parameter_text name)
{
    return 2 * name.n + 1;
}

const struct range_set *watch_keys_new(h2o_req_t *req, struct loop *loop,
                                       const struct parameter_text *names, size_t n,
                                       bool are_prefixes)
{
    struct range_set *set = h2o_mem_alloc_pool(&req->pool, sizeof(*set));
    struct range_keys *ranges = h2o_mem_alloc_pool(&req->pool, n * sizeof(*ranges));
    size_t bytes = n * (sizeof(*ranges) + sizeof(struct hub_part));

    for (size_t i = 0; i < n; i++) {
        const size_t length = names[i].n;
        unsigned char *from = h2o_mem_alloc_pool(&req->pool, bounds_bytes(names[i]));
        unsigned char *to = mempcpy(from, names[i].bytes, length);
        const size_t to_len = are_prefixes
                                  ? range_prefix_end(from, length, to)
                                  : range_key_end(from, length, TIERS_LONG_KEY_BYTES_MAX, to);
        ranges[i] = (struct range_keys){from, to, length, to_len};
        bytes += bounds_bytes(names[i]);
    }
    waiter_hold(req, loop, bytes);
    *set = range_set_make(ranges, n);
    return set;
}
