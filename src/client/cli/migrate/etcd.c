/* A client for etcd's JSON API, used by imports and exports. It finds the API's base path, logs in,
 * sends requests, and translates etcd's errors into an enum source_status. */
#include "client/cli/migrate/etcd.h"

#include "base/container.h"
#include "client/cli/input_file.h"
#include "client/cli/rows.h"

#include "base/base64.h"
#include "client/cli/secret.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PASSWORD_VARIABLE "ETCDCTL_PASSWORD"
/* The base paths of the JSON API, tried in turn after a 404. etcd before 3.4 uses the last two. */
static const char *const apis[] = {"/v3/", "/v3beta/", "/v3alpha/"};
#define APIS_N (sizeof(apis) / sizeof(apis[0]))

/* ---- Classifying etcd's error responses ---- */

static bool says(const char *message, const char *text)
{
    return strstr(message, text) != NULL;
}

enum source_status etcd_judge(struct etcd *etcd, struct fetch *fetch, const json_t *root)
{
    struct source *source = &etcd->source;
    /* "error" is an object in a streamed response, and a string otherwise. */
    const json_t *error = json_object_get(root, "error");
    const json_t *within = json_is_object(error) ? error : root;
    const char *message = json_string_value(json_object_get(within, "message"));
    const char *endpoint = fetch_endpoint(fetch);
    message = message != NULL ? message : json_string_value(error);
    if (message == NULL) {
        return source_strange(
            source, fetch,
            fetch_status(fetch) == 404
                ? "its JSON gateway must be on (--enable-grpc-gateway, or enable-grpc-gateway: "
                  "true in its file), and its port for clients is 2379 by default"
                : "its port for clients is 2379 by default");
    }
    if (says(message, "compacted") || says(message, "future revision")) {
        return source_fail(source, SOURCE_ANEW, "%s: %s", endpoint, message);
    }
    if (says(message, "user name is empty")) {
        return source_fail(
            source, SOURCE_REFUSED,
            "%s requires a user: name one with --etcd-user, and set " PASSWORD_VARIABLE, endpoint);
    }
    if (says(message, "permission denied")) {
        return source_fail(
            source, SOURCE_REFUSED,
            "%s: the user lacks a right to some of these keys: name another --etcd-user, or a "
            "--prefix",
            endpoint);
    }
    if (says(message, "invalid auth token") || says(message, "revision in header is old") ||
        says(message, "auth store is old")) {
        etcd->token[0] = '\0'; /* The next request logs in again */
        return source_fail(source, SOURCE_AGAIN, "%s: %s", endpoint, message);
    }
    uint64_t code = row_number(within, "code");
    if (code == 0) {
        code = row_number(within, "grpc_code");
    }
    /* A retry cannot help with these gRPC codes: INVALID_ARGUMENT, PERMISSION_DENIED,
     * FAILED_PRECONDITION, UNIMPLEMENTED and UNAUTHENTICATED. */
    bool refused = code == 3 || code == 7 || code == 9 || code == 12 || code == 16;
    if (!refused && fetch != etcd->watch) {
        /* Try the next member of etcd, which may be in contact with a leader. */
        fetch_elsewhere(fetch);
    }
    return source_fail(source, refused ? SOURCE_REFUSED : SOURCE_AGAIN, "%s: %s", endpoint,
                       message);
}

enum source_status etcd_identify(struct etcd *etcd, const struct fetch *fetch, const json_t *answer)
{
    struct source *source = &etcd->source;
    const uint64_t id = row_number(json_object_get(answer, "header"), "cluster_id");
    source->id = source->id != 0 ? source->id : id;
    if (id == 0 || id == source->id) {
        return SOURCE_OK;
    }
    return source_fail(source, SOURCE_REFUSED,
                       "%s belongs to another cluster of etcd: its id is %" PRIx64
                       ", and the copy began with %" PRIx64,
                       fetch_endpoint(fetch), id, source->id);
}

/* ---- Logging in and sending requests ---- */

enum source_status etcd_begin(struct etcd *etcd, struct fetch *fetch, const char *path,
                              const char *body, const char *header, uint64_t silence_ms)
{
    char *target;
    bool good = asprintf(&target, "%s%s", apis[etcd->api], path) >= 0;
    if (good) {
        const char *token = etcd->token[0] != '\0' ? etcd->token : header;
        good = fetch_start(
            fetch, &(struct fetch_request){.path = target,
                                           .body = body,
                                           .headers = {token, token != header ? header : NULL},
                                           .silence_ms = silence_ms});
        free(target);
    }
    if (!good) {
        return source_fail(&etcd->source, SOURCE_REFUSED, "out of memory");
    }
    return SOURCE_OK;
}

