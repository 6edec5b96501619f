/* See poll.h.
 *
 * No change is missed: the store's revision is noted before the read, and the request waits for what comes
 * after that, or after the client's index. What came before, the watchers' hub finds in the history. */
#include "api/consul/poll.h"

#include "api/consul/answer.h"
#include "base/clock.h"
#include "front/watching.h"

#include <stdatomic.h>

struct poll_waiter {
    struct waiter waiter; /* First */
    struct poll *poll;
    uint64_t version; /* Of the grants that allow it */
    uint64_t sight;   /* Fingerprint of the keys that the caller may read */
};

uint64_t poll_index(const struct poll *poll, uint64_t revision)
{
    return poll->is_over ? poll->options.index : revision;
}

/* ---- Rights ---- */

static struct sight sight_of(const h2o_req_t *req, struct loop *loop, const struct poll *poll)
{
    return (struct sight){loop_grants(loop), &caller_of(req)->identity, sight_scope(&poll->keys)};
}

/* Returns the right that the caller lacks, or 0. A list that blocks needs RIGHT_WATCH on all that it may
 * show, and there must be something. */
static unsigned right_lacking(const h2o_req_t *req, struct loop *loop, const struct poll *poll,
                              struct scope *ret_scope, struct sight_part *part)
{
    const struct caller *caller = caller_of(req);
    const bool blocks = poll->options.index != 0;

    *ret_scope = poll->scope;
    if (poll->scope.shape == SCOPE_CLUSTER ||
        !identity_is_checked(loop_grants(loop), &caller->identity)) {
        return 0;
    }
    if (poll->scope.shape == SCOPE_ONE) {
        return !caller_has(loop, caller, RIGHT_READ, poll->scope)              ? RIGHT_READ
               : blocks && !caller_has(loop, caller, RIGHT_WATCH, poll->scope) ? RIGHT_WATCH
                                                                               : 0;
    }
    const struct sight sight = sight_of(req, loop, poll);
    if (!blocks) {
        return identity_holds(sight.grants, sight.identity) ? 0 : RIGHT_READ;
    }
    if (!sight_part_first(&sight, part)) {
        return RIGHT_READ;
    }
    do {
        *ret_scope = scope_keys(part->from, part->from_len, part->to, part->to_len);
        if (authorize(sight.grants, sight.identity, RIGHT_WATCH, *ret_scope) != VERDICT_ALLOWED) {
            return RIGHT_WATCH;
        }
    } while (sight_part_next(&sight, part));
    return 0;
}

/* Counts a refusal. */
static enum verdict poll_check(const h2o_req_t *req, struct loop *loop, const struct poll *poll,
                               unsigned *ret_right)
{
    struct scope scope;
    struct sight_part part;

    *ret_right = right_lacking(req, loop, poll, &scope, &part);
    if (*ret_right == 0) {
        return VERDICT_ALLOWED;
    }
    return caller_check(loop, caller_of(req), *ret_right, scope) == VERDICT_UNKNOWN
               ? VERDICT_UNKNOWN
               : VERDICT_DENIED;
}

bool poll_may(struct request *request)
{
    struct loop *loop = request->loop;
    unsigned right;
    const enum verdict verdict = poll_check(request->req, loop, request->own, &right);

    if (verdict != VERDICT_ALLOWED) {
        caller_refuse(request_take(request), loop, verdict, right);
    }
    return verdict == VERDICT_ALLOWED;
}

/* ---- Waiting ---- */

static void wake(struct waiter *waiter)
{
    struct poll *poll = ((struct poll_waiter *)waiter)->poll;
    struct loop *loop = waiter->loop;

    poll->is_last = true;
    poll_ask(waiter_take(waiter), loop, poll);
}

/* False: the rights have changed, so that it no longer waits. */
static bool rights_follow(struct waiter *waiter)
{
    struct poll_waiter *own = (struct poll_waiter *)waiter;
    struct loop *loop = waiter->loop;
    const uint64_t version = loop_grants(loop)->version;
    unsigned right;

    if (version == own->version) {
        return true;
    }
    own->version = version;
    const enum verdict verdict = poll_check(waiter->req, loop, own->poll, &right);
    const struct sight sight = sight_of(waiter->req, loop, own->poll);
    if (verdict != VERDICT_ALLOWED) {
        caller_refuse(waiter_take(waiter), loop, verdict, right);
    } else if (sight_fingerprint(&sight) != own->sight) {
        wake(waiter);
    } else {
        return true;
    }
    return false;
}

static void look(struct waiter *waiter, uint64_t now_ms)
{
    (void)now_ms;
    (void)rights_follow(waiter);
}

static void changed(struct waiter *waiter, struct watch_page *page)
{
    if (!rights_follow(waiter)) {
        return;
    }
    for (size_t i = 0; i < page->n; i++) {
        if (caller_has(waiter->loop, caller_of(waiter->req), RIGHT_READ,
                       scope_key(page->events[i].key, page->events[i].key_len))) {
            wake(waiter);
            return;
        }
    }
    waiter_ready(waiter);
}

