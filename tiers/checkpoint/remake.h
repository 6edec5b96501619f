/* Reconstructs the rest of a damaged cold segment, for a stream that has already sent the rows that
 * point into it.
 *
 * Each *live* record (one that a row points to) keeps its offset and size. It is copied if it is
 * intact, and otherwise encoded from a repaired value. A pack is encoded from its live members. Dummy records of zeros fill the gaps. Needs
 * memory for the keys of one segment and for one record. The functions block.
 */
#ifndef TIERS_CHECKPOINT_REMAKE_H
#define TIERS_CHECKPOINT_REMAKE_H

#include "checkpoint/private.h"
#include "checkpoint/row_sorter.h"
#include "cold/stream.h"

/* The state of one reconstruction. The caller sets the first three fields, and zeroes the rest. */
struct checkpoint_remake {
    struct tiers_checkpoint *checkpoint;
    struct warm_segment segment;
    int fd; /* The segment's file, or -1 if it is gone */

    /* The keys of the remaining live records, sorted by offset. NULL before
     * checkpoint_remake_begin. */
    struct row_sorter *places;
    struct cold_codec *codec;
    struct cold_pack *old_pack, *new_pack;
    unsigned char *bytes;
    size_t capacity;
};

/* Lists the segment's live records from `offset` on, by reading the whole index. `offset` must be
 * 0, or the start of a record or of padding. */
[[nodiscard]] int checkpoint_remake_begin(struct checkpoint_remake *remake, uint64_t offset);
/* Puts the next piece of the segment into `remake->bytes`: the header, a record, a pack or padding. Returns
 * TIERS_BUSY if a value has no good copy now, or does not fit its old size. */
[[nodiscard]] int checkpoint_remake_next(struct checkpoint_remake *remake,
                                         const struct cold_stream *stream, size_t *ret_n);
void checkpoint_remake_end(struct checkpoint_remake *remake);

#endif
