/* The engine's side of packed versions, whose values are still compressed
 * (include/tiers/packed.h). */
#ifndef TIERS_RECORD_PACKED_H
#define TIERS_RECORD_PACKED_H

#include "tiers/packed.h"

/* Makes a version with one reference. It has a copy of the frame, and a reference to the
 * dictionary. Returns NULL if memory runs out. */
const struct tiers_packed *packed_copy(const struct tiers_packed *version);

/* Returns the form in which zstd decompresses with the dictionary, or NULL if `dictionary` is
 * NULL. */
const struct ZSTD_DDict_s *packed_decompressor(const struct tiers_dictionary *dictionary);

#endif
