/* Encodes and decodes Base64. The encoder uses AVX2 if available, and otherwise a table of digit
 * pairs. See base64.h. */
#include "base/base64.h"

#include <endian.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#ifdef __x86_64__
#include <immintrin.h>
#endif

/* clang-format off */
#define ROW(a) \
    a "A" a "B" a "C" a "D" a "E" a "F" a "G" a "H" a "I" a "J" a "K" a "L" a "M" \
    a "N" a "O" a "P" a "Q" a "R" a "S" a "T" a "U" a "V" a "W" a "X" a "Y" a "Z" \
    a "a" a "b" a "c" a "d" a "e" a "f" a "g" a "h" a "i" a "j" a "k" a "l" a "m" \
    a "n" a "o" a "p" a "q" a "r" a "s" a "t" a "u" a "v" a "w" a "x" a "y" a "z" \
    a "0" a "1" a "2" a "3" a "4" a "5" a "6" a "7" a "8" a "9" a "+" a "/"
/* Maps each 12-bit value to its two Base64 digits. */
static const char pairs[] =
    ROW("A") ROW("B") ROW("C") ROW("D") ROW("E") ROW("F") ROW("G") ROW("H") ROW("I") ROW("J")
    ROW("K") ROW("L") ROW("M") ROW("N") ROW("O") ROW("P") ROW("Q") ROW("R") ROW("S") ROW("T")
    ROW("U") ROW("V") ROW("W") ROW("X") ROW("Y") ROW("Z") ROW("a") ROW("b") ROW("c") ROW("d")
    ROW("e") ROW("f") ROW("g") ROW("h") ROW("i") ROW("j") ROW("k") ROW("l") ROW("m") ROW("n")
    ROW("o") ROW("p") ROW("q") ROW("r") ROW("s") ROW("t") ROW("u") ROW("v") ROW("w") ROW("x")
    ROW("y") ROW("z") ROW("0") ROW("1") ROW("2") ROW("3") ROW("4") ROW("5") ROW("6") ROW("7")
    ROW("8") ROW("9") ROW("+") ROW("/");
/* clang-format on */

static inline void group_write(char *out, size_t group)
{
    memcpy(out, pairs + 2 * (group >> 12), 2);
    memcpy(out + 2, pairs + 2 * (group & 0xfff), 2);
}

#ifdef __x86_64__
/* Encodes 24 bytes at a time with AVX2, and returns the number of input bytes consumed.
 * Multiplications shift the four 6-bit values of each 3-byte group into separate bytes. `distances`
 * holds, for each range of values, the offset that turns a value into its ASCII digit. */
__attribute__((target("avx2"))) static size_t blocks_encode(char *out, const unsigned char *from,
                                                            size_t n)
{
    const __m256i order = _mm256_broadcastsi128_si256(
        _mm_setr_epi8(1, 0, 2, 1, 4, 3, 5, 4, 7, 6, 8, 7, 10, 9, 11, 10));
    const __m256i distances = _mm256_broadcastsi128_si256(_mm_setr_epi8(
        'A', 'a' - 26, -4, -4, -4, -4, -4, -4, -4, -4, -4, -4, '+' - 62, '/' - 63, 0, 0));
    size_t done = 0;

    for (; done + 12 + sizeof(__m128i) <= n; done += 24, out += 32) {
        const __m256i groups = _mm256_shuffle_epi8(
            _mm256_loadu2_m128i((const void *)(from + done + 12), (const void *)(from + done)),
            order);
        const __m256i values = _mm256_mulhi_epu16(groups & _mm256_set1_epi32(0x0fc0fc00),
                                                  _mm256_set1_epi32(0x04000040)) |
                               _mm256_mullo_epi16(groups & _mm256_set1_epi32(0x003f03f0),
                                                  _mm256_set1_epi32(0x01000010));
        const __m256i classes = _mm256_sub_epi8(_mm256_subs_epu8(values, _mm256_set1_epi8(51)),
                                                _mm256_cmpgt_epi8(values, _mm256_set1_epi8(25)));
        _mm256_storeu_si256((void *)out,
                            _mm256_add_epi8(values, _mm256_shuffle_epi8(distances, classes)));
    }
    return done;
}
#endif

