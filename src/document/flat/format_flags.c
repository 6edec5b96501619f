/* Decodes format flags. `tierkv import` stores each field of a configuration file as a key, and
 * records the field's position ("place"), and its quoting and nesting ("shape"), in the key's
 * 64-bit flags. format_flags.h describes the bit layouts. */
#include "document/flat/format_flags.h"

#include "document/flat/syntax.h"

#include <string.h>
#include <strings.h>

/* A longer text always counts as a string, not as a number or timestamp. */
#define TYPED_BYTES_MAX 1000

/* The position of the lowest bit of each bit field of the flags, in the layouts "former" and
 * "common" of the table in format_flags.h. */
#define FORMAT_HINT_SLASHES_AT 2
#define FORMAT_HINT_PLACE_AT   7
#define FORMAT_HINT_BARE_AT    (FORMAT_HINT_PLACE_AT + FORMAT_FLAGS_PLACE_BITS)
#define FORMAT_HINT_COMMON_AT  31

#define FORMAT_FLAGS_TYPE (SETTING_QUOTED | SETTING_BARE)

/* Apart from its lowest four bits, a shape describes the key's name. It has one bit for each slash,
 * and one bit for each part between slashes that looks like a number or a boolean. So the meaning
 * of each bit depends on the name. For one name, the mask `slashes` selects the bits of the first
 * kind, and the mask `parts` those of the second kind. */
struct name_bits {
    uint32_t slashes, parts;
};

bool format_hint_is_word(const char *text, size_t n)
{
    static const char *const words[] = {"y",   "n",    "yes",   "no",  "on",
                                        "off", "true", "false", "null"};

    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        if (n == strlen(words[i]) && strncasecmp(text, words[i], n) == 0) {
            return true;
        }
    }
    return n == 0 || (n == 1 && *text == '~');
}

/* Returns whether the text looks like a YAML timestamp, such as 2001-12-14 21:59:43.10 -5. */
static bool is_time_in_yaml(const char *text, size_t n)
{
    return strspn(text, SYNTAX_DIGITS) == 4 && text[4] == '-' &&
           strspn(text, SYNTAX_DIGITS "-+:.TtZ ") == n && strstr(text, ": ") == NULL &&
           strchr(": ", text[n - 1]) == NULL;
}

bool format_hint_is_typed(const char *bytes, size_t n)
{
    char text[TYPED_BYTES_MAX + 1];

    if (n > TYPED_BYTES_MAX || memchr(bytes, '\0', n) != NULL) {
        return false;
    }
    memcpy(text, bytes, n);
    text[n] = '\0';
    const char *digits = text + (*text == '-' || *text == '+');
    return format_hint_is_word(text, n) || strcasecmp(digits, ".inf") == 0 ||
           strcasecmp(text, ".nan") == 0 || is_time_in_yaml(text, n) ||
           (strspn(digits + (*digits == '.'), SYNTAX_DIGITS) > 0 &&
            strspn(text, SYNTAX_DIGITS "abcdefABCDEFoxTZ_.:+-") == n && text[n - 1] != ':' &&
            strchr(text, '.') == strrchr(text, '.'));
}

static struct name_bits name_bits_find(const char *name, size_t end)
{
    struct name_bits bits = {0};

    for (uint32_t bit = SETTING_NAME; bit < 1u << FORMAT_FLAGS_BITS; bit <<= 1) {
        const char *slash = memrchr(name, '/', end);
        const size_t begin = slash != NULL ? (size_t)(slash - name) + 1 : 0;
        if (begin < end && format_hint_is_typed(name + begin, end - begin)) {
            bits.parts |= bit;
            bit <<= 1;
        }
        if (slash == NULL) {
            break;
        }
        bits.slashes |= bit % (1u << FORMAT_FLAGS_BITS);
        end = begin - 1;
    }
    return bits;
}

/* Packs the bits that `mask` selects into the low bits of the result, like x86's PEXT. */
static uint32_t bits_gather(uint32_t bits, uint32_t mask)
{
    uint32_t gathered = 0;
    for (uint32_t bit = 1; mask != 0; mask &= mask - 1, bit <<= 1) {
        gathered |= (bits & mask & -mask) != 0 ? bit : 0;
    }
    return gathered;
}

/* The inverse of bits_gather(): moves the low bits to the positions that `mask` selects. */
static uint32_t bits_spread(uint32_t gathered, uint32_t mask)
{
    uint32_t bits = 0;
    for (; mask != 0; mask &= mask - 1, gathered >>= 1) {
        bits |= (gathered & 1) != 0 ? mask & -mask : 0;
    }
    return bits;
}

uint32_t format_flags_of_key(uint64_t flags, const char *name, size_t name_len)
{
    const uint32_t low = (uint32_t)flags;

    if (flags >> 32 != FORMAT_FLAGS_FORMER_MARK) {
        return format_flags_are_wide(flags) ? low % (1u << FORMAT_FLAGS_BITS) : 0;
    }
    const struct name_bits bits = name_bits_find(name, name_len);
    const bool is_common = format_flags_have_shape(flags);
    return (low & FORMAT_FLAGS_TYPE) |
           bits_spread((is_common ? low % (1u << FORMAT_HINT_PLACE_AT) : low) >>
                           FORMAT_HINT_SLASHES_AT,
                       bits.slashes) |
           bits_spread(is_common ? low % (1u << FORMAT_HINT_COMMON_AT) >> FORMAT_HINT_BARE_AT : 0,
                       bits.parts);
}

uint32_t format_flags_of_slashes(uint32_t slashes, const char *name, size_t name_len)
{
    return bits_spread(slashes, name_bits_find(name, name_len).slashes);
}

uint32_t format_flags_slashes_of_key(uint64_t flags, const char *name, size_t name_len)
{
    const uint32_t shape = format_flags_of_key(flags, name, name_len);
    return shape >= SETTING_NAME ? bits_gather(shape, name_bits_find(name, name_len).slashes) : 0;
}

uint32_t format_flags_place(uint64_t flags)
{
    const unsigned at = format_flags_are_wide(flags) ? FORMAT_FLAGS_BITS : FORMAT_HINT_PLACE_AT;
    return format_flags_have_shape(flags) ? (uint32_t)(flags >> at) % FORMAT_FLAGS_PLACE_END : 0;
}
