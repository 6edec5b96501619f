/* Prints each warning once, by remembering the texts of the latest ones. */
#include "client/cli/overlays/warning.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define MESSAGE_BYTES 768 /* A longer message is cut */
#define PRINTED_MAX   256 /* A further message replaces the oldest one */

void warning_print_once(const char *format, ...)
{
    static char printed[PRINTED_MAX][MESSAGE_BYTES];
    static size_t n_printed;
    char message[MESSAGE_BYTES] = "";
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    for (size_t i = 0; i < n_printed && i < PRINTED_MAX; i++) {
        if (strcmp(printed[i], message) == 0) {
            return;
        }
    }
    memcpy(printed[n_printed++ % PRINTED_MAX], message, sizeof(message));
    fprintf(stderr, "tierkv: warning: %s\n", message);
}
