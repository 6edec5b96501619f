/* See shift.h.
 *
 * Forward, the last change of each key is its row. That needs only the newest part of the history.
 *
 * Back, the first change of each key tells whether it existed before. If so, the history is asked for that
 * version, which may be older than the history. */
#include "api/etcd/shift.h"

#include "api/etcd/call.h"
#include "api/etcd/kvs.h"

#include <stdlib.h>

#define CHANGES_BYTES_MAX (1u << 20)

/* In place of a row's mod_revision, during the work. */
#define ROW_WANTED 0
#define ROW_ABSENT UINT64_MAX

static enum step shift_end(struct call *call, bool lost)
{
    call->shift.lost = lost;
    call->resume = call->shift.then;
    return STEP_AGAIN;
}

static enum step history_failed(struct call *call)
{
    return call->status == REPLICA_NO_HISTORY || call->status == REPLICA_HISTORY_FAILED
               ? shift_end(call, true)
               : etcd_call_fail(call, etcd_call_error_of_replica(call->status));
}

/* Gives the row all of `kv` but the key. False: out of memory. */
static bool row_set(struct call *call, struct etcd_kv *row, struct etcd_kv kv)
{
    kv.key = row->key;
    kv.value.n = call->shift.values ? kv.value.n : 0;
    kv.value.at = arena_copy(&call->work, kv.value.at, kv.value.n);
    *row = kv;
    return kv.value.at != NULL;
}

/* ---- Earlier versions ---- */

static enum step version_taken(struct call *call);

static enum step version_ask(struct call *call)
{
    struct shift *shift = &call->shift;

    for (; shift->next < shift->kvs->n && shift->next < shift->keep; shift->next++) {
        const struct etcd_kv *row = &shift->kvs->kvs[shift->next];
        if (row->mod_revision == ROW_WANTED) {
            call->operation = replica_history_new(row->key.at, row->key.n, shift->after + 1, 1, 1);
            call->resume = version_taken;
            return STEP_SUBMIT;
        }
    }
    return shift_end(call, false);
}

static enum step version_taken(struct call *call)
{
    struct shift *shift = &call->shift;

    if (call->status != 0) {
        return history_failed(call);
    }
    const struct history_versions *found = &call->reply->history->versions;
    if (found->n == 0 || found->versions[0].deleted) {
        return shift_end(call, true);
    }
    const struct history_version *version = &found->versions[0];
    const struct etcd_kv kv = {.value = {version->value, version->value_len},
                               .create_revision = version->created,
                               .mod_revision = version->revision,
                               .version = version->version,
                               .lease = version->claims.lease};
    return row_set(call, &shift->kvs->kvs[shift->next++], kv)
               ? version_ask(call)
               : etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
}

/* ---- Changes ---- */

static struct etcd_bytes key_of(const struct history_change *change)
{
    return (struct etcd_bytes){change->key, change->key_len};
}

static int changes_compare(const void *left, const void *right)
{
    const struct history_change *a = left, *b = right;
    int order = bytes_compare(key_of(a), key_of(b));

    return order != 0 ? order : (a->revision > b->revision) - (a->revision < b->revision);
}

/* Takes the changes of one key. Only the first rows are in order. False: out of memory. */
static bool key_shift(struct call *call, size_t n_sorted, const struct history_change *first,
                      const struct history_change *last)
{
    struct etcd_kvs *kvs = call->shift.kvs;
    struct etcd_kv *row = kvs_find(kvs->kvs, n_sorted, key_of(first));

    if (row == NULL) {
        const struct etcd_kv kv = {.key = key_of(first), .mod_revision = first->revision};
        if (!kvs_add_copy(&call->work, kvs, kv)) {
            return false;
        }
        row = &kvs->kvs[kvs->n - 1];
    }
    if (call->shift.way == SHIFT_FORWARD) {
        return row_set(call, row,
                       (struct etcd_kv){.value = {last->value, last->value_len},
                                        .create_revision = last->created,
                                        .mod_revision = last->deleted ? ROW_ABSENT : last->revision,
                                        .version = last->version,
                                        .lease = last->claims.lease});
    }
    if (row->mod_revision != ROW_WANTED && row->mod_revision != ROW_ABSENT) {
        row->mod_revision = !first->deleted && first->version == 1 ? ROW_ABSENT : ROW_WANTED;
    }
    return true;
}

/* Sorts the changes. False: out of memory. */
static bool rows_shift(struct call *call, struct history_change *changes, size_t n)
{
    struct etcd_kvs *kvs = call->shift.kvs;
    size_t n_sorted = kvs->n;

    qsort(changes, n, sizeof(*changes), changes_compare);
    for (size_t first = 0, last = 0; last < n; last++) {
        if (last + 1 < n &&
            bytes_compare(key_of(&changes[last]), key_of(&changes[last + 1])) == 0) {
            continue;
        }
        if (!key_shift(call, n_sorted, &changes[first], &changes[last])) {
            return false;
        }
        first = last + 1;
    }
    if (kvs->n > n_sorted) {
        kvs_sort(kvs);
    }
    return true;
}

static enum step changes_end(struct call *call)
{
    struct etcd_kvs *kvs = call->shift.kvs;
    size_t kept = 0;

    if (call->shift.way == SHIFT_COUNT) {
        return shift_end(call, false);
    }
    for (size_t i = 0; i < kvs->n; i++) {
        if (kvs->kvs[i].mod_revision != ROW_ABSENT) {
            kvs->kvs[kept++] = kvs->kvs[i];
        }
    }
    kvs->n = kept;
    return version_ask(call);
}

static enum step changes_taken(struct call *call);

static enum step changes_ask(struct call *call, uint64_t after)
{
    const struct span *span = &call->shift.span;

    call->operation = replica_changes_new(span->from.at, span->from.n, span->to.at, span->to.n,
                                          after, CHANGES_BYTES_MAX);
    call->resume = changes_taken;
    return STEP_SUBMIT;
}

static enum step changes_taken(struct call *call)
{
    struct shift *shift = &call->shift;
    size_t n = 0;

    if (call->status != 0) {
        return history_failed(call);
    }
    const struct history_changes *found = call->reply->changes;
    if (found->upto <= found->after) {
        return shift_end(call, true);
    }
    for (; n < found->n && found->changes[n].revision <= shift->upto; n++) {
        const struct history_change *change = &found->changes[n];
        if (!change->deleted && change->version == 0) {
            return shift_end(call, true);
        }
        shift->grown += change->deleted ? -1 : change->version == 1;
    }
    if (n > 0 && shift->way != SHIFT_COUNT && !rows_shift(call, found->changes, n)) {
        return shift_end(call, true); /* Too much has changed */
    }
    return found->upto < shift->upto ? changes_ask(call, found->upto) : changes_end(call);
}

enum step shift_begin(struct call *call)
{
    struct shift *shift = &call->shift;

    if (shift->way == SHIFT_KEY) {
        const struct etcd_kv kv = {.key = shift->span.from, .mod_revision = ROW_WANTED};
        return kvs_add_copy(&call->work, shift->kvs, kv)
                   ? version_ask(call)
                   : etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
    }
    return shift->after >= shift->upto || shift->span.empty ? shift_end(call, false)
                                                            : changes_ask(call, shift->after);
}
