/* No mix of heavy requests gets a node killed in a container of memory-bytes, with few loops or with many. The
 * requests keep within the documented limits, and come through all three APIs. */
#include "lib/test.h"

#include "lib/cluster.h"
#include "lib/grpc.h"
#include "lib/http.h"
#include "lib/memory_group.h"
#include "lib/memory_peak.h"
#include "lib/port.h"
#include "lib/protobuf.h"
#include "lib/random.h"
#include "lib/wait.h"
#include "lib/wire.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#define LIMIT_BYTES   (256ull << 20)
#define VALUE_BYTES   1000000
#define LISTED        24    /* Values below l/ */
#define STORED        70    /* Below s/. With the others they fill the hot tier */
#define DOOMED        12    /* Below d/ */
#define TINY          32000 /* Keys below t/ */
#define INSTANCES     100
#define CLIENTS       80
#define REQUESTS_EACH 2
#define WAITERS       2000
#define IDLERS        120
#define CALLS         40

static struct {
    const char *address;
    char etcd_address[32];
    uint64_t seed;
    char value[VALUE_BYTES];
    char *large_put, *many_values, *many_gets; /* Bodies */
} load;

/* ---- Data ---- */

static void expect_written(struct http_request request)
{
    request.address = load.address;
    WAIT_UNTIL(http_status(request) == 200);
}

static void values_store(char folder, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        char path[32];
        snprintf(path, sizeof(path), "/key/%c/%u", folder, i);
        expect_written((struct http_request){
            .method = "PUT", .path = path, .body = load.value, .body_len = VALUE_BYTES});
    }
}

/* A list of `n` numbers, each between `before` and `after`. The caller frees it. */
static char *body_make(const char *begin, const char *before, unsigned first, unsigned n,
                       const char *after, const char *end)
{
    char *body;
    size_t size;
    FILE *file = open_memstream(&body, &size);

    fputs(begin, file);
    for (unsigned i = 0; i < n; i++) {
        fprintf(file, "%s%s%u%s", i > 0 ? "," : "", before, first + i, after);
    }
    fputs(end, file);
    assert_int_equal(fclose(file), 0);
    return body;
}

static void data_store(void)
{
    static char tag[40000], body[sizeof(tag) + 200];

    values_store('l', LISTED);
    values_store('s', STORED);
    values_store('d', DOOMED);
    for (unsigned first = 0; first < TINY; first += 4000) {
        char *keys = body_make("{", "\"t/", first, 4000, "\":\"v\"", "}");
        expect_written((struct http_request){.method = "POST", .path = "/key", .body = keys});
        free(keys);
    }
    memset(tag, 't', sizeof(tag) - 1);
    for (unsigned i = 0; i < INSTANCES; i++) {
        snprintf(body, sizeof(body),
                 "{\"Node\":\"n%u\",\"Address\":\"10.0.0.1\",\"Service\":{\"Service\":\"web\","
                 "\"Tags\":[\"%s\"]}}",
                 i, tag);
        expect_written(
            (struct http_request){.method = "PUT", .path = "/v1/catalog/register", .body = body});
    }
}

/* ---- Clients that ask and read ---- */

static struct kind {
    const char *method, *path; /* A path that ends with a slash gets the number of a value */
    const char *query, *body;
    char *const *made_body;
    atomic_uint served, busy;
} kinds[] = {
    {"GET", "/key/s/", "", NULL, NULL, 0, 0},
    {"GET", "/key/s/", "?meta", NULL, NULL, 0, 0},
    {"GET", "/v1/kv/s/", "", NULL, NULL, 0, 0},
    {"PUT", "/key/s/", "", load.value, NULL, 0, 0},
    {"PUT", "/v1/kv/s/", "", load.value, NULL, 0, 0},
    {"POST", "/v3/kv/put", "", NULL, &load.large_put, 0, 0},
    {"POST", "/v3/kv/range", "", NULL, &load.many_values, 0, 0},
    {"GET", "/v1/health/service/web", "", NULL, NULL, 0, 0},
    {"GET", "/watch", "?prefix=l/&after=1", NULL, NULL, 0, 0},
    {"GET", "/key", "?prefix=s/", NULL, NULL, 0, 0},
    {"GET", "/v1/kv/l", "/?recurse", NULL, NULL, 0, 0},
    {"POST", "/v3/kv/range", "", "{\"key\":\"bC8x\",\"range_end\":\"bC8y\"}", NULL, 0, 0},
    {"POST", "/txn", "", NULL, &load.many_gets, 0, 0},
};
#define N_KINDS (sizeof(kinds) / sizeof(kinds[0]))

