/* The keys with leases that a comparison has met. They wait for its end, so that their leases are taken at once, and
 * so that the target creates them in the source's order, each at a revision of its own.
 *
 * That order is the queue of a lock or an election, whose keys share a folder. A key that the target has at the wrong
 * place in its folder is deleted and created again.
 *
 * Functions return an exit code or TARGET_ANEW, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_LEASED_H
#define TIERKV_CLIENT_CLI_IMPORT_LEASED_H

#include "client/cli/import/target.h"

/* Begins as zeros. */
struct leased {
    struct leased_key *keys;
    size_t n, capacity, bytes;
};

/* Copies the row. Keys come in their order. `here` NULL: the target lacks the key. If too much waits, that is
 * written first. */
int leased_add(struct leased *leased, struct target *target, const struct tierkv_row *there,
               const struct tierkv_row *here, bool is_equal);
/* Hands all keys to the target. */
int leased_write(struct leased *leased, struct target *target);
void leased_clear(struct leased *leased);

#endif
