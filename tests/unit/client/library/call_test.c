/* libtierkv behind a proxy: whose answers count, and what it does if the leader is out of reach. */
#include "client/library/call.h"
#include "lib/several_addresses.h"
#include "lib/wait.h"
#include "unit/client/library/story.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

static struct stub *stub;
static struct tierkv_client *client;

static void story_open(struct story *story)
{
    stub = stub_start(tell, story);
    client = open_client(stub_endpoint(stub), ENOUGH_MS);
}

static void story_close(void)
{
    tierkv_client_close(client);
    stub_stop(stub);
}

static int put(void)
{
    return tierkv_put(client, "k", 1, "v", 1, NULL);
}

static int post(void)
{
    const struct tierkv_operation operation = {
        .change = TIERKV_CHANGE_PUT, .key = "k", .key_len = 1, .value = "v", .value_len = 1};
    return tierkv_txn(client, NULL, 0, &operation, 1, NULL);
}

static int text_append(void *text, const void *bytes, size_t n)
{
    strncat(text, bytes, n);
    return 0;
}

/* Retry-After ends each call after one try. */
TEST(an_answer_of_a_proxy_means_unavailable)
{
    static const int statuses[] = {401, 403, 413, 408, 429, 503, 200,
                                   302, 307, 404, 410, 412, 502, 504};
    const size_t n_refusals = 5;
    for (size_t i = 0; i < sizeof(statuses) / sizeof(statuses[0]); i++) {
        struct story story = {
            .answers = {{.status = statuses[i],
                         .body = "{\"error\":{\"code\":\"not_found\"},\"revision\":1}",
                         .header = "retry-after",
                         .header_value = "3599",
                         .is_foreign = true}},
            .n_answers = 1};
        char text[64] = "";
        story_open(&story);
        assert_int_equal(tierkv_lease_renew(client, 5), TIERKV_UNAVAILABLE);
        assert_int_equal(tierkv_client_status(client), 0);
        assert_int_equal(put(), i < n_refusals ? TIERKV_UNAVAILABLE : TIERKV_OUTCOME_UNKNOWN);
        assert_int_equal(tierkv_backup(client, &(struct tierkv_backup_options){.sink = text_append,
                                                                               .context = text}),
                         TIERKV_UNAVAILABLE);
        assert_string_equal(text, "");
        story_close();
    }
}

TEST(a_write_is_repeated_only_with_an_id)
{
    const struct stub_answer page = {.status = 502, .is_foreign = true};
    struct story story = {.answers = {page, page, page, done}, .n_answers = 4};
    char *text = NULL;
    story_open(&story);
    assert_int_equal(tierkv_txn_json(client, "{\"else\":[{\"delete\":\"a\"}]}", &text),
                     TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(tierkv_transfer(client, NULL), TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(stub_requests(stub), 2);
    assert_int_equal(tierkv_lease_end(client, 5), 0);
    assert_string_not_equal(story.last.once, "");
    story_close();
}

TEST(only_the_cluster_ends_the_doubt_after_a_503_of_a_proxy)
{
    const struct stub_answer page = {.status = 503, .is_foreign = true};
    struct story story = {.answers = {page, done, page, {.status = 412}, page, done},
                          .n_answers = 6};
    story_open(&story);
    assert_int_equal(put(), 0);
    assert_int_equal(put(), TIERKV_CHANGED);
    assert_int_equal(stub_connections(stub), 1);
    assert_int_equal(tierkv_transfer(client, NULL), TIERKV_OUTCOME_UNKNOWN);
    story_close();
}

TEST(a_success_without_headers_counts_only_while_errors_lack_them_too)
{
    const char *text = "{\"error\":{\"code\":\"invalid_query\",\"message\":\"no\"}}\n";
    const struct stub_answer bare = {.status = 200, .body = "{}", .is_foreign = true};
    const struct stub_answer error = {.status = 400, .body = text, .is_foreign = true};
    const struct stub_answer html = {.status = 200,
                                     .body = "{}",
                                     .header = "content-type",
                                     .header_value = "text/html",
                                     .is_foreign = true};
    struct story story = {
        .answers = {bare, error, bare, bare, bare, {.status = 400, .body = text}, html, error},
        .n_answers = 8};
    story_open(&story);
    assert_int_equal(tierkv_transfer(client, NULL), 0);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(tierkv_transfer(client, NULL), TIERKV_OUTCOME_UNKNOWN);
    }
    assert_int_equal(tierkv_transfer(client, NULL), TIERKV_REFUSED);
    story_close();
}

/* Speaks only HTTP/1.1, and closes the connection when it has got the second write. */
struct old_proxy {
    const char *later_status; /* With headers, for all further writes. NULL: it stops listening */
    int fd;
    pthread_t thread;
    unsigned n_writes;
};

static void old_proxy_serve(struct old_proxy *proxy, int fd)
{
    for (char bytes[4096] = ""; read(fd, bytes, sizeof(bytes)) > 0;) {
        if (memcmp(bytes, "PRI", 3) == 0) {
            const char *refusal = "HTTP/1.1 400 Bad Request\r\n\r\n";
            send(fd, refusal, strlen(refusal), MSG_NOSIGNAL);
            shutdown(fd, SHUT_WR);
        }
        if (memcmp(bytes, "POST", 4) != 0 && memcmp(bytes, "PUT", 3) != 0) {
            continue;
        }
        if (++proxy->n_writes == 2) {
            return;
        }
        char answer[256];
        snprintf(answer, sizeof(answer),
                 "HTTP/1.1 %s\r\nRetry-After: 3599\r\nContent-Length: 31\r\n\r\n"
                 "{\"revision\":1,\"succeeded\":true}",
                 proxy->n_writes == 1 ? "200 OK\r\ntierkv-term: 1" : proxy->later_status);
        send(fd, answer, strlen(answer), MSG_NOSIGNAL);
    }
}

static void *old_proxy_run(void *context)
{
    struct old_proxy *proxy = context;
    for (int fd; (fd = accept(proxy->fd, NULL, NULL)) >= 0; close(fd)) {
        old_proxy_serve(proxy, fd);
        if (proxy->n_writes == 2 && proxy->later_status == NULL) {
            shutdown(proxy->fd, SHUT_RDWR);
        }
    }
    return NULL;
}

static void old_proxy_open(struct old_proxy *proxy)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof(address);
    char endpoint[32];
    proxy->fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(proxy->fd, (struct sockaddr *)&address, length), 0);
    assert_int_equal(getsockname(proxy->fd, (struct sockaddr *)&address, &length), 0);
    assert_int_equal(listen(proxy->fd, 8), 0);
    assert_int_equal(pthread_create(&proxy->thread, NULL, old_proxy_run, proxy), 0);
    snprintf(endpoint, sizeof(endpoint), "localhost:%u", ntohs(address.sin_port));
    client = open_client(endpoint, ENOUGH_MS);
}

