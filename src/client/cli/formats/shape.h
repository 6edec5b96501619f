/* A key has only a name and a text. Its flags say how it stood in its file: its place in the order, and its shape
 * where a writer would guess wrong. Such flags have a mark, which tells them from those of applications. They stay
 * below 2^53, so that JavaScript does not round them. They are stored, so their bits must not change.
 *
 *   layout   from the highest bit to the lowest                                     who reads it
 *   wide     SHAPE_MARK, place (22), shape (24)                                     0.4 and later
 *   former   SHAPE_FORMER_MARK, 0, slashes (29), type (2)                           all
 *   common   SHAPE_FORMER_MARK, 1, bare names (2), place (22), slashes (5), type    all; 0.3 and 0.4 as former
 *
 * The type is SHAPE_QUOTED and SHAPE_BARE. The bits of SHAPE_NAME are parted into those of slashes and those of
 * bare names, each from the name's end backwards. Releases 0.3 and 0.4 read as many bits of slashes as the name has
 * slashes, and so overlook the rest. The former layout has no place, and does not count as a note. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_SHAPE_H
#define TIERKV_CLIENT_CLI_FORMATS_SHAPE_H

#include "base/syntax/settings.h"

#define SHAPE_BITS        24
#define SHAPE_PLACE_BITS  22
#define SHAPE_PLACE_END   (1u << SHAPE_PLACE_BITS) /* Places begin at 1; 0: none */
#define SHAPE_MARK        UINT64_C(0x6b)
#define SHAPE_FORMER_MARK UINT64_C(0x544b)

static inline bool shape_flags_are_wide(uint64_t flags)
{
    return flags >> (SHAPE_BITS + SHAPE_PLACE_BITS) == SHAPE_MARK;
}

/* Whether the flags are a note: wide or common. */
static inline bool shape_is_in_flags(uint64_t flags)
{
    return shape_flags_are_wide(flags) || flags >> 31 == (SHAPE_FORMER_MARK << 1 | 1);
}

static inline bool shape_flags_are_foreign(uint64_t flags)
{
    return flags != 0 && !shape_flags_are_wide(flags) && flags >> 32 != SHAPE_FORMER_MARK;
}

/* These two read all layouts. */
uint32_t shape_of_key(uint64_t flags, const char *name, size_t name_len);
uint32_t shape_place_of_flags(uint64_t flags);

/* The bits of SHAPE_NAME for the slashes that open no level. `slashes` has one bit for each, from the end backwards. */
uint32_t shape_of_slashes(uint32_t slashes, const char *name, size_t name_len);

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
