/* Builds the error messages and warnings of the trace parsers. A line that is quoted from the file
 * is shortened and reduced to printable ASCII, so that it cannot disturb a terminal. */
#include "tierbench/trace/formats/format.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define QUOTE_BYTES_MAX 100

int parser_fail(struct parser *parser, const char *format, ...)
{
    char why[512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(why, sizeof(why), format, arguments);
    va_end(arguments);
    snprintf(parser->error_text, parser->error_text_size, "%s: %s", parser->path, why);
    return -1;
}

int parser_fail_at_line(struct parser *parser, const char *why, const char *advice)
{
    char quote[QUOTE_BYTES_MAX + sizeof("\\xff")] = "";
    size_t used = 0, i = 0;

    for (; i < parser->line.length && used < QUOTE_BYTES_MAX; i++) {
        unsigned char byte = (unsigned char)parser->line.bytes[i];
        used += (size_t)snprintf(quote + used, sizeof(quote) - used,
                                 byte >= ' ' && byte <= '~' ? "%c" : "\\x%02x", byte);
    }
    snprintf(parser->error_text, parser->error_text_size, "%s:%" PRIu64 ": %s%s: '%s%s'%s%s",
             parser->path, parser->line_number, why,
             parser->line_is_open && parser->line_number > 1
                 ? " (the file ends inside this line and may be cut)"
                 : "",
             quote, i < parser->line.length ? "..." : "", advice == NULL ? "" : "; ",
             advice == NULL ? "" : advice);
    return -1;
}

void parser_doubt(struct parser *parser, const char *why, const char *advice)
{
    struct trace_traits *traits = &parser->traits;

    if (!parser->named && traits->doubt[0] == '\0') {
        snprintf(traits->doubt, sizeof(traits->doubt), "%s%s%s", why, advice == NULL ? "" : "; ",
                 advice == NULL ? "" : advice);
    }
}

int parser_fill(struct parser *parser)
{
    if (input_fill(&parser->input) != 0) {
        return parser_fail(parser, "%s", parser->input.why);
    }
    return 0;
}
