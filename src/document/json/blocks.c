/* Escapes text for JSON strings, a block at a time. See blocks.h.
 *
 * The portable code copies the runs between special characters. But text that is itself JSON has a
 * quote every few bytes. For such text it is faster to spread 8 bytes apart with one shuffle, and
 * to put backslashes into the gaps. A table has the shuffle mask for each combination of gaps. This
 * needs SSSE3, which is detected at run time.
 */
#include "document/json/blocks.h"

#ifdef __x86_64__
#include <tmmintrin.h>
#endif

static char *write_escape(char *out, unsigned char c)
{
    static const char digits[] = "0123456789abcdef";
    static const char letters[128] = {['"'] = '"',  ['\\'] = '\\', ['\b'] = 'b', ['\f'] = 'f',
                                      ['\n'] = 'n', ['\r'] = 'r',  ['\t'] = 't'};

    *out++ = '\\';
    if (letters[c] != '\0') {
        *out++ = letters[c];
        return out;
    }
    *out++ = 'u';
    *out++ = '0';
    *out++ = '0';
    *out++ = digits[c >> 4];
    *out++ = digits[c & 15];
    return out;
}

/* Copies `n` bytes in chunks of fixed size, so it may read and write up to JSON_BLOCK_BEYOND bytes
 * too many. Returns out + n. */
static char *blocks_copy(char *out, const unsigned char *bytes, size_t n)
{
    size_t done = 0;

    do {
        memcpy(out + done, bytes + done, JSON_BLOCK_BEYOND);
        done += JSON_BLOCK_BEYOND;
    } while (done < n);
    return out + n;
}

static char *write_block(char *out, const unsigned char *block)
{
    uint64_t special = json_block_quotes(block) | json_block_controls(block);
    size_t done = 0;

    while (special != 0) {
        size_t next = (size_t)__builtin_ctzll(special);
        out = write_escape(blocks_copy(out, block + done, next - done), block[next]);
        done = next + 1;
        special &= special - 1;
    }
    return blocks_copy(out, block + done, BYTE_BLOCK - done);
}

size_t json_blocks_write_anywhere(char **out, const char *limit, const unsigned char *blocks,
                                  size_t n)
{
    size_t done = 0;

    for (; done < n && *out <= limit; done++) {
        *out = write_block(*out, blocks + done * BYTE_BLOCK);
    }
    return done;
}

#ifdef __x86_64__

/* The shuffle masks for escaping 8 bytes. Bit i of the row number is set if input byte i needs a
 * backslash. For each output byte, the row has the index of the input byte, or B for a backslash.
 * Output after the eighth input byte is garbage, and is overwritten later. */
#define B          0x80
#define ROWS0(...) {0, __VA_ARGS__}, {B, 0, __VA_ARGS__},
#define ROWS1(...) ROWS0(1, __VA_ARGS__) ROWS0(B, 1, __VA_ARGS__)
#define ROWS2(...) ROWS1(2, __VA_ARGS__) ROWS1(B, 2, __VA_ARGS__)
#define ROWS3(...) ROWS2(3, __VA_ARGS__) ROWS2(B, 3, __VA_ARGS__)
#define ROWS4(...) ROWS3(4, __VA_ARGS__) ROWS3(B, 4, __VA_ARGS__)
#define ROWS5(...) ROWS4(5, __VA_ARGS__) ROWS4(B, 5, __VA_ARGS__)
#define ROWS6(...) ROWS5(6, __VA_ARGS__) ROWS5(B, 6, __VA_ARGS__)
static const unsigned char orders[256][16] __attribute__((aligned(16))) = {ROWS6(7) ROWS6(B, 7)};

#define WITH_SHUFFLE __attribute__((target("ssse3,popcnt")))

/* Writes the low 8 bytes of `bytes`, with a backslash before each byte whose bit is set in
 * `special`. Returns the end of the output. */
WITH_SHUFFLE static inline char *write_with_backslashes(char *out, __m128i bytes, unsigned special)
{
    __m128i order = _mm_load_si128((const __m128i *)(const void *)orders[special]);
    __m128i slashes =
        _mm_and_si128(_mm_cmplt_epi8(order, _mm_setzero_si128()), _mm_set1_epi8('\\'));

    _mm_storeu_si128((__m128i *)(void *)out, _mm_or_si128(_mm_shuffle_epi8(bytes, order), slashes));
    return out + 8 + __builtin_popcount(special);
}

