/* The parts of etcd as the target of an export: its keys (etcd_target.c) and its revision (etcd_advance.c). */
#ifndef TIERKV_CLIENT_CLI_IMPORT_ETCD_TARGET_H
#define TIERKV_CLIENT_CLI_IMPORT_ETCD_TARGET_H

#include "client/cli/import/etcd.h"
#include "client/cli/import/target.h"

/* The default of etcd's --max-txn-ops. */
#define ETCD_OPERATIONS_MAX 128
/* Follows the prefix in the key whose writes advance the revision. It is never copied or compared. */
#define ETCD_TICK_KEY ".tierkv-export"

struct etcd_change {
    struct tierkv_row row; /* Its key and value share one allocation */
    uint64_t present;
};

struct etcd_target {
    struct target target;  /* First */
    struct etcd *etcd;     /* Borrowed */
    struct tierkv_row row; /* Of the scan */
    struct etcd_change changes[ETCD_OPERATIONS_MAX];
    size_t n, bytes;
    uint64_t timed;    /* The last lease that was granted for keys with a TTL */
    char *tick;        /* The whole key */
    uint64_t revision; /* etcd has at least this one */
};

/* Repeats the request until etcd has answered. A refusal is not reported: see etcd_target_report(). `ret_root` may be
 * NULL; else call json_decref() on *ret_root. */
enum source_status etcd_target_ask(struct etcd_target *own, const char *path, const char *body,
                                   json_t **ret_root);
/* An exit code or TARGET_ANEW. */
int etcd_target_report(struct etcd_target *own, enum source_status status);

/* As `idle` and `end` of a target. */
int etcd_advance_idle(struct target *target, bool *ret_more);
int etcd_advance_end(struct target *target);

#endif
