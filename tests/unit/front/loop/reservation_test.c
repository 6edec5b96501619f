/* Bodies and large values wait for room in the memory budget. The tests fill the budget themselves. */
#include "unit/front/grpc_fixture.h"

#include "front/http/intake.h"
#include "lib/wire.h"
#include "unit/front/raw_client.h"

#define BUDGET_BYTES (4u << 20)
#define LARGE_BYTES  300000

static char large[LARGE_BYTES + 1];

static struct fixture *start_small(void **state, bool with_grpc)
{
    struct fixture *f = *state;

    memset(large, 'v', LARGE_BYTES);
    f->options.max_value_bytes = f->options.max_body_bytes = LARGE_BYTES;
    f->options.buffers_bytes_max = BUDGET_BYTES;
    return with_grpc ? grpc_start(state) : start(state);
}

static void budget_fill(const struct fixture *f)
{
    budget_force(f->server->budget, BUDGET_BYTES);
}

/* Gives the memory back once something waits for it. */
static void *budget_empty(void *fixture)
{
    struct budget *budget = ((struct fixture *)fixture)->server->budget;
    const uint64_t until_ms = clock_now_ms() + WAIT_MS_MAX;

    while (budget_wanted(budget) == 0 && clock_now_ms() < until_ms) {
        test_sleep_ms(1);
    }
    const bool has_waited = budget_wanted(budget) != 0;
    budget_give(budget, BUDGET_BYTES);
    return has_waited ? fixture : NULL;
}

static pthread_t wait_begin(struct fixture *f)
{
    pthread_t thread;

    WAIT_UNTIL(f->server->reservations.granted == 0);
    budget_fill(f);
    assert_int_equal(pthread_create(&thread, NULL, budget_empty, f), 0);
    return thread;
}

static void expect_waited(pthread_t thread)
{
    void *has_waited;

    pthread_join(thread, &has_waited);
    assert_non_null(has_waited);
}

static void expect_served_after_waiting(struct fixture *f, struct http_request request,
                                        size_t bytes_min)
{
    request.address = f->address;
    for (int version = HTTP_1_1; version <= HTTP_2; version++) {
        const pthread_t thread = wait_begin(f);
        struct http_answer answer;
        request.version = (enum http_version)version;
        http_run(&request, &answer);
        expect_waited(thread);
        assert_int_equal(answer.status, 200);
        assert_true(answer.body_len >= bytes_min);
        http_free(&answer);
    }
}

SERVER_TEST(a_body_waits_for_room)
{
    struct fixture *f = start_small(test_state, false);
    struct http_request put = {.method = "PUT", .path = "/key/a", .body = large};

    expect_served_after_waiting(f, put, 0);
    put.headers[0] = "Transfer-Encoding: chunked";
    expect_served_after_waiting(f, put, 0);
    expect_body(f, "/key/a?raw", large, LARGE_BYTES);
}

SERVER_TEST(a_parser_waits_for_room)
{
    struct fixture *f = start_small(test_state, false);
    char body[8000];

    snprintf(body, sizeof(body), "{\"a\":\"%.7000s\"}", large);
    expect_served_after_waiting(
        f, (struct http_request){.method = "POST", .path = "/key", .body = body}, 0);
}

SERVER_TEST(a_large_value_waits_for_room)
{
    static const char *const paths[] = {"/key/a", "/key/a?raw", "/key/a?meta"};
    struct fixture *f = start_small(test_state, false);

    expect_status(f, "PUT", "/key/a", large, 200);
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        expect_served_after_waiting(f, (struct http_request){.path = paths[i]}, LARGE_BYTES);
    }
}