static void old_proxy_close(struct old_proxy *proxy)
{
    tierkv_client_close(client);
    shutdown(proxy->fd, SHUT_RDWR);
    pthread_join(proxy->thread, NULL);
    close(proxy->fd);
}

TEST(a_write_without_an_id_passes_a_proxy_of_http_1_once)
{
    struct old_proxy proxy = {.later_status = "200 OK\r\ntierkv-term: 1"};
    old_proxy_open(&proxy);
    const int first = tierkv_transfer(client, NULL), second = tierkv_transfer(client, NULL);
    old_proxy_close(&proxy);
    assert_int_equal(first, 0);
    assert_int_equal(second, TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(proxy.n_writes, 2);
}

TEST(a_write_that_libcurl_has_sent_again_may_have_happened)
{
    static const struct {
        const char *status;
        int result;
    } cases[] = {{"503 Node\r\ntierkv-term: 1", TIERKV_OUTCOME_UNKNOWN},
                 {"507 Node\r\ntierkv-term: 1", TIERKV_OUTCOME_UNKNOWN},
                 {"412 Node\r\ntierkv-term: 1", TIERKV_CHANGED},
                 {"200 Node\r\ntierkv-term: 1", 0},
                 {"429 Proxy", TIERKV_OUTCOME_UNKNOWN},
                 {"502 Proxy", TIERKV_OUTCOME_UNKNOWN},
                 {"503 Proxy", TIERKV_OUTCOME_UNKNOWN},
                 {"504 Proxy", TIERKV_OUTCOME_UNKNOWN},
                 {NULL, TIERKV_OUTCOME_UNKNOWN}};
    int (*const writes[])(void) = {put, post};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (size_t j = 0; j < sizeof(writes) / sizeof(writes[0]); j++) {
            struct old_proxy proxy = {.later_status = cases[i].status};
            old_proxy_open(&proxy);
            const int first = writes[j]();
            client->timeout_ms = cases[i].status != NULL ? ENOUGH_MS : FAIL_MS;
            const int second = writes[j]();
            old_proxy_close(&proxy);
            assert_int_equal(first, 0);
            assert_int_equal(second, cases[i].result);
        }
    }
}

TEST(a_proxy_may_have_repeated_a_post_with_an_id)
{
    struct story story = {.answers = {{.status = 503,
                                       .header = "retry-after",
                                       .header_value = "3599",
                                       .server = "Caddy"}},
                          .n_answers = 1};
    story_open(&story);
    assert_int_equal(post(), TIERKV_OUTCOME_UNKNOWN);
    story_close();
}

