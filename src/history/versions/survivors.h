/* Chooses the versions that must outlive their volume of the journal, and copies them to the
 * version stores (period.h). These survive:
 *
 * - a version that a remaining change has replaced;
 * - a version among the last ones of its key (quiet.h);
 * - of a current version, only its authorship, because the engine has the rest.
 *
 * The functions return 0 or a negative errno number.
 */
#ifndef TIERKV_HISTORY_VERSIONS_SURVIVORS_H
#define TIERKV_HISTORY_VERSIONS_SURVIVORS_H

#include "history/period.h"
#include "history/versions/successors.h"

/* Initialize it with zeros, and set the first two fields. */
struct survivors {
    uint64_t begin;     /* The revision after which the journal will begin */
    uint64_t oldest_ms; /* A version that was replaced by this time is too old for quiet.h */
    /* The entries with an author or a note, in order. Each is given by its volume's position in the
     * journal, and its offset in that volume. */
    uint64_t *named;
    size_t n_named, named_capacity;

    size_t volume; /* The position in the journal of the volume whose versions are chosen */
    struct survivor *chosen; /* In the order of their revisions */
    size_t n, capacity, n_saved;
    bool is_damaged; /* An entry was damaged, and its versions are lost. The owner resets it */
};

/* Notes that an entry has an author or a note, which a volume's index does not show. Call it in the
 * order of the journal. */
int survivors_name(struct survivors *survivors, size_t volume, uint64_t position);
/* Chooses the survivors among the versions of a volume that `successors` has loaded. If
 * `replaced_after` is not 0, considers only versions that were current at that revision, and have
 * been replaced since. */
int survivors_choose(struct survivors *survivors, const struct successors *successors,
                     const struct volume_series *journal, size_t volume, uint64_t replaced_after);
/* Copies the chosen versions, without a sync. Is resumable (step.h), and may return STEP_PAUSED. */
int survivors_save(struct survivors *survivors, const struct successors *successors,
                   struct period *period, uint64_t until_ms);
void survivors_close(struct survivors *survivors);

#endif
