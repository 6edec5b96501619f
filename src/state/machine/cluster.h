/* The cluster's own part of the replicated state: its members and its id. This part depends only on
 * the commands, so any reader of the log can track it without an engine. The functions do no I/O.
 */
#ifndef TIERKV_STATE_MACHINE_CLUSTER_H
#define TIERKV_STATE_MACHINE_CLUSTER_H

#include "state/command/codec.h"
#include "state/machine/member_table.h"

/* The keys in TIERS_SPACE_SYSTEM that hold the cluster's id, and its id before the last reset. A
 * reset (COMMAND_CLUSTER_RESET) starts a new cluster with a new id and one member. It writes
 * CLUSTER_KEY_BEFORE first. */
#define CLUSTER_KEY        "cluster"
#define CLUSTER_KEY_BEFORE "cluster/before"

struct cluster {
    uint64_t id;        /* 0 until the cluster is initialised */
    uint64_t id_before; /* The id before the last reset; 0 if there was no reset */
    struct member_table members;
    size_t members_max; /* Limit on the number of members. The caller of cluster_apply sets it */
};

/* Callback that stores a new value for a key in TIERS_SPACE_SYSTEM, or deletes the key if `value`
 * is NULL. Each such change takes a revision. Returns 0 or a TIERS_ code. */
typedef int (*cluster_changed)(void *context, const char *key, const void *value, size_t bytes);

/* Loads a key and value that a cluster_changed callback has stored earlier. Returns 0 or a TIERS_
 * code, which is TIERS_VERSION for an unknown key. */
int cluster_load(struct cluster *cluster, const void *key, size_t key_len, const void *value,
                 size_t bytes);

/* Applies MEMBER_SET, MEMBER_REMOVE, CLUSTER_INIT or CLUSTER_RESET. Sets *ret_status to 0, or to
 * TIERS_BUSY if the member table is full. Returns 0, the error of `changed`, TIERS_CORRUPT or
 * TIERS_NO_MEMORY. */
int cluster_apply(struct cluster *cluster, const struct command_view *command,
                  cluster_changed changed, void *context, int *ret_status);

#endif
