/* Measures the free and the used disk space of a node's directories. The functions block, and any
 * thread may call them. */
#ifndef TIERKV_NODE_DISK_SPACE_H
#define TIERKV_NODE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct room {
    dev_t device;
    uint64_t free_bytes; /* Free disk space, or DISK_BYTES_UNKNOWN */
};

/* Gets the device and the free space of a directory's file system. Uses the parent if the directory
 * does not exist yet. Returns false on failure. */
bool room_find(const char *directory, struct room *ret_room);
/* Returns the disk space that the files below `directory` use on `device`. Unreadable folders count
 * as empty. */
uint64_t room_used_bytes(const char *directory, dev_t device);

#endif
