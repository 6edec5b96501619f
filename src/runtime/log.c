/* Formats log lines as logfmt or JSON. Each line is built on the caller's stack and handed to
 * log_writer.h as a whole, so that lines of different threads do not mix. Both formats escape
 * values like JSON strings. logfmt leaves out quotes that it does not need.
 *
 * Every line reserves room for its end: closing quote, "truncated", brace and newline. So the line
 * ends properly even if some fields do not fit.
 */
#include "runtime/log.h"

#include "base/clock.h"
#include "base/plain_text.h"
#include "base/utf8.h"
#include "base/when.h"
#include "runtime/log_writer.h"

#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define LINE_BYTES_MAX LOG_WRITER_LINE_BYTES_MAX
#define END_BYTES      24
#define FLUSH_MS_MAX   500

static _Atomic enum log_level log_level_least = LOG_LEVEL_INFO;
static _Atomic enum log_format log_format_used = LOG_FORMAT_LOGFMT;
static atomic_bool log_priorities;

struct line {
    size_t length;
    size_t start; /* Offset of the first field, behind the syslog priority */
    bool json;    /* A copy of the configured format, which may change while the line is built */
    bool full;    /* Some bytes did not fit, so the line is truncated */
    char bytes[LINE_BYTES_MAX];
};

void log_configure(enum log_level level, enum log_format format)
{
    log_level_least = level;
    log_format_used = format;
}

void log_prefix_priorities(bool wanted)
{
    log_priorities = wanted;
}

bool log_enabled(enum log_level level)
{
    return level >= log_level_least;
}

/* Appends text to the line, and may use the END_BYTES that are reserved for its end. */
static void line_end_add(struct line *line, const char *text)
{
    size_t n = strlen(text);
    memcpy(line->bytes + line->length, text, n);
    line->length += n;
}

/* Adds all bytes or none. After something did not fit, nothing else is added. */
static void line_add(struct line *line, const char *bytes, size_t n)
{
    if (line->full || n > LINE_BYTES_MAX - END_BYTES - line->length) {
        line->full = true;
        return;
    }
    memcpy(line->bytes + line->length, bytes, n);
    line->length += n;
}

static void line_add_escaped(struct line *line, const char *text)
{
    const unsigned char *at = (const unsigned char *)text;
    while (*at != '\0' && !line->full) {
        size_t length = utf8_length(at);
        const uint32_t character = plain_text_code_point((const char *)at, length);
        char escape[8];
        if (length == 0) {
            line_add(line, "\xef\xbf\xbd", 3);
            length = 1;
        } else if (*at == '"' || *at == '\\') {
            snprintf(escape, sizeof(escape), "\\%c", *at);
            line_add(line, escape, 2);
        } else if (*at == '\n') {
            line_add(line, "\\n", 2);
        } else if (*at == '\t') {
            line_add(line, "\\t", 2);
        } else if (plain_text_is_misleading(character)) {
            snprintf(escape, sizeof(escape), "\\u%04x", (uint16_t)character);
            line_add(line, escape, 6);
        } else {
            line_add(line, (const char *)at, length);
        }
        at += length;
    }
}

static bool needs_quotes(const char *text)
{
    if (*text == '\0') {
        return true;
    }
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0';) {
        size_t length = utf8_length(at);
        if (length == 0 || *at == ' ' || *at == '"' || *at == '=' || *at == '\\' ||
            plain_text_is_misleading(plain_text_code_point((const char *)at, length))) {
            return true;
        }
        at += length;
    }
    return false;
}

/* Appends a field's name, with the separators before and after it. */
static void line_add_name(struct line *line, const char *name)
{
    const bool json = line->json;
    if (line->length > line->start) {
        line_add(line, json ? "," : " ", 1);
    } else if (json) {
        line_add(line, "{", 1);
    }
    if (json) {
        line_add(line, "\"", 1);
    }
    line_add(line, name, strlen(name));
    line_add(line, json ? "\":" : "=", json ? 2 : 1);
}

