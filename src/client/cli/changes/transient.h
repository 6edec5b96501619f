/* A transient key has a lease, a lock or a TTL. An import changes many keys that the user has not
 * named, so it treats transient keys with care:
 *
 * - It does not change a key that has a lease or a lock.
 * - It does not delete a transient key.
 * - It does not recreate a transient key as a permanent one.
 * - A written key expires no earlier than it does in the source, such as a file.
 *
 * With --keep-ttl no key's expiry changes. With --include-transient the source alone decides.
 *
 * Below, `wanted` is the key in the source, and `stored` is the key in the cluster.
 */
#ifndef TIERKV_CLIENT_CLI_CHANGES_TRANSIENT_H
#define TIERKV_CLIENT_CLI_CHANGES_TRANSIENT_H

#include "client/cli/cli.h"

/* Counts the transient keys that a command has met. Initialise it with zeros. */
struct transients {
    bool leaves_all; /* Set by the caller, for an output that cannot show that a key ends */
    size_t n_left_out;
    size_t n_blocking; /* Keys that stop an import: see transients_block() */
    size_t n_kept;     /* Keys whose put must preserve their lease or expiry */
    size_t n_freed;    /* Keys that become permanent */
};

/* Returns what makes the key transient: "a lock", "a lease" or "a TTL". Returns NULL if the key is
 * permanent, or if `row` is NULL. */
const char *transient_kind(const struct tierkv_row *row);
/* Returns the remaining TTL of the key, or 0 if it has expired or has no TTL. */
uint64_t transient_left_ms(const struct tierkv_row *row);
/* Returns whether the command will remove the TTL of the cluster's key `stored`, because the
 * source's key `wanted` is permanent. The key then needs a put even if both have the same value. */
bool transient_loses_ttl(const struct cli *cli, const struct tierkv_row *wanted,
                         const struct tierkv_row *stored);

/* Builds the operation for a key that the user has not named: a put that borrows the key and value
 * of `wanted`, or a delete if that is NULL. Returns false, and tells the user, if the key must be
 * left out. If transients->n_kept is not 0, send the put with CALL_KEEPS, which makes the server
 * preserve the key's lease and expiry. */
bool transients_operation(const struct cli *cli, struct transients *transients,
                          const struct tierkv_row *wanted, const struct tierkv_row *stored,
                          struct tierkv_operation *ret_operation);
/* Returns whether an import cannot know what to do with `stored`: the source has the key as a
 * permanent one, but a lease or a lock owns it, or it would lose its TTL to a source that cannot
 * show TTLs. Such a key is named, and counted as blocking, or with `skips` as left out. */
bool transients_block(const struct cli *cli, struct transients *transients,
                      const struct tierkv_row *wanted, const struct tierkv_row *stored,
                      bool shows_ttls, bool skips);
/* Refuses the import if any key blocks it. Returns an exit code. */
int transients_blocking_refuse(const struct transients *transients);
/* Counts a key in *n, and prints its name between two texts. Only the first hundred keys of each
 * counter are printed. */
void transient_name(size_t *n, const char *before, const struct tierkv_row *row, const char *after);
/* Counts a transient key that the command skips, and tells the user its name. */
void transients_leave(struct transients *transients, const struct tierkv_row *stored);
/* Tells the user how many transient keys the command has skipped, if any. */
void transients_report(const struct transients *transients);
/* Reports a usage error and returns CLI_USAGE if both --keep-ttl and --include-transient are given.
 * Otherwise returns CLI_OK. */
int transients_options_check(const struct cli *cli);

#endif