void poll_end(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    if (atomic_load(&loop->stopping)) { /* Nobody may be there to ask */
        poll->options.level = URI_LEVEL_STALE;
    }
    poll->is_last = poll->is_over = true;
    poll_ask(req, loop, poll);
}

static void ended(struct waiter *waiter, enum waiter_end end)
{
    struct poll *poll = ((struct poll_waiter *)waiter)->poll;
    struct loop *loop = waiter->loop;
    int status = waiter->status;
    h2o_req_t *req = waiter_take(waiter);

    switch (end) {
    case WAITER_DENIED:
        caller_refuse(req, loop, VERDICT_DENIED, RIGHT_WATCH);
        return;
    case WAITER_NO_LEADER:
        answer_text(req, loop, 500, "No cluster leader");
        return;
    case WAITER_FAILED:
        answer_text(req, loop, 500, replica_strerror(status));
        return;
    case WAITER_AHEAD: /* The leader says whether there is such a revision */
        poll->options.level = URI_LEVEL_CONSISTENT;
        break;
    case WAITER_STOPPING:
    case WAITER_TIME_OVER:
        poll_end(req, loop, poll);
        return;
    case WAITER_COMPACTED: /* Nobody can tell whether there is something newer */
        poll->is_last = true;
    }
    poll_ask(req, loop, poll);
}

static void poll_watch(h2o_req_t *req, struct loop *loop, struct poll *poll, uint64_t after)
{
    static const struct waiter_type type = {.deliver = changed, .end = ended, .look = look};

    if (!waiting_has_leader(loop)) {
        answer_text(req, loop, 500, "No cluster leader");
        return;
    }
    struct poll_waiter *waiter = waiter_new(req, loop, sizeof(*waiter));
    uint64_t now = clock_now_ms();

    if (waiter == NULL) {
        return;
    }
    const struct sight sight = sight_of(req, loop, poll);
    waiter->poll = poll;
    waiter->version = poll->version;
    waiter->sight = sight_fingerprint(&sight);
    waiter->waiter.filters = true;
    if (waiter_begin(&waiter->waiter, &type, &poll->keys, after,
                     poll->until_ms > now ? poll->until_ms - now : 0)) {
        waiter_ready(&waiter->waiter);
    }
}

void poll_wait(struct request *request, uint64_t after)
{
    struct poll *poll = request->own;
    struct loop *loop = request->loop;

    poll_watch(request_take(request), loop, poll, after);
}

/* ---- Reading ---- */

/* This node's state is as new as the client wants it. */
static void poll_go(struct request *request)
{
    struct poll *poll = request->own;
    struct tiers_position applied;

    poll->version = loop_grants(request->loop)->version;
    if (!poll_may(request)) {
        return;
    }
    tiers_position_applied(request->loop->server->options.tiers, &applied);
    poll->applied = applied.revision;
    if (poll->options.index > applied.revision && poll->options.level != URI_LEVEL_STALE) {
        /* It is from another cluster, or from before the state was restored. */
        poll->is_last = true;
        poll->is_over = false;
    }
    if (poll->options.index > applied.revision && poll->is_over) {
        /* The client would take an older state for that of its index, and wait on from there. */
        answer_text(request_take(request), request->loop, 500,
                    "This node has not reached the index");
    } else if (poll->options.index == 0 || poll->is_last || poll->reads_first) {
        poll->read(request);
    } else {
        poll_wait(request, poll->options.index);
    }
}

static void confirmed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        answer_replica_error(request, operation->status);
    } else {
        poll_go(request);
    }
}

/* A node that has just started lacks what was written meanwhile. Clients would take that for deleted
 * keys. */
bool poll_is_new_enough(struct loop *loop, const struct query_read *options)
{
    if (options->level != URI_LEVEL_STALE) {
        return options->level == URI_LEVEL_DEFAULT &&
               replica_is_leader(loop->server->options.replica);
    }
    const uint64_t age_ms = loop_state_age_ms(loop);
    return age_ms != UINT64_MAX && (options->stale_ms_max == 0 || age_ms <= options->stale_ms_max);
}

static bool knows_leader(const struct loop *loop)
{
    struct replica_status status;

    replica_status(loop->server->options.replica, &status);
    return status.leader_id != 0;
}

void poll_ask(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    struct request *request = request_new(req, loop);

    if (request == NULL) {
        return;
    }
    request->own = poll;
    if (poll_is_new_enough(loop, &poll->options)) {
        poll_go(request);
    } else if (poll->options.level == URI_LEVEL_STALE && !knows_leader(loop)) {
        answer_text(request_take(request), loop, 500, "No cluster leader");
    } else {
        request_submit_consistent(request, confirmed);
    }
}

void poll_begin(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    if (query_read_options(req, loop, &poll->options)) {
        poll->until_ms = clock_now_ms() + poll->options.wait_ms;
        poll_ask(req, loop, poll);
    }
}
