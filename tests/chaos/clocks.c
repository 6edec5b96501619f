/* See clocks.h, and preload/clock_shift.c for the other side. */
#include "chaos/clocks.h"

#include "chaos/client.h"
#include "chaos/report.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static _Atomic int64_t *shifts_s;

void clocks_open(const char *folder)
{
    const size_t bytes = hosts_count() * sizeof(*shifts_s);
    const char *options = getenv("ASAN_OPTIONS");
    char text[TEMP_FOLDER_PATH_BYTES + 1024];

    snprintf(text, sizeof(text), "%s/clocks", folder);
    const int fd = open(text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(fd, (off_t)bytes), 0);
    shifts_s = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    assert_true(shifts_s != MAP_FAILED);
    close(fd);
    setenv("CHAOS_CLOCKS", text, 1);
    assert_int_equal(access(CLOCK_SHIFT_PATH, R_OK), 0);
    setenv("LD_PRELOAD", CLOCK_SHIFT_PATH, 1);
    /* AddressSanitizer would insist on being the first library. */
    snprintf(text, sizeof(text), "%s:verify_asan_link_order=0", options != NULL ? options : "");
    setenv("ASAN_OPTIONS", text, 1);
}

void clocks_shift(size_t node, int64_t seconds)
{
    report_note("the clock of n%zu is off by %+" PRId64 " s", node, seconds);
    shifts_s[node] = seconds;
}
