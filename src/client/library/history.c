/* Requests the versions of a key, or the revision at a time, and parses the response. */
#include "base/when.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Copies the JSON string field `name` to *ret_text, which stays unchanged if the field is absent.
 * Returns false if out of memory. */
static bool text_copy(const json_t *object, const char *name, char **ret_text)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text == NULL || (*ret_text = strdup(text)) != NULL;
}

/* Parses one entry of the response's "versions". Returns 0 or a TIERKV_ code. */
static int version_read(const json_t *object, struct tierkv_key_version *version)
{
    char *value = NULL;
    int status = row_bytes_read(object, "value", &value, &version->value_len);

    version->revision = row_number(object, "revision");
    version->time_ms = when_time_ms(json_string_value(json_object_get(object, "time")));
    version->deleted = json_is_true(json_object_get(object, "deleted"));
    version->secret =
        value == NULL && !version->deleted && json_is_true(json_object_get(object, "secret"));
    version->flags = row_number(object, "flags");
    version->expires_ms = row_number(object, "expires_ms");
    version->value = value;
    if (status != 0) {
        return status;
    }
    if (version->revision == 0 || (value != NULL) == (version->deleted || version->secret)) {
        return TIERKV_PROTOCOL;
    }
    if (value == NULL && (version->value = calloc(1, 1)) == NULL) {
        return TIERKV_NO_MEMORY;
    }
    if (!text_copy(object, "user", &version->user) || !text_copy(object, "from", &version->from) ||
        !text_copy(object, "note", &version->note)) {
        return TIERKV_NO_MEMORY;
    }
    return 0;
}

/* Parses the JSON response into `versions`. Returns 0 or a TIERKV_ code. The caller frees
 * `versions` even after a failure. */
static int versions_read(const json_t *root, struct tierkv_versions *versions)
{
    const json_t *list = json_object_get(root, "versions"), *one;
    size_t i;
    int status = json_is_array(list) ? 0 : TIERKV_PROTOCOL;

    versions->next = row_number(root, "next");
    versions->oldest = row_number(root, "oldest");
    versions->versions = calloc(json_array_size(list) + 1, sizeof(*versions->versions));
    if (versions->versions == NULL) {
        return TIERKV_NO_MEMORY;
    }
    json_array_foreach(list, i, one)
    {
        status = version_read(one, &versions->versions[versions->n++]);
        if (status != 0) {
            return status;
        }
    }
    return status;
}

void tierkv_versions_free(struct tierkv_versions *versions)
{
    if (versions == NULL) {
        return;
    }
    for (size_t i = 0; i < versions->n; i++) {
        free(versions->versions[i].value);
        free(versions->versions[i].user);
        free(versions->versions[i].from);
        free(versions->versions[i].note);
    }
    free(versions->versions);
    free(versions->json);
    free(versions);
}

/* Builds *ret_versions from the response. Takes ownership of the response body, even on failure. */
static int answer_read(struct tierkv_client *client, struct exchange_answer *answer,
                       struct tierkv_versions **ret_versions)
{
    struct tierkv_versions *versions = calloc(1, sizeof(*versions));
    json_t *root = row_json_load(answer->body, answer->body_len);
    int status;

    if (versions == NULL) {
        status = TIERKV_NO_MEMORY;
    } else {
        status = versions_read(root, versions);
    }
    json_decref(root);
    if (status != 0) {
        tierkv_versions_free(versions);
        exchange_answer_free(answer);
        return call_fail(client, status,
                         status == TIERKV_PROTOCOL ? "the answer has no list of versions"
                                                   : tierkv_strerror(status));
    }
    versions->json = answer->body;
    *ret_versions = versions;
    return 0;
}

/* Reads one page. The arguments are those of tierkv_history_by(). */
static int page_read(struct tierkv_client *client, const void *key, size_t key_len,
                     enum tierkv_level level, uint64_t before, unsigned limit, const char *author,
                     struct tierkv_versions **ret_versions)
{
    struct exchange_answer answer;
    char query[100], *target = NULL;

    if ((unsigned)level > TIERKV_LEVEL_STALE) {
        return call_fail(client, TIERKV_INVALID, "no such level");
    }
    int n = snprintf(query, sizeof(query), "?level=%s", call_levels[level]);
    if (before != 0) {
        n += snprintf(query + n, sizeof(query) - (size_t)n, "&before=%" PRIu64, before);
    }
    if (limit != 0) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&limit=%u", limit);
    }
    int status = call_target(client, "/history/", key, key_len, query, &target);
    if (status != 0) {
        return status;
    }
    status = call_run_at(client, endpoint_text_add(target, "author", author),
                         (struct call){.method = "GET", .anywhere = level == TIERKV_LEVEL_STALE},
                         &answer);
    if (status != 0) {
        return status;
    }
    return answer_read(client, &answer, ret_versions);
}

int tierkv_history_by(struct tierkv_client *client, const void *key, size_t key_len,
                      enum tierkv_level level, uint64_t before, unsigned limit, const char *author,
                      struct tierkv_versions **ret_versions)
{
    /* The server limits its search for one page, so a page may be empty although more follow. */
    for (;;) {
        struct tierkv_versions *page = NULL;
        const int status = page_read(client, key, key_len, level, before, limit, author, &page);
        if (page == NULL) {
            return status;
        }
        if (page->n > 0 || page->next == 0 || (before != 0 && page->next >= before)) {
            *ret_versions = page;
            return 0;
        }
        before = page->next;
        tierkv_versions_free(page);
    }
}

int tierkv_history(struct tierkv_client *client, const void *key, size_t key_len,
                   enum tierkv_level level, uint64_t before, unsigned limit,
                   struct tierkv_versions **ret_versions)
{
    return tierkv_history_by(client, key, key_len, level, before, limit, NULL, ret_versions);
}

int tierkv_revision_at(struct tierkv_client *client, const char *when, enum tierkv_level level,
                       uint64_t *ret_revision)
{
    char query[32];
    json_t *root = NULL;

    if ((unsigned)level > TIERKV_LEVEL_STALE) {
        return call_fail(client, TIERKV_INVALID, "no such level");
    }
    snprintf(query, sizeof(query), "&level=%s", call_levels[level]);
    char *target = endpoint_key_target("/revision?at=", when, strlen(when), query);
    int status = call_write_at(
        client, target, (struct call){.method = "GET", .anywhere = level == TIERKV_LEVEL_STALE},
        &root);
    if (status == 0 && !json_is_integer(json_object_get(root, "revision"))) {
        status = call_fail(client, TIERKV_PROTOCOL, "the answer names no revision");
    }
    if (status == 0) {
        *ret_revision = row_number(root, "revision");
    }
    json_decref(root);
    return status;
}
