/* libtierkv against scripted servers: whom it asks next, what it repeats, and when it gives up. */
#include "unit/client/library/story.h"

#include <pthread.h>
#include <sched.h>
#include <stdlib.h>

TEST(a_redirect_keeps_method_body_and_path_and_the_leader_is_remembered)
{
    struct story leader_story = {.answers = {done}, .n_answers = 1};
    struct stub *leader = stub_start(tell, &leader_story);
    struct story follower_story = {.answers = {redirect_to(leader)}, .n_answers = 1};
    struct stub *follower = stub_start(tell, &follower_story);
    struct tierkv_client *client = open_client(stub_endpoint(follower), ENOUGH_MS);

    assert_int_equal(tierkv_put(client, "a/../k", 6, "value", 5, NULL), 0);
    assert_string_equal(leader_story.last.method, "PUT");
    assert_string_equal(leader_story.last.path, "/key/a%2F%2E%2E%2Fk");
    assert_string_equal(leader_story.last.body, "value");
    assert_string_equal(leader_story.last.content_type, "application/octet-stream");
    assert_int_equal(tierkv_put(client, "k", 1, "", 0, NULL), 0);
    assert_int_equal(leader_story.last.body_len, 0);
    assert_int_equal(stub_requests(follower), 1);
    assert_int_equal(stub_requests(leader), 2);
    tierkv_client_close(client);
    stub_stop(follower);
    stub_stop(leader);
}

/* What came, without the bodies: by which version, and how much. */
struct versions {
    struct stub_answer answer;
    int versions[8];
    size_t lengths[8];
};

static void note_version(void *context, const struct stub_request *request,
                         struct stub_answer *answer)
{
    struct versions *versions = context;
    assert_in_range(request->number, 1, 8);
    versions->versions[request->number - 1] = request->version;
    versions->lengths[request->number - 1] = request->body_len;
    *answer = versions->answer;
}

TEST(a_large_body_goes_by_http_1_also_where_a_redirect_leads)
{
    const size_t most = (size_t)1 << 20;
    char *value = calloc(1, most + 1);
    struct versions at_leader = {.answer = done};
    struct stub *leader = stub_start(note_version, &at_leader);
    struct versions at_follower = {.answer = redirect_to(leader)};
    struct stub *follower = stub_start(note_version, &at_follower);
    struct tierkv_client *client = open_client(stub_endpoint(follower), ENOUGH_MS);

    assert_non_null(value);
    assert_int_equal(tierkv_put(client, "k", 1, value, most + 1, NULL), 0);
    assert_int_equal(tierkv_put(client, "k", 1, value, most, NULL), 0);
    assert_int_equal(tierkv_put(client, "k", 1, value, most + 1, NULL), 0);
    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), 0);
    assert_int_equal(stub_requests(follower), 1);
    assert_int_equal(at_follower.versions[0], 0x101);
    assert_int_equal(at_follower.lengths[0], most + 1);
    assert_int_equal(at_leader.versions[0], 0x101);
    assert_int_equal(at_leader.lengths[0], most + 1);
    assert_int_equal(at_leader.versions[1], 0x200);
    assert_int_equal(at_leader.versions[2], 0x101);
    assert_int_equal(at_leader.versions[3], 0x200);
    /* The connection that speaks HTTP/2 is kept over the large one. */
    assert_int_equal(stub_connections(leader), 3);
    tierkv_client_close(client);
    stub_stop(follower);
    stub_stop(leader);
    free(value);
}

