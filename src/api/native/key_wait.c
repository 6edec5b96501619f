/* See key_wait.h. Runs on the loop's thread.
 *
 * Reads the key as its level demands. If it is newer than the client's revision, that is the answer.
 * Otherwise the request waits for the next change, and then reads again.
 *
 * No change is missed: the request notes the applied revision before it reads, and waits for what
 * comes after that. An absent key may have been deleted after the client's revision, which only the
 * history knows. So it then waits from the client's revision on. So it does for a key that is older
 * than that revision: the client may have seen a write which a restore has lost.
 *
 * The caller needs the rights read and watch, for as long as it waits. */
#include "api/native/key_wait.h"

#include "api/native/keys.h"
#include "api/native/permit.h"
#include "api/native/value_answer.h"
#include "base/clock.h"
#include "front/forward.h"
#include "front/request.h"
#include "front/watching.h"
#include "http/parameters.h"
#include "http/preferences.h"
#include "http/respond.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS     30000
#define WAIT_MS_MAX 600000

/* In the request's pool. */
struct key_wait {
    struct uri_query query;
    uint64_t after, wait_ms;
    uint64_t until_ms;
    uint64_t applied; /* Before the read */
    bool head;
    bool answers;    /* Whatever it finds: nobody can say whether that is newer */
    bool last;       /* Its time is over, and it reads once more */
    size_t n_fields; /* That the answer had from the start */
    size_t key_len;
    char key[TIERS_KEY_BYTES_MAX]; /* struct request has a pointer to it */
};

struct key_waiter {
    struct waiter waiter; /* First */
    struct key_wait *wait;
};

static void key_ask(h2o_req_t *req, struct loop *loop, struct key_wait *wait);

/* ---- Waiting ---- */

/* The ETag is for the next request: it then waits until there is a key again. */
static void not_found(h2o_req_t *req, struct loop *loop, uint64_t revision)
{
    value_answer_add_etag(req, revision);
    value_answer_error(req, loop, TIERS_NOT_FOUND);
}

/* For an answer without another read: the state has aged during the wait. */
static void age_renew(h2o_req_t *req, struct loop *loop, const struct key_wait *wait)
{
    if (wait->query.level == URI_LEVEL_STALE) {
        req->res.headers.size = wait->n_fields;
        value_answer_add_age(req, loop);
    }
}

/* The waiter itself checks the right watch. False: the request was answered. */
static bool may_still_read(struct waiter *waiter)
{
    const struct key_wait *wait = ((struct key_waiter *)waiter)->wait;
    struct loop *loop = waiter->loop;
    const enum verdict verdict =
        caller_check(loop, caller_of(waiter->req), RIGHT_READ, scope_key(wait->key, wait->key_len));

    if (verdict != VERDICT_ALLOWED) {
        caller_refuse(waiter_take(waiter), loop, verdict, RIGHT_READ);
    }
    return verdict == VERDICT_ALLOWED;
}

static void look(struct waiter *waiter, uint64_t now_ms)
{
    (void)now_ms;
    (void)may_still_read(waiter);
}

static void changed(struct waiter *waiter, struct watch_page *page)
{
    struct key_wait *wait = ((struct key_waiter *)waiter)->wait;
    struct loop *loop = waiter->loop;

    if (!may_still_read(waiter)) {
        return;
    }
    h2o_req_t *req = waiter_take(waiter);
    if (!page->events[page->n - 1].deleted) {
        key_ask(req, loop, wait);
    } else if (wait->query.level == URI_LEVEL_STALE && !key_is_young_enough(loop, &wait->query)) {
        wait->answers = true;
        key_ask(req, loop, wait);
    } else {
        age_renew(req, loop, wait);
        not_found(req, loop, page->revision);
    }
}

static void not_modified(h2o_req_t *req, struct loop *loop, const struct key_wait *wait)
{
    value_answer_add_etag(req, wait->after);
    respond_begin(req, loop, 304);
    respond_body(req, NULL, 0, true);
}

/* Reads once more as the leader does, or leaves that to the client: this node may not know what is
 * new. */
