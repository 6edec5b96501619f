/* The watches of the benchmark folder_load. A folder is a group of keys with a common prefix. The
 * native API has a stream of server-sent events for each folder. With gRPC, all folders of a
 * connection share one stream, as in etcd's client. The program exits with 1 if a stream ends or
 * has a wrong event. */
#ifndef TIERKV_BENCH_COMPARE_FOLDER_WATCH_H
#define TIERKV_BENCH_COMPARE_FOLDER_WATCH_H

#include "compare/folder_data.h"

#define FOLDER_WATCHES_MAX 16 /* Watches on one connection */

/* Watches `each` folders on every connection from 1 to `connections`. Returns when the server has
 * confirmed all watches. */
void folder_watch_open(size_t connections, size_t each, size_t n_folders, bool grpc);

/* Starts to measure the delay of events. Only writes that begin after this call count. */
void folder_watch_measure(void);

/* Waits for the events of all writes. Prints their delay, and how many are missing. Call it after
 * all writes have been acknowledged. */
void folder_watch_report(const struct folder *folders);

#endif
