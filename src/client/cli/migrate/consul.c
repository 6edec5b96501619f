/* Implements struct source for Consul's key-value store.
 *
 * One request returns a consistent snapshot of all keys, which are parsed as they arrive. Consul
 * has no stream of changes: a blocking query waits until something has changed, and then returns
 * all keys again. So every change is reported as SOURCE_ANEW (scan again), and the next scan reads
 * the response of the blocking query.
 *
 * Sessions are not copied, so a locked key is treated as Consul would treat it when its session
 * ends: it is imported unlocked, or skipped if Consul would delete it.
 */
#include "base/container.h"
#include "client/cli/input_file.h"
#include "client/cli/migrate/retry.h"
#include "client/cli/migrate/source.h"
#include "client/cli/rows.h"

#include "base/base64.h"
#include "client/cli/secret.h"
#include "client/library/endpoint.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_S 60
/* The timeout for receiving no bytes. Consul may extend a blocking query's wait by a sixteenth, and
 * also needs time to prepare a long list. */
#define SILENCE_MS ((WAIT_S + WAIT_S / 16 + 15) * 1000)
/* The pause between two scans is as long as the last scan took, up to this limit. */
#define PAUSE_MS_MAX 10000
#define TEXT_MS      1000

struct consul {
    struct source source;
    struct fetch *fetch;
    /* A second connection, which reads the sessions and the catalog while keys are still
     * arriving. */
    struct fetch *side;
    /* A JSON object that maps each Consul session id to what happens to its locked keys when it
     * ends: "release" or "delete". NULL until the current scan needs it. */
    json_t *behaviors;
    bool hides_sessions; /* The token may not list all sessions */
    bool has_told_of_locks;
    uint64_t timeout_ms;
    char *target; /* The path and query that list the keys */
    char token[4096];
    /* A blocking query has reported a change, and the next scan reads its response. */
    bool answered;
    /* When the last scan began, and the earliest time for the next request. */
    uint64_t began_ms, next_ms;
    struct tierkv_row row;
};

static void consul_close(struct source *source)
{
    struct consul *consul = container_of(source, struct consul, source);
    fetch_close(consul->fetch);
    fetch_close(consul->side);
    json_decref(consul->behaviors);
    row_close(&consul->row);
    free(consul->target);
    free(consul);
}

/* ---- Sending requests to Consul ---- */

/* Reloads the token from CONSUL_HTTP_TOKEN_FILE. Returns whether the token has changed. */
static bool token_refresh(struct consul *consul)
{
    const char *path = cli_variable("CONSUL_HTTP_TOKEN_FILE", NULL);
    if (path == NULL) {
        return false;
    }
    char line[sizeof(consul->token)];
    char *token = secret_reload(path, false);
    const bool is_new = token != NULL &&
                        snprintf(line, sizeof(line), "X-Consul-Token: %.*s",
                                 (int)strcspn(token, "\r"), token) < (int)sizeof(line) &&
                        strcmp(line, consul->token) != 0;
    if (is_new) {
        memcpy(consul->token, line, strlen(line) + 1);
    }
    secret_free(token);
    return is_new;
}

/* Starts a request for all keys. If `index` is not 0, it is a blocking query that waits for a
 * change after that index. */
static enum source_status list_begin(struct consul *consul, uint64_t index)
{
    char query[64] = "", *path;
    token_refresh(consul);
    if (index != 0) {
        snprintf(query, sizeof(query), "&index=%" PRIu64 "&wait=%ds", index, WAIT_S);
    }
    bool good = asprintf(&path, "%s%s", consul->target, query) >= 0;
    if (good) {
        good = fetch_start(
            consul->fetch,
            &(struct fetch_request){.path = path,
                                    .headers = {consul->token[0] != '\0' ? consul->token : NULL},
                                    .silence_ms = SILENCE_MS});
        free(path);
    }
    if (!good) {
        return source_fail(&consul->source, SOURCE_REFUSED, "out of memory");
    }
    return SOURCE_OK;
}

/* Checks the status and headers of a response with keys, and stores its X-Consul-Index in
 * *ret_index. Status 404 means an empty list. */
