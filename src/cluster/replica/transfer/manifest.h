/* Describes where in the log a state from another node belongs.
 *
 * The sender puts the manifest before the state. On disk it lies beside the state, as
 * state/N/manifest. Integers are little-endian:
 *
 *   8 bytes   "TKVMANI" and a zero
 *   u64       version
 *   u64       cluster id
 *   u64       index
 *   u64       term
 *   u64       index of the configuration
 *   u64       size of the configuration
 *             configuration, as libraft encodes it
 *   u64       XXH3-64 of everything before
 */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_MANIFEST_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_MANIFEST_H

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

#define MANIFEST_BYTES_MAX 65536

struct manifest {
    uint64_t cluster_id;
    raft_index index;
    raft_term term; /* Term of the log entry at `index` */
    raft_index configuration_index;
    struct raft_configuration configuration; /* Freed by manifest_close */
};

void manifest_close(struct manifest *manifest);

/* Encodes the manifest into *ret_bytes, which the caller must free. Returns 0 or RAFT_NOMEM. */
int manifest_encode(const struct manifest *manifest, void **ret_bytes, size_t *ret_n);
/* Decodes and verifies a manifest. Returns 0, RAFT_MALFORMED or RAFT_NOMEM. */
int manifest_decode(const void *bytes, size_t n, struct manifest *ret_manifest);
/* Like manifest_decode(), but also accepts the term 0, which a follower sends if it does not know
 * the term. */
int manifest_decode_sent(const void *bytes, size_t n, struct manifest *ret_manifest);

/* Reads and decodes the manifest at `path`. Returns 0, RAFT_NOTFOUND if there is no file,
 * RAFT_MALFORMED, RAFT_NOMEM, or RAFT_IOERR with errno. */
int manifest_load(const char *path, struct manifest *ret_manifest);
/* Stores the encoded manifest durably at `path`. If `term` is 0, it is stored only as PATH.new,
 * because a log cannot begin at an entry of unknown term. Returns 0, or -1 with errno. */
int manifest_store(const char *path, raft_term term, const void *bytes, size_t n);
/* Whether the state at log index `index` may have been received from a sender that did not know
 * that entry's term. manifest_store keeps such a manifest as `path` plus ".new". Returns true if
 * that file names the index, or exists but cannot be read. */
bool manifest_lacks_term(const char *path, raft_index index);

#endif