static void line_add_text(struct line *line, const char *name, const char *text)
{
    const bool quoted = line->json || needs_quotes(text);
    const size_t start = line->length;
    line_add_name(line, name);
    if (quoted) {
        line_add(line, "\"", 1);
    }
    if (line->full) {
        line->length = start; /* A name without a value would not be valid */
        return;
    }
    line_add_escaped(line, text);
    if (quoted) {
        line_end_add(line, "\"");
    }
}

static void line_add_number(struct line *line, const char *name, const char *digits)
{
    const size_t start = line->length;
    line_add_name(line, name);
    line_add(line, digits, strlen(digits));
    if (line->full) {
        line->length = start;
    }
}

static void line_add_field(struct line *line, const struct log_field *field)
{
    char digits[32];
    switch (field->type) {
    case LOG_FIELD_TEXT:
        line_add_text(line, field->name, field->text != NULL ? field->text : "");
        return;
    case LOG_FIELD_U64:
        snprintf(digits, sizeof(digits), "%" PRIu64, field->u64);
        break;
    case LOG_FIELD_I64:
        snprintf(digits, sizeof(digits), "%" PRId64, field->i64);
        break;
    /* Logged as a string of 16 hexadecimal digits, the form that IDs have in the API. */
    case LOG_FIELD_HEX:
        snprintf(digits, sizeof(digits), "%016" PRIx64, field->u64);
        line_add_text(line, field->name, digits);
        return;
    }
    line_add_number(line, field->name, digits);
}

/* Begins the line with its syslog priority, if that is configured. systemd's journal reads the
 * priority from there; 3 is an error. */
static void line_add_priority(struct line *line, enum log_level level)
{
    static const char *const priorities[] = {"<7>", "<6>", "<4>", "<3>"};
    line->start = log_priorities ? 3 : 0;
    line->length = line->start;
    memcpy(line->bytes, priorities[level], line->start);
}

static void line_end(struct line *line)
{
    const bool json = line->json;
    if (line->full) {
        line_end_add(line, json ? ",\"truncated\":true" : " truncated=true");
    }
    line_end_add(line, json ? "}\n" : "\n");
}

static void line_write(enum log_level level, const char *event, const struct log_field *fields,
                       size_t n, void (*put)(const char *line, size_t length))
{
    static const char *const level_names[] = {"debug", "info", "warning", "error"};
    const int saved_errno = errno;
    struct line line;
    line.json = log_format_used == LOG_FORMAT_JSON;
    line.full = false;
    line_add_priority(&line, level);
    line_add_text(&line, "time", when_format(clock_wall_ms(), WHEN_UTC).text);
    line_add_text(&line, "level", level_names[level]);
    line_add_text(&line, "event", event);
    for (size_t i = 0; i < n && fields[i].name != NULL; i++) {
        line_add_field(&line, &fields[i]);
    }
    line_end(&line);
    put(line.bytes, line.length);
    errno = saved_errno;
}

void log_write(enum log_level level, const char *event, const struct log_field *fields, size_t n)
{
    if (log_enabled(level)) {
        line_write(level, event, fields, n, log_writer_put);
    }
}

void log_error_at_once(const char *event, const struct log_field *fields, size_t n)
{
    line_write(LOG_LEVEL_ERROR, event, fields, n, log_writer_put_at_once);
}

static void tell_dropped(uint64_t n_lines)
{
    log_warning("lines of this log were dropped: nobody took them in time",
                LOG_U64("lines", n_lines));
}

void log_start(void)
{
    int error = log_writer_start(tell_dropped);
    if (error != 0) {
        log_warning("the log has no thread: a slow reader of the log may delay requests",
                    LOG_TEXT("cause", strerror(error)));
    }
}

void log_flush(void)
{
    log_writer_flush(FLUSH_MS_MAX);
}

uint64_t log_dropped(void)
{
    return log_writer_dropped();
}
