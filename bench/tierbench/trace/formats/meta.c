/* Meta's traces for CacheLib, which are CSV files with a header. The columns and their order differ
 * between the releases, and so they are found by their names.
 *
 *   meta          key,op,size,op_count,key_size; later with ttl, op_time and others
 *   meta-cdn      timestamp,cacheKey,OpType,objectSize,responseSize,...,TTL,...
 *   meta-storage  op_time,block_id,...,io_size,io_offset,...,op_name,op_count,...,rs_shard_id
 *
 * A line stands for `op_count` equal requests. In the key-value traces an object has the size of
 * its key and its value; a read or delete of size 0 found nothing, and names no size. In the CDN
 * traces a request for a range reads the whole object. In the storage traces a request is one
 * object, whose key is its block, shard and offset. */
#include "tierbench/trace/formats/times.h"

enum column { KEY, SIZE, OP, COUNT, TIME, TTL, KEY_SIZE, RESPONSE_SIZE, OFFSET, SHARD, N_COLUMNS };
#define ABSENT FIELDS_MAX

struct family {
    const char *names[N_COLUMNS];
    unsigned needed; /* A bit for each column that the header must have */
    char (*op_of)(struct text);
};

struct meta {
    const struct family *family;
    size_t columns[N_COLUMNS], n_fields;
    /* Guessed from the first timestamp: older CDN traces have seconds, later ones milliseconds. */
    enum time_unit time_unit;
    struct op_memo ops;
    struct fields fields;
};

static char storage_op(struct text text)
{
    return text_begins(text, "get") ? 'r' : text_begins(text, "put") ? 'w' : op_of_word(text);
}

static const struct family key_value = {
    .names = {[KEY] = "key",
              [SIZE] = "size",
              [OP] = "op",
              [COUNT] = "op_count",
              [TIME] = "op_time",
              [TTL] = "ttl",
              [KEY_SIZE] = "key_size"},
    .needed = 1 << KEY | 1 << SIZE | 1 << OP | 1 << COUNT,
    .op_of = op_of_word,
};

static const struct family cdn = {
    .names = {[KEY] = "cacheKey",
              [SIZE] = "objectSize",
              [TIME] = "timestamp",
              [TTL] = "TTL",
              [RESPONSE_SIZE] = "responseSize"},
    .needed = 1 << KEY | 1 << SIZE | 1 << TIME | 1 << RESPONSE_SIZE,
};

static const struct family storage = {
    .names = {[KEY] = "block_id",
              [SIZE] = "io_size",
              [OP] = "op_name",
              [COUNT] = "op_count",
              [TIME] = "op_time",
              [OFFSET] = "io_offset",
              [SHARD] = "rs_shard_id"},
    .needed = 1 << KEY | 1 << SIZE | 1 << OP | 1 << OFFSET,
    .op_of = storage_op,
};

/* If the line is a header of meta->family (key-value, CDN or storage), stores the positions of its
 * columns and returns true. */
static bool take_header(struct meta *meta, struct text line)
{
    size_t columns[N_COLUMNS];

    (void)fields_split(line, ',', &meta->fields);
    for (size_t column = 0; column < N_COLUMNS; column++) {
        const char *name = meta->family->names[column];
        columns[column] = ABSENT;
        for (size_t i = 0; i < meta->fields.n && name != NULL; i++) {
            columns[column] = text_is(text_trim(meta->fields.at[i]), name) ? i : columns[column];
        }
        if (columns[column] == ABSENT && (meta->family->needed >> column & 1) != 0) {
            return false;
        }
    }
    memcpy(meta->columns, columns, sizeof(columns));
    meta->n_fields = meta->fields.n;
    return true;
}

ALWAYS_INLINE bool has(const struct meta *meta, enum column column)
{
    return meta->columns[column] != ABSENT;
}

ALWAYS_INLINE struct text field(const struct meta *meta, enum column column)
{
    return text_trim(meta->fields.at[meta->columns[column]]);
}

/* Parses the object's size into the record. record->op must already be set. */
ALWAYS_INLINE bool take_size(const struct meta *meta, struct trace_record *record)
{
    struct text text = field(meta, SIZE);
    uint64_t size = 0;
    uint32_t key_size = 0;

    /* A CDN trace has a negative size if the size is unknown. Use the response's size then. */
    if (has(meta, RESPONSE_SIZE) && text_begins(text, "-")) {
        text = field(meta, RESPONSE_SIZE);
    }
    bool unknown = has(meta, RESPONSE_SIZE) && text_begins(text, "-");
    if ((!unknown && !number_parse(text, &size)) ||
        (has(meta, KEY_SIZE) && !number_parse_32(field(meta, KEY_SIZE), &key_size))) {
        return false;
    }
    record->sized = size > 0 || record->op == 'w';
    size = size < UINT32_MAX - key_size ? size + key_size : UINT32_MAX;
    record->size = record->sized ? (uint32_t)size : 1;
    return true;
}

ALWAYS_INLINE bool take_time(struct meta *meta, struct trace_record *record)
{
    struct text text = field(meta, TIME);

    if (meta->time_unit == UNIT_UNKNOWN && begins_with_digit(text)) {
        meta->time_unit = time_unit_guess(text);
    }
    return meta->time_unit != UNIT_UNKNOWN && time_parse(text, meta->time_unit, &record->time_us);
}

