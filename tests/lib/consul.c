/* See consul.h. */
#include "lib/consul.h"
#include "lib/rights.h"
#include "lib/wait.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct cluster *consul_cluster;
size_t consul_node;
const char *consul_token;

const char *consul_address(void)
{
    return cluster_address(consul_cluster, consul_node);
}

struct http_answer consul_ask(const char *method, const char *path, const char *body)
{
    struct http_answer answer;

    rights_http(consul_token,
                (struct http_request){
                    .method = method, .address = consul_address(), .path = path, .body = body},
                &answer);
    return answer;
}

uint64_t consul_expect(const char *method, const char *path, const char *body, long status,
                       const char *text)
{
    struct http_answer answer = consul_ask(method, path, body);
    const char *index = http_header(&answer, "X-Consul-Index");
    uint64_t number = index != NULL ? strtoull(index, NULL, 10) : 0;

    if (answer.status != status || strcmp(answer.body, text) != 0) {
        fail_msg("%s %s: %ld %s instead of %ld %s", method, path, answer.status, answer.body,
                 status, text);
    }
    http_free(&answer);
    return number;
}

json_t *consul_get(const char *path)
{
    struct http_answer answer = consul_ask("GET", path, NULL);
    json_t *root = json_loadb(answer.body, answer.body_len, 0, NULL);

    if (answer.status != 200 || root == NULL) {
        fail_msg("GET %s: %ld %s", path, answer.status, answer.body);
    }
    http_free(&answer);
    return root;
}

uint64_t consul_number(const char *key, const char *name)
{
    char path[600];

    snprintf(path, sizeof(path), "/v1/kv/%s", key);
    json_t *root = consul_get(path);
    json_t *number = json_object_get(json_array_get(root, 0), name);
    assert_true(json_is_integer(number));
    uint64_t value = (uint64_t)json_integer_value(number);
    json_decref(root);
    return value;
}

void consul_expect_stored(const char *key, const char *value)
{
    char path[600];

    snprintf(path, sizeof(path), "/v1/kv/%s?raw", key);
    consul_expect("GET", path, NULL, 200, value);
}

static void *poll_run(void *context)
{
    struct consul_poll *poll = context;

    rights_http(poll->token, (struct http_request){.address = consul_address(), .path = poll->path},
                &poll->answer);
    return NULL;
}

static uint64_t polls_begun(void)
{
    return http_metric(consul_address(), "tierkv_watch_requests_total");
}

void consul_poll_start(struct consul_poll *poll, const char *path, uint64_t index)
{
    uint64_t begun = polls_begun();

    snprintf(poll->path, sizeof(poll->path), "%s%cindex=%llu&wait=5m", path,
             strchr(path, '?') != NULL ? '&' : '?', (unsigned long long)index);
    poll->token = consul_token;
    assert_int_equal(pthread_create(&poll->thread, NULL, poll_run, poll), 0);
    WAIT_UNTIL(polls_begun() > begun);
}

uint64_t consul_poll_end(struct consul_poll *poll, long status, const char *text)
{
    pthread_join(poll->thread, NULL);
    assert_int_equal(poll->answer.status, status);
    assert_non_null(strstr(poll->answer.body, text));
    const char *field = http_header(&poll->answer, "X-Consul-Index");
    assert_true(field != NULL || status == 403);
    uint64_t index = field != NULL ? strtoull(field, NULL, 10) : 0;
    http_free(&poll->answer);
    return index;
}

char *consul_session_new(const char *body)
{
    struct http_answer answer = consul_ask("PUT", "/v1/session/create", body);
    json_t *root = json_loadb(answer.body, answer.body_len, 0, NULL);
    const char *id = json_string_value(json_object_get(root, "ID"));

    if (answer.status != 200 || id == NULL) {
        fail_msg("%s: %ld %s", body, answer.status, answer.body);
    }
    char *copy = strdup(id);
    json_decref(root);
    http_free(&answer);
    return copy;
}

void consul_expect_lock(const char *key, const char *change, const char *session, const char *body,
                        const char *text)
{
    char path[160];

    snprintf(path, sizeof(path), "/v1/kv/%s?%s=%s", key, change, session);
    consul_expect("PUT", path, body, 200, text);
}

void consul_session_end(char *session)
{
    char path[96];

    snprintf(path, sizeof(path), "/v1/session/destroy/%s", session);
    consul_expect("PUT", path, NULL, 200, "true");
    consul_expect("PUT", path, NULL, 200, "true"); /* Also when it is over */
    free(session);
}

bool consul_is_held_by(const char *key, const char *session)
{
    char path[64];

    snprintf(path, sizeof(path), "/v1/kv/%s", key);
    json_t *root = consul_get(path);
    const char *holder = json_string_value(json_object_get(json_array_get(root, 0), "Session"));
    bool holds = session == NULL ? holder == NULL : holder != NULL && strcmp(holder, session) == 0;
    json_decref(root);
    return holds;
}

void consul_wait_open(void)
{
    WAIT_UNTIL(http_status((struct http_request){.method = "DELETE",
                                                 .address = consul_address(),
                                                 .path = "/v1/kv/open?cas=0"}) == 200);
}

static int leader_open(void **state)
{
    static const char *const flags[] = {"--max-value-bytes=64KiB", NULL};

    consul_cluster = cluster_new(2, flags);
    cluster_node_flag(consul_cluster, 1, "--observer=true");
    cluster_node_run(consul_cluster, 0);
    consul_node = 0;
    consul_expect("PUT", "/v1/kv/early", "1", 200, "true");
    cluster_node_run(consul_cluster, 1);
    consul_wait_open();
    return 0;
}

static int observer_open(void **state)
{
    consul_node = 1;
    consul_wait_open();
    consul_expect("DELETE", "/v1/kv/?recurse", NULL, 200, "true");
    return 0;
}

static int cluster_close(void **state)
{
    cluster_stop(consul_cluster);
    return 0;
}

int consul_run(const struct CMUnitTest *tests, size_t n)
{
    int failed = _cmocka_run_group_tests("the leader", tests, n, leader_open, NULL);

    return failed + _cmocka_run_group_tests("a node that never leads", tests, n, observer_open,
                                            cluster_close);
}
