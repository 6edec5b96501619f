/* The HTTP/2 connections of a load generator, numbered from 0, and their event loop. The loop
 * processes only connections that have input or output, because the generator shares its cores with
 * the servers under test. Any failure exits with status 1. Single-threaded. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_CROWD_CONNECTIONS_H
#define TIERKV_BENCH_SUITE_COMPARE_CROWD_CONNECTIONS_H

#include "tierbench/replay/h2_client.h"

#define CROWD_TURN_NS UINT64_C(1000000)

[[noreturn]] void crowd_fail(const char *what);

/* Allocates zeroed memory like calloc(), but exits on failure. */
void *crowd_allocate(size_t n, size_t bytes);

/* Prepares `n` connections to `address`, but opens none. All requests will carry `token`, unless it
 * is empty. Both strings are borrowed. */
void crowd_open(const char *address, size_t n, bool tls, const char *token);

/* Opens a connection, and only begins its TLS handshake: crowd_turn() continues it. Requests may be
 * queued at once. */
void crowd_connect(size_t connection);

/* Runs the event loop until all handshakes are complete. Exits after 30 s. */
void crowd_await_handshakes(void);

/* Queues a request on a connection. The next crowd_turn() sends it. */
void crowd_submit(size_t connection, struct h2_request *request);

/* Runs the event loop once, to send and receive. If nothing has arrived, waits for at most
 * `wait_ns`, which must be less than a second. */
void crowd_turn(uint64_t wait_ns);

/* Whether less than the timeout of 30 s has passed since `began_ns`. */
bool crowd_is_patient(uint64_t began_ns);

/* Runs the event loop until the callbacks have counted `*pending` down to 0. Exits after 30 s. */
void crowd_await(const size_t *pending);

#endif
