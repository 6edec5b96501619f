/* The keys below some prefixes at one revision: from the cluster, or from a cache file. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_SNAPSHOT_H
#define TIERKV_CLIENT_CLI_DELIVERY_SNAPSHOT_H

#include "base/syntax/settings.h"
#include "client/cli/cli.h"

#define PREFIXES_MAX 16

struct prefixes {
    char *texts[PREFIXES_MAX];
    size_t n;
};

struct position {
    uint64_t cluster_id; /* 0: not known, as with release 0.2 or the user anonymous */
    uint64_t revision;
};

/* Begins as zeros. Free it after a failure, too. */
struct snapshot {
    struct position position;
    struct settings layers[PREFIXES_MAX]; /* Sorted. Without Consul's markers of folders */
    bool is_cached;
};

/* In doubt, both are of the same cluster. */
bool position_is_before(struct position a, struct position b);

/* Runs before each reading of the keys, which must then be at least at *ret_revision. Returns 0 or a TIERKV_ code. */
typedef int (*snapshot_prelude)(void *context, uint64_t *ret_revision);
/* Returns 0 or a TIERKV_ code, and reports nothing. If the snapshot has an earlier reading, and none of its keys has changed,
 * only its position moves. */
int snapshot_read(struct cli *cli, const struct prefixes *prefixes, snapshot_prelude prelude,
                  void *context, struct snapshot *snapshot);
/* False: the file is absent, or it is unusable, which is reported. */
bool snapshot_load(const char *path, const struct prefixes *prefixes, struct snapshot *snapshot);
/* Replaces the file durably. An exit code; failures are reported. */
int snapshot_save(const char *path, const struct prefixes *prefixes,
                  const struct snapshot *snapshot);
void snapshot_free(struct snapshot *snapshot);

#endif
