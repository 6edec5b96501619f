/* Shortens a volume of the journal that is much larger than the size limit allows, because it was
 * written under a higher limit. Its newest entries are copied to a draft file, which then takes
 * its place.
 *
 * The copying is resumable (step.h). Between two steps the journal may grow, but no volume may be
 * deleted or rewritten.
 */
#ifndef TIERKV_HISTORY_JOURNAL_VOLUME_CUT_H
#define TIERKV_HISTORY_JOURNAL_VOLUME_CUT_H

#include "history/journal/volume_series.h"

/* Initialize it with zeros. */
struct volume_cut {
    bool is_open;      /* The draft file may exist */
    size_t volume;     /* The position in the journal of the volume to cut */
    uint64_t position; /* The offset of the next entry to copy */
    struct writer draft;
    struct volume rest; /* The finished draft, with its file closed */
};

/* Begins a draft for as much of finished volume `i` as fits into the size limit, beside all later
 * volumes and `other_bytes`. The cut stays closed if the volume is not oversized, or cannot be cut.
 */
void volume_cut_begin(struct volume_cut *cut, struct volume_series *journal, size_t i,
                      uint64_t other_bytes);
/* Copies entries. Returns 0 once cut->rest is complete, STEP_PAUSED, or a negative errno number. A
 * failure has harmed nothing but the draft. */
int volume_cut_step(struct volume_cut *cut, struct volume_series *journal, uint64_t until_ms);
/* Durably replaces the volume by the finished draft, and drops all older volumes. Closes the cut. */
int volume_cut_commit(struct volume_cut *cut, struct volume_series *journal);
/* Deletes the draft file, if it is still there, and zeroes the struct. */
void volume_cut_close(struct volume_cut *cut);

#endif
