/* A secret goes to another machine without TLS only if an endpoint says http://. */
#include "client/library/call.h"
#include "unit/client/library/story.h"

static struct tierkv_client *open_with(const char *endpoints, struct tierkv_security security)
{
    const struct tierkv_client_options options = {.endpoints = endpoints, .timeout_ms = ENOUGH_MS};
    struct tierkv_client *client = NULL;
    security.size = sizeof(security);
    assert_int_equal(tierkv_client_open_secure(&options, &security, &client), 0);
    return client;
}

TEST(each_kind_of_secret_implies_tls_beyond_loopback)
{
    static const struct tierkv_security secrets[] = {
        {.token = "t"}, {.user = "ann", .password = "p"}, {.id_token_file = "job.jwt"}};
    static const char *const cases[][2] = {
        {"192.0.2.7:1", "https://192.0.2.7:1"},
        {"127.0.0.1.example:1", "https://127.0.0.1.example:1"},
        {"localhost.example:1", "https://localhost.example:1"},
        {"[::2]:1", "https://[::2]:1"},
        {"http://192.0.2.7:1", "192.0.2.7:1"},
        {"127.0.0.2:1", "127.0.0.2:1"},
        {"localhost:1", "localhost:1"},
        {"[::1]:1", "[::1]:1"},
    };
    for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++) {
        for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
            struct tierkv_client *client = open_with(cases[k][0], secrets[i]);
            assert_string_equal(client->endpoints.texts[0], cases[k][1]);
            tierkv_client_close(client);
        }
    }
    struct tierkv_client *client = open_with("192.0.2.7:1", (struct tierkv_security){0});
    assert_false(endpoint_is_tls(client->endpoints.texts[0]));
    tierkv_client_close(client);
}

/* Returns how many plain requests reach a leader that a follower on loopback names. The leader's
 * address is 0.0.0.0, which leads to the stub although it is no loopback address. */
static unsigned redirected_count(const char *scheme)
{
    struct story leader_story = {.answers = {done}, .n_answers = 1};
    struct stub *leader = stub_start(tell, &leader_story);
    struct story story = {.answers = {redirect_to(leader), done}, .n_answers = 2};
    snprintf(story.answers[0].header_value, sizeof(story.answers[0].header_value),
             "http://0.0.0.0%s/key/k", strchr(stub_endpoint(leader), ':'));
    struct stub *follower = stub_start(tell, &story);
    char endpoint[64];
    snprintf(endpoint, sizeof(endpoint), "%s%s", scheme, stub_endpoint(follower));
    struct tierkv_client *client = open_with(endpoint, (struct tierkv_security){.token = "t"});

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), 0);
    const unsigned n = stub_requests(leader);
    assert_int_equal(stub_requests(follower) + n, 2);
    tierkv_client_close(client);
    stub_stop(follower);
    stub_stop(leader);
    return n;
}

TEST(a_follower_forwards_what_must_not_follow_its_redirect)
{
    assert_int_equal(redirected_count(""), 0);
    assert_int_equal(redirected_count("http://"), 1);
}
