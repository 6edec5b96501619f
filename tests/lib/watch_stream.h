/* A stream of etcd's watches, by gRPC or by WebSocket, so that one test runs on both. */
#ifndef TIERKV_TESTS_WATCH_STREAM_H
#define TIERKV_TESTS_WATCH_STREAM_H

#include "lib/grpc.h"

#define WATCH_PATH "/etcdserverpb.Watch/Watch"

struct watch_stream {
    struct grpc_client_call *call; /* NULL: a WebSocket */
    int fd;
    uint64_t revision; /* In the last header */
    char answer[4096];
};

struct watch_wish {
    const char *key, *end; /* end NULL: one key */
    uint64_t start, id;
    bool progress_notify, prev_kv, fragment, no_puts;
};

void watch_stream_create(struct watch_stream *stream, struct watch_wish wish);
void watch_stream_cancel(struct watch_stream *stream, uint64_t id);
void watch_stream_progress(struct watch_stream *stream);
/* The next answer in short: "ID:", then " created", " canceled", " compacted", " fragment", " (REASON)", and for
 * each event " KEY=VALUE" or " -KEY", with "<VALUE" for the version before. Values are cut off after 8 bytes. */
const char *watch_stream_next(struct watch_stream *stream);

#endif
