/* Sets and finds the page size in LMDB's two meta pages. See warm/lmdb/page_size.h. */
#include "warm/lmdb/page_size.h"

#include "base/bytes.h"
#include "base/file.h"
#include "warm/lmdb/layout.h"

#include <errno.h>

/* The part of a meta page that has content. */
#define USED_BYTES (LAYOUT_PAGE_HEADER_BYTES + LAYOUT_META_BYTES)

/* Reads the meta page at `offset`, and returns the page size that it states, or 0 if it is none. */
static uint32_t size_stated(int fd, uint64_t offset, unsigned char ret_page[USED_BYTES])
{
    struct layout_meta meta;
    if (file_read(fd, ret_page, USED_BYTES, offset) != USED_BYTES ||
        !layout_meta_get(ret_page, &meta)) {
        return 0;
    }
    return meta.page_bytes;
}

int warm_page_size_set(int fd, uint32_t page_bytes)
{
    unsigned char page[USED_BYTES];
    const uint32_t stated = size_stated(fd, 0, page);
    if (stated == 0) {
        return EIO;
    }
    if (stated == page_bytes) {
        return 0;
    }
    /* The file consists of two meta pages, which differ only in their page number. */
    bytes_little_endian_put(page + LAYOUT_PAGE_HEADER_BYTES + LAYOUT_META_TREES_AT, page_bytes, 4);
    if (file_truncate(fd, 0) != 0 || file_truncate(fd, 2 * (uint64_t)page_bytes) != 0) {
        return errno;
    }
    for (uint64_t number = 0; number < 2; number++) {
        bytes_little_endian_put(page, number, 8);
        if (file_write(fd, page, sizeof(page), number * page_bytes) != 0) {
            return errno;
        }
    }
    return 0;
}

uint32_t warm_page_size_find(int fd)
{
    unsigned char page[USED_BYTES];
    const uint32_t first = size_stated(fd, 0, page);
    for (uint32_t bytes = WARM_PAGE_SIZE_BYTES; bytes <= LAYOUT_PAGE_MAX; bytes *= 2) {
        if (first == bytes || size_stated(fd, bytes, page) == bytes) {
            return bytes;
        }
    }
    return WARM_PAGE_SIZE_BYTES;
}
