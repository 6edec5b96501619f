/* The watches of the benchmark folder_load. A folder is a group of keys with a common prefix. The
 * native API has a stream of server-sent events for each folder. With gRPC, all folders of a
 * connection share one stream, as in etcd's client. The program exits with 1 if a stream ends or
 * has a wrong event. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_FOLDER_WATCH_H
#define TIERKV_BENCH_SUITE_COMPARE_FOLDER_WATCH_H

#include "suite/compare/folder_data.h"

#define FOLDER_WATCHES_MAX 16 /* Watches on one connection */

/* Prepares `each` watches for every client. Clients are numbered from 0, and client i has
 * connection i + 1. `confirmed` may be NULL; it runs when the server has confirmed all watches of
 * a client. */
void folder_watch_open(size_t n_clients, size_t each, size_t n_folders, bool grpc,
                       void (*confirmed)(size_t client));

/* Returns the folder of a client's watch number `i`. */
size_t folder_watch_folder(size_t client, size_t i);

/* Queues the requests for a client's watches. */
void folder_watch_begin(size_t client);

/* Runs the event loop until the server has confirmed all watches that were begun. */
void folder_watch_await(void);

/* Starts to measure the delay of events. Only writes that begin after this call count. */
void folder_watch_measure(void);

/* Waits for the events of all writes. Prints their delay, and how many are missing. Call it after
 * all writes have been acknowledged. */
void folder_watch_report(const struct folder *folders);

#endif
