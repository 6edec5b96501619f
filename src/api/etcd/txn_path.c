/* Which operations of a transaction run, and what must be read for that: see txn.h. As in etcd, the compares
 * of inner transactions see the keys as they were before the outermost one. No I/O. */
#include "api/etcd/call.h"
#include "api/etcd/select.h"

/* ---- What is read ---- */

static uint64_t bytes_hash(uint64_t hash, struct etcd_bytes bytes)
{
    for (size_t i = 0; i < bytes.n; i++) {
        hash = (hash ^ (unsigned char)bytes.at[i]) * UINT64_C(0x100000001b3);
    }
    return hash ^ hash >> 29;
}

static bool is_same(const struct txn_read *a, const struct txn_read *b)
{
    return a->at == b->at && a->span.empty == b->span.empty &&
           bytes_compare(a->span.from, b->span.from) == 0 &&
           bytes_compare(a->span.to, b->span.to) == 0;
}

/* Equal spans share one read. NULL: out of memory. */
static struct txn_read *read_need(struct call *call, const struct txn_read *need)
{
    struct txn *txn = &call->txn;
    uint64_t hash =
        bytes_hash(bytes_hash(UINT64_C(0xcbf29ce484222325), need->span.from), need->span.to);
    struct txn_read **place = &txn->table[hash & txn->table_mask];

    while (*place != NULL && !is_same(*place, need)) {
        place = &(*place)->next;
    }
    struct txn_read *read = *place;
    if (read == NULL) {
        *place = txn->reads[txn->n_reads++] = arena_copy(&call->work, need, sizeof(*need));
        return *place;
    }
    read->known = read->known && (read->values || !need->values) && read->keep >= need->keep;
    read->values = read->values || need->values;
    read->shown = read->shown || need->shown;
    read->keep = read->keep > need->keep ? read->keep : need->keep;
    return read;
}

/* Notes what an operation has to know of the keys before it. */
static bool op_need(struct call *call, struct txn_op *op)
{
    const struct etcd_op *request = op->request;
    struct txn_read need = {.span = op->span, .keep = SIZE_MAX};
    bool reads = false;

    switch (request->type) {
    case ETCD_RANGE:
        reads = need.shown = true;
        need.at = request->range.revision > 0 ? (uint64_t)request->range.revision : 0;
        need.values = select_values(&request->range);
        /* Otherwise changes may be laid over the rows, which must then be complete. */
        if (!call->txn.writes || need.at != 0) {
            need.keep = select_keep(&request->range);
        }
        break;
    case ETCD_PUT:
        need.shown = request->put.prev_kv;
        need.values = need.shown || request->put.ignore_value;
        reads = need.values || request->put.ignore_lease;
        break;
    case ETCD_DELETE_RANGE:
        reads = need.shown = need.values = request->delete_range.prev_kv;
        break;
    case ETCD_TXN:
        break;
    }
    op->read = reads ? read_need(call, &need) : NULL;
    return !reads || op->read != NULL;
}

bool txn_path_open(struct call *call)
{
    struct txn *txn = &call->txn;
    size_t n = txn->n_compares + (size_t)(txn->end - txn->ops);
    size_t places = 4;

    while (places < 2 * n) {
        places *= 2;
    }
    arena_clear(&call->work);
    txn->n_reads = 0;
    txn->table_mask = places - 1;
    txn->reads = arena_take(&call->work, n * sizeof(struct txn_read *));
    txn->table = arena_take_zeros(&call->work, places, sizeof(struct txn_read *));
    bool opened = txn->reads != NULL && txn->table != NULL;
    for (size_t i = 0; i < txn->n_compares && opened; i++) {
        struct txn_compare *compare = &txn->compares[i];
        const struct txn_read need = {.span = compare->span,
                                      .keep = SIZE_MAX,
                                      .values = compare->request->target == ETCD_COMPARE_VALUE};
        compare->read = read_need(call, &need);
        opened = compare->read != NULL;
    }
    return opened;
}

/* ---- Compares ---- */

static bool result_holds(enum etcd_compare_result result, int order)
{
    switch (result) {
    case ETCD_EQUAL:
        return order == 0;
    case ETCD_GREATER:
        return order > 0;
    case ETCD_LESS:
        return order < 0;
    case ETCD_NOT_EQUAL:
        return order != 0;
    }
    return false;
}

static bool key_passes(const struct etcd_compare *compare, const struct etcd_kv *kv)
{
    int64_t number = 0;

    switch (compare->target) {
    case ETCD_COMPARE_VALUE:
        return result_holds(compare->result, bytes_compare(kv->value, compare->value));
    case ETCD_COMPARE_VERSION:
        number = (int64_t)kv->version;
        break;
    case ETCD_COMPARE_CREATE:
        number = (int64_t)kv->create_revision;
        break;
    case ETCD_COMPARE_MOD:
        number = (int64_t)kv->mod_revision;
        break;
    case ETCD_COMPARE_LEASE:
        number = (int64_t)kv->lease;
        break;
    }
    return result_holds(compare->result, (number > compare->number) - (number < compare->number));
}

/* An absent key has 0 everywhere, but no value: that fits nothing, not even NOT_EQUAL. */
static bool compare_holds(const struct etcd_compare *compare, const struct txn_read *read)
{
    static const struct etcd_kv absent;

    if (read->kvs.n == 0) {
        return compare->target != ETCD_COMPARE_VALUE && key_passes(compare, &absent);
    }
    for (size_t i = 0; i < read->kvs.n; i++) {
        if (!key_passes(compare, &read->kvs.kvs[i])) {
            return false;
        }
    }
    return true;
}

static const struct txn_compare *first_failed(const struct txn_op *op)
{
    for (size_t i = 0; i < op->request->txn.n_compares; i++) {
        if (!compare_holds(op->compares[i].request, op->compares[i].read)) {
            return &op->compares[i];
        }
    }
    return NULL;
}

/* ---- The path ---- */

static bool lacks_key(const struct txn_op *op)
{
    const struct etcd_put *put = &op->request->put;

    return op->request->type == ETCD_PUT && (put->ignore_value || put->ignore_lease) &&
           op->read != NULL && op->read->known && op->read->count == 0;
}

bool txn_path_choose(struct call *call)
{
    struct txn *txn = &call->txn;

    txn->writes = txn->lacks_key = false;
    for (size_t i = 0; i < txn->n_reads; i++) {
        txn->reads[i]->shown = false;
    }
    for (struct txn_op *op = txn->ops; op < txn->end; op++) {
        const struct txn_op *parent = op->parent;
        op->runs =
            parent == NULL || (parent->runs && (op < parent->failure) == (parent->failed == NULL));
        op->failed = op->runs && op->request->type == ETCD_TXN ? first_failed(op) : NULL;
        txn->writes = txn->writes || (op->runs && txn_op_writes(op));
    }
    for (struct txn_op *op = txn->ops; op < txn->end; op++) {
        if (op->runs && !op_need(call, op)) {
            return false;
        }
        txn->lacks_key = txn->lacks_key || (op->runs && lacks_key(op));
    }
    txn->writes = txn->writes && !txn->lacks_key;
    return true;
}
