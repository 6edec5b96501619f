/* See warm/write_limit.h. */
#include "warm/write_limit.h"

#include <math.h>

#define STEP 1.25

/* A transaction writes its pages anew before it frees the old ones, and the disk also holds the
 * log. */
#define FREE_SPACE_DIVISOR 4

uint64_t warm_write_limit_pages(uint64_t bytes, uint64_t free_bytes, uint64_t page_bytes)
{
    uint64_t room = free_bytes / FREE_SPACE_DIVISOR;
    uint64_t pages = (bytes < room ? bytes : room) / page_bytes;
    pages = pages < WARM_WRITE_PAGES_MAX ? pages : WARM_WRITE_PAGES_MAX;
    return pages > WARM_WRITE_PAGES_MIN ? pages : WARM_WRITE_PAGES_MIN;
}

/* Pages that a transaction with n random keys changes. Beside the existing pages it counts new
 * ones: the index grows by as many pages per key as it has now. */
static double pages_changed(double index_pages, double keys, double n)
{
    return index_pages * -expm1(-n / index_pages) + n * index_pages / keys;
}

size_t warm_write_limit_keys(uint64_t pages_max, uint64_t index_pages, uint64_t keys)
{
    double n = WARM_WRITE_PAGES_MIN;

    if (index_pages == 0 || keys == 0) {
        return WARM_WRITE_PAGES_MIN;
    }
    while (n * STEP <= WARM_WRITE_KEYS_MAX_SMALL_INDEX &&
           pages_changed((double)index_pages, (double)keys, n * STEP) <= (double)pages_max) {
        n *= STEP;
    }
    return (size_t)n;
}

uint64_t warm_write_limit_sharing(uint64_t index_pages, uint64_t free_bytes, uint64_t page_bytes)
{
    return index_pages <= free_bytes / FREE_SPACE_DIVISOR / page_bytes ? index_pages : UINT64_MAX;
}