TEST(calls_share_one_connection_and_a_broken_one_is_replaced)
{
    struct story story = {.answers = {done}, .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);

    for (int i = 0; i < 5; i++) {
        assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), 0);
    }
    assert_int_equal(stub_connections(stub), 1);
    stub_cut(stub);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), 0);
    }
    assert_int_equal(stub_connections(stub), 2);
    assert_int_equal(stub_requests(stub), 10);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(a_stale_read_stays_with_the_endpoint_although_a_leader_is_known)
{
    struct story leader_story = {.answers = {done}, .n_answers = 1};
    struct stub *leader = stub_start(tell, &leader_story);
    struct story follower_story = {
        .answers = {redirect_to(leader),
                    {.status = 200, .body = "old", .header = "etag", .header_value = "\"3\""}},
        .n_answers = 2};
    struct stub *follower = stub_start(tell, &follower_story);
    struct tierkv_client *client = open_client(stub_endpoint(follower), ENOUGH_MS);
    void *value;
    size_t length;

    assert_int_equal(tierkv_put(client, "k", 1, "new", 3, NULL), 0);
    assert_int_equal(tierkv_get(client, "k", 1, TIERKV_LEVEL_STALE, &value, &length, NULL), 0);
    assert_memory_equal(value, "old", 3);
    free(value);
    assert_string_equal(follower_story.last.path, "/key/k?raw&level=stale");
    tierkv_client_close(client);
    stub_stop(follower);
    stub_stop(leader);
}

TEST(a_dead_leader_is_forgotten_and_the_endpoints_are_asked_again)
{
    struct story leader_story = {.answers = {done}, .n_answers = 1};
    struct stub *leader = stub_start(tell, &leader_story);
    struct story follower_story = {.answers = {redirect_to(leader), done}, .n_answers = 2};
    struct stub *follower = stub_start(tell, &follower_story);
    struct tierkv_client *client = open_client(stub_endpoint(follower), ENOUGH_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "1", 1, NULL), 0);
    stub_stop(leader);
    assert_int_equal(tierkv_put(client, "k", 1, "2", 1, NULL), 0);
    assert_int_equal(stub_requests(follower), 2);
    tierkv_client_close(client);
    stub_stop(follower);
}

TEST(nodes_that_redirect_in_a_circle_end_at_the_deadline)
{
    struct story one_story = {.n_answers = 1}, two_story = {.n_answers = 1};
    struct stub *one = stub_start(tell, &one_story);
    struct stub *two = stub_start(tell, &two_story);
    one_story.answers[0] = redirect_to(two);
    two_story.answers[0] = redirect_to(one);
    struct tierkv_client *client = open_client(stub_endpoint(one), FAIL_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "", 0, NULL), TIERKV_UNAVAILABLE);
    assert_in_range(stub_requests(one) + stub_requests(two), 4, 60);
    tierkv_client_close(client);
    stub_stop(one);
    stub_stop(two);
}

TEST(the_next_endpoint_is_asked_when_one_refuses_connections)
{
    struct story story = {.answers = {done}, .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    char dead[32], list[128];
    stub_dead_endpoint(dead);
    snprintf(list, sizeof(list), "http://%s/, %s", dead, stub_endpoint(stub));
    struct tierkv_client *client = open_client(list, ENOUGH_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "", 0, NULL), 0);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(nothing_listening_is_said_at_once)
{
    char dead[32];
    stub_dead_endpoint(dead);
    struct tierkv_client *client = open_client(dead, NEVER_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "", 0, NULL), TIERKV_UNREACHABLE);
    assert_non_null(strstr(tierkv_client_error_text(client), dead));
    assert_int_equal(tierkv_client_status(client), 0);
    tierkv_client_close(client);
}

TEST(unavailable_is_retried_until_it_works)
{
    struct story story = {.answers = {busy, unknown, busy, done}, .n_answers = 4};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    uint64_t revision = 0;

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, &revision), 0);
    assert_true(revision == 42);
    assert_int_equal(stub_requests(stub), 4);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(a_write_that_was_never_taken_ends_as_unavailable)
{
    struct story story = {.answers = {busy}, .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), FAIL_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), TIERKV_UNAVAILABLE);
    assert_true(stub_requests(stub) > 1);
    assert_int_equal(tierkv_client_status(client), 503);
    assert_non_null(strstr(tierkv_client_error_text(client), "no leader is known"));
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(one_unknown_outcome_stays_unknown_although_later_tries_were_refused)
{
    struct story story = {.answers = {unknown, busy}, .n_answers = 2};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), FAIL_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), TIERKV_OUTCOME_UNKNOWN);
    assert_true(stub_requests(stub) > 1);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(a_long_retry_after_ends_the_call_instead_of_outlasting_it)
{
    struct story story = {
        .answers = {{.status = 503, .header = "retry-after", .header_value = "3599"}},
        .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), NEVER_MS / 2);

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), TIERKV_UNAVAILABLE);
    assert_int_equal(stub_requests(stub), 1);
    tierkv_client_close(client);
    stub_stop(stub);
}

