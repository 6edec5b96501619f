/* A tierkvd of the tests' own, tierkvd_clocks, whose clocks a test sets. No other process is affected. The environment:
 *
 *   CLOCK_STALL  if set, a thread is held up after every seventh reading of the machine's clock, and says "stalled"
 *   CLOCK_FILE   holds an int64_t: how many seconds the wall clock is ahead. The test may change it at any time
 *   CLOCK_BOOT   a number for the machine's boot. Each boot has another uptime */
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

int time_really(clockid_t clock, struct timespec *ret_time) __asm__("__real_clock_gettime");
int time_shifted(clockid_t clock, struct timespec *ret_time) __asm__("__wrap_clock_gettime");
uint64_t boot_of_test(void) __asm__("__wrap_boot_id_read");

static int fd = -1;
static uint64_t boot;
static bool stalls;

__attribute__((constructor)) static void environment_read(void)
{
    const char *path = getenv("CLOCK_FILE"), *number = getenv("CLOCK_BOOT");

    fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    boot = number != NULL ? strtoull(number, NULL, 10) : 0;
    stalls = getenv("CLOCK_STALL") != NULL;
}

int time_shifted(clockid_t clock, struct timespec *ret_time)
{
    const int rv = time_really(clock, ret_time);
    static thread_local unsigned n_readings;
    int64_t ahead_s;

    if (clock == CLOCK_REALTIME && pread(fd, &ahead_s, sizeof(ahead_s), 0) == sizeof(ahead_s)) {
        ret_time->tv_sec += ahead_s;
    } else if (clock == CLOCK_BOOTTIME) {
        ret_time->tv_sec += (time_t)boot * 100000;
        if (stalls && ++n_readings % 7 == 0) {
            usleep(300000);
            fputs("stalled\n", stderr);
        }
    }
    return rv;
}

uint64_t boot_of_test(void)
{
    return boot << 8;
}
