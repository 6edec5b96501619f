/* See shape.h. */
#include "client/cli/formats/shape.h"

#include "client/cli/formats/outline.h"

#include <string.h>

/* The lowest bit of each field, in the former and the common layout. */
#define SLASHES_AT 2
#define PLACE_AT   7
#define BARE_AT    (PLACE_AT + SHAPE_PLACE_BITS)
#define COMMON_AT  31

#define SHAPE_TYPE (SHAPE_QUOTED | SHAPE_BARE)

/* Which of the bits of SHAPE_NAME stand for slashes, and which for parts that may be bare. */
struct name_bits {
    uint32_t slashes, parts;
};

static struct name_bits name_bits_find(const char *name, size_t end)
{
    struct name_bits bits = {0};

    for (uint32_t bit = SHAPE_NAME; bit < 1u << SHAPE_BITS; bit <<= 1) {
        const char *slash = memrchr(name, '/', end);
        const size_t begin = slash != NULL ? (size_t)(slash - name) + 1 : 0;
        if (begin < end && outline_is_typed(name + begin, end - begin)) {
            bits.parts |= bit;
            bit <<= 1;
        }
        if (slash == NULL) {
            break;
        }
        bits.slashes |= bit % (1u << SHAPE_BITS);
        end = begin - 1;
    }
    return bits;
}

/* Moves the bits that `mask` chooses to the low end. */
static uint32_t bits_gather(uint32_t bits, uint32_t mask)
{
    uint32_t gathered = 0;
    for (uint32_t bit = 1; mask != 0; mask &= mask - 1, bit <<= 1) {
        gathered |= (bits & mask & -mask) != 0 ? bit : 0;
    }
    return gathered;
}

/* The reverse. */
static uint32_t bits_spread(uint32_t gathered, uint32_t mask)
{
    uint32_t bits = 0;
    for (; mask != 0; mask &= mask - 1, gathered >>= 1) {
        bits |= (gathered & 1) != 0 ? mask & -mask : 0;
    }
    return bits;
}

uint32_t shape_of_key(uint64_t flags, const char *name, size_t name_len)
{
    const uint32_t low = (uint32_t)flags;

    if (flags >> 32 != SHAPE_FORMER_MARK) {
        return shape_flags_are_wide(flags) ? low % (1u << SHAPE_BITS) : 0;
    }
    const struct name_bits bits = name_bits_find(name, name_len);
    const bool is_common = shape_is_in_flags(flags);
    return (low & SHAPE_TYPE) |
           bits_spread((is_common ? low % (1u << PLACE_AT) : low) >> SLASHES_AT, bits.slashes) |
           bits_spread(is_common ? low % (1u << COMMON_AT) >> BARE_AT : 0, bits.parts);
}

uint32_t shape_of_slashes(uint32_t slashes, const char *name, size_t name_len)
{
    return bits_spread(slashes, name_bits_find(name, name_len).slashes);
}

uint32_t shape_place_of_flags(uint64_t flags)
{
    const unsigned at = shape_flags_are_wide(flags) ? SHAPE_BITS : PLACE_AT;
    return shape_is_in_flags(flags) ? (uint32_t)(flags >> at) % SHAPE_PLACE_END : 0;
}

uint64_t shape_to_former_flags(const struct setting *setting)
{
    const struct name_bits bits = name_bits_find(setting->name, setting->name_len);
    const uint32_t low = outline_former_type(setting) | bits_gather(setting->shape, bits.slashes)
                                                            << SLASHES_AT;

    return low != 0 ? SHAPE_FORMER_MARK << 32 | low : 0;
}

static bool may_have_marks(uint32_t shape, const char *value)
{
    return (shape & SHAPE_BARE) != 0 && *value == '[';
}

/* In an array from a file, each blank outside strings is a mark. `out` may be the array, or NULL. Returns the
 * length without marks. */
static size_t unmarked_copy(const char *array, char *out)
{
    size_t n = 0;

    for (bool is_inside = false, is_escaped = false; *array != '\0'; array++) {
        const char c = *array;
        is_inside ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        if (out != NULL) {
            out[n] = c;
        }
        n += is_inside || c != ' ';
    }
    return n;
}

bool shape_has_marks(const struct setting *setting)
{
    return may_have_marks(setting->shape, setting->value) &&
           unmarked_copy(setting->value, NULL) < setting->value_len;
}

uint64_t shape_to_common_flags(const struct setting *setting)
{
    const uint64_t wide = shape_to_flags(setting->shape, setting->place);
    const uint64_t former = shape_to_former_flags(setting);

    /* Release 0.4 knows the marks of an array only by wide flags, and 0.3 not at all. */
    if (former == 0 || shape_has_marks(setting)) {
        return wide;
    }
    const struct name_bits bits = name_bits_find(setting->name, setting->name_len);
    const uint32_t low = 1u << COMMON_AT | bits_gather(setting->shape, bits.parts) << BARE_AT |
                         setting->place << PLACE_AT | (setting->shape & SHAPE_TYPE);
    const uint64_t common = former | low;
    const bool has_all = shape_of_key(common, setting->name, setting->name_len) == setting->shape &&
                         shape_place_of_flags(common) == setting->place;
    /* In a deep name, the others would take bits of the place for those of slashes. */
    return has_all && bits_spread(low >> SLASHES_AT, bits.slashes) == 0 ? common : wide;
}

bool shape_marks_drop(uint32_t shape, char *value, size_t *value_len)
{
    const size_t before = *value_len;

    if (may_have_marks(shape, value)) {
        *value_len = unmarked_copy(value, value);
        value[*value_len] = '\0';
    }
    return *value_len < before;
}
