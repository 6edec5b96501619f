/* A place in the log, and what the history must know of the state there. */
#ifndef TIERKV_CLUSTER_HISTORY_PLACE_H
#define TIERKV_CLUSTER_HISTORY_PLACE_H

#include <stdint.h>

struct history_place {
    uint64_t index;    /* The log index of the last entry before this place */
    uint64_t revision; /* The store's revision after that entry */
    uint64_t cluster_id, cluster_id_before;
};

#endif