/* The tries of a write that always gets 503 with this code, and may take `timeout_ms`. */
static unsigned tries_count(const char *code, const char *retry_after, uint32_t timeout_ms)
{
    char body[80];
    struct story story = {.answers = {{.status = 503, .body = body, .header = "retry-after"}},
                          .n_answers = 1};

    snprintf(body, sizeof(body), "{\"error\":{\"code\":\"%s\",\"message\":\"\"}}", code);
    snprintf(story.answers[0].header_value, sizeof(story.answers[0].header_value), "%s",
             retry_after);
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), timeout_ms);
    assert_int_not_equal(tierkv_put(client, "k", 1, "v", 1, NULL), 0);
    const unsigned n = stub_requests(stub);
    tierkv_client_close(client);
    stub_stop(stub);
    return n;
}

/* Pauses of a second would allow two tries, and pauses that do not grow four hundred. */
TEST(pauses_for_a_failover_begin_short_and_grow)
{
    assert_in_range(tries_count("no_leader", "1", FAIL_MS), 3, 14);
}

TEST(retry_after_holds_if_it_is_long_or_not_about_a_failover)
{
    assert_int_equal(tries_count("no_leader", "3599", NEVER_MS / 2), 1);
    assert_in_range(tries_count("busy", "1", 1000), 0, 1);
}

TEST(a_connection_that_breaks_leaves_a_write_unknown_and_a_read_unreachable)
{
    struct mute *mute = mute_start(MUTE_CLOSES);
    struct tierkv_client *client = open_client(mute_endpoint(mute), FAIL_MS);
    void *value;
    size_t length;

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), TIERKV_OUTCOME_UNKNOWN);
    assert_true(mute_connections(mute) > 1);
    assert_int_equal(tierkv_get(client, "k", 1, TIERKV_LEVEL_DEFAULT, &value, &length, NULL),
                     TIERKV_UNREACHABLE);
    tierkv_client_close(client);
    mute_stop(mute);
}

static int read_one(struct tierkv_client *client)
{
    void *value;
    size_t length;
    int status = tierkv_get(client, "k", 1, TIERKV_LEVEL_DEFAULT, &value, &length, NULL);
    if (status == 0) {
        free(value);
    }
    return status;
}

/* A server that ends while clients talk to it, and is started again at the same place. */
struct restart {
    struct mute *mute;
    char endpoint[32];
    struct story story;
    struct stub *stub;
};

/* Once the mute server has broken a connection. */
static void *start_again(void *argument)
{
    struct restart *restart = argument;

    while (mute_connections(restart->mute) == 0) {
        sched_yield();
    }
    mute_stop(restart->mute);
    restart->stub = stub_start_at(restart->endpoint, tell, &restart->story);
    return NULL;
}

TEST(a_call_outlives_the_restart_of_the_server)
{
    struct restart restart = {
        .mute = mute_start(MUTE_CLOSES),
        .story = {
            .answers = {{.status = 200, .body = "v", .header = "etag", .header_value = "\"1\""}},
            .n_answers = 1}};
    snprintf(restart.endpoint, sizeof(restart.endpoint), "%s", mute_endpoint(restart.mute));
    struct tierkv_client *client = open_client(restart.endpoint, ENOUGH_MS);
    pthread_t thread;

    assert_int_equal(pthread_create(&thread, NULL, start_again, &restart), 0);
    assert_int_equal(read_one(client), 0);
    pthread_join(thread, NULL);
    tierkv_client_close(client);
    stub_stop(restart.stub);
}

