/* Formats an error message into the caller's buffer. See base/error_text.h. */
#include "base/error_text.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

int error_text_print(char *text, size_t size, const char *format, ...)
{
    if (text != NULL && size > 0) {
        va_list arguments;
        va_start(arguments, format);
        vsnprintf(text, size, format, arguments);
        va_end(arguments);
    }
    return -1;
}

int error_text_errno(char *text, size_t size, const char *format, ...)
{
    const int cause = errno;
    if (text != NULL && size > 0) {
        va_list arguments;
        va_start(arguments, format);
        vsnprintf(text, size, format, arguments);
        va_end(arguments);
        const size_t n = strlen(text);
        snprintf(text + n, size - n, ": %s", strerror(cause));
    }
    return cause;
}