json_t *etcd_answer_load(const char *text, size_t n, const struct splitter_reader *reader)
{
    if (reader != NULL) {
        return splitter_load(text, n, reader);
    }
    json_t *root = row_json_load(text, n);
    if (root != NULL || n == 0) {
        return root;
    }
    root = json_pack("{s[]}", "stream");
    json_t *stream = json_object_get(root, "stream");
    for (const char *end = text + n, *newline; text < end; text = newline + 1) {
        newline = memchr(text, '\n', (size_t)(end - text));
        if (newline == NULL ||
            json_array_append_new(stream, row_json_load(text, (size_t)(newline - text))) != 0) {
            break;
        }
    }
    if (json_array_size(stream) == 0) {
        json_decref(root);
        return NULL;
    }
    return root;
}

/* Sends one request to the current endpoint, without login or retry. The parameters are those of
 * etcd_ask(). */
static enum source_status ask_once(struct etcd *etcd, const char *path, const char *body,
                                   size_t bytes_max, json_t **ret_root)
{
    struct fetch *fetch = etcd->fetch;
    enum source_status status = etcd_begin(etcd, fetch, path, body, NULL, etcd->timeout_ms);
    if (status != SOURCE_OK) {
        return status;
    }
    enum fetch_event event = FETCH_QUIET;
    size_t n = 0;
    while (event == FETCH_QUIET || event == FETCH_BYTES) {
        event = fetch_wait(fetch, 200);
        (void)fetch_text(fetch, &n);
        if (bytes_max != 0 && n > bytes_max) {
            fetch_stop(fetch);
            return SOURCE_OK;
        }
    }
    if (event == FETCH_FAILED) {
        return source_unreachable(&etcd->source, fetch);
    }
    const char *text = fetch_text(fetch, &n);
    json_t *root = etcd_answer_load(text, n, etcd->reader);
    if (fetch_status(fetch) == 200 && json_is_object(root)) {
        status = etcd_identify(etcd, fetch, root);
    } else {
        status = etcd_judge(etcd, fetch, root);
    }
    if (status == SOURCE_OK) {
        *ret_root = root;
        return SOURCE_OK;
    }
    json_decref(root);
    return status;
}

enum source_status etcd_authenticate(struct etcd *etcd)
{
    if (etcd->user == NULL || etcd->token[0] != '\0') {
        return SOURCE_OK;
    }
    if (etcd->password_file != NULL) {
        char *fresh = secret_reload(etcd->password_file, false);
        if (fresh != NULL) {
            secret_free(etcd->password);
            etcd->password = fresh;
        }
    }
    json_t *root = NULL;
    char *body =
        row_json_take(json_pack("{s:s,s:s}", "name", etcd->user, "password", etcd->password));
    if (body == NULL) {
        return source_fail(&etcd->source, SOURCE_REFUSED, "the user or its password is not UTF-8");
    }
    enum source_status status = ask_once(etcd, "auth/authenticate", body, 0, &root);
    free(body);
    const char *token = json_string_value(json_object_get(root, "token"));
    if (status == SOURCE_OK && token != NULL) {
        snprintf(etcd->token, sizeof(etcd->token), "Authorization: %s", token);
    }
    json_decref(root);
    return status;
}

enum source_status etcd_ask(struct etcd *etcd, const char *path, const char *body, size_t bytes_max,
                            json_t **ret_root)
{
    const size_t first = etcd->api;

    for (;;) {
        const bool had_token = etcd->token[0] != '\0';
        enum source_status status = etcd_authenticate(etcd);
        if (status == SOURCE_OK) {
            status = ask_once(etcd, path, body, bytes_max, ret_root);
        }
        if (status == SOURCE_AGAIN && had_token && etcd->token[0] == '\0') {
            continue; /* The token has expired, so log in again without reporting an outage */
        }
        if (status != SOURCE_REFUSED || fetch_status(etcd->fetch) != 404) {
            return status;
        }
        etcd->api = (etcd->api + 1) % APIS_N;
        if (etcd->api == first) {
            return status;
        }
    }
}

/* ---- Parsing keys ---- */

static bool bytes_read(const json_t *object, const char *name, char **ret_bytes, size_t *ret_n)
{
    const json_t *text = json_object_get(object, name); /* etcd omits an empty field */
    size_t n = json_string_length(text);
    *ret_bytes = calloc(1, n + 1);
    *ret_n = 0;
    return *ret_bytes != NULL &&
           (n == 0 || base64_decode(json_string_value(text), n, *ret_bytes, ret_n));
}

enum source_status etcd_row_read(struct etcd *etcd, const json_t *object, struct tierkv_row *row)
{
    *row = (struct tierkv_row){.revision = row_number(object, "mod_revision"),
                               .created = row_number(object, "create_revision"),
                               .version = row_number(object, "version"),
                               .lease = row_number(object, "lease")};
    if (bytes_read(object, "key", &row->key, &row->key_len) &&
        bytes_read(object, "value", &row->value, &row->value_len) && row->key_len > 0) {
        row->key[row->key_len] = row->value[row->value_len] = '\0';
        return SOURCE_OK;
    }
    return source_fail(&etcd->source, SOURCE_REFUSED, "%s: an answer has no key, or no base64",
                       fetch_endpoint(etcd->fetch));
}

/* ---- Creating and freeing the client ---- */

