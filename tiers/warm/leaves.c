/* See leaves.h. Where the file exceeds memory, a page that enters the page cache must be allocated and mapped, and
 * another one unmapped and reclaimed. That costs more than its read. And AIO hands many reads to the disk in one call.
 *
 * LMDB changes no page that a snapshot can reach. So a copy that was read during a snapshot is as good as the map, for
 * every snapshot of the same transaction. A copy only ever finds a key. All else is left to LMDB: missing keys, values
 * on other pages, pages of unknown form, and failed reads. */
#include "warm/leaves.h"

#include "base/file.h"
#include "warm/lookup.h"
#include "warm/private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

struct warm_leaves {
    aio_context_t context; /* 0: the system refuses it */
    unsigned char *bytes;
    size_t id; /* Of the transaction */
    uint64_t last_page;
    size_t n;
    uint64_t pages[WARM_LEAVES_MAX]; /* Their numbers; NO_PAGE: the read has failed */
};

/* One for all threads. -1: the file system has no direct reads. */
static int descriptor_get(struct warm *warm)
{
    int fd = atomic_load(&warm->direct_fd), mapped;
    if (fd != WARM_NOT_OPENED || mdb_env_get_fd(warm->env, &mapped) != 0) {
        return fd;
    }
    char path[32];
    snprintf(path, sizeof(path), "/proc/self/fd/%d", mapped);
    const int opened = file_open(AT_FDCWD, path, O_RDONLY | O_DIRECT, 0);
    if (atomic_compare_exchange_strong(&warm->direct_fd, &fd, opened)) {
        return opened;
    }
    if (opened >= 0) {
        close(opened);
    }
    return fd;
}

static struct warm_leaves *leaves_new(size_t page_bytes)
{
    struct warm_leaves *leaves = calloc(1, sizeof(*leaves));
    if (leaves != NULL) {
        leaves->bytes = aligned_alloc(page_bytes, WARM_LEAVES_MAX * page_bytes);
    }
    if (leaves != NULL && leaves->bytes != NULL) {
        (void)syscall(SYS_io_setup, (long)WARM_LEAVES_MAX, &leaves->context);
    }
    return leaves;
}

/* Also waits for the reads that are under way. */
static void context_end(struct warm_leaves *leaves)
{
    if (leaves->context != 0) {
        (void)syscall(SYS_io_destroy, leaves->context);
        leaves->context = 0;
    }
}

void leaves_free(struct warm_leaves *leaves)
{
    if (leaves != NULL) {
        context_end(leaves);
        free(leaves->bytes);
        free(leaves);
    }
}

static void reads_wait(struct warm_leaves *leaves, long n, size_t page_bytes)
{
    struct io_event events[WARM_LEAVES_MAX];
    while (n > 0) {
        const long done = syscall(SYS_io_getevents, leaves->context, n, n, events, NULL);
        if (done < 0 && errno != EINTR) {
            context_end(leaves);
            return;
        }
        for (long i = 0; i < done; i++, n--) {
            if (events[i].res == (int64_t)page_bytes) {
                leaves->pages[events[i].data % WARM_LEAVES_MAX] = events[i].data / WARM_LEAVES_MAX;
            }
        }
    }
}

bool leaves_read(struct warm_leaves **made, struct warm *warm, struct warm_read *read, size_t id,
                 void *const pages[], size_t n)
{
    assert(n <= WARM_LEAVES_MAX);
    struct iocb requests[WARM_LEAVES_MAX], *list[WARM_LEAVES_MAX];
    struct lookup lookup = {0};
    struct tree tree;
    MDB_envinfo info;
    const int fd = descriptor_get(warm);
    if (*made == NULL && fd >= 0) {
        *made = leaves_new(warm->page_bytes);
    }
    struct warm_leaves *leaves = *made;
    if (leaves == NULL || leaves->context == 0 || mdb_env_info(warm->env, &info) != 0 ||
        !lookup_tree_find(read, WARM_USER_TREE, &lookup, &tree)) {
        return false;
    }
    leaves->id = id;
    leaves->last_page = info.me_last_pgno;
    leaves->n = n;
    for (size_t i = 0; i < n; i++) {
        const uint64_t page = ((uintptr_t)pages[i] - (uintptr_t)lookup.map) / lookup.page_bytes;
        leaves->pages[i] = NO_PAGE;
        requests[i] = (struct iocb){.aio_data = page * WARM_LEAVES_MAX + i,
                                    .aio_lio_opcode = IOCB_CMD_PREAD,
                                    .aio_fildes = (uint32_t)fd,
                                    .aio_buf = (uintptr_t)(leaves->bytes + i * lookup.page_bytes),
                                    .aio_nbytes = lookup.page_bytes,
                                    .aio_offset = (int64_t)(page * lookup.page_bytes)};
        list[i] = &requests[i];
    }
    const long begun = syscall(SYS_io_submit, leaves->context, (long)n, list);
    reads_wait(leaves, begun, lookup.page_bytes);
    return begun > 0;
}

/* The copy of the leaf to which the branches lead; NULL: there is none. */
static unsigned char *leaf_find(const struct warm_leaves *leaves, const struct lookup *lookup,
                                const struct tree *tree)
{
    uint64_t page = tree->root;
    for (unsigned depth = 1; depth < tree->depth; depth++) {
        const unsigned char *node =
            depth < LOOKUP_DEPTH_MAX && page <= leaves->last_page
                ? lookup_node_find(lookup, lookup->map + page * lookup->page_bytes, PAGE_BRANCH)
                : NULL;
        if (node == NULL) {
            return NULL;
        }
        page = number_get(node, 0, 6);
    }
    for (size_t i = 0; i < leaves->n && page != NO_PAGE; i++) {
        if (leaves->pages[i] == page) {
            return leaves->bytes + i * lookup->page_bytes;
        }
    }
    return NULL;
}

bool leaves_get(const struct warm_leaves *leaves, struct warm_read *read, size_t id,
                const MDB_val *key, MDB_val *ret_data)
{
    struct lookup lookup = {.key = key->mv_data, .key_len = key->mv_size};
    struct tree tree;
    unsigned char *leaf = leaves->id == id && lookup_tree_find(read, WARM_USER_TREE, &lookup, &tree)
                              ? leaf_find(leaves, &lookup, &tree)
                              : NULL;
    const unsigned char *node = leaf != NULL ? lookup_node_find(&lookup, leaf, PAGE_LEAF) : NULL;
    if (node == NULL || lookup_node_compare(&lookup, node) != 0 || number_get(node, 4, 2) != 0) {
        return false;
    }
    const size_t at = (size_t)(node - leaf) + NODE_HEADER_BYTES + key->mv_size;
    *ret_data = (MDB_val){.mv_size = number_get(node, 0, 4), .mv_data = leaf + at};
    return ret_data->mv_size <= lookup.page_bytes - at;
}
