/* Finds the users, roles or issuers that differ between two snapshots. */
#ifndef TIERKV_STATE_GRANTS_COMPARISON_H
#define TIERKV_STATE_GRANTS_COMPARISON_H

#include "state/grants/grants.h"

#include <string.h>

/* Set the two lists, and zero the positions in them. */
struct grants_comparison {
    const struct grants_items *before, *after;
    size_t before_at, after_at;
};

/* Finds the next item that was added (*ret_old is NULL), removed (*ret_new is NULL) or changed.
 * Returns false at the end. Snapshots share unchanged items, so comparing pointers is enough. */
static inline bool grants_comparison_next(struct grants_comparison *comparison,
                                          const struct grants_item **ret_old,
                                          const struct grants_item **ret_new)
{
    const struct grants_items *before = comparison->before, *after = comparison->after;
    size_t b = comparison->before_at, a = comparison->after_at;
    while (b < before->n && a < after->n && before->items[b] == after->items[a]) {
        b++;
        a++;
    }
    if (b == before->n && a == after->n) {
        return false;
    }
    const int order = b == before->n  ? 1
                      : a == after->n ? -1
                                      : strcmp(before->items[b]->name, after->items[a]->name);
    *ret_old = order <= 0 ? before->items[b] : NULL;
    *ret_new = order >= 0 ? after->items[a] : NULL;
    comparison->before_at = b + (order <= 0);
    comparison->after_at = a + (order >= 0);
    return true;
}

#endif
