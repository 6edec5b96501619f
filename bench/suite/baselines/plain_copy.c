/* The baseline of the state transfer: copies a file over a TCP connection on loopback into another
 * file, and syncs it. It uses plain reads and writes, and checks no data. Prints bytes and seconds.
 *
 * Happy path: one thread reads the file and sends it. Another one receives and writes. Each has a
 * buffer of its own. The measured time ends with the sync of the copy. The program exits with 1
 * after any failure.
 */
#include "suite/baselines/loopback.h"
#include "tierbench/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define BUFFER_BYTES ((size_t)1 << 20)

[[noreturn]] static void fail(const char *what)
{
    fprintf(stderr, "plain_copy: %s: %s\n", what, strerror(errno));
    exit(1);
}

/* Copies from `from` to `to` until `from` reports end of file. Returns the number of bytes. */
static uint64_t pump(int from, int to, const char *what)
{
    char *buffer = malloc(BUFFER_BYTES);
    uint64_t bytes = 0;
    ssize_t n;

    if (buffer == NULL) {
        fail("memory");
    }
    while ((n = read(from, buffer, BUFFER_BYTES)) != 0) {
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            fail(what);
        }
        for (ssize_t done = 0; done < n;) {
            ssize_t written = write(to, buffer + done, (size_t)(n - done));
            if (written < 0 && errno == EINTR) {
                continue;
            }
            if (written < 0) {
                fail(what);
            }
            done += written;
        }
        bytes += (uint64_t)n;
    }
    free(buffer);
    return bytes;
}

struct sender {
    int file, socket;
};

static void *send_file(void *argument)
{
    const struct sender *sender = argument;

    pump(sender->file, sender->socket, "sending");
    if (shutdown(sender->socket, SHUT_WR) != 0) {
        fail("sending");
    }
    return NULL;
}

int main(int argc, char **argv)
{
    struct sender sender;
    pthread_t thread;
    int fds[2], copy;

    if (argc != 3) {
        fputs("usage: plain_copy FROM TO\n", stderr);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    if (loopback_pair(fds) != 0) {
        fail("loopback");
    }
    sender.socket = fds[0];
    double began = clock_seconds(CLOCK_MONOTONIC);
    sender.file = open(argv[1], O_RDONLY | O_CLOEXEC);
    if (sender.file < 0) {
        fail(argv[1]);
    }
    copy = open(argv[2], O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (copy < 0) {
        fail(argv[2]);
    }
    if (pthread_create(&thread, NULL, send_file, &sender) != 0) {
        fail("thread");
    }
    uint64_t bytes = pump(fds[1], copy, argv[2]);
    if (fsync(copy) != 0) {
        fail(argv[2]);
    }
    double seconds = clock_seconds(CLOCK_MONOTONIC) - began;
    pthread_join(thread, NULL);
    if (close(copy) != 0) {
        fail(argv[2]);
    }
    close(sender.file);
    close(fds[0]);
    close(fds[1]);
    printf("bytes %llu\nseconds %.6f\n", (unsigned long long)bytes, seconds);
    return fflush(stdout) == 0 ? 0 : 1;
}
