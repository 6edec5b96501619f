/* A *draft* is a new index that is written in a subfolder beside a damaged index. Once complete, it
 * replaces the damaged index by a rename. Use it from one thread. */
#ifndef TIERS_RECOVER_DRAFT_H
#define TIERS_RECOVER_DRAFT_H

#include "warm/private.h"

struct recover_draft {
    int fd; /* The folder of the damaged index */
    char path[WARM_PATH_BYTES];
};

/* Creates an empty subfolder of `directory`, and sets `draft->path` to it. Call recover_draft_end
 * after a failure, too. */
[[nodiscard]] int recover_draft_begin(struct recover_draft *draft, const char *directory);
/* Durably replaces the old index by the new one, unless `error` is set, and then removes the
 * subfolder. The new index must be synced and closed. With `keeps_old`, the old index stays as
 * data.mdb.damaged. Returns `error` if that is set, or else the result of the replacement. */
[[nodiscard]] int recover_draft_end(struct recover_draft *draft, int error, bool keeps_old);
/* Removes data.mdb.damaged, the old index that an earlier draft has kept. */
void recover_draft_remove_damaged(const struct recover_draft *draft);

#endif
