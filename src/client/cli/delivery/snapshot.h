/* A snapshot holds the keys below several prefixes at one revision. It is read from the cluster, or
 * from a cache file. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_SNAPSHOT_H
#define TIERKV_CLIENT_CLI_DELIVERY_SNAPSHOT_H

#include "client/cli/cli.h"
#include "document/flat/settings.h"

#include <jansson.h>

#define SNAPSHOT_PREFIXES_MAX 16

struct snapshot_prefixes {
    char *texts[SNAPSHOT_PREFIXES_MAX];
    size_t n;
    bool needs_secret_rules; /* Their snapshots must tell which keys are secret */
};

struct snapshot_position {
    uint64_t cluster_id; /* 0 if unknown, as for the anonymous user */
    uint64_t revision;
};

/* Initialize a snapshot with zeros. Call snapshot_free() even after a failure. */
struct snapshot {
    struct snapshot_position position;
    /* The sorted keys of each prefix, without the keys that Consul uses to mark folders. */
    struct settings layers[SNAPSHOT_PREFIXES_MAX];
    json_t *secret_rules; /* The rules that mark keys as secret; NULL if they were not read */
    struct rule_index *secret_index;
    /* After a failed read: the prefix that the user may not read whole, or NULL. */
    const char *unreadable;
    bool is_cached;
    bool is_stale; /* Read from a node without a quorum */
};

/* Whether `a` is an older revision of the same cluster as `b`. An unknown cluster ID matches any
 * cluster. */
bool snapshot_position_is_before(struct snapshot_position a, struct snapshot_position b);

/* Sets `secret_rules` and their index. Takes a reference to `rules`, which may be NULL. Returns
 * false if out of memory. */
bool snapshot_secret_rules_set(struct snapshot *snapshot, json_t *rules);
/* Whether a rule marks the key as secret that `setting` has below `prefix`. Also true if out of
 * memory. */
bool snapshot_is_secret(const struct snapshot *snapshot, const char *prefix,
                        const struct setting *setting);

/* A callback that runs before each read of the keys. It may set *ret_revision to the lowest
 * revision that the snapshot must have. Returns 0 or a TIERKV_ code. */
typedef int (*snapshot_prelude)(void *context, uint64_t *ret_revision);
/* Reads the keys from the cluster. If `snapshot` holds an earlier read and none of its keys has
 * changed, only its position advances. Returns 0 or a TIERKV_ code, and prints nothing. */
int snapshot_read(struct cli *cli, const struct snapshot_prefixes *prefixes,
                  snapshot_prelude prelude, void *context, struct snapshot *snapshot);
/* Reads a snapshot from a cache file. Returns false if the file is missing or unusable, and prints
 * a message if it is unusable. */
bool snapshot_load(const char *path, const struct snapshot_prefixes *prefixes,
                   struct snapshot *snapshot);
/* Replaces the cache file durably with the snapshot. Prints any error, and returns an exit code. */
int snapshot_save(const char *path, const struct snapshot_prefixes *prefixes,
                  const struct snapshot *snapshot);
void snapshot_free(struct snapshot *snapshot);
/* Whether two sorted lists have the same names and values. */
bool snapshot_settings_equal(const struct settings *a, const struct settings *b);

#endif
