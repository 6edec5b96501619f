/* Large values as JSON: made when, and as far as, their clients take them. */
#include "unit/front/server_fixture.h"

#include "unit/front/frames.h"

#define VALUE_BYTES 60000

/* JSON itself, so that much has to be escaped. */
static void put_long_value(struct fixture *f)
{
    static char value[VALUE_BYTES + 1];

    for (size_t i = 0; i < VALUE_BYTES; i++) {
        value[i] = "{\"a\":\"\n\\\"}"[i % 10];
    }
    expect_status(f, "PUT", "/key/long", value, 200);
}

static struct fixture *start_with_long_values(void **state)
{
    struct fixture *f = *state;

    f->options.loops = 1;
    f->options.max_value_bytes = f->options.max_body_bytes = VALUE_BYTES;
    f->options.buffers_bytes_max = 1 << 20;
    start(state);
    put_long_value(f);
    return f;
}

static unsigned long metric(struct fixture *f, const char *name)
{
    struct http_answer answer = run(f, HTTP_1_1, "GET", "/metrics", NULL);
    const char *line = strstr(answer.body, name);
    unsigned long n;

    assert_non_null(line);
    n = strtoul(strchr(line, ' '), NULL, 10);
    http_free(&answer);
    return n;
}

SERVER_TEST(every_version_gets_the_whole_text)
{
    struct fixture *f = start_with_long_values(test_state);
    struct http_answer raw = run(f, HTTP_1_1, "GET", "/key/long?raw", NULL);

    for (int version = HTTP_1_1; version <= HTTP_2; version++) {
        struct http_answer answer = run(f, (enum http_version)version, "GET", "/key/long", NULL);
        struct http_answer head = run(f, (enum http_version)version, "HEAD", "/key/long", NULL);
        json_t *object = json_loadb(answer.body, answer.body_len, 0, NULL);
        json_t *value = json_object_get(object, "long");
        char length[24];
        assert_int_equal(json_string_length(value), VALUE_BYTES);
        assert_memory_equal(json_string_value(value), raw.body, VALUE_BYTES);
        snprintf(length, sizeof(length), "%zu", answer.body_len);
        assert_string_equal(http_header(&answer, "content-length"), length);
        assert_string_equal(http_header(&head, "content-length"), length);
        assert_string_equal(http_header(&head, "etag"), http_header(&answer, "etag"));
        json_decref(object);
        http_free(&answer);
        http_free(&head);
    }
    http_free(&raw);
}

SERVER_TEST(bytes_that_are_not_text_are_never_sent_as_text)
{
    static const char *const keys[] = {"/key/small", "/key/large", "/key/%FF"};
    static char large[VALUE_BYTES + 1];
    struct fixture *f = start_with_long_values(test_state);
    char path[64];

    memset(large, 0xf6, VALUE_BYTES);
    expect_status(f, "PUT", keys[0], "K\xf6ln", 200);
    expect_status(f, "PUT", keys[1], large, 200);
    expect_status(f, "PUT", keys[2], "text", 200);
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        expect_error(f, "GET", keys[i], NULL, 406, "not_text", NULL);
        expect_status(f, "HEAD", keys[i], NULL, 200);
        snprintf(path, sizeof(path), "%s?after=0", keys[i]);
        expect_error(f, "GET", path, NULL, 406, "not_text", NULL);
        snprintf(path, sizeof(path), "%s?meta", keys[i]);
        struct http_answer row = run(f, HTTP_2, "GET", path, NULL);
        assert_non_null(strstr(row.body, "_base64"));
        http_free(&row);
    }
    expect_body(f, "/key/small?raw", "K\xf6ln", 4);
}

/* libh2o makes the buffer of an HTTP/1.1 answer no larger than the answer, whatever room it names.
 * AddressSanitizer sees a byte beyond. */
SERVER_TEST(a_text_is_written_into_its_own_buffer_only)
{
    static char value[VALUE_BYTES + 1];
    struct fixture *f = *test_state;

    f->options.max_value_bytes = f->options.max_body_bytes = VALUE_BYTES;
    start(test_state);
    for (size_t n = 4096; n < 50000; n += 1 + n / 9) {
        memset(value, 'v', n);
        value[n] = '\0';
        expect_status(f, "PUT", "/key/some", value, 200);
        expect_status(f, "GET", "/key/some", NULL, 200);
    }
}

