/* Shares the driver's read lease (raft/driver/read_lease.c) with the threads that answer reads, and
 * renews it while they use it.
 *
 * Those threads compare the lease's end with the clock themselves. So the lease also ends while the
 * Raft loop hangs, or the process is stopped. A read in the second half of the lease wakes the Raft
 * loop, which begins a read round. Without reads the lease runs out, and nothing wakes up. The next
 * read waits for a read index, and the round for that brings a new lease.
 *
 * Other threads call replica_has_read_lease (status.h). These functions run on the Raft loop, and
 * none fails.
 */
#ifndef TIERKV_CLUSTER_REPLICA_READ_LEASE_H
#define TIERKV_CLUSTER_REPLICA_READ_LEASE_H

#include <stdatomic.h>
#include <stdint.h>

struct replica;

/* Initialize it with zeros. Only read_lease.c writes it. */
struct read_lease {
    _Atomic uint64_t until_ms; /* 0: there is no lease; UINT64_MAX: this node is the only voter */
    _Atomic uint64_t renew_ms; /* A read from this time on asks for a renewal */
    _Atomic bool is_wanted;    /* A read has asked for a renewal */
    bool is_renewing;
};

/* Begins a renewal if a read has asked for one, and publishes the lease. Call it once in each turn
 * of the loop. */
void read_lease_turn(struct replica *replica);
/* Takes the lease away from the other threads if the driver has suspended it. Call it before a
 * message leaves this node, and when the node stops leading. */
void read_lease_check(struct replica *replica);

#endif
