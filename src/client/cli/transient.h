/* Transient keys end by themselves: they have a lease, a lock or a TTL. A command that changes many keys has not
 * been told about each of them. So it deletes no transient key, changes the end of no key that exists, and
 * brings no key back without its end. */
#ifndef TIERKV_CLIENT_CLI_TRANSIENT_H
#define TIERKV_CLIENT_CLI_TRANSIENT_H

#include "client/cli/cli.h"

/* What a command has met. Begins as zeros. */
struct transients {
    size_t n_left_out;
    size_t n_kept; /* Keys whose put must keep their TTL */
};

/* "a lock", "a lease" or "a TTL". NULL: the key is permanent, or `row` is NULL. */
const char *transient_kind(const struct tierkv_row *row);
/* What is left of the TTL. 0: it is over, or there is none. */
uint64_t transient_left_ms(const struct tierkv_row *row);

/* Makes the change from `stored` to `wanted`, whose bytes it borrows. One of them may be NULL: the key is absent.
 * False: the key is left out, and the user was told. */
bool transients_plan(struct transients *transients, const struct tierkv_row *wanted,
                     const struct tierkv_row *stored, struct tierkv_operation *ret_operation);
/* Names a transient key as left out. */
void transients_leave(struct transients *transients, const struct tierkv_row *stored);
/* Says how many keys were left out, if any. */
void transients_report(const struct transients *transients);

#endif
