/* Stores a rollout in the cluster. A rollout tests new values ("candidates") on some "hosts", which
 * are processes of `tierkv sync`, `render` or `exec`. Its "promotion" then writes the values to the
 * real keys.
 *
 * The rollout's "plan" lists the changes and selects the hosts. One key holds the plan, and one key
 * holds each candidate. All share one lease, so they vanish when nobody renews it. The plan is
 * JSON:
 *
 *   {"format":1,"id":"5be0...","ttl_ms":30000,"steps":["1","100%"],"step":1,
 *    "bake_ms":60000,"threshold":"1f3a...",
 *    "changes":[{"name":"http/port","base":41},{"name":"old","base":7,"deleted":true}]}
 *
 * - "base" is the revision that the real key must still have, or 0 if the key is new.
 * - A host is chosen if its stage_rank() is at most "threshold", or if "hosts" names it. No host is
 *   chosen while "step" is 0.
 * - "fits":false means that the keys already violated their JSON Schema when the rollout started,
 *   so the promotion does not check them.
 * - "files":true means that the values are whole files, not fields of a file.
 * - A host that does not know the "format" keeps the old values.
 * - An import adds "into", its prefix, and "began_ms", the time of its start: see rivals.h.
 *
 * Functions return 0 or a TIERKV_ code, and print no errors.
 */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_STAGE_H
#define TIERKV_CLIENT_CLI_ROLLOUT_STAGE_H

#include "client/cli/changes/change_set.h"

#include <jansson.h>

#define STAGE_FOLDER     ".rollout/"
#define STAGE_RIGHTS     "a rollout needs the rights read and write on " STAGE_FOLDER
#define STAGE_FORMAT     1
#define STAGE_ID_BYTES   17 /* Size of a rollout's ID, including the terminating NUL */
#define STAGE_RANK_BYTES 65
/* The most keys that a rollout may change. Its start and its promotion must each fit into one
 * transaction, and need two conditions or operations for each key. */
#define STAGE_KEYS_MAX 2000

/* A rollout's plan with the metadata of its key. Zero it before use, and call stage_free() even
 * after a failure. */
struct stage {
    json_t *plan;                      /* NULL: there is no rollout */
    uint64_t revision, created, lease; /* Metadata of the key that stores the plan */
    uint64_t read;                     /* The store's revision when the plan was read */
};

/* Returns the key that stores the plan for `prefix`, or NULL if out of memory. The caller frees it.
 */
char *stage_key(const char *prefix);
int stage_read(struct tierkv_client *client, const char *prefix, struct stage *stage);
void stage_free(struct stage *stage);

/* Whether the last request failed for lack of a right. The HTTP status is then 401 for a client
 * without credentials, and 403 for any other. */
bool stage_is_denied(const struct tierkv_client *client);

/* Computes a host's rank: a hash of the rollout's ID and the host's name, in hex. Hosts get the
 * candidate in the order of their ranks, which differs for each rollout. */
void stage_rank(const char *id, const char *host, char ret_rank[static STAGE_RANK_BYTES]);
bool stage_selects(const json_t *plan, const char *host);

/* Reads the candidates (the rollout's new values), and fills `changes` with the puts and deletes of
 * the real keys. Each is conditional on the key's "base" revision in the plan. `changes` must be
 * empty and have `copies_values` set. Returns TIERKV_CHANGED if a candidate is missing because the
 * rollout has ended. */
int stage_changes(struct cli *cli, const char *prefix, const struct stage *stage,
                  struct change_set *changes);
/* Finds out whether a real key has left its base revision, so that the rollout cannot be promoted.
 * Needs only the right read. Returns TIERKV_CHANGED if the rollout has ended. */
int stage_is_overtaken(struct cli *cli, const char *prefix, const struct stage *stage,
                       bool *ret_is_overtaken);
/* Writes the plan and the candidates, on the condition that none of their keys exists and all real
 * keys have their base revisions. `options` is passed to call_txn(). */
int stage_begin(struct tierkv_client *client, const char *prefix, struct stage *stage,
                const struct change_set *changes, unsigned options);
/* Writes stage->plan to the cluster. Returns TIERKV_CHANGED if the plan's key no longer has
 * stage->revision. */
int stage_update(struct tierkv_client *client, const char *prefix, struct stage *stage);
/* Aborts a rollout: deletes the plan, and then revokes its lease. Returns TIERKV_CHANGED if the
 * plan was already gone, so the rollout may have been promoted.
 *
 * `cause` becomes the note of the deletion in the history. All readers of the plan see it, so it
 * must not contain the value of a key.
 */
int stage_abort(struct tierkv_client *client, const char *prefix, const struct stage *stage,
                const char *cause);
/* Like stage_abort(), but the server deletes the plan and the candidates. The right to write one of
 * the changed keys is enough. */
int stage_abort_as_writer(struct tierkv_client *client, const char *prefix,
                          const struct stage *stage, const char *cause);
/* Promotes the rollout: one transaction writes the real keys, and deletes the plan and the
 * candidates. Its condition is that neither the plan nor the real keys have changed. Other clients
 * may have written further keys since the rollout began. If the changes violate a JSON Schema in
 * combination with those keys, returns TIERKV_REFUSED. */
int stage_promote(struct cli *cli, const char *prefix, const struct stage *stage,
                  const struct change_set *changes, uint64_t *ret_revision);

#endif
