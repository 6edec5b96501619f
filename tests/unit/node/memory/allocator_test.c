/* What the node's options make of jemalloc. Without jemalloc the cases are skipped. */
#include "lib/test.h"

#include "base/thread.h"
#include "node/memory/allocator.h"

#include <dlfcn.h>
#include <stdlib.h>

#define MIB ((size_t)1 << 20)

/* Returns the bytes of all blocks that are in use or in a thread's cache. */
static size_t allocated_bytes(void)
{
    int (*control)(const char *, void *, size_t *, void *, size_t);
    size_t bytes = 0, size = sizeof(bytes);

    *(void **)&control = dlsym(RTLD_DEFAULT, "mallctl");
    (void)allocator_waste_bytes(); /* Renews the statistics */
    (void)control("stats.allocated", &bytes, &size, NULL, 0);
    return bytes;
}

static void blocks_use(void *context)
{
    size_t *ret_bytes = context;

    for (size_t bytes = 5 << 10; bytes <= 14 << 10; bytes += 1 << 10) {
        void *volatile block = malloc(bytes);
        free(block);
    }
    *ret_bytes = allocated_bytes();
}

TEST(a_thread_that_has_used_a_few_buffers_does_not_hoard_their_sizes)
{
    struct thread thread = {0};
    size_t during = 0;

    if (dlsym(RTLD_DEFAULT, "mallctl") == NULL) {
        skip();
    }
    const size_t before = allocated_bytes();
    assert_int_equal(thread_start(&thread, "user", blocks_use, &during), 0);
    thread_join(&thread);
    assert_in_range(during, before + 1, before + 4 * MIB);
}
