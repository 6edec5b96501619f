/* Where the system refuses io_uring, in whatever way, threads take its place: as many as are needed
 * and no more than are allowed. */
#include "lib/system_calls.h"
#include "unit/tiers/cold/fixture.h"

#include "tiers/testing.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>

/* Whether a ring writes, syncs and reads. */
static bool ring_works(struct uring *ring, int fd)
{
    char out[] = "hello, threads";
    char in[sizeof(out)] = {0};
    struct uring_op op = {.kind = URING_WRITE, .fd = fd, .buffer = out, .length = sizeof(out)};
    bool good = uring_run(ring, &op) == sizeof(out);
    op = (struct uring_op){.kind = URING_FSYNC, .fd = fd};
    good = good && uring_run(ring, &op) == 0;
    op = (struct uring_op){.kind = URING_READ, .fd = fd, .buffer = in, .length = sizeof(in)};
    return good && uring_run(ring, &op) == sizeof(in) && strcmp(in, out) == 0;
}

static int file_new(void)
{
    char folder[TEMP_FOLDER_PATH_BYTES];
    char path[TEMP_FOLDER_PATH_BYTES + 8];
    temp_folder_make(folder);
    snprintf(path, sizeof(path), "%s/file", folder);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    temp_folder_remove(folder);
    return fd;
}

struct refusal {
    const char *what;
    long first;
    long last;
    int error;
};

/* In a process of its own, since a filter is for good. The exit status: 0 if threads do the work.
 */
static int process_under(const struct refusal *refusal)
{
    char text[256] = "";
    struct uring_threads *threads = uring_threads_new(URING_THREADS_IDLE_MS);
    struct uring *ring = NULL;
    int event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    system_calls_refuse(refusal->first, refusal->last, refusal->error);
    if (uring_open(threads, 8, event_fd, &ring, text, sizeof(text)) != 0) {
        fprintf(stderr, "%s: %s\n", refusal->what, text);
        return 1;
    }
    const char *reason = uring_threads_reason(threads);
    if (reason == NULL || !ring_works(ring, file_new())) {
        return 1;
    }
    printf("%s: %s\n", refusal->what, reason);
    fflush(stdout);
    bool good = uring_close(ring);
    uring_threads_free(threads);
    return good ? 0 : 1;
}

