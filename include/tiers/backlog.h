/* Reports the flush backlog: changes that are applied in memory, but not yet written to disk. Above
 * the backlog's limit, tiers_apply_ready returns false and the writer has to pause. A writer can
 * avoid such pauses by slowing down as the backlog nears the limit. */
#ifndef TIERS_BACKLOG_H
#define TIERS_BACKLOG_H

#include "tiers/tiers.h"

#ifdef __cplusplus
/* tiers_backlog names both a function and a struct, which makes C++ compilers warn. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#endif

struct tiers_backlog {
    uint64_t bytes;     /* Size of the changes that are applied, but not yet durable */
    uint64_t bytes_max; /* tiers_apply_ready is false while `bytes` exceeds this */
};

/* Gets the current backlog and its limit. Takes no lock; any thread may call it. */
void tiers_backlog(const struct tiers *tiers, struct tiers_backlog *ret_backlog);

#ifdef __cplusplus
}
#pragma GCC diagnostic pop
#endif

#endif
