/* libCacheSim's oracleGeneral: records of 24 bytes without a header, little-endian.
 *
 *   offset  bytes
 *        0      4  time in seconds
 *        4      8  number of the object
 *       12      4  its size
 *       16      8  position of its next request in the trace; -1 or 2^63 - 1 if there is none
 *
 * Every request is a read. Requests of size 0 are skipped, as libCacheSim does. The format has no
 * magic number, but few values of the last field make sense. */
#include "tierbench/trace/formats/format.h"

#include <endian.h>
#include <inttypes.h>
#include <string.h>

#define RECORD_BYTES 24
/* Upper limit for a plausible value of a record's last field, the position of the next request. The
 * longest published traces have fewer than 2^36 requests. */
#define POSITION_MAX ((uint64_t)1 << 40)

struct oracle_general {
    uint64_t n_records; /* Records consumed so far */
};

static uint32_t load_32(const char *bytes)
{
    uint32_t value;

    memcpy(&value, bytes, sizeof(value));
    return le32toh(value);
}

static uint64_t load_64(const char *bytes)
{
    uint64_t value;

    memcpy(&value, bytes, sizeof(value));
    return le64toh(value);
}

static bool is_plausible(const char *record)
{
    uint64_t next = load_64(record + 16);

    /* libCacheSim writes -2 for a position that it does not know. */
    return next + 2 < POSITION_MAX || next == INT64_MAX;
}

static bool oracle_general_recognises(struct text head)
{
    size_t n = head.length / RECORD_BYTES, n_sized = 0, n_steps_back = 0;

    n = n < 256 ? n : 256;
    for (size_t i = 0; i < n; i++) {
        const char *record = head.bytes + i * RECORD_BYTES;
        if (!is_plausible(record)) {
            return false;
        }
        n_steps_back += i > 0 && (uint64_t)load_32(record) + 60 < load_32(record - RECORD_BYTES);
    }
    for (size_t i = 0; i + RECORD_BYTES <= head.length && n_sized == 0; i += RECORD_BYTES) {
        n_sized += load_32(head.bytes + i + 12) != 0;
    }
    return n_sized > 0 && n_steps_back <= 1 + n / 4;
}

/* Parses up to `n` complete records of the buffered input. Returns how many it has stored, or -1.
 */
static long read_window(struct parser *parser, struct trace_record *records, size_t n)
{
    struct oracle_general *state = parser->state;
    struct input *input = &parser->input;
    size_t n_whole = (size_t)(input->end - input->at) / RECORD_BYTES;
    char *at = input->at;
    const char *end = at + (n_whole < n ? n_whole : n) * RECORD_BYTES;
    struct trace_record *record = records;

    for (; at < end; at += RECORD_BYTES) {
        if (!is_plausible(at) && !parser->named) {
            return parser_fail(parser,
                               "record %" PRIu64 " is damaged: the position of its next "
                               "request is impossible in oracleGeneral",
                               state->n_records + (size_t)(at - input->at) / RECORD_BYTES + 1);
        }
        uint32_t size = load_32(at + 12);
        record->key_hash = hash_of_number(load_64(at + 4));
        record->time_us = (uint64_t)load_32(at) * 1000000;
        record->size = size;
        record->ttl_us = 0;
        record->op = 'r';
        record->sized = true;
        record += size != 0;
    }
    state->n_records += (size_t)(at - input->at) / RECORD_BYTES;
    input->at = at;
    return record - records;
}

static long oracle_general_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    const struct oracle_general *state = parser->state;
    const struct input *input = &parser->input;
    size_t used = 0;

    while (used < n) {
        size_t left = (size_t)(input->end - input->at);
        if (left >= RECORD_BYTES) {
            long added = read_window(parser, ret_records + used, n - used);
            if (added < 0) {
                return -1;
            }
            used += (size_t)added;
        } else if (!input->ended) {
            if (parser_fill(parser) != 0) {
                return -1;
            }
        } else if (left > 0) {
            return parser_fail(parser,
                               "the file is cut: record %" PRIu64 " has %zu of the %d bytes "
                               "of oracleGeneral",
                               state->n_records + 1, left, RECORD_BYTES);
        } else {
            break;
        }
    }
    return (long)used;
}

const struct trace_format format_oracle_general = {
    .name = "oracleGeneral",
    .state_bytes = sizeof(struct oracle_general),
    .traits = {.sizes = true, .times = true},
    .recognises = oracle_general_recognises,
    .read = oracle_general_read,
};
