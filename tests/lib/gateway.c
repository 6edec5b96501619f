/* See gateway.h. */
#include "lib/gateway.h"

#include "lib/http.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Bodies ---- */

static void base64_print(FILE *out, const char *text, size_t n)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    for (size_t i = 0; i < n; i += 3) {
        uint32_t bits = (uint32_t)(unsigned char)text[i] << 16 |
                        (i + 1 < n ? (uint32_t)(unsigned char)text[i + 1] << 8 : 0) |
                        (i + 2 < n ? (uint32_t)(unsigned char)text[i + 2] : 0);
        fprintf(out, "%c%c%c%c", digits[bits >> 18], digits[bits >> 12 & 63],
                i + 1 < n ? digits[bits >> 6 & 63] : '=', i + 2 < n ? digits[bits & 63] : '=');
    }
}

char *gateway_body(const char *text, uint64_t began)
{
    char *body = NULL;
    size_t size;
    FILE *out = open_memstream(&body, &size);
    assert_non_null(out);
    for (; *text != '\0'; text++) {
        if (*text == '<') {
            size_t n = strcspn(text + 1, ">");
            fputc('"', out);
            base64_print(out, text + 1, n);
            fputc('"', out);
            text += n + 1;
        } else if (*text == '@') {
            char *end;
            fprintf(out, "\"%llu\"", (unsigned long long)began + strtoull(text + 1, &end, 10));
            text = end - 1;
        } else {
            fputc(*text == '\'' ? '"' : *text, out);
        }
    }
    assert_int_equal(fclose(out), 0);
    return body;
}

/* ---- Answers ---- */

static bool is_any_of(const char *name, const char *const *names)
{
    while (*names != NULL && strcmp(name, *names) != 0) {
        names++;
    }
    return *names != NULL;
}

void gateway_normalize(json_t *value, uint64_t began)
{
    static const char *const own[] = {"cluster_id", "member_id", "raft_term", "details", NULL};
    static const char *const revisions[] = {"revision", "create_revision", "mod_revision",
                                            "compact_revision", NULL};
    const char *name;
    json_t *member;
    void *next;
    size_t i;
    json_object_foreach_safe(value, next, name, member)
    {
        if (is_any_of(name, own)) {
            json_object_del(value, name);
        } else if (is_any_of(name, revisions)) {
            uint64_t revision = strtoull(json_string_value(member), NULL, 10);
            json_object_set_new(value, name, json_integer((json_int_t)(revision - began)));
        } else {
            gateway_normalize(member, began);
        }
    }
    json_array_foreach(value, i, member)
    {
        gateway_normalize(member, began);
    }
}

json_t *gateway_answer(const char *address, const char *path, const char *body, uint64_t began)
{
    struct http_answer answer;
    char *made = gateway_body(body, began);
    json_t *result = json_array(), *object;
    json_error_t error;
    http_run(
        &(struct http_request){.method = "POST", .address = address, .path = path, .body = made},
        &answer);
    /* Until version 3.4, etcd answers 412 to a failed precondition. */
    json_array_append_new(result, json_integer(answer.status == 412 ? 400 : answer.status));
    size_t at = 0;
    while (at < answer.body_len && (object = json_loadb(answer.body + at, answer.body_len - at,
                                                        JSON_DISABLE_EOF_CHECK, &error)) != NULL) {
        json_array_append_new(result, object);
        at += (size_t)error.position;
        at += strspn(answer.body + at, "\n");
    }
    if (at < answer.body_len) {
        json_array_append_new(result, json_string(answer.body + at));
    }
    gateway_normalize(result, began);
    http_free(&answer);
    free(made);
    return result;
}

char *gateway_text(const char *address, const char *path, const char *body, const char *name,
                   const char *under)
{
    struct http_answer answer;
    char *made = gateway_body(body, 0);
    http_run(
        &(struct http_request){.method = "POST", .address = address, .path = path, .body = made},
        &answer);
    json_t *object = json_loads(answer.body, 0, NULL);
    const json_t *member = json_object_get(object, name);
    member = json_is_array(member) ? json_array_get(member, 0) : member;
    member = under != NULL ? json_object_get(member, under) : member;
    char *text = json_is_string(member) ? strdup(json_string_value(member)) : NULL;
    json_decref(object);
    http_free(&answer);
    free(made);
    return text;
}

uint64_t gateway_revision(const char *address)
{
    char *text = gateway_text(address, "/v3/kv/range", "{'key': <a>}", "header", "revision");
    assert_non_null(text);
    uint64_t revision = strtoull(text, NULL, 10);
    free(text);
    return revision;
}

bool gateway_says(const char *address, const char *path, const char *body, long status)
{
    json_t *answer = gateway_answer(address, path, body, 0);
    bool same = json_integer_value(json_array_get(answer, 0)) == status;
    json_decref(answer);
    return same;
}