SERVER_TEST(a_message_waits_for_room_and_other_calls_go_on)
{
    struct fixture *f = start_small(test_state, true);
    struct grpc_client *client = grpc_client_open(f->address);

    for (int is_unary = 0; is_unary <= 1; is_unary++) {
        struct grpc_client_call *call =
            grpc_client_begin(client, is_unary ? "/test.Test/Echo" : "/test.Test/EchoAll", NULL);
        const char *bytes;
        size_t n;
        budget_fill(f);
        grpc_client_send(call, large, LARGE_BYTES, true);
        REPEAT_UNTIL(grpc_client_run(client, 1) && budget_wanted(f->server->budget) != 0);
        struct grpc_result small = grpc_client_unary(client, "/test.Test/Echo", "a", 1);
        assert_int_equal(small.n, 1);
        free(small.bytes);
        assert_false(grpc_client_next_within(call, 20, &bytes, &n));
        budget_give(f->server->budget, BUDGET_BYTES);
        assert_true(grpc_client_next(call, &bytes, &n));
        assert_int_equal(n, LARGE_BYTES);
        assert_int_equal(grpc_client_wait(call).code, 0);
    }
    grpc_client_close(client);
}

SERVER_TEST(nothing_waits_for_longer_than_the_request_timeout)
{
    ((struct fixture *)*test_state)->options.request_timeout_ms = 50;
    struct fixture *f = start_small(test_state, true);
    struct grpc_client *client = grpc_client_open(f->address);
    struct http_request put = {.method = "PUT", .path = "/key/a", .body = large, .version = HTTP_2};
    char address[32];

    budget_fill(f);
    struct http_answer answer = run(f, HTTP_1_1, "PUT", "/key/a", large);
    expect_error_answer(&answer, 503, "busy", "not applied");
    http_free(&answer);
    assert_int_equal(grpc_client_unary(client, "/test.Test/Echo", large, LARGE_BYTES).code,
                     GRPC_RESOURCE_EXHAUSTED);
    snprintf(address, sizeof(address), "127.0.0.1:%u", f->server->port);
    put.address = address;
    const uint64_t began_ms = clock_now_ms();
    assert_int_equal(http_status(put), 0); /* REFUSED_STREAM */
    assert_true(clock_now_ms() - began_ms < HTTP_TIMEOUT_MS);
    WAIT_UNTIL(budget_used(f->server->reservations.bodies) == 0);
    budget_give(f->server->budget, BUDGET_BYTES);
    grpc_client_close(client);
}

static int upload_begin(const struct fixture *f)
{
    char head[100];
    const int fd = raw_connect(f->address);

    raw_send(fd, head,
             (size_t)snprintf(head, sizeof(head),
                              "PUT /key/a HTTP/1.1\r\nhost: x\r\ncontent-length: %d\r\n\r\n",
                              LARGE_BYTES));
    raw_send(fd, large, 3 * INTAKE_FREE_BYTES);
    return fd;
}

SERVER_TEST(uploads_that_stand_still_give_way_to_one_that_waits)
{
    struct fixture *f = start_small(test_state, false);
    int fds[BUDGET_BYTES / 4 / LARGE_BYTES];

    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        fds[i] = upload_begin(f);
        WAIT_UNTIL(budget_used(f->server->reservations.bodies) > (i + 1) * LARGE_BYTES);
    }
    expect_status(f, "PUT", "/key/b", large, 200);
    assert_true(http_metric(f->address, "tierkv_http_connections_cut_total") > 0);
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        close(fds[i]);
    }
}

SERVER_TEST(a_stop_ends_a_body_that_waits)
{
    struct fixture *f = start_small(test_state, false);

    budget_fill(f);
    const int fd = upload_begin(f);
    WAIT_UNTIL(budget_wanted(f->server->budget) != 0);
    stop_begin(f, 0);
    free(raw_read_until(fd, "HTTP/1.1 503"));
    close(fd);
    stop_end(f);
}

SERVER_TEST(small_lists_and_transactions_pass_a_large_request_that_waits)
{
    struct fixture *f = start_small(test_state, false);
    struct budget_account waiting = {.budget = f->server->budget};

    large[10000] = '\0';
    expect_status(f, "PUT", "/key/f/a", large, 200);
    budget_force(waiting.budget, BUDGET_BYTES / 2);
    budget_account_wait_for(&waiting, budget_request_max(waiting.budget));
    expect_status(f, "GET", "/key?prefix=f/", NULL, 200);
    expect_status(f, "POST", "/v3/kv/txn",
                  "{\"success\":[{\"request_range\":{\"key\":\"Zg==\",\"range_end\":\"Zw==\"}}]}",
                  200);
    budget_account_settle(&waiting);
    budget_give(waiting.budget, BUDGET_BYTES / 2);
}
