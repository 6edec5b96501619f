/* In tierkvd_broken, reads of the index fail as the file in DISK_FILE says. The test may change it at any time.
 * LMDB's memory map still works, as it does for pages in the page cache. */
#ifndef TIERKV_TESTS_BROKEN_DISK_H
#define TIERKV_TESTS_BROKEN_DISK_H

#include <stdint.h>

struct broken_disk {
    uint64_t from, to; /* These bytes fail */
    uint64_t inode;    /* Of this file. 0: of each file in a folder `warm` */
    uint64_t age_ms;   /* The node takes this for the time since a page began to fail */
};

#endif
