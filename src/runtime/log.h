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

#include <stddef.h>
#include <stdint.h>

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_INFO, LOG_LEVEL_WARNING, LOG_LEVEL_ERROR };
enum log_format { LOG_FORMAT_LOGFMT, LOG_FORMAT_JSON };

struct log_field {
    const char *name;
    enum { LOG_FIELD_TEXT, LOG_FIELD_U64, LOG_FIELD_I64, LOG_FIELD_HEX } type;
    union {
        const char *text; /* NULL is written as an empty string */
        uint64_t u64;
        int64_t i64;
    };
};

#define LOG_TEXT(n, v) ((struct log_field){.name = (n), .type = LOG_FIELD_TEXT, .text = (v)})
#define LOG_U64(n, v)  ((struct log_field){.name = (n), .type = LOG_FIELD_U64, .u64 = (v)})
#define LOG_I64(n, v)  ((struct log_field){.name = (n), .type = LOG_FIELD_I64, .i64 = (v)})
#define LOG_HEX(n, v)  ((struct log_field){.name = (n), .type = LOG_FIELD_HEX, .u64 = (v)})

/* Sets the lowest level that is logged, and the format. The defaults are info and logfmt. Any
 * thread may call this at any time. */
void log_configure(enum log_level level, enum log_format format);
/* Sets whether each line begins with its priority for systemd's journal, such as <3>. The default
 * is no. */
void log_prefix_priorities(bool wanted);
/* Starts the writing thread. Call this once, after signals are blocked, because the thread inherits
 * the mask. From then on lines are dropped if the thread's queue is full. A later line tells how
 * many. */
void log_start(void);
/* Call this before the process ends. Waits at most half a second for the last lines. */
void log_flush(void);
/* Number of lines dropped so far. */
uint64_t log_dropped(void);
bool log_enabled(enum log_level level);
/* Logs an event with up to `n` fields. `event` and the fields' names must be plain words from the
 * source code. Only values may come from outside. */
void log_write(enum log_level level, const char *event, const struct log_field *fields, size_t n);
/* Logs an error on the calling thread, ahead of the queued lines. Meant for a crash. May block. */
void log_error_at_once(const char *event, const struct log_field *fields, size_t n);

/* An empty field. log_at() puts one before and one after the caller's fields, so that the macros
 * also work without fields. The first one is skipped, and log_write() stops at the last one. */
#define LOG_END ((struct log_field){.name = NULL})
#define log_at(level, event, ...)                                                                  \
    log_write((level), (event), (const struct log_field[]){LOG_END, ##__VA_ARGS__, LOG_END} + 1,   \
              SIZE_MAX)
#define log_debug(...)   log_at(LOG_LEVEL_DEBUG, __VA_ARGS__)
#define log_info(...)    log_at(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_warning(...) log_at(LOG_LEVEL_WARNING, __VA_ARGS__)
#define log_error(...)   log_at(LOG_LEVEL_ERROR, __VA_ARGS__)

#endif
