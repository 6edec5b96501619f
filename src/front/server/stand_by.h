/* Answers for a node that checks or resyncs its state, and so has no server: /livez with 200, and all else with 503 and the
 * reason. Main thread. */
#ifndef TIERKV_FRONT_SERVER_STAND_BY_H
#define TIERKV_FRONT_SERVER_STAND_BY_H

#include "front/server/metrics_port.h"

/* All zeros: it does not run. */
struct stand_by {
    struct metrics_port *clients, *metrics;
    /* Any thread. One word, a colon and a sentence */
    void (*describe)(void *context, char *ret_reason, size_t size);
    void *context;
};

/* Set `describe` first. Borrows `tls`, which no server may use afterwards. `metrics_listen` may be empty. 0, or -1:
 * error_text says why. Call stand_by_stop in either case. */
int stand_by_start(struct stand_by *stand_by, const char *listen, const char *metrics_listen,
                   struct tls *tls, char *error_text, size_t error_text_size);
void stand_by_stop(struct stand_by *stand_by);

#endif
