/* Draws a progress line on standard error. See progress.h.
 *
 * The line is erased by overwriting it with spaces, which works on every terminal. The cursor stays
 * at the start of the line, so that other output overwrites it. Failed writes are ignored.
 */
#include "base/progress.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define EVERY_MS        200
#define COLUMNS_DEFAULT 80

static uint64_t began_ms, due_ms;
static int shown_columns;

/* Returns the number of columns that the line may use, or 0 if standard error is not a terminal or
 * the process is in the background. The last column stays free, or the line would wrap. */
static int columns_free(void)
{
    struct winsize size;
    const pid_t foreground = tcgetpgrp(STDERR_FILENO);
    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0 ||
        (foreground > 0 && foreground != getpgrp())) {
        return 0;
    }
    return (size.ws_col > 0 ? size.ws_col : COLUMNS_DEFAULT) - 1;
}

static void line_draw(const char *line)
{
    const int columns = columns_free();
    if (columns > 0) {
        dprintf(STDERR_FILENO, "%-*.*s\r", shown_columns < columns ? shown_columns : columns,
                columns, line);
    }
    shown_columns = (int)strnlen(line, (size_t)columns);
}

void progress_show(uint64_t done, uint64_t total, const char *format, ...)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    const uint64_t now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    if (now_ms < due_ms) {
        return;
    }
    due_ms = now_ms + EVERY_MS;
    began_ms = began_ms != 0 ? began_ms : now_ms;

    char text[160], share[32] = "", line[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    if (total > 0) {
        snprintf(share, sizeof(share), ", %" PRIu64 " %%", done < total ? done * 100 / total : 99);
    }
    const uint64_t seconds = (now_ms - began_ms) / 1000;
    snprintf(line, sizeof(line), "%s%s (%" PRIu64 ":%02" PRIu64 ")", text, share, seconds / 60,
             seconds % 60);
    line_draw(line);
}

void progress_clear(void)
{
    if (shown_columns > 0) {
        line_draw("");
    }
}
