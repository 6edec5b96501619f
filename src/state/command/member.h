/* The log commands that change members and the cluster, and the JSON that they carry. The engine
 * stores the same JSON. The functions have no side effects except allocation, and any thread may
 * call them. */
#ifndef TIERKV_STATE_COMMAND_MEMBER_H
#define TIERKV_STATE_COMMAND_MEMBER_H

#include <stddef.h>
#include <stdint.h>

#define COMMAND_ADDRESS_BYTES_MAX 255
#define COMMAND_NAME_BYTES_MAX    64
#define COMMAND_VERSION_BYTES_MAX 32

/* A member of the cluster, as the replicated table lists it. */
#define COMMAND_PRIORITY_MAX 1000

struct command_member {
    uint64_t raft_id;     /* Never 0 */
    uint64_t incarnation; /* Random id of the member's data directory; 0 if unknown */
    char name[COMMAND_NAME_BYTES_MAX + 1];
    char http_address[COMMAND_ADDRESS_BYTES_MAX + 1]; /* host:port for clients */
    char raft_address[COMMAND_ADDRESS_BYTES_MAX + 1];
    char etcd_address[COMMAND_ADDRESS_BYTES_MAX + 1]; /* host:port for gRPC; empty if none */
    char version[COMMAND_VERSION_BYTES_MAX + 1]; /* The release that it runs; empty if unknown */
    unsigned priority;                           /* The voter with the highest one should lead */
};

bool command_member_equal(const struct command_member *a, const struct command_member *b);

/* Each of these functions returns an encoded command, which the caller frees. The result is NULL if
 * memory runs out, or if an argument is invalid. */
void *command_member_set(const struct command_member *member, uint64_t time_ms, size_t *ret_bytes);
void *command_member_remove(uint64_t raft_id, uint64_t time_ms, size_t *ret_bytes);
void *command_cluster_init(uint64_t cluster_id, uint64_t time_ms, size_t *ret_bytes);
void *command_cluster_reset(uint64_t cluster_id, uint64_t raft_id, uint64_t skipped_last,
                            uint64_t time_ms, size_t *ret_bytes);

void *command_cluster_version(uint64_t cluster_version, uint64_t time_ms, size_t *ret_bytes);

/* Encodes a member as JSON, without its raft_id. The caller frees the string. Returns NULL if
 * memory runs out, or if the member is invalid. */
char *command_member_encode(const struct command_member *member);
/* Parses a member's JSON. Returns 0, TIERS_NO_MEMORY, or TIERS_CORRUPT if the JSON is malformed, or
 * a field is missing or out of range. */
int command_member_decode(uint64_t raft_id, const void *text, size_t bytes,
                          struct command_member *ret_member);

/* Encodes the cluster id as JSON. The caller frees the string. Returns NULL if memory runs out. */
char *command_cluster_encode(uint64_t cluster_id);
/* Parses the JSON of command_cluster_encode. Returns 0, TIERS_CORRUPT or TIERS_NO_MEMORY. */
int command_cluster_decode(const void *text, size_t bytes, uint64_t *ret_cluster_id);

#endif
