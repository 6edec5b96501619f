/* The cluster's own part of the replicated state: its members and its id. It depends only on the
 * commands, so whoever reads the log can follow it without an engine. Pure except for memory. */
#ifndef TIERKV_STATE_MACHINE_CLUSTER_H
#define TIERKV_STATE_MACHINE_CLUSTER_H

#include "state/command/codec.h"
#include "state/machine/member_table.h"

/* Its keys in TIERS_SPACE_SYSTEM, beside those of the members: the cluster's id, and the one before the last
 * reset. A reset sets the latter first. */
#define CLUSTER_KEY        "cluster"
#define CLUSTER_KEY_BEFORE "cluster/before"

struct cluster {
    uint64_t id;        /* 0: none yet */
    uint64_t id_before; /* Before the last reset; 0: there was none */
    struct member_table members;
    size_t members_max; /* For cluster_apply; set by its caller */
};

/* A key in TIERS_SPACE_SYSTEM gets another value, or is deleted (`value` is NULL). Each such change
 * takes a revision. 0, or a TIERS_ code. */
typedef int (*cluster_changed)(void *context, const char *key, const void *value, size_t bytes);

/* Takes over a key and its value as `changed` received them. 0, or a TIERS_ code. TIERS_VERSION: the
 * key is unknown. */
int cluster_load(struct cluster *cluster, const void *key, size_t key_len, const void *value,
                 size_t bytes);

/* Carries out a command other than COMMAND_WRITE. *ret_status: 0, or TIERS_BUSY: the member table is
 * full. Returns 0, what `changed` returned, TIERS_CORRUPT or TIERS_NO_MEMORY. */
int cluster_apply(struct cluster *cluster, struct command_view *command, cluster_changed changed,
                  void *context, int *ret_status);

#endif
