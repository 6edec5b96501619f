/* The writer on Linux 5.4, whose io_uring has neither a probe nor a plain write. */
#include "lib/test.h"

#include "log/writer.h"

#include <liburing.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

struct io_uring_probe *io_uring_get_probe_ring(struct io_uring *ring)
{
    return NULL;
}

int io_uring_submit(struct io_uring *ring)
{
    ring->sq.sqes[0].opcode = UINT8_MAX;
    return io_uring_submit_and_wait(ring, 0);
}

TEST(a_kernel_whose_ring_cannot_write_gets_a_thread)
{
    const int event_fd = eventfd(0, EFD_CLOEXEC), fd = memfd_create("log", MFD_CLOEXEC);
    struct log_writer *writer = log_writer_new(event_fd);
    assert_non_null(writer);
    assert_int_equal(log_writer_begin(writer, fd, 0, "entry", 5), 0);
    assert_int_equal(log_writer_result(writer, true), 0);
    assert_int_equal(lseek(fd, 0, SEEK_END), 5);
    log_writer_free(writer);
    close(fd);
    close(event_fd);
}
