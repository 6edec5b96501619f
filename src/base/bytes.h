/* Integers and strings in our files and messages. Pure, and all inline: with a constant `size`, an
 * integer costs an instruction or two. Sizes of integers are 1 to 8 bytes.
 *
 * A varint is an unsigned LEB128: 7 bits in each byte, the lowest first, and 128 in all but the last.
 *
 * Fields at fixed places are read and written where they stand. Fields that follow each other go
 * through a reader or a writer, which checks the bounds. */
#ifndef TIERKV_BASE_BYTES_H
#define TIERKV_BASE_BYTES_H

#include <assert.h>
#include <endian.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define VARINT_BYTES_MAX 10

/* ---- In place ---- */

static inline void little_endian_put(void *to, uint64_t number, size_t size)
{
    const uint64_t stored = htole64(number);
    memcpy(to, &stored, size);
}

static inline uint64_t little_endian_get(const void *from, size_t size)
{
    uint64_t stored = 0;
    memcpy(&stored, from, size);
    return le64toh(stored);
}

/* For keys, which then sort like their numbers, and for the protocols of others. */
static inline void big_endian_put(void *to, uint64_t number, size_t size)
{
    const uint64_t stored = htobe64(number << (64 - 8 * size));
    memcpy(to, &stored, size);
}

static inline uint64_t big_endian_get(const void *from, size_t size)
{
    uint64_t stored = 0;
    memcpy(&stored, from, size);
    return be64toh(stored) >> (64 - 8 * size);
}

static inline size_t varint_size(uint64_t number)
{
    return (70 - (size_t)__builtin_clzll(number | 1)) / 7;
}

/* Writes varint_size() bytes, and returns their end. */
static inline void *varint_put(void *to, uint64_t number)
{
    unsigned char *at = to;
    for (; number >= 128; number >>= 7) {
        *at++ = (unsigned char)(number | 128);
    }
    *at++ = (unsigned char)number;
    return at;
}

/* ---- Reading ---- */

/* Trusts no byte, and reads nothing from `end` on. It remembers a failure. So a decoder is a plain list
 * of fields, and checks `failed` before it uses them. */
struct bytes_reader {
    const unsigned char *at, *end;
    bool failed;
};

/* `bytes` may be NULL if `n` is 0. Taking from it always fails. */
static inline struct bytes_reader bytes_reader_of(const void *bytes, size_t n)
{
    const unsigned char *at = bytes;
    return (struct bytes_reader){.at = at, .end = n > 0 ? at + n : at};
}

static inline size_t bytes_left(const struct bytes_reader *reader)
{
    return (size_t)(reader->end - reader->at);
}

/* Borrows the next `n` bytes. If fewer are left it fails, takes none, and returns NULL. */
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

/* A little-endian integer; 0 if it fails. */
static inline uint64_t bytes_get(struct bytes_reader *reader, size_t size)
{
    const void *bytes = bytes_take(reader, size);
    return bytes != NULL ? little_endian_get(bytes, size) : 0;
}

/* Never fails: for bytes that a checksum covers. The varint ends with its tenth byte, or with the
 * reader's last one. So a field that is missing at the end is 0. */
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

/* As in protocol buffers: fails if the varint is cut off, or has more than ten bytes. */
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

/* Accepts only what varint_put() writes: no zero at the end, and no bit above the 64th. */
static inline uint64_t bytes_get_varint_strict(struct bytes_reader *reader)
{
    if (reader->at < reader->end && *reader->at < 128) {
        return *reader->at++;
    }
    const unsigned char *first = reader->at;
    const uint64_t number = bytes_get_varint_lax(reader);
    if (reader->at == first || reader->at[-1] == 0 ||
        reader->at[-1] > (reader->at - first < VARINT_BYTES_MAX ? 127 : 1)) {
        reader->failed = true;
    }
    return number;
}

/* ---- Writing ---- */

/* An encoder knows its size beforehand. So it is a defect to write beyond `end`, which is asserted. */
struct bytes_writer {
    unsigned char *at, *end;
};

static inline struct bytes_writer bytes_writer_of(void *room, size_t n)
{
    return (struct bytes_writer){.at = room, .end = (unsigned char *)room + n};
}

/* Returns the next `n` bytes, as they are, and moves behind them. */
static inline void *bytes_skip(struct bytes_writer *writer, size_t n)
{
    assert(n <= (size_t)(writer->end - writer->at));
    writer->at += n;
    return writer->at - n;
}

/* A little-endian integer. */
static inline void bytes_put(struct bytes_writer *writer, uint64_t number, size_t size)
{
    little_endian_put(bytes_skip(writer, size), number, size);
}

static inline void bytes_put_varint(struct bytes_writer *writer, uint64_t number)
{
    (void)varint_put(bytes_skip(writer, varint_size(number)), number);
}

/* Without its length. An empty string may be NULL. */
static inline void bytes_put_string(struct bytes_writer *writer, const void *bytes, size_t n)
{
    if (n > 0) {
        memcpy(bytes_skip(writer, n), bytes, n);
    }
}

#endif
