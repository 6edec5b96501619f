/* A rollout as the cluster has it: a plan, and beside it the candidate values, all on one lease. So a rollout ends without a
 * trace when nobody renews it. The plan is JSON:
 *   {"format":1,"id":"5be0...","ttl_ms":30000,"steps":["1","100%"],"step":1,"bake_ms":60000,"threshold":"1f3a...",
 *    "changes":[{"name":"http/port","base":41},{"name":"old","base":7,"deleted":true}]}
 * `base` is the revision that the real key must still have, or 0 if it is new. A host is chosen if its stage_rank() is at most
 * `threshold`, or if it is in `hosts`; none is while `step` is 0. With "fits":false the fields broke their schema at the start,
 * so the promotion does not check them. "files":true marks whole files. A host that does not know `format` keeps the base.
 * An import adds "into", its prefix, and "began_ms", the time of its start: see rivals.h.
 *
 * Functions return 0 or a TIERKV_ code, and report nothing. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_STAGE_H
#define TIERKV_CLIENT_CLI_ROLLOUT_STAGE_H

#include "client/cli/plan.h"

#include <jansson.h>

#define STAGE_FOLDER     ".rollout/"
#define STAGE_RIGHTS     "a rollout needs the rights read and write on " STAGE_FOLDER
#define STAGE_FORMAT     1
#define STAGE_ID_BYTES   17 /* With the NUL */
#define STAGE_RANK_BYTES 65
/* Start and promotion each have two operations or conditions for a key. */
#define STAGE_KEYS_MAX 2000

/* Begins as zeros. Free it after a failure, too. */
struct stage {
    json_t *plan;                      /* NULL: there is no rollout */
    uint64_t revision, created, lease; /* Of the plan's key */
    uint64_t read;                     /* The store's revision at the reading */
};

/* The key of the plan, from malloc. NULL: out of memory. */
char *stage_key(const char *prefix);
int stage_read(struct tierkv_client *client, const char *prefix, struct stage *stage);
void stage_free(struct stage *stage);

/* Whether the last request has lacked a right. A client without credentials gets 401 for that, and any other gets 403. */
bool stage_is_denied(const struct tierkv_client *client);

/* Hosts get the candidate in the order of this text, which differs for each rollout. */
void stage_rank(const char *id, const char *host, char ret_rank[static STAGE_RANK_BYTES]);
bool stage_selects(const json_t *plan, const char *host);

/* Adds the real changes, each guarded by its base revision, to an empty plan that copies values. TIERKV_CHANGED: the
 * candidates do not fit the plan, since the rollout has ended. */
int stage_changes(struct cli *cli, const char *prefix, const struct stage *stage,
                  struct plan *changes);
/* Writes plan and candidates, if none exists and all base revisions hold. `options` are those of call_txn(). */
int stage_begin(struct tierkv_client *client, const char *prefix, struct stage *stage,
                const struct plan *changes, unsigned options);
/* Writes stage->plan, unless its key has changed. */
int stage_update(struct tierkv_client *client, const char *prefix, struct stage *stage);
/* Deletes the plan, and then ends its lease. TIERKV_CHANGED: the plan was gone, so it may have been promoted.
 * `cause` becomes the note of that revision. All readers of the plan see it, so it must hold no value. */
int stage_abort(struct tierkv_client *client, const char *prefix, const struct stage *stage,
                const char *cause);
/* Writes the real keys and deletes the rollout in one revision, under both conditions. TIERKV_REFUSED also if
 * the changes break a schema together with what was written since the start. */
int stage_promote(struct cli *cli, const char *prefix, const struct stage *stage,
                  const struct plan *changes, uint64_t *ret_revision);

#endif
