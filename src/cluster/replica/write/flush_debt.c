/* The list of the entries that have deleted many keys: see flush_debt.h. */
#include "cluster/replica/write/flush_debt.h"

#include <string.h>

void flush_debt_add(struct flush_debt *debt, struct flush_debt_mark added, uint64_t mark_bytes_min)
{
    if (debt->n > 0 && debt->marks[debt->n - 1].bytes < mark_bytes_min) {
        added.bytes += debt->marks[--debt->n].bytes;
    } else if (debt->n == FLUSH_DEBT_MARKS) {
        debt->forgotten_index = debt->marks[0].index;
        memmove(debt->marks, debt->marks + 1, --debt->n * sizeof(*debt->marks));
    }
    debt->marks[debt->n++] = added;
}

/* Returns the position of the oldest mark after `index`, or debt->n if there is none. */
static size_t first_after(const struct flush_debt *debt, uint64_t index)
{
    size_t at = debt->n;
    while (at > 0 && debt->marks[at - 1].index > index) {
        at--;
    }
    return at;
}

uint64_t flush_debt_bytes(const struct flush_debt *debt, uint64_t index)
{
    uint64_t bytes = 0;
    for (size_t at = first_after(debt, index); at < debt->n; at++) {
        bytes += debt->marks[at].bytes;
    }
    return bytes;
}

bool flush_debt_is_older(const struct flush_debt *debt, uint64_t index, uint64_t time_ms)
{
    const size_t at = first_after(debt, index);
    return index < debt->forgotten_index || (at < debt->n && debt->marks[at].time_ms < time_ms);
}
