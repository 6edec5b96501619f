/* See catalog.h. */
#include "lib/catalog.h"

#include "lib/expect.h"
#include "lib/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *catalog_client;
static char picked[4096];

#define CLIENT(...) AT_CONSUL_WITH(.from = catalog_client, __VA_ARGS__)

void catalog_put_gets(const char *path, const char *body, long status, const char *text)
{
    char *json = rights_quoted(body);
    expect(CLIENT(.body = json), "PUT %s", status, textf("~%s", text), path);
    free(json);
}

void catalog_put(const char *path, const char *body)
{
    catalog_put_gets(path, body, 200, "");
}

void catalog_register(const char *body)
{
    catalog_put("/v1/agent/service/register", body);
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

const char *catalog_pick(const char *path, const char *members)
{
    ask(CLIENT(), "GET %s", path);
    json_t *root = json_loads(answer.body, JSON_DECODE_ANY, NULL);
    *picked = '\0';
    if (answer.status == 200 && root != NULL) {
        value_pick(root, members);
    } else {
        snprintf(picked, sizeof(picked), "%ld %s", answer.status, answer.body);
    }
    json_decref(root);
    return picked;
}

uint64_t catalog_index_of(const char *path)
{
    ask(CLIENT(), "GET %s", path);
    assert_non_null(http_header(&answer, "X-Consul-Index"));
    return consul_index_answered();
}
