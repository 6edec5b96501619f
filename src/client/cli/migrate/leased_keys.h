/* A buffer for the keys with a lease that an import or export finds while it compares all keys of
 * the source store and the target store. These keys are written at the end of the comparison. So
 * their leases can be copied in one batch, and the target can create the keys in the source's
 * order, at separate revisions.
 *
 * The order matters because clients that wait for an etcd lock or election each create a key in one
 * folder, and take turns in the order of creation. A key that the target has in the wrong order is
 * deleted and created again.
 *
 * Functions print their errors. They return an exit code, or TARGET_ANEW if a new comparison is
 * needed.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_LEASED_KEYS_H
#define TIERKV_CLIENT_CLI_MIGRATE_LEASED_KEYS_H

#include "client/cli/files/spool.h"
#include "client/cli/migrate/target.h"

/* The buffered keys. Initialize it to zeros. */
struct leased {
    struct spool records;    /* The keys with their values and attributes */
    struct leased_key *keys; /* What is needed to sort the records */
    size_t n, capacity;
    uint64_t *ids; /* The keys' leases, with duplicates */
    size_t n_ids, ids_capacity;
};

/* Buffers a copy of the source's row `there`. Keys must be added in ascending order. `here` is the
 * target's row, or NULL if the target lacks the key. A full buffer is written first. */
int leased_add(struct leased *leased, struct target *target, const struct tierkv_row *there,
               const struct tierkv_row *here, bool is_equal);
/* Passes all buffered keys to the target, and empties the buffer. The caller must still flush the
 * target. */
int leased_write(struct leased *leased, struct target *target);
void leased_clear(struct leased *leased);

#endif
