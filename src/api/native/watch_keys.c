/* Builds the set of a watch's keys in the request's pool. The set and the request's body are
 * charged to the memory budget until the request ends. Runs on the loop's thread. */
#include "api/native/watch_keys.h"

#include "core/watch/hub.h"
#include "front/http/intake.h"
#include "front/http/respond.h"
#include "front/loop/room.h"

#include <string.h>

struct charge {
    struct front_server *server;
    size_t bytes;
};

static void charge_disposed(void *pointer)
{
    const struct charge *charge = pointer;

    room_give(charge->server, charge->bytes);
}

/* Charges `bytes` to the budget until the request ends. Returns false if there is no room. */
static bool charge_take(h2o_req_t *req, struct front_server *server, size_t bytes)
{
    if (!room_take(server, bytes)) {
        return false;
    }
    struct charge *charge = h2o_mem_alloc_shared(&req->pool, sizeof(*charge), charge_disposed);
    *charge = (struct charge){server, bytes};
    return true;
}

/* Returns the size of both bounds of a range that begins at `name`. */
static size_t bounds_bytes(struct parameter_text name)
{
    return 2 * name.n + 1;
}

static const struct range_set *set_new(h2o_req_t *req, const struct parameter_text *names, size_t n,
                                       bool are_prefixes)
{
    struct range_set *set = h2o_mem_alloc_pool(&req->pool, sizeof(*set));
    struct range_keys *ranges = h2o_mem_alloc_pool(&req->pool, n * sizeof(*ranges));

    for (size_t i = 0; i < n; i++) {
        const size_t length = names[i].n;
        unsigned char *from = h2o_mem_alloc_pool(&req->pool, bounds_bytes(names[i]));
        unsigned char *to = mempcpy(from, names[i].bytes, length);
        const size_t to_len = are_prefixes
                                  ? range_prefix_end(from, length, to)
                                  : range_key_end(from, length, TIERS_LONG_KEY_BYTES_MAX, to);
        ranges[i] = (struct range_keys){from, to, length, to_len};
    }
    *set = range_set_make(ranges, n);
    return set;
}

const struct range_set *watch_keys_new(h2o_req_t *req, struct loop *loop,
                                       const struct parameter_text *names, size_t n,
                                       bool are_prefixes)
{
    /* The usual charge of an open request covers one name, and no body. */
    if (n == 1 && req->entity.len == 0) {
        return set_new(req, names, n, are_prefixes);
    }
    size_t bytes = req->entity.len;
    for (size_t i = 0; i < n; i++) {
        bytes += sizeof(struct range_keys) + sizeof(struct hub_part) + bounds_bytes(names[i]);
    }
    intake_release(req);
    if (!charge_take(req, loop->server, bytes)) {
        respond_no_room(req, loop);
        return NULL;
    }
    return set_new(req, names, n, are_prefixes);
}