/* Parses a line into a record and its repeat count. Returns NULL, or an error message. */
ALWAYS_INLINE const char *meta_convert(struct meta *meta, struct text line,
                                       struct trace_record *record, uint64_t *ret_count)
{
    (void)fields_split(line, ',', &meta->fields);
    if (meta->fields.n < meta->n_fields) {
        return "the line has too few fields";
    }
    struct text key = field(meta, KEY);
    if (key.length == 0) {
        return "no key";
    }
    *record = (struct trace_record){.key_hash = hash_of_text(key), .op = 'r'};
    for (enum column part = OFFSET; part <= SHARD; part++) {
        if (has(meta, part)) {
            record->key_hash = hash_of_number(record->key_hash) + hash_of_text(field(meta, part));
        }
    }
    if (has(meta, OP) &&
        (record->op = op_parse(&meta->ops, field(meta, OP), meta->family->op_of)) == 0) {
        return "the operation is unknown";
    }
    if (!take_size(meta, record)) {
        return "the size is not a number";
    }
    if (has(meta, TIME) && !take_time(meta, record)) {
        return "the time is not a number";
    }
    if (has(meta, TTL) && !ttl_parse(field(meta, TTL), UNIT_S, &record->ttl_us) &&
        field(meta, TTL).length > 0 && !text_is(field(meta, TTL), "-")) {
        return "the TTL is not a number";
    }
    *ret_count = 1;
    if (has(meta, COUNT) &&
        (!number_parse(field(meta, COUNT), ret_count) || *ret_count > EXPANSION_MAX)) {
        return "op_count is not a number up to 10 million";
    }
    return NULL;
}

ALWAYS_INLINE int meta_parse(struct parser *parser, struct trace_record *record)
{
    uint64_t count;
    const char *why = meta_convert(parser->state, parser->line, record, &count);

    if (why != NULL) {
        /* The line may be a header: concatenated files have one each. */
        if (take_header(parser->state, parser->line)) {
            return 0;
        }
        return line_refuse(parser, why);
    }
    if (count > 1) {
        parser->expansion = (struct expansion){.record = *record, .left = count - 1};
    }
    return count > 0;
}

/* Whether the operation begins with GET, SET or DELETE. Other tables may have the same columns, but
 * rarely these words. */
static bool has_operation_of_meta(const struct meta *meta)
{
    struct text op = field(meta, OP);

    return text_begins(op, "GET") || text_begins(op, "SET") || text_begins(op, "DELETE");
}

/* Finds the columns of a key-value trace without a header: tries each known layout on its first
 * line. */
static bool guess_header(struct meta *meta, struct text line)
{
    static const char headers[][128] = {
        "key,op,size,op_count,key_size",
        "key,op,size,op_count,key_size,ttl",
        "op_time,key,key_size,op,op_count,size,cache_hits,ttl",
        "op_time,key,key_size,op,op_count,size,cache_hits,ttl,usecase,sub_usecase",
    };
    struct trace_record record;
    uint64_t count;

    for (size_t i = 0; i < sizeof(headers) / sizeof(headers[0]); i++) {
        meta->time_unit = UNIT_UNKNOWN;
        if (take_header(meta, (struct text){headers[i], strlen(headers[i])}) &&
            meta_convert(meta, line, &record, &count) == NULL && meta->fields.n == meta->n_fields) {
            uint64_t key_size;
            return has_operation_of_meta(meta) && count > 0 &&
                   number_parse(field(meta, KEY_SIZE), &key_size) && key_size > 0 &&
                   key_size <= 1024;
        }
    }
    return false;
}

static bool find_columns(struct meta *meta, const struct family *family, struct text head)
{
    struct sample sample;

    meta->family = family;
    sample_take(head, &sample);
    return sample.n > 0 && (take_header(meta, sample.lines[0]) ||
                            (family == &key_value && guess_header(meta, sample.lines[0])));
}

/* Whether the file is a Meta trace of this `family`: key-value, CDN or storage. Generic CSV traces
 * have a column `key` too, so a key-value trace must also have the column `key_size` and Meta's
 * operation names. */
static bool recognises_family(const struct family *family, struct text head)
{
    struct meta meta = {0};
    struct sample sample;

    if (!find_columns(&meta, family, head)) {
        return false;
    }
    sample_take(head, &sample);
    if (family != &key_value || sample.n < 2 || !take_header(&meta, sample.lines[0])) {
        return true;
    }
    (void)fields_split(sample.lines[1], ',', &meta.fields);
    return has(&meta, KEY_SIZE) && meta.fields.n >= meta.n_fields && has_operation_of_meta(&meta);
}

static int start_family(struct parser *parser, const struct family *family)
{
    struct meta *meta = parser->state;

    if (!find_columns(meta, family, parser_window(parser))) {
        line_advance_to(parser, parser->input.at);
        return parser_fail_at_line(parser, "this is not the header of such a trace", NULL);
    }
    parser->traits.sizes = true;
    parser->traits.ops = has(meta, OP);
    parser->traits.times = has(meta, TIME);
    parser->traits.ttls = has(meta, TTL);
    return 0;
}

static long meta_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    return lines_read(parser, ret_records, n, meta_parse);
}

#define META_FORMAT(format, format_name, family)                                                   \
    static bool family##_recognises(struct text head)                                              \
    {                                                                                              \
        return recognises_family(&family, head);                                                   \
    }                                                                                              \
    static int family##_start(struct parser *parser)                                               \
    {                                                                                              \
        return start_family(parser, &family);                                                      \
    }                                                                                              \
    const struct trace_format format = {.name = format_name,                                       \
                                        .state_bytes = sizeof(struct meta),                        \
                                        .recognises = family##_recognises,                         \
                                        .start = family##_start,                                   \
                                        .read = meta_read}

META_FORMAT(format_meta, "meta", key_value);
META_FORMAT(format_meta_cdn, "meta-cdn", cdn);
META_FORMAT(format_meta_storage, "meta-storage", storage);