static enum source_status check_response_headers(struct consul *consul, uint64_t *ret_index)
{
    struct source *source = &consul->source;
    long status = fetch_status(consul->fetch);
    const char *index = fetch_header(consul->fetch, "X-Consul-Index");
    *ret_index = index != NULL ? strtoull(index, NULL, 10) : 0;
    if ((status == 200 || status == 404) && *ret_index != 0) {
        const char *filtered = fetch_header(consul->fetch, "X-Consul-Results-Filtered-By-ACLs");
        if (filtered == NULL || strcmp(filtered, "true") != 0) {
            return SOURCE_OK;
        }
        return source_fail(
            source, SOURCE_REFUSED,
            "the token may not read all of these keys: set CONSUL_HTTP_TOKEN to another "
            "one, or name a --prefix");
    }
    while (fetch_wait(consul->fetch, TEXT_MS) == FETCH_BYTES) {
        /* Receive the body, which holds the error message. */
    }
    size_t n;
    const char *text = fetch_text(consul->fetch, &n);
    if (status == 401 || status == 403) {
        return source_fail(source, token_refresh(consul) ? SOURCE_AGAIN : SOURCE_REFUSED,
                           "%s: %.*s. Set CONSUL_HTTP_TOKEN to a token that may read the keys",
                           fetch_endpoint(consul->fetch), (int)strcspn(text, "\n"), text);
    }
    if (status == 413) {
        return source_fail(source, SOURCE_REFUSED,
                           "%s does not list so many keys at once: copy parts with --prefix",
                           fetch_endpoint(consul->fetch));
    }
    if (status == 429 || status >= 500) {
        source_fail(source, SOURCE_AGAIN, "%s answered %ld: %.*s", fetch_endpoint(consul->fetch),
                    status, (int)strcspn(text, "\n"), text);
        fetch_elsewhere(consul->fetch);
        return SOURCE_AGAIN;
    }
    return source_strange(source, consul->fetch, "its HTTP port is 8500 by default");
}

struct fetch *source_consul_side(struct source *source, const char **ret_token)
{
    struct consul *consul = container_of(source, struct consul, source);

    token_refresh(consul);
    *ret_token = consul->token[0] != '\0' ? consul->token : NULL;
    return consul->side;
}

/* ---- Handling keys that a Consul session has locked ---- */

/* Lists Consul's sessions into consul->behaviors. Returns SOURCE_ANEW if Consul does not respond. */
static enum source_status behaviors_read(struct consul *consul)
{
    const struct fetch_request request = {
        .path = "/v1/session/list",
        .headers = {consul->token[0] != '\0' ? consul->token : NULL},
        .silence_ms = consul->timeout_ms};
    enum fetch_event event = FETCH_QUIET;
    const char *text;
    size_t n;
    consul->behaviors = json_object();
    if (consul->behaviors == NULL || !fetch_start(consul->side, &request)) {
        return source_fail(&consul->source, SOURCE_REFUSED, "out of memory");
    }
    while (event == FETCH_QUIET || event == FETCH_BYTES) {
        event = fetch_wait(consul->side, 200);
        while (fetch_object(consul->side, &text, &n)) {
            json_t *session = row_json_load(text, n);
            (void)json_object_set(consul->behaviors, row_text(session, "ID"),
                                  json_object_get(session, "Behavior"));
            json_decref(session);
        }
    }
    if (event == FETCH_FAILED) {
        source_unreachable(&consul->source, consul->side);
        return SOURCE_ANEW;
    }
    const char *filtered = fetch_header(consul->side, "X-Consul-Results-Filtered-By-ACLs");
    consul->hides_sessions =
        fetch_status(consul->side) == 403 || (filtered != NULL && strcmp(filtered, "true") == 0);
    return SOURCE_OK;
}

/* Handles a key that `session` has locked. Sets the row's `holder` if the key would end with the
 * session. Otherwise notes, once in a run, that locks are imported unlocked. Returns SOURCE_ANEW if
 * the session has ended since the scan began, because the key may be gone. */
static enum source_status handle_locked_key(struct consul *consul, const char *session)
{
    if (consul->behaviors == NULL) {
        const enum source_status status = behaviors_read(consul);
        if (status != SOURCE_OK) {
            return status;
        }
    }
    if (json_object_get(consul->behaviors, session) == NULL) {
        return source_fail(&consul->source, consul->hides_sessions ? SOURCE_REFUSED : SOURCE_ANEW,
                           "Consul does not show the session of a locked key, so it is unknown "
                           "whether the key ends with it. Set CONSUL_HTTP_TOKEN to a token that "
                           "may read all sessions, and repeat this command");
    }
    consul->row.holder = row_says(consul->behaviors, session, "delete");
    if (consul->row.holder == 0 && !consul->has_told_of_locks) {
        consul->has_told_of_locks = true;
        fprintf(stderr,
                "tierkv: note: sessions are not copied, so locks such as %s arrive free. Stop "
                "their holders before clients move\n",
                cli_line(consul->row.key, consul->row.key_len, 200).text);
    }
    return SOURCE_OK;
}

/* ---- Scanning all keys ---- */

/* Requests all keys, unless a blocking query has already begun to return them. Then checks the
 * response's status and headers. */
