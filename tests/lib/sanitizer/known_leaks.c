/* For builds with AddressSanitizer only: tells LeakSanitizer to overlook two leaks of libh2o 2.2.5.
 * It keeps memory for reuse per thread, and forgets to free the queue of a context.
 *
 * These functions stand in front of the library's. A file of suppressions would do the same, but
 * each program would read all its symbols at its end to apply them. Any thread. */
#include <dlfcn.h>
#include <sanitizer/lsan_interface.h>
#include <stddef.h>

void *h2o_mem_alloc_recycle(void *allocator, size_t bytes);
void h2o_mem_free_recycle(void *allocator, void *memory);
void *h2o_multithread_create_queue(void *loop);

static void *(*library_alloc_recycle)(void *allocator, size_t bytes);
static void (*library_free_recycle)(void *allocator, void *memory);
static void *(*library_create_queue)(void *loop);

/* A program without libh2o finds none, and calls none. */
__attribute__((constructor)) static void library_find(void)
{
    *(void **)&library_alloc_recycle = dlsym(RTLD_NEXT, "h2o_mem_alloc_recycle");
    *(void **)&library_free_recycle = dlsym(RTLD_NEXT, "h2o_mem_free_recycle");
    *(void **)&library_create_queue = dlsym(RTLD_NEXT, "h2o_multithread_create_queue");
}

void *h2o_mem_alloc_recycle(void *allocator, size_t bytes)
{
    __lsan_disable();
    void *memory = library_alloc_recycle(allocator, bytes);
    __lsan_enable();
    return memory;
}

/* It also keeps buffers that came from malloc, if they happen to have its size. */
void h2o_mem_free_recycle(void *allocator, void *memory)
{
    __lsan_ignore_object(memory);
    library_free_recycle(allocator, memory);
}

void *h2o_multithread_create_queue(void *loop)
{
    __lsan_disable();
    void *queue = library_create_queue(loop);
    __lsan_enable();
    return queue;
}
