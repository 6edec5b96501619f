/* When libtierkv leaves a node, and when it stays. Most clients here have a timeout of an hour, so a
 * call that stays with a silent node never ends. */
#include "client/library/call.h"
#include "lib/several_addresses.h"
#include "lib/wait.h"
#include "unit/client/library/story.h"

#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>

static const struct stub_answer value = {
    .status = 200, .body = "v", .header = "etag", .header_value = "\"1\""};

static struct story first_story, second_story;
static struct stub *first, *second;
static struct tierkv_client *client;
/* While this is set, the first stub's thread stops at its next request, like a frozen process. */
static atomic_bool freezes;

static void tell_or_freeze(void *story, const struct stub_request *request,
                           struct stub_answer *answer)
{
    tell(story, request, answer);
    WAIT_UNTIL(!freezes);
}

static void client_open(const char *first_endpoint)
{
    char endpoints[80];
    snprintf(endpoints, sizeof(endpoints), "%s,%s", first_endpoint, stub_endpoint(second));
    const struct tierkv_client_options options = {.endpoints = endpoints, .timeout_ms = NEVER_MS};
    const struct tierkv_security security = {.size = sizeof(security), .token = "secret"};
    tierkv_client_close(client);
    assert_int_equal(tierkv_client_open_secure(&options, &security, &client), 0);
}

/* Each of the two stubs names itself as the leader, until a test says otherwise. */
static void stubs_start(struct stub_answer first_answer, struct stub_answer second_answer)
{
    first_story = (struct story){.answers = {first_answer}, .n_answers = 1};
    second_story = (struct story){.answers = {second_answer}, .n_answers = 1};
    first = stub_start(tell_or_freeze, &first_story);
    second = stub_start(tell, &second_story);
    client_open(stub_endpoint(first));
}

static void stubs_stop(void)
{
    freezes = false;
    tierkv_client_close(client);
    client = NULL;
    stub_stop(first);
    stub_stop(second);
}

static int put(void)
{
    return tierkv_put(client, "k", 1, "v", 1, NULL);
}

static int get(enum tierkv_level level)
{
    void *bytes = NULL;
    const int status = tierkv_get(client, "k", 1, level, &bytes, &(size_t){0}, NULL);
    free(bytes);
    return status;
}

TEST(a_read_and_a_renewal_leave_a_frozen_node)
{
    stubs_start(value, (struct stub_answer){
                           .status = 200, .body = "{}", .header = "etag", .header_value = "1"});
    freezes = true;
    const uint64_t began_ms = clock_now_ms();
    assert_int_equal(get(TIERKV_LEVEL_DEFAULT), 0);
    client_open(stub_endpoint(first));
    assert_int_equal(get(TIERKV_LEVEL_STALE), 0);
    client_open(stub_endpoint(first));
    assert_int_equal(tierkv_lease_renew(client, 5), 0);
    assert_in_range(clock_now_ms() - began_ms, 0, wait_bound_ms(3 * 200));
    assert_int_equal(stub_requests(second), 3);
    stubs_stop();
}

TEST(an_endpoint_that_drops_packets_is_passed_over_by_address_and_by_name)
{
    static const char *const addresses[] = {"127.0.0.2", NULL};
    stubs_start(done, done);
    const uint16_t port = (uint16_t)strtoul(strchr(stub_endpoint(first), ':') + 1, NULL, 10);
    const int listener = silent_listener(addresses[0], port);
    several_addresses = addresses;
    const char *const hosts[] = {addresses[0], SEVERAL};
    for (size_t i = 0; i < 2; i++) {
        char endpoint[32];
        snprintf(endpoint, sizeof(endpoint), "%s:%u", hosts[i], port);
        client_open(endpoint);
        const uint64_t began_ms = clock_now_ms();
        assert_int_equal(put(), 0);
        assert_in_range(clock_now_ms() - began_ms, 150, wait_bound_ms(300));
    }
    stubs_stop();
    close(listener);
}

TEST(a_write_that_leaves_keeps_its_id_and_gets_the_verdict_of_the_cluster)
{
    stubs_start(done, (struct stub_answer){.status = 412});
    stub_name_leader(second, stub_endpoint(first));
    assert_int_equal(put(), 0);
    stub_name_leader(second, stub_endpoint(second));
    freezes = true;
    assert_int_equal(put(), TIERKV_CHANGED);
    WAIT_UNTIL(stub_requests(first) == 2);
    stubs_stop();
    assert_string_not_equal(second_story.last.once, "");
    assert_string_equal(second_story.last.once, first_story.last.once);
}

TEST(a_write_that_leaves_never_goes_on_without_its_id)
{
    stubs_start(done, (struct stub_answer){.status = 503,
                                           .body = "{\"error\":{\"code\":\"too_many_ids\"}}"});
    stub_name_leader(second, stub_endpoint(first));
    assert_int_equal(put(), 0);
    stub_name_leader(second, stub_endpoint(second));
    freezes = true;
    client->timeout_ms = FAIL_MS;
    assert_int_equal(put(), TIERKV_OUTCOME_UNKNOWN);
    stubs_stop();
    assert_true(second_story.last.method[0] == '\0' || second_story.last.once[0] != '\0');
}