TEST(threads_take_over_however_io_uring_is_refused)
{
    static const struct refusal refusals[] = {
        {"a filter or a setting", SYS_io_uring_setup, SYS_io_uring_register, EPERM},
        {"a kernel without it", SYS_io_uring_setup, SYS_io_uring_register, ENOSYS},
        {"too little locked memory", SYS_io_uring_setup, SYS_io_uring_setup, ENOMEM},
        {"a ring that starts nothing", SYS_io_uring_enter, SYS_io_uring_enter, EPERM},
        {"a ring that takes no eventfd", SYS_io_uring_register, SYS_io_uring_register, EPERM},
    };
    for (size_t i = 0; i < sizeof(refusals) / sizeof(*refusals); i++) {
        int status = 0;
        fflush(NULL);
        pid_t child = fork();
        if (child == 0) {
            _exit(process_under(&refusals[i]));
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        if (status != 0) {
            fail_msg("%s: status %d", refusals[i].what, status);
        }
    }
}

/* ---- The threads ---- */

struct refused {
    struct uring_threads *threads;
    int fd;
    int event_fd;
};

static int set_up(void **state)
{
    struct refused *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    tiers_io_uring_refuse(true);
    f->threads = uring_threads_new(1);
    assert_non_null(f->threads);
    f->fd = file_new();
    f->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    assert_true(f->event_fd >= 0);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct refused *f = *state;
    uring_faults_set(NULL);
    tiers_io_uring_refuse(false);
    uring_threads_free(f->threads);
    close(f->fd);
    close(f->event_fd);
    free(f);
    return 0;
}

static struct uring *ring_open(struct refused *f, unsigned depth)
{
    char text[256];
    struct uring *ring = NULL;
    assert_int_equal(uring_open(f->threads, depth, f->event_fd, &ring, text, sizeof(text)), 0);
    return ring;
}

static bool nothing_before(void *context, const struct uring_op *op, uint32_t *length, int *result)
{
    return false;
}

/* Holds every operation back until the context, an eventfd, is readable. */
static int gate(void *context, const struct uring_op *op, bool *ret_late)
{
    *ret_late = true;
    return *(int *)context;
}

TEST_WITH(threads_are_bounded_over_all_rings_and_leave_when_idle, set_up, tear_down)
{
    enum { RINGS = 3, OPS = URING_THREADS_MAX };
    struct refused *f = *test_state;
    static struct uring_op ops[RINGS][OPS];
    struct uring *rings[RINGS];
    char byte = 'x';
    int held = eventfd(0, EFD_CLOEXEC);
    const struct uring_faults hook = {.context = &held, .before = nothing_before, .gate = gate};
    uring_faults_set(&hook);
    for (size_t i = 0; i < RINGS; i++) {
        rings[i] = ring_open(f, OPS);
        assert_int_equal(uring_threads_count(f->threads), i == 0 ? 0 : URING_THREADS_MAX);
        for (size_t j = 0; j < OPS; j++) {
            ops[i][j] = (struct uring_op){
                .kind = URING_WRITE, .fd = f->fd, .buffer = &byte, .length = 1, .offset = j};
            uring_queue(rings[i], &ops[i][j]);
        }
        uring_flush(rings[i]);
        assert_int_equal(uring_threads_count(f->threads), URING_THREADS_MAX);
    }
    assert_int_equal(eventfd_write(held, 1), 0);
    for (size_t i = 0; i < RINGS; i++) {
        while (uring_wait(rings[i]) > 0) {
        }
        for (size_t j = 0; j < OPS; j++) {
            assert_int_equal(ops[i][j].result, 1);
        }
        assert_true(uring_close(rings[i]));
    }
    while (uring_threads_count(f->threads) > 0) {
        poll(NULL, 0, 1);
    }
    /* And come again. */
    uring_faults_set(NULL);
    struct uring *ring = ring_open(f, 2);
    assert_true(ring_works(ring, f->fd));
    assert_true(uring_close(ring));
    close(held);
}

TEST_WITH(a_lone_operation_that_is_waited_for_needs_no_thread, set_up, tear_down)
{
    struct refused *f = *test_state;
    struct uring *ring = ring_open(f, 1);
    assert_true(ring_works(ring, f->fd));
    assert_int_equal(uring_threads_count(f->threads), 0);
    assert_true(uring_close(ring));
}

TEST_WITH(work_goes_on_where_no_thread_can_be_made, set_up, tear_down)
{
    struct refused *f = *test_state;
    int status = 0;
    fflush(NULL);
    pid_t child = fork();
    if (child == 0) {
        char bytes[4] = "abc";
        struct uring_op ops[4];
        struct uring *ring = ring_open(f, 4);
        /* clone3 comes last of both; the library falls back on clone if it is not there. */
        system_calls_refuse(SYS_clone, SYS_clone, EAGAIN);
        system_calls_refuse(SYS_clone3, SYS_clone3, EAGAIN);
        for (size_t i = 0; i < 4; i++) {
            ops[i] = (struct uring_op){
                .kind = URING_WRITE, .fd = f->fd, .buffer = &bytes[i], .length = 1, .offset = i};
            uring_queue(ring, &ops[i]);
        }
        uring_flush(ring);
        struct pollfd waiting = {.fd = f->event_fd, .events = POLLIN};
        bool good = poll(&waiting, 1, 0) == 1 && uring_reap(ring) == 4;
        _exit(good && uring_threads_count(f->threads) == 0 ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

/* ---- Direct reads ---- */

enum { BLOCK_BYTES = 4096, BLOCKS = 64 };

/* A file of numbered blocks for direct reads. Returns -1 if the file system has none. */
static int blocks_new(void)
{
    static unsigned char block[BLOCK_BYTES];
    int fd = file_new();
    for (int i = 0; i < BLOCKS; i++) {
        memset(block, i, sizeof(block));
        assert_int_equal(pwrite(fd, block, sizeof(block), (off_t)i * BLOCK_BYTES), sizeof(block));
    }
    assert_int_equal(fsync(fd), 0);
    return fcntl(fd, F_SETFL, O_DIRECT) == 0 ? fd : -1;
}

/* Whether all blocks are read at once and right, beside an fsync, which always takes a thread. */
static bool blocks_read(struct uring *ring, int fd, int other_fd)
{
    static alignas(BLOCK_BYTES) unsigned char blocks[BLOCKS][BLOCK_BYTES];
    struct uring_op ops[BLOCKS + 1];
    bool good = true;
    memset(blocks, 0xff, sizeof(blocks));
    for (int i = 0; i < BLOCKS; i++) {
        ops[i] = (struct uring_op){.kind = URING_READ,
                                   .fd = fd,
                                   .buffer = blocks[i],
                                   .length = BLOCK_BYTES,
                                   .offset = (uint64_t)i * BLOCK_BYTES};
        uring_queue(ring, &ops[i]);
    }
    ops[BLOCKS] = (struct uring_op){.kind = URING_FSYNC, .fd = other_fd};
    if (other_fd != -1) {
        uring_queue(ring, &ops[BLOCKS]);
    }
    uring_flush(ring);
    while (uring_wait(ring) > 0) {
    }
    for (int i = 0; i < BLOCKS; i++) {
        good = good && ops[i].result == BLOCK_BYTES && blocks[i][0] == i &&
               blocks[i][BLOCK_BYTES - 1] == i;
    }
    return good && ops[BLOCKS].result == 0;
}

TEST_WITH(the_kernel_takes_direct_reads_without_a_thread, set_up, tear_down)
{
    struct refused *f = *test_state;
    int fd = blocks_new();
    if (fd == -1) {
        skip();
    }
    uring_threads_free(f->threads);
    f->threads = uring_threads_new(URING_THREADS_IDLE_MS);
    struct uring *ring = ring_open(f, BLOCKS + 1);
    assert_true(blocks_read(ring, fd, -1));
    assert_int_equal(uring_threads_count(f->threads), 0);
    for (int i = 0; i < 100; i++) {
        assert_true(blocks_read(ring, fd, f->fd));
    }
    assert_true(uring_close(ring));
    close(fd);
}

struct blocker {
    int fd;
    atomic_bool stop;
};

/* Holds the lock of the file again and again, by changing its length. */
static void *block(void *argument)
{
    struct blocker *blocker = argument;
    for (off_t i = 0; !atomic_load(&blocker->stop); i++) {
        (void)!ftruncate(blocker->fd, (BLOCKS + 1 + i % 2) * (off_t)BLOCK_BYTES);
    }
    return NULL;
}

TEST_WITH(threads_take_direct_reads_that_would_have_to_wait, set_up, tear_down)
{
    struct refused *f = *test_state;
    int fd = blocks_new();
    struct blocker blocker = {.fd = fd};
    pthread_t thread;
    if (fd == -1) {
        skip();
    }
    uring_threads_free(f->threads);
    f->threads = uring_threads_new(URING_THREADS_IDLE_MS);
    struct uring *ring = ring_open(f, BLOCKS + 1);
    assert_int_equal(pthread_create(&thread, NULL, block, &blocker), 0);
    for (int i = 0; i < 20000 && uring_threads_count(f->threads) == 0; i++) {
        assert_true(blocks_read(ring, fd, -1));
    }
    bool waited = uring_threads_count(f->threads) > 0;
    atomic_store(&blocker.stop, true);
    pthread_join(thread, NULL);
    assert_true(uring_close(ring));
    close(fd);
    if (!waited) {
        skip(); /* This file system has no such lock */
    }
}

TEST_WITH(threads_take_direct_reads_that_the_kernel_refuses, set_up, tear_down)
{
    static const long calls[] = {SYS_io_setup, SYS_io_submit};
    struct refused *f = *test_state;
    int fd = blocks_new();
    if (fd == -1) {
        skip();
    }
    for (size_t i = 0; i < sizeof(calls) / sizeof(*calls); i++) {
        int status = 0;
        fflush(NULL);
        pid_t child = fork();
        if (child == 0) {
            system_calls_refuse(calls[i], calls[i], EPERM);
            struct uring *ring = ring_open(f, BLOCKS + 1);
            bool good = blocks_read(ring, fd, f->fd) && uring_close(ring);
            uring_threads_free(f->threads);
            _exit(good ? 0 : 1);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
    }
    close(fd);
}

/* ---- Owners who sleep ---- */

struct feeder {
    struct uring *ring;
    unsigned begun;
    unsigned done;
};

#define FED 20000

static void feed(struct uring_op *op)
{
    struct feeder *feeder = op->owner;
    assert_int_equal(op->result, op->length);
    feeder->done++;
    if (feeder->begun < FED) {
        feeder->begun++;
        uring_queue(feeder->ring, op);
    }
}

/* Two owners who sleep on their eventfds, with others who wait for the same threads. */
static void *owner_run(void *argument)
{
    enum { DEPTH = 16 };
    struct refused *f = argument;
    char text[256];
    unsigned char bytes[DEPTH][64];
    struct uring_op ops[DEPTH];
    int event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct feeder feeder = {.begun = DEPTH};
    bool good = uring_open(f->threads, DEPTH, event_fd, &feeder.ring, text, sizeof(text)) == 0;
    for (size_t i = 0; good && i < DEPTH; i++) {
        ops[i] = (struct uring_op){.kind = URING_WRITE,
                                   .fd = f->fd,
                                   .buffer = bytes[i],
                                   .length = sizeof(bytes[i]),
                                   .offset = i * sizeof(bytes[i]),
                                   .done = feed,
                                   .owner = &feeder};
        memset(bytes[i], (int)i, sizeof(bytes[i]));
        uring_queue(feeder.ring, &ops[i]);
    }
    uring_flush(feeder.ring);
    while (good && feeder.done < FED) {
        struct pollfd waiting = {.fd = event_fd, .events = POLLIN};
        uint64_t signals;
        good = poll(&waiting, 1, 60000) == 1 &&
               read(event_fd, &signals, sizeof(signals)) == sizeof(signals);
        (void)uring_reap(feeder.ring);
        uring_flush(feeder.ring);
    }
    good = good && uring_close(feeder.ring);
    close(event_fd);
    return good ? f : NULL;
}

TEST_WITH(no_completion_is_missed_by_owners_who_sleep, set_up, tear_down)
{
    enum { OWNERS = 3 };
    struct refused *f = *test_state;
    pthread_t owners[OWNERS];
    for (size_t i = 0; i < OWNERS; i++) {
        assert_int_equal(pthread_create(&owners[i], NULL, owner_run, f), 0);
    }
    for (size_t i = 0; i < OWNERS; i++) {
        void *good = NULL;
        assert_int_equal(pthread_join(owners[i], &good), 0);
        assert_non_null(good);
    }
}
