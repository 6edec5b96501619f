/* The "stamp" is a small state file beside the output (the folder or file) that `tierkv sync` or
 * `render` writes. It tells the next run which revision of the keys the output has. A lock on the
 * stamp keeps a second tierkv from writing the same output.
 *
 * An application may read every file in the stamp's folder. So the stamp is a single comment line,
 * and has the same read permissions as the output.
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_STAMP_H
#define TIERKV_CLIENT_CLI_DELIVERY_STAMP_H

#include "client/cli/delivery/snapshot.h"

struct stamp {
    struct snapshot_position position;
    bool owes_reload;
    uint32_t prefixes_sum;                /* Hash of the prefixes that n_keys refers to */
    size_t n_keys[SNAPSHOT_PREFIXES_MAX]; /* As in struct empty_prefixes */
    uint32_t blamed_sum;                  /* As in struct ledger */
};

/* Opens, locks and reads the stamp of this output. Migrates a stamp of release 0.6 or earlier. A
 * new stamp reads as zeros. Returns a descriptor, or -1 with errno set. EWOULDBLOCK means that
 * another tierkv holds the lock. */
int stamp_open(const char *output, struct stamp *ret_stamp);
/* Overwrites the stamp file. Returns false and sets errno on failure. */
bool stamp_write(int fd, const struct stamp *stamp);
/* Gives the stamp the output file's owner and read permissions, as far as this user is allowed to.
 */
void stamp_share(int fd, const char *output);

#endif
