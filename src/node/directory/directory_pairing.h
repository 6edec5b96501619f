/* Checks whether a cold directory belongs to a data directory. Changes no file.
 *
 * Both directories have an owner file (owner.h), except those from releases 0.1 to 0.3. Without
 * owner files, the history must match the node's cluster and log. The engine later compares the
 * cold segments with its index.
 *
 * Unless stated otherwise, functions return 0, or -1 with a message in own->error_text. Main thread
 * only.
 */
#ifndef TIERKV_NODE_DIRECTORY_DIRECTORY_PAIRING_H
#define TIERKV_NODE_DIRECTORY_DIRECTORY_PAIRING_H

#include "node/directory/datadir.h"
#include "node/directory/own_files.h"
#include "node/directory/owner.h"

struct directory_pairing {
    /* Borrowed; provides the paths, and the number N of the data in use (state/N). */
    const struct datadir *datadir;
    const struct own_files *own; /* Borrowed; provides the buffer for the error text */
    struct owner owner,
        cold_owner; /* The owner files of both directories; set by directory_pairing_read */
};

/* Reads the owner files of both directories. Call it before the other functions. */
int directory_pairing_read(struct directory_pairing *pairing);
/* Fails if data_dir is really a node's cold directory, if cold_dir is really a data directory, or
 * if either is one of the numbered data folders inside a node's directories. */
int directory_pairing_roles_check(const struct directory_pairing *pairing);
/* directory_pairing_check checks that the cold directory belongs to the data directory, which must have a
 * state. Returns 0, -1 for a mismatch, or DIRECTORY_PAIRING_UNREAD if a file cannot be read. Both failures
 * set the error text. */
#define DIRECTORY_PAIRING_UNREAD (-2)
int directory_pairing_check(const struct directory_pairing *pairing);
/* Whether the owner files prove that both directories are one node's, from whatever time. The live
 * state's cold folder must be that node's too, unless it is missing or empty. */
bool directory_pairing_is_one_node(const struct directory_pairing *pairing);
/* Returns 1 if the node's log can continue the history in the cold directory, 0 if not, or -1 on
 * error. With `is_apart` the directories are known to be from different times, and a doubt is
 * enough for 0. */
int directory_pairing_history_fits(const struct directory_pairing *pairing, bool is_apart);
/* Checks that the cold directory is unused or belongs to `member`, so that the member may give up
 * its data. Works even if the data directory is lost. */
int directory_pairing_member_check(const struct directory_pairing *pairing,
                                   const struct datadir_member *member);
/* Returns 1 if the cold directory holds data of any node, or its owner file has a cluster ID.
 * Returns 0 if not, or -1 on error. */
int directory_pairing_cold_is_used(const struct directory_pairing *pairing);
/* Writes an error text that says that the cold directory belongs to another data directory,
 * followed by `advice`. Returns -1. */
int directory_pairing_refuse(const struct directory_pairing *pairing, const char *advice);

#endif