TEST(an_unknown_outcome_outlasts_a_redirect_and_a_turn_of_a_lock)
{
    const struct stub_answer corrupt = {.status = 500,
                                        .body = "{\"error\":{\"code\":\"corrupt\"}}"};
    struct story story = {.answers = {{.status = 307,
                                       .body = unknown.body,
                                       .header = "location",
                                       .header_value = "http://"},
                                      {.status = 507},
                                      {.status = 500},
                                      corrupt},
                          .n_answers = 4};
    const struct tierkv_lock_options options = {.ttl_ms = ENOUGH_MS, .wait_ms = ENOUGH_MS};
    struct tierkv_holding holding;
    stub_dead_endpoint(strchr(story.answers[0].header_value, '\0'));
    story_open(&story);
    assert_int_equal(put(), TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(tierkv_lock(client, "k", 1, &options, &holding), TIERKV_OUTCOME_UNKNOWN);
    story_close();
}

TEST(the_endpoint_forwards_to_a_leader_out_of_reach_until_the_next_election)
{
    struct story story = {
        .answers = {{.status = 307, .header = "location", .header_value = "http://"}, done, done},
        .n_answers = 3};
    stub_dead_endpoint(strchr(story.answers[0].header_value, '\0'));
    story.answers[2].elections = 1;
    story_open(&story);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(put(), 0);
        assert_string_equal(story.last.forward, i < 2 ? "true" : "");
    }
    story_close();
}

TEST(a_name_is_reached_although_its_first_addresses_are_silent)
{
    static const char *const addresses[] = {"127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.1",
                                            NULL};
    struct story story = {.answers = {done}, .n_answers = 1};
    stub = stub_start(tell, &story);
    const uint16_t port = (uint16_t)strtoul(strchr(stub_endpoint(stub), ':') + 1, NULL, 10);
    const int first = silent_listener(addresses[0], port),
              second = silent_listener(addresses[1], port);
    char endpoint[32];
    snprintf(endpoint, sizeof(endpoint), SEVERAL ":%u", port);
    several_addresses = addresses;
    client = open_client(endpoint, ENOUGH_MS);
    assert_int_equal(put(), 0);
    assert_int_equal(put(), 0);
    assert_int_equal(stub_connections(stub), 1);
    stub_cut(stub);
    assert_int_equal(put(), 0);
    story_close();
    close(first);
    close(second);
}

TEST(a_load_balancer_can_choose_another_node_for_a_retry)
{
    struct story story = {.answers = {busy, done}, .n_answers = 2};
    story_open(&story);
    assert_int_equal(put(), 0);
    assert_int_equal(stub_connections(stub), 2);
    story_close();
}

TEST(a_backup_goes_on_at_the_node_that_began_it)
{
    static const char end[24] = "a";
    struct story story = {.answers = {{.status = 410},
                                      {.status = 200, .body = end, .body_len = sizeof(end)},
                                      {.status = 200, .body = "111111111111111101\nb"},
                                      {.status = 200, .body = "222222222222222201\nX"},
                                      {.status = 200, .body = "111111111111111102\nc"},
                                      {.status = 200, .body = "\nd"}},
                          .n_answers = 6};
    char text[8] = "";
    story_open(&story);
    assert_int_equal(
        tierkv_backup(
            client, &(struct tierkv_backup_options){.id = 7, .sink = text_append, .context = text}),
        0);
    assert_int_equal(tierkv_backup_history(client, 1, text_append, text), 0);
    assert_string_equal(text, "abcd");
    story_close();
}

TEST(a_truncated_backup_is_no_success)
{
    /* The head, a part of 65536 zeros, and the end */
    static const char whole[256 + 24 + 65536 + 24] = {[256 + 10] = 1};
    const size_t n = sizeof(whole), cuts[] = {0, 24, 256, 270, 280, 304, n - 24, n - 1, n};
    for (size_t i = 0; i < sizeof(cuts) / sizeof(cuts[0]); i++) {
        struct story story = {.answers = {{.status = 200, .body = whole, .body_len = cuts[i]}},
                              .n_answers = 1};
        char text[8] = "";
        const struct tierkv_backup_options backup = {.sink = text_append, .context = text};
        story_open(&story);
        assert_int_equal(tierkv_backup(client, &backup), cuts[i] == n ? 0 : TIERKV_UNREACHABLE);
        story_close();
    }
}

