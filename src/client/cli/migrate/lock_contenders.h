/* Finds the elections and locks of etcd's clients among the copied keys, so that an import or
 * export can warn about them at its end.
 *
 * A *contender* is a client that takes part in an election, or holds or awaits a lock. Its key is
 * NAME/LEASE, where LEASE is the key's lease id in hexadecimal. The client remembers the key's
 * create_revision, and compares it in Resign, Proclaim and conditional writes. If the copied key
 * gets a new revision, all these fail, and Resign fails silently.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_LOCK_CONTENDERS_H
#define TIERKV_CLIENT_CLI_MIGRATE_LOCK_CONTENDERS_H

#include "client/cli/cli.h"

#include <jansson.h>

/* The contenders' keys that were found so far. Initialize it to zeros. */
struct lock_contenders {
    json_t *keys;  /* A JSON object that maps each key to the length of its NAME part */
    bool has_more; /* Some keys did not fit into `keys` */
};

/* Adds the source's row `there` if it is a contender's key whose create_revision will differ in the
 * target. In any other case, such as a deleted key, removes the key from the set. `here` is the
 * target's row before the copy, or NULL if the target lacks the key. */
void lock_contenders_note(struct lock_contenders *contenders, const struct tierkv_row *there,
                          const struct tierkv_row *here);
/* Prints a warning to standard error that names the elections and locks, if any were found. */
void lock_contenders_tell(const struct lock_contenders *contenders, const char *target_name);
void lock_contenders_clear(struct lock_contenders *contenders);

#endif
