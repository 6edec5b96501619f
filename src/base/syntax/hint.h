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
#ifndef TIERKV_BASE_SYNTAX_HINT_H
#define TIERKV_BASE_SYNTAX_HINT_H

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
/* The reverse, from the flags of a key. */
uint32_t shape_slashes_of_key(uint64_t flags, const char *name, size_t name_len);

/* Without quotes it reads back, and may be a truth value, null, a number or a time to some parser of YAML. */
bool hint_is_typed(const char *text, size_t n);
/* The same for a truth value or null alone. */
bool hint_is_word(const char *text, size_t n);

/* ---- For the writer of flags ---- */

/* The lowest bit of each field, in the former and the common layout. */
#define HINT_SLASHES_AT 2
#define HINT_PLACE_AT   7
#define HINT_BARE_AT    (HINT_PLACE_AT + SHAPE_PLACE_BITS)
#define HINT_COMMON_AT  31

#define SHAPE_TYPE (SHAPE_QUOTED | SHAPE_BARE)

/* Which of the bits of SHAPE_NAME stand for slashes, and which for parts that may be bare. */
struct hint_name_bits {
    uint32_t slashes, parts;
};

struct hint_name_bits hint_name_bits_find(const char *name, size_t end);
/* Moves the bits that `mask` chooses to the low end. */
uint32_t hint_bits_gather(uint32_t bits, uint32_t mask);
/* The reverse. */
uint32_t hint_bits_spread(uint32_t gathered, uint32_t mask);

#endif
