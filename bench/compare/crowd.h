/* The HTTP/2 connections of folder_load, numbered from 0. A turn works only on those that have something to do,
 * since the load shares its cores with the servers. Each failure ends the program with 1. Single-threaded. */
#ifndef TIERKV_BENCH_COMPARE_CROWD_H
#define TIERKV_BENCH_COMPARE_CROWD_H

#include "tierbench/replay/h2_client.h"

#define CROWD_TURN_NS UINT64_C(1000000)

void crowd_fail(const char *what) __attribute__((noreturn));

/* Returns zeroed memory. */
void *crowd_allocate(size_t n, size_t bytes);

/* All requests carry `token`, unless it is empty. It is borrowed. */
void crowd_open(const char *address, size_t n, bool tls, const char *token);

/* The next turn sends the request. */
void crowd_submit(size_t connection, struct h2_request *request);

/* Sends and receives. If nothing has arrived, it waits for `wait_ns` at most, which is less than a second. */
void crowd_turn(uint64_t wait_ns);

/* Whether less than 30 s have passed. */
bool crowd_is_patient(uint64_t began_ns);

/* Takes turns until the callbacks have counted `*pending` down to 0. */
void crowd_await(const size_t *pending);

#endif
