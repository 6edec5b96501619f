/* Requests that wait, and hold much memory, are refused while other requests still have room. */
#include "lib/expect.h"
#include "lib/grpc.h"
#include "lib/port.h"
#include "lib/wire.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Each waiter holds over 32 KiB, so this many would exceed the budget. */
#define WAITERS_MAX 512
#define BUDGET      "--buffers-bytes-max=16MiB"
#define PADDING     60000
#define UPGRADE                                                                                    \
    "\nConnection: Upgrade\nUpgrade: websocket\nSec-WebSocket-Version: 13\n"                       \
    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="

static struct cluster *cluster;
static char etcd_address[32], body[2 * PADDING];
static int waiters[WAITERS_MAX];
static size_t n_waiters;

static int start(void **state)
{
    char flag[64];

    snprintf(etcd_address, sizeof(etcd_address), "127.0.0.1:%u", port_free());
    snprintf(flag, sizeof(flag), "--etcd-listen=%s", etcd_address);
    cluster = cluster_start(1, (const char *const[]){BUDGET, "--max-body-bytes=1MiB",
                                                     "--max-value-bytes=1MiB", flag, NULL});
    expect(NODE(cluster, 0), "POST /key {'app/a':1,'app/b':2}", 200, "");
    return 0;
}

static int stop(void **state)
{
    while (n_waiters > 0) {
        close(waiters[--n_waiters]);
    }
    cluster_stop(cluster);
    return 0;
}

static bool one_is_refused(void)
{
    for (size_t i = 0; i < n_waiters; i++) {
        char text[1024] = "";
        if (recv(waiters[i], text, sizeof(text) - 1, MSG_PEEK | MSG_DONTWAIT) > 0 &&
            strstr(text, "HTTP/1.1 200") == NULL) {
            if (strstr(text, "HTTP/1.1 429") == NULL) {
                fail_msg("waiter %zu got %s", i, text);
            }
            return true;
        }
    }
    return false;
}

/* Sends the request until one is refused. Large puts and lists must then still work. */
static void crowd(const char *line, const char *headers)
{
    static char value[500000];
    char head[512];
    const int n = snprintf(head, sizeof(head),
                           "%s HTTP/1.1\r\nHost: localhost\r\n%sContent-Length: %zu\r\n\r\n", line,
                           headers, strlen(body));

    while (n_waiters < WAITERS_MAX && !one_is_refused()) {
        const int fd = waiters[n_waiters++] = wire_connect(cluster_address(cluster, 0));
        assert_true(wire_write(fd, head, (size_t)n) && wire_write(fd, body, strlen(body)));
        expect(NODE(cluster, 0), "PUT /key/pace 1", 200, "");
    }
    WAIT_UNTIL(one_is_refused());
    assert_true(n_waiters > 20);
    memset(value, 'x', sizeof(value) - 1);
    expect(NODE(cluster, 0, .body = value), "PUT /key/large", 200, "");
    expect(NODE(cluster, 0), "GET /key?prefix=app/", 200, "~app/b");
}

/* The waiters leave, and their memory is returned. */
static void crowd_leave(void)
{
    while (n_waiters > 0) {
        close(waiters[--n_waiters]);
    }
    WAIT_UNTIL(http_metric(cluster_address(cluster, 0), "tierkv_buffers_bytes") < 2 << 20);
    expect(NODE(cluster, 0), "GET /watch?key=a&wait=0s", 200, "");
}

static void body_pad(const char *before, const char *after)
{
    char *padding = stpcpy(body, before);

    memset(padding, 'A', PADDING);
    strcpy(padding + PADDING, after);
}

static int grpc_stream_code(const char *path)
{
    struct grpc_client *client = grpc_client_open(etcd_address);
    struct grpc_client_call *call = grpc_client_begin(client, path, NULL);

    grpc_client_send(call, "", 0, true);
    const int code = grpc_client_wait(call).code;
    grpc_client_close(client);
    return code;
}

TEST_WITH(watches_of_many_prefixes_leave_room_for_locks_and_renewals, start, stop)
{
    for (int i = 0, n = 0; i < 1000; i++) {
        n += sprintf(body + n, "&prefix=tenants/%06d/", i);
    }
    crowd("POST /watch?wait=10m", "");
    crowd_leave();
    crowd("POST /watch", "Accept: text/event-stream\r\n");
    expect(NODE(cluster, 0), "POST /lock/free {'wait':'1m'}", 200, "");
    assert_int_equal(grpc_stream_code("/etcdserverpb.Lease/LeaseKeepAlive"), 0);
    crowd_leave();
}

TEST_WITH(lock_waits_and_then_all_streams_are_refused, start, stop)
{
    expect(NODE(cluster, 0), "POST /lock/busy {'ttl':'10m'}", 200, "");
    body_pad("{\"wait\":\"10m\",\"value\":\"", "\"}");
    crowd("POST /lock/busy", "");
    assert_int_equal(grpc_stream_code("/etcdserverpb.Lease/LeaseKeepAlive"), 8);
    assert_int_equal(grpc_stream_code("/etcdserverpb.Watch/Watch"), 8);
    expect(NODE(cluster, 0), "GET /v3/watch" UPGRADE, 429, "");
    expect(NODE(cluster, 0), "GET /v3/lease/keepalive" UPGRADE, 429, "");
    crowd_leave();
}

TEST_WITH(campaigns_are_refused, start, stop)
{
    expect(NODE(cluster, 0), "POST /v3/lease/grant {'ID':1,'TTL':600}", 200, "");
    expect(NODE(cluster, 0), "POST /v3/lease/grant {'ID':2,'TTL':600}", 200, "");
    expect(NODE(cluster, 0), "POST /v3/election/campaign {'name':'ZQ==','lease':1}", 200, "");
    body_pad("{\"name\":\"ZQ==\",\"lease\":2,\"value\":\"", "\"}");
    crowd("POST /v3/election/campaign", "");
    crowd_leave();
}

TEST_WITH(blocking_queries_with_a_filter_or_a_body_are_refused, start, stop)
{
    char line[256];

    expect(NODE(cluster, 0), "PUT /v1/agent/service/register {'Name':'web'}", 200, "");
    const uint64_t index = cluster_status_number(cluster, 0, "revision");
    snprintf(line, sizeof(line),
             "GET /v1/health/service/web?index=%" PRIu64
             "&filter=Node.Node+matches+%%22(?:abcd)%%7B1000%%7D%%22",
             index);
    *body = '\0';
    crowd(line, "");
    crowd_leave();
    snprintf(line, sizeof(line), "GET /v1/kv/app/?recurse&index=%" PRIu64, index);
    body_pad("", "");
    crowd(line, "");
    crowd_leave();
}
