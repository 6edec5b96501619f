/* RangeStream: its chunks add up to the response of Range, at one revision, in little memory. */
#include "lib/etcd_ask.h"
#include "lib/expect.h"
#include "lib/gateway.h"
#include "lib/port.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SMALL_KEYS  12000 /* More than one chunk has */
#define BATCH_KEYS  2000
#define LARGE_KEYS  36 /* Together more than buffers-bytes-max */
#define VALUE_BYTES 1000000

#define SMALL  "'key#1': <s/>, 'range_end#2': <s0>"
#define LARGE  "'key#1': <l/>, 'range_end#2': <l0>"
#define STREAM RPC "KV/RangeStream"

enum { HEADER = 1, KVS = 2, MORE = 3, COUNT = 4 };
enum { REVISION = 3 };
enum { KEY = 1, VALUE = 5 };
enum { INVALID = 3, EXHAUSTED = 8, OUT_OF_RANGE = 11 };

static struct cluster *cluster;
static char address[32];
static struct grpc_client *client;

static void small_keys_put(int first)
{
    char *text;
    size_t n;
    FILE *out = open_memstream(&text, &n);

    fputs("{'success': [", out);
    for (int i = first; i < first + BATCH_KEYS; i++) {
        fprintf(out, "%s{'request_put': {'key': <s/%05d>, 'value': <%d>}}", i > first ? "," : "", i,
                i % 7);
    }
    fputs("]}", out);
    fclose(out);
    char *body = gateway_body(text, 0);
    expect(AT(address, .body = body), "POST /v3/kv/txn", 200, "");
    free(body);
    free(text);
}

static void large_keys_put(void)
{
    static char value[VALUE_BYTES + 1];

    memset(value, 'v', VALUE_BYTES);
    for (int i = 0; i < LARGE_KEYS; i++) {
        expect(AT(address, .body = value), "PUT /key/l/%02d", 200, "", i);
    }
}

static int node_start(void **state)
{
    char listen[64];

    snprintf(address, sizeof(address), "127.0.0.1:%u", port_free());
    snprintf(listen, sizeof(listen), "--etcd-listen=%s", address);
    cluster = cluster_start(
        1, (const char *const[]){listen, "--memory-bytes=2GiB", "--buffers-bytes-max=24MiB", NULL});
    cluster_wait_leader(cluster);
    for (int i = 0; i < SMALL_KEYS; i += BATCH_KEYS) {
        small_keys_put(i);
    }
    large_keys_put();
    client = grpc_client_open(address);
    return 0;
}

static int node_stop(void **state)
{
    grpc_client_close(client);
    return cluster_teardown(state);
}

TEST_GROUP(node_start, node_stop)

/* Waits for the RangeResponse in the next message. Returns false if the stream has ended. */
static bool chunk_next(struct grpc_client_call *call, struct field *ret_chunk)
{
    struct field message = {0};

    if (!grpc_client_next(call, &message.bytes, &message.n)) {
        return false;
    }
    *ret_chunk = protobuf_field(message, 1, 0);
    return true;
}

static void expect_same(struct field a, struct field b)
{
    assert_int_equal(a.n, b.n);
    assert_true(a.n == 0 || memcmp(a.bytes, b.bytes, a.n) == 0);
}

/* A field that is a short message begins with its tag and its length, of one byte each. */
#define SHORT_HEAD_BYTES 2

/* Compares the stream with Range, byte by byte. Range sends the header before the keys, and the
 * stream sends it behind them. */
static void expect_like_range(const char *body, size_t chunks_min)
{
    const struct protobuf request = etcd_ask_protobuf(body);
    struct grpc_result range = grpc_client_unary(client, RPC "KV/Range", request.bytes, request.n);
    assert_int_equal(range.code, 0);
    const struct field whole = {range.bytes, range.n, 0};
    const struct field header = protobuf_field(whole, HEADER, 0);
    struct grpc_client_call *call = etcd_ask_begin(client, NULL, STREAM, body, true);
    size_t at = SHORT_HEAD_BYTES + header.n;
    size_t n_chunks = 0;
    bool has_header = false;

    for (struct field chunk; chunk_next(call, &chunk); n_chunks++) {
        const struct field own = protobuf_field(chunk, HEADER, 0);
        assert_false(has_header);
        has_header = own.n > 0;
        const size_t keys_bytes =
            has_header ? (size_t)(own.bytes - chunk.bytes) - SHORT_HEAD_BYTES : chunk.n;
        assert_true(at + keys_bytes <= whole.n);
        expect_same((struct field){chunk.bytes, keys_bytes, 0},
                    (struct field){whole.bytes + at, keys_bytes, 0});
        at += keys_bytes;
        if (has_header) {
            const char *end = own.bytes + own.n;
            expect_same(own, header);
            expect_same((struct field){end, (size_t)(chunk.bytes + chunk.n - end), 0},
                        (struct field){whole.bytes + at, whole.n - at, 0});
        }
    }
    assert_int_equal(grpc_client_wait(call).code, 0);
    assert_true(has_header);
    assert_true(n_chunks >= chunks_min);
    free(range.bytes);
}

