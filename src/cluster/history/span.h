/* A range of keys, as the history takes it. */
#ifndef TIERKV_CLUSTER_HISTORY_SPAN_H
#define TIERKV_CLUSTER_HISTORY_SPAN_H

#include <stddef.h>

/* Keys from `from` on and before `to`. to_len 0: there is no end. */
struct history_span {
    const void *from, *to;
    size_t from_len, to_len;
};

#endif
