/* The signal handler that logs a crash with its backtrace, and then ends the process.
 *
 * The handler runs on the thread that has crashed. It does not allocate, because the heap may be
 * damaged. It may block on a lock that this thread holds, or on a log that nobody reads; a timer
 * then ends the process.
 */
#include "runtime/crash.h"

#include "base/file.h"
#include "base/thread.h"
#include "runtime/log.h"

#include <assert.h>
#include <dlfcn.h>
#include <execinfo.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FRAMES_MAX 48
#define LINK_BYTES 256
/* Frames to omit from the backtrace: the handler itself, and the signal trampoline. */
#define FRAMES_OF_HANDLER 2
#define REPORT_S_MAX      10
#define FLUSH_S_MAX       2

static struct defect {
    int number;
    const char *name;
    struct sigaction former; /* The previous action: the default, or a sanitizer's handler */
} defects[] = {{.number = SIGSEGV, .name = "SIGSEGV"}, {.number = SIGBUS, .name = "SIGBUS"},
               {.number = SIGABRT, .name = "SIGABRT"}, {.number = SIGFPE, .name = "SIGFPE"},
               {.number = SIGILL, .name = "SIGILL"},   {.number = SIGTRAP, .name = "SIGTRAP"},
               {.number = SIGSYS, .name = "SIGSYS"},   {.number = SIGQUIT, .name = "SIGQUIT"}};

static struct {
    atomic_bool is_on;
    char file[PATH_MAX], note[PATH_MAX];
} watched;

static const char *program_version;
static atomic_flag is_reporting = ATOMIC_FLAG_INIT;

/* Returns the name of a loaded file without its folder. The result may point into `link`. A library
 * that was loaded from memory has a path in /proc, which links to "/memfd:NAME (deleted)". */
static const char *file_name(const char *path, char link[LINK_BYTES])
{
    static const char folder[] = "/proc/", before[] = "/memfd:", after[] = " (deleted)";

    if (strncmp(path, folder, strlen(folder)) != 0) {
        return basename(path);
    }
    const ssize_t length = readlink(path, link, LINK_BYTES);
    if (length <= (ssize_t)(strlen(before) + strlen(after)) ||
        strncmp(link, before, strlen(before)) != 0) {
        return basename(path);
    }
    const size_t end = (size_t)length - strlen(after);
    assert(end < LINK_BYTES);
    link[end] = '\0';
    return link + strlen(before);
}

static void frames_print(void *const *frames, int n, char *ret_text, size_t size)
{
    size_t used = 0;
    for (int i = 0; i < n && used < size; i++) {
        /* All frames but the first are return addresses, which may belong to the next source line.
         * Subtract 1 to point into the call. */
        const char *address = (const char *)frames[i] - (i > 0);
        Dl_info info = {0};
        const char *file = dladdr(address, &info) != 0 ? info.dli_fname : "?";
        char link[LINK_BYTES];
        used += (size_t)snprintf(ret_text + used, size - used, "%s%s+%#zx", i > 0 ? " " : "",
                                 file_name(file, link),
                                 (size_t)((uintptr_t)address - (uintptr_t)info.dli_fbase));
    }
}

static bool deadline_set(int number, time_t seconds, timer_t *ret_timer)
{
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = number};
    const struct itimerspec time = {.it_value.tv_sec = seconds};
    return timer_create(CLOCK_MONOTONIC, &event, ret_timer) == 0 &&
           timer_settime(*ret_timer, 0, &time, NULL) == 0;
}

static const struct defect *defect_of(int number)
{
    const struct defect *defect = defects;
    while (defect->number != number) {
        defect++;
    }
    return defect;
}

static void signal_mask(int how, int number)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    (void)pthread_sigmask(how, &set, NULL);
}

/* Ends the process by raising the signal with its previous action. Falls back to _exit, because the
 * signal has no effect if it was inherited as ignored, or if this is process 1 of a container. */
[[noreturn]] static void end_by(int number)
{
    sigaction(number, &defect_of(number)->former, NULL);
    signal_mask(SIG_UNBLOCK, number);
    raise(number);
    _exit(128 + number);
}

/* Flushes the log lines that were buffered before the crash. That hangs if the crashed thread holds
 * the log's lock, so a timer then ends the process with the original signal. */
static void flush_log_with_timeout(int number)
{
    timer_t timer;
    (void)signal(number, end_by);
    signal_mask(SIG_UNBLOCK, number);
    if (deadline_set(number, FLUSH_S_MAX, &timer)) {
        log_flush();
        timer_delete(timer);
    }
    signal_mask(SIG_BLOCK, number);
}

