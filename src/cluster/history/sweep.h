/* Rewrites one volume without the values that are erased (erasures.h), in short steps.
 *
 * It first only reads. At the first erased value it begins a draft, which finally takes the volume's place. An erased
 * put stays there, with zeros as its value and the mark COMMAND_ERASED. So the changes keep their revisions. Commands
 * that have failed lose their values, too. */
#ifndef TIERKV_CLUSTER_HISTORY_SWEEP_H
#define TIERKV_CLUSTER_HISTORY_SWEEP_H

#include "cluster/history/past.h"

/* Begins as zeros. */
struct sweep {
    struct entry_reader reader;
    struct command_compressor *compressor;
    uint64_t position, revision; /* Of the next entry, and before it */
    bool has_draft;
    struct writer draft; /* With a descriptor of its own for the folder */
};

/* Goes on with the i-th volume, which is not clean, until that time. It begins anew unless the volume is VOLUME_SWEEPING.
 * `archive` is that of any past, or of one of their shelves.
 *
 * 0. -EBADMSG or -ENOSPC: the archive is as it was. Or another negative errno number. */
int sweep_step(struct sweep *sweep, struct past *present, struct archive *archive, bool is_shelf,
               size_t i, uint64_t until_ms);
/* Removes the draft and frees the memory. It is then as at its beginning. */
void sweep_close(struct sweep *sweep);

#endif