size_t base64_encode(char *out, const void *bytes, size_t n)
{
    const unsigned char *from = bytes;
    size_t left = n;

#ifdef __x86_64__
    if (n >= sizeof(__m256i) && __builtin_cpu_supports("avx2")) {
        const size_t done = blocks_encode(out, from, n);
        from += done;
        left -= done;
        out += done / 3 * 4;
    }
#endif
    for (; left >= sizeof(uint64_t); left -= 6, from += 6, out += 8) {
        uint64_t word;
        memcpy(&word, from, sizeof(word));
        word = be64toh(word);
        group_write(out, word >> 40);
        group_write(out + 4, word >> 16 & 0xffffff);
    }
    for (; left >= 3; left -= 3, from += 3, out += 4) {
        group_write(out, (uint32_t)from[0] << 16 | (uint32_t)from[1] << 8 | from[2]);
    }
    if (left > 0) {
        group_write(out, (uint32_t)from[0] << 16 | (left == 2 ? (uint32_t)from[1] << 8 : 0));
        out[3] = '=';
        if (left == 1) {
            out[2] = '=';
        }
    }
    return BASE64_BYTES(n);
}

size_t base64_encode_url(char *out, const void *bytes, size_t n)
{
    const size_t length = (n * 4 + 2) / 3;

    base64_encode(out, bytes, n);
    for (size_t i = 0; i < length; i++) {
        out[i] = (char)(out[i] == '+' ? '-' : out[i] == '/' ? '_' : out[i]);
    }
    out[length] = '\0';
    return length;
}

char *base64_string(const void *bytes, size_t n)
{
    char *text = malloc(BASE64_BYTES(n) + 1);

    if (text != NULL) {
        text[base64_encode(text, bytes, n)] = '\0';
    }
    return text;
}

/* Returns the value of a digit of the standard or the URL-safe alphabet, or -1 for any other
 * character. */
static int digit_value(char c)
{
    static const int8_t values['z' - '+' + 1] = {
        62, -1, 62, -1, 63, 52, 53, 54, 55, 56, 57, 58, 59, 60, 61, -1, -1, -1, -1, -1,
        -1, -1, 0,  1,  2,  3,  4,  5,  6,  7,  8,  9,  10, 11, 12, 13, 14, 15, 16, 17,
        18, 19, 20, 21, 22, 23, 24, 25, -1, -1, -1, -1, 63, -1, 26, 27, 28, 29, 30, 31,
        32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51};

    return c >= '+' && c <= 'z' ? values[c - '+'] : -1;
}

static bool is_line_break(char c)
{
    return c == '\r' || c == '\n';
}

bool base64_decode(const char *text, size_t n, void *out, size_t *ret_n)
{
    unsigned char *bytes = out;
    size_t length = 0;
    uint32_t held = 0, bits = 0;

    while (n > 0 && (text[n - 1] == '=' || is_line_break(text[n - 1]))) {
        n--;
    }
    for (size_t i = 0; i < n; i++) {
        const int value = digit_value(text[i]);
        if (value >= 0) {
            held = held << 6 | (uint32_t)value;
            bits += 6;
        } else if (!is_line_break(text[i])) {
            return false;
        }
        if (bits >= 8) {
            bits -= 8;
            bytes[length++] = (unsigned char)(held >> bits);
        }
    }
    *ret_n = length;
    return true;
}

bool base64_decode_strict(const char *text, size_t n, void *out, size_t capacity, size_t *ret_n)
{
    static const unsigned spare_bits[] = {0, 0, 15, 3};
    size_t length = 0;

    for (int i = 0; i < 2 && n > 0 && text[n - 1] == '='; i++) {
        n--;
    }
    /* base64_decode() skips line breaks and excess padding. The check of `length` detects them,
     * because they make the result shorter. */
    if (n % 4 == 1 || n * 3 / 4 > capacity || !base64_decode(text, n, out, &length) ||
        length != n * 3 / 4 ||
        (n > 0 && ((unsigned)digit_value(text[n - 1]) & spare_bits[n % 4]) != 0)) {
        return false;
    }
    *ret_n = length;
    return true;
}