static enum source_status await_key_list(struct consul *consul, uint64_t *ret_index)
{
    if (!consul->answered) {
        const enum source_status status = list_begin(consul, 0);
        if (status != SOURCE_OK) {
            return status;
        }
        enum fetch_event event;
        do {
            event = fetch_wait(consul->fetch, 200);
        } while (event == FETCH_QUIET && !migrate_is_ended());
        if (event == FETCH_FAILED) {
            return source_unreachable(&consul->source, consul->fetch);
        }
    }
    return check_response_headers(consul, ret_index);
}

static enum source_status consul_scan(struct source *source)
{
    struct consul *consul = container_of(source, struct consul, source);
    uint64_t index = 0;
    json_decref(consul->behaviors);
    consul->behaviors = NULL;
    consul->began_ms = cli_now_ms(CLOCK_MONOTONIC);
    const enum source_status status = await_key_list(consul, &index);
    consul->answered = false;
    source->revision = source->head = index;
    return status;
}

/* Returns whether Consul has replaced bytes in this JSON text. Consul writes invalid UTF-8 as the
 * escape sequence for U+FFFD, but writes a real U+FFFD character unescaped. */
static bool is_mangled(const char *text, size_t n)
{
    static const char escape[] = "\\ufffd";
    const char *end = text + n;
    for (const char *at = text; (at = memmem(at, (size_t)(end - at), escape, 6)) != NULL; at++) {
        size_t slashes = 0;
        while (at - slashes > text && at[-1 - (ptrdiff_t)slashes] == '\\') {
            slashes++;
        }
        if (slashes % 2 == 0) {
            return true;
        }
    }
    return false;
}

/* Parses one JSON object of Consul's key list into consul->row. */
static enum source_status entry_read(struct consul *consul, const char *text, size_t n)
{
    struct source *source = &consul->source;
    struct tierkv_row *row = &consul->row;
    json_t *entry = row_json_load(text, n);
    const json_t *key = json_object_get(entry, "Key"), *value = json_object_get(entry, "Value");
    size_t key_len = json_string_length(key), value_len = json_string_length(value);
    enum source_status status = SOURCE_OK;

    row_close(row);
    *row = (struct tierkv_row){.key = malloc(key_len + 1),
                               .key_len = key_len,
                               .value = malloc(value_len + 1),
                               .revision = row_number(entry, "ModifyIndex"),
                               .created = row_number(entry, "CreateIndex"),
                               .flags = row_number(entry, "Flags")};
    if (row->key == NULL || row->value == NULL) {
        status = source_fail(source, SOURCE_REFUSED, "out of memory");
    } else if (!json_is_string(key) ||
               (value_len > 0 &&
                !base64_decode(json_string_value(value), value_len, row->value, &row->value_len))) {
        status = source_strange(source, consul->fetch, "a member of the list is no key");
    } else {
        memcpy(row->key, json_string_value(key), key_len);
        row->key[key_len] = row->value[row->value_len] = '\0';
        status = is_mangled(text, n) ? SOURCE_ILLEGIBLE : SOURCE_OK;
    }
    if (status == SOURCE_OK && *row_text(entry, "Session") != '\0') {
        status = handle_locked_key(consul, row_text(entry, "Session"));
    }
    json_decref(entry);
    return status;
}

static enum source_status consul_next(struct source *source, const struct tierkv_row **ret_row)
{
    struct consul *consul = container_of(source, struct consul, source);
    const char *text;
    size_t n;
    while (!fetch_object(consul->fetch, &text, &n)) {
        if (!fetch_runs(consul->fetch) && fetch_status(consul->fetch) == 200 &&
            !fetch_list_has_ended(consul->fetch)) {
            source_fail(source, SOURCE_ANEW, "%s: the list of keys is cut off",
                        fetch_endpoint(consul->fetch));
            fetch_elsewhere(consul->fetch);
            return SOURCE_ANEW;
        }
        if (!fetch_runs(consul->fetch)) {
            uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC), took_ms = now_ms - consul->began_ms;
            consul->next_ms = now_ms + (took_ms < PAUSE_MS_MAX ? took_ms : PAUSE_MS_MAX);
            source->attached = true;
            *ret_row = NULL;
            return SOURCE_OK;
        }
        /* If the response breaks off, the scan must start again: another request would return
         * another snapshot. */
        if (fetch_wait(consul->fetch, 200) == FETCH_FAILED) {
            source_unreachable(source, consul->fetch);
            return SOURCE_ANEW;
        }
    }
    enum source_status status = entry_read(consul, text, n);
    *ret_row = &consul->row;
    return status;
}

/* ---- Following changes ---- */

