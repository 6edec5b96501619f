/* Many connections of one thread. They send valid requests, but take responses slowly, or not at all, and leave at
 * any moment. */
#ifndef TIERKV_TESTS_VALID_REQUESTS_CLIENTS_H
#define TIERKV_TESTS_VALID_REQUESTS_CLIENTS_H

#include "generators.h"

struct target {
    const char *http, *etcd; /* The addresses of a node; borrowed until clients_close() */
    const char *token;       /* NULL: none */
};

/* Makes a request, and sends it by one of its protocols. A client that `waits` takes the whole response. Returns its
 * status, if it comes soon; else 0. Codes of gRPC count as 200, 400 or 409. */
int clients_send(const struct generator *generator, struct target target, bool waits);
/* Fails the test unless all clients that wait get their responses, or are disconnected. */
void clients_expect_responses(void);
/* Some connection sends another message, resets a stream, stops or resumes reading, or closes. */
void clients_stir(void);
/* Reads and writes. Waits at most this long for something to do. */
void clients_turn(int timeout_ms);
void clients_close(void);
/* Prints what the clients did last. */
void clients_print(void);

#endif
