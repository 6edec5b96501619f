/* Keeps account of the damage in a history, and has it repaired.
 *
 *   VOLUME_SOUND    -> DOUBTED  a reader has met damage. The scrubber decides (scrub.h)
 *   SOUND, DOUBTED  -> DAMAGED  the scrubber or a sweep has found it
 *   DAMAGED, LOST   -> SOUND    a sweep has rewritten it, if need be with patches from members (sweep.h)
 *   DAMAGED         -> LOST     no member had some entry. They are asked again, with growing pauses
 *
 * Patches cannot bring back a version of a shelf, the summary of deletes, or a volume that had to go or is missing.
 * Such a loss is repaired by a new copy of the whole history. Until then it counts as a damaged file.
 *
 * The history's thread. The functions return 0 or a negative errno number. */
#ifndef TIERKV_CLUSTER_HISTORY_HEALING_H
#define TIERKV_CLUSTER_HISTORY_HEALING_H

#include "cluster/history/past.h"

/* Begins as zeros. */
struct healing {
    uint64_t damages_total;
    uint64_t n_volumes;     /* Damaged or lost */
    uint64_t n_losses;      /* That wait for a copy */
    uint64_t loss_revision; /* They no longer count once the history begins after it */
    bool wants_copy;
    bool has_cut; /* The last entries were damaged or missing at the start. The log may have them */
    bool has_doubt;
    uint64_t retry_at_ms, pause_ms;     /* For lost volumes. 0: there are none */
    struct read_failures ends_failures; /* Of the file `ends` of any past */
};

/* eras_open, with options that have an inventory. Logs and counts the files that are missing. */
int healing_open(struct healing *healing, struct past *present,
                 const struct archive_options *options);
/* After each use of the pasts that may have met damage or repaired it, and at retry_at_ms. Logs and counts it. */
int healing_survey(struct healing *healing, struct past *present, uint64_t now_ms);
/* Counts a loss that was logged already. */
void healing_loss_note(struct healing *healing, const struct past *present);
/* Writes a note again unless it has that number. */
int healing_note_check(struct healing *healing, const char *directory, const char *name,
                       uint64_t number);
/* Checks the files of the pasts that are no volumes. */
int healing_files_check(struct healing *healing, struct past *present);

#endif