TEST(a_write_without_an_id_is_never_sent_twice)
{
    const char *const successors[] = {NULL, "n2"}; /* With and without `fragile` */
    for (size_t i = 0; i < 2; i++) {
        stubs_start(done, done);
        stub_name_leader(second, stub_endpoint(first));
        assert_int_equal(put(), 0);
        stub_name_leader(second, stub_endpoint(second));
        freezes = true;
        assert_int_equal(tierkv_transfer(client, successors[i]), TIERKV_OUTCOME_UNKNOWN);
        assert_int_equal(stub_requests(second), 0);
        assert_int_equal(put(), 0); /* The next call begins at the other node */
        stubs_stop();
    }
}

TEST(a_write_without_an_id_is_not_given_to_a_node_that_is_frozen_already)
{
    struct mute *mute = mute_start(MUTE_KEEPS);
    stubs_start(done, done);
    client_open(mute_endpoint(mute));
    assert_int_equal(tierkv_transfer(client, NULL), 0);
    assert_int_equal(stub_requests(second), 1);
    stubs_stop();
    mute_stop(mute);
}

/* Seven checks take about four seconds, which is longer than any silence that the client bears. */
TEST(a_slow_answer_of_a_living_node_is_awaited_with_ever_rarer_checks)
{
    struct stub_answer slow = done;
    slow.after_checks = 7;
    stubs_start(slow, done);
    stub_name_leader(second, stub_endpoint(first));
    const uint64_t began_ms = clock_now_ms();
    assert_int_equal(put(), 0);
    assert_true(clock_now_ms() - began_ms >= 3000);
    assert_int_equal(stub_requests(first), 1);
    assert_int_equal(stub_requests(second), 0);
    stubs_stop();
}

TEST(a_read_behind_a_balancer_gets_a_second_attempt)
{
    struct stub_answer lost = value;
    lost.after_checks = INT_MAX;
    struct story story = {.answers = {lost, value}, .n_answers = 2};
    struct stub *balancer = stub_start(tell, &story);
    const struct tierkv_client_options options = {.endpoints = stub_endpoint(balancer),
                                                  .timeout_ms = 4500};
    assert_int_equal(tierkv_client_open(&options, &client), 0);
    client->forwards = true;
    assert_int_equal(get(TIERKV_LEVEL_DEFAULT), 0);
    assert_int_equal(stub_requests(balancer), 2);
    tierkv_client_close(client);
    client = NULL;
    stub_stop(balancer);
}

TEST(a_silent_leader_is_left_only_late_while_the_others_follow_it)
{
    stubs_start(done, done);
    stub_name_leader(second, stub_endpoint(first));
    assert_int_equal(put(), 0);
    freezes = true;
    const uint64_t began_ms = clock_now_ms();
    assert_int_equal(put(), 0);
    assert_true(clock_now_ms() - began_ms >= 2000);
    assert_int_equal(stub_requests(second), 1);
    assert_in_range(stub_checks(second), 1, 60);
    stubs_stop();
}

TEST(a_node_without_a_leader_does_not_hold_a_call)
{
    struct stub_answer never = done;
    never.after_checks = UINT_MAX;
    stubs_start(never, done);
    stub_name_leader(first, "");
    assert_int_equal(put(), 0);
    assert_int_equal(stub_requests(second), 1);
    stubs_stop();
}

static int on_quiet(void *context, const struct tierkv_row *rows, size_t n, uint64_t revision)
{
    return 1;
}

TEST(a_watch_polls_briefly_and_leaves_a_node_without_a_leader)
{
    const struct stub_answer quiet = {.status = 200, .body = "{\"revision\":7,\"events\":[]}"};
    const struct tierkv_watch_options options = {.key = "k", .key_len = 1, .after = 3};
    stubs_start(quiet, quiet);
    stub_name_leader(first, "");
    assert_int_equal(tierkv_watch(client, &options, on_quiet, NULL), 1);
    assert_in_range(stub_requests(first), 0, 1);
    /* The callback runs after 30 s of polls. */
    assert_in_range(stub_requests(second), 14, 15);
    assert_string_equal(second_story.last.path, "/watch?key=k&wait=2000ms&after=7");
    stubs_stop();
}

/* Reads as if the time to ask the first endpoint had come. */
static unsigned checks_after_read(void)
{
    client->lookout.home.due_ms = 1;
    assert_int_equal(get(TIERKV_LEVEL_DEFAULT), 0);
    return stub_checks(first);
}

TEST(a_client_returns_to_its_first_endpoint_once_that_is_ready)
{
    stubs_start(value, value);
    stub_name_leader(first, "");
    client->cursor = 1;
    WAIT_UNTIL(checks_after_read() >= 3);
    assert_int_equal(stub_requests(first), 0);
    stub_name_leader(first, stub_endpoint(first));
    WAIT_UNTIL(checks_after_read() > 0 && stub_requests(first) > 0);
    stubs_stop();
}
