/* The rarer cases of taking a text apart: lines across the end of the window, looks ahead, blanks
 * around fields. */
#include "tierbench/trace/formats/lines.h"

struct text text_trim(struct text text)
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

bool line_peek(struct text *rest, bool first, struct text *ret_line, uint64_t *line_number)
{
    while (rest->length > 0) {
        const char *newline = memchr(rest->bytes, '\n', rest->length);
        if (newline == NULL && !first) {
            return false;
        }
        struct text line = {rest->bytes,
                            newline == NULL ? rest->length : (size_t)(newline - rest->bytes)};
        rest->bytes += line.length + (newline != NULL);
        rest->length -= line.length + (newline != NULL);
        if (line_number != NULL) {
            ++*line_number;
        }
        if (text_trim(line).length > 0 && line.bytes[0] != '#') {
            line.length -= line.bytes[line.length - 1] == '\r';
            *ret_line = line;
            return true;
        }
    }
    return false;
}

void fields_split_trimmed(struct text line, char separator, struct fields *ret_fields)
{
    (void)fields_split(line, separator, ret_fields);
    for (size_t i = 0; i < ret_fields->n; i++) {
        ret_fields->at[i] = text_trim(ret_fields->at[i]);
    }
}
