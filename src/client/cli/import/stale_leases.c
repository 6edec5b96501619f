/* Revokes the cluster's copies of leases that have ended in etcd. This is needed during an import
 * that preserves etcd's revision numbers, because leases do not expire in the cluster during such
 * an import.
 *
 * It lists the leases of both stores. An etcd member's list may be out of date, so each lease that
 * is missing there is queried individually before its copy is revoked.
 */
#include "client/cli/import/stale_leases.h"

#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>

struct list {
    enum side side;
    uint64_t *ids; /* The sorted lease ids, allocated by list_read() */
    size_t n;
};

static int id_compare(const void *a, const void *b)
{
    const uint64_t one = *(const uint64_t *)a, other = *(const uint64_t *)b;
    return (one > other) - (one < other);
}

static enum source_status list_read(struct hand *hand, void *context, size_t job)
{
    struct list *list = context;
    json_t *root = NULL;
    (void)job;
    const enum source_status status = hand_ask(hand, list->side, "kv/lease/leases", "{}", &root);
    if (status != SOURCE_OK) {
        return status;
    }
    const json_t *leases = json_object_get(root, "leases");
    list->ids = calloc(json_array_size(leases) + 1, sizeof(*list->ids));
    for (; list->ids != NULL && list->n < json_array_size(leases); list->n++) {
        list->ids[list->n] = row_number(json_array_get(leases, list->n), "ID");
    }
    json_decref(root);
    if (list->ids == NULL) {
        return hand_fail(hand, SOURCE_REFUSED, "out of memory");
    }
    qsort(list->ids, list->n, sizeof(*list->ids), id_compare);
    return SOURCE_OK;
}

static enum source_status lease_end_if_lost(struct hand *hand, void *context, size_t i)
{
    const struct list *doubted = context;
    json_t *found = NULL, *ended = NULL;
    char body[40];
    snprintf(body, sizeof(body), "{\"ID\":\"%" PRId64 "\"}", (int64_t)doubted->ids[i]);
    enum source_status status = hand_ask(hand, SIDE_ETCD, "kv/lease/timetolive", body, &found);
    if (status == SOURCE_OK && row_number(found, "ID") == doubted->ids[i] &&
        row_number(found, "grantedTTL") == 0) {
        status = hand_ask(hand, SIDE_CLUSTER, "kv/lease/revoke", body, &ended);
        if (status != SOURCE_OK && hand_says(hand, "lease not found")) {
            status = SOURCE_OK;
        }
    }
    json_decref(found);
    json_decref(ended);
    return status;
}

enum source_status stale_leases_end(struct crew *crew, bool is_last)
{
    struct list here = {.side = SIDE_CLUSTER}, there = {.side = SIDE_ETCD};
    enum source_status status = crew_run(crew, 1, list_read, &here);
    if (status != SOURCE_OK) {
        goto done;
    }
    if (here.n > 0) {
        status = crew_run(crew, 1, list_read, &there);
        const bool queries_each = status == SOURCE_REFUSED && is_last;
        if (status != SOURCE_OK && !queries_each) {
            goto done;
        }
    }
    size_t n = 0;
    for (size_t i = 0; i < here.n; i++) {
        if (there.n == 0 ||
            bsearch(&here.ids[i], there.ids, there.n, sizeof(*there.ids), id_compare) == NULL) {
            here.ids[n++] = here.ids[i];
        }
    }
    status = crew_run(crew, n, lease_end_if_lost, &here);
done:
    free(here.ids);
    free(there.ids);
    return status;
}
