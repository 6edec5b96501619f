/* Encodes a setting's *shape* (quoting and nesting) and *place* (position in its file) into a key's
 * flags, in the *wide* layout. document/flat/format_flags.h describes and decodes the layouts. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_SHAPE_H
#define TIERKV_CLIENT_CLI_OVERLAYS_SHAPE_H

#include "document/flat/format_flags.h"

/* Returns the flags in the wide layout, or 0 if there is nothing to record. */
static inline uint64_t shape_to_flags(uint32_t shape, uint32_t place)
{
    return (shape | place) != 0
               ? (FORMAT_FLAGS_MARK << FORMAT_FLAGS_PLACE_BITS | place) << FORMAT_FLAGS_BITS | shape
               : 0;
}

#endif
