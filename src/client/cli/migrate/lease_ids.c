/* Lists the ids of a store's leases. etcd's API has no pages for them, so the one response is
 * parsed a lease at a time. */
#include "client/cli/migrate/lease_ids.h"

#include "base/array.h"
#include "client/library/row.h"

#include <stdlib.h>

int lease_ids_compare(const void *a, const void *b)
{
    const uint64_t one = *(const uint64_t *)a, other = *(const uint64_t *)b;
    return (one > other) - (one < other);
}

struct listing {
    struct lease_ids *list;
    bool no_memory;
};

static bool id_take(void *context, const json_t *lease)
{
    struct listing *listing = context;
    struct lease_ids *list = listing->list;
    if (array_reserve(&list->ids, &list->capacity, list->n + 1)) {
        list->ids[list->n++] = row_number(lease, "ID");
    } else {
        listing->no_memory = true;
    }
    return true;
}

enum source_status lease_ids_read(struct lease_ids *list, struct worker_pool_worker *worker,
                                  enum worker_side side)
{
    struct listing listing = {.list = list};
    const struct splitter_reader reader = {"leases", id_take, &listing};
    list->n = 0;
    enum source_status status = worker_pool_list(worker, side, "kv/lease/leases", &reader);
    if (status == SOURCE_OK && listing.no_memory) {
        status = worker_pool_fail(worker, SOURCE_REFUSED, "out of memory");
    }
    if (status != SOURCE_OK) {
        list->n = 0;
    }
    if (list->n > 0) {
        qsort(list->ids, list->n, sizeof(*list->ids), lease_ids_compare);
    }
    return status;
}

bool lease_ids_contain(const struct lease_ids *list, uint64_t id)
{
    return list->n > 0 && bsearch(&id, list->ids, list->n, sizeof(id), lease_ids_compare) != NULL;
}
