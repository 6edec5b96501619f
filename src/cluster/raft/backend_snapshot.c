/* Encodes and checks the data of a Raft snapshot. The data only names a cluster and a log index,
 * because the storage engine holds the state itself. */
#include "cluster/raft/backend_private.h"

#include <endian.h>
#include <stdio.h>
#include <string.h>

#define CONTENTS_MAGIC   0x4d564b54u /* "TKVM" */
#define CONTENTS_VERSION 1

/* The contents of a snapshot: the engine holds the state of this index. Little-endian. */
struct contents {
    uint32_t magic;
    uint32_t version;
    uint64_t cluster_id;
    uint64_t index;
};
static_assert(sizeof(struct contents) == BACKEND_SNAPSHOT_BYTES, "as declared");

void backend_snapshot_contents(uint64_t cluster_id, raft_index index,
                               unsigned char ret_bytes[BACKEND_SNAPSHOT_BYTES])
{
    struct contents contents = {.magic = htole32(CONTENTS_MAGIC),
                                .version = htole32(CONTENTS_VERSION),
                                .cluster_id = htole64(cluster_id),
                                .index = htole64(index)};
    memcpy(ret_bytes, &contents, sizeof(contents));
}

bool backend_snapshot_check(const void *bytes, size_t n, raft_index index,
                            const struct state *state, char *error_text, size_t error_text_size)
{
    struct contents manifest;
    if (n < sizeof(manifest)) {
        goto damaged;
    }
    memcpy(&manifest, bytes, sizeof(manifest));
    if (le32toh(manifest.magic) != CONTENTS_MAGIC) {
        goto damaged;
    }
    if (le32toh(manifest.version) != CONTENTS_VERSION) {
        snprintf(error_text, error_text_size,
                 "the log's snapshot has version %u, which is not known",
                 le32toh(manifest.version));
        return false;
    }
    if (le64toh(manifest.index) != index) {
        goto damaged;
    }
    if (le64toh(manifest.cluster_id) != state_cluster_id(state) &&
        le64toh(manifest.cluster_id) != state_cluster_id_before(state)) {
        snprintf(error_text, error_text_size, "the log and the state belong to different clusters");
        return false;
    }
    return true;
damaged:
    snprintf(error_text, error_text_size, "the log's snapshot is damaged");
    return false;
}