/* Replaces \b \t \n \f \r by their letters. Returns false if there are other control characters. */
WITH_SHUFFLE static inline bool letter_controls(__m128i *bytes, __m128i controls)
{
    const __m128i letters = _mm_setr_epi8(0, 0, 0, 0, 0, 0, 0, 0, 'b', 't', 'n', 0, 'f', 'r', 0, 0);
    __m128i below_16 = _mm_cmpeq_epi8(_mm_min_epu8(*bytes, _mm_set1_epi8(15)), *bytes);
    __m128i letter = _mm_and_si128(_mm_shuffle_epi8(letters, *bytes), below_16);
    __m128i has_none = _mm_cmpeq_epi8(letter, _mm_setzero_si128());

    *bytes = _mm_or_si128(_mm_and_si128(has_none, *bytes), letter);
    return _mm_movemask_epi8(_mm_and_si128(has_none, controls)) == 0;
}

WITH_SHUFFLE static char *write_quarter(char *out, const unsigned char *quarter)
{
    __m128i bytes = byte_block_load(quarter, 0);
    __m128i controls = _mm_or_si128(_mm_cmpeq_epi8(_mm_min_epu8(bytes, _mm_set1_epi8(0x1f)), bytes),
                                    _mm_cmpeq_epi8(bytes, _mm_set1_epi8(0x7f)));
    __m128i quotes = _mm_or_si128(_mm_cmpeq_epi8(bytes, _mm_set1_epi8('"')),
                                  _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\')));
    unsigned special = (unsigned)_mm_movemask_epi8(_mm_or_si128(controls, quotes));

    if (special == 0) {
        _mm_storeu_si128((__m128i *)(void *)out, bytes);
        return out + 16;
    }
    if (_mm_movemask_epi8(controls) != 0 && !letter_controls(&bytes, controls)) {
        for (unsigned i = 0; i < 16; i++) {
            if ((special >> i & 1) != 0) {
                out = write_escape(out, quarter[i]);
            } else {
                *out++ = (char)quarter[i];
            }
        }
        return out;
    }
    out = write_with_backslashes(out, bytes, special & 255);
    return write_with_backslashes(out, _mm_srli_si128(bytes, 8), special >> 8);
}

WITH_SHUFFLE static size_t write_with_shuffle(char **out, const char *limit,
                                              const unsigned char *blocks, size_t n)
{
    size_t done = 0;

    for (; done < n && *out <= limit; done++) {
        for (size_t i = 0; i < BYTE_BLOCK; i += 16) {
            *out = write_quarter(*out, blocks + done * BYTE_BLOCK + i);
        }
    }
    return done;
}

/* Returns a word with the `n` bytes (1 to 8) before `end`, padded with spaces. Always reads the 8
 * bytes before `end`. */
static uint64_t last_word(const unsigned char *end, size_t n)
{
    return ((byte_block_word(end - 8) ^ BYTE_BLOCK_EACH(' ')) >> (64 - 8 * n)) ^
           BYTE_BLOCK_EACH(' ');
}

WITH_SHUFFLE static char *ascii_write(char *out, const unsigned char *at, size_t n)
{
    for (size_t done = 0; done < n; done += 16) {
        const size_t left = n - done;
        __m128i bytes =
            left >= 16 ? byte_block_load(at + done, 0)
            : left > 8 ? _mm_set_epi64x((int64_t)last_word(at + n, left - 8),
                                        (int64_t)byte_block_word(at + done))
                       : _mm_set_epi64x(BYTE_BLOCK_EACH(' '), (int64_t)last_word(at + n, left));
        /* Find all bytes outside printable ASCII with one signed comparison: after adding 1, DEL
         * and all higher bytes are zero or negative. */
        const __m128i others =
            _mm_cmplt_epi8(_mm_add_epi8(bytes, _mm_set1_epi8(1)), _mm_set1_epi8(' ' + 1));
        const unsigned special =
            (unsigned)_mm_movemask_epi8(others | _mm_cmpeq_epi8(bytes, _mm_set1_epi8('"')) |
                                        _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\')));

        if (_mm_movemask_epi8(others) != 0 && !letter_controls(&bytes, others)) {
            return NULL;
        }
        out = write_with_backslashes(out, bytes, special & 255);
        out = write_with_backslashes(out, _mm_srli_si128(bytes, 8), special >> 8);
    }
    return out - (16 - n % 16) % 16;
}

static bool has_shuffle(void)
{
    return __builtin_cpu_supports("ssse3") && __builtin_cpu_supports("popcnt");
}

char *json_ascii_write(char *out, const unsigned char *bytes, size_t n)
{
    if (n < 8 || !has_shuffle()) {
        return NULL;
    }
    return ascii_write(out, bytes, n);
}

size_t json_blocks_write(char **out, const char *limit, const unsigned char *blocks, size_t n)
{
    if (has_shuffle()) {
        return write_with_shuffle(out, limit, blocks, n);
    }
    return json_blocks_write_anywhere(out, limit, blocks, n);
}

#else

char *json_ascii_write(char *, const unsigned char *, size_t)
{
    return NULL;
}

size_t json_blocks_write(char **out, const char *limit, const unsigned char *blocks, size_t n)
{
    return json_blocks_write_anywhere(out, limit, blocks, n);
}

#endif
