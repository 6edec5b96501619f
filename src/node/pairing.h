/* Whether a cold directory belongs to a data directory. Changes no file.
 *
 * Both name their owner (owner.h). Those of releases 0.1 to 0.3 do not: then the history must fit the node's cluster
 * and log. The engine compares the segments with its index later.
 *
 * Unless marked otherwise, functions return 0, or -1 with one sentence in the error text. Main thread. */
#ifndef TIERKV_NODE_PAIRING_H
#define TIERKV_NODE_PAIRING_H

#include "node/datadir.h"
#include "node/own_files.h"
#include "node/owner.h"

struct pairing {
    const struct datadir *datadir;  /* Borrowed, for its paths and its state */
    const struct own_files *own;    /* Borrowed, for its error text */
    struct owner owner, cold_owner; /* As pairing_read has found them */
};

/* Comes before the others. */
int pairing_read(struct pairing *pairing);
/* Refuses each directory in the role of the other. */
int pairing_roles_check(const struct pairing *pairing);
/* For a data directory that has a state. PAIRING_UNREAD, also with a sentence: a file cannot be read. */
#define PAIRING_UNREAD (-2)
int pairing_check(const struct pairing *pairing);
/* For a data directory that may be lost: whether the cold one may be given up as that member's. */
int pairing_member_check(const struct pairing *pairing, const struct datadir_member *member);
/* Whether any node has left something in the cold directory. Returns 1, 0, or -1. */
int pairing_cold_is_used(const struct pairing *pairing);
/* Says that the cold directory is another's, and then the advice. Returns -1. */
int pairing_refuse(const struct pairing *pairing, const char *advice);

#endif
