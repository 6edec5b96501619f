/* The file "tierkv-owner", by which a node recognises the folders that it has created.
 *
 * The first line is "tierkv-owner 1". One line follows for each field of struct owner. `state` is
 * decimal, and the other numbers are hexadecimal.
 *
 * - id: a random number, the same in all folders of one node.
 * - state: in a state's folder, the number of that state; otherwise 0. A copy of the folder under
 *   another name thus does not count as the node's.
 * - start: a random number that changes at each start. An older copy of the data directory thus
 *   does not match the cold directory, and vice versa.
 * - start_before: the cold directory's previous `start`. It is needed after a crash between the
 *   updates of the two directories.
 * - place: owner_place() of the data directory. A copy of the directory has another value.
 * - cluster_id and name: the member that uses a cold directory, in case its data directory is lost.
 *   They are 0 and empty until the node has been a member.
 *
 * The functions block, and any thread may call them.
 */
#ifndef TIERKV_NODE_DIRECTORY_OWNER_H
#define TIERKV_NODE_DIRECTORY_OWNER_H

#include <stdint.h>

#define OWNER_NAME "tierkv-owner"
/* Regular expression for the file and its temporary copy, for use with base/named_files.h. */
#define OWNER_NAMES OWNER_NAME "(\\.new)?"

struct owner {
    uint64_t id; /* 0: the folder has no owner */
    uint64_t state;
    uint64_t start, start_before, place;
    uint64_t cluster_id;
    char name[65];
};

/* Reads the owner file of `folder`. If the file is missing or damaged, succeeds with a zeroed
 * *ret_owner. Returns 0, or -1 with errno. */
int owner_read(const char *folder, struct owner *ret_owner);
/* Durably writes the owner file of `folder`, unless it already has this content. Returns 0, or -1
 * with errno. */
int owner_write(const char *folder, const struct owner *owner);
/* Returns a number made from the folder's device and inode, or 0 on error. The number differs for a
 * copy of the folder, but may also change when the machine reboots. */
uint64_t owner_place(const char *folder);

#endif
