/* The space that a node's directories have on their volumes. Any thread; blocks. */
#ifndef TIERKV_NODE_ROOM_H
#define TIERKV_NODE_ROOM_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct room {
    dev_t device;
    uint64_t free_bytes; /* May be DISK_BYTES_UNKNOWN */
};

/* A directory that is yet to be made has the room of its parent. False: neither can be reached. */
bool room_find(const char *directory, struct room *ret_room);
/* The space that the files below a directory take on that device. Unreadable folders count as empty. */
uint64_t room_used_bytes(const char *directory, dev_t device);

#endif
