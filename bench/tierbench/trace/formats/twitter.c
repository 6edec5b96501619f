/* Twitter's cache traces (github.com/twitter/cache-trace), which have no header:
 *
 *   timestamp,key,key size,value size,client,operation,TTL
 *
 * Times are in seconds. Keys may contain commas and are not quoted, so that the other fields count
 * from the end. An object has the size of its key and its value. A read or delete with a value size
 * of 0 found nothing, and names no size. */
#include "tierbench/trace/formats/twitter.h"

#include "tierbench/trace/formats/times.h"

#include <stdckdint.h>

#define N_COLUMNS 7
enum { KEY_SIZE, VALUE_SIZE, CLIENT, OPERATION, TTL, N_AFTER_KEY };

struct twitter {
    struct op_memo ops;
    struct fields fields;
};

/* Parses a line into the record. Returns NULL, or an error message. */
ALWAYS_INLINE const char *twitter_convert(struct twitter *twitter, struct text line,
                                          struct trace_record *record)
{
    const struct fields *fields = &twitter->fields;
    uint32_t key_size, value_size;

    (void)fields_split(line, ',', &twitter->fields);
    if (fields->n < N_COLUMNS || fields->n == FIELDS_MAX) {
        return "a Twitter trace has seven fields on each line";
    }
    const struct text *after = &fields->at[fields->n - N_AFTER_KEY];
    struct text key = {fields->at[1].bytes, (size_t)(after->bytes - 1 - fields->at[1].bytes)};
    if (!time_parse(fields->at[0], UNIT_S, &record->time_us)) {
        return "the time is not a number";
    }
    if (!number_parse_32(after[KEY_SIZE], &key_size) ||
        !number_parse_32(after[VALUE_SIZE], &value_size) ||
        ckd_add(&record->size, key_size, value_size)) {
        return "the size is not a number below 2^32";
    }
    if ((record->op = op_parse(&twitter->ops, after[OPERATION], op_of_word)) == 0) {
        return "the operation is none of memcached";
    }
    if (!ttl_parse(text_trim(after[TTL]), UNIT_S, &record->ttl_us)) {
        return "the TTL is not a number";
    }
    ttl_keep_for(after[OPERATION], record);
    record->key_hash = hash_of_text(key);
    record->sized = value_size > 0 || record->op == 'w';
    record->size = record->sized ? record->size : 1;
    return NULL;
}

bool twitter_is_header(struct text line)
{
    struct fields fields;

    (void)fields_split(line, ',', &fields);
    return fields.n == N_COLUMNS && text_has(fields.at[2], "key") &&
           text_has(fields.at[2], "size") && text_has(fields.at[3], "val") &&
           text_has(fields.at[3], "size");
}

static bool twitter_recognises(struct text head)
{
    struct twitter twitter = {0};
    struct trace_record record;
    struct sample sample;

    sample_take(head, &sample);
    size_t first = sample.n > 1 && twitter_is_header(sample.lines[0]);
    if (sample.n == 0 || twitter_convert(&twitter, sample.lines[first], &record) != NULL) {
        return false;
    }
    /* A file whose header has a field `key` belongs to the generic CSV format (format_csv), not to
     * Twitter's. */
    if (first > 0 && format_csv.recognises(head)) {
        return false;
    }
    /* Other tables may have the same layout, so also require a plausible key size and a memcached
     * command. */
    const struct text *after = &twitter.fields.at[twitter.fields.n - N_AFTER_KEY];
    uint32_t key_size;
    return number_parse_32(after[KEY_SIZE], &key_size) && key_size <= 1024 &&
           text_is_among(after[OPERATION], "get gets gat gats set add replace cas append prepend "
                                           "delete incr decr touch ");
}

ALWAYS_INLINE int twitter_parse(struct parser *parser, struct trace_record *record)
{
    const char *why = twitter_convert(parser->state, parser->line, record);

    if (why == NULL) {
        return 1;
    }
    if (twitter_is_header(parser->line)) {
        return 0;
    }
    return line_refuse(parser, why);
}

static long twitter_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    return lines_read(parser, ret_records, n, twitter_parse);
}

const struct trace_format format_twitter = {
    .name = "twitter",
    .state_bytes = sizeof(struct twitter),
    .traits = {.sizes = true, .ops = true, .times = true, .ttls = true},
    .recognises = twitter_recognises,
    .read = twitter_read,
};
