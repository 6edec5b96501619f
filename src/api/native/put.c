/* See put.h. */
#include "api/native/put.h"

#include "api/native/past.h"
#include "api/native/permit.h"
#include "http/lease_check.h"
#include "http/respond.h"

/* In the request's pool. */
struct put {
    struct past past; /* First */
    struct change change;
    struct command_op op;
};

static void past_found(struct request *request, int status, const struct tiers_record *record)
{
    struct put *put = request->own;
    struct loop *loop = request->loop;

    if (!permit_key(request, RIGHT_READ)) {
        if (status == 0) {
            tiers_record_release(record);
        }
        return;
    }
    if (status != 0) {
        respond_error(request_take(request), loop, 404, "not_found",
                      "the key did not exist at that revision: delete it to go back",
                      OUTCOME_NOT_APPLIED);
        return;
    }
    put->change.query.flags = tiers_record_meta(record)->flags;
    put->op.value = tiers_record_value(record);
    put->op.value_len = record->value_len;
    struct replica_operation *operation = change_operation(&put->change, &put->op);
    tiers_record_release(record);
    request_submit(request, operation, change_replied);
}

static void lease_allowed(struct request *request)
{
    struct put *put = request->own;

    if (put->change.query.from != 0) {
        put->past = (struct past){.revision = put->change.query.from, .found = past_found};
        past_read(request, &put->past);
    } else {
        request_submit(request, change_operation(&put->change, &put->op), change_replied);
    }
}

void put_prepare(h2o_req_t *req, struct loop *loop, const struct change *change,
                 const struct command_op *op)
{
    if (change->query.from != 0 && req->entity.len > 0) {
        respond_error(req, loop, 400, "invalid_body",
                      "with `from` the value comes from the history: send no body",
                      OUTCOME_NOT_APPLIED);
        return;
    }
    struct request *request = request_new(req, loop);
    if (request == NULL) {
        return;
    }
    struct put *put = h2o_mem_alloc_pool(&req->pool, sizeof(*put));
    put->change = *change;
    put->op = *op;
    request->own = put;
    request->key = op->key;
    request->key_len = op->key_len;
    request->fence = change->fence;
    if (change->query.lease == 0) {
        lease_allowed(request);
    } else {
        lease_check_one(request, (struct lease_use){change->query.lease, op->key, op->key_len},
                        lease_allowed);
    }
}
