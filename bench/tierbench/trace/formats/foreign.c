/* Detects files that users mistake for request traces, by their magic numbers or by their first
 * lines. Almost any text parses as a "plain" trace, whose lines are KEY [SIZE [OP]]. Detection by
 * lines is a guess, which --trace-format plain overrides. If a valid plain trace could have these
 * lines, the guess gives only a warning. */
#include "tierbench/trace/formats/foreign.h"

#include "tierbench/trace/formats/codec.h"
#include "tierbench/trace/formats/times.h"

/* A file with fewer lines than this is probably written by hand, and gets fewer warnings about its
 * first column. */
#define EXPORT_LINES_MIN 8

#define PIPE_ADVICE  "the file is %s; give - as the trace, and pipe it in: %s | tierbench ..."
#define PLAIN_ADVICE "if it is a plain trace, add --trace-format plain"

static size_t count_byte(struct text text, char byte)
{
    size_t n = 0;

    for (size_t i = 0; i < text.length; i++) {
        n += text.bytes[i] == byte;
    }
    return n;
}

/* Has the text a NUL, or a byte that cannot follow its neighbour in UTF-8? */
static bool has_stray_byte(struct text text)
{
    for (size_t i = 1; i < text.length; i++) {
        unsigned before = (unsigned char)text.bytes[i - 1], byte = (unsigned char)text.bytes[i];
        bool continues = (byte & 0xc0) == 0x80;
        if (byte == 0 || (continues ? before < 0x80 : before >= 0xc0)) {
            return true;
        }
    }
    return false;
}

/* Returns the first control byte if the data looks binary, or else NULL. */
static const char *find_binary(struct text head)
{
    const char *first = NULL;
    size_t n = 0;

    head.length = head.length < 4096 ? head.length : 4096;
    for (size_t i = 0; i < head.length; i++) {
        char byte = head.bytes[i];
        if ((unsigned char)byte < ' ' && byte != '\n' && !is_blank(byte)) {
            first = n++ == 0 ? &head.bytes[i] : first;
        }
    }
    /* Keys may use control bytes as separators. So require different control bytes, and also a NUL
     * or invalid UTF-8. */
    bool varied = first != NULL && count_byte(head, *first) < n;
    return varied && n > head.length / 32 && has_stray_byte(head) ? first : NULL;
}

int foreign_refuse_wrapped(struct parser *parser)
{
    static const struct {
        size_t offset, length;
        const char *magic, *what, *command;
    } kinds[] = {
        {4, 6, "1AY&SY", "compressed with bzip2", "bzip2 -dc FILE"},
        {0, 4, "\x04\x22\x4d\x18", "compressed with lz4", "lz4 -dc FILE"},
        {0, 3, "\x1f\x9d\x90", "compressed with compress", "gzip -dc FILE"},
        {0, 4, "PK\x03\x04", "a zip archive", "unzip -p FILE MEMBER"},
        {0, 6, "7z\xbc\xaf\x27\x1c", "a 7z archive", "7z e -so FILE MEMBER"},
        {257, 6, "ustar\0", "a tar archive", "tar -xOf FILE MEMBER"},
        {257, 8, "ustar  \0", "a tar archive", "tar -xOf FILE MEMBER"},
        {0, 2, "\xff\xfe", "text in UTF-16", "iconv -f UTF-16 -t UTF-8 FILE"},
        {0, 2, "\xfe\xff", "text in UTF-16", "iconv -f UTF-16 -t UTF-8 FILE"},
    };
    struct text head = parser_window(parser);

    if (codec_of(head.bytes, head.length) != NULL) {
        return parser_fail(parser, PIPE_ADVICE, "compressed twice", "zstd -dc FILE");
    }
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (head.length >= kinds[i].offset + kinds[i].length &&
            memcmp(head.bytes + kinds[i].offset, kinds[i].magic, kinds[i].length) == 0) {
            return parser_fail(parser, PIPE_ADVICE, kinds[i].what, kinds[i].command);
        }
    }
    if (memchr(head.bytes, '\n', head.length) == NULL && find_binary(head) == NULL &&
        count_byte(text_trim(head), '\r') > 0) {
        return parser_fail(parser, PIPE_ADVICE, "text whose lines end with CR alone",
                           "tr '\\r' '\\n' < FILE");
    }
    return 0;
}

