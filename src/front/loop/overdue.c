/* Has overdue keys deleted before they are read: see overdue.h. The request to the leader is a
 * transaction that only tests these keys, because none is applied to an expired key. */
#include "front/loop/overdue.h"

#include "core/kv/write.h"
#include "runtime/expiry_time.h"

#include <stdlib.h>
#include <xxhash.h>

/* A key is overdue this long after its TTL. Until then its reads cost no entry in the log. */
#define GRACE_MS 200

bool overdue_is_past(uint64_t expires_ms)
{
    return expires_ms != 0 && expires_ms < expiry_time_now() - GRACE_MS;
}

/* Creates a transaction with a guard that always holds on each overdue key. Returns NULL if out of
 * memory. */
static struct replica_operation *test_new(const struct tiers_row *rows, size_t n)
{
    struct command_op *ops = malloc(n * sizeof(*ops));
    struct kv_guard guard = write_no_guard;
    size_t n_ops = 0;

    if (ops == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n && n_ops < COMMAND_OPS_MAX; i++) {
        /* The first row was found overdue, and this node's clock may have been corrected since. */
        if (i == 0 || overdue_is_past(rows[i].meta.expires_ms)) {
            guard.key = (struct kv_bytes){rows[i].key, rows[i].key_len};
            ops[n_ops++] = write_guard(&guard);
        }
    }
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, ops, n_ops);
    free(ops);
    return operation;
}

/* Submits the transaction in the node's name, without the client's request id. Its outcome does not
 * concern the client. Returns 0 or a REPLICA_ code. */
static int test_submit(struct request *request, struct replica_operation *operation)
{
    if (operation == NULL) {
        return REPLICA_NO_MEMORY;
    }
    operation->owner = request;
    operation->reply = request->loop->inbox;
    operation->forward = operation->deletes = true;
    const int status = request_outgoing_add(request->loop, operation);
    if (status != 0) {
        replica_operation_free(operation);
        return status;
    }
    request->id_is_added = false;
    request_hold(request);
    return 0;
}

bool overdue_rows_await(struct request *request, const struct tiers_row *rows, size_t n,
                        overdue_deleted *deleted)
{
    size_t first = 0;

    while (first < n && !overdue_is_past(rows[first].meta.expires_ms)) {
        first++;
    }
    if (first == n) {
        return false;
    }
    /* If the leader has kept the key, this node's clock is ahead. Asking again would change
     * nothing. */
    const struct tiers_row *row = &rows[first];
    const uint64_t hash = XXH3_64bits_withSeed(row->key, row->key_len, row->meta.mod_revision);
    if (hash == request->overdue_hash) {
        return false;
    }
    request->overdue_hash = hash;
    request->replied = deleted;
    const int status = test_submit(request, test_new(row, n - first));
    if (status != 0) {
        request_give_up(request, status);
    }
    return true;
}

bool overdue_record_await(struct request *request, const struct tiers_record *record,
                          overdue_deleted *deleted)
{
    const struct tiers_row row = {.key = tiers_record_key(record),
                                  .key_len = record->key_len,
                                  .meta = *tiers_record_meta(record)};
    const bool waits = overdue_rows_await(request, &row, 1, deleted);

    if (waits) {
        tiers_record_release(record);
    }
    return waits;
}
