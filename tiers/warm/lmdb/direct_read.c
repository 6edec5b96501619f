/* Reads pages of blocks with O_DIRECT and Linux AIO, bypassing the page cache. See
 * warm/lmdb/direct_read.h.
 *
 * If the file exceeds memory, each page that enters the page cache must be allocated and mapped,
 * and another page unmapped and reclaimed. That costs more than the read itself. AIO also hands
 * many reads to the disk in one call.
 *
 * LMDB changes no page that a snapshot can reach. So a copy that was read during a snapshot equals
 * the mapped page, for every snapshot of the same transaction. LMDB gives the address of a block
 * without reading its page, so a look-up can use the copy instead. If a direct read fails, the
 * look-up uses LMDB's memory map.
 */
#include "warm/lmdb/direct_read.h"

#include "base/file.h"
#include "warm/lmdb/lookup.h"
#include "warm/private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

struct warm_direct_pages {
    aio_context_t context; /* 0: AIO is not available */
    unsigned char *bytes;
    size_t id; /* The transaction in which the pages were read */
    size_t page_bytes;
    uintptr_t map;
    size_t n;
    uint64_t pages
        [WARM_DIRECT_PAGES_MAX]; /* Page number of each copy. LAYOUT_NO_PAGE: its read has failed */
};

int direct_descriptor(struct warm *warm)
{
    int fd = atomic_load(&warm->direct_fd);
    if (fd != WARM_NOT_OPENED) {
        return fd;
    }
    char path[32];
    snprintf(path, sizeof(path), "/proc/self/fd/%d", warm->fd);
    const int opened = file_open(AT_FDCWD, path, O_RDONLY | O_DIRECT, 0);
    if (atomic_compare_exchange_strong(&warm->direct_fd, &fd, opened)) {
        return opened;
    }
    if (opened >= 0) {
        close(opened);
    }
    return fd;
}

static struct warm_direct_pages *direct_pages_new(size_t page_bytes)
{
    struct warm_direct_pages *direct = calloc(1, sizeof(*direct));
    if (direct != NULL) {
        direct->bytes = aligned_alloc(page_bytes, WARM_DIRECT_PAGES_MAX * page_bytes);
    }
    if (direct != NULL && direct->bytes != NULL) {
        (void)syscall(SYS_io_setup, (long)WARM_DIRECT_PAGES_MAX, &direct->context);
    }
    return direct;
}

/* Destroys the AIO context. The kernel first waits for the reads that are under way. */
static void context_end(struct warm_direct_pages *direct)
{
    if (direct->context != 0) {
        (void)syscall(SYS_io_destroy, direct->context);
        direct->context = 0;
    }
}

void direct_pages_free(struct warm_direct_pages *direct)
{
    if (direct != NULL) {
        context_end(direct);
        free(direct->bytes);
        free(direct);
    }
}

static void reads_wait(struct warm_direct_pages *direct, long n, size_t page_bytes)
{
    struct io_event events[WARM_DIRECT_PAGES_MAX];
    while (n > 0) {
        const long done = syscall(SYS_io_getevents, direct->context, n, n, events, NULL);
        if (done < 0 && errno != EINTR) {
            context_end(direct);
            return;
        }
        for (long i = 0; i < done; i++, n--) {
            if (events[i].res == (int64_t)page_bytes) {
                direct->pages[events[i].data % WARM_DIRECT_PAGES_MAX] =
                    events[i].data / WARM_DIRECT_PAGES_MAX;
            }
        }
    }
}

bool direct_pages_read(struct warm_view *view, void *const pages[], size_t n)
{
    assert(n <= WARM_DIRECT_PAGES_MAX);
    struct iocb requests[WARM_DIRECT_PAGES_MAX], *list[WARM_DIRECT_PAGES_MAX];
    struct lookup lookup = {0};
    struct layout_tree tree;
    const int fd = direct_descriptor(view->warm);
    if (view->direct == NULL && fd >= 0) {
        view->direct = direct_pages_new(view->warm->page_bytes);
    }
    struct warm_direct_pages *direct = view->direct;
    if (direct == NULL || direct->context == 0 ||
        !lookup_tree_find(view, WARM_META_TREE, &lookup, &tree)) {
        return false;
    }
    direct->id = view->runs->transaction;
    direct->page_bytes = lookup.page_bytes;
    direct->map = (uintptr_t)lookup.map;
    direct->n = n;
    for (size_t i = 0; i < n; i++) {
        const uint64_t page = ((uintptr_t)pages[i] - (uintptr_t)lookup.map) / lookup.page_bytes;
        direct->pages[i] = LAYOUT_NO_PAGE;
        requests[i] = (struct iocb){.aio_data = page * WARM_DIRECT_PAGES_MAX + i,
                                    .aio_lio_opcode = IOCB_CMD_PREAD,
                                    .aio_fildes = (uint32_t)fd,
                                    .aio_buf = (uintptr_t)(direct->bytes + i * lookup.page_bytes),
                                    .aio_nbytes = lookup.page_bytes,
                                    .aio_offset = (int64_t)(page * lookup.page_bytes)};
        list[i] = &requests[i];
    }
    const long begun = syscall(SYS_io_submit, direct->context, (long)n, list);
    reads_wait(direct, begun, lookup.page_bytes);
    return begun > 0;
}

void direct_pages_use(const struct warm_direct_pages *direct, size_t id, MDB_val *data)
{
    const size_t at = (uintptr_t)data->mv_data - direct->map;
    for (size_t i = 0; i < direct->n && direct->id == id; i++) {
        const size_t within = at % direct->page_bytes;
        if (direct->pages[i] == at / direct->page_bytes &&
            data->mv_size <= direct->page_bytes - within) {
            data->mv_data = direct->bytes + i * direct->page_bytes + within;
            return;
        }
    }
}
