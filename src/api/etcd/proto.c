/* See proto.h. */
#include "api/etcd/proto.h"

#include <string.h>

/* The low three bits before each field. */
enum { WIRE_NUMBER = 0, WIRE_8_BYTES = 1, WIRE_BYTES = 2, WIRE_4_BYTES = 5 };

#define NUMBER_BYTES_MAX 10

/* ---- Reading ---- */

bool proto_number_take(struct kv_bytes *bytes, uint64_t *ret_number)
{
    uint64_t number = 0;

    for (unsigned i = 0; i < NUMBER_BYTES_MAX && i < bytes->n; i++) {
        unsigned char byte = (unsigned char)bytes->at[i];
        number |= (uint64_t)(byte & 127) << (7 * i);
        if (byte < 128) {
            *ret_number = number;
            bytes->at += i + 1;
            bytes->n -= i + 1;
            return true;
        }
    }
    return false;
}

bool proto_next(struct kv_bytes *message, struct proto_field *ret_field)
{
    struct kv_bytes rest = *message;
    uint64_t tag, length = 0;

    if (!proto_number_take(&rest, &tag) || tag >> 3 == 0 || tag > UINT32_MAX) {
        return false;
    }
    *ret_field = (struct proto_field){.tag = (unsigned)tag};
    switch (tag & 7) {
    case WIRE_NUMBER:
        if (!proto_number_take(&rest, &ret_field->value)) {
            return false;
        }
        break;
    case WIRE_BYTES:
        if (!proto_number_take(&rest, &length)) {
            return false;
        }
        ret_field->bytes = (struct kv_bytes){rest.at, (size_t)length};
        break;
    case WIRE_8_BYTES:
    case WIRE_4_BYTES:
        length = (tag & 7) == WIRE_8_BYTES ? 8 : 4;
        break;
    default:
        return false;
    }
    if (length > rest.n) {
        return false;
    }
    *message = (struct kv_bytes){rest.at + length, rest.n - (size_t)length};
    return true;
}

/* ---- Writing ---- */

static size_t number_write(char *to, uint64_t number)
{
    size_t n = 0;

    for (; number >= 128; number >>= 7) {
        to[n++] = (char)(number | 128);
    }
    to[n++] = (char)number;
    return n;
}

/* Of a number as it is written: 7 bits in each byte. */
static size_t number_size(uint64_t number)
{
    return (70 - (size_t)__builtin_clzll(number | 1)) / 7;
}

char *proto_number_at(char *to, unsigned field, uint64_t value)
{
    if (value != 0) {
        to += number_write(to, field << 3 | WIRE_NUMBER);
        to += number_write(to, value);
    }
    return to;
}

size_t proto_number_size(unsigned field, uint64_t value)
{
    return value != 0 ? number_size((uint64_t)field << 3) + number_size(value) : 0;
}

char *proto_head_at(char *to, unsigned field, size_t n)
{
    to += number_write(to, field << 3 | WIRE_BYTES);
    return to + number_write(to, n);
}

char *proto_bytes_at(char *to, unsigned field, struct kv_bytes bytes)
{
    if (bytes.n > 0) {
        to = proto_head_at(to, field, bytes.n);
        memcpy(to, bytes.at, bytes.n);
        to += bytes.n;
    }
    return to;
}

size_t proto_bytes_size(unsigned field, size_t n)
{
    return n > 0 ? number_size((uint64_t)field << 3) + number_size(n) + n : 0;
}

void proto_put_number(struct text *text, unsigned field, uint64_t value)
{
    char *to = text_room(text, PROTO_NUMBER_BYTES);

    if (to != NULL) {
        text->n += (size_t)(proto_number_at(to, field, value) - to);
    }
}

void proto_put_bytes(struct text *text, unsigned field, struct kv_bytes bytes)
{
    char *to = text_room(text, PROTO_NUMBER_BYTES + bytes.n);

    if (to != NULL) {
        text->n += (size_t)(proto_bytes_at(to, field, bytes) - to);
    }
}

/* Most inner messages are shorter than 128 bytes, so that one byte is kept free for the length. */
size_t proto_begin(struct text *text, unsigned field)
{
    char head[NUMBER_BYTES_MAX + 1];
    size_t n = number_write(head, field << 3 | WIRE_BYTES);

    head[n++] = 0;
    text_add(text, head, n);
    return text->n;
}

void proto_end(struct text *text, size_t begin)
{
    char length[NUMBER_BYTES_MAX];
    size_t bytes = text->n - begin;
    size_t n = number_write(length, bytes);

    if (text_room(text, n) != NULL) {
        memmove(text->bytes + begin + n - 1, text->bytes + begin, bytes);
        memcpy(text->bytes + begin - 1, length, n);
        text->n += n - 1;
    }
}
