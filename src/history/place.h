/* A position in the Raft log, with the store's revision and the cluster's ids at that position. The
 * history of key changes uses it to record where it begins or ends. */
#ifndef TIERKV_HISTORY_PLACE_H
#define TIERKV_HISTORY_PLACE_H

#include <stdint.h>

struct history_place {
    uint64_t index;    /* The log index of the last entry before this place */
    uint64_t revision; /* The store's revision after that entry */
    uint64_t cluster_id, cluster_id_before;
};

#endif
