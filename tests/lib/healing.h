/* Tells by a node's /metrics that it has no damage left, known or not. It needs a short `scrub-interval`. */
#ifndef TIERKV_TESTS_HEALING_H
#define TIERKV_TESTS_HEALING_H

#include <stdint.h>

#define HEALING_SCRUBBERS 3

/* Zero it after the last damage. */
struct healing {
    bool has_begun;
    uint64_t began[HEALING_SCRUBBERS];
    const char *awaited; /* The metric that the last look was not content with */
};

/* Whether each scrubber has made a whole pass since the first look, and all that they found is repaired. */
bool healing_is_done(struct healing *healing, const char *metrics);
/* A metric without labels; 0 if it is absent. */
uint64_t healing_metric(const char *metrics, const char *name);

#endif
