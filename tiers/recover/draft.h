/* A new index in a folder beside a damaged one, whose place it takes when it is complete. One thread. */
#ifndef TIERS_RECOVER_DRAFT_H
#define TIERS_RECOVER_DRAFT_H

#include "warm/private.h"

struct warm_draft {
    int fd; /* The folder of the damaged index */
    char path[WARM_PATH_BYTES];
};

/* Makes the empty folder `path`. Call warm_draft_end after a failure, too. */
int warm_draft_begin(struct warm_draft *draft, const char *directory);
/* The new index must be closed, and synced. Unless `error` is set, it replaces the old one durably. That stays as
 * data.mdb.damaged with `keeps_old`. Returns the first error. */
int warm_draft_end(struct warm_draft *draft, int error, bool keeps_old);
/* Removes the file that an earlier draft has kept. */
void warm_draft_forget(const struct warm_draft *draft);

#endif
