/* liburing maps its rings without the C library. So ThreadSanitizer does not see that a new ring has the address
 * of a closed one, and takes their accesses for a race. Here it learns that a ring is opened after the earlier
 * ones were closed. */
#include <dlfcn.h>
#include <liburing.h>
#include <stdatomic.h>
#include <string.h>

/* The build asks for this name, so that each program takes this file. */
extern atomic_uint rings_closed;
atomic_uint rings_closed;

int io_uring_queue_init(unsigned entries, struct io_uring *ring, unsigned flags)
{
    int (*real)(unsigned, struct io_uring *, unsigned);
    void *found = dlsym(RTLD_NEXT, "io_uring_queue_init");

    memcpy(&real, &found, sizeof(real));
    const int result = real(entries, ring, flags);
    (void)atomic_load(&rings_closed);
    return result;
}

void io_uring_queue_exit(struct io_uring *ring)
{
    void (*real)(struct io_uring *);
    void *found = dlsym(RTLD_NEXT, "io_uring_queue_exit");

    memcpy(&real, &found, sizeof(real));
    atomic_fetch_add(&rings_closed, 1);
    real(ring);
}
