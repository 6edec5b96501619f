/* The catalog writes by which the health checker records its findings. The functions that build a
 * write return NULL if out of memory. They do no I/O, and any thread may call them. */
#ifndef TIERKV_CORE_CHECKS_REPORT_H
#define TIERKV_CORE_CHECKS_REPORT_H

#include "cluster/replica/replica.h"
#include "state/catalog/catalog.h"

/* Builds a write that sets the check's status and output. The write has no effect if the check has
 * been modified in the meantime. */
struct replica_operation *report_result(const struct catalog_item *check,
                                        enum catalog_status status, const char *output);

/* Builds a write that corrects the recorded health of one member. Returns NULL if all members are
 * recorded correctly.
 *
 * Every member has an implicit, passing check named serfHealth. For a member that is down, a
 * stored, critical check of that name overrides it.
 *
 * `status` is the leader's status, and `listened_ms` is how long the leader has been listening to
 * the members. A member is down after `down_ms` of silence, and stays down until a leader hears
 * from it.
 */
struct replica_operation *report_members(const struct catalog *catalog,
                                         const struct replica_status *status, uint64_t listened_ms,
                                         uint64_t down_ms);

/* Submits an operation to the replica, which posts it to `inbox` when it completes. Returns false
 * if it is NULL, or if the replica rejects it; a rejected operation is freed. */
static inline bool report_submit(struct replica *replica, struct replica_operation *operation,
                                 struct inbox *inbox, void *owner)
{
    if (operation == NULL) {
        return false;
    }
    operation->reply = inbox;
    operation->owner = owner;
    const bool is_taken = replica_submit(replica, operation) == 0;
    if (!is_taken) {
        replica_operation_free(operation);
    }
    return is_taken;
}
/* Submits the notes that wait (notes.h), in writes with `forward` set and without an owner. Returns
 * false if there was nothing to write. */
bool report_notes(struct replica *replica, struct inbox *inbox);

#endif