static void etcd_close(struct source *source)
{
    struct etcd *etcd = container_of(source, struct etcd, source);
    etcd_watch_stop(etcd);
    json_decref(etcd->page);
    row_close(&etcd->row);
    fetch_close(etcd->fetch);
    fetch_close(etcd->watch);
    free(etcd->next);
    free(etcd->range_end);
    free(etcd->password);
    free(etcd);
}

static const struct source_type type = {.name = "etcd",
                                        .scan = etcd_scan,
                                        .next = etcd_next,
                                        .follow = etcd_follow,
                                        .head_read = etcd_head_read,

                                        .close = etcd_close};

/* Sets the etcd user, and reads the password from --etcd-password-file or the environment. Returns
 * an exit code. */
static int password_read(struct etcd *etcd)
{
    const char *given = getenv(PASSWORD_VARIABLE);
    size_t n;
    etcd->user = cli_copy_options.etcd_user;
    etcd->password_file = cli_copy_options.etcd_password_file;
    if (cli_copy_options.etcd_user == NULL) {
        return CLI_OK;
    }
    if (strchr(cli_copy_options.etcd_user, ':') != NULL) {
        return source_open_fail("--etcd-user", "is only the name; the password belongs into "
                                               "the environment variable " PASSWORD_VARIABLE);
    }
    if (cli_copy_options.etcd_password_file != NULL) {
        int code = input_file_read_text(cli_copy_options.etcd_password_file, INPUT_FILE_SECRET,
                                        &etcd->password, &n);
        if (code == CLI_OK) {
            etcd->password[strcspn(etcd->password, "\r\n")] = '\0';
        }
        return code;
    }
    if (given != NULL) {
        etcd->password = strdup(given);
    }
    if (etcd->password != NULL) {
        return CLI_OK;
    }
    return source_open_fail("--etcd-user",
                            "needs a password: set the environment variable " PASSWORD_VARIABLE
                            ", or name an --etcd-password-file");
}

static struct fetch_options options_make(const char *endpoints)
{
    return (struct fetch_options){.endpoints = endpoints,
                                  .port = "2379",
                                  .authority = cli_variable("ETCDCTL_CACERT", NULL),
                                  .certificate = cli_variable("ETCDCTL_CERT", NULL),
                                  .key = cli_variable("ETCDCTL_KEY", NULL),
                                  .authority_variable = "ETCDCTL_CACERT"};
}

bool etcd_imitate(const struct etcd *model, struct etcd **twin)
{
    struct etcd *etcd = *twin;
    if (etcd == NULL) {
        const struct fetch_options options = options_make(model->endpoints);
        etcd = calloc(1, sizeof(*etcd));
        if (etcd == NULL) {
            return false;
        }
        etcd->source.type = &type;
        etcd->user = model->user;
        etcd->password_file = model->password_file;
        if (model->user != NULL) {
            etcd->password = strdup(model->password);
        }
        etcd->timeout_ms = model->timeout_ms;
        if ((model->user != NULL && etcd->password == NULL) ||
            fetch_open(&options, &etcd->fetch) != NULL) {
            etcd_close(&etcd->source);
            return false;
        }
        *twin = etcd;
    }
    etcd->source.id = model->source.id;
    etcd->api = model->api;
    if (model->token[0] != '\0') {
        memcpy(etcd->token, model->token, sizeof(etcd->token));
    }
    fetch_join(etcd->fetch, model->fetch);
    return true;
}

static int open_connections(struct etcd *etcd, const struct fetch_options *options)
{
    const char *option = cli_copy_options.to_etcd != NULL ? "--to-etcd" : "--from-etcd";
    const char *wrong = fetch_open(options, &etcd->fetch);
    if (wrong == NULL) {
        wrong = fetch_open(options, &etcd->watch);
    }
    if (wrong != NULL) {
        return source_open_fail(option, wrong);
    }
    return CLI_OK;
}

int source_etcd_open(const struct cli *cli, struct source **ret_source)
{
    if (source_pems_admit("ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY") != CLI_OK) {
        return CLI_FAILED;
    }
    const char *prefix = cli_copy_options.only != NULL ? cli_copy_options.only : "";
    const struct fetch_options options = options_make(
        cli_copy_options.to_etcd != NULL ? cli_copy_options.to_etcd : cli_copy_options.from_etcd);
    struct etcd *etcd = calloc(1, sizeof(*etcd));
    if (etcd == NULL) {
        return cli_no_memory();
    }
    etcd->source = (struct source){.type = &type, .prefix = prefix, .prefix_len = strlen(prefix)};
    etcd->source.has_credentials =
        cli_copy_options.etcd_user != NULL || cli_variable("ETCDCTL_CERT", NULL) != NULL;
    etcd->timeout_ms = cli->timeout_ms;
    etcd->endpoints = options.endpoints;
    int code = password_read(etcd);
    if (code == CLI_OK) {
        code = open_connections(etcd, &options);
    }
    if (code != CLI_OK) {
        etcd_close(&etcd->source);
        return code;
    }
    *ret_source = &etcd->source;
    return CLI_OK;
}
