/* Takes the head off the zstd frame of a short value, and puts it back. Does no I/O, and runs on any
 * thread.
 *
 * Such a frame has one block. Its *head*, the headers of frame and block (RFC 8878), takes about 13
 * bytes, and says only what the item knows already: the two lengths and the dictionary. The
 * index stores the rest.
 */
#ifndef TIERS_WARM_BLOCK_FRAME_H
#define TIERS_WARM_BLOCK_FRAME_H

#include "warm/dictionaries.h"
#include "warm/warm.h"

#include <lmdb.h>

#define WARM_FRAME_HEAD_BYTES_MAX 16
/* The longest frame without a head. Its item always fits into a block. */
#define WARM_HEADLESS_BYTES_MAX 1536

struct warm_frame_buffer {
    unsigned char bytes[WARM_FRAME_HEAD_BYTES_MAX + WARM_HEADLESS_BYTES_MAX];
};

/* Takes the head off the item's frame, and returns true. Does nothing unless the item has a short
 * frame whose head can be rebuilt exactly. */
bool warm_frame_strip(const struct warm_dictionaries *set, struct warm_item *item);

/* The following functions need an item with a frame. */

/* Returns the frame with its head. The result points to the item's frame, or into `buffer`. */
MDB_val warm_frame_whole(const struct warm_dictionaries *set, const struct warm_item *item,
                         struct warm_frame_buffer *buffer);
size_t warm_frame_whole_len(const struct warm_dictionaries *set, const struct warm_item *item);

#endif
