/* The output of `redis-cli monitor`:
 *
 *   OK
 *   1798236000.123456 [0 127.0.0.1:40312] "SET" "name" "two\nlines" "EX" "60"
 *
 * Each key of a command is a request. The same name in two databases gives two keys. A write has
 * the size of its values; a read has no size, because the monitor shows no responses.
 *
 * Each argument has a role: a letter that says whether it is a key, a value, a TTL or something
 * else (redis_commands.h).
 *
 * A line may have values of gigabytes or millions of keys. So it is read argument by argument, and
 * redis_read() may return in the middle of it. An error message quotes a line only up to the
 * command: values may be secrets.
 */
#include "tierbench/trace/formats/redis_commands.h"
#include "tierbench/trace/formats/times.h"

/* Only this many bytes of an argument are examined. A longer key is identified by this prefix and
 * its length. */
#define ARGUMENT_BYTES_MAX ((size_t)1 << 14)
#define PREFIX_BYTES_MAX   512

struct argument {
    struct text text; /* The argument with its escapes; empty if too long */
    uint64_t hash;    /* Hash of prefix and length if the argument is too long; else 0 */
    uint64_t size;    /* Length in bytes after unescaping */
    bool last;
};

struct redis {
    /* The following fields describe the line that is being parsed. */
    bool in_line;
    char prefix[PREFIX_BYTES_MAX]; /* The start of the line, for error messages */
    uint64_t time_us, database;
    const struct redis_shape *shape;
    const char *role; /* The next argument's role; see redis_commands.h */
    /* Role of the next argument if an option such as EX has announced it; overrides `role`.
     * Otherwise 0. */
    char option_role;
    uint64_t keys_left; /* How many more keys the line may have */
    bool in_streams;
    /* If `has_pending`, `pending` is the request for the most recently read key. It is held back
     * because later arguments may add its size or TTL. */
    bool has_pending;
    struct trace_record pending;

    struct op_memo shapes;
};

/* Parses `TIME [DATABASE CLIENT] ` at the start of a line. Returns a pointer to the opening quote
 * of the command name, or NULL if the line has another form. */
static const char *prefix_parse(struct text text, uint64_t *ret_time_us, uint64_t *ret_database)
{
    text.length = text.length < PREFIX_BYTES_MAX ? text.length : PREFIX_BYTES_MAX;
    text = text_from(text, text.bytes + text_begins(text, "+"));
    const char *quote = memchr(text.bytes, '"', text.length);
    text.length = quote == NULL ? 0 : (size_t)(quote - text.bytes);
    const char *blank = memchr(text.bytes, ' ', text.length);
    if (blank == NULL || blank - text.bytes < 8 || blank[-7] != '.' || blank[1] != '[' ||
        quote[-2] != ']' || quote[-1] != ' ' || memchr(text.bytes, '\n', text.length) != NULL) {
        return NULL;
    }
    const char *database = blank + 2, *client = memchr(database, ' ', (size_t)(quote - database));
    uint64_t seconds, us;
    if (!number_parse((struct text){text.bytes, (size_t)(blank - 7 - text.bytes)}, &seconds) ||
        seconds > UINT32_MAX || !digits_parse(blank - 6, 6, &us) ||
        !number_parse((struct text){database, (size_t)(client - database)}, ret_database)) {
        return NULL;
    }
    *ret_time_us = seconds * 1000000 + us;
    return quote;
}

/* Whether the line is noise from redis-cli or the terminal, such as OK or ^C. */
static bool is_chatter(struct text line)
{
    line = text_trim(line);
    return line.length == 0 || text_is_among(line, "OK +OK ^C ") || text_begins(line, "#") ||
           text_begins(line, "Warning: ") || text_begins(line, "Error: ");
}

static bool redis_recognises(struct text head)
{
    struct sample sample;
    uint64_t time_us, database;

    sample_take(head, &sample);
    for (size_t i = 0; i < sample.n; i++) {
        if (!is_chatter(sample.lines[i])) {
            return prefix_parse(sample.lines[i], &time_us, &database) != NULL;
        }
    }
    if (sample.n == 0) {
        return false;
    }
    /* Also accept output that is only "OK", because Redis got no command, and output whose first
     * command is too long to be among the sampled lines. */
    struct text rest = text_from(head, sample.lines[sample.n - 1].bytes);
    bool begun = text_begins(text_take_line(&rest), "OK");
    return begun &&
           ((rest.length == 0 && sample.n == 1) || prefix_parse(rest, &time_us, &database) != NULL);
}

static int redis_fail(struct parser *parser, const char *why)
{
    parser->line_is_open =
        parser->input.ended && memchr(parser->input.at, '\n', parser_window(parser).length) == NULL;
    return parser_fail_at_line(parser, why, NULL);
}

/* Skips the buffered bytes of an argument, and adds their unescaped length to *size. Stops before a
 * quote, a newline, or an escape that is not fully buffered. */
