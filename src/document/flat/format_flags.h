/* Format flags ("hints"): how a key's 64-bit flags record the way a field was written in its
 * configuration file.
 *
 * `tierkv import` stores each field as a key with a plain text value. To restore the file, an
 * export also needs:
 * - the *place*, which is the field's position in the file;
 * - the *shape*, which is the SETTING_ bits of settings.h. They record quoting and nesting where an
 *   export would guess wrong.
 *
 * A constant mark in the high bits distinguishes format flags from an application's own flags. The
 * flags stay below 2^53, so that JavaScript does not round them. They are stored, so their layouts
 * must not change. An import writes the wide layout, and all three are read:
 *
 *   layout  fields, from the highest bit to the lowest (width)
 *   wide    FORMAT_FLAGS_MARK, place (22), shape (24)
 *   former  FORMAT_FLAGS_FORMER_MARK, 0, slashes (29), type (2)
 *   common  FORMAT_FLAGS_FORMER_MARK, 1, bare names (2), place (22), slashes (5), type (2)
 *
 * - "type" is SETTING_QUOTED and SETTING_BARE.
 * - "slashes" has a bit for each slash in the key, which is set if the slash is part of a name.
 * - "bare names" has a bit for each part of the key that looks like a number or boolean, which is
 *   set if that name was unquoted.
 *
 * "slashes" and "bare names" are counted from the key's end backwards. In a shape they are
 * interleaved, from SETTING_NAME upwards. The former layout has no place, and
 * format_flags_have_shape() does not count it.
 */
#ifndef TIERKV_DOCUMENT_FLAT_FORMAT_FLAGS_H
#define TIERKV_DOCUMENT_FLAT_FORMAT_FLAGS_H

#include "document/flat/settings.h"

#define FORMAT_FLAGS_BITS       24
#define FORMAT_FLAGS_PLACE_BITS 22
/* Places run from 1 to below this limit. 0 means that no place is recorded. */
#define FORMAT_FLAGS_PLACE_END   (1u << FORMAT_FLAGS_PLACE_BITS)
#define FORMAT_FLAGS_MARK        UINT64_C(0x6b)
#define FORMAT_FLAGS_FORMER_MARK UINT64_C(0x544b)

static inline bool format_flags_are_wide(uint64_t flags)
{
    return flags >> (FORMAT_FLAGS_BITS + FORMAT_FLAGS_PLACE_BITS) == FORMAT_FLAGS_MARK;
}

/* Returns whether the flags record both shape and place, which the wide and the common layout do.
 */
static inline bool format_flags_have_shape(uint64_t flags)
{
    return format_flags_are_wide(flags) || flags >> 31 == (FORMAT_FLAGS_FORMER_MARK << 1 | 1);
}

static inline bool format_flags_are_foreign(uint64_t flags)
{
    return flags != 0 && !format_flags_are_wide(flags) && flags >> 32 != FORMAT_FLAGS_FORMER_MARK;
}

/* Returns the flags of a key after a put that names none: its format flags stay. */
static inline uint64_t format_flags_kept(uint64_t flags)
{
    return format_flags_are_foreign(flags) ? 0 : flags;
}

/* These two functions extract the shape and the place from flags of any layout. They return 0 for
 * an application's own flags. */
uint32_t format_flags_of_key(uint64_t flags, const char *name, size_t name_len);
uint32_t format_flags_place(uint64_t flags);

/* Converts a mask of slashes to shape bits. `slashes` has one bit for each slash in `name`, with
 * bit 0 for the last slash. A set bit means that the slash is part of a name, and does not separate
 * levels. */
uint32_t format_flags_of_slashes(uint32_t slashes, const char *name, size_t name_len);
/* Extracts from a key's flags the mask of slashes that format_flags_of_slashes() takes. */
uint32_t format_flags_slashes_of_key(uint64_t flags, const char *name, size_t name_len);

/* Returns whether the text can be written unquoted in YAML, and some parser may then read it as a
 * boolean, null, a number or a timestamp. */
bool format_hint_is_typed(const char *bytes, size_t n);
/* Returns whether some YAML parser reads the unquoted text as a boolean or null, such as yes, off
 * or ~. */
bool format_hint_is_word(const char *text, size_t n);

#endif
