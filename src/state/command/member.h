/* Members and the cluster in log entries: the commands that change them, and their JSON texts. The
 * engine stores the same texts. Pure except for memory; any thread. */
#ifndef TIERKV_STATE_COMMAND_MEMBER_H
#define TIERKV_STATE_COMMAND_MEMBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define COMMAND_ADDRESS_BYTES_MAX 255
#define COMMAND_NAME_BYTES_MAX    64
#define COMMAND_VERSION_BYTES_MAX 32

/* A member of the cluster, as the replicated table lists it. */
struct command_member {
    uint64_t raft_id;     /* Never 0 */
    uint64_t incarnation; /* Of the data directory; 0: unknown */
    char name[COMMAND_NAME_BYTES_MAX + 1];
    char http_address[COMMAND_ADDRESS_BYTES_MAX + 1]; /* host:port for clients */
    char raft_address[COMMAND_ADDRESS_BYTES_MAX + 1];
    char etcd_address[COMMAND_ADDRESS_BYTES_MAX + 1]; /* For gRPC; empty: none */
    char version[COMMAND_VERSION_BYTES_MAX + 1];      /* Of its program; empty: unknown */
};

bool command_member_equal(const struct command_member *a, const struct command_member *b);

/* Return an encoded command from malloc, which belongs to the caller. NULL: out of memory, or an
 * argument is not valid. */
void *command_member_set(const struct command_member *member, uint64_t time_ms, size_t *ret_bytes);
void *command_member_remove(uint64_t raft_id, uint64_t time_ms, size_t *ret_bytes);
void *command_cluster_init(uint64_t cluster_id, uint64_t time_ms, size_t *ret_bytes);
void *command_cluster_reset(uint64_t cluster_id, uint64_t raft_id, uint64_t skipped_last,
                            uint64_t time_ms, size_t *ret_bytes);

void *command_cluster_version(uint64_t cluster_version, uint64_t time_ms, size_t *ret_bytes);

/* The member's JSON text without its raft_id, from malloc. NULL: out of memory, or the member is
 * not valid. */
char *command_member_encode(const struct command_member *member);
/* 0. TIERS_CORRUPT: the text is not a member's, or a field is out of range. TIERS_NO_MEMORY. */
int command_member_decode(uint64_t raft_id, const void *text, size_t bytes,
                          struct command_member *ret_member);

/* The cluster's JSON text, from malloc. NULL: out of memory. */
char *command_cluster_encode(uint64_t cluster_id);
/* Same results as command_member_decode. */
int command_cluster_decode(const void *text, size_t bytes, uint64_t *ret_cluster_id);

#endif
