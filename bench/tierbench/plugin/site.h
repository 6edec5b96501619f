/* Records which function of a user's library a thread is running (the "site"), and ends the process
 * with a message if that function fails. Any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_SITE_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_SITE_H

#include <stdatomic.h>
#include <stdint.h>

/* Identifies a function of the user's code in error messages. */
struct watch_site {
    const char *subject;  /* For example "./mine.so: policy mine" */
    const char *function; /* For example "victim" */
};

/* Tracks one thread's calls into the user's code. Only that thread writes the struct. */
struct watch_calls {
    _Atomic(const struct watch_site *) site; /* The current call; NULL in tierbench's own code */
    _Atomic uint64_t n; /* Calls begun; 0 while the thread is not monitored for crashes and hangs */
};

/* Prints the site and the formatted error text, and ends the process. If several threads fail, only
 * one prints. */
[[noreturn]] __attribute__((format(printf, 2, 3), cold)) void
watch_fail(const struct watch_site *site, const char *format, ...);

/* Like watch_fail(), with the fixed error text `rule`. Safe in a signal handler. */
[[noreturn]] void watch_end_at(const struct watch_site *site, const char *rule);

/* Prints a NULL-terminated array of strings as one line, and ends the process. Safe in a signal
 * handler. */
[[noreturn]] void watch_end_with(const char *const texts[]);

#endif
