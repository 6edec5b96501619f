/* See protobuf.h. */
#include "lib/protobuf.h"

#include "lib/test.h"

#include <string.h>

static void number_add(struct protobuf *message, uint64_t number)
{
    do {
        assert_true(message->n < sizeof(message->bytes));
        message->bytes[message->n++] = (char)(number % 128 + (number >= 128 ? 128 : 0));
        number /= 128;
    } while (number > 0);
}

void protobuf_add_number(struct protobuf *message, unsigned field, uint64_t number)
{
    number_add(message, 8 * (uint64_t)field);
    number_add(message, number);
}

void protobuf_add_bytes(struct protobuf *message, unsigned field, const void *bytes, size_t n)
{
    number_add(message, 8 * (uint64_t)field + 2);
    number_add(message, n);
    assert_true(message->n + n <= sizeof(message->bytes));
    memcpy(message->bytes + message->n, bytes, n);
    message->n += n;
}

static uint64_t number_read(struct field message, size_t *at)
{
    uint64_t number = 0;
    unsigned char byte = 128;

    for (unsigned shift = 0; byte >= 128; shift += 7) {
        assert_true(*at < message.n && shift < 64);
        byte = (unsigned char)message.bytes[(*at)++];
        number |= (uint64_t)(byte % 128) << shift;
    }
    return number;
}

struct field protobuf_field(struct field message, unsigned field, size_t index)
{
    for (size_t at = 0; at < message.n;) {
        const uint64_t tag = number_read(message, &at);
        struct field found = {.number = number_read(message, &at)};
        if (tag % 8 != 0) {
            assert_true(tag % 8 == 2 && found.number <= message.n - at);
            found.bytes = message.bytes + at;
            found.n = found.number;
            at += found.n;
        }
        if (tag / 8 == field && index-- == 0) {
            return found;
        }
    }
    return (struct field){0};
}
