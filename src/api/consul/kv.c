/* See kv.h. Reads the key, and answers GET for one key. */
#include "api/consul/kv.h"

#include "api/consul/answer.h"
#include "api/consul/entry.h"
#include "api/consul/poll.h"
#include "http/respond.h"

#include <stdio.h>
#include <string.h>

struct get {
    struct poll poll; /* First */
    bool raw;
    unsigned char end[TIERS_KEY_BYTES_MAX + 1];
};

static void record_release(void *pointer)
{
    tiers_record_release(*(const struct tiers_record **)pointer);
}

/* Sends the value from the record's memory. */
static void raw_send(h2o_req_t *req, struct loop *loop, const struct tiers_record *record)
{
    const struct tiers_record **hook =
        h2o_mem_alloc_shared(&req->pool, sizeof(*hook), record_release);

    *hook = record;
    respond_begin(req, loop, 200);
    h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                   H2O_STRLIT("text/plain"));
    respond_body(req, tiers_record_value(record), record->value_len, false);
}

static void entry_send(h2o_req_t *req, struct loop *loop, const struct tiers_record *record)
{
    const struct tiers_row entry = entry_of_record(record);
    struct text json = {0};

    text_add_string(&json, "[");
    entry_write(&json, &entry);
    text_add_string(&json, "]");
    tiers_record_release(record);
    answer_json(req, loop, &json);
}

static void found(struct request *request, const struct tiers_record *record)
{
    const struct get *get = request->own;
    struct loop *loop = request->loop;
    h2o_req_t *req = request_take(request);

    if (!answer_has_room(loop, record->value_len)) {
        tiers_record_release(record);
        answer_busy(req, loop);
        return;
    }
    /* Clients use the index of one key for a later cas. */
    uint64_t revision = tiers_record_meta(record)->mod_revision;
    answer_add_index(req, loop,
                     revision > get->poll.options.index ? revision
                                                        : poll_index(&get->poll, revision));
    if (get->raw) {
        raw_send(req, loop, record);
    } else {
        entry_send(req, loop, record);
    }
}

static void absent(struct request *request)
{
    const struct get *get = request->own;
    struct loop *loop = request->loop;
    h2o_req_t *req = request_take(request);

    answer_add_index(req, loop, poll_index(&get->poll, get->poll.applied));
    answer_text(req, loop, 404, "");
}

static void present(struct request *request, const struct tiers_record *record)
{
    const struct poll *poll = request->own;
    uint64_t index = poll->options.index, revision = tiers_record_meta(record)->mod_revision;

    if (poll->is_last || index == 0 || revision > index) {
        found(request, record);
    } else {
        tiers_record_release(record);
        /* Any index but the key's own may be that of a write which a restore has lost. The history tells. */
        poll_wait(request, index == revision && index < poll->applied ? poll->applied : index);
    }
}

static void read_replied(struct request *request, int status, const struct tiers_record *record)
{
    const struct poll *poll = request->own;

    if (!poll_may(request)) {
        if (status == 0) {
            tiers_record_release(record);
        }
    } else if (status == 0) {
        present(request, record);
    } else if (status != TIERS_NOT_FOUND) {
        struct loop *loop = request->loop;
        answer_tiers_error(request_take(request), loop, status);
    } else if (poll->is_last || poll->options.index == 0) {
        absent(request);
    } else { /* It may have been deleted after that index */
        poll_wait(request, poll->options.index);
    }
}

static void get_read(struct request *request)
{
    const struct get *get = request->own;

    request->key = (const char *)get->poll.keys.from;
    request->key_len = get->poll.keys.from_len;
    request->read_replied = read_replied;
    request_read(request);
}

void kv_get(h2o_req_t *req, struct loop *loop, h2o_iovec_t key)
{
    struct get *get = h2o_mem_alloc_pool(&req->pool, sizeof(*get));

    memset(get, 0, sizeof(*get));
    get->raw = query_has(req, "raw");
    get->poll.read = get_read;
    get->poll.reads_first = true;
    get->poll.scope = scope_key(key.base, key.len);
    get->poll.keys = (struct range_keys){
        .from = (unsigned char *)key.base,
        .from_len = key.len,
        .to = get->end,
        .to_len = range_key_end(key.base, key.len, TIERS_KEY_BYTES_MAX, get->end)};
    poll_begin(req, loop, &get->poll);
}

/* ---- All methods ---- */

static bool method_is(const h2o_req_t *req, const char *name)
{
    return h2o_memis(req->method.base, req->method.len, name, strlen(name));
}

/* Consul ignores unknown parameters. But who sends one of the native API relies on its effect. */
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
    char *bytes = h2o_mem_alloc_pool(&req->pool, length + 1);
    long decoded = uri_decode(path, length, bytes);
    h2o_iovec_t key = h2o_iovec_init(bytes, decoded > 0 ? (size_t)decoded : 0);
    bool gets = method_is(req, "GET");
    bool lists = gets && (query_has(req, "recurse") || query_has(req, "keys"));
    bool deletes = method_is(req, "DELETE");
    const char *native = native_parameter(req);

    if (!gets && !deletes && !method_is(req, "PUT")) {
        answer_not_allowed(req, loop, "GET,PUT,DELETE");
    } else if (native != NULL) {
        char text[96];
        snprintf(text, sizeof(text), "Consul's API has no parameter %s: use it with /key/KEY",
                 native);
        answer_text(req, loop, 400, text);
    } else if (decoded < 0) {
        answer_text(req, loop, 400, "Invalid URL escape in key name");
    } else if (decoded > TIERS_KEY_BYTES_MAX) {
        answer_text(req, loop, 400, "Key name is longer than 511 bytes");
    } else if (decoded == 0 && !lists && !(deletes && query_has(req, "recurse"))) {
        answer_text(req, loop, 400, "Missing key name");
    } else {
        (lists ? kv_list : gets ? kv_get : deletes ? kv_delete : kv_put)(req, loop, key);
    }
}
