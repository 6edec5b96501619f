/* Allocates large tables with mmap(), and asks for huge pages from 2 MiB on. */
#include "tierbench/base/area.h"

#include <sys/mman.h>

#define HUGE_PAGE_BYTES ((size_t)2 << 20)

/* Rounds a large size up to whole huge pages, because the kernel aligns only such mappings to a
 * huge page. */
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
        (void)madvise(area, mapped_bytes(bytes), MADV_HUGEPAGE); /* A failure only costs speed */
    }
    return area;
}

void area_free(void *area, size_t bytes)
{
    if (area != NULL) {
        munmap(area, mapped_bytes(bytes));
    }
}
