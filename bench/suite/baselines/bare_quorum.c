/* Measures the best write rate that three nodes on one disk can reach on this machine, with one
 * write at a time. Three processes only pass a message on, sync a block and answer. There is no
 * HTTP, no Raft and no state.
 *
 * The client sends a message to the leader. The leader sends the message to both followers and
 * writes a block of its own file. It answers as soon as one follower has answered. The program
 * prints the writes per second, and exits with 1 after any failure.
 *
 *   bare_quorum FOLDER SECONDS
 */
#include "suite/baselines/loopback.h"
#include "tierbench/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define FOLLOWERS     2
#define MESSAGE_BYTES 320 /* The size of the log entry for a PUT of 256 bytes */
#define BLOCK_BYTES   4096
#define FILE_BLOCKS   4096

struct journal {
    int fd;
    void *block;
    unsigned next;
};

[[noreturn]] static void fail(const char *what)
{
    fprintf(stderr, "bare_quorum: %s: %s\n", what, strerror(errno));
    exit(1);
}

/* Writes the next block, which O_DSYNC syncs. The offset wraps around, so that measured writes only
 * overwrite existing blocks. */
static void journal_write(struct journal *journal)
{
    off_t at = (off_t)(journal->next++ % FILE_BLOCKS) * BLOCK_BYTES;
    if (pwrite(journal->fd, journal->block, BLOCK_BYTES, at) != BLOCK_BYTES) {
        fail("a write");
    }
}

static void journal_open(struct journal *journal, const char *folder, unsigned number)
{
    char path[4096];
    snprintf(path, sizeof(path), "%s/bare%u", folder, number);
    int fd = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0600);
    *journal = (struct journal){.fd = fd, .block = aligned_alloc(BLOCK_BYTES, BLOCK_BYTES)};
    if (fd < 0 || journal->block == NULL) {
        fail(path);
    }
    memset(journal->block, 1, BLOCK_BYTES);
    for (unsigned i = 0; i < FILE_BLOCKS; i++) {
        journal_write(journal);
    }
    /* Bypass the page cache if the file system allows it, as the Raft log does. */
    journal->fd = open(path, O_RDWR | O_DSYNC | O_DIRECT | O_CLOEXEC);
    if (journal->fd < 0) {
        journal->fd = open(path, O_RDWR | O_DSYNC | O_CLOEXEC);
    }
    if (journal->fd < 0 || fsync(fd) != 0) {
        fail(path);
    }
    close(fd);
    unlink(path);
}

static void message_send(int fd)
{
    static const char message[MESSAGE_BYTES];
    if (write(fd, message, sizeof(message)) != (ssize_t)sizeof(message)) {
        fail("a send");
    }
}

static void message_await(int fd)
{
    char message[MESSAGE_BYTES];
    for (size_t n = 0; n < sizeof(message);) {
        ssize_t got = read(fd, message + n, sizeof(message) - n);
        if (got <= 0) {
            exit(got == 0 ? 0 : 1); /* The connection was closed or has failed */
        }
        n += (size_t)got;
    }
}

[[noreturn]] static void follower_run(const char *folder, unsigned number, int leader)
{
    struct journal journal;
    journal_open(&journal, folder, number);
    for (;;) {
        /* The first message tells the leader that the journal file is ready. Each later message
         * acknowledges a write. */
        message_send(leader);
        message_await(leader);
        journal_write(&journal);
    }
}

[[noreturn]] static void leader_run(const char *folder, int client, const int followers[FOLLOWERS])
{
    struct journal journal;
    unsigned behind[FOLLOWERS] = {0}; /* Unanswered messages, for each follower */
    journal_open(&journal, folder, 0);
    for (unsigned i = 0; i < FOLLOWERS; i++) {
        message_await(followers[i]);
    }
    for (;;) {
        message_send(client);
        message_await(client);
        for (unsigned i = 0; i < FOLLOWERS; i++) {
            message_send(followers[i]);
            behind[i]++;
        }
        journal_write(&journal);
        for (bool stored = false; !stored;) {
            struct pollfd waiting[FOLLOWERS] = {{.fd = followers[0], .events = POLLIN},
                                                {.fd = followers[1], .events = POLLIN}};
            if (poll(waiting, FOLLOWERS, -1) < 0) {
                fail("poll");
            }
            for (unsigned i = 0; i < FOLLOWERS; i++) {
                if (waiting[i].revents != 0) {
                    message_await(followers[i]);
                    stored = --behind[i] == 0 || stored;
                }
            }
        }
    }
}

/* Forks. Returns true in the child, which is killed when its parent ends. */
static bool process_begin(void)
{
    pid_t pid = fork();
    if (pid < 0) {
        fail("fork");
    }
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
    }
    return pid == 0;
}

int main(int argc, char **argv)
{
    int client[2];
    int links[FOLLOWERS][2];
    const double seconds = argc == 3 ? strtod(argv[2], NULL) : 0;
    if (seconds <= 0) {
        fprintf(stderr, "usage: bare_quorum FOLDER SECONDS\n");
        return 2;
    }
    if (loopback_pair(client) != 0 || loopback_pair(links[0]) != 0 ||
        loopback_pair(links[1]) != 0) {
        fail("loopback");
    }
    for (unsigned i = 0; i < FOLLOWERS; i++) {
        if (process_begin()) {
            follower_run(argv[1], i + 1, links[i][1]);
        }
    }
    if (process_begin()) {
        leader_run(argv[1], client[1], (const int[FOLLOWERS]){links[0][0], links[1][0]});
    }
    message_await(client[0]);
    uint64_t n = 0;
    const double began = clock_seconds(CLOCK_MONOTONIC);
    double took = 0;
    do {
        message_send(client[0]);
        message_await(client[0]);
        n++;
        took = clock_seconds(CLOCK_MONOTONIC) - began;
    } while (took < seconds);
    printf("per_second %.0f\n", (double)n / took);
    return 0;
}
