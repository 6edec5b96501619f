/* See history.h: the checks that need no search. history_search.c has the others. */
#include "lib/history.h"

bool history_is_monotonic(const struct history_read *reads, size_t n)
{
    struct history_read newest = {.revision = 0};

    for (size_t i = 0; i < n; i++) {
        if (reads[i].revision == 0) {
            continue;
        }
        if (reads[i].revision < newest.revision ||
            (reads[i].revision == newest.revision && reads[i].value != newest.value)) {
            return false;
        }
        newest = reads[i];
    }
    return true;
}

static bool was_written(const struct history_op *ops, size_t n_ops, const struct history_read *read)
{
    for (size_t i = 0; i < n_ops; i++) {
        if (ops[i].write && !ops[i].refused && ops[i].value == read->value &&
            ops[i].begin < read->end) {
            return true;
        }
    }
    return false;
}

bool history_was_written(const struct history_op *ops, size_t n_ops,
                         const struct history_read *reads, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (reads[i].value != 0 && !was_written(ops, n_ops, &reads[i])) {
            return false;
        }
    }
    return true;
}

bool history_is_fenced(const struct history_grant *grants, size_t n_grants,
                       const struct history_guarded *writes, size_t n)
{
    for (size_t i = 0; i < n_grants; i++) {
        for (size_t k = 0; k < i; k++) {
            if (grants[k].token == grants[i].token) {
                return false;
            }
        }
        for (size_t k = 0; k < n; k++) {
            if (grants[i].token > writes[k].token && grants[i].end < writes[k].begin) {
                return false;
            }
        }
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < n; k++) {
            if (writes[i].token < writes[k].token && writes[i].revision >= writes[k].revision) {
                return false;
            }
        }
    }
    return true;
}