static void leader_ask(h2o_req_t *req, struct loop *loop, struct key_wait *wait)
{
    if (forward_confirms(req, loop)) {
        wait->query.level = URI_LEVEL_CONSISTENT;
        key_ask(req, loop, wait);
    } else {
        respond_redirect(req, loop);
    }
}

static void ended(struct waiter *waiter, enum waiter_end end)
{
    struct key_wait *wait = ((struct key_waiter *)waiter)->wait;
    struct loop *loop = waiter->loop;
    int status = waiter->status;

    if (end == WAITER_DENIED) {
        waiter_refuse(waiter);
        return;
    }
    h2o_req_t *req = waiter_take(waiter);
    if (end == WAITER_NO_LEADER) {
        respond_unavailable(req, loop, "no_leader", "no leader is known at the moment",
                            OUTCOME_NONE);
    } else if (end == WAITER_FAILED) {
        respond_unavailable(req, loop, "history_failed", replica_strerror(status), OUTCOME_NONE);
    } else if (end == WAITER_COMPACTED) {
        wait->answers = true;
        key_ask(req, loop, wait);
    } else if (end == WAITER_AHEAD) {
        wait->answers = true; /* As the leader does */
        leader_ask(req, loop, wait);
    } else if (wait->last || replica_is_leader(loop->server->options.replica) ||
               (wait->query.level == URI_LEVEL_STALE && key_is_young_enough(loop, &wait->query))) {
        age_renew(req, loop, wait);
        not_modified(req, loop, wait);
    } else {
        wait->last = true;
        leader_ask(req, loop, wait);
    }
}

static void key_watch(h2o_req_t *req, struct loop *loop, struct key_wait *wait, uint64_t after)
{
    static const struct waiter_type type = {.deliver = changed, .end = ended, .look = look};
    struct key_waiter *waiter = waiter_new(req, loop, sizeof(*waiter));
    unsigned char end[TIERS_KEY_BYTES_MAX + 1];
    const struct range_keys keys = {
        .from = (unsigned char *)wait->key,
        .from_len = wait->key_len,
        .to = end,
        .to_len = range_key_end(wait->key, wait->key_len, TIERS_KEY_BYTES_MAX, end)};
    uint64_t now = clock_now_ms();

    if (waiter == NULL) {
        return;
    }
    waiter->wait = wait;
    waiter->waiter.subscriber.until_ms = permit_login_end_ms(req, loop);
    if (waiter_begin(&waiter->waiter, &type, &keys, after,
                     wait->until_ms > now ? wait->until_ms - now : 0)) {
        waiter_ready(&waiter->waiter);
    }
}

/* ---- Reading ---- */

static struct key_wait *wait_of(const struct request *request)
{
    return (struct key_wait *)(void *)((char *)(uintptr_t)request->key -
                                       offsetof(struct key_wait, key));
}

static void read_replied(struct request *request, int status, const struct tiers_record *record)
{
    struct key_wait *wait = wait_of(request);
    struct loop *loop = request->loop;
    h2o_req_t *req = request_take(request);
    uint64_t revision = status == 0 ? tiers_record_meta(record)->mod_revision : 0;

    if (status == TIERS_NOT_FOUND && wait->answers) {
        not_found(req, loop, wait->applied);
    } else if (status == TIERS_NOT_FOUND && wait->after < wait->applied && wait->after > 0) {
        key_watch(req, loop, wait, wait->after);
    } else if ((status == 0 && (revision > wait->after || wait->answers)) ||
               (status != 0 && status != TIERS_NOT_FOUND)) {
        value_answer(req, loop, &wait->query, wait->head, wait->key, wait->key_len, status, record);
    } else {
        if (status == 0) {
            tiers_record_release(record);
        }
        if (wait->last) {
            not_modified(req, loop, wait);
        } else if (revision < wait->after) {
            key_watch(req, loop, wait, wait->after);
        } else {
            key_watch(req, loop, wait, wait->after > wait->applied ? wait->after : wait->applied);
        }
    }
}

static void read_begin(struct request *request)
{
    struct tiers_position applied;

    tiers_position_applied(request->loop->server->options.tiers, &applied);
    wait_of(request)->applied = applied.revision;
    request_read(request);
}

