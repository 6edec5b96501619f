/* What the response to a change of users and roles says about them afterwards. It is saved with the
 * change's result, so that a retry gets the same response. A result has room for one number. Nodes
 * store that number and send it to each other, so its encoding must not change. */
#ifndef TIERKV_STATE_GRANTS_STAMP_H
#define TIERKV_STATE_GRANTS_STAMP_H

#include "state/grants/grants.h"

struct grants_stamp {
    uint64_t version;
    bool enabled; /* Access control is on */
};

static inline struct grants_stamp grants_stamp_of(const struct grants *grants)
{
    return (struct grants_stamp){.version = grants->version, .enabled = grants->enabled};
}

/* The lowest bit is `enabled`, and the bits above it are `version`. */
static inline uint64_t grants_stamp_encode(struct grants_stamp stamp)
{
    return stamp.version << 1 | stamp.enabled;
}

static inline struct grants_stamp grants_stamp_decode(uint64_t encoded)
{
    return (struct grants_stamp){.version = encoded >> 1, .enabled = (encoded & 1) != 0};
}

#endif