/* Whether a request is served, or refused because it has waited too long, depends on the machine. */
static void *client_run(void *argument)
{
    struct random random;

    random_init(&random, load.seed + (uintptr_t)argument);
    for (unsigned i = 0; i < REQUESTS_EACH; i++) {
        struct kind *kind = &kinds[random_below(&random, N_KINDS)];
        char path[64], number[16] = "";
        if (kind->path[strlen(kind->path) - 1] == '/') {
            snprintf(number, sizeof(number), "%u", (unsigned)random_below(&random, STORED));
        }
        snprintf(path, sizeof(path), "%s%s%s", kind->path, number, kind->query);
        const long status = http_status(
            (struct http_request){.method = kind->method,
                                  .address = load.address,
                                  .path = path,
                                  .body = kind->made_body != NULL ? *kind->made_body : kind->body,
                                  .body_len = kind->body == load.value ? VALUE_BYTES : 0,
                                  .version = random_below(&random, 2) == 0 ? HTTP_1_1 : HTTP_2});
        atomic_fetch_add(status == 200 ? &kind->served : &kind->busy, 1);
    }
    return NULL;
}

/* Large puts, ranges and watches on one connection of gRPC. Returns how many calls were served. */
static unsigned calls_run(void)
{
    /* The key g, and the length of the value */
    static const char head[] = {0x0a, 1, 'g', 0x12, (char)0xc0, (char)0x84, 0x3d};
    static char put[sizeof(head) + VALUE_BYTES];
    struct grpc_client *client = grpc_client_open(load.etcd_address);
    struct grpc_client_call *calls[CALLS];
    struct protobuf range = {0};
    unsigned served = 0;

    memcpy(put, head, sizeof(head));
    memcpy(put + sizeof(head), load.value, VALUE_BYTES);
    protobuf_add_bytes(&range, 1, "l/2", 3);
    protobuf_add_bytes(&range, 2, "l/3", 3);
    for (size_t i = 0; i < CALLS; i++) {
        const bool puts = i % 4 != 0;
        calls[i] = grpc_client_begin(
            client, puts ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range", NULL);
        grpc_client_send(calls[i], puts ? put : range.bytes, puts ? sizeof(put) : range.n, true);
    }
    for (size_t i = 0; i < CALLS; i++) {
        served += grpc_client_wait(calls[i]).code == 0;
    }
    grpc_client_close(client);
    return served;
}

/* ---- Clients that ask and do not read ---- */

static int request_leave_open(const char *method, const char *path, const char *body)
{
    char text[512];
    const int fd = wire_connect(load.address);
    const int n = snprintf(text, sizeof(text),
                           "%s %s HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/event-stream\r\n"
                           "Content-Length: %zu\r\n\r\n%s",
                           method, path, strlen(body), body);

    (void)wire_write(fd, text, (size_t)n);
    return fd;
}

static int idler_open(struct random *random)
{
    char path[32];

    switch (random_below(random, 5)) {
    case 0: /* d/ */
        return request_leave_open(
            "POST", "/v3/watch",
            "{\"create_request\":{\"key\":\"ZC8=\",\"range_end\":\"ZDA=\",\"prev_kv\":true}}");
    case 1:
        return request_leave_open("GET", "/watch?prefix=t/", "");
    case 2:
        return request_leave_open("GET", "/watch?prefix=s/", "");
    case 3:
        return request_leave_open("GET", "/v1/health/service/web", "");
    default:
        snprintf(path, sizeof(path), "/key/s/%u", (unsigned)random_below(random, STORED));
        return request_leave_open("GET", path, "");
    }
}

/* ---- The mix ---- */

static void mix_run(void)
{
    static pthread_t clients[CLIENTS];
    static int open[WAITERS + IDLERS];
    struct random random;
    struct http_answer quiet;
    char blocking[64];

    http_run(&(struct http_request){.address = load.address, .path = "/v1/kv/quiet"}, &quiet);
    snprintf(blocking, sizeof(blocking), "/v1/kv/quiet?wait=5m&index=%s",
             http_header(&quiet, "x-consul-index"));
    http_free(&quiet);
    random_init(&random, load.seed);
    for (size_t i = 0; i < WAITERS + IDLERS; i++) {
        open[i] = i >= WAITERS
                      ? idler_open(&random)
                      : request_leave_open("GET", i % 2 == 0 ? "/watch?key=quiet" : blocking, "");
    }
    for (size_t i = 0; i < CLIENTS; i++) {
        assert_int_equal(pthread_create(&clients[i], NULL, client_run, (void *)(i + 1)), 0);
    }
    (void)http_status((struct http_request){
        .method = "DELETE", .address = load.address, .path = "/key?prefix=d/"});
    (void)http_status((struct http_request){
        .method = "DELETE", .address = load.address, .path = "/key?prefix=t/"});
    const unsigned calls_served = calls_run();
    for (size_t i = 0; i < CLIENTS; i++) {
        pthread_join(clients[i], NULL);
    }
    for (size_t i = 0; i < WAITERS + IDLERS; i++) {
        close(open[i]);
    }
    print_message("gRPC: %u of %u served\n", calls_served, CALLS);
}

/* On a busy machine it may take longer than request-timeout. */
static bool largest_list_is_served(void)
{
    struct http_answer answer;

    http_run(&(struct http_request){.address = load.address, .path = "/v1/kv/l/?recurse"}, &answer);
    const bool is_served = answer.status == 200;
    if (is_served) {
        assert_int_equal(answer.failure, 0);
        assert_true(answer.body_len > (size_t)LISTED * VALUE_BYTES / 3 * 4);
    } else {
        print_message("the list got %ld: %s\n", answer.status, answer.body);
    }
    http_free(&answer);
    return is_served;
}

static void expect_survival(const char *loops, const char *warm_bytes)
{
    char etcd_listen[64];
    struct rlimit files;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur < 2 * WAITERS ||
        !memory_group_open(LIMIT_BYTES)) {
        print_message("this test needs a control group for memory, and %d open files\n",
                      2 * WAITERS);
        skip();
    }
    snprintf(load.etcd_address, sizeof(load.etcd_address), "127.0.0.1:%u", port_free());
    snprintf(etcd_listen, sizeof(etcd_listen), "--etcd-listen=%s", load.etcd_address);
    struct cluster *cluster = cluster_new(
        1, (const char *const[]){loops, warm_bytes, etcd_listen, "--memory-bytes=256MiB", NULL});
    memory_group_enter();
    cluster_node_start(cluster, 0);
    memory_group_leave();
    cluster_node_wait_ready(cluster, 0);
    load.address = cluster_address(cluster, 0);
    data_store();

    memory_peak_begin(cluster_node_pid(cluster, 0));
    mix_run();
    const uint64_t peak_bytes = memory_peak_end();

    unsigned served = 0;
    for (size_t i = 0; i < N_KINDS; i++) {
        print_message("%s %s%s: %u served, %u not\n", kinds[i].method, kinds[i].path,
                      kinds[i].query, kinds[i].served, kinds[i].busy);
        served += atomic_exchange(&kinds[i].served, 0);
        kinds[i].busy = 0;
    }
    assert_int_equal(memory_group_killed(), 0);
    /* An eighth of memory-bytes stays free for the kernel and the page cache. */
    assert_in_range(peak_bytes, 1, LIMIT_BYTES / 8 * 7);
    assert_true(served > 0);
    /* All memory comes back, and is then enough for the largest list. */
    WAIT_UNTIL(http_metric(load.address, "tierkv_watch_waiting") == 0 &&
               http_metric(load.address, "tierkv_buffers_bytes") < (4u << 20));
    WAIT_UNTIL(largest_list_is_served());
    cluster_stop(cluster);
}

