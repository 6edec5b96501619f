/* The fast path for reading one key's current value and for plain writes. It uses the storage
 * engine (`tiers`) and the Raft layer (`replica`) directly, without a struct kv_call.
 *
 * core/kv/level.h decides whether this node's state is current enough for a read, as for all other
 * reads. Latencies are recorded by src/front, not here.
 */
#include "api/native/short_path.h"

#include "api/native/call.h"
#include "api/native/change.h"
#include "core/kv/level.h"
#include "front/http/forward.h"
#include "front/http/respond.h"
#include "front/loop/overdue.h"
#include "state/damage/hidden_keys.h"
#include "tiers/description.h"

/* ---- GET ---- */

/* Checks the caller's right `read` again, because rights may have changed while the request waited.
 * If the right is gone, sends an error response and returns false. */
static bool is_still_permitted(struct request *request)
{
    struct loop *loop = request->loop;
    const enum grants_verdict verdict = caller_check(
        loop, request->caller, GRANTS_RIGHT_READ, grants_scope_key(request->key, request->key_len));

    if (verdict != GRANTS_VERDICT_ALLOWED) {
        caller_refuse(request_take(request), loop, verdict, GRANTS_RIGHT_READ);
    }
    return verdict == GRANTS_VERDICT_ALLOWED;
}

/* Reads the key for a request that has waited. */
static void key_read(struct request *request)
{
    if (is_still_permitted(request)) {
        request_read(request);
    }
}

/* Reads the key after the operation that the read has waited for. */
static void confirmed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
    } else {
        key_read(request);
    }
}

static bool is_overdue(const struct value_asked *asked, int status,
                       const struct tiers_record *record)
{
    return status == 0 && overdue_is_past(tiers_record_meta(record)->expires_ms) &&
           native_freshness(&asked->query).level != KV_STALE;
}

/* Whether the first read of the key leaves its value on the disk. */
static bool describes(const h2o_req_t *req, const struct value_asked *asked)
{
    return asked->head || value_answer_is_conditional(req);
}

/* Whether the response needs a value that the read has left on the disk. */
static bool lacks_value(const h2o_req_t *req, int status, const struct tiers_record *record)
{
    return status == 0 && tiers_record_is_description(record) &&
           value_answer_needs_value(req, tiers_record_meta(record)->mod_revision);
}

static void read_replied(struct request *request, int status, const struct tiers_record *record)
{
    const struct value_asked *asked = request->own;
    struct loop *loop = request->loop;

    if (is_overdue(asked, status, record) && overdue_record_await(request, record, confirmed)) {
        return;
    }
    if (lacks_value(request->req, status, record)) {
        tiers_record_release(record);
        request->describes = false;
        key_read(request);
        return;
    }
    if (asked->reservation == NULL || is_still_permitted(request)) {
        value_answer(request_take(request), loop, asked, status, record);
    } else if (status == 0) {
        tiers_record_release(record);
    }
}

/* Prepares a waiting request to read the key, so that the result goes to read_replied(). */
static void read_await(struct request *request, const struct value_asked *asked)
{
    struct value_asked *own = h2o_mem_alloc_pool(&request->req->pool, sizeof(*own));

    *own = *asked;
    request->own = own;
    request->key = asked->key;
    request->key_len = asked->key_len;
    request->peeks = asked->head || asked->query.peek;
    request->read_replied = read_replied;
}

static void confirm(h2o_req_t *req, struct loop *loop, const struct value_asked *asked)
{
    const struct kv_freshness freshness = native_freshness(&asked->query);
    const int obstacle =
        kv_level_obstacle(&freshness, loop->server->options.replica, !forward_confirms(req, loop));
    struct request *request;

    if (obstacle != 0) {
        respond_replica_status(req, loop, obstacle, false);
    } else if ((request = request_new(req, loop)) != NULL) {
        read_await(request, asked);
        request->describes = describes(req, asked);
        request_submit_consistent(request, confirmed);
    }
}

