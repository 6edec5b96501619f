/* Headers of HTTP/2 that libh2o must not handle alone, such as Expect, Host and Cache-Digest. */
#include "unit/front/server_fixture.h"

#include "lib/memory_peak.h"
#include "unit/front/frames.h"

/* A PUT over HTTP/2 that asks. `flags` WIRE_END_STREAM: though it has no body. */
static void add_asking(struct frames *frames, unsigned flags, uint32_t stream)
{
    static const char expect[] = "\0\6expect\14"
                                 "100-continue";
    unsigned char fields[WIRE_REQUEST_BYTES_MAX + sizeof(expect)];
    size_t n = fields_write(fields, "PUT", "/key/a", 0);

    memcpy(fields + n, expect, sizeof(expect) - 1);
    frames_add(frames, WIRE_HEADERS, WIRE_END_HEADERS | flags, stream, fields,
               n + sizeof(expect) - 1);
}

static void expect_fields(int fd, const void *wanted, size_t wanted_n)
{
    size_t n;
    unsigned char *fields = frame_read(fd, WIRE_HEADERS, &n);

    assert_true(n >= wanted_n);
    assert_memory_equal(fields, wanted, wanted_n);
    free(fields);
}

SERVER_TEST(a_client_of_http_2_is_told_to_go_on_and_then_gets_its_answer)
{
    struct fixture *f = start(test_state);
    struct frames frames = {0};
    int fd = raw_connect(f->address);

    raw_http2_begin(fd);
    for (uint32_t stream = 1; stream <= 3; stream += 2) {
        add_asking(&frames, 0, stream);
        frames_send(&frames, fd);
        expect_fields(fd,
                      "\x08\x03"
                      "100",
                      5);
        frames_add(&frames, WIRE_DATA, WIRE_END_STREAM, stream, "value", 5);
        frames_send(&frames, fd);
        expect_fields(fd, "\x88", 1); /* :status 200 */
    }
    close(fd);
    expect_body(f, "/key/a?raw", "value", 5);
}

SERVER_TEST(without_a_body_there_is_nothing_to_go_on_with)
{
    struct fixture *f = start(test_state);
    struct frames frames = {0};
    int fd = raw_connect(f->address);

    raw_http2_begin(fd);
    add_asking(&frames, WIRE_END_STREAM, 1);
    frames_send(&frames, fd);
    expect_fields(fd, "\x88", 1);
    close(fd);
}

/* The first fields after it was made smaller must say so. */
SERVER_TEST(a_table_of_fields_that_was_made_smaller_is_told_first)
{
    static const unsigned char no_table[6] = {0, 1, 0, 0, 0, 0};
    struct fixture *f = start(test_state);
    struct frames frames = {0};
    int fd = raw_connect(f->address);

    raw_http2_begin(fd);
    frames_add(&frames, WIRE_SETTINGS, 0, 0, no_table, sizeof(no_table));
    add_asking(&frames, 0, 1);
    frames_send(&frames, fd);
    expect_fields(fd,
                  "\x20\x20\x08\x03"
                  "100",
                  7);
    frames_add(&frames, WIRE_DATA, WIRE_END_STREAM, 1, "value", 5);
    frames_send(&frames, fd);
    expect_fields(fd, "\x88", 1);
    close(fd);
}

static uint64_t resident_bytes(void)
{
    memory_peak_begin(getpid());
    return memory_peak_end();
}

/* A PUT whose body is still to come. It repeats one long Cache-Digest, at a byte for each time. */
static void add_digests(struct frames *frames, uint32_t stream)
{
    enum { VALUE_BYTES = 4000, REPEATS = 89, NEWEST_FIELD = 0xbe };
    /* A field that enters the table, up to the first bytes of its value. */
    static const char begin[] = "\x40\x0c"
                                "cache-digest\x7f\xa1\x1e-D";
    unsigned char fields[WIRE_REQUEST_BYTES_MAX + sizeof(begin) + VALUE_BYTES + REPEATS];
    size_t n = fields_write(fields, "PUT", "/key/a", 0);

    memcpy(fields + n, begin, strlen(begin));
    n += strlen(begin);
    memset(fields + n, '_', VALUE_BYTES - strlen("-D"));
    n += VALUE_BYTES - strlen("-D");
    memset(fields + n, NEWEST_FIELD, REPEATS);
    frames_add(frames, WIRE_HEADERS, WIRE_END_HEADERS, stream, fields, n + REPEATS);
}