TEST(a_server_that_was_there_lately_is_waited_for_but_only_once)
{
    struct story story = {
        .answers = {{.status = 200, .body = "v", .header = "etag", .header_value = "\"1\""}},
        .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    char endpoint[32];
    snprintf(endpoint, sizeof(endpoint), "%s", stub_endpoint(stub));
    struct tierkv_client *client = open_client(endpoint, 3000);

    assert_int_equal(read_one(client), 0);
    stub_stop(stub);
    uint64_t begin = clock_now_ms();
    assert_int_equal(read_one(client), TIERKV_UNREACHABLE);
    /* At the least: pauses double, and one that would last beyond the time-out is left out. */
    assert_true(clock_now_ms() - begin >= 1200);
    assert_int_equal(read_one(client), TIERKV_UNREACHABLE);
    stub = stub_start_at(endpoint, tell, &story);
    assert_int_equal(read_one(client), 0);
    tierkv_client_close(client);
    stub_stop(stub);
}

/* The server breaks the connection of a body that it does not want, and may say why only when it is
 * asked again. */
TEST(what_is_refused_for_its_size_was_refused_each_time)
{
    struct story story = {
        .answers = {{.status = 413,
                     .body = "{\"error\":{\"code\":\"c\",\"message\":\"the reason\"}}"}},
        .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct mute *mute = mute_start(MUTE_CLOSES);
    char list[128];
    snprintf(list, sizeof(list), "%s,%s", mute_endpoint(mute), stub_endpoint(stub));
    struct tierkv_client *client = open_client(list, ENOUGH_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), TIERKV_REFUSED);
    assert_true(mute_connections(mute) > 0);
    assert_int_equal(tierkv_client_status(client), 413);
    tierkv_client_close(client);
    mute_stop(mute);
    stub_stop(stub);
}

TEST(silence_ends_at_the_deadline)
{
    struct mute *mute = mute_start(MUTE_KEEPS);
    struct tierkv_client *client = open_client(mute_endpoint(mute), 400);
    void *value;
    size_t length;
    uint64_t begin = clock_now_ms();

    assert_int_equal(tierkv_get(client, "k", 1, TIERKV_LEVEL_DEFAULT, &value, &length, NULL),
                     TIERKV_TIMEOUT);
    assert_true(clock_now_ms() - begin >= 390);
    begin = clock_now_ms();
    assert_int_equal(tierkv_delete(client, "k", 1, NULL), TIERKV_OUTCOME_UNKNOWN);
    assert_true(clock_now_ms() - begin >= 390);
    while (mute_connections(mute) < 2) {
        sched_yield(); /* It may still have to accept */
    }
    assert_int_equal(mute_connections(mute), 2);
    tierkv_client_close(client);
    mute_stop(mute);
}

struct canceller {
    struct tierkv_client *client;
    const struct mute *mute;
};

/* Once the server has the connection. */
static void *cancel(void *argument)
{
    const struct canceller *canceller = argument;

    while (mute_connections(canceller->mute) == 0) {
        sched_yield();
    }
    tierkv_client_cancel(canceller->client);
    return NULL;
}

/* Else the calls would end after an hour. */
TEST(a_call_that_is_cancelled_ends_at_once_and_so_do_later_ones)
{
    struct mute *mute = mute_start(MUTE_KEEPS);
    struct tierkv_client *client = open_client(mute_endpoint(mute), NEVER_MS);
    struct canceller canceller = {.client = client, .mute = mute};
    pthread_t thread;
    void *value = NULL;
    size_t value_len;
    uint64_t revision;

    assert_int_equal(pthread_create(&thread, NULL, cancel, &canceller), 0);
    assert_int_equal(
        tierkv_get(client, "k", 1, TIERKV_LEVEL_DEFAULT, &value, &value_len, &revision),
        TIERKV_CANCELLED);
    pthread_join(thread, NULL);
    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), TIERKV_CANCELLED);
    tierkv_client_close(client);
    mute_stop(mute);
}
