/* A call into the user's code, and the message that ends the process when it fails. Any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_SITE_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_SITE_H

#include <stdatomic.h>
#include <stdint.h>

/* How messages name a call. */
struct watch_site {
    const char *subject;  /* "./mine.so: policy mine" */
    const char *function; /* "victim" */
};

/* What a thread is doing. Only the thread itself writes it. */
struct watch_calls {
    _Atomic(const struct watch_site *) site; /* NULL: it runs our own code */
    _Atomic uint64_t n;                      /* Calls begun. 0: the thread is not watched yet */
};

/* Prints the site and the rule, and ends the process. If several threads fail, only one prints. */
__attribute__((format(printf, 2, 3), cold)) _Noreturn void watch_fail(const struct watch_site *site,
                                                                      const char *format, ...);

/* The same for a rule that needs no format. Safe in a signal handler, like the next function. */
_Noreturn void watch_end_at(const struct watch_site *site, const char *rule);

/* Prints the texts up to NULL as one line, and ends the process. */
_Noreturn void watch_end_with(const char *const texts[]);

#endif