/* Each request is cancelled in the segment that brings it. */
SERVER_TEST(an_answer_that_is_cancelled_at_once_is_never_begun)
{
    enum { REQUESTS = 60 };
    struct fixture *f = start_with_long_values(test_state);
    unsigned long before = metric(f, "tierkv_http_responses_total{class=\"2xx\"}"), after;
    struct frames frames = {0};
    int fd = raw_connect(f->address);

    raw_http2_begin(fd);
    for (uint32_t i = 0; i < REQUESTS; i++) {
        frames_add_request(&frames, WIRE_END_STREAM, 2 * i + 1, "GET", "/key/long");
        frames_add_number(&frames, WIRE_RST_STREAM, 2 * i + 1, 8);
    }
    frames_send(&frames, fd);
    raw_http2_request(fd, 2 * REQUESTS + 1, "GET", "/livez");
    free(raw_read_until(fd, "ok\n"));
    after = metric(f, "tierkv_http_responses_total{class=\"2xx\"}");
    /* /livez, /metrics, and a request that the network may have parted from its end */
    assert_true(after - before < REQUESTS / 4);
    close(fd);
}

/* The client opens its window by a few bytes at a time. */
SERVER_TEST(a_text_arrives_whole_through_a_small_window)
{
    enum { STEP = 997 };
    struct fixture *f = start_with_long_values(test_state);
    struct http_answer wanted = run(f, HTTP_2, "GET", "/key/long", NULL);
    int fd = raw_connect(f->address);
    size_t done = 0;

    assert_true(wire_http2_begin(fd, 0));
    raw_http2_request(fd, 1, "GET", "/key/long");
    while (done < wanted.body_len) {
        struct frames frames = {0};
        size_t opened = done + STEP < wanted.body_len ? done + STEP : wanted.body_len;
        frames_add_number(&frames, FRAME_WINDOW_UPDATE, 1, (uint32_t)(opened - done));
        frames_add_number(&frames, FRAME_WINDOW_UPDATE, 0, (uint32_t)(opened - done));
        frames_send(&frames, fd);
        while (done < opened) {
            size_t n;
            unsigned char *payload = frame_read(fd, WIRE_DATA, &n);
            assert_true(n <= opened - done);
            assert_memory_equal(payload, wanted.body + done, n);
            done += n;
            free(payload);
        }
    }
    raw_http2_request(fd, 3, "GET", "/livez");
    http_free(&wanted);
    close(fd);
}

/* Of a GET over both versions, with what it says in If-None-Match. */
static void expect_condition(struct fixture *f, const char *path, const char *tags, long status)
{
    char header[100];

    snprintf(header, sizeof(header), "If-None-Match: %s", tags);
    for (int version = HTTP_1_1; version <= HTTP_2; version++) {
        struct http_answer answer;
        http_run(&(struct http_request){.address = f->address,
                                        .path = path,
                                        .headers = {header},
                                        .version = (enum http_version)version},
                 &answer);
        assert_int_equal(answer.failure, 0);
        assert_int_equal(answer.status, status);
        assert_int_equal(answer.body_len == 0, status == 304);
        assert_non_null(http_header(&answer, "etag"));
        http_free(&answer);
    }
}

SERVER_TEST(a_value_that_the_client_has_is_not_sent_again)
{
    static const char *const paths[] = {"/key/long", "/key/long?raw", "/key/a", "/key/a?raw"};
    static const char two[] = "GET /key/a HTTP/1.1\r\nhost: x\r\nif-none-match: *\r\n\r\n"
                              "GET /livez HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    struct fixture *f = start_with_long_values(test_state);
    char *answers;
    int fd;

    expect_status(f, "PUT", "/key/a", "1", 200);
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct http_answer answer = run(f, HTTP_1_1, "GET", paths[i], NULL);
        const char *etag = http_header(&answer, "etag");
        char list[64];
        expect_condition(f, paths[i], etag, 304);
        snprintf(list, sizeof(list), "\"1234567\", W/%s", etag);
        expect_condition(f, paths[i], list, 304);
        expect_condition(f, paths[i], "*", 304);
        expect_condition(f, paths[i], "\"1234567\"", 200);
        http_free(&answer);
    }
    /* The next answer follows the first one's head. */
    fd = raw_connect(f->address);
    raw_send(fd, two, sizeof(two) - 1);
    answers = raw_read_until(fd, NULL);
    assert_non_null(strstr(answers, "HTTP/1.1 304 Not Modified"));
    assert_non_null(strstr(answers, "\r\n\r\nHTTP/1.1 200 OK"));
    free(answers);
    close(fd);
}

/* Else a client that takes nothing could hold any number of values. */
SERVER_TEST(answers_that_nobody_takes_fill_the_room_for_answers)
{
    struct fixture *f = start_with_long_values(test_state);
    unsigned long before = metric(f, "\ntierkv_buffers_waits_total");
    int fd = raw_connect(f->address);
    uint32_t stream = 1;

    assert_true(wire_http2_begin(fd, 0));
    while (metric(f, "\ntierkv_buffers_waits_total") == before && stream < 2 * 90) {
        raw_http2_request(fd, stream, "GET", "/key/long");
        stream += 2;
        test_sleep_ms(5); /* What was admitted is forgotten at the next look at what is held */
    }
    assert_true(stream < 2 * 40);
    close(fd);
}
