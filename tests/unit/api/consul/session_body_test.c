/* Bodies of new sessions, as different clients write them. */
#include "api/consul/session_body.h"

#include "lib/test.h"

#include <stdio.h>
#include <string.h>

/* The result stays valid until the next call. */
static int read_body(const char *text, struct session_body *ret_body, char error_text[160])
{
    static h2o_mem_pool_t pool;
    static bool has_pool;
    struct builder builder = {.pool = &pool};

    if (has_pool) {
        h2o_mem_clear_pool(&pool);
    }
    h2o_mem_init_pool(&pool);
    has_pool = true;
    session_body_read(&builder, h2o_iovec_init(text, strlen(text)), "node1", ret_body);
    snprintf(error_text, 160, "%.159s", builder.error);
    return builder.status;
}

static void expect(const char *text, uint64_t ttl_ms, uint64_t delay_ms, bool deletes,
                   const char *part)
{
    struct session_body body;
    char error_text[160];

    assert_int_equal(read_body(text, &body, error_text), 0);
    assert_int_equal(body.ttl_ms, ttl_ms);
    assert_int_equal(body.delay_ms, delay_ms);
    assert_int_equal(body.deletes, deletes);
    assert_non_null(strstr(body.text, part));
}

TEST(bodies_of_real_clients_are_read)
{
    expect("", 0, 15000, false, ",\"Name\":\"\",\"Node\":\"node1\",\"LockDelay\":15000000000,");
    expect("{\"Name\":\"a\",\"LockDelay\":\"15000ms\",\"TTL\":\"15s\"}", 15000, 15000, false,
           "\"TTL\":\"15s\"");
    expect("{\"name\":\"a\",\"checks\":[],\"lockdelay\":\"0.001s\",\"behavior\":\"delete\","
           "\"ttl\":\"15.0s\"}",
           15000, 1, true, "\"Behavior\":\"delete\"");
    expect("{\"TTL\":15,\"Checks\":[]}", 15000, 15000, false, "\"TTL\":\"15s\",\"NodeChecks\":[]");
    expect("{\"LockDelay\":5,\"Node\":\"node2\"}", 0, 5000, false, "\"Node\":\"node2\"");
    expect("{\"LockDelay\":5000000000,\"Checks\":[\"serfHealth\"]}", 0, 5000, false, "serfHealth");
    expect("{\"LockDelay\":\"2m\",\"Unknown\":1}", 0, 60000, false, ":60000000000,");
}

TEST(others_are_refused_in_the_words_of_consul)
{
    static const struct {
        const char *body;
        int status;
        const char *text;
    } cases[] = {
        {"[]", 400, "Request decode failed"},
        {"{", 400, "Request decode failed"},
        {"{\"TTL\":\"1ms\"}", 500, "Invalid Session TTL"},
        {"{\"TTL\":\"x\"}", 500, "Invalid Session TTL"},
        {"{\"TTL\":\"25h\"}", 500, "Invalid Session TTL"},
        {"{\"LockDelay\":\"x\"}", 400, "Request decode failed"},
        {"{\"Behavior\":\"x\"}", 500, "Invalid Behavior setting 'x'"},
        {"{\"Checks\":\"x\"}", 400, "Request decode failed: Checks"},
        {"{\"LockDelay\":1e30}", 400, "Request decode failed"},
    };
    struct session_body body;
    char error_text[160];

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(read_body(cases[i].body, &body, error_text), cases[i].status);
        assert_int_equal(strncmp(error_text, cases[i].text, strlen(cases[i].text)), 0);
        assert_null(body.text);
    }
}