TEST(the_chunks_add_up_to_the_response_of_range)
{
    expect_like_range("{" SMALL "}", 2);
    expect_like_range("{" SMALL "}", 2); /* From the cache */
    expect_like_range("{" SMALL ", 'serializable#7': true, 'keys_only#8': true}", 2);
    expect_like_range("{" SMALL ", 'limit#3': 1}", 1);
    expect_like_range("{" SMALL ", 'limit#3': 10000}", 1);
    expect_like_range("{" SMALL ", 'limit#3': 10001}", 2);
    expect_like_range("{" SMALL ", 'limit#3': 12000}", 2);
    expect_like_range("{" SMALL ", 'limit#3': 12001}", 2);
    expect_like_range("{" LARGE ", 'limit#3': 5}", 3);
    expect_like_range("{" SMALL ", 'limit#3': 3, 'count_only#9': true}", 1);
    expect_like_range("{" SMALL ", 'limit#3': 3, 'sort_order#5': 2, 'sort_target#6': 4}", 1);
    expect_like_range("{" SMALL ", 'max_mod_revision#11': 1}", 1);
    expect_like_range("{'key#1': <s/00007>}", 1);
    expect_like_range("{'key#1': <absent>}", 1);
    expect_like_range("{'key#1': <x>, 'range_end#2': <y>}", 1);
    expect_like_range("{'key#1': <y>, 'range_end#2': <x>}", 1);
}

TEST(an_earlier_revision_is_streamed_like_a_range)
{
    const unsigned long long before = gateway_revision(address);

    expect(AT(address), "DELETE /key/s/11000", 200, "");
    expect(AT(address, .body = "new"), "PUT /key/s/later", 200, "");
    expect_like_range(textf("{" SMALL ", 'revision#4': %llu}", before), 2);
    expect_like_range(textf("{" SMALL ", 'revision#4': %llu, 'limit#3': 12000}", before), 2);
    expect_like_range(textf("{" SMALL ", 'revision#4': %llu, 'limit#3': 11999}", before), 2);
}

TEST(errors_are_those_of_range)
{
    assert_int_equal(etcd_ask(address, NULL, STREAM, "{}").code, INVALID);
    assert_int_equal(etcd_ask(address, NULL, STREAM, "{" SMALL ", 'revision#4': 99999999}").code,
                     OUT_OF_RANGE);
}

TEST(a_range_beyond_the_budget_arrives_whole_and_shows_no_later_write)
{
    assert_int_equal(etcd_ask(address, NULL, RPC "KV/Range", "{" LARGE "}").code, EXHAUSTED);
    const uint64_t revision = gateway_revision(address);
    struct grpc_client_call *call = etcd_ask_begin(client, NULL, STREAM, "{" LARGE "}", true);
    uint64_t reported = 0;
    uint64_t count = 0;
    int n_keys = 0;

    for (struct field chunk; chunk_next(call, &chunk);) {
        if (n_keys == 0) {
            expect(AT(address, .body = "changed"), "PUT /key/l/35", 200, "");
            expect(AT(address, .body = "added"), "PUT /key/l/34a", 200, "");
            expect(AT(address), "DELETE /key/l/33", 200, "");
        }
        struct field kv;
        for (size_t i = 0; (kv = protobuf_field(chunk, KVS, i)).n > 0; i++) {
            expect_same(protobuf_field(kv, KEY, 0),
                        (struct field){textf("l/%02d", n_keys++), 4, 0});
            assert_int_equal(protobuf_field(kv, VALUE, 0).n, VALUE_BYTES);
        }
        reported = protobuf_field(protobuf_field(chunk, HEADER, 0), REVISION, 0).number;
        count = protobuf_field(chunk, COUNT, 0).number;
        assert_int_equal(protobuf_field(chunk, MORE, 0).number, 0);
    }
    assert_int_equal(grpc_client_wait(call).code, 0);
    assert_int_equal(n_keys, LARGE_KEYS);
    assert_int_equal(count, LARGE_KEYS);
    assert_int_equal(reported, revision);
}

TEST(a_compaction_ends_the_stream_and_a_client_may_leave_it)
{
    struct field chunk;
    struct grpc_client_call *call = etcd_ask_begin(client, NULL, STREAM, "{" LARGE "}", true);

    assert_true(chunk_next(call, &chunk));
    grpc_client_cancel(call);

    call = etcd_ask_begin(client, NULL, STREAM, "{" LARGE "}", true);
    assert_true(chunk_next(call, &chunk));
    expect(AT(address, .body = "1"), "PUT /key/other", 200, "");
    const char *compact =
        textf("{'revision#1': %llu}", (unsigned long long)gateway_revision(address));
    assert_int_equal(etcd_ask(address, NULL, RPC "KV/Compact", compact).code, 0);
    assert_int_equal(grpc_client_wait(call).code, OUT_OF_RANGE);
}