void short_path_get(h2o_req_t *req, struct loop *loop, const struct value_asked *asked)
{
    const struct kv_freshness freshness = native_freshness(&asked->query);
    const struct tiers_record *record = NULL;
    struct tiers_position position = {0};
    struct kv_age age = {0};
    struct request *request;

    if (!caller_may(req, loop, GRANTS_RIGHT_READ, grants_scope_key(asked->key, asked->key_len))) {
        return;
    }
    if (freshness.level == KV_STALE) {
        tiers_position_applied(loop->server->options.tiers, &position);
        age = (struct kv_age){loop_state_age_ms(loop), loop_lacks_state(loop)};
    }
    if (!kv_level_is_met(&freshness, loop->server->options.replica, age)) {
        confirm(req, loop, asked);
        return;
    }
    if (freshness.level == KV_STALE) {
        value_answer_add_state(req, position.index, age.ms);
    }
    const bool peeks = asked->head || asked->query.peek;
    int status =
        request_get(loop, asked->key, asked->key_len, peeks, describes(req, asked), &record);
    if (lacks_value(req, status, record)) {
        tiers_record_release(record);
        status = request_get(loop, asked->key, asked->key_len, peeks, false, &record);
    }
    if (is_overdue(asked, status, record)) {
        /* Only a waiting request can have the key deleted. */
        tiers_record_release(record);
        confirm(req, loop, asked);
    } else if (status != TIERS_PENDING) {
        value_answer(req, loop, asked, status, record);
    } else if ((request = request_new_reading(req, loop)) != NULL) {
        read_await(request, asked);
    }
}

void short_path_get_again(void *own, h2o_req_t *req, struct loop *loop,
                          struct reservation *reservation)
{
    struct value_asked *asked = own;
    struct request *request;

    if (reservation == NULL) {
        respond_no_room(req, loop);
    } else if ((request = request_new(req, loop)) != NULL) {
        asked->reservation = reservation;
        read_await(request, asked);
        /* The key was already read once, before the request had to wait for memory. Do not count
         * this second read in the key's access statistics. */
        request->peeks = true;
        request_read(request);
    }
}

/* ---- Writes ---- */

static void written(struct request *request, const struct replica_operation *operation)
{
    struct loop *loop = request->loop;
    const size_t *fence = request->own;

    if (operation->status == 0) {
        change_answer(request_take(request), loop, operation->revision);
    } else if (operation->status == REPLICA_REFUSED) {
        change_refuse(request_take(request), loop, fence != NULL && operation->refused_at == *fence,
                      operation->present);
    } else if (operation->status == REPLICA_DAMAGED && operation->only_repeats) {
        value_answer_error(request_take(request), loop, TIERS_CORRUPT);
    } else {
        respond_replica_error(request, operation->status, true);
    }
}

/* Submits the write to Raft. If the write has a condition on a key that cannot be read because the
 * on-disk key index is damaged, the request fails with a corruption error. If such a request has an
 * Idempotency-Key, it is still submitted, but only to fetch the result of an earlier attempt. */
void short_path_write(h2o_req_t *req, struct loop *loop, struct replica_operation *operation,
                      size_t fence)
{
    struct request *request = request_new(req, loop);

    if (request == NULL) {
        replica_operation_free(operation);
        return;
    }
    if (operation != NULL && hidden_keys_are_needed(loop->server->options.tiers, operation->command,
                                                    operation->command_bytes)) {
        operation->only_repeats = true;
        if (request->id == NULL) {
            replica_operation_free(operation);
            value_answer_error(request_take(request), loop, TIERS_CORRUPT);
            return;
        }
    }
    if (fence != SHORT_PATH_NO_FENCE) {
        size_t *own = h2o_mem_alloc_pool(&req->pool, sizeof(*own));
        *own = fence;
        request->own = own;
    }
    request_submit(request, operation, written);
}
