/* A key has only a name and a text. Its flags say how it stood in its file: its place in the order, and its shape
 * where a writer would guess wrong. Such flags have a mark, which tells them from those of applications. They stay
 * below 2^53, so that JavaScript does not round them. They are stored, so their bits must not change. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_SHAPE_H
#define TIERKV_CLIENT_CLI_FORMATS_SHAPE_H

#include "base/syntax/settings.h"

#define SHAPE_BITS       24
#define SHAPE_PLACE_BITS 22
#define SHAPE_PLACE_END  (1u << SHAPE_PLACE_BITS) /* Places begin at 1; 0: none */
#define SHAPE_MARK       UINT64_C(0x6b)           /* Above both */
/* Release 0.3 has no place, other bits for names, and this mark above 32 bits. */
#define SHAPE_FORMER_MARK UINT64_C(0x544b)

static inline bool shape_is_in_flags(uint64_t flags)
{
    return flags >> (SHAPE_BITS + SHAPE_PLACE_BITS) == SHAPE_MARK;
}

static inline bool shape_flags_are_foreign(uint64_t flags)
{
    return flags != 0 && !shape_is_in_flags(flags) && flags >> 32 != SHAPE_FORMER_MARK;
}

static inline uint32_t shape_of_flags(uint64_t flags)
{
    return shape_is_in_flags(flags) ? (uint32_t)flags % (1u << SHAPE_BITS) : 0;
}

/* As shape_of_flags, but also for the flags of release 0.3. */
uint32_t shape_of_key(uint64_t flags, const char *name, size_t name_len);

static inline uint32_t shape_place_of_flags(uint64_t flags)
{
    return shape_is_in_flags(flags) ? (uint32_t)(flags >> SHAPE_BITS) % SHAPE_PLACE_END : 0;
}

static inline uint64_t shape_to_flags(uint32_t shape, uint32_t place)
{
    return (shape | place) != 0 ? (SHAPE_MARK << SHAPE_PLACE_BITS | place) << SHAPE_BITS | shape
                                : 0;
}

#endif
