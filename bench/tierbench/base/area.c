/* See area.h. */
#include "tierbench/base/area.h"

#include <sys/mman.h>

#define HUGE_PAGE_BYTES ((size_t)2 << 20)

/* The kernel aligns whole huge pages only. */
static size_t mapped_bytes(size_t bytes)
{
    return bytes < HUGE_PAGE_BYTES ? bytes : bytes + -bytes % HUGE_PAGE_BYTES;
}

void *area_new(size_t bytes)
{
    void *area =
        mmap(NULL, mapped_bytes(bytes), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (area == MAP_FAILED) {
        return NULL;
    }
    if (bytes >= HUGE_PAGE_BYTES) {
        (void)madvise(area, mapped_bytes(bytes), MADV_HUGEPAGE); /* Else it only takes longer */
    }
    return area;
}

void area_free(void *area, size_t bytes)
{
    if (area != NULL) {
        munmap(area, mapped_bytes(bytes));
    }
}
