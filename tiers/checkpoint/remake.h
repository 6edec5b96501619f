/* Makes the rest of a damaged cold segment anew, for a stream whose rows have left and point into it.
 *
 * Each live record keeps its place and size. It is copied if it is sound, and else encoded from a repaired value.
 * Dead records of zeros fill the gaps. Memory: the keys of one segment, and one record. Blocks. */
#ifndef TIERS_CHECKPOINT_REMAKE_H
#define TIERS_CHECKPOINT_REMAKE_H

#include "checkpoint/ledger.h"
#include "checkpoint/private.h"
#include "cold/stream.h"

/* The caller sets the first members, and the rest to zero. */
struct checkpoint_remake {
    struct tiers_checkpoint *checkpoint;
    struct warm_segment segment;
    int fd; /* -1: the file is gone */

    struct ledger *places; /* Of the live records that are left. NULL: not begun */
    struct cold_codec *codec;
    unsigned char *bytes;
    size_t capacity;
};

/* Walks the whole index. A record or padding begins at `offset`, or it is 0. */
int checkpoint_remake_begin(struct checkpoint_remake *remake, uint64_t offset);
/* Puts into `bytes` what the stream is to take next: the header, a record or padding.
 * TIERS_BUSY: a value has no good copy now, or does not fit its place. */
int checkpoint_remake_next(struct checkpoint_remake *remake, const struct cold_stream *stream,
                           size_t *ret_n);
void checkpoint_remake_end(struct checkpoint_remake *remake);

#endif
