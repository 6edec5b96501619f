/* See spectator.h. */
#include "front/http/spectator.h"

#include "base/clock.h"
#include "front/loop/caller.h"

/* In the request's pool. */
struct listed {
    struct audience *audience;
    struct seat *seat;
    runner_done *done;
};

const char *spectator_client(h2o_req_t *req)
{
    ssize_t at = h2o_find_header_by_str(&req->headers, H2O_STRLIT("tierkv-client"), -1);

    if (at == -1 && (at = h2o_find_header(&req->headers, H2O_TOKEN_USER_AGENT, -1)) == -1) {
        return "";
    }
    const size_t most = AUDIENCE_CLIENT_ROOM - 1;
    const h2o_iovec_t name = req->headers.entries[at].value;
    return h2o_strdup(&req->pool, name.base, name.len < most ? name.len : most).base;
}

static void listed_disposed(void *pointer)
{
    const struct listed *listed = pointer;

    audience_leave(listed->audience, listed->seat, 0);
}

/* The seat is vacant before the answer leaves, so that the client's next poll finds it. */
static void wait_done(struct runner *runner)
{
    struct listed *listed = runner->request->own;

    seat_sent(listed->seat, runner->call.revision);
    audience_leave(listed->audience, listed->seat,
                   runner->call.error == KV_OK ? clock_now_ms() : 0);
    listed->seat = NULL;
    listed->done(runner);
}

void spectator_wait(struct runner *runner, enum audience_api api, struct kv_bytes key,
                    bool is_prefix, const struct kv_wait *wait)
{
    struct request *request = runner->request;
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];

    kv_wait(&runner->call, wait);
    if (key.n > TIERS_LONG_KEY_BYTES_MAX) {
        return; /* No key can match */
    }
    const size_t end_len = is_prefix ? range_prefix_end(key.at, key.n, end)
                                     : range_key_end(key.at, key.n, TIERS_LONG_KEY_BYTES_MAX, end);
    const struct spectator spectator = {
        .client = spectator_client(request->req),
        .user = request->caller->identity.name,
        .source = request->caller->source,
        .api = api,
        .polls = true,
        .keys = {(const unsigned char *)key.at, end, key.n, end_len}};
    struct audience *audience = runner->loop->server->audience;
    struct listed *listed =
        h2o_mem_alloc_shared(&request->req->pool, sizeof(*listed), listed_disposed);

    *listed =
        (struct listed){audience, audience_enter(audience, &spectator, wait->after), runner->done};
    request->own = listed;
    runner->done = wait_done;
}
