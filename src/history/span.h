/* The type for a range of keys in calls to the history, which stores the past changes of all keys.
 */
#ifndef TIERKV_HISTORY_SPAN_H
#define TIERKV_HISTORY_SPAN_H

#include <stddef.h>

/* The keys in [from, to). If to_len is 0, the range has no end. */
struct history_span {
    const void *from, *to;
    size_t from_len, to_len;
};

#endif
