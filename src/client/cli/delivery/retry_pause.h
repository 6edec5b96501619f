/* Chooses how long --follow waits before it repeats a failed round. No I/O. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_RETRY_PAUSE_H
#define TIERKV_CLIENT_CLI_DELIVERY_RETRY_PAUSE_H

#include <stdint.h>

enum retry_pause_cause {
    RETRY_PAUSE_STARTING, /* The application does not listen yet */
    /* The application has refused the new output, and runs with the old one again. Each further try
     * costs it two reloads, but the cause may still pass, as with a port that is in use. */
    RETRY_PAUSE_REFUSED,
    RETRY_PAUSE_OTHER,
};

/* Zeroed, it has seen no failure. */
struct retry_pause {
    uint64_t revision;
    uint64_t last_ms;
};

/* Returns the pause after a failure to deliver `revision`. It doubles with each failure of the same
 * revision, up to a limit that depends on the cause. */
uint64_t retry_pause_next_ms(struct retry_pause *pause, uint64_t revision,
                             enum retry_pause_cause cause);

#endif
