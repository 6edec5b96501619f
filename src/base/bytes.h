/* Encodes and decodes the integers and strings of our file and message formats. All functions are
 * inline and use no global state. With a constant `size`, reading or writing an integer takes one
 * or two machine instructions. An integer has 1 to 8 bytes.
 *
 * A varint is an unsigned LEB128: 7 bits in each byte, the lowest first. The high bit is set in all
 * bytes but the last.
 *
 * Access fields at fixed offsets directly. For consecutive fields use a reader or a writer, which
 * checks the bounds.
 */
#ifndef TIERKV_BASE_BYTES_H
#define TIERKV_BASE_BYTES_H

#include <assert.h>
#include <endian.h>
#include <stdint.h>
#include <string.h>

#define BYTES_VARINT_MAX 10

/* ---- Direct access, without bounds checks ---- */

static inline void bytes_little_endian_put(void *to, uint64_t number, size_t size)
{
    const uint64_t stored = htole64(number);
    memcpy(to, &stored, size);
}

static inline uint64_t bytes_little_endian_get(const void *from, size_t size)
{
    uint64_t stored = 0;
    memcpy(&stored, from, size);
    return le64toh(stored);
}

/* Writes a big-endian integer. Use it in keys, which then sort in numeric order, and in external
 * protocols. */
static inline void bytes_big_endian_put(void *to, uint64_t number, size_t size)
{
    const uint64_t stored = htobe64(number << (64 - 8 * size));
    memcpy(to, &stored, size);
}

static inline uint64_t bytes_big_endian_get(const void *from, size_t size)
{
    uint64_t stored = 0;
    memcpy(&stored, from, size);
    return be64toh(stored) >> (64 - 8 * size);
}

static inline size_t bytes_varint_size(uint64_t number)
{
    return (70 - (size_t)__builtin_clzll(number | 1)) / 7;
}

/* Writes a varint of bytes_varint_size() bytes, and returns the address after it. */
static inline void *bytes_varint_put(void *to, uint64_t number)
{
    unsigned char *at = to;
    for (; number >= 128; number >>= 7) {
        *at++ = (unsigned char)(number | 128);
    }
    *at++ = (unsigned char)number;
    return at;
}

/* ---- Reading ---- */

/* A cursor over untrusted bytes, which never reads at or beyond `end`. A failed read sets `failed`,
 * which stays set. So a decoder can read all its fields, and check `failed` once before it uses
 * them. */
struct bytes_reader {
    const unsigned char *at, *end;
    bool failed;
};

/* Returns a reader over `n` bytes. `bytes` may be NULL if `n` is 0; bytes_take() then fails even
 * for 0 bytes. */
static inline struct bytes_reader bytes_reader_of(const void *bytes, size_t n)
{
    const unsigned char *at = bytes;
    return (struct bytes_reader){.at = at, .end = n > 0 ? at + n : at};
}

static inline size_t bytes_left(const struct bytes_reader *reader)
{
    return (size_t)(reader->end - reader->at);
}

/* Consumes the next `n` bytes, and returns a pointer to them. If fewer are left, consumes nothing,
 * sets `failed` and returns NULL. */
static inline const void *bytes_take(struct bytes_reader *reader, uint64_t n)
{
    if (n > bytes_left(reader) || reader->at == NULL) {
        reader->failed = true;
        return NULL;
    }
    const unsigned char *bytes = reader->at;
    reader->at += n;
    return bytes;
}

/* Reads a little-endian integer of `size` bytes. Returns 0 on failure. */
static inline uint64_t bytes_get(struct bytes_reader *reader, size_t size)
{
    const void *bytes = bytes_take(reader, size);
    return bytes != NULL ? bytes_little_endian_get(bytes, size) : 0;
}

/* Reads a varint without ever failing; use it for bytes that a checksum covers. Stops after ten
 * bytes at most, or at the end of the input. So a field that is missing at the end reads as 0. */
static inline uint64_t bytes_get_varint_lax(struct bytes_reader *reader)
{
    uint64_t number = 0;
    for (unsigned shift = 0; reader->at < reader->end && shift < 64; shift += 7) {
        const unsigned char byte = *reader->at++;
        number |= (uint64_t)(byte & 127) << shift;
        if (byte < 128) {
            break;
        }
    }
    return number;
}

/* Reads a varint as Protocol Buffers do: sets `failed` if the varint is truncated or has more than
 * ten bytes. */
static inline uint64_t bytes_get_varint(struct bytes_reader *reader)
{
    if (reader->at < reader->end && *reader->at < 128) {
        return *reader->at++;
    }
    const unsigned char *first = reader->at;
    const uint64_t number = bytes_get_varint_lax(reader);
    if (reader->at == first || reader->at[-1] >= 128) {
        reader->failed = true;
    }
    return number;
}

/* Reads a varint, and sets `failed` unless it has the canonical encoding that bytes_varint_put()
 * writes: no redundant zero byte at the end, and no bit above the 64th. */
static inline uint64_t bytes_get_varint_strict(struct bytes_reader *reader)
{
    if (reader->at < reader->end && *reader->at < 128) {
        return *reader->at++;
    }
    const unsigned char *first = reader->at;
    const uint64_t number = bytes_get_varint_lax(reader);
    if (reader->at == first || reader->at[-1] == 0 ||
        reader->at[-1] > (reader->at - first < BYTES_VARINT_MAX ? 127 : 1)) {
        reader->failed = true;
    }
    return number;
}

/* ---- Writing ---- */

/* A cursor for encoding into a buffer. The caller computes the size beforehand, so writing beyond
 * `end` is a bug and fails an assertion. */
struct bytes_writer {
    unsigned char *at, *end;
};

static inline struct bytes_writer bytes_writer_of(void *buffer, size_t n)
{
    return (struct bytes_writer){.at = buffer, .end = (unsigned char *)buffer + n};
}

/* Advances the writer by `n` bytes without changing them, and returns their address. */
static inline void *bytes_skip(struct bytes_writer *writer, size_t n)
{
    assert(n <= (size_t)(writer->end - writer->at));
    writer->at += n;
    return writer->at - n;
}

/* Writes a little-endian integer of `size` bytes. */
static inline void bytes_put(struct bytes_writer *writer, uint64_t number, size_t size)
{
    bytes_little_endian_put(bytes_skip(writer, size), number, size);
}

static inline void bytes_put_varint(struct bytes_writer *writer, uint64_t number)
{
    (void)bytes_varint_put(bytes_skip(writer, bytes_varint_size(number)), number);
}

/* Writes `n` raw bytes, without a length prefix. `bytes` may be NULL if `n` is 0. */
static inline void bytes_put_string(struct bytes_writer *writer, const void *bytes, size_t n)
{
    if (n > 0) {
        memcpy(bytes_skip(writer, n), bytes, n);
    }
}

#endif
