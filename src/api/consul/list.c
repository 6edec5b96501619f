/* Lists keys for Consul's GET /v1/kv/PREFIX?recurse and ?keys.
 *
 * A long list is read in parts, and keys may change meanwhile. If the list cannot be made
 * consistent with a single revision, X-Consul-Index is the revision at which the first part was
 * read. The client's next blocking query (long poll) then returns any change that the list has
 * missed.
 */
#include "api/consul/answer.h"
#include "api/consul/call.h"
#include "api/consul/entry.h"
#include "api/consul/kv.h"

/* The state of a list request. Allocated in the request's pool. */
struct list {
    struct runner runner;
    uint64_t index;
    bool may_be_empty; /* An empty result is sent as [] instead of 404 */
};

static void row_encode(struct text *json, const struct kv_row *row, bool is_first)
{
    text_add_string(json, is_first ? "" : ",");
    entry_write(json, row);
}

static void key_encode(struct text *json, const struct kv_row *row, bool is_first)
{
    text_add_string(json, is_first ? "" : ",");
    entry_write_key(json, row->key.at, row->key.n);
}

static void list_answer(struct runner *runner)
{
    const struct list *list = container_of(runner, struct list, runner);
    const struct kv_call *call = &runner->call;
    h2o_req_t *req = runner->request->req;

    if (consul_call_failed(runner)) {
        return;
    }
    answer_add_index(req, runner->loop, call->is_over ? list->index : call->page.revision);
    if (call->page.may_hide) {
        answer_add_filtered(req);
    }
    if (call->page.n == 0 && !list->may_be_empty) {
        answer_text(request_take(runner->request), runner->loop, 404, "");
    } else {
        consul_call_answer(runner, "[", blob_retain(call->page.blob), "]");
    }
}

void consul_kv_list(h2o_req_t *req, struct loop *loop, h2o_iovec_t prefix)
{
    const bool keys_only = query_has(req, "keys");
    h2o_iovec_t separator = {0};
    struct query_read options;
    struct list *list;

    if (!query_read_options(req, loop, &options) ||
        (list = consul_call_new(req, loop, &options, RUNNER_OWNER_BYTES(list), list_answer)) ==
            NULL) {
        return;
    }
    if (keys_only) { /* Old clients misspell the parameter as "seperator" */
        separator = query_value(req, query_has(req, "separator") ? "separator" : "seperator");
    }
    list->index = options.index;
    list->may_be_empty = keys_only && prefix.len == 0;
    kv_range(&list->runner.call,
             &(struct kv_range){
                 .key = {prefix.base, prefix.len}, .is_prefix = true, .keys_only = keys_only},
             &(struct kv_list){.encode = keys_only ? key_encode : row_encode,
                               .separator = {separator.base, separator.len},
                               .bytes_max = CONSUL_ANSWER_BYTES_MAX,
                               .skips_hidden = true,
                               .allows_blind = true,
                               .accepts_inexact = true});
    consul_call_run(&list->runner, &options, prefix, true);
}
