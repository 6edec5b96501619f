/* What the files of the backend share.
 *
 *   backend.c            struct raft_io; opening and closing
 *   backend_loaded.c     the entries that a start has read
 *   backend_gaps.c       what a start does if entries are missing
 *   backend_snapshot.c   the contents of a snapshot */
#ifndef TIERKV_CLUSTER_RAFT_BACKEND_PRIVATE_H
#define TIERKV_CLUSTER_RAFT_BACKEND_PRIVATE_H

#include "cluster/raft/backend.h"
#include "state/machine/state.h"

/* Entries that are read at the start share memory of this size. */
#define BATCH_BYTES      (1u << 20)
#define READ_ENTRIES_MAX 1024

static inline uint64_t backend_cluster_id(const struct backend *backend)
{
    return backend->state != NULL ? state_cluster_id(backend->state) : backend->cluster_id;
}

/* backend_loaded.c */
void loaded_free(struct backend_loaded *loaded);
/* For log_options. The context is the backend. */
int loaded_origin_take(void *context, const struct log_origin *origin);
int loaded_entry_take(void *context, uint64_t index, const struct log_entry *entry);
/* The term of an entry that the start has read. 0: there is none. */
raft_term loaded_term(const struct backend *backend, raft_index index);
/* How many of the loaded entries there are up to the newest configuration. 0: that is the base's. */
size_t loaded_to_configuration(const struct backend_loaded *loaded);
/* Forgets the loaded entries. Later ones follow `base`. */
int loaded_begin(struct backend *backend, const struct segment_base *base);

/* backend_gaps.c */
/* The newest configuration, also behind a gap. The caller closes it. */
int gaps_configuration_newest(const struct backend *backend,
                              struct raft_configuration *ret_configuration, raft_index *ret_index);
/* Neither the state nor the log has an entry to go on from. */
bool gaps_leave_nothing(const struct backend *backend);
/* Follows the table in backend.h, in memory. 0 or a negative errno number. */
int gaps_decide(struct backend *backend);
/* These two make the decision durable. 0, or a RAFT_ code. */
int gaps_store(struct backend *backend);
int gaps_applied_end_check(struct backend *backend);

#endif
