/* Whether a look-up would wait for the disk: what is told of pages that are not in memory, and of
 * pages that are. */
#include "lib/test.h"
#include "warm/merge.h"
#include "warm/private.h"

#include "unit/tiers/warm/fixture.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#define N_KEYS      4000
#define VALUE_BYTES 1000

static size_t key_of(unsigned i, char key[16])
{
    return (size_t)snprintf(key, 16, "key%08u", i);
}

static void fill(struct fixture *f)
{
    static char value[VALUE_BYTES];
    struct warm_write *write = begin(f);
    for (unsigned i = 0; i < N_KEYS; i++) {
        char key[16];
        size_t key_len = key_of(i, key);
        assert_int_equal(warm_put_inline(write, TIERS_SPACE_USER, key, key_len, &some_meta, 77,
                                         value, sizeof(value)),
                         0);
    }
    assert_int_equal(warm_write_commit(write), 0);
    /* The opening reads all runs but the base, for their filters. */
    bool is_last = false;
    assert_int_equal(warm_major_step(f->warm, UINT64_MAX, &is_last), 0);
}

/* Reopens the file, which leaves the page cache, but for what is mapped. */
static void forget(struct fixture *f)
{
    /* The check of the whole file would map all of it. */
    index_close(f);
    assert_int_equal(warm_open(f->folder, MAP_BYTES, 1, &f->warm, f->text, sizeof(f->text)), 0);
    char path[TEMP_FOLDER_PATH_BYTES + 16];
    snprintf(path, sizeof(path), "%s/data.mdb", f->folder);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(fsync(fd), 0);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    close(fd);
}

/* How many look-ups would not wait. */
static unsigned resident(struct warm_read *read, struct warm_residency *residency)
{
    unsigned n = 0;
    for (unsigned i = 0; i < N_KEYS; i++) {
        char key[16];
        size_t key_len = key_of(i, key);
        n += warm_resident(read, residency, TIERS_SPACE_USER, key, key_len);
    }
    return n;
}

static void get(struct warm_read *read, unsigned i)
{
    struct warm_item item;
    char key[16];
    size_t key_len = key_of(i, key);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, key_len, &item), 0);
}

static unsigned whole_blocks(const struct warm_residency *residency)
{
    unsigned n = 0;
    for (size_t i = 0; i < WARM_RESIDENCY_BLOCKS; i++) {
        n += (residency->blocks[i] >> 16 & 1) != 0;
    }
    return n;
}

IN_BOTH(what_was_read_is_in_memory_and_what_was_dropped_is_not)
{
    struct fixture *f = *test_state;
    struct warm_residency *residency = calloc(1, sizeof(*residency));
    struct warm_read *read = NULL;
    char key[16];
    assert_non_null(residency);
    residency->whole_blocks = true;
    fill(f);
    forget(f);
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    unsigned before = resident(read, residency);
    if (before > N_KEYS / 2) {
        /* A file system in memory. */
        print_message("left out: the page cache did not forget the file\n");
        warm_read_end(read);
        warm_read_close(read);
        free(residency);
        skip();
    }
    unsigned whole_before = whole_blocks(residency);

    /* One is read: it is there at once, though its block was not whole. */
    unsigned absent = 0;
    size_t key_len = key_of(absent, key);
    while (warm_resident(read, residency, TIERS_SPACE_USER, key, key_len)) {
        key_len = key_of(++absent, key);
    }
    get(read, absent);
    assert_true(warm_resident(read, residency, TIERS_SPACE_USER, key, key_len));

    for (unsigned i = 0; i < N_KEYS; i++) {
        get(read, i);
    }
    assert_int_equal(resident(read, residency), N_KEYS);
    /* The next epoch asks anew, and finds whole blocks. */
    residency->epoch++;
    assert_int_equal(resident(read, residency), N_KEYS);
    assert_true(whole_blocks(residency) > whole_before + 5);
    warm_read_end(read);
    warm_read_close(read);
    free(residency);
}

