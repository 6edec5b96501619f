/* The slow paths of splitting input into lines: lines that cross the end of the buffer, lines that
 * stand for many requests, and sampling of a file's first lines. */
#include "tierbench/trace/formats/lines.h"

struct text text_trim_blanks(struct text text)
{
    while (text.length > 0 && is_blank(text.bytes[0])) {
        text.bytes++;
        text.length--;
    }
    while (text.length > 0 && is_blank(text.bytes[text.length - 1])) {
        text.length--;
    }
    return text;
}

int line_next_after_fill(struct parser *parser)
{
    struct input *input = &parser->input;

    while (!input->ended) {
        size_t seen = (size_t)(input->end - input->at);
        if (seen > INPUT_KEPT_BYTES_MAX) {
            line_take(parser, input->end);
            return parser_fail_at_line(parser, "the line is too long", NULL);
        }
        if (parser_fill(parser) != 0) {
            return -1;
        }
        char *newline = memchr(input->at + seen, '\n', (size_t)(input->end - input->at) - seen);
        if (newline != NULL) {
            line_take(parser, newline);
            return 1;
        }
    }
    if (input->at == input->end) {
        return 0;
    }
    line_take(parser, input->end);
    input->at = input->end;
    parser->line_is_open = true;
    return 1;
}

int line_need_more(struct parser *parser, size_t bytes)
{
    struct input *input = &parser->input;
    size_t taken = (size_t)(input->at - parser->line.bytes);

    if (taken + bytes > INPUT_KEPT_BYTES_MAX) {
        return parser_fail_at_line(parser, "the line is too long", NULL);
    }
    input->at -= taken;
    int error = parser_need(parser, taken + bytes);
    parser->line.bytes = input->at;
    input->at += taken;
    return error;
}

size_t expansion_take(struct expansion *expansion, struct trace_record *ret_records, size_t n)
{
    n = n < expansion->left ? n : (size_t)expansion->left;
    for (size_t i = 0; i < n; i++) {
        ret_records[i] = expansion->record;
        if (expansion->counts) {
            ret_records[i].key_hash = hash_of_number(expansion->key++);
        }
    }
    expansion->left -= n;
    return n;
}

int line_refuse(struct parser *parser, const char *why)
{
    if (text_trim(parser->line).length == 0) {
        return 0;
    }
    return parser_fail_at_line(parser, why, NULL);
}

static struct text without_mark(struct text line)
{
    return text_begins(line, BYTE_ORDER_MARK)
               ? text_from(line, line.bytes + strlen(BYTE_ORDER_MARK))
               : line;
}

/* Returns the separator that a line such as sep=; names, or 0. */
static char separator_named_by(struct text line)
{
    bool named = line.length == strlen("sep=;") && text_begins(line, "sep=");

    return named && line.bytes[4] != '\0' && strchr(",;\t|", line.bytes[4]) != NULL ? line.bytes[4]
                                                                                    : 0;
}

void line_take_separator(struct parser *parser)
{
    struct text rest = parser_window(parser);

    if (rest.length > 0 && (parser->separator = separator_named_by(text_take_line(&rest))) != 0) {
        line_advance_to(parser, parser->input.at);
    }
}

bool line_skip_special(struct parser *parser)
{
    struct text line = without_mark(parser->line);
    bool marked = line.length < parser->line.length;

    parser->line = line;
    if (marked) {
        parser->joined_line = parser->line_number;
    }
    /* Skip a line such as sep=; which a spreadsheet wrote at the start of a concatenated file. But
     * in a plain list of keys, such a line is a key. */
    if (separator_named_by(line) != 0 &&
        (marked || parser->separator != 0 || !parser->traits.plain)) {
        parser->joined_line = parser->line_number + 1;
        return true;
    }
    return line.length == 0 || (line.bytes[0] == '#' && (parser->comment_is_row == NULL ||
                                                         !parser->comment_is_row(parser)));
}

struct text text_take_line(struct text *rest)
{
    const char *newline = memchr(rest->bytes, '\n', rest->length);
    struct text line = {rest->bytes,
                        newline == NULL ? rest->length : (size_t)(newline - rest->bytes)};

    *rest = text_from(*rest, text_end(line) + (newline != NULL));
    line.length -= line.length > 0 && line.bytes[line.length - 1] == '\r';
    return without_mark(line);
}

void sample_take(struct text head, struct sample *ret_sample)
{
    /* `head`, the buffered start of the file, is the whole file if it is shorter than one read.
     * Allow for a byte order mark and a spreadsheet's "sep=;" line, which may have been consumed
     * already. */
    bool whole = head.length < INPUT_PIECE_BYTES - strlen(BYTE_ORDER_MARK "sep=;\r\n");

    ret_sample->n = 0;
    while (head.length > 0 && ret_sample->n < SAMPLE_LINES_MAX) {
        struct text line = text_take_line(&head);
        if (text_trim(line).length > 0 && line.bytes[0] != '#' && separator_named_by(line) == 0 &&
            (whole || head.length > 0 || ret_sample->n == 0)) {
            ret_sample->lines[ret_sample->n++] = line;
        }
    }
}

void line_advance_to(struct parser *parser, const char *at)
{
    struct input *input = &parser->input;

    while (input->at <= at && input->at < input->end) {
        struct text rest = parser_window(parser);
        parser->line = text_take_line(&rest);
        parser->line_number++;
        input->at = input->end - rest.length;
    }
}
