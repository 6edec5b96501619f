/* The index on a kernel whose pages are larger than LMDB's. */
#include "lib/test.h"
#include "warm/lmdb/page_cache.h"

#include "unit/tiers/warm/fixture.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define PAGE_BYTES ((size_t)64 << 10)

static uintptr_t absent; /* The only page that is not in memory */

int getpagesize(void)
{
    return PAGE_BYTES;
}

int mincore(void *start, size_t bytes, unsigned char *states);
int mincore(void *start, size_t bytes, unsigned char *states)
{
    for (size_t at = 0; at < bytes; at += PAGE_BYTES) {
        states[at / PAGE_BYTES] = (uintptr_t)start + at != absent;
    }
    return (uintptr_t)start % PAGE_BYTES == 0 ? 0 : -1;
}

TEST(a_range_needs_each_page_that_it_touches)
{
    absent = 9 * PAGE_BYTES;
    assert_true(page_cache_has((void *)(absent - 4096), 4096));
    assert_false(page_cache_has((void *)(absent - 4096), 4097));
    assert_false(page_cache_has((void *)(absent + PAGE_BYTES - 1), 4096));
    assert_true(page_cache_has((void *)(absent + PAGE_BYTES), 4096));
}

IN_BOTH(a_key_in_memory_needs_no_reader_thread)
{
    static struct warm_residency residency;
    struct fixture *f = *test_state;
    struct warm_read *read = NULL;
    struct warm_write *write = begin(f);
    assert_int_equal(warm_put_inline(write, TIERS_SPACE_USER, "k", 1, &some_meta, 77, "v", 1), 0);
    assert_int_equal(warm_write_commit(write), 0);
    reopen(f);
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    const bool is_resident = warm_resident(read, &residency, TIERS_SPACE_USER, "k", 1);
    warm_read_end(read);
    warm_read_close(read);
    assert_true(is_resident);
}

IN_RUNS(the_second_meta_page_shows_that_the_first_is_damaged)
{
    static const char zeros[512];
    struct fixture *f = *test_state;
    char path[TEMP_FOLDER_PATH_BYTES + 16];
    warm_close(f->warm);
    f->warm = NULL;
    snprintf(path, sizeof(path), "%s/data.mdb", f->folder);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, zeros, sizeof(zeros)), sizeof(zeros));
    close(fd);
    assert_int_not_equal(warm_open(f->folder, MAP_BYTES, 0, &f->warm, f->text, sizeof(f->text)), 0);
    assert_non_null(strstr(f->text, "is no meta page"));
}
