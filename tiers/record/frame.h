/* Compresses and decompresses single values with the calling thread's own zstd contexts, which end
 * with the thread. include/tiers/frames.h has the public functions. */
#ifndef TIERS_RECORD_FRAME_H
#define TIERS_RECORD_FRAME_H

#include "tiers/frames.h"

struct ZSTD_CDict_s;

/* Does the work of tiers_frame_make. `compressor` is made from `dictionary`. */
bool record_frame_make(const struct tiers_dictionary *dictionary,
                       const struct ZSTD_CDict_s *compressor, const void *value, size_t value_len,
                       void *buffer, struct tiers_frame *ret_frame);

#endif