static int load_make(void **state)
{
    static char encoded[VALUE_BYTES / 3 * 4 / 4 * 4 + 1];

    load.seed = random_seed();
    random_text(load.seed, load.value, VALUE_BYTES);
    memset(encoded, 'Q', sizeof(encoded) - 1);
    assert_true(asprintf(&load.large_put, "{\"key\":\"Yg==\",\"value\":\"%s\"}", encoded) > 0);
    /* A small request with a large tree */
    load.many_values = body_make("{\"key\":\"Yw==\",\"unknown\":[", "{\"a\":", 0, 30000, "}", "]}");
    load.many_gets = body_make("{\"then\":[", "{\"get\":\"s/", 0, 10, "\"}", "]}");
    return 0;
}

static int load_free(void **state)
{
    free(load.large_put);
    free(load.many_values);
    free(load.many_gets);
    return 0;
}

TEST_GROUP(load_make, load_free)

static int tear_down(void **state)
{
    const int result = cluster_teardown(state);

    memory_group_close();
    return result;
}

TEST_WITH(no_mix_gets_a_node_with_2_loops_killed, NULL, tear_down)
{
    expect_survival("--http-loops=2", "--warm-bytes=1GiB");
}

/* Most of its values are cold. */
TEST_WITH(no_mix_gets_a_node_with_16_loops_killed, NULL, tear_down)
{
    expect_survival("--http-loops=16", "--warm-bytes=8MiB");
}
