/* See rights.h: users and their requests. rights_probes.c has the probes. */
#include "lib/rights.h"

#include "lib/test.h"
#include "lib/wait.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

char *rights_quoted(const char *text)
{
    char *copy = text != NULL ? strdup(text) : NULL;
    for (char *at = copy; at != NULL && (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    return copy;
}

/* Sends a request of the administrator, which must succeed. Sets *ret_json to the answer's JSON, or to
 * NULL if it has none. Returns false if a change has been made, but a member has not yet confirmed it. */
static bool root_send(const struct rights *rights, const char *method, const char *path,
                      const char *body, json_t **ret_json)
{
    char *text = rights_quoted(body);
    struct http_answer answer;
    http_run(&(struct http_request){.address = rights->address,
                                    .method = method,
                                    .path = path,
                                    .body = text,
                                    .token = rights->root},
             &answer);
    free(text);
    *ret_json = json_loads(answer.body, 0, NULL);
    const bool lags =
        answer.status == 202 && json_array_size(json_object_get(*ret_json, "lagging")) > 0;
    if (answer.status != 200 && !lags) {
        fail_msg("%s %s: %ld %s", method, path, answer.status, answer.body);
    }
    http_free(&answer);
    return !lags;
}

/* Writes the administrator as it is. A member that confirms this has all earlier changes, too. */
static bool all_members_confirm(const struct rights *rights)
{
    json_t *json;
    const bool is_confirmed = root_send(rights, "PUT", "/users/" GRANTS_ROOT, "{}", &json);
    json_decref(json);
    return is_confirmed;
}

/* Returns the answer's JSON, or NULL if it has none. The request is sent only once, since a second
 * one could add another token, or find nothing to delete. */
static json_t *root_ask(const struct rights *rights, const char *method, const char *path,
                        const char *body)
{
    json_t *json;
    if (!root_send(rights, method, path, body, &json)) {
        WAIT_UNTIL(all_members_confirm(rights));
    }
    return json;
}

void rights_do(const struct rights *rights, const char *method, const char *path, const char *body)
{
    json_decref(root_ask(rights, method, path, body));
}

/* Adds a user without roles, and returns its token. */
static const char *user_add(struct rights *rights, const char *name)
{
    assert_true(rights->n_users < RIGHTS_USERS_MAX);
    char path[128], *token = rights->users[rights->n_users].token;
    snprintf(rights->users[rights->n_users].name, sizeof(rights->users[0].name), "%s", name);
    rights->n_users++;
    snprintf(path, sizeof(path), "/users/%s", name);
    rights_do(rights, "PUT", path, "{}");
    snprintf(path, sizeof(path), "/users/%s/tokens", name);
    json_t *json = root_ask(rights, "POST", path, "{}");
    assert_true(json_is_string(json_object_get(json, "token")));
    snprintf(token, RIGHTS_TOKEN_BYTES, "%s", json_string_value(json_object_get(json, "token")));
    json_decref(json);
    return token;
}

void rights_open(struct rights *rights, const char *address)
{
    *rights = (struct rights){.address = address};
    rights->root = user_add(rights, GRANTS_ROOT);
    rights_do(rights, "PUT", "/users/root/roles/root", NULL);
    rights_do(rights, "PUT", "/auth", "{'enabled':true}");
}

const char *rights_user(struct rights *rights, const char *name, const char *role)
{
    char path[192];
    snprintf(path, sizeof(path), "/roles/%s", name);
    rights_do(rights, "PUT", path, role);
    for (size_t i = 0; i < rights->n_users; i++) {
        if (strcmp(rights->users[i].name, name) == 0) {
            return rights->users[i].token;
        }
    }
    const char *token = user_add(rights, name);
    snprintf(path, sizeof(path), "/users/%s/roles/%s", name, name);
    rights_do(rights, "PUT", path, NULL);
    return token;
}
