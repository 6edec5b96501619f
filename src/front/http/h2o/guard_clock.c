/* Makes libh2o's timers use the monotonic clock. libh2o reads the time with gettimeofday(), which
 * this file overrides for the whole program. The return address shows whether libh2o is the caller.
 * All other callers get the wall clock as usual. Any thread may call these functions. */
#include "front/http/h2o/guard_clock.h"

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <dlfcn.h>
#include <link.h>
#include <stdint.h>
#include <sys/time.h>
#include <time.h>

/* An offset in seconds that is added to the monotonic clock. libh2o subtracts timeouts from the
 * time, so the time must not be near 0, as it would be after a boot. */
#define SINCE_BOOT_S_MIN 1000000000

static struct {
    uintptr_t begin, end; /* Address range of the library's code */
    void (*update_timestamp_cache)(h2o_context_t *);
} library;
static thread_local bool writes_date;

/* Export the functions below, so that libh2o calls them instead of the originals. */
#pragma GCC visibility push(default)
/* The parameter names differ from the system header's, which are reserved identifiers. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

int gettimeofday(struct timeval *restrict ret_now, void *restrict)
{
    uintptr_t caller = (uintptr_t)__builtin_return_address(0);
    bool for_timers = caller >= library.begin && caller < library.end && !writes_date;
    struct timespec now;

    /* The second argument, a time zone, is obsolete. */
    clock_gettime(for_timers ? CLOCK_MONOTONIC : CLOCK_REALTIME, &now);
    ret_now->tv_sec = now.tv_sec + (for_timers ? SINCE_BOOT_S_MIN : 0);
    ret_now->tv_usec = now.tv_nsec / 1000;
    return 0;
}

/* Gives libh2o the wall clock while it formats the Date header for responses. */
void h2o_context_update_timestamp_cache(h2o_context_t *context)
{
    writes_date = true;
    library.update_timestamp_cache(context);
    writes_date = false;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
#pragma GCC visibility pop

static int find_code(struct dl_phdr_info *object, size_t, void *function)
{
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        uintptr_t begin = object->dlpi_addr + segment->p_vaddr, end = begin + segment->p_memsz;
        if (segment->p_type == PT_LOAD && (uintptr_t)function >= begin &&
            (uintptr_t)function < end) {
            library.begin = begin;
            library.end = end;
            return 1;
        }
    }
    return 0;
}

__attribute__((constructor)) static void find_library(void)
{
    void *function = dlsym(RTLD_NEXT, "h2o_context_update_timestamp_cache");

    *(void **)&library.update_timestamp_cache = function;
    dl_iterate_phdr(find_code, function);
}

bool guard_clock_is_linked(void)
{
    return library.end != 0 && dlsym(RTLD_DEFAULT, "gettimeofday") == (void *)gettimeofday &&
           dlsym(RTLD_DEFAULT, "h2o_context_update_timestamp_cache") ==
               (void *)h2o_context_update_timestamp_cache;
}