/* Whether the line looks like the start of JSON. Keys such as {user1}:name and [::1] do not count.
 */
static bool is_json(struct text line)
{
    if (line.bytes[0] != '{' && line.bytes[0] != '[') {
        return false;
    }
    struct text rest = text_trim(text_from(line, line.bytes + 1));
    return rest.length == 0 || (rest.bytes[0] != '\0' && strchr("\"{[]}", rest.bytes[0]) != NULL) ||
           (line.bytes[0] == '[' && text_end(line)[-1] == ']' && count_byte(line, ',') > 0);
}

/* Whether the sample looks like multi-line JSON: an opening bracket alone, then lines that end with
 * commas. */
static bool is_json_document(const struct sample *sample)
{
    size_t n_commas = 0;

    for (size_t i = 1; i < sample->n; i++) {
        n_commas += text_end(text_trim(sample->lines[i]))[-1] == ',';
    }
    return text_is_among(text_trim(sample->lines[0]), "{ [ [{ ") && n_commas > 0;
}

/* Whether the file looks like HTML or XML. A closing tag is required, because a key may look like
 * <id>. */
static bool is_markup(struct text line, struct text head)
{
    return line.bytes[0] == '<' && memmem(head.bytes, head.length, "</", 2) != NULL;
}

static bool is_markup_document(struct text line, struct text head)
{
    static const char *const starts[] = {"<!doctype ", "<?xml ", "<html>", "<html "};

    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
        size_t length = strlen(starts[i]);
        if (line.length >= length && text_is((struct text){line.bytes, length}, starts[i])) {
            return starts[i][length - 1] == ' ' || is_markup(line, head);
        }
    }
    return false;
}

/* Whether the first line is a header: it names a column of sizes or times, and all other sampled
 * lines have as many fields, and a digit at the start of that column. */
static bool has_header(const struct sample *sample, char separator)
{
    struct fields fields;
    size_t column = 0;

    (void)fields_split(sample->lines[0], separator, &fields);
    size_t n = fields.n;
    while (column < n && !text_is_among(fields.at[column], "size bytes time timestamp ")) {
        column++;
    }
    for (size_t i = 1; i < sample->n && column < n; i++) {
        (void)fields_split(sample->lines[i], separator, &fields);
        if (fields.n != n || !begins_with_digit(fields.at[column])) {
            return false;
        }
    }
    return n > 1 && column < n && sample->n > 1;
}

/* Whether the sample looks like a table with this separator. Each line must have the same number of
 * separators, at least `n_min`. The last line must have a number or an operation as a field. */
static bool is_separated_by(const struct sample *sample, char separator, size_t n_min)
{
    size_t n = count_byte(sample->lines[0], separator);
    struct fields fields;

    for (size_t i = 0; i < sample->n; i++) {
        (void)fields_split_plain(sample->lines[i], &fields);
        bool has_size = fields.n > 1 && text_is_number(text_trim(fields.at[1]));
        if (has_size || n < n_min || count_byte(sample->lines[i], separator) != n) {
            return false;
        }
    }
    struct text last = sample->lines[sample->n - 1];
    if (separator == '|' && sample->n < 8 && !begins_with_digit(last)) {
        return false; /* Keys often contain |, and a few lines are too little evidence */
    }
    (void)fields_split(last, separator, &fields);
    for (size_t i = 0; i < fields.n && fields.n > 1; i++) {
        if (text_is_number(fields.at[i]) || (i > 0 && op_of_word(fields.at[i]) != 0)) {
            return true;
        }
    }
    return false;
}

/* Whether whole lines look like keys, such as user|12|name. That is so if some line repeats, and
 * `example` does not begin with a digit as a timestamp would. */
static bool lines_are_keys(struct text head, struct text example)
{
    uint64_t hashes[1024];

    for (size_t n = 0; n < 1024 && head.length > 0 && !begins_with_digit(example);) {
        struct text line = text_take_line(&head);
        if (line.length == 0) {
            continue;
        }
        hashes[n] = hash_of_text(line);
        for (size_t i = 0; i < n; i++) {
            if (hashes[i] == hashes[n]) {
                return true;
            }
        }
        n++;
    }
    return false;
}

/* Whether the first of several columns looks like timestamps. The first column's values must never
 * decrease, while the second column varies. The first column's values must also be dates from 2004
 * to 2039, or often stay equal while the second column changes. */