TEST(a_proxy_may_have_tried_another_node_first)
{
    const struct stub_answer outage = {
        .status = 503, .header = "retry-after", .header_value = "3599"};
    const struct stub_answer no_id = {.status = 503,
                                      .body = "{\"error\":{\"code\":\"too_many_ids\"}}"};
    const struct {
        struct stub_answer first, second;
        int direct, relayed;
    } cases[] = {{outage, outage, TIERKV_UNAVAILABLE, TIERKV_OUTCOME_UNKNOWN},
                 {busy, done, 0, 0},
                 {busy, {.status = 412}, TIERKV_CHANGED, TIERKV_CHANGED},
                 {busy, {.status = 403}, TIERKV_REFUSED, TIERKV_REFUSED},
                 {no_id, done, 0, 0},
                 {no_id, {.status = 412}, TIERKV_CHANGED, TIERKV_OUTCOME_UNKNOWN}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct story story = {
            .answers = {cases[i].first, cases[i].second, cases[i].first, cases[i].second},
            .n_answers = 4};
        story.answers[2].server = story.answers[3].server = "nginx";
        story_open(&story);
        while (stub_requests(stub) < 2) {
            assert_int_equal(put(), cases[i].direct);
        }
        assert_int_equal(put(), cases[i].relayed);
        story_close();
    }
}

#define REFUSAL(fields)                                                                            \
    {                                                                                              \
        .status = 403, .body = "{\"error\":{\"code\":\"forbidden\"," fields "}}"                   \
    }

TEST(a_write_that_a_node_has_not_applied_is_not_in_doubt)
{
    const struct stub_answer old_member = {
        .status = 501, .body = "{\"error\":{\"code\":\"old_member\",\"outcome\":\"not applied\"}}"};
    const struct stub_answer internal = {.status = 500,
                                         .body = "{\"error\":{\"outcome\":\"not applied\"}}"};
    const struct {
        struct stub_answer first, later;
        int status;
    } cases[] = {{old_member, old_member, TIERKV_REFUSED},
                 {internal, internal, TIERKV_UNAVAILABLE},
                 {unknown, old_member, TIERKV_OUTCOME_UNKNOWN},
                 {{.status = 501}, {.status = 501}, TIERKV_OUTCOME_UNKNOWN}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct story story = {.answers = {cases[i].first, cases[i].later}, .n_answers = 2};
        story_open(&story);
        assert_int_equal(put(), cases[i].status);
        assert_int_equal(client->has_written, cases[i].status == TIERKV_OUTCOME_UNKNOWN);
        story_close();
    }
}

/* Retry-After ends each call after one round. */
TEST(a_silent_or_dead_node_does_not_hide_the_cause_that_another_has_named)
{
    struct story story = {.answers = {{.status = 503,
                                       .body = "{\"error\":{\"code\":\"provider_unavailable\"}}",
                                       .header = "retry-after",
                                       .header_value = "3599"}},
                          .n_answers = 1};
    struct mute *mute = mute_start(MUTE_KEEPS);
    char dead[32];
    stub_dead_endpoint(dead);
    const char *const others[] = {mute_endpoint(mute), dead};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        char endpoints[80];
        char *text = NULL;
        stub = stub_start(tell, &story);
        snprintf(endpoints, sizeof(endpoints), "%s,%s", stub_endpoint(stub), others[i]);
        client = open_client(endpoints, FAIL_MS);
        client->cursor = 0;
        const struct call call = {.method = "GET", .target = "/whoami"};
        assert_int_equal(call_text(client, &call, &text), TIERKV_UNAVAILABLE);
        assert_non_null(strstr(tierkv_client_error_text(client), "503 provider_unavailable"));
        story_close();
    }
    mute_stop(mute);
}

static void answer_once_then_hang(void *has_ended, const struct stub_request *request,
                                  struct stub_answer *answer)
{
    WAIT_UNTIL(request->number == 1 || *(atomic_bool *)has_ended);
    *answer = busy;
}

/* Near the deadline the attempts get ever less time, so several rounds time out. */
TEST(the_cause_outlasts_rounds_of_timeouts)
{
    atomic_bool has_ended = false;
    char dead[32], endpoints[80];
    char *text = NULL;
    stub_dead_endpoint(dead);
    stub = stub_start(answer_once_then_hang, &has_ended);
    snprintf(endpoints, sizeof(endpoints), "%s,%s", stub_endpoint(stub), dead);
    client = open_client(endpoints, FAIL_MS);
    const int status = call_text(client, &(struct call){.method = "GET", .target = "/"}, &text);
    has_ended = true;
    assert_int_equal(status, TIERKV_UNAVAILABLE);
    assert_non_null(strstr(tierkv_client_error_text(client), "503 no_leader"));
    story_close();
}

TEST(reason_and_place_of_an_error_come_from_its_fields)
{
    static const char *const expected[][2] = {{"other", "if[2]"}, {"", ""}, {"", ""}};
    struct story story = {.answers = {REFUSAL("\"reason\":\"other\",\"place\":\"if[2]\""), done,
                                      REFUSAL("\"message\":\"then[1]: a secret key\"")},
                          .n_answers = 3};
    story_open(&story);
    for (size_t i = 0; i < story.n_answers; i++) {
        (void)put();
        assert_string_equal(client->reason, expected[i][0]);
        assert_string_equal(client->place, expected[i][1]);
    }
    story_close();
}
