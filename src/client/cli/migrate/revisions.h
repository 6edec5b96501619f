/* Decides what an import does about the source's revisions, which running clients remember in their
 * watches and locks. It uses the cluster's POST /import. There are three outcomes:
 *
 * - *Kept*: an empty cluster gets the keys with their original revisions. Until the import ends,
 *   the cluster is *closed*: it refuses other writers and watchers.
 * - *Raised*: the keys get new revisions. At the end, the cluster's revision is raised above the
 *   source's.
 * - *Lost*: neither happens, because the user has passed --no-raise. The other two need the right
 *   admin.
 *
 * Unless noted otherwise, functions return an exit code, and print their errors.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_REVISIONS_H
#define TIERKV_CLIENT_CLI_MIGRATE_REVISIONS_H

#include "client/cli/migrate/target.h"

#define REVISIONS_SOURCE_BYTES 80

/* The state of one import's handling of revisions. Initialize it to zeros. */
struct revisions {
    bool has_ended;
    /* An earlier import of this source is unfinished (`was_running`), or was aborted with no write
     * since then (`was_aborted`). */
    bool was_running, was_aborted;
    bool is_in_doubt; /* It is unknown whether the cluster has applied the last request */
    /* This import has closed the cluster to other writers because keeping revisions is the default,
     * not because the user passed --revisions keep. */
    bool was_unasked;
    char source[REVISIONS_SOURCE_BYTES];
    uint64_t run, number;
    /* When revisions_idle() next looks for leases that have ended in the source. */
    uint64_t sweep_ms;
    /* The cluster's revision up to which its keys come from an import that kept revisions. */
    uint64_t kept_until;
    enum target_origin kept_origin;
};

/* The source's mod_revision, create_revision and version of a key. */
struct revisions_of_key {
    uint64_t revision, created, version;
};

/* Returns whether the options allow keeping revisions by default. The import may then close the
 * cluster without the user having asked for it. */
bool revisions_may_be_kept(const struct cli *cli);
/* Reads the state of an earlier import from the cluster. Returns CLI_REFUSED if that import is
 * unfinished, and this run cannot continue it. Call it before comparing keys. Later calls do
 * nothing. */
int revisions_look(struct revisions *revisions, struct target *target);
/* Chooses between keeping and raising the revisions. To keep them, it closes the cluster, and sets
 * target->keeps_revisions. */
int revisions_begin(struct revisions *revisions, struct target *target);
/* Writes keys with their original revisions. Requires target->keeps_revisions. Returns 0 or a
 * TIERKV_ code, and prints no error. */
int revisions_write(struct revisions *revisions, struct target *target,
                    const struct tierkv_operation *operations,
                    const struct revisions_of_key *of_keys, size_t n, uint64_t *ret_revision);
/* While revisions are kept, periodically revokes the leases that have ended in the source. Call it
 * when no change is waiting. */
void revisions_idle(struct revisions *revisions, struct target *target);
/* Stops keeping the source's revisions: makes the cluster accept other writers and watchers again.
 * The import continues, and further keys get new revisions. */
int revisions_give_up(struct revisions *revisions, struct target *target);
int revisions_end(struct revisions *revisions, struct target *target);
/* Cleans up after an import that has left the cluster closed. Opens the cluster if this run closed
 * it without being asked to (`was_unasked`). Otherwise tells the user that it stays closed. */
void revisions_close(struct revisions *revisions, struct target *target);

/* Sends a GET request for `path` to the TierKV cluster, even during an export, where `target`
 * stands for etcd. If the cluster refuses, *ret_answer stays NULL, which is not an error. */
int revisions_ask(struct target *target, const char *path, json_t **ret_answer);
/* Stores a record under `name` in the cluster, which says that an import or export has caught up
 * with its source. That happened at the cluster's `revision` and at `other_revision` of etcd or
 * Consul. If the user lacks the right, returns CLI_OK with the
 * reason in *ret_obstacle, which is NULL otherwise. */
int revisions_note(struct target *target, const char *name, uint64_t revision,
                   uint64_t other_revision, const char **ret_obstacle);

/* Runs `tierkv import --abort`, which opens a cluster that an unfinished import has left closed. */
int revisions_abort(struct cli *cli);

#endif