/* libh2o would take 16 MiB for each of these requests. */
SERVER_TEST(a_cache_digest_takes_no_more_memory_than_other_headers)
{
    struct fixture *f = start(test_state);
    struct frames frames = {0};
    int fd = raw_connect(f->address);

    raw_http2_begin(fd);
    const uint64_t before = resident_bytes();
    for (uint32_t stream = 1; stream <= 7; stream += 2) {
        add_digests(&frames, stream);
    }
    add_asking(&frames, 0, 9);
    frames_send(&frames, fd);
    expect_fields(fd,
                  "\x08\x03"
                  "100",
                  5);
    assert_in_range(resident_bytes(), 1, before + (32 << 20));
    frames_add(&frames, WIRE_DATA, WIRE_END_STREAM, 1, "value", 5);
    frames_send(&frames, fd);
    expect_fields(fd, "\x88", 1);
    close(fd);
}

/* Adds a header block of names and values, which end with NULL. */
static void add_block(struct frames *frames, unsigned flags, uint32_t stream,
                      const char *const *texts)
{
    unsigned char block[512];
    size_t n = 0;

    for (size_t i = 0; texts[i] != NULL; i++) {
        if (i % 2 == 0) {
            block[n++] = 0;
        }
        block[n++] = (unsigned char)strlen(texts[i]);
        memcpy(block + n, texts[i], strlen(texts[i]));
        n += strlen(texts[i]);
    }
    frames_add(frames, WIRE_HEADERS, WIRE_END_HEADERS | flags, stream, block, n);
}

#define PUT_WITH(...)                                                                              \
    (const char *const[])                                                                          \
    {                                                                                              \
        ":method", "PUT", ":scheme", "http", ":path", "/key/a", __VA_ARGS__, NULL                  \
    }

static void expect_text(struct frames *frames, int fd, const char *text)
{
    size_t n;

    frames_send(frames, fd);
    char *body = (char *)frame_read(fd, WIRE_DATA, &n);
    if (strstr(body, text) == NULL) {
        fail_msg("%s", body);
    }
    free(body);
}

SERVER_TEST(host_stands_for_a_missing_authority_and_may_not_contradict_it)
{
    struct frames frames = {0};
    int fd = raw_connect(start(test_state)->address);

    raw_http2_begin(fd);
    add_block(&frames, WIRE_END_STREAM, 1,
              PUT_WITH("host", "localhost", "origin", "http://localhost"));
    expect_text(&frames, fd, "revision");
    add_block(&frames, WIRE_END_STREAM, 3,
              PUT_WITH(":authority", "localhost", "host", "LocalHost"));
    expect_text(&frames, fd, "revision");
    add_block(&frames, WIRE_END_STREAM, 5, PUT_WITH(":authority", "localhost", "host", "other"));
    expect_text(&frames, fd, "host is given twice");
    add_block(&frames, WIRE_END_STREAM, 7, PUT_WITH("host", "localhost", "host", "other"));
    expect_text(&frames, fd, "host is given twice");
    close(fd);
}

SERVER_TEST(a_length_without_its_body_stores_nothing)
{
    struct fixture *f = start(test_state);
    struct frames frames = {0};
    int fd = raw_connect(f->address);
    size_t n;

    expect_status(f, "PUT", "/key/a", "old", 200);
    raw_http2_begin(fd);
    add_block(&frames, WIRE_END_STREAM, 1, PUT_WITH("content-length", "5"));
    frames_send(&frames, fd);
    free(frame_read(fd, WIRE_RST_STREAM, &n));
    add_block(&frames, 0, 3, PUT_WITH("content-length", "5"));
    frames_add(&frames, WIRE_DATA, WIRE_END_STREAM, 3, "new", 3);
    frames_send(&frames, fd);
    free(frame_read(fd, WIRE_RST_STREAM, &n));
    expect_body(f, "/key/a?raw", "old", 3);
    add_block(&frames, WIRE_END_STREAM, 5, PUT_WITH("content-length", "0"));
    expect_text(&frames, fd, "revision");
    close(fd);
}

SERVER_TEST(a_trailer_is_no_header)
{
    struct frames frames = {0};
    int fd = raw_connect(start(test_state)->address);

    raw_http2_begin(fd);
    add_block(&frames, 0, 1, PUT_WITH(":authority", "localhost"));
    frames_add(&frames, WIRE_DATA, 0, 1, "value", 5);
    add_block(&frames, WIRE_END_STREAM, 1, (const char *const[]){"content-encoding", "gzip", NULL});
    expect_text(&frames, fd, "revision");
    close(fd);
}
