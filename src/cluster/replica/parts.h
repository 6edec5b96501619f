/* The memory of the replica's parts, which replica_private.h lists. */
#ifndef TIERKV_CLUSTER_REPLICA_PARTS_H
#define TIERKV_CLUSTER_REPLICA_PARTS_H

struct replica;

/* Allocates the parts, filled with zeros, and sets the replica's pointers to them. It opens no part,
 * and leaves out `recent` and `repair`, which allocate themselves. Returns false if out of memory.
 */
bool parts_allocate(struct replica *replica);
/* Frees that memory. Close the parts first. */
void parts_free(struct replica *replica);

#endif
