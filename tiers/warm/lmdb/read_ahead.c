/* Counts a scan's visits to each *block* of 256 KiB in LMDB's memory map, and prefetches such a
 * block at the third visit. See warm/lmdb/read_ahead.h. */
#include "warm/lmdb/read_ahead.h"

#include <sys/mman.h>

#define BLOCK_BYTES (256u << 10)
#define VISITS_MIN  3

void warm_ahead_visit(struct warm_ahead *ahead, const void *place, size_t page_bytes)
{
    uintptr_t page = (uintptr_t)place & ~(uintptr_t)(page_bytes - 1);
    if (page == ahead->page) {
        return;
    }
    ahead->page = page;
    uintptr_t number = page / BLOCK_BYTES;
    size_t i = number % WARM_AHEAD_BLOCKS;
    if (ahead->blocks[i].number != number) {
        ahead->blocks[i].number = number;
        ahead->blocks[i].visits = 0;
    }
    /* The first and the last block may reach beyond the map, where the advice does no harm. */
    if (++ahead->blocks[i].visits == VISITS_MIN) {
        (void)madvise((void *)(number * BLOCK_BYTES), BLOCK_BYTES, MADV_WILLNEED);
    }
}
