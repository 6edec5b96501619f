/* Rewrites one volume without the values that are erased (erasures.h), and without its damage, in short steps.
 *
 * It first only reads. At the first erased value it begins a draft, which finally takes the volume's place. An erased
 * put stays there, with zeros as its value and the mark COMMAND_ERASED. So the changes keep their revisions. Commands
 * that have failed lose their values, too.
 *
 * A damaged volume always gets a draft, and so a new directory. A shelf goes without its damaged entries. In an archive,
 * patches take their place. Where there is none, the keys stay in the directory, and lead to zeros. So no older version
 * is taken for a lost one, and a later sweep can still bring it back. */
#ifndef TIERKV_CLUSTER_HISTORY_SWEEP_H
#define TIERKV_CLUSTER_HISTORY_SWEEP_H

#include "cluster/history/patches.h"

/* Begins as zeros. */
struct sweep {
    struct entry_reader reader;
    struct command_compressor *compressor;
    uint64_t position, revision; /* Of the next entry, and before it */
    bool has_draft;
    struct writer draft; /* With a descriptor of its own for the folder */
    bool mends;          /* The volume was known to be damaged at the beginning */
    bool is_spoiled;     /* The draft is of no use: it only looks for further holes */
    bool has_patched;
    uint64_t lost; /* The last revision of a hole without a patch; or 0 */
};

/* Goes on with a volume that is not clean, until that time. It begins anew unless the volume is VOLUME_SWEEPING. A
 * damaged volume needs patches that are idle, or ready for it. `erases`: its damaged bytes must go, even without patches.
 *
 * 0, also if the volume stays suspect: it is damaged, or wants patches. -EBADMSG: only with `erases`, if it cannot be
 * rewritten. -EAGAIN: it would give up entries after read errors that may pass (base/read_failures.h). After these
 * and -ENOSPC the archive is as it was. Or another negative errno number. */
int sweep_step(struct sweep *sweep, struct past *present, struct past_volume at,
               struct patches *patches, bool erases, uint64_t until_ms);
/* Removes the draft and frees the memory. It is then as at its beginning. */
void sweep_close(struct sweep *sweep);

/* The reader's entry, decompressed and without the values that are erased. The caller frees it. NULL: it has none.
 * `revision` is the one before it. */
int sweep_entry(struct past *present, struct entry_reader *reader, const struct volume *volume,
                bool is_shelf, uint64_t revision, unsigned char **ret_copy);

#endif
