/* Consul's /v1/kv/KEY: decodes the key from the path, dispatches by method, and serves the GET of a
 * single key. Lists are in list.c, and PUT and DELETE in write.c. */
#include "api/consul/kv.h"

#include "api/consul/answer.h"
#include "api/consul/call.h"
#include "api/consul/entry.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"

#include <stdio.h>
#include <string.h>

/* The state of a GET of one key. Allocated in the request's pool. */
struct get {
    struct runner runner;
    uint64_t index;
};

/* Sends the bare value, for ?raw, without copying it. The record is released with the request. */
static void raw_send(h2o_req_t *req, struct loop *loop, const struct tiers_record *record)
{
    endpoint_record_keep(req, record);
    endpoint_send(req, loop, 200, "text/plain", tiers_record_value(record), record->value_len);
}

static void entry_send(h2o_req_t *req, struct loop *loop, const struct tiers_record *record)
{
    const struct kv_row entry = row_of_record(record);
    struct text json = {0};

    text_add_string(&json, "[");
    entry_write(&json, &entry);
    text_add_string(&json, "]");
    tiers_record_release(record);
    answer_json(req, loop, 200, &json);
}

/* Sends the response to a GET once the read of the key has completed. */
static void found(struct runner *runner)
{
    const struct get *get = container_of(runner, struct get, runner);
    struct kv_call *call = &runner->call;
    const struct tiers_record *record = call->record;
    struct loop *loop = runner->loop;

    if (consul_call_failed(runner)) {
        return;
    }
    const bool is_raw = query_has(runner->request->req, "raw");
    const size_t value_len = record != NULL ? record->value_len : 0;
    if (!runner_answer_admit(runner, is_raw ? value_len : value_len / 3 * 4)) {
        return;
    }
    h2o_req_t *req = request_take(runner->request);
    /* For an existing key, X-Consul-Index is the revision of the key's last change, because clients
     * pass that number to ?cas later. */
    answer_add_index(req, loop,
                     call->is_over    ? get->index
                     : record != NULL ? tiers_record_meta(record)->mod_revision
                                      : call->revision);
    call->record = NULL;
    if (record == NULL) {
        answer_text(req, loop, 404, "");
    } else if (is_raw) {
        raw_send(req, loop, record);
    } else {
        entry_send(req, loop, record);
    }
}

static void key_get(h2o_req_t *req, struct loop *loop, h2o_iovec_t key)
{
    struct query_read options;
    struct get *get;

    if (query_read_options(req, loop, &options) &&
        (get = consul_call_new(req, loop, &options, RUNNER_OWNER_BYTES(get), found)) != NULL) {
        get->index = options.index;
        kv_get(&get->runner.call, (struct kv_bytes){key.base, key.len}, 0);
        consul_call_run(&get->runner, &options, key, false);
    }
}

/* ---- Validating a request, and dispatching it by its HTTP method ---- */

/* Returns the name of a query parameter that only the native API supports, or NULL if the request
 * has none. Consul ignores unknown parameters, but these are refused, because the client relies on
 * their effect. */
static const char *native_parameter(const h2o_req_t *req)
{
    static const char *const names[] = {"ttl", "lease", "dry_run", "locked", "from", "revision"};

    for (size_t i = 0; req->query_at != SIZE_MAX && i < sizeof(names) / sizeof(names[0]); i++) {
        if (query_has(req, names[i])) {
            return names[i];
        }
    }
    return NULL;
}

void kv_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    const h2o_iovec_t key = endpoint_path_decode(req, path, length);
    bool gets = endpoint_method_is(req, "GET");
    bool lists = gets && (query_has(req, "recurse") || query_has(req, "keys"));
    bool deletes = endpoint_method_is(req, "DELETE");
    const char *native = native_parameter(req);

    if (!gets && !deletes && !endpoint_method_is(req, "PUT")) {
        answer_not_allowed(req, loop, "GET,PUT,DELETE");
    } else if (native != NULL) {
        answer_refuse(req, loop, 400, "Consul's API has no parameter %s: use it with /key/KEY",
                      native);
    } else if (key.base == NULL) {
        answer_text(req, loop, 400, "Invalid URL escape in key name");
    } else if (key.len > TIERS_LONG_KEY_BYTES_MAX) {
        answer_text(req, loop, 400, "Key name is longer than 2048 bytes");
    } else if (key.len == 0 && !lists && !(deletes && query_has(req, "recurse"))) {
        answer_text(req, loop, 400, "Missing key name");
    } else if (lists) {
        consul_kv_list(req, loop, key);
    } else if (gets) {
        key_get(req, loop, key);
    } else if (deletes) {
        consul_kv_delete(req, loop, key);
    } else {
        consul_kv_put(req, loop, key);
    }
}
