/* Makes the history of a restored node from the copy in its backup (copy.h). No history runs in that directory. Blocks. */
#ifndef TIERKV_CLUSTER_HISTORY_RESTORE_H
#define TIERKV_CLUSTER_HISTORY_RESTORE_H

#include "cluster/history/place.h"

#include <stddef.h>

struct history_restore {
    const char *directory;
    uint64_t revision; /* Of the backup. The revisions from there to `place` are left out */
    struct history_place place; /* Of the restored state */
    uint64_t erased;            /* The serial of its last erasure */
    /* Lends the next piece. 1; 0: there is none; or a negative code, which ends the restore */
    int (*next)(void *context, const void **ret_bytes, size_t *ret_n);
    void *context;
};

/* 0, the code of `next`, or a negative errno number. */
int history_restore(const struct history_restore *restore, uint8_t command_type);

#endif
