/* Measures the free and the used disk space of a node's directories. The functions block, and any
 * thread may call them. */
#ifndef TIERKV_NODE_DIRECTORY_DISK_SPACE_H
#define TIERKV_NODE_DIRECTORY_DISK_SPACE_H

#include <stdint.h>
#include <sys/types.h>

struct disk_space {
    dev_t device;
    uint64_t free_bytes; /* Free disk space, or DISK_BYTES_UNKNOWN */
};

/* Gets the device and the free space of a directory's file system. Uses the parent if the directory
 * does not exist yet. Returns false on failure. */
bool disk_space_find(const char *directory, struct disk_space *ret_space);
/* Returns the disk space that the files below `directory` use on `device`. Unreadable folders count
 * as empty. */
uint64_t disk_space_used_bytes(const char *directory, dev_t device);

#endif
