/* See guard_frames.h. For the formats see RFC 9113, sections 4 and 6, and RFC 7541, section 6. If
 * the content of a frame is malformed, libh2o refuses it. */
#include "front/http/h2o/guard_frames.h"

#include "base/bytes.h"

#include <assert.h>
#include <string.h>

enum {
    DATA,
    HEADERS,
    PRIORITY,
    RST_STREAM,
    SETTINGS,
    PUSH_PROMISE,
    PING,
    GOAWAY,
    WINDOW_UPDATE,
    CONTINUATION,
    UNKNOWN,
};
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4, PADDED = 8, WITH_PRIORITY = 32 };
enum { PROTOCOL_ERROR = 1, ENHANCE_YOUR_CALM = 11 };

#define PRIORITY_BYTES 5

static size_t payload_bytes(const uint8_t *frame)
{
    return big_endian_get(frame, 3);
}

static size_t frame_bytes(const uint8_t *frame)
{
    return GUARD_FRAME_HEAD_BYTES + payload_bytes(frame);
}

/* Reads a stream number or an increment, whose first bit is reserved. */
static uint32_t number(const uint8_t *at)
{
    return big_endian_get(at, 4) & INT32_MAX;
}

static struct guard_unit frames_refuse(int error, const char *refusal)
{
    return (struct guard_unit){.kind = GUARD_REFUSE, .error = error, .refusal = refusal};
}

/* ---- Header blocks ---- */

struct piece {
    uint8_t *priority; /* NULL if there is none */
    uint8_t *fields;
    size_t fields_bytes;
};

/* Finds the parts of a HEADERS frame. Returns false if its lengths contradict each other. */
static bool headers_open(uint8_t *frame, struct piece *ret_piece)
{
    uint8_t *at = frame + GUARD_FRAME_HEAD_BYTES, *end = frame + frame_bytes(frame);
    uint8_t *priority = NULL;

    if ((frame[4] & PADDED) != 0) {
        size_t padding;
        if (at == end) {
            return false;
        }
        padding = *at++;
        if (padding > (size_t)(end - at)) {
            return false;
        }
        end -= padding;
    }
    if ((frame[4] & WITH_PRIORITY) != 0) {
        if (end - at < PRIORITY_BYTES) {
            return false;
        }
        priority = at;
        at += PRIORITY_BYTES;
    }
    *ret_piece =
        (struct piece){.priority = priority, .fields = at, .fields_bytes = (size_t)(end - at)};
    return true;
}

/* Skips an integer that begins in the last `bits` bits of a byte. Returns the position after it, or
 * NULL if it is cut off or absurdly large. */
static const uint8_t *integer_skip(const uint8_t *at, const uint8_t *end, unsigned bits,
                                   size_t *ret_value)
{
    const size_t prefix_max = (1U << bits) - 1;
    size_t value;

    if (at == end) {
        return NULL;
    }
    value = *at++ & prefix_max;
    if (value == prefix_max) {
        struct bytes_reader in = bytes_reader_of(at, end - at < 4 ? (size_t)(end - at) : 4);
        value += bytes_get_varint(&in);
        at = in.failed ? NULL : in.at;
    }
    *ret_value = value;
    return at;
}

static const uint8_t *text_skip(const uint8_t *at, const uint8_t *end)
{
    size_t length;

    at = integer_skip(at, end, 7, &length);
    return at == NULL || length > (size_t)(end - at) ? NULL : at + length;
}

static bool resizes_table(const uint8_t *at)
{
    return (*at & 224) == 32;
}

/* Skips a field, or a new size of the table. NULL: it is malformed. */
static const uint8_t *field_skip(const uint8_t *at, const uint8_t *end)
{
    const bool indexed = (*at & 128) != 0, resizes = resizes_table(at);
    size_t name;

    at = integer_skip(at, end, indexed ? 7 : (*at & 64) != 0 ? 6 : resizes ? 5 : 4, &name);
    if (indexed || resizes || at == NULL) {
        return at;
    }
    at = name == 0 ? text_skip(at, end) : at;
    return at == NULL ? NULL : text_skip(at, end);
}

/* Counts fields up to the first malformed one. libh2o stops there, too. */
static size_t fields_count(const uint8_t *at, size_t n)
{
    size_t fields = 0;

    for (const uint8_t *end = at + n; at != NULL && at < end; at = field_skip(at, end)) {
        fields += !resizes_table(at);
    }
    return fields;
}

size_t guard_last_field(const uint8_t *block, size_t n)
{
    const uint8_t *at = block, *last = block;

    for (; at != NULL && at < block + n; at = field_skip(at, block + n)) {
        last = at;
    }
    return at == NULL ? n : (size_t)(last - block);
}

static struct guard_unit look_whole_block(uint8_t *frame)
{
    static const uint8_t by_default[PRIORITY_BYTES] = {0, 0, 0, 0, 15};
    struct piece piece;

