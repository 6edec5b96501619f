/* See expect.h. */
#include "lib/expect.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define TEXTS_N 4

thread_local struct http_answer answer;
static thread_local json_t *parsed; /* Of the answer, once somebody has asked for it */
static thread_local char *texts[TEXTS_N];
static pthread_key_t thread_end;

static void thread_free(void *unused)
{
    http_free(&answer);
    json_decref(parsed);
    for (size_t i = 0; i < TEXTS_N; i++) {
        free(texts[i]);
    }
}

__attribute__((constructor)) static void thread_end_create(void)
{
    pthread_key_create(&thread_end, thread_free);
}

/* ---- Texts ---- */

static char *requoted(const char *text)
{
    char *copy = strdup(text);

    assert_non_null(copy);
    for (char *at = copy; (at = strpbrk(at, "'`")) != NULL; at++) {
        *at = *at == '`' ? '\'' : '"';
    }
    return copy;
}

__attribute__((format(printf, 1, 0))) static char *formatted(const char *format, va_list arguments)
{
    char *own = requoted(format), *text;

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    assert_true(vasprintf(&text, own, arguments) >= 0);
#pragma GCC diagnostic pop
    free(own);
    pthread_setspecific(thread_end, &answer);
    return text;
}

const char *textf(const char *format, ...)
{
    static thread_local size_t n;
    va_list arguments;

    va_start(arguments, format);
    char *text = formatted(format, arguments);
    va_end(arguments);
    free(texts[++n % TEXTS_N]);
    return texts[n % TEXTS_N] = text;
}

/* The caller frees it. */
static char *wanted_copy(const char *wanted)
{
    for (size_t i = 0; i < TEXTS_N; i++) {
        if (wanted == texts[i]) {
            return strdup(wanted); /* It has its quotes already */
        }
    }
    return requoted(wanted);
}

/* ---- The answer ---- */

json_t *answered_json(const char *path)
{
    if (parsed == NULL) {
        parsed = json_loadb(answer.body, answer.body_len, 0, NULL);
    }
    json_t *part = parsed;
    for (size_t n; *path != '\0'; path += n + (path[n] == '.')) {
        n = strcspn(path, ".");
        part = json_is_array(part) ? json_array_get(part, strtoul(path, NULL, 10))
                                   : json_object_getn(part, path, n);
    }
    return part;
}

uint64_t answered_number(const char *path)
{
    return (uint64_t)json_integer_value(answered_json(path));
}

const char *answered_text(const char *path)
{
    const char *text = json_string_value(answered_json(path));

    return text != NULL ? text : "";
}

static bool is_subset(json_t *wanted, const json_t *whole)
{
    if (!json_is_object(wanted) && !json_is_array(wanted)) {
        return json_equal(wanted, whole);
    }
    bool is = whole != NULL && json_typeof(wanted) == json_typeof(whole) &&
              json_array_size(wanted) == json_array_size(whole);
    for (size_t i = 0; is && i < json_array_size(wanted); i++) {
        is = is_subset(json_array_get(wanted, i), json_array_get(whole, i));
    }
    for (void *at = json_object_iter(wanted); is && at != NULL;
         at = json_object_iter_next(wanted, at)) {
        is =
            is_subset(json_object_iter_value(at), json_object_get(whole, json_object_iter_key(at)));
    }
    return is;
}

static bool body_is(const char *wanted)
{
    if (*wanted == '\0' || *wanted == '~') {
        return *wanted == '\0' || strstr(answer.body, wanted + 1) != NULL;
    }
    if (*wanted == '=' || *wanted == '^') {
        const size_t n = strlen(wanted + 1);
        return strncmp(answer.body, wanted + 1, n) == 0 && (*wanted == '^' || answer.body_len == n);
    }
    json_t *subset = json_loads(wanted, 0, NULL);
    if (subset == NULL) {
        fail_msg("the wanted body is no JSON, and begins with none of = ^ ~: %s", wanted);
    }
    const bool is = is_subset(subset, answered_json(""));
    json_decref(subset);
    return is;
}

bool answered(const char *wanted)
{
    char *own = wanted_copy(wanted);
    const bool is = body_is(own);

    free(own);
    return is;
}

/* ---- Requests ---- */

static void request_send(struct http_request request, const char *text)
{
    char *copy = strdup(text), *rest = copy;
    struct http_answer next;
    size_t n_headers = 0;

    assert_true(copy != NULL && strchr(copy, ' ') != NULL);
    request.method = strsep(&rest, " ");
    const bool has_headers = rest[strcspn(rest, " \n")] == '\n';
    request.path = strsep(&rest, " \n");
    for (const char *line; has_headers && (line = strsep(&rest, "\n")) != NULL && *line != '\0';) {
        while (n_headers < HTTP_HEADERS_MAX - 1 && request.headers[n_headers] != NULL) {
            n_headers++;
        }
        assert_null(request.headers[n_headers]);
        request.headers[n_headers] = line;
    }
    request.body = rest != NULL ? rest : request.body;
    http_run(&request, &next); /* The request may point into the last answer */
    http_free(&answer);
    json_decref(parsed);
    answer = next;
    parsed = NULL;
    free(copy);
}

long ask(struct http_request node, const char *request, ...)
{
    va_list arguments;

    va_start(arguments, request);
    char *text = formatted(request, arguments);
    va_end(arguments);
    request_send(node, text);
    free(text);
    return answer.status;
}

bool expect_by(const char *file, int line, uint64_t end_ms, struct http_request node,
               const char *request, long status, const char *wanted, ...)
{
    va_list arguments;

    va_start(arguments, wanted);
    char *text = formatted(request, arguments), *body = wanted_copy(wanted);
    va_end(arguments);
    request_send(node, text);
    const bool is = answer.status == status && body_is(body);
    const bool fails = !is && clock_now_ms() >= end_ms;
    if (fails) {
        fprintf(stderr, "%s:%d: at %s: %.1000s\n  wanted %ld %.2000s\n  got    %ld %.2000s\n", file,
                line, node.address, text, status, body, answer.status,
                answer.failure != 0 ? textf("(error %d of libcurl)", answer.failure) : answer.body);
    }
    free(text);
    free(body);
    if (fails) {
        _fail(file, line);
    }
    return is;
}
