/* Reports a failure of the user's code, and ends the process. After such a failure the heap may be
 * damaged and locks may be held. So the message is one write(), and the process ends with _exit().
 */
#include "tierbench/plugin/site.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LINE_BYTES_MAX (PATH_MAX + 1024)

void watch_end_with(const char *const texts[])
{
    static atomic_flag ending = ATOMIC_FLAG_INIT;
    static char line[LINE_BYTES_MAX];

    while (atomic_flag_test_and_set(&ending)) {
        pause();
    }
    /* On a terminal, first erase the current line, which may show a progress bar. */
    char *end = stpcpy(line, isatty(STDERR_FILENO) ? "\r\033[Ktierbench: " : "tierbench: ");
    for (size_t i = 0; texts[i] != NULL; i++) {
        end = mempcpy(end, texts[i], strnlen(texts[i], (size_t)(line + sizeof(line) - 1 - end)));
    }
    *end++ = '\n';
    ssize_t written = write(STDERR_FILENO, line, (size_t)(end - line));
    (void)written; /* A failed write to stderr cannot be reported */
    _exit(1);
}

void watch_end_at(const struct watch_site *site, const char *rule)
{
    watch_end_with((const char *const[]){site->subject, ": ", site->function, " ", rule, NULL});
}

void watch_fail(const struct watch_site *site, const char *format, ...)
{
    char rule[512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(rule, sizeof(rule), format, arguments);
    va_end(arguments);
    watch_end_at(site, rule);
}
