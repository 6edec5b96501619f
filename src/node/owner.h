/* The file "tierkv-owner", by which a node recognises the folders that it has made. Its lines:
 *
 *   tierkv-owner 1
 *   id          random, hexadecimal. The same in all folders of one node
 *   state       decimal. The number of a state's folder, so that a copy under another name is not the node's. Else 0
 *   start       random, hexadecimal. New at each start, so that an older copy of one directory does not fit the other
 *   before      the same, as the cold directory had it before. A crash may come between the two
 *   place       hexadecimal. Of the data directory: owner_place(). A copy has another
 *   cluster     hexadecimal. With the name, it tells whose cold directory this is when the data directory is lost
 *   name        of the node. Empty, and the cluster 0, until it has been a member
 *
 * Any thread; blocks. */
#ifndef TIERKV_NODE_OWNER_H
#define TIERKV_NODE_OWNER_H

#include <stdint.h>

#define OWNER_NAME  "tierkv-owner"
#define OWNER_NAMES OWNER_NAME "(\\.new)?" /* For base/named_files.h */

struct owner {
    uint64_t id; /* 0: the folder has no owner */
    uint64_t state;
    uint64_t start, start_before, place;
    uint64_t cluster_id;
    char name[65];
};

/* A file that is absent or damaged gives zeros. 0, or -1 with errno. */
int owner_read(const char *folder, struct owner *ret_owner);
/* Durably, unless the file says so already. 0, or -1 with errno. */
int owner_write(const char *folder, const struct owner *owner);
/* A number for the folder's device and inode. It may also change at a boot. */
uint64_t owner_place(const char *folder);

#endif
