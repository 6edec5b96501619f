/* Opens and verifies watches for the load generator in folder_load.c. Each HTTP/2 stream watches
 * one or more "folders": groups of keys with a common prefix. A stream counts its events and adds
 * up the timestamps in their values. Count and sum must match the writes to the stream's folders.
 */
#include "suite/compare/folder_watch.h"

#include "suite/compare/crowd_connections.h"
#include "tierbench/base/clock.h"
#include "tierbench/base/latency.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct stream {
    struct h2_request request;
    /* The request's URL path, or its gRPC messages. */
    char asked[FOLDER_WATCHES_MAX * FOLDER_RANGE_BYTES];
    char *input; /* The start of a message whose end has not arrived */
    size_t input_bytes;
    uint64_t messages, events, stamps_sum;
};

static struct {
    struct stream *streams;
    size_t n_streams, n_folders;
    size_t streams_each;    /* Streams of one client */
    size_t folders_each;    /* Folders of one stream */
    size_t *unconfirmed_of; /* Watches that await their confirmation, indexed by client */
    size_t unconfirmed;     /* The sum of `unconfirmed_of` */
    bool grpc;
    void (*confirmed)(size_t client);
    uint64_t measured_ns;
    struct latency delay;
} watch;

static size_t folder_of(size_t stream, size_t i)
{
    return (stream * watch.folders_each + i) % watch.n_folders;
}

/* Returns the size of the first message; 0 if it is not complete. */
static size_t message_bytes(const struct stream *stream)
{
    uint32_t length;

    if (!stream->request.grpc) {
        const char *end = memmem(stream->input, stream->input_bytes, "\n\n", 2);
        return end != NULL ? (size_t)(end + 2 - stream->input) : 0;
    }
    if (stream->input_bytes < 5) {
        return 0;
    }
    memcpy(&length, stream->input + 1, sizeof(length));
    const size_t n = 5 + (size_t)ntohl(length);
    return n <= stream->input_bytes ? n : 0;
}

static void confirmation_take(const struct stream *stream)
{
    const size_t client = (size_t)(stream - watch.streams) / watch.streams_each;

    watch.unconfirmed--;
    watch.unconfirmed_of[client]--;
    if (watch.unconfirmed_of[client] == 0 && watch.confirmed != NULL) {
        watch.confirmed(client);
    }
}

static void message_take(struct stream *stream, const char *at, const char *end)
{
    if (stream->messages++ < watch.folders_each) {
        /* The first message for each folder confirms its watch: etcd's "created", or TierKV's first
         * "progress". */
        confirmation_take(stream);
    }
    while ((at = memmem(at, (size_t)(end - at), FOLDER_ROOT, strlen(FOLDER_ROOT))) != NULL) {
        const uint64_t stamp = folder_stamp(at++, end, false);
        stream->events++;
        stream->stamps_sum += stamp;
        if (stamp * 1000 >= watch.measured_ns) {
            latency_add(&watch.delay, clock_now_ns() - stamp * 1000);
        }
    }
}

static void on_received(struct h2_request *request, const void *bytes, size_t n)
{
    struct stream *stream = request->owner;
    char *input = realloc(stream->input, stream->input_bytes + n + 1);

    if (input == NULL) {
        crowd_fail("out of memory");
    }
    memcpy(input + stream->input_bytes, bytes, n);
    stream->input = input;
    stream->input_bytes += n;
    while ((n = message_bytes(stream)) > 0) {
        message_take(stream, input, input + n);
        stream->input_bytes -= n;
        memmove(input, input + n, stream->input_bytes);
    }
}

static void on_ended(struct h2_request *request)
{
    crowd_fail(request->status == 200 ? "a watch has ended" : "a watch was refused");
}

void folder_watch_open(size_t n_clients, size_t each, size_t n_folders, bool grpc,
                       void (*confirmed)(size_t client))
{
    watch.n_folders = n_folders;
    watch.grpc = grpc;
    watch.confirmed = confirmed;
    watch.folders_each = grpc ? each : 1;
    watch.streams_each = grpc ? 1 : each;
    watch.n_streams = n_clients * watch.streams_each;
    watch.streams = crowd_allocate(watch.n_streams, sizeof(*watch.streams));
    watch.unconfirmed_of = crowd_allocate(n_clients, sizeof(*watch.unconfirmed_of));
    watch.measured_ns = UINT64_MAX;
}

size_t folder_watch_folder(size_t client, size_t i)
{
    return folder_of(client * watch.streams_each, i);
}

void folder_watch_begin(size_t client)
{
    const bool grpc = watch.grpc;

    watch.unconfirmed_of[client] = watch.streams_each * watch.folders_each;
    watch.unconfirmed += watch.unconfirmed_of[client];
    for (size_t i = client * watch.streams_each; i < (client + 1) * watch.streams_each; i++) {
        struct stream *stream = &watch.streams[i];
        size_t n = 0;
        snprintf(stream->asked, sizeof(stream->asked), "/watch?prefix=" FOLDER_PREFIX,
                 folder_of(i, 0));
        for (size_t j = 0; grpc && j < watch.folders_each; j++) {
            n += folder_range(folder_of(i, j), true, stream->asked + n);
        }
        stream->request =
            (struct h2_request){.method = grpc ? "POST" : "GET",
                                .path = grpc ? "/etcdserverpb.Watch/Watch" : stream->asked,
                                .body = stream->asked,
                                .body_bytes = n,
                                .grpc = grpc,
                                .received = on_received,
                                .done = on_ended,
                                .owner = stream};
        crowd_submit(1 + client, &stream->request);
    }
}

void folder_watch_await(void)
{
    crowd_await(&watch.unconfirmed);
}

void folder_watch_measure(void)
{
    watch.measured_ns = clock_now_ns();
}

void folder_watch_report(const struct folder *folders)
{
    const uint64_t began_ns = clock_now_ns();
    uint64_t missed = 0;

    for (size_t i = 0; i < watch.n_streams; i++) {
        const struct stream *stream = &watch.streams[i];
        uint64_t writes = 0, stamps_sum = 0;
        for (size_t j = 0; j < watch.folders_each; j++) {
            writes += folders[folder_of(i, j)].writes;
            stamps_sum += folders[folder_of(i, j)].stamps_sum;
        }
        while (stream->events < writes && crowd_is_patient(began_ns)) {
            crowd_turn(CROWD_TURN_NS);
        }
        if (stream->events >= writes && stream->stamps_sum != stamps_sum) {
            crowd_fail("a watch has a wrong event");
        }
        missed += writes - stream->events;
    }
    printf("events %" PRIu64 "\nmissed %" PRIu64 "\n", watch.delay.count, missed);
    printf("delay_p50_ms %.2f\n", latency_quantile_us(&watch.delay, 0.5) / 1000);
    printf("delay_p99_ms %.2f\n", latency_quantile_us(&watch.delay, 0.99) / 1000);
}