ALWAYS_INLINE void pass_bytes(struct input *input, uint64_t *size)
{
    char *at = input->at;

    while (at < input->end) {
        unsigned found = bytes_equal(at, '"') | bytes_equal(at, '\\') | bytes_equal(at, '\n');
        size_t n = (size_t)__builtin_ctz(found | 0x10000), left = (size_t)(input->end - at);
        n = n < left ? n : left;
        at += n;
        *size += n;
        if (found == 0 || at == input->end) {
            continue;
        }
        size_t escape_bytes = at[1] == 'x' ? 4 : 2;
        if (*at != '\\' || (size_t)(input->end - at) < escape_bytes) {
            break;
        }
        at += escape_bytes;
        ++*size;
    }
    input->at = at;
}

/* Skips the rest of a long argument that begins at `start`, and sets its hash. Returns 0 or -1. */
static int pass_long_argument(struct parser *parser, const char *start, struct argument *argument)
{
    struct input *input = &parser->input;
    uint64_t hash = hash_of_text((struct text){start, ARGUMENT_BYTES_MAX});

    /* Read on until the bytes that follow the argument are buffered too. */
    while (input->end - input->at < 4 && !input->ended) {
        if (parser_fill(parser) != 0) {
            return -1;
        }
        pass_bytes(input, &argument->size);
    }
    argument->text.length = 0;
    argument->hash = hash_of_number(hash + argument->size);
    return 0;
}

/* Consumes the next quoted argument from the input, and the blank or the end of line after it.
 * Returns 0 or -1. */
ALWAYS_INLINE int argument_read(struct parser *parser, struct argument *argument)
{
    struct input *input = &parser->input;

    if (parser_need(parser, ARGUMENT_BYTES_MAX + 16) != 0) {
        return -1;
    }
    if (!text_begins(parser_window(parser), "\"")) {
        return redis_fail(parser, "an argument does not begin with a quote");
    }
    const char *start = ++input->at;
    argument->size = argument->hash = 0;
    pass_bytes(input, &argument->size);
    argument->text = (struct text){start, (size_t)(input->at - start)};
    if (argument->text.length > ARGUMENT_BYTES_MAX &&
        pass_long_argument(parser, start, argument) != 0) {
        return -1;
    }
    if (!text_begins(parser_window(parser), "\"")) {
        return redis_fail(parser, "an argument does not end with a quote");
    }
    input->at++;
    input->at += text_begins(parser_window(parser), "\r");
    argument->last = input->at == input->end || *input->at == '\n';
    if (!argument->last && *input->at != ' ') {
        return redis_fail(parser, "no blank follows an argument");
    }
    input->at += input->at < input->end;
    return 0;
}

/* Skips a line that is not a command, such as "OK", or the byte order mark at the start of a
 * concatenated file. Returns 1, or -1 on error. */
static int skip_chatter(struct parser *parser)
{
    if (text_begins(parser_window(parser), BYTE_ORDER_MARK)) {
        parser->input.at += strlen(BYTE_ORDER_MARK);
        return 1;
    }
    if (line_next(parser) < 0) {
        return -1;
    }
    if (is_chatter(parser->line)) {
        return 1;
    }
    const char *quote = memchr(parser->line.bytes, '"', parser->line.length);
    if (quote != NULL) {
        parser->line.length = (size_t)(quote - parser->line.bytes);
    }
    return parser_fail_at_line(parser, "the line is not TIME [DATABASE CLIENT] \"COMMAND\" ...",
                               NULL);
}

/* Reads a line up to its command. Returns 1, 0 at the end, or -1. */
static int command_begin(struct parser *parser)
{
    struct redis *redis = parser->state;
    struct argument name;

    if (parser_need(parser, PREFIX_BYTES_MAX) != 0) {
        return -1;
    }
    struct text window = parser_window(parser);
    if (window.length == 0) {
        return 0;
    }
    const char *quote = prefix_parse(window, &redis->time_us, &redis->database);
    if (quote == NULL) {
        return skip_chatter(parser);
    }
    size_t length = (size_t)(quote - window.bytes);
    parser->line = (struct text){memcpy(redis->prefix, window.bytes, length), length};
    parser->line_number++;
    parser->input.at += length;
    if (argument_read(parser, &name) != 0) {
        return -1;
    }
    if (length + name.text.length <= PREFIX_BYTES_MAX) {
        memcpy(redis->prefix + length, name.text.bytes, name.text.length);
        parser->line.length += name.text.length;
    }
    redis->shape =
        &redis_shapes[(unsigned char)op_parse(&redis->shapes, name.text, redis_shape_of)];
    redis->role = redis->shape->first;
    redis->option_role = 0;
    redis->keys_left = UINT64_MAX;
    redis->in_streams = false;
    redis->in_line = !name.last;
    return 1;
}

/* Sets the pending request's TTL from an argument. `role` is s or m for a duration in seconds or
 * milliseconds, and S or M for an absolute time. */
