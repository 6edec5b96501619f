/* A place in the log, and what the history must know of the state there. */
#ifndef TIERKV_CLUSTER_HISTORY_PLACE_H
#define TIERKV_CLUSTER_HISTORY_PLACE_H

#include <stdint.h>

struct history_place {
    uint64_t index;    /* Of the last entry before */
    uint64_t revision; /* The store's after it */
    uint64_t cluster_id, cluster_id_before;
};

#endif
