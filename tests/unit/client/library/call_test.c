/* libtierkv behind a proxy: whose answers count, and what it does if the leader is out of reach. */
#include "unit/client/library/story.h"

#include <signal.h>
#include <stdlib.h>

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

static int text_append(void *text, const void *bytes, size_t n)
{
    strncat(text, bytes, n);
    return 0;
}

/* Retry-After ends each call after one try. */
static void an_answer_of_a_proxy_means_unavailable(void **state)
{
    static const int statuses[] = {401, 403, 413, 429, 200, 302, 307, 404, 410, 412, 502, 503, 504};
    const size_t n_refusals = 4;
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

static void a_write_is_repeated_only_with_an_id(void **state)
{
    const struct stub_answer page = {.status = 503, .is_foreign = true};
    struct story story = {.answers = {page, page, page, done}, .n_answers = 4};
    char *text = NULL;
    story_open(&story);
    assert_int_equal(tierkv_txn_json(client, "{\"else\":[]}", &text), TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(tierkv_transfer(client, NULL), TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(stub_requests(stub), 2);
    assert_int_equal(tierkv_lease_end(client, 5), 0);
    assert_string_not_equal(story.last.once, "");
    story_close();
}

static void second_cut(void *context, const struct stub_request *request,
                       struct stub_answer *answer)
{
    (void)context;
    *answer = done;
    if (request->number == 2) {
        stub_cut(stub);
    }
}

static void libcurl_repeats_no_write_without_an_id_when_a_kept_connection_breaks(void **state)
{
    char *text = NULL;
    stub = stub_start(second_cut, NULL);
    client = open_client(stub_endpoint(stub), ENOUGH_MS);
    assert_int_equal(put(), 0);
    assert_int_equal(tierkv_txn_json(client, "{\"else\":[]}", &text), TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(stub_requests(stub), 2);
    story_close();
}

static void the_endpoint_forwards_to_a_leader_out_of_reach_until_the_next_election(void **state)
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

static void a_load_balancer_can_choose_another_node_for_a_retry(void **state)
{
    struct story story = {.answers = {busy, done}, .n_answers = 2};
    story_open(&story);
    assert_int_equal(put(), 0);
    assert_int_equal(stub_connections(stub), 2);
    story_close();
}

static void a_backup_goes_on_at_the_node_that_began_it(void **state)
{
    struct story story = {.answers = {{.status = 410},
                                      {.status = 200, .body = "a"},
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_answer_of_a_proxy_means_unavailable),
        cmocka_unit_test(a_write_is_repeated_only_with_an_id),
        cmocka_unit_test(libcurl_repeats_no_write_without_an_id_when_a_kept_connection_breaks),
        cmocka_unit_test(the_endpoint_forwards_to_a_leader_out_of_reach_until_the_next_election),
        cmocka_unit_test(a_load_balancer_can_choose_another_node_for_a_retry),
        cmocka_unit_test(a_backup_goes_on_at_the_node_that_began_it),
    };
    signal(SIGPIPE, SIG_IGN); /* The stub answers on a connection that it has cut */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
