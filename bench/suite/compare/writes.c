/* Helpers of the write benchmarks: random values, hand-encoded gRPC messages for etcd, and the
 * latency report. */
#include "suite/compare/writes.h"

#include "tierbench/base/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

uint64_t writes_random(uint64_t *random)
{
    *random ^= *random << 13;
    *random ^= *random >> 7;
    *random ^= *random << 17;
    return *random;
}

void writes_value(uint64_t *random, unsigned char *value, size_t n_bytes)
{
    while (n_bytes > 0) {
        uint64_t bits = writes_random(random);
        size_t n = n_bytes < sizeof(bits) ? n_bytes : sizeof(bits);
        memcpy(value, &bits, n);
        value += n;
        n_bytes -= n;
    }
}

static unsigned char *put_varint(unsigned char *out, size_t value)
{
    for (; value >= 128; value >>= 7) {
        *out++ = (unsigned char)(value | 128);
    }
    *out++ = (unsigned char)value;
    return out;
}

#define FRAME_BYTES 5

/* Writes the 5-byte header of a gRPC message of `n` bytes. */
static void frame_begin(unsigned char *message, size_t n)
{
    message[0] = 0; /* The message is not compressed */
    for (int i = 0; i < 4; i++) {
        message[1 + i] = (unsigned char)(n >> (24 - 8 * i));
    }
}

static unsigned char *put_text(unsigned char *out, unsigned char tag, const char *text)
{
    *out++ = tag;
    out = put_varint(out, strlen(text));
    return (unsigned char *)stpcpy((char *)out, text);
}

/* Encodes a PutRequest without the bytes of its value. Returns the position for the value. */
static unsigned char *put_request(unsigned char *out, const char *key, size_t value_bytes)
{
    out = put_text(out, 0x0a, key);
    *out++ = 0x12;
    return put_varint(out, value_bytes);
}

size_t writes_etcd_put(unsigned char *message, const char *key, size_t value_bytes)
{
    size_t offset = (size_t)(put_request(message + FRAME_BYTES, key, value_bytes) - message);

    frame_begin(message, offset - FRAME_BYTES + value_bytes);
    return offset;
}

size_t writes_etcd_operation(unsigned char *message, size_t offset, const char *key,
                             size_t value_bytes)
{
    unsigned char put[64], inner[16], *out = message + (offset > 0 ? offset : FRAME_BYTES);
    size_t put_bytes = (size_t)(put_request(put, key, value_bytes) - put);
    size_t inner_bytes = (size_t)(put_varint(inner, put_bytes + value_bytes) - inner);

    *out++ = 0x12; /* Tag of TxnRequest.success; the next tag is RequestOp.request_put */
    out = put_varint(out, 1 + inner_bytes + put_bytes + value_bytes);
    *out++ = 0x12;
    out = (unsigned char *)mempcpy(out, inner, inner_bytes);
    out = (unsigned char *)mempcpy(out, put, put_bytes);
    size_t value_at = (size_t)(out - message);
    frame_begin(message, value_at - FRAME_BYTES + value_bytes);
    return value_at;
}

size_t writes_etcd_txn(unsigned char *message, const char *key, uint64_t revision,
                       size_t value_bytes)
{
    unsigned char compare[64], *out = compare, *end;

    *out++ = 0x10; /* Tag of Compare.target; the value 2 is MOD */
    *out++ = 2;
    out = put_text(out, 0x1a, key);
    *out++ = 0x30; /* Tag of Compare.mod_revision */
    out = put_varint(out, revision);
    end = message + FRAME_BYTES;
    *end++ = 0x0a; /* Tag of TxnRequest.compare */
    end = put_varint(end, (size_t)(out - compare));
    end = (unsigned char *)mempcpy(end, compare, (size_t)(out - compare));
    return writes_etcd_operation(message, (size_t)(end - message), key, value_bytes);
}

static uint64_t get_varint(const unsigned char **at, const unsigned char *end)
{
    uint64_t value = 0;

    for (unsigned shift = 0; *at < end && shift < 64; shift += 7) {
        unsigned char byte = *(*at)++;
        value |= (uint64_t)(byte & 127) << shift;
        if (byte < 128) {
            break;
        }
    }
    return value;
}

uint64_t writes_etcd_revision(const unsigned char *answer, size_t n)
{
    const unsigned char *at = answer + FRAME_BYTES + 1, *end = answer + n;
    uint64_t revision = 0;

    if (n < FRAME_BYTES + 2 || answer[FRAME_BYTES] != 0x0a) { /* Tag of TxnResponse.header */
        return 0;
    }
    uint64_t header_bytes = get_varint(&at, end);
    const unsigned char *header_end = at + header_bytes;
    while (at < header_end && header_end <= end) {
        unsigned char tag = *at++;
        uint64_t number = get_varint(&at, header_end);
        revision = tag == 0x18 ? number : revision;
    }
    /* The revision counts only if the next field, TxnResponse.succeeded, is true. */
    return at + 1 < end && at[0] == 0x10 && at[1] == 1 ? revision : 0;
}

void writes_report(const struct latency *latency, uint64_t duration_ns)
{
    double seconds = (double)duration_ns / (double)NS_PER_SECOND;

    printf("acknowledged %" PRIu64 "\n", latency->count);
    printf("per_second %.0f\n", seconds > 0 ? (double)latency->count / seconds : 0.0);
    printf("p50_ms %.3f\n", (double)latency_quantile_ns(latency, 0.5) / 1e6);
    printf("p99_ms %.3f\n", (double)latency_quantile_ns(latency, 0.99) / 1e6);
    printf("p999_ms %.3f\n", (double)latency_quantile_ns(latency, 0.999) / 1e6);
    printf("max_ms %.3f\n", (double)latency->max_ns / 1e6);
}
