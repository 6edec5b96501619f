/* Large lists of a real node leave with gzip, in all three APIs. */
#include "lib/expect.h"

#include <string.h>
#include <zlib.h>

#define ACCEPTS "Accept-Encoding: gzip"

static struct cluster *cluster;

/* big/ needs several slices, and one of its values alone needs three. */
static int set_up(void **state)
{
    static char value[400000];

    cluster = cluster_new(1, NULL);
    cluster_node_run(cluster, 0);
    cluster_wait_leader(cluster);
    for (size_t i = 0; i < sizeof(value) - 1; i++) {
        value[i] = (char)('a' + (i / 7 + i / 1001) % 26);
    }
    for (size_t i = 0; i < 6; i++) {
        expect(NODE(cluster, 0, .body = value + i, .body_len = i == 3 ? 390000 : 50000),
               "PUT /key/big/%zu", 200, "", i);
    }
    expect(NODE(cluster, 0, .body = value, .body_len = 5000), "PUT /key/medium/a", 200, "");
    expect(NODE(cluster, 0), "PUT /key/small/a 1", 200, "");
    return 0;
}

static bool is_gzip(void)
{
    const char *coding = http_header(&answer, "content-encoding");

    return coding != NULL && strcmp(coding, "gzip") == 0;
}

static bool varies(void)
{
    return strstr(answer.headers, "vary: accept-encoding") != NULL;
}

/* zlib checks the checksum and the length, too. */
static void assert_inflates_to(const char *plain, size_t n)
{
    char *out = malloc(n + 1);
    z_stream stream = {.next_in = (Bytef *)answer.body,
                       .avail_in = (uInt)answer.body_len,
                       .next_out = (Bytef *)out,
                       .avail_out = (uInt)n + 1};

    assert_true(is_gzip() && varies());
    assert_true(answer.body_len < n / 2);
    assert_int_equal(inflateInit2(&stream, 16 + MAX_WBITS), Z_OK);
    assert_int_equal(inflate(&stream, Z_FINISH), Z_STREAM_END);
    assert_int_equal(stream.avail_in, 0);
    assert_int_equal(stream.total_out, n);
    assert_memory_equal(out, plain, n);
    inflateEnd(&stream);
    free(out);
}

TEST_GROUP(set_up, cluster_teardown)

TEST(a_list_is_the_same_with_and_without_gzip)
{
    static const char *const requests[] = {
        "GET /key?prefix=big/",
        "GET /key?prefix=big/&limit=2",
        "GET /key?prefix=medium/",
        "GET /v1/kv/big/?recurse",
        "POST /v3/kv/range {\"key\":\"YmlnLw==\",\"range_end\":\"YmlnMA==\"}",
    };

    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        expect(NODE(cluster, 0), "%s", 200, "", requests[i]);
        assert_true(!is_gzip() && varies());
        char *plain = strdup(answer.body);
        for (int j = 0; j < 4; j++) { /* The later ones find it compressed */
            expect(NODE(cluster, 0, .version = j % 2 ? HTTP_2 : HTTP_1_1, .headers = {ACCEPTS}),
                   "%s", 200, "", requests[i]);
            assert_inflates_to(plain, strlen(plain));
        }
        free(plain);
    }
}

TEST(weights_decide)
{
    static const struct {
        const char *value;
        bool is_gzip;
    } cases[] = {
        {"br, GZIP;q=0.1", true}, {"*", true},
        {"gzip;q=0", false},      {"*, gzip; q=0.000", false},
        {"br, deflate", false},   {"gzip;q=0.5, identity", false},
        {"*;q=0", false},         {"identity;q=0.5, gzip", true},
        {"x-gzip", true},         {"*, X-Gzip;q=0", false},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect(NODE(cluster, 0), "GET /key?prefix=medium/\nAccept-Encoding: %s", 200, "",
               cases[i].value);
        assert_int_equal(is_gzip(), cases[i].is_gzip);
    }
}

TEST(head_tells_what_get_would_send_unless_that_needs_values)
{
    expect(NODE(cluster, 0, .headers = {ACCEPTS}), "HEAD /key?prefix=big/", 200, "");
    assert_null(http_header(&answer, "content-length"));

    for (int i = 0; i < 6; i++) {
        expect(NODE(cluster, 0), "PUT /key/long/%01000d 1", 200, "", i);
    }
    expect(NODE(cluster, 0, .headers = {ACCEPTS}), "GET /key?prefix=long/&values=false", 200, "");
    const size_t n = answer.body_len;
    expect(NODE(cluster, 0, .headers = {ACCEPTS}), "HEAD /key?prefix=long/&values=false", 200, "");
    assert_true(is_gzip());
    assert_int_equal(strtoull(http_header(&answer, "content-length"), NULL, 10), n);
}

TEST(small_lists_and_values_with_an_etag_stay_plain)
{
    char etag[64];

    expect(NODE(cluster, 0, .headers = {ACCEPTS}), "GET /key?prefix=small/", 200, "~small/a");
    expect(NODE(cluster, 0, .headers = {ACCEPTS}), "GET /key/big/0", 200, "~aaabbb");
    snprintf(etag, sizeof(etag), "If-None-Match: %s", http_header(&answer, "etag"));
    expect(NODE(cluster, 0, .headers = {ACCEPTS, etag}), "GET /key/big/0", 304, "");
    assert_false(is_gzip());
}

TEST(sessions_and_tokens_stay_plain)
{
    for (int i = 0; i < 30; i++) {
        expect(NODE(cluster, 0), "PUT /v1/session/create {'Name':'%0100d'}", 200, "", i);
    }
    expect(NODE(cluster, 0, .headers = {ACCEPTS}), "GET /v1/session/list", 200, "~'ID'");
    assert_true(answer.body_len > 4096);
    expect(NODE(cluster, 0), "PUT /users/ann {}", 200, "");
    expect(NODE(cluster, 0, .headers = {ACCEPTS}), "POST /users/ann/tokens {}", 200, "~'token'");
}
