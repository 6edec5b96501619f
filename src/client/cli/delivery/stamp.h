/* The stamp: a file beside an output, with what the next run must know. Its lock keeps a second tierkv out.
 *
 * An application may read every file of that folder. So the stamp is one comment line, and is as readable as the output. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_STAMP_H
#define TIERKV_CLIENT_CLI_DELIVERY_STAMP_H

#include "client/cli/delivery/snapshot.h"

struct stamp {
    struct position position;
    bool owes_reload;
    uint32_t prefixes_sum;       /* Tells whether n_keys is about the same prefixes */
    size_t n_keys[PREFIXES_MAX]; /* Below each prefix */
};

/* Opens, locks and reads the stamp of this output, and takes over one of release 0.6 or before. A new stamp reads as zeros.
 * Returns a descriptor, or -1 and errno. EWOULDBLOCK: another tierkv has the lock. */
int stamp_open(const char *output, struct stamp *ret_stamp);
/* False: see errno. */
bool stamp_write(int fd, const struct stamp *stamp);
/* Lets the readers of an output file read its stamp, as far as this user may. */
void stamp_share(int fd, const char *output);

#endif
