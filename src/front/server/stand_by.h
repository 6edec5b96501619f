/* A placeholder server for the time in which a node checks or rebuilds its state. It answers /livez
 * with 200, and all other requests with 503 and the reason. Call these functions on the main
 * thread. */
#ifndef TIERKV_FRONT_SERVER_STAND_BY_H
#define TIERKV_FRONT_SERVER_STAND_BY_H

#include "front/server/metrics_port.h"

/* The placeholder server. A struct of all zeros is a server that is not running. */
struct stand_by {
    struct metrics_port *clients, *metrics;
    /* Writes why the node is unavailable, as one word, a colon and a sentence. May be called on any
     * thread. */
    void (*describe)(void *context, char *ret_reason, size_t size);
    void *context;
};

/* Starts the placeholder server; `describe` must be set. Borrows `tls`, which the real server must
 * not use afterwards. `metrics_listen` may be empty. Returns 0, or -1 with error_text. Call
 * stand_by_stop() in either case. */
int stand_by_start(struct stand_by *stand_by, const char *listen, const char *metrics_listen,
                   struct tls *tls, char *error_text, size_t error_text_size);
void stand_by_stop(struct stand_by *stand_by);

#endif