/* Without reading ahead, each page of three keys would be a fault that waits for the disk. */
IN_BOTH(a_scan_does_not_wait_for_each_page)
{
    struct fixture *f = *test_state;
    struct warm_read *read = NULL;
    struct rusage before, after;
    fill(f);
    forget(f);
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    getrusage(RUSAGE_THREAD, &before);
    const void *key = NULL;
    size_t key_len = 0;
    for (unsigned i = 0; i < N_KEYS; i++) {
        struct warm_item item;
        assert_int_equal(warm_next(read, TIERS_SPACE_USER, key, key_len, &key, &key_len, &item), 0);
    }
    getrusage(RUSAGE_THREAD, &after);
    assert_in_range(after.ru_majflt - before.ru_majflt, 0, N_KEYS / 10);
    warm_read_close(read);
}

static uint64_t digest_of(struct warm_read *read, const char *key)
{
    struct warm_item item = {0};
    assert_int_equal(warm_read_begin(read), 0);
    const int error = warm_get(read, TIERS_SPACE_USER, key, strlen(key), &item);
    assert_true(error == 0 || error == TIERS_NOT_FOUND);
    warm_read_end(read);
    return item.digest;
}

IN_RUNS(blocks_that_are_read_directly_serve_until_the_next_commit)
{
    struct fixture *f = *test_state;
    static struct warm_residency residency;
    struct warm_read *read = NULL;
    char keys[WARM_DIRECT_PAGES_MAX][16];
    void *pages[WARM_DIRECT_PAGES_MAX];
    size_t n = 0;
    fill(f);
    forget(f);
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    for (unsigned i = 0; i < N_KEYS && n < WARM_DIRECT_PAGES_MAX; i += 10) {
        const size_t key_len = key_of(i, keys[n]);
        assert_int_equal(warm_read_begin(read), 0);
        const bool is_there = warm_resident(read, &residency, TIERS_SPACE_USER, keys[n], key_len);
        warm_read_end(read);
        if (!is_there && residency.is_block_missing) {
            pages[n++] = residency.missing;
        } else {
            assert_int_equal(digest_of(read, keys[n]), 77); /* Brings the branches */
        }
    }
    if (n < WARM_DIRECT_PAGES_MAX || !warm_pages_fetch(read, pages, n, 0)) {
        print_message("left out: the file system has no direct reads\n");
        warm_read_close(read);
        skip();
    }
    for (size_t i = 0; i < n; i++) {
        unsigned char is_cached = 1;
        assert_int_equal(digest_of(read, keys[i]), 77);
        assert_int_equal(mincore(pages[i], 1, &is_cached), 0);
        assert_int_equal(is_cached & 1, 0);
    }

    /* Reads that end short, or cannot begin, leave the keys to LMDB. The buffers still hold other blocks. */
    const int direct_fd = atomic_load(&f->warm->direct_fd), saved_fd = dup(direct_fd);
    for (int fails = 0; fails < 2; fails++) {
        const int fd = fails ? open("/dev/null", O_WRONLY) : memfd_create("empty", 0);
        assert_int_equal(dup2(fd, direct_fd), direct_fd);
        close(fd);
        assert_int_equal(warm_pages_fetch(read, pages + 1, n - 1, 0), !fails);
        for (size_t i = 0; i < n; i++) {
            assert_int_equal(digest_of(read, keys[i]), 77);
        }
    }
    assert_int_equal(dup2(saved_fd, direct_fd), direct_fd);
    close(saved_fd);

    /* LMDB takes freed pages again, so a later block may get the number of a copy. */
    for (uint64_t digest = 1; digest <= 60; digest++) {
        static char value[VALUE_BYTES];
        const char *key = keys[0];
        bool is_last = false;
        struct warm_write *write = begin(f);
        assert_int_equal(warm_put_inline(write, TIERS_SPACE_USER, key, strlen(key), &some_meta,
                                         digest, value, sizeof(value)),
                         0);
        assert_int_equal(warm_write_commit(write), 0);
        assert_int_equal(digest_of(read, key), digest);
        assert_int_equal(warm_major_step(f->warm, UINT64_MAX, &is_last), 0);
        assert_int_equal(digest_of(read, key), digest);
        if (digest % 20 == 0) {
            struct warm_item item;
            assert_int_equal(warm_read_begin(read), 0);
            assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, strlen(key), &item), 0);
            warm_read_end(read);
            pages[0] = (void *)((uintptr_t)item.value & ~(uintptr_t)(f->warm->page_bytes - 1));
            assert_true(warm_pages_fetch(read, pages, 1, 0));
        }
    }
    warm_read_close(read);
}
