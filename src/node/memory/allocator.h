/* All that the node knows of its allocator, which is jemalloc or that of glibc.
 *
 * jemalloc keeps small blocks in *slabs*, each for one size. One block in use keeps its whole slab
 * resident, and blocks of other sizes cannot use the rest. That rest is the *waste*.
 */
#ifndef TIERKV_NODE_MEMORY_ALLOCATOR_H
#define TIERKV_NODE_MEMORY_ALLOCATOR_H

#include <stdint.h>

/* Tunes the allocator for a node with this much memory. Main thread only. */
void allocator_tune(uint64_t memory_bytes);

/* Returns freed pages to the kernel now. Any thread. */
void allocator_release(void);

/* Measures the waste. Returns 0 if the allocator does not tell it. Any thread. */
uint64_t allocator_waste_bytes(void);

/* Prepares the calling thread for moving blocks out of sparse slabs. Returns false if the allocator
 * cannot name those. Only one thread at a time may move blocks. */
bool allocator_moving_begin(void);
/* Returns whether the slab of `block` is so empty that moving its blocks pays. If so, the thread's
 * next malloc fills a gap among that slab's neighbours, so that moving takes no further memory.
 * Needs a successful allocator_moving_begin(). */
bool allocator_move_prepare(const void *block);

#endif
