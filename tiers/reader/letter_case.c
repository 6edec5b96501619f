/* Converts text to lower case (letter_case.h), by a table of the ranges of capitals in Unicode. */
#include "reader/letter_case.h"

#include "base/utf8.h"

/* Every `step`th code point from `first` to `last` is a capital. Its small letter is `distance`
 * further on. */
struct capitals {
    uint16_t first, last, step;
    int16_t distance;
};

/* In ascending order. */
/* clang-format off */
static const struct capitals capitals[] = {
    /* Latin */
    {0x00c0, 0x00d6, 1, 32}, {0x00d8, 0x00de, 1, 32}, {0x0100, 0x012e, 2, 1},
    {0x0132, 0x0136, 2, 1},  {0x0139, 0x0147, 2, 1},  {0x014a, 0x0176, 2, 1},
    {0x0178, 0x0178, 1, -121}, {0x0179, 0x017d, 2, 1}, {0x01a0, 0x01a4, 2, 1},
    {0x01af, 0x01af, 1, 1},  {0x01cd, 0x01db, 2, 1},  {0x01de, 0x01ee, 2, 1},
    {0x01f8, 0x021e, 2, 1},
    /* Greek. The final sigma, U+03C2, counts as a capital of the usual one. */
    {0x0386, 0x0386, 1, 38}, {0x0388, 0x038a, 1, 37}, {0x038c, 0x038c, 1, 64},
    {0x038e, 0x038f, 1, 63}, {0x0391, 0x03a1, 1, 32}, {0x03a3, 0x03ab, 1, 32},
    {0x03c2, 0x03c2, 1, 1},
    /* Cyrillic */
    {0x0400, 0x040f, 1, 80}, {0x0410, 0x042f, 1, 32}, {0x0460, 0x0480, 2, 1},
    {0x048a, 0x04be, 2, 1},  {0x04c1, 0x04cd, 2, 1},  {0x04d0, 0x052e, 2, 1},
    /* Armenian */
    {0x0531, 0x0556, 1, 48},
    /* Further Latin, as in Vietnamese */
    {0x1e00, 0x1e94, 2, 1},  {0x1ea0, 0x1efe, 2, 1},
};
/* clang-format on */

static unsigned lower(unsigned letter)
{
    for (size_t i = 0; i < sizeof(capitals) / sizeof(*capitals); i++) {
        const struct capitals *range = &capitals[i];
        if (letter < range->first) {
            break;
        }
        if (letter <= range->last && (letter - range->first) % range->step == 0) {
            return (unsigned)((int)letter + range->distance);
        }
    }
    return letter;
}

static bool is_continuation(unsigned char byte)
{
    return (byte & 0xc0) == 0x80;
}

void letter_case_lower_ascii(unsigned char *to, const unsigned char *from, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        to[i] = from[i] >= 'A' && from[i] <= 'Z' ? from[i] | 0x20 : from[i];
    }
}

bool letter_case_is_beyond_ascii(const unsigned char *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (bytes[i] >= 0x80) {
            return utf8_prefix((const char *)bytes, n) == n;
        }
    }
    return false;
}

void letter_case_lower_beyond_ascii(unsigned char *bytes, size_t n)
{
    for (size_t i = 0; i + 1 < n; i++) {
        unsigned char *at = bytes + i;
        if (!is_continuation(at[1])) {
            continue;
        }
        if ((at[0] & 0xe0) == 0xc0) {
            const unsigned letter = lower((at[0] & 0x1fu) << 6 | (at[1] & 0x3fu));
            at[0] = (unsigned char)(0xc0 | letter >> 6);
            at[1] = 0x80 | (letter & 0x3f);
        } else if (at[0] == 0xe1 && i + 2 < n && is_continuation(at[2])) {
            /* U+1000 to U+1FFF, the only letters of three bytes in the table. */
            const unsigned letter = lower(0x1000 | (at[1] & 0x3fu) << 6 | (at[2] & 0x3fu));
            at[1] = 0x80 | (letter >> 6 & 0x3f);
            at[2] = 0x80 | (letter & 0x3f);
        }
    }
}
