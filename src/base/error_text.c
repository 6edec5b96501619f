/* Formats an error message into the caller's buffer. See base/error_text.h. */
#include "base/error_text.h"

#include <stdarg.h>
#include <stdio.h>

void error_text_print(char *text, size_t size, const char *format, ...)
{
    if (text != NULL && size > 0) {
        va_list arguments;
        va_start(arguments, format);
        vsnprintf(text, size, format, arguments);
        va_end(arguments);
    }
}
