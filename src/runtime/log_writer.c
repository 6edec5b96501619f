/* Queues log lines for the thread that writes them to standard error. The queue is a ring buffer
 * under a lock that nobody holds during I/O. If the buffer is full, new lines are dropped, because
 * the old ones show how the trouble began. */
#include "runtime/log_writer.h"

#include "base/clock.h"
#include "base/thread.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define RING_BYTES (256u << 10)

static struct {
    struct thread thread; /* The thread never ends. Its lock guards the fields below */
    size_t begin, length; /* Offset and number of the queued bytes in `ring` */
    bool writing;         /* The thread is writing a line */
    uint64_t untold;      /* Lines dropped since the last call of tell_dropped() */
    char ring[RING_BYTES];
} writer;
static atomic_bool started;
static _Atomic uint64_t dropped;

/* Writes a whole line to standard error. Returns false after a write error. */
static bool write_all(const char *line, size_t length)
{
    struct pollfd writable = {.fd = STDERR_FILENO, .events = POLLOUT};
    size_t written = 0;

    while (written < length) {
        ssize_t n = write(STDERR_FILENO, line + written, length - written);
        if (n < 0 && errno == EAGAIN) {
            /* Another process may have made the shared descriptor non-blocking. */
            poll(&writable, 1, -1);
        } else if (n < 0 && errno != EINTR) {
            return false;
        }
        written += n > 0 ? (size_t)n : 0;
    }
    return true;
}

/* ---- The ring buffer; the caller holds the lock ---- */

static void ring_put(const char *line, size_t length)
{
    size_t end = (writer.begin + writer.length) % RING_BYTES;
    size_t first = length < RING_BYTES - end ? length : RING_BYTES - end;

    memcpy(writer.ring + end, line, first);
    memcpy(writer.ring, line + first, length - first);
    writer.length += length;
}

/* Takes the oldest line. Each line ends with its only newline. */
static size_t ring_take(char ret_line[LOG_WRITER_LINE_BYTES_MAX])
{
    size_t n = 0;

    do {
        assert(n < writer.length && n < LOG_WRITER_LINE_BYTES_MAX);
        ret_line[n] = writer.ring[(writer.begin + n) % RING_BYTES];
    } while (ret_line[n++] != '\n');
    writer.begin = (writer.begin + n) % RING_BYTES;
    writer.length -= n;
    return n;
}

/* ---- The thread that writes the queued lines ---- */

static void (*tell_dropped)(uint64_t n_lines);

/* Runs when all lines are written: reports dropped lines, or waits for new ones. */
static void wait_for_lines(void)
{
    uint64_t n = writer.untold;

    if (n == 0) {
        thread_notify(&writer.thread);
        thread_wait(&writer.thread, NULL);
        return;
    }
    writer.untold = 0;
    thread_unlock(&writer.thread);
    tell_dropped(n);
    thread_lock(&writer.thread);
}

static void log_writer_run(void *)
{
    char line[LOG_WRITER_LINE_BYTES_MAX];

    thread_lock(&writer.thread);
    for (;;) {
        size_t length;
        while (writer.length == 0) {
            wait_for_lines();
        }
        length = ring_take(line);
        writer.writing = true;
        thread_unlock(&writer.thread);
        if (!write_all(line, length)) {
            atomic_fetch_add(&dropped, 1);
        }
        thread_lock(&writer.thread);
        writer.writing = false;
    }
}

int log_writer_start(void (*tell)(uint64_t n_lines))
{
    tell_dropped = tell;
    if (thread_start(&writer.thread, "log", log_writer_run, NULL) != 0) {
        return errno;
    }
    atomic_store(&started, true);
    return 0;
}

/* ---- Functions for any thread ---- */

void log_writer_put_at_once(const char *line, size_t length)
{
    write_all(line, length);
}

void log_writer_put(const char *line, size_t length)
{
    assert(length > 0 && length <= LOG_WRITER_LINE_BYTES_MAX && line[length - 1] == '\n');
    if (!atomic_load(&started)) {
        write_all(line, length);
        return;
    }
    thread_lock(&writer.thread);
    if (length <= RING_BYTES - writer.length) {
        ring_put(line, length);
        thread_notify(&writer.thread);
    } else {
        writer.untold++;
        atomic_fetch_add(&dropped, 1);
    }
    thread_unlock(&writer.thread);
}

uint64_t log_writer_dropped(void)
{
    return atomic_load(&dropped);
}

void log_writer_flush(unsigned ms_max)
{
    if (!atomic_load(&started)) {
        return;
    }
    const struct timespec until = clock_deadline(ms_max);
    thread_lock(&writer.thread);
    while ((writer.length > 0 || writer.writing) && thread_wait(&writer.thread, &until)) {
    }
    thread_unlock(&writer.thread);
}
