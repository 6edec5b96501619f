/* Checks whether the kernel's io_uring supports the operations that we need. Linux 5.1 to 5.5 can
 * set up a ring, but then fails IORING_OP_READ and IORING_OP_WRITE. */
#ifndef TIERKV_BASE_RING_PROBE_H
#define TIERKV_BASE_RING_PROBE_H

#include <liburing.h>

/* Whether the ring can read, write and sync. */
static inline bool ring_probe(struct io_uring *ring)
{
    struct io_uring_probe *probe = io_uring_get_probe_ring(ring);
    if (probe == NULL) {
        return false;
    }
    bool supported = io_uring_opcode_supported(probe, IORING_OP_READ) &&
                     io_uring_opcode_supported(probe, IORING_OP_WRITE) &&
                     io_uring_opcode_supported(probe, IORING_OP_FSYNC);
    io_uring_free_probe(probe);
    return supported;
}

#endif
