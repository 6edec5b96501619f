/* The library that clocks.c preloads. It moves the time of day of a process with --node-id=nN by the
 * Nth number of seconds in the file that CHAOS_CLOCKS names. Other processes keep theirs.
 *
 * time() stays right, and with it OpenSSL's view of certificates. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define FLAG "--node-id=n"

static int (*real)(clockid_t clock, struct timespec *ret_now);
static _Atomic int64_t *shift_s;

/* glibc gives constructors the arguments of the program. */
__attribute__((constructor)) static void begin(int argc, char **argv)
{
    const char *path = getenv("CHAOS_CLOCKS");
    const char *number = NULL;

    *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    for (int i = 1; i < argc; i++) {
        number = strncmp(argv[i], FLAG, strlen(FLAG)) == 0 ? argv[i] + strlen(FLAG) : number;
    }
    if (path == NULL || number == NULL) {
        return;
    }
    const size_t node = strtoul(number, NULL, 10);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    _Atomic int64_t *shifts =
        mmap(NULL, (node + 1) * sizeof(*shifts), PROT_READ, MAP_SHARED, fd, 0);
    if (shifts == MAP_FAILED) {
        abort();
    }
    close(fd);
    shift_s = &shifts[node];
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved */
int clock_gettime(clockid_t clock, struct timespec *ret_now)
{
    const int result =
        real != NULL ? real(clock, ret_now) : (int)syscall(SYS_clock_gettime, clock, ret_now);

    if (result == 0 && shift_s != NULL &&
        (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        ret_now->tv_sec += *shift_s;
    }
    return result;
}
