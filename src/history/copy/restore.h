/* Writes the history files of a restored node from the copy in its backup (copy.h). No running
 * history may use the directory meanwhile. The call blocks.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_COPY_RESTORE_H
#define TIERKV_HISTORY_COPY_RESTORE_H

#include "history/place.h"

#include <stddef.h>

struct history_restore {
    const char *directory;
    /* The backup's revision. The revisions from there to place.revision are skipped. */
    uint64_t revision;
    struct history_place place; /* The log position and revision of the restored state */
    uint64_t erased;            /* The serial of the restored state's last erasure */
    /* Lends the next piece of the copy. Returns 1, 0 at the end, or a negative code, which ends the
     * restore. NULL if there is no copy. */
    int (*next)(void *context, const void **ret_bytes, size_t *ret_n);
    void *context;
};

/* Writes the history's files. Returns 0, the code of `next`, or a negative errno number. */
int history_restore(const struct history_restore *restore, uint8_t command_type);

#endif