static void take_ttl(struct redis *redis, char role, struct text text)
{
    uint64_t us = 0, now_us = role == 'S' || role == 'M' ? redis->time_us : 0;

    if (!text_begins(text, "-") &&
        !duration_parse(text, role == 's' || role == 'S' ? UNIT_S : UNIT_MS, &us)) {
        return;
    }
    if (us > now_us) {
        redis->pending.ttl_us = ttl_of_us(us - now_us);
    } else if (redis->shape->first[1] == role && redis->shape->first[2] == '\0') {
        redis->pending.op = 'd'; /* EXPIRE with a time that has passed */
    } else if (now_us > 0) {
        redis->pending.ttl_us = 1;
    }
}

/* Returns the role of the time that follows an option such as EX, or 0 for any other option. */
static char role_after_option(struct text option)
{
    if (text_is(option, "EX")) {
        return 's';
    }
    if (text_is(option, "PX")) {
        return 'm';
    }
    if (text_is(option, "EXAT")) {
        return 'S';
    }
    if (text_is(option, "PXAT")) {
        return 'M';
    }
    return 0;
}

/* Applies an argument according to its role. For a key, returns its operation: r (read), w (write),
 * u (write that keeps the TTL), d (delete) or x (read, then delete). Otherwise returns 0. */
ALWAYS_INLINE char take_argument(struct redis *redis, const struct argument *argument)
{
    struct text text = argument->text;

    redis->role = *redis->role == '\0' ? redis->shape->repeated : redis->role;
    char role = *redis->role++;
    role = redis->option_role != 0 ? redis->option_role : role;
    redis->option_role = 0;
    switch (role) {
    case 'r':
    case 'w':
    case 'u':
    case 'd':
    case 'x':
        return role;
    case 'b':
        return argument->last ? 0 : 'u';
    case 'v': {
        uint64_t size = argument->size + (redis->pending.sized ? redis->pending.size : 0);
        redis->pending.size = size < UINT32_MAX ? (uint32_t)size : UINT32_MAX;
        redis->pending.sized = true;
        return 0;
    }
    case 'o':
        if (text_is(text, "KEEPTTL")) {
            redis->pending.ttl_us = TRACE_TTL_KEPT;
        }
        redis->option_role = role_after_option(text);
        return 0;
    case 'n':
        if (!number_parse(text, &redis->keys_left)) {
            redis->keys_left = 0;
        }
        return 0;
    case 't':
        if (!redis->in_streams) {
            redis->in_streams = text_is(text, "STREAMS");
            return 0;
        }
        if (text.length > 0 && strchr("0123456789$>+", text.bytes[0]) != NULL) {
            redis->keys_left = 0;
        }
        return 'r';
    case '-':
        return 0;
    default:
        take_ttl(redis, role, text);
        return 0;
    }
}

/* Moves the request for the last key, redis->pending, to *record and returns 1. Returns 0 if there
 * is none. The operation 'x' (read, then delete) yields the read, and leaves the delete for the
 * next call. */
ALWAYS_INLINE size_t pending_take(struct redis *redis, struct trace_record *record)
{
    if (!redis->has_pending) {
        return 0;
    }
    *record = redis->pending;
    redis->has_pending = record->op == 'x';
    if (redis->has_pending) {
        record->op = 'r';
        redis->pending.op = 'd';
    }
    return 1;
}

ALWAYS_INLINE uint64_t argument_hash(const struct argument *argument)
{
    if (argument->hash != 0) {
        return argument->hash;
    }
    return hash_of_text(argument->text);
}

static long redis_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    struct redis *redis = parser->state;
    struct argument argument;
    size_t used = 0;

    while (used < n) {
        if (!redis->in_line && redis->has_pending) {
            used += pending_take(redis, &ret_records[used]);
        } else if (!redis->in_line) {
            int result = command_begin(parser);
            if (result <= 0) {
                return result < 0 ? -1 : (long)used;
            }
        } else {
            if (argument_read(parser, &argument) != 0) {
                return -1;
            }
            redis->in_line = !argument.last;
            char op = take_argument(redis, &argument);
            if (op != 0 && redis->keys_left > 0) {
                redis->keys_left--;
                used += pending_take(redis, &ret_records[used]);
                uint64_t hash = argument_hash(&argument);
                redis->pending =
                    (struct trace_record){.key_hash = hash_of_number(hash + redis->database),
                                          .time_us = redis->time_us,
                                          .size = 1,
                                          .ttl_us = op == 'u' ? TRACE_TTL_KEPT : 0,
                                          .op = op == 'u' ? 'w' : op};
                redis->has_pending = true;
            }
        }
    }
    return (long)used;
}

const struct trace_format format_redis = {
    .name = "redis",
    .state_bytes = sizeof(struct redis),
    .traits = {.sizes = true, .ops = true, .times = true, .ttls = true},
    .recognises = redis_recognises,
    .read = redis_read,
};