static bool begins_with_clock(struct text head)
{
    uint64_t previous_us = 0, previous_second = 0;
    size_t n = 0, n_changes = 0, n_still = 0, n_dates = 0;
    struct fields fields;

    while (head.length > 0) {
        struct text line = text_take_line(&head);
        (void)fields_split_plain(line, &fields);
        if (fields.n == 0 || line.bytes[0] == '#' || (head.length == 0 && n > SAMPLE_LINES_MAX)) {
            continue;
        }
        struct text first = text_trim(fields.at[0]);
        uint64_t time_us;
        if (fields.n < 2 || !time_parse(first, time_unit_guess(first), &time_us) ||
            time_us < previous_us) {
            return false;
        }
        uint64_t second = hash_of_text(fields.at[1]);
        n_changes += n > 0 && second != previous_second;
        n_still += n > 0 && second != previous_second && time_us == previous_us;
        n_dates += time_us / 1000000 >= 1100000000 && time_us / 1000000 < 2200000000;
        previous_us = time_us;
        previous_second = second;
        n++;
    }
    return (n_dates == n && n_changes >= 2) || (n_still >= 8 && n_still > n / 4);
}

/* Is the first of several columns an operation, as in `R 4711`? */
static bool begins_with_op(const struct sample *sample)
{
    struct fields fields;

    for (size_t i = 0; i < sample->n; i++) {
        (void)fields_split_plain(sample->lines[i], &fields);
        if (fields.n != 2 || begins_with_digit(text_trim(fields.at[0])) ||
            op_of_word(text_trim(fields.at[0])) == 0) {
            return false;
        }
    }
    return true;
}

static int refuse_at(struct parser *parser, const char *at, const char *why, const char *advice)
{
    line_advance_to(parser, at);
    return parser_fail_at_line(parser, why, advice);
}

int foreign_refuse_lookalike(struct parser *parser)
{
    struct text head = parser_window(parser);
    const char *binary = find_binary(head);
    struct sample sample;

    if (binary != NULL) {
        return refuse_at(parser, binary, "not text, and not oracleGeneral", NULL);
    }
    sample_take(head, &sample);
    if (sample.n == 0) {
        return 0;
    }
    struct text first = text_trim(sample.lines[0]);
    if (is_json_document(&sample)) {
        return refuse_at(parser, first.bytes, "this looks like JSON, not like a trace",
                         PLAIN_ADVICE);
    }
    if (is_markup_document(first, head)) {
        return refuse_at(parser, first.bytes, "this looks like HTML or XML, not like a trace",
                         PLAIN_ADVICE);
    }
    if (text_begins(first, "version https://git-lfs.")) {
        return refuse_at(parser, first.bytes, "this is only a pointer of Git LFS",
                         "get the trace with git lfs pull");
    }
    if (has_header(&sample, ';') || has_header(&sample, '|')) {
        return refuse_at(parser, first.bytes, "this is the header of a CSV with unknown columns",
                         COLUMNS_ADVICE);
    }
    return 0;
}

const char *foreign_doubt_lookalike(struct parser *parser)
{
    struct text head = parser_window(parser);
    struct sample sample;

    sample_take(head, &sample);
    if (sample.n == 0) {
        return NULL;
    }
    struct text first = text_trim(sample.lines[0]);
    const char *no_table = is_json(first)           ? "it looks like JSON"
                           : is_markup(first, head) ? "it looks like HTML or XML"
                                                    : NULL;
    if (no_table != NULL) {
        parser_doubt(parser, no_table, NULL);
    } else if ((is_separated_by(&sample, ';', 1) || is_separated_by(&sample, '|', 2)) &&
               !lines_are_keys(head, sample.lines[sample.n - 1])) {
        parser_doubt(parser, "it looks like a table with semicolons or bars", COLUMNS_ADVICE);
    } else if (sample.n >= EXPORT_LINES_MIN && begins_with_op(&sample)) {
        parser_doubt(parser, "its first column looks like an operation, not like a key",
                     "then give --columns op=1,key=2");
    } else if ((sample.n >= EXPORT_LINES_MIN || count_byte(first, ',') > 0) &&
               begins_with_clock(head)) {
        parser_doubt(parser, "its first column looks like a time, not like a key", COLUMNS_ADVICE);
    }
    return no_table;
}