    if (headers_open(frame, &piece)) {
        if (piece.priority != NULL) {
            memcpy(piece.priority, by_default, sizeof(by_default));
        }
        if (piece.fields_bytes > GUARD_FIELDS_MAX &&
            fields_count(piece.fields, piece.fields_bytes) > GUARD_FIELDS_MAX) {
            return frames_refuse(ENHANCE_YOUR_CALM, "a request has more than 200 header fields");
        }
    }
    return (struct guard_unit){.kind = GUARD_PASS, .bytes = frame_bytes(frame)};
}

/* Examines a header block that continues in CONTINUATION frames. The size includes the heads of the
 * frames, so that a series of empty frames reaches the limit, too. */
static struct guard_unit look_parts(uint8_t *bytes, size_t n)
{
    size_t at = frame_bytes(bytes);
    struct piece piece;

    if (!headers_open(bytes, &piece)) {
        return frames_refuse(PROTOCOL_ERROR, "a HEADERS frame has more padding than bytes");
    }
    for (;;) {
        const uint8_t *frame = bytes + at;
        if (at > GUARD_FRAME_PAYLOAD_MAX) {
            return frames_refuse(ENHANCE_YOUR_CALM, "the header fields of a request exceed 16 KiB");
        }
        if (n - at < GUARD_FRAME_HEAD_BYTES) {
            return (struct guard_unit){.kind = GUARD_HIDE};
        }
        if (frame[3] != CONTINUATION || number(frame + 5) != number(bytes + 5)) {
            return frames_refuse(PROTOCOL_ERROR, "expected a CONTINUATION frame");
        }
        at += frame_bytes(frame);
        if (at > GUARD_FRAME_PAYLOAD_MAX) {
            continue;
        }
        if (at > n) {
            return (struct guard_unit){.kind = GUARD_HIDE};
        }
        if ((frame[4] & END_HEADERS) != 0) {
            return (struct guard_unit){.kind = GUARD_JOIN, .bytes = at};
        }
    }
}

size_t guard_join(uint8_t *block, size_t n)
{
    uint8_t joined[GUARD_FRAME_HEAD_BYTES + GUARD_FRAME_PAYLOAD_MAX];
    size_t size = GUARD_FRAME_HEAD_BYTES, payload;
    struct piece first = {0};
    bool opened = headers_open(block, &first);

    assert(opened && n <= GUARD_FRAME_PAYLOAD_MAX);
    memcpy(joined + size, first.fields, first.fields_bytes);
    size += first.fields_bytes;
    for (size_t at = frame_bytes(block); at < n; at += frame_bytes(block + at)) {
        memcpy(joined + size, block + at + GUARD_FRAME_HEAD_BYTES, payload_bytes(block + at));
        size += payload_bytes(block + at);
    }
    assert(size <= n);
    payload = size - GUARD_FRAME_HEAD_BYTES;
    big_endian_put(joined, payload, 3);
    joined[3] = HEADERS;
    joined[4] = (uint8_t)((block[4] & END_STREAM) | END_HEADERS);
    memcpy(joined + 5, block + 5, 4);
    memcpy(block + n - size, joined, size);
    return n - size;
}

/* ---- Frames ---- */

bool guard_begins_after(const uint8_t *frame, uint32_t last)
{
    return frame[3] == HEADERS && number(frame + 5) > last;
}

struct guard_unit guard_look(uint8_t *bytes, size_t n)
{
    struct guard_unit unit = {.kind = GUARD_PASS};

    if (n < GUARD_FRAME_HEAD_BYTES) {
        return (struct guard_unit){.kind = GUARD_WAIT, .bytes = n};
    }
    unit.bytes = frame_bytes(bytes);
    if (unit.bytes > GUARD_FRAME_HEAD_BYTES + GUARD_FRAME_PAYLOAD_MAX) {
        unit.bytes = n; /* libh2o closes the connection, whatever follows */
        return unit;
    }
    if (n < unit.bytes) {
        return (struct guard_unit){.kind = GUARD_WAIT, .bytes = n};
    }
    switch (bytes[3]) {
    case HEADERS:
        return (bytes[4] & END_HEADERS) != 0 ? look_whole_block(bytes) : look_parts(bytes, n);
    case DATA:
        unit.closes = true; /* If it comes after the end of its stream */
        break;
    case RST_STREAM:
        unit.closes = unit.cancels = true;
        break;
    case SETTINGS:
        unit.opens = unit.closes = (bytes[4] & ACK) == 0;
        break;
    case WINDOW_UPDATE:
        unit.opens = number(bytes + 5) != 0;
        unit.closes = unit.opens && unit.bytes == GUARD_FRAME_HEAD_BYTES + 4 &&
                      number(bytes + GUARD_FRAME_HEAD_BYTES) == 0;
        break;
    case PUSH_PROMISE:
    case PING:
    case GOAWAY:
    case CONTINUATION:
        break;
    case PRIORITY:
    default:
        unit.kind = GUARD_DROP;
    }
    return unit;
}
