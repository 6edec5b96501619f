/* How far the flushes are behind the applier. A caller that slows down as the limit comes near never
 * has to pause for tiers_apply_ready. */
#ifndef TIERS_BACKLOG_H
#define TIERS_BACKLOG_H

#include "tiers/tiers.h"

#ifdef __cplusplus
/* The function has the name of the struct that it fills in. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#endif

struct tiers_backlog {
    uint64_t bytes;     /* Applied, and not durable yet */
    uint64_t bytes_max; /* Above this, tiers_apply_ready is false */
};

/* Takes no lock. Any thread. */
void tiers_backlog(const struct tiers *tiers, struct tiers_backlog *ret_backlog);

#ifdef __cplusplus
}
#pragma GCC diagnostic pop
#endif

#endif
