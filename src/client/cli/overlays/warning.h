/* Prints warnings about the keys of a delivery. With --follow the keys are converted after every
 * change, so the same warning would otherwise fill the log. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_WARNING_H
#define TIERKV_CLIENT_CLI_OVERLAYS_WARNING_H

/* Prints "tierkv: warning: " and the message on standard error, unless the process has printed the
 * same message recently. Call it from the main thread only. */
void warning_print_once(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
