/* The traces of the papers on LIRS and CLOCK-Pro (.trc): the number of a block on each line. A line
 * with * marks a point in time and is no request. A file without such lines is read as a plain
 * trace. So this format hashes the numbers as text, like the plain format. */
#include "tierbench/trace/formats/values.h"

static bool is_mark(struct text line)
{
    return line.length == 1 && line.bytes[0] == '*';
}

/* Whether each line of `head`, the start of the file, is a number or a *, and both occur. A * must
 * be among the first SAMPLE_LINES_MAX lines. Blank lines and comments do not count. The plain
 * format (plain.c) would read * as a key. To avoid misreading such a file, all of `head` must
 * match, not only its first lines. */
static bool lirs_recognises(struct text head)
{
    size_t n = 0, n_marks = 0;

    while (head.length > 0 && (n < SAMPLE_LINES_MAX || n_marks > 0)) {
        struct text whole = text_take_line(&head), line = text_trim(whole);
        if (line.length == 0 || whole.bytes[0] == '#') {
            continue;
        }
        if (!is_mark(line) && !text_is_number(line)) {
            return false;
        }
        n++;
        n_marks += is_mark(line);
    }
    return n_marks > 0 && n_marks < n;
}

ALWAYS_INLINE int lirs_parse(struct parser *parser, struct trace_record *record)
{
    struct text line = text_trim(parser->line);
    uint64_t block;

    if (!number_parse(line, &block)) {
        if (is_mark(line)) {
            return 0;
        }
        return line_refuse(parser, "a LIRS trace has one number on each line");
    }
    *record = (struct trace_record){.key_hash = hash_of_text(line), .size = 1, .op = 'r'};
    return 1;
}

static long lirs_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    return lines_read(parser, ret_records, n, lirs_parse);
}

const struct trace_format format_lirs = {
    .name = "lirs",
    .recognises = lirs_recognises,
    .read = lirs_read,
};