static enum source_status consul_follow(struct source *source, uint64_t wait_ms,
                                        const struct tierkv_row **ret_rows, size_t *ret_n)
{
    struct consul *consul = container_of(source, struct consul, source);
    uint64_t index = 0, now_ms = cli_now_ms(CLOCK_MONOTONIC);
    *ret_rows = NULL;
    *ret_n = 0;
    if (now_ms < consul->next_ms) {
        uint64_t left_ms = consul->next_ms - now_ms;
        migrate_pause(left_ms < wait_ms ? left_ms : wait_ms);
        return SOURCE_OK;
    }
    enum source_status status = SOURCE_OK;
    /* After a failure, Consul may have other data at the same X-Consul-Index (its revision number).
     * The last index is then ignored, and all keys are read again. */
    bool known = source->attached;
    if (!fetch_runs(consul->fetch)) {
        status = list_begin(consul, known ? source->revision : 0);
        if (status != SOURCE_OK) {
            return status;
        }
    }
    const enum fetch_event event = fetch_wait(consul->fetch, wait_ms);
    if (event == FETCH_QUIET) {
        return SOURCE_OK;
    }
    if (event == FETCH_FAILED) {
        status = source_unreachable(source, consul->fetch);
    } else {
        status = check_response_headers(consul, &index);
    }
    source->attached = status == SOURCE_OK;
    if (status != SOURCE_OK || (known && index == source->revision)) {
        /* The query failed, or timed out without a change. */
        fetch_stop(consul->fetch);
        return status;
    }
    consul->answered = true;
    return SOURCE_ANEW;
}

static const struct source_type type = {.name = "Consul",
                                        .is_known_by_address = true,
                                        .scan = consul_scan,
                                        .next = consul_next,
                                        .follow = consul_follow,
                                        .close = consul_close};

/* Reads the token from CONSUL_HTTP_TOKEN_FILE, or else from CONSUL_HTTP_TOKEN. Returns an exit
 * code. */
static int token_read(struct consul *consul)
{
    const char *path = cli_variable("CONSUL_HTTP_TOKEN_FILE", NULL);
    char *text = NULL;
    size_t n;
    int code = CLI_OK;
    if (path != NULL) {
        code = input_file_read_text(path, INPUT_FILE_SECRET, &text, &n);
    }
    const char *token = text != NULL ? text : cli_variable("CONSUL_HTTP_TOKEN", NULL);
    if (code == CLI_OK && token != NULL &&
        snprintf(consul->token, sizeof(consul->token), "X-Consul-Token: %.*s",
                 (int)strcspn(token, "\r\n"), token) >= (int)sizeof(consul->token)) {
        code = source_open_fail("--from-consul", "needs a shorter token");
    }
    consul->source.has_credentials |= token != NULL;
    free(text);
    return code;
}

/* Creates both HTTP clients, builds the path that lists the keys, and reads the token. Returns an
 * exit code. */
static int prepare_requests(struct consul *consul, const struct fetch_options *options)
{
    const char *wrong = fetch_open(options, &consul->fetch);
    if (wrong == NULL) {
        wrong = fetch_open(options, &consul->side);
    }
    if (wrong != NULL) {
        return source_open_fail("--from-consul", wrong);
    }
    consul->target = endpoint_key_target("/v1/kv/", consul->source.prefix,
                                         consul->source.prefix_len, "?recurse&consistent");
    if (consul->target == NULL) {
        return source_open_fail("--from-consul", "out of memory");
    }
    return token_read(consul);
}

int source_consul_open(const struct cli *cli, struct source **ret_source)
{
    if (source_pems_admit("CONSUL_CACERT", "CONSUL_CLIENT_CERT", "CONSUL_CLIENT_KEY") != CLI_OK) {
        return CLI_FAILED;
    }
    const char *prefix = cli_copy_options.only != NULL ? cli_copy_options.only : "";
    /* No Consul key begins with a slash, and Consul's own CLI strips it too. */
    prefix += strspn(prefix, "/");
    const struct fetch_options options = {.endpoints = cli_copy_options.from_consul,
                                          .port = "8500",
                                          .authority = cli_variable("CONSUL_CACERT", NULL),
                                          .certificate = cli_variable("CONSUL_CLIENT_CERT", NULL),
                                          .key = cli_variable("CONSUL_CLIENT_KEY", NULL),
                                          .authority_variable = "CONSUL_CACERT"};
    struct consul *consul = calloc(1, sizeof(*consul));
    if (consul == NULL) {
        return cli_no_memory();
    }
    consul->source = (struct source){
        .type = &type,
        .prefix = prefix,
        .prefix_len = strlen(prefix),
        .id = source_hash(cli_copy_options.from_consul, strlen(cli_copy_options.from_consul))};
    consul->source.has_credentials = options.certificate != NULL;
    consul->timeout_ms = cli->timeout_ms;
    const int code = prepare_requests(consul, &options);
    if (code != CLI_OK) {
        consul_close(&consul->source);
        return code;
    }
    *ret_source = &consul->source;
    return CLI_OK;
}
