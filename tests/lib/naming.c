/* See naming.h. */
#include "lib/naming.h"

#include "lib/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *naming_client;
static char picked[4096];

static struct http_answer client_ask(const char *method, const char *path, const char *body)
{
    const struct http_request request = {.method = method,
                                         .address = consul_address(),
                                         .from = naming_client,
                                         .path = path,
                                         .body = body};
    struct http_answer answer;
    rights_http(consul_token, request, &answer);
    return answer;
}

void naming_put_gets(const char *path, const char *body, long status, const char *text)
{
    char *json = strdup(body);
    for (char *quote = json; (quote = strchr(quote, '\'')) != NULL;) {
        *quote = '"';
    }
    struct http_answer answer = client_ask("PUT", path, json);
    free(json);
    if (answer.status != status || strstr(answer.body, text) == NULL) {
        fail_msg("%s %.200s: %ld %s instead of %ld %s", path, body, answer.status, answer.body,
                 status, text);
    }
    http_free(&answer);
}

void naming_put(const char *path, const char *body)
{
    naming_put_gets(path, body, 200, "");
}

void naming_register(const char *body)
{
    naming_put("/v1/agent/service/register", body);
}

static void picked_add(const char *text)
{
    const size_t n = strlen(picked);
    snprintf(picked + n, sizeof(picked) - n, "%s%s", n > 0 ? " " : "", text);
}

static void value_pick(json_t *value, const char *members)
{
    const size_t n = strcspn(members, ".");
    if (n == 0 && !json_is_array(value)) {
        char *json = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
        picked_add(json_is_string(value) ? json_string_value(value) : json);
        free(json);
        return;
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        value_pick(json_array_get(value, i), members);
    }
    for (void *at = json_object_iter(value); at != NULL; at = json_object_iter_next(value, at)) {
        const char *name = json_object_iter_key(at);
        if (*members == '*' || (strlen(name) == n && memcmp(name, members, n) == 0)) {
            value_pick(json_object_iter_value(at), members + n + (members[n] == '.'));
        }
    }
}

const char *naming_pick(const char *path, const char *members)
{
    struct http_answer answer = client_ask("GET", path, NULL);
    json_t *root = json_loads(answer.body, JSON_DECODE_ANY, NULL);
    *picked = '\0';
    if (answer.status == 200 && root != NULL) {
        value_pick(root, members);
    } else {
        snprintf(picked, sizeof(picked), "%ld %s", answer.status, answer.body);
    }
    json_decref(root);
    http_free(&answer);
    return picked;
}

uint64_t naming_index_of(const char *path)
{
    struct http_answer answer = client_ask("GET", path, NULL);
    const char *index = http_header(&answer, "X-Consul-Index");
    assert_non_null(index);
    http_free(&answer);
    return strtoull(index, NULL, 10);
}
