/* Watches calls into the user's code. If a call crashes, hangs, or ends its thread or the process,
 * one line on stderr names the call. Then the process ends with status 1.
 *
 * Any thread may make such calls, also in a forked process. Watching adds three memory writes to
 * each call.
 */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_WATCH_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_WATCH_H

#include "tierbench/plugin/site.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

extern thread_local struct watch_calls watch_calls __attribute__((tls_model("initial-exec")));

/* Installs the handlers for crashes and exits; later calls do nothing. Call this before any thread
 * starts. On failure, prints an error and returns false. */
bool watch_install(void);

/* Starts watching the calling thread. Only watch_enter() calls this. */
void watch_thread_begin(const struct watch_site *site);

/* Marks the start of a call into the user's code. `site` must stay valid until the process ends. */
static inline void watch_enter(const struct watch_site *site)
{
    uint64_t n = atomic_load_explicit(&watch_calls.n, memory_order_relaxed);

    if (__builtin_expect(n == 0, false)) {
        watch_thread_begin(site);
    }
    atomic_store_explicit(&watch_calls.n, n + 1, memory_order_relaxed);
    atomic_store_explicit(&watch_calls.site, site, memory_order_release);
}

static inline void watch_leave(void)
{
    atomic_store_explicit(&watch_calls.site, NULL, memory_order_relaxed);
}

/* Stops watching the calling thread until its next watch_enter(). If no other thread is watched,
 * the background thread that detects hangs ends too, so that the process can fork safely. */
void watch_thread_end(void);

/* Records that code from a user's library, described by the text `subject`, is in use and might
 * corrupt memory. If tierbench later crashes in its own code, the error message names `subject` as
 * a possible cause. */
void watch_suspect(const char *subject);

#endif