static void confirmed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
    } else if (permit_key(request, RIGHT_READ) && permit_key(request, RIGHT_WATCH)) {
        read_begin(request);
    }
}

static void key_ask(h2o_req_t *req, struct loop *loop, struct key_wait *wait)
{
    struct request *request;

    req->res.headers.size = wait->n_fields; /* Without those of an earlier try */
    if (!key_is_answered_here(req, loop, &wait->query) ||
        (request = request_new(req, loop)) == NULL) {
        return;
    }
    request->key = wait->key;
    request->key_len = wait->key_len;
    request->read_replied = read_replied;
    if (wait->query.level == URI_LEVEL_CONSISTENT) {
        request_submit_consistent(request, confirmed);
    } else {
        read_begin(request);
    }
}

/* ---- The query ---- */

bool key_wait_is_asked(const h2o_req_t *req)
{
    const char *at = req->path.base + req->query_at, *end = req->path.base + req->path.len;

    if (req->query_at == SIZE_MAX || !(h2o_memis(req->method.base, req->method.len, "GET", 3) ||
                                       h2o_memis(req->method.base, req->method.len, "HEAD", 4))) {
        return false;
    }
    while (at != NULL) {
        at++; /* The question mark, or an & */
        if ((end - at >= 6 && memcmp(at, "after=", 6) == 0) ||
            (end - at >= 5 && memcmp(at, "wait=", 5) == 0)) {
            return true;
        }
        at = memchr(at, '&', (size_t)(end - at));
    }
    return false;
}

static bool query_parse(h2o_req_t *req, struct loop *loop, struct key_wait *wait)
{
#define MEMBER(name) offsetof(struct key_wait, name)
    static const struct parameter list[] = {
        {.name = "level", .kind = PARAMETER_LEVEL, .at = MEMBER(query.level)},
        {"max_stale", PARAMETER_DURATION, MEMBER(query.stale_ms_max), 0, UINT64_MAX, NULL},
        {"after", PARAMETER_NUMBER, MEMBER(after), 0, UINT64_MAX - 1, "a revision"},
        {"wait", PARAMETER_DURATION, MEMBER(wait_ms), 0, WAIT_MS_MAX,
         "a duration of at most 10m, such as 500ms or 30s"},
        {.name = "raw", .kind = PARAMETER_FLAG, .at = MEMBER(query.raw)},
        {.name = "meta", .kind = PARAMETER_FLAG, .at = MEMBER(query.meta)},
    };
    static const struct parameter_list parameters = {"level, max_stale, after, wait, raw and meta",
                                                     list, sizeof(list) / sizeof(list[0])};
    char error_text[URI_ERROR_BYTES];
    uint64_t given;

    if (!parameters_parse(&parameters, req->path.base + req->query_at + 1,
                          req->path.len - req->query_at - 1, wait, sizeof(*wait), &given,
                          error_text)) {
        respond_error(req, loop, 400, "invalid_query", error_text, OUTCOME_NONE);
        return false;
    }
    wait->query.stale_bounded = (given & 2) != 0;
    if ((given & 4) == 0) {
        wait->after = preferences_newest(req);
    }
    return true;
}

void key_wait_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    struct key_wait *wait = h2o_mem_alloc_pool(&req->pool, sizeof(*wait));
    const char *key;

    memset(wait, 0, sizeof(*wait));
    wait->wait_ms = WAIT_MS;
    wait->n_fields = req->res.headers.size;
    if (!query_parse(req, loop, wait) ||
        !key_decode(req, loop, path, path_len, &key, &wait->key_len) ||
        !caller_may(req, loop, RIGHT_READ, scope_key(key, wait->key_len)) ||
        !caller_may(req, loop, RIGHT_WATCH, scope_key(key, wait->key_len))) {
        return;
    }
    memcpy(wait->key, key, wait->key_len);
    wait->head = h2o_memis(req->method.base, req->method.len, H2O_STRLIT("HEAD"));
    wait->query.raw = wait->query.raw || preferences_choose(req, "application/octet-stream");
    wait->until_ms = clock_now_ms() + wait->wait_ms;
    key_ask(req, loop, wait);
}
