/* Structured logs: one line for each event, in logfmt or JSON, to standard error.
 *
 * log_info("leader elected", LOG_U64("term", term), LOG_TEXT("leader", address));
 *   time=2026-01-02T03:04:05.678Z level=info event="leader elected" term=7 leader=10.0.0.1:8091
 *
 * Any thread may log. After log_start() a thread of its own writes the lines, so that nobody waits
 * for the reader of the log. Before that, the caller writes them. One write(2) writes one line.
 *
 * A line is cut at 4 KiB and then ends with truncated=true. It stays valid in its format. Values
 * may be any bytes: control characters are escaped, and bytes that are not UTF-8 become U+FFFD.
 * These functions never fail, and keep errno.
 */
#ifndef TIERKV_RUNTIME_LOG_H
#define TIERKV_RUNTIME_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_INFO, LOG_LEVEL_WARNING, LOG_LEVEL_ERROR };
enum log_format { LOG_FORMAT_LOGFMT, LOG_FORMAT_JSON };

struct log_field {
    const char *name;
    enum { LOG_FIELD_TEXT, LOG_FIELD_U64, LOG_FIELD_I64, LOG_FIELD_HEX } type;
    union {
        const char *text; /* NULL is written as an empty text */
        uint64_t u64;
        int64_t i64;
    };
};

#define LOG_TEXT(n, v) ((struct log_field){.name = (n), .type = LOG_FIELD_TEXT, .text = (v)})
#define LOG_U64(n, v)  ((struct log_field){.name = (n), .type = LOG_FIELD_U64, .u64 = (v)})
#define LOG_I64(n, v)  ((struct log_field){.name = (n), .type = LOG_FIELD_I64, .i64 = (v)})
#define LOG_HEX(n, v)  ((struct log_field){.name = (n), .type = LOG_FIELD_HEX, .u64 = (v)})

/* Any thread, at any time. The defaults are info and logfmt. */
void log_configure(enum log_level level, enum log_format format);
/* Whether each line begins with its priority for the journal, such as <3>. The default is no. */
void log_prefix_priorities(bool wanted);
/* Starts the writing thread. Call this once, after signals are blocked, because the thread inherits
 * the mask. From then on lines are dropped if there is no room. A later line tells how many. */
void log_start(void);
/* Call this before the process ends. Waits at most half a second for the last lines. */
void log_flush(void);
/* Number of lines dropped so far. */
uint64_t log_dropped(void);
bool log_enabled(enum log_level level);
/* `event` and the names must be plain words of the program. Only values may come from outside. */
void log_write(enum log_level level, const char *event, const struct log_field *fields, size_t n);
/* For a crash: the caller writes the line itself, ahead of those that wait. May block. */
void log_error_at_once(const char *event, const struct log_field *fields, size_t n);

/* These empty fields allow the macros to take no fields at all. The first one is skipped, and
 * log_write() stops at the last one. */
#define LOG_END ((struct log_field){.name = NULL})
#define log_at(level, event, ...)                                                                  \
    log_write((level), (event), (const struct log_field[]){LOG_END, ##__VA_ARGS__, LOG_END} + 1,   \
              SIZE_MAX)
#define log_debug(...)   log_at(LOG_LEVEL_DEBUG, __VA_ARGS__)
#define log_info(...)    log_at(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_warning(...) log_at(LOG_LEVEL_WARNING, __VA_ARGS__)
#define log_error(...)   log_at(LOG_LEVEL_ERROR, __VA_ARGS__)

#endif
