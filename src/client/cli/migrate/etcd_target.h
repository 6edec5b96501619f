/* Writes the TierKV cluster's keys to etcd for an export, by implementing struct target.
 * etcd_target.c reads and writes the keys, and etcd_raise_revision.c raises etcd's revision above
 * the cluster's. "The prefix" is the value of --prefix, which selects the keys to export. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_ETCD_TARGET_H
#define TIERKV_CLIENT_CLI_MIGRATE_ETCD_TARGET_H

#include "client/cli/migrate/etcd.h"
#include "client/cli/migrate/target.h"

/* The default of etcd's --max-txn-ops. */
#define ETCD_OPERATIONS_MAX 128
/* The export raises etcd's revision by writing a dummy key, whose name is the prefix followed by
 * this string. That key is never copied or compared. */
#define ETCD_TICK_KEY ".tierkv-export"

struct etcd_change {
    struct tierkv_row row; /* The key and value share one allocation, owned by row.key */
    uint64_t present;
};

struct etcd_target {
    struct target target;
    struct etcd *etcd;     /* The client for etcd, which the target does not own */
    struct tierkv_row row; /* The key and value that the scan of etcd's keys returned last */
    struct etcd_change changes[ETCD_OPERATIONS_MAX];
    size_t n, bytes;
    /* etcd has no TTL for a single key, so such a key gets a lease. This is the id of the last
     * lease granted for that purpose. */
    uint64_t timed;
    char *tick;        /* The dummy key: the prefix followed by ETCD_TICK_KEY */
    uint64_t revision; /* The highest revision seen in etcd's responses */
};

/* Sends a request to etcd, and retries while etcd is unavailable. Does not print a failure: pass
 * the status to etcd_target_report(). `ret_root` may be NULL. Otherwise the caller releases
 * *ret_root with json_decref(). */
enum source_status etcd_target_ask(struct etcd_target *own, const char *path, const char *body,
                                   json_t **ret_root);
/* Converts a request's status into an exit code, or into TARGET_ANEW if the keys of both stores
 * must be compared again. Prints etcd's error if the failure ends the export. */
int etcd_target_report(struct etcd_target *own, enum source_status status);

/* These callbacks of struct target_type raise etcd's revision towards that of the TierKV cluster.
 * etcd_advance_begin() refuses the export if etcd is too far behind. etcd_advance_idle() is called
 * during --follow while no change is waiting. etcd_advance_end() is called when the export ends, and
 * also compacts etcd's history if that is safe. */
int etcd_advance_begin(struct target *target);
int etcd_advance_idle(struct target *target, bool *ret_more);
int etcd_advance_end(struct target *target);

#endif