/* Whether a line of /proc/self/maps describes a mapping of the file `inode` that contains
 * `address`. */
static bool line_maps(const char *line, uintptr_t address, ino_t inode)
{
    char *at;
    const uintptr_t from = strtoull(line, &at, 16), to = strtoull(at + (*at != '\0'), &at, 16);
    for (int i = 0; i < 3 && at != NULL && *at != '\0'; i++) {
        /* Skip the columns for permissions, offset and device. */
        at = strchr(at + 1, ' ');
    }
    return from <= address && address < to && at != NULL && strtoull(at, NULL, 10) == inode;
}

/* Whether `address` lies in a memory mapping of the file that was given to crash_watch. */
static bool watched_has(uintptr_t address)
{
    struct stat status;
    if (!watched.is_on || stat(watched.file, &status) != 0) {
        return false;
    }
    const int fd = file_open(AT_FDCWD, "/proc/self/maps", O_RDONLY, 0);
    if (fd < 0) {
        return false;
    }
    char line[128], byte;
    bool has = false;
    for (size_t n = 0; !has && read(fd, &byte, 1) == 1;) {
        if (byte == '\n') {
            line[n] = '\0';
            has = line_maps(line, address, status.st_ino);
            n = 0;
        } else if (n + 1 < sizeof(line)) {
            line[n++] = byte;
        }
    }
    close(fd);
    return has;
}

/* Handles a fatal signal: logs the crash, flushes the log, and ends the process. If the crash
 * suggests that the LMDB index is damaged, also records that in the file watched.note, for the next
 * start. */
static void on_fatal_signal(int number, siginfo_t *info, void *)
{
    static char trace[3072];
    char thread[16] = "";
    void *frames[FRAMES_MAX];
    while (atomic_flag_test_and_set(&is_reporting)) {
        pause(); /* Another thread is already reporting a crash, and will end the process. */
    }
    timer_t timer;
    const bool has_deadline = deadline_set(SIGKILL, REPORT_S_MAX, &timer);
    (void)prctl(PR_GET_NAME, thread);
    const int n = backtrace(frames, FRAMES_MAX);
    frames_print(frames + FRAMES_OF_HANDLER, n - FRAMES_OF_HANDLER, trace, sizeof(trace));
    const bool is_fault = info->si_code > 0 && number != SIGQUIT;
    const struct log_field fields[] = {LOG_TEXT("signal", defect_of(number)->name),
                                       LOG_TEXT("version", program_version),
                                       LOG_TEXT("thread", thread),
                                       is_fault ? LOG_HEX("address", (uintptr_t)info->si_addr)
                                                : LOG_I64("from_process", info->si_pid),
                                       LOG_TEXT("backtrace", trace)};
    log_error_at_once("crashed", fields, sizeof(fields) / sizeof(fields[0]));
    const bool is_bad_access = is_fault && (number == SIGBUS || number == SIGSEGV);
    const bool is_own = is_bad_access || (number == SIGABRT && info->si_pid == getpid());
    if ((is_bad_access && watched_has((uintptr_t)info->si_addr)) ||
        (is_own && watched.is_on && strstr(trace, "liblmdb") != NULL)) {
        static const char note[] = "the process crashed while it read the index";
        (void)file_replace(watched.note, note, strlen(note));
    }
    if (has_deadline) {
        timer_delete(timer); /* Cancel the SIGKILL timer, which would cut a core dump short. */
    }
    flush_log_with_timeout(number);

    if (!is_fault || number != SIGSEGV) {
        end_by(number);
    }
    /* For a SIGSEGV from a fault, restore the previous action and return. The faulting instruction
     * then runs again, so the core dump shows the original fault. */
    sigaction(number, &defect_of(number)->former, NULL);
}

void crash_watch(const char *file, const char *note)
{
    watched.is_on = false;
    if (file != NULL) {
        snprintf(watched.file, sizeof(watched.file), "%s", file);
        snprintf(watched.note, sizeof(watched.note), "%s", note);
        watched.is_on = true;
    }
}

void crash_open(const char *version)
{
    static char bytes[THREAD_SIGNAL_STACK_BYTES];
    void *frame;
    program_version = version;
    /* Call backtrace once now. Its first call loads a library, which is not safe in a signal
     * handler. */
    (void)backtrace(&frame, 1);
    (void)thread_signal_stack_set(bytes);
    struct sigaction action = {.sa_sigaction = on_fatal_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigfillset(&action.sa_mask);
    for (size_t i = 0; i < sizeof(defects) / sizeof(defects[0]); i++) {
        sigaction(defects[i].number, &action, &defects[i].former);
    }
}
