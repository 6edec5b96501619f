/* Compares 64 bytes at once: bit i of a mask stands for byte i. Uses SSE2, which every x86-64
 * processor has, or else words of 8 bytes. No I/O. */
#ifndef TIERKV_BASE_SIMD_BYTE_BLOCK_H
#define TIERKV_BASE_SIMD_BYTE_BLOCK_H

#include <endian.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#define BYTE_BLOCK 64

/* ---- Portable implementation, on 64-bit words ---- */

/* A 64-bit word with `byte` in each of its 8 bytes. */
#define BYTE_BLOCK_EACH(byte) (UINT64_C(0x0101010101010101) * (unsigned char)(byte))

static inline uint64_t byte_block_word(const unsigned char *at)
{
    uint64_t word;

    memcpy(&word, at, sizeof(word));
    return le64toh(word);
}

/* Packs the high bits of the 8 bytes of `word` into an 8-bit mask. */
static inline uint64_t byte_block_gather(uint64_t word)
{
    return ((word & BYTE_BLOCK_EACH(0x80)) >> 7) * UINT64_C(0x0102040810204080) >> 56;
}

static inline uint64_t byte_block_equal_by_words(const unsigned char *at, unsigned char byte)
{
    uint64_t mask = 0;

    for (unsigned i = 0; i < BYTE_BLOCK; i += 8) {
        uint64_t difference = byte_block_word(at + i) ^ BYTE_BLOCK_EACH(byte);
        uint64_t low = (difference & BYTE_BLOCK_EACH(0x7f)) + BYTE_BLOCK_EACH(0x7f);
        mask |= byte_block_gather(~(low | difference)) << i;
    }
    return mask;
}

static inline uint64_t byte_block_from_by_words(const unsigned char *at, unsigned char byte)
{
    uint64_t mask = 0;

    for (unsigned i = 0; i < BYTE_BLOCK; i += 8) {
        uint64_t word = byte_block_word(at + i);
        /* In each byte of `low`, the high bit is set if the input's lower seven bits are >= the
         * lower seven bits of `byte`. */
        uint64_t low = (word & BYTE_BLOCK_EACH(0x7f)) + BYTE_BLOCK_EACH(0x80 - (byte & 0x7f));
        mask |= byte_block_gather(byte >= 0x80 ? low & word : low | word) << i;
    }
    return mask;
}

/* ---- The functions to call: SSE2 if available, otherwise the portable implementation ---- */

#ifdef __SSE2__

static inline __m128i byte_block_load(const unsigned char *at, unsigned quarter)
{
    return _mm_loadu_si128((const __m128i *)(const void *)(at + 16 * (size_t)quarter));
}

static inline uint64_t byte_block_join(__m128i a, __m128i b, __m128i c, __m128i d)
{
    return (uint64_t)(unsigned)_mm_movemask_epi8(a) |
           (uint64_t)(unsigned)_mm_movemask_epi8(b) << 16 |
           (uint64_t)(unsigned)_mm_movemask_epi8(c) << 32 |
           (uint64_t)(unsigned)_mm_movemask_epi8(d) << 48;
}

/* Returns a mask of the bytes in the block that equal `byte`. */
static inline uint64_t byte_block_equal(const unsigned char *at, unsigned char byte)
{
    __m128i wanted = _mm_set1_epi8((char)byte);

    return byte_block_join(_mm_cmpeq_epi8(byte_block_load(at, 0), wanted),
                           _mm_cmpeq_epi8(byte_block_load(at, 1), wanted),
                           _mm_cmpeq_epi8(byte_block_load(at, 2), wanted),
                           _mm_cmpeq_epi8(byte_block_load(at, 3), wanted));
}

static inline __m128i byte_block_reaches(__m128i bytes, __m128i least)
{
    return _mm_cmpeq_epi8(_mm_max_epu8(bytes, least), bytes);
}

/* Returns a mask of the bytes in the block that are >= `byte`, compared as unsigned. */
static inline uint64_t byte_block_from(const unsigned char *at, unsigned char byte)
{
    __m128i least = _mm_set1_epi8((char)byte);

    if (byte == 0x80) {
        return byte_block_join(byte_block_load(at, 0), byte_block_load(at, 1),
                               byte_block_load(at, 2), byte_block_load(at, 3));
    }
    return byte_block_join(byte_block_reaches(byte_block_load(at, 0), least),
                           byte_block_reaches(byte_block_load(at, 1), least),
                           byte_block_reaches(byte_block_load(at, 2), least),
                           byte_block_reaches(byte_block_load(at, 3), least));
}

#else
#define byte_block_equal byte_block_equal_by_words
#define byte_block_from  byte_block_from_by_words
#endif

#endif
