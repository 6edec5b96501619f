/* Makes the flags of a setting. base/syntax/hint.h describes and reads them. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_SHAPE_H
#define TIERKV_CLIENT_CLI_FORMATS_SHAPE_H

#include "base/syntax/hint.h"

/* The wide layout. */
static inline uint64_t shape_to_flags(uint32_t shape, uint32_t place)
{
    return (shape | place) != 0 ? (SHAPE_MARK << SHAPE_PLACE_BITS | place) << SHAPE_BITS | shape
                                : 0;
}

/* The flags that release 0.3 gives the setting, whose name is a whole key. */
uint64_t shape_to_former_flags(const struct setting *setting);
/* Flags with the whole shape and place. They are wide unless release 0.3 needs a part of the shape, and all fits
 * into a layout that it reads. */
uint64_t shape_to_common_flags(const struct setting *setting);
/* Whether it is an array from a file in which blanks mark bare strings. */
bool shape_has_marks(const struct setting *setting);
/* Removes those blanks. Returns whether there were any. */
bool shape_marks_drop(uint32_t shape, char *value, size_t *value_len);

#endif
